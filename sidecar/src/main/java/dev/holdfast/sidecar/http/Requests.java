package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Makes acquire requests with a request id idempotent, so that a retry gets the same lease. A request is remembered
 * while it waits, while its lease is held, and for one lease duration afterwards. Thread-safe.
 */
final class Requests {

    /** The maximum number of requests that are remembered after their leases have ended. Each takes about 200 bytes. */
    static final int MOST_ENDED = 10_000;

    private static final Pattern ID = Pattern.compile("[A-Za-z0-9_-]{1,64}");

    /** The requests that are waiting or hold a lease. The pod's limit on keys limits the size of this map. */
    private final Map<Digest, Remembered> current = new HashMap<>();

    /** The requests that were cancelled or whose leases have ended, oldest first. */
    private final SequencedMap<Digest, Ended> ended = new LinkedHashMap<>();

    /**
     * Returns the cache key of a request for a single lock key.
     *
     * @throws BadRequestException if the request id is invalid; the message says what is allowed
     */
    static Digest id(String lock, Key key, String text) {
        return Digest.of(lock, key, checked(text));
    }

    /**
     * Returns the cache key of a request for several lock keys. It never equals that of a single-key request, because
     * it uses a plus sign, which request ids cannot contain.
     */
    static Digest id(String lock, List<Key> keys, String text) {
        String all = keys.stream()
                .map(key -> "+" + key.text().length() + ':' + key.text())
                .collect(Collectors.joining());
        return Digest.of(lock, keys.getFirst(), checked(text) + all);
    }

    private static String checked(String text) {
        if (!ID.matcher(text).matches()) {
            throw new BadRequestException("requestId is \"" + text + "\"; use 1 to 64 letters, digits, '-' and '_'");
        }
        return text;
    }

    /** The earlier request with this id, if it is still remembered. */
    synchronized Optional<Remembered> find(Digest id, Tick now) {
        Remembered request = current.get(id);
        if (request != null) {
            return Optional.of(request);
        }
        return Optional.ofNullable(ended.get(id))
                .filter(it -> !it.isOver(now))
                .map(it -> new Remembered(it.terms(), null));
    }

    void remember(Digest id, Terms terms, CompletableFuture<Outcome> outcome, Supplier<Tick> clock) {
        Remembered request = new Remembered(terms, outcome);
        synchronized (this) {
            ended.remove(id);
            current.put(id, request);
        }
        outcome.whenComplete((known, _) -> {
            if (known instanceof Outcome.Acquired(var lease)) {
                lease.ended().thenRun(() -> {
                    Ended end = new Ended(terms, clock.get());
                    if (end(id, request, end)) {
                        lease.givenBack().thenRun(() -> forget(id, end));
                    }
                });
                lease.givenBack().thenRun(() -> forget(id, request));
            } else {
                forget(id, request);
            }
        });
    }

    /** Moves a request whose lease has ended to the ended requests. Returns false if it has already been removed. */
    private synchronized boolean end(Digest id, Remembered request, Ended end) {
        if (!current.remove(id, request)) {
            return false;
        }
        add(id, end);
        return true;
    }

    /**
     * Marks the request id as used up, as if its lease had ended, so that retries are rejected. Returns the outcome of
     * the request if it is still waiting or holds a lease.
     */
    synchronized Optional<CompletableFuture<Outcome>> cancel(Digest id, Terms terms, Tick now) {
        add(id, new Ended(terms, now));
        return Optional.ofNullable(current.remove(id)).map(Remembered::outcome);
    }

    private void add(Digest id, Ended end) {
        ended.putLast(id, end);
        while (!ended.isEmpty()
                && (ended.size() > MOST_ENDED || ended.firstEntry().getValue().isOver(end.at()))) {
            ended.pollFirstEntry();
        }
    }

    /** Removes a request whose outcome no client has received, so that a retry starts a new acquisition. */
    synchronized void forget(Digest id, Remembered request) {
        current.remove(id, request);
    }

    private synchronized void forget(Digest id, Ended end) {
        ended.remove(id, end);
    }

    /**
     * A remembered acquire request.
     *
     * @param outcome null once the lease has ended, because keeping the lease would take much more memory
     */
    record Remembered(Terms terms, @Nullable CompletableFuture<Outcome> outcome) {}

    private record Ended(Terms terms, Tick at) {

        boolean isOver(Tick now) {
            return now.leastSince(at) > terms.leaseDuration().toNanos();
        }
    }
}
