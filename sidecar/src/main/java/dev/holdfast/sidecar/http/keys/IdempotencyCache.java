package dev.holdfast.sidecar.http.keys;

import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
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
final class IdempotencyCache {

    /** The maximum number of requests that are remembered after their leases have ended. Each takes about 200 bytes. */
    static final int MAX_ENDED_REQUESTS = 10_000;

    private static final Pattern REQUEST_ID_PATTERN = Pattern.compile("[A-Za-z0-9_-]{1,64}");

    /**
     * The requests that are waiting or hold a lease. The map cannot grow without limit, because a pod may hold or await
     * only a limited number of keys.
     */
    private final Map<CallerDigest, CachedRequest> activeRequests = new HashMap<>();

    /** The requests that were cancelled or whose leases have ended, oldest first. */
    private final SequencedMap<CallerDigest, EndedRequest> endedRequests = new LinkedHashMap<>();

    /**
     * Returns the cache key of a request for a single lock key.
     *
     * @throws BadRequestException if the request id is invalid; the message says what is allowed
     */
    static CallerDigest cacheKey(String lock, Key key, String requestId) {
        return CallerDigest.of(lock, key, validateRequestId(requestId));
    }

    /**
     * Returns the cache key of a request for several lock keys. It never equals the cache key of a single-key request,
     * because the lock keys are appended to the request id with plus signs. A request id cannot contain those.
     */
    static CallerDigest cacheKey(String lock, List<Key> keys, String requestId) {
        String all = keys.stream()
                .map(key -> "+" + key.text().length() + ':' + key.text())
                .collect(Collectors.joining());
        return CallerDigest.of(lock, keys.getFirst(), validateRequestId(requestId) + all);
    }

    private static String validateRequestId(String text) {
        if (!REQUEST_ID_PATTERN.matcher(text).matches()) {
            throw new BadRequestException("requestId is \"" + text + "\"; use 1 to 64 letters, digits, '-' and '_'");
        }
        return text;
    }

    /** The earlier request with this id, if it is still remembered. */
    synchronized Optional<CachedRequest> find(CallerDigest id, Tick now) {
        CachedRequest request = activeRequests.get(id);
        if (request != null) {
            return Optional.of(request);
        }
        return Optional.ofNullable(endedRequests.get(id))
                .filter(it -> !it.isExpired(now))
                .map(it -> new CachedRequest(it.acquireOptions(), null));
    }

    void remember(
            CallerDigest id, AcquireOptions acquireOptions, CompletableFuture<Outcome> outcome, Supplier<Tick> clock) {
        CachedRequest request = new CachedRequest(acquireOptions, outcome);
        synchronized (this) {
            endedRequests.remove(id);
            activeRequests.put(id, request);
        }
        outcome.whenComplete((known, _) -> {
            if (known instanceof Outcome.Acquired(var lease)) {
                lease.whenEnded().thenRun(() -> {
                    EndedRequest end = new EndedRequest(acquireOptions, clock.get());
                    if (moveToEndedRequests(id, request, end)) {
                        lease.whenReleasedUnacknowledged().thenRun(() -> forget(id, end));
                    }
                });
                lease.whenReleasedUnacknowledged().thenRun(() -> forget(id, request));
            } else {
                forget(id, request);
            }
        });
    }

    /** Moves a request whose lease has ended to the ended requests. Returns false if it has already been removed. */
    private synchronized boolean moveToEndedRequests(CallerDigest id, CachedRequest request, EndedRequest end) {
        if (!activeRequests.remove(id, request)) {
            return false;
        }
        addEndedAndEvict(id, end);
        return true;
    }

    /**
     * Marks the request id as used up, as if its lease had ended, so that retries are rejected. Returns the outcome of
     * the request if it is still waiting or holds a lease.
     */
    synchronized Optional<CompletableFuture<Outcome>> cancel(CallerDigest id, AcquireOptions acquireOptions, Tick now) {
        addEndedAndEvict(id, new EndedRequest(acquireOptions, now));
        return Optional.ofNullable(activeRequests.remove(id)).map(CachedRequest::outcome);
    }

    private void addEndedAndEvict(CallerDigest id, EndedRequest end) {
        endedRequests.putLast(id, end);
        while (!endedRequests.isEmpty()
                && (endedRequests.size() > MAX_ENDED_REQUESTS
                        || endedRequests.firstEntry().getValue().isExpired(end.endedAt()))) {
            endedRequests.pollFirstEntry();
        }
    }

    /** Removes a request whose outcome no client has received, so that a retry starts a new acquisition. */
    synchronized void forget(CallerDigest id, CachedRequest request) {
        activeRequests.remove(id, request);
    }

    private synchronized void forget(CallerDigest id, EndedRequest end) {
        endedRequests.remove(id, end);
    }

    /**
     * A remembered acquire request.
     *
     * @param outcome the pending or completed result of the request. It is null once the lease has ended, so that the
     *     cache does not keep the lease object in memory
     */
    record CachedRequest(
            AcquireOptions acquireOptions, @Nullable CompletableFuture<Outcome> outcome) {}

    private record EndedRequest(AcquireOptions acquireOptions, Tick endedAt) {

        boolean isExpired(Tick now) {
            return now.leastSince(endedAt) > acquireOptions.leaseDuration().toNanos();
        }
    }
}
