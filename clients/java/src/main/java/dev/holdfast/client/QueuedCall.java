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

/**
 * Takes one call for keys through the client-side queues, and sends it when it is admitted. The clients for Go, Python
 * and Node implement the same algorithm. clients/conformance/README.md lists its rules and limits, and queue-cases.txt
 * in that folder tests all four.
 *
 * <p><b>Problem.</b> A call that waits in the sidecar occupies a connection and counts toward the pod's key limit, and
 * a burst of acquisitions delays the renewals and releases behind it. So most calls must wait inside the application,
 * although only the sidecar knows whether a key is held.
 *
 * <p><b>Steps.</b> A call passes three gates. A try passes only the second.
 *
 * <ol>
 *   <li><i>Key queues</i> ({@link KeyLines}). The call takes a permit from the FIFO queue of each of its keys, and
 *       keeps it until the sidecar has granted or refused the keys.
 *   <li><i>Pod limit</i> ({@link PodKeys}). It reserves its number of keys until it fails, or until its lease is closed
 *       or lost.
 *   <li><i>Probe.</i> If many calls are in flight, it first sends a non-waiting request, of which only a limited number
 *       run at once. The waiting request follows a refusal. It costs the sidecar almost nothing while the key is held.
 * </ol>
 *
 * <p>If the wait ends in a key queue, the call makes a <i>final attempt</i>: it passes the other two gates with one
 * non-waiting request, or shares the recent refusal of another call's final attempt. A call without a wait has no
 * deadline in its queue. Its wait ends when an earlier call is refused, which proves that the holder is alive.
 *
 * <p><b>Invariants.</b>
 *
 * <ul>
 *   <li>The queues never grant a key, so mutual exclusion does not depend on them.
 *   <li>A refusal is shared only if its request was sent after this call began. So "held" is always a response of the
 *       sidecar that was true during the call. A call that cannot get such a response in time fails as unavailable.
 *   <li>Calls do not deadlock on permits, because each takes its keys' permits in sorted order, and each queue has a
 *       permit that does not come from the shared pool. A caller that already holds a key has separate queues, skips
 *       the probe and has priority at the pod limit, because the calls ahead of it may be waiting for that key.
 * </ul>
 *
 * <p><b>Threading.</b> Each call runs on its caller's thread, and only that thread uses this object. The queues and the
 * pod limit are shared by all calls of one client, and are thread-safe.
 *
 * <p><b>Not guaranteed.</b> Order holds only within one queue, and not among the calls that are at the sidecar. The
 * limits apply to one client, so several clients or processes can together exceed the pod's limit, which the sidecar
 * enforces. A call with a hard timeout may give up without a refusal while its request is in flight.
 */
final class QueuedCall {

    /** The sidecar rejects a call with more keys. Such a call reserves only this many, so that it gets that error. */
    private static final int MOST_KEYS = 16;

    /** A final attempt may share the refusal of a request that was sent at most this long before its own wait ended. */
    private static final long SHARED_FOR = Duration.ofMillis(100).toNanos();

    /** A probe or a final attempt waits at least this long for its permit, even after the call's timeout. */
    private static final Duration LEAST_FOR_LAST_REQUEST = Duration.ofSeconds(1);

    /**
     * The outcome of a call.
     *
     * @param lease empty if the call has not acquired its keys
     * @param refusal null unless the sidecar has refused the keys
     */
    record Result(Optional<Lease> lease, @Nullable LastRefusal refusal) {}

    /** Sends the call to the sidecar, with all retries. */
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
     * Creates the call on the thread that will run it.
     *
     * @param keys each prefixed with its lock's name, and sorted, so that multi-key calls cannot deadlock on permits
     * @param begun the {@link System#nanoTime} at which the call began
     * @param timeout how long after its start the call fails as unavailable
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

    /** Sends a try, which skips the key queues and the probe, and has priority at the pod limit. */
    Result tryNow(Sender sender) throws InterruptedException {
        return send(sender, true);
    }

    /**
     * Waits for the permits of the call's key queues, and then sends it. If its wait ends first, makes a final attempt.
     *
     * @param wait how long after its start the call leaves the queues. It does not apply to {@link Kind#WATCH}.
     * @param sender sends the waiting request
     * @param withoutWait sends a non-waiting request, and does not repeat it after a refusal
     */
    Result await(Kind kind, Duration wait, Sender sender, Sender withoutWait) throws InterruptedException {
        // Every call joins the final-attempt queue at once, so that the queue and its last refusal live as long as any
        // call for these keys.
        try (KeyLine expired = join(Kind.EXPIRED, String.join("\n", keys))) {
            Sender waiting = () -> ask(sender, withoutWait, false);
            Result result = kind == Kind.WATCH ? watch(waiting) : enter(kind, keys, wait, waiting);
            return result != null ? result : afterWait(expired, () -> ask(withoutWait, withoutWait, true));
        }
    }

    /**
     * Sends the call's request. If many calls are in flight, it first sends a non-waiting probe, and sends the waiting
     * request only after a refusal. Probes are limited, so that renewals and releases never queue behind many
     * acquisitions.
     *
     * @param isLast whether this is a final attempt, for which the refusal of the probe is the result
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

    /**
     * Takes a permit from the queue of each key in {@code rest}, and then sends the call. Returns null if the wait ends
     * first.
     */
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

    /**
     * Queues a call without a wait, which has no deadline in the queue, and then sends it. Returns null if an earlier
     * call has been refused since this one began, because the holder is then alive. Rethrows an earlier call's failure
     * if that came after this call's timeout.
     */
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

    /**
     * Sends one non-waiting request for a call whose wait ended in a queue, or shares the refusal of a recent one. The
     * call cannot simply fail, because only the sidecar knows whether the key is held.
     */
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

    /** Sends the call, and stores a refusal or a retryable failure in the queue, for later calls to share. */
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

    /**
     * Reserves the call's keys within the pod limit, and sends it. A granted lease keeps the reservation until it ends.
     */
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
