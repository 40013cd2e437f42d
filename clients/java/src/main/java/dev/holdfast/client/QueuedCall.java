package dev.holdfast.client;

import dev.holdfast.client.KeyLines.Failure;
import dev.holdfast.client.KeyLines.KeyLine;
import dev.holdfast.client.KeyLines.Kind;
import dev.holdfast.client.KeyLines.LastRefusal;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Takes one call for keys through the {@link KeyLines} and {@link PodKeys} of its client. Only one thread uses it. */
final class QueuedCall {

    /** The sidecar refuses a call with more. */
    private static final int MOST_KEYS = 16;

    private static final long SHARED_FOR = Duration.ofMillis(100).toNanos();
    private static final Duration LEAST_FOR_LAST_REQUEST = Duration.ofSeconds(1);

    /** @param refusal null unless the sidecar has refused the keys */
    record Result(Optional<Lease> lease, @Nullable LastRefusal refusal) {}

    /** Sends the requests of the call. */
    interface Sender {
        Result send() throws InterruptedException;
    }

    private final TimeSource clock;
    private final KeyLines lines;
    private final PodKeys podKeys;
    private final List<String> keys;
    private final boolean isNested;
    private final long begun;
    private final Duration timeout;

    /**
     * @param keys sorted, so that groups never wait in a cycle, and with the name of their lock
     * @param begun a reading of {@link System#nanoTime}
     * @param timeout how long after that the call counts as unavailable
     */
    QueuedCall(Holdfast holdfast, List<String> keys, long begun, Duration timeout) {
        this.clock = holdfast.clock;
        this.lines = holdfast.lines;
        this.podKeys = holdfast.podKeys;
        this.isNested = holdfast.hasKeyOfThisThread();
        this.keys = keys;
        this.begun = begun;
        this.timeout = timeout;
    }

    static int size(List<String> keys) {
        return Math.min(keys.size(), MOST_KEYS);
    }

    /** A try waits in no line. */
    Result tryNow(Sender sender) throws InterruptedException {
        return send(sender, true);
    }

    /**
     * Sends the call when it is at the front of its lines.
     *
     * @param wait how long after its beginning the call leaves them. That does not apply to {@link Kind#WATCH}
     * @param withoutWait sends a request that does not wait, and takes its refusal as final
     */
    Result await(Kind kind, Duration wait, Sender sender, Sender withoutWait) throws InterruptedException {
        // All calls for the key keep this line, so that its refusal outlasts the call that got it.
        try (KeyLine expired = join(Kind.EXPIRED, String.join("\n", keys))) {
            Sender waiting = () -> ask(sender, withoutWait, false);
            Result result = kind == Kind.WATCH ? watch(waiting) : enter(kind, keys, wait, waiting);
            return result != null ? result : afterWait(expired, () -> ask(withoutWait, withoutWait, true));
        }
    }

    /**
     * Keeps renewals and releases from waiting behind many requests. A request that waits costs the sidecar nothing, but
     * only one that does not wait shows which kind a call needs. So among many calls, each first sends one of those.
     */
    private Result ask(Sender sender, Sender withoutWait, boolean isLast) throws InterruptedException {
        try {
            if (lines.asking.incrementAndGet() <= Kind.FIRST.size || isNested) {
                return sender.send();
            }
            Result first = sendFirst(withoutWait);
            return first.lease.isPresent() || isLast ? first : sender.send();
        } finally {
            lines.asking.decrementAndGet();
        }
    }

    private Result sendFirst(Sender withoutWait) throws InterruptedException {
        try (KeyLine line = join(Kind.FIRST, "")) {
            enterInTime(line);
            try {
                return withoutWait.send();
            } finally {
                line.exit();
            }
        }
    }

    private void enterInTime(KeyLine line) throws InterruptedException {
        if (!line.enter(Math.max(left(timeout), LEAST_FOR_LAST_REQUEST.toNanos()))) {
            throw PodKeys.overloaded();
        }
    }

    private KeyLine join(Kind kind, String key) {
        return lines.join(new KeyLines.Id(kind, key, isNested));
    }

    /** Returns null if the wait ends before the call is sent. */
    private @Nullable Result enter(Kind kind, List<String> rest, Duration wait, Sender sender)
            throws InterruptedException {
        if (rest.isEmpty()) {
            return send(sender, isNested);
        }
        try (KeyLine line = join(kind, rest.get(0))) {
            if (!line.enter(left(wait))) {
                return null;
            }
            try {
                return enter(kind, rest.subList(1, rest.size()), wait, sender);
            } finally {
                line.exit();
            }
        }
    }

    /** This call has no deadline of its own. It returns null if the calls ahead of it have seen that the holder lives. */
    private @Nullable Result watch(Sender sender) throws InterruptedException {
        try (KeyLine line = join(Kind.WATCH, keys.get(0))) {
            if (!line.enter(Long.MAX_VALUE)) {
                return null;
            }
            try {
                LastRefusal refusal = line.refusal;
                Failure failure = line.failure;
                if (refusal != null && refusal.answeredAt() - begun >= 0) {
                    return null;
                }
                if (failure != null && failure.at() - begun >= TimeUnit.NANOSECONDS.convert(timeout)) {
                    HoldfastException shared = failure.exception();
                    throw new HoldfastException(String.valueOf(shared.getMessage()), shared.getCause());
                }
                return sendAndRecord(sender, line);
            } finally {
                line.exit();
            }
        }
    }

    /** Only the sidecar knows whether the key is held. Calls whose waits end together share one response. */
    private Result afterWait(KeyLine expired, Sender sender) throws InterruptedException {
        long endedAt = clock.nanoTime();
        enterInTime(expired);
        try {
            LastRefusal refusal = expired.refusal;
            if (refusal != null && refusal.askedAt() - begun >= 0 && endedAt - refusal.askedAt() <= SHARED_FOR) {
                return new Result(Optional.empty(), refusal);
            }
            return sendAndRecord(sender, expired);
        } finally {
            expired.exit();
        }
    }

    private Result sendAndRecord(Sender sender, KeyLine line) throws InterruptedException {
        try {
            Result result = send(sender, isNested);
            if (result.refusal != null) {
                line.refusal = result.refusal;
            }
            return result;
        } catch (HoldfastException e) {
            if (e.getCause() instanceof IOException) {
                line.failure = new Failure(e, clock.nanoTime());
            }
            throw e;
        }
    }

    private Result send(Sender sender, boolean isUrgent) throws InterruptedException {
        PodKeys.Reservation room =
                podKeys.reserve(size(keys), isUrgent, Math.max(left(timeout), Holdfast.RETRY.toNanos()));
        Optional<Lease> lease = Optional.empty();
        try {
            Result result = sender.send();
            lease = result.lease;
            return result;
        } finally {
            lease.ifPresentOrElse(held -> held.atEnd(room::free), room::free);
        }
    }

    private long left(Duration time) {
        return TimeUnit.NANOSECONDS.convert(time) - (clock.nanoTime() - begun);
    }
}
