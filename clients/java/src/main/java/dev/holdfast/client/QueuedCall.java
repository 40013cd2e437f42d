package dev.holdfast.client;

import dev.holdfast.client.KeyQueues.KeyQueue;
import dev.holdfast.client.KeyQueues.QueueKind;
import dev.holdfast.client.KeyQueues.TimestampedFailure;
import dev.holdfast.client.KeyQueues.TimestampedRefusal;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Takes one call for keys through the client-side queues, and then sends it to the sidecar. The clients for Go, Python
 * and Node implement the same algorithm. clients/conformance/README.md lists its rules and limits, and queue-cases.txt
 * in that folder tests all four.
 *
 * <p><b>Problem.</b> A call that waits in the sidecar occupies a connection and counts toward the pod's key limit, and
 * a burst of acquisitions delays the renewals and releases behind it. So most calls must wait inside the application,
 * although only the sidecar knows whether a key is held.
 *
 * <p><b>Steps.</b> A call passes three gates. A call that must not wait ({@code tryAcquire} without a timeout) passes
 * only the second.
 *
 * <ol>
 *   <li><i>Key queues</i> ({@link KeyQueues}). The call takes a permit from the FIFO queue of each of its keys, and
 *       keeps it until the sidecar has granted or refused the keys.
 *   <li><i>Pod limit</i> ({@link PodKeyLimiter}). It reserves its number of keys until it fails, or until its lease is closed
 *       or lost.
 *   <li><i>Probe.</i> If many calls are in flight, it first sends a non-waiting request, of which only a limited number
 *       run at once. The waiting request follows a refusal. It costs the sidecar almost nothing while the key is held.
 * </ol>
 *
 * <p>If the wait ends in a key queue, the call makes a <i>final attempt</i>: it passes the other two gates with one
 * non-waiting request, or shares the recent refusal of another call's final attempt. A final attempt takes long if the
 * holder is overdue, so only a hard timeout limits the wait for other calls' final attempts. A call without a wait has no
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

    /**
     * A call that has timed out in a queue may reuse another call's "key is held" response, instead of sending a
     * request. That response's request must have been sent at most this long before the timeout.
     */
    private static final long MAX_AGE_TO_REUSE_REFUSAL_NANOS =
            Duration.ofMillis(100).toNanos();

    /**
     * The minimum time that a call waits for a permit of the {@link QueueKind#PROBE} or {@link QueueKind#FINAL_ATTEMPT}
     * queue, even if its own timeout has already passed. Those two queues limit the acquire requests that do not wait
     * for a held key.
     */
    private static final Duration MIN_TIMEOUT_TO_GET_QUEUE_PERMIT = Duration.ofSeconds(1);

    /**
     * The outcome of a call.
     *
     * @param lease empty if the call has not acquired its keys
     * @param refusal null unless the sidecar has refused the keys
     */
    record Result(Optional<Lease> lease, @Nullable TimestampedRefusal refusal) {}

    /** An action that sends a call's acquire request to the sidecar, including its retries, and returns the outcome. */
    interface AcquireAttempt {
        Result send() throws InterruptedException;
    }

    private final TimeSource clock;
    private final KeyQueues keyQueues;
    private final PodKeyLimiter podKeyLimiter;
    private final List<String> keys;
    private final boolean callerHoldsOtherKey;
    private final long startedAtNanos;
    private final Duration retryTimeout;
    private final boolean hasHardTimeout;

    /**
     * Creates the call on the thread that will run it.
     *
     * @param keys each prefixed with its lock's name, and sorted, so that multi-key calls cannot deadlock on permits
     * @param startedAtNanos the {@link System#nanoTime} at which the call began
     * @param timeout how long after its start the call fails as unavailable
     * @param hasHardTimeout whether the timeout also applies while the sidecar takes over from an overdue holder
     */
    QueuedCall(Holdfast holdfast, List<String> keys, long startedAtNanos, Duration timeout, boolean hasHardTimeout) {
        this.hasHardTimeout = hasHardTimeout;
        this.clock = holdfast.clock;
        this.keyQueues = holdfast.keyQueues;
        this.podKeyLimiter = holdfast.podKeyLimiter;
        this.callerHoldsOtherKey = holdfast.currentThreadHoldsAnyKey();
        this.keys = keys;
        this.startedAtNanos = startedAtNanos;
        this.retryTimeout = timeout;
    }

    /**
     * Sends a call that must not wait, such as {@code tryAcquire}. It skips the key queues and the probe, and has
     * priority at the pod's key limit.
     */
    Result sendWithoutQueueing(AcquireAttempt attempt) throws InterruptedException {
        return reserveKeyCapacityAndSend(attempt, true);
    }

    /**
     * Waits for the permits of the call's key queues, and then sends it. If its wait ends first, it sends one last
     * request that does not wait (the final attempt).
     *
     * @param wait how long after its start the call leaves the queues. It does not apply to {@link QueueKind#WATCH_HOLDER}.
     * @param attempt sends the waiting request
     * @param nonWaitingAttempt sends a non-waiting request, and does not repeat it after a refusal
     */
    Result sendThroughQueues(QueueKind kind, Duration wait, AcquireAttempt attempt, AcquireAttempt nonWaitingAttempt)
            throws InterruptedException {
        // Join the final-attempt queue now, although this call needs it only if its wait ends. A queue is discarded
        // when its last call leaves, so this keeps the refusal that it caches while any call for these keys is running.
        try (KeyQueue finalQueue = joinQueue(QueueKind.FINAL_ATTEMPT, String.join("\n", keys))) {
            AcquireAttempt waiting = () -> probeIfManyCallsInFlightThenSend(attempt, nonWaitingAttempt, false);
            Result result = kind == QueueKind.WATCH_HOLDER
                    ? sendUnlessEarlierCallWasRefused(waiting)
                    : acquirePermitsAndSend(kind, keys, wait, waiting);
            return result != null
                    ? result
                    : makeFinalAttemptAfterQueueTimeout(
                            finalQueue,
                            () -> probeIfManyCallsInFlightThenSend(nonWaitingAttempt, nonWaitingAttempt, true));
        }
    }

    /**
     * Sends the call's acquire request. If many calls are in flight, it first sends a probe, which is an acquire
     * request that does not wait. It then sends the waiting request only if the probe has not acquired the keys. Only a
     * limited number of probes run at once, so that renewals and releases never queue behind many acquisitions.
     *
     * @param isFinalAttempt whether the call's wait has already ended, so that no waiting request follows the probe
     */
    private Result probeIfManyCallsInFlightThenSend(
            AcquireAttempt attempt, AcquireAttempt nonWaitingAttempt, boolean isFinalAttempt)
            throws InterruptedException {
        try {
            if (keyQueues.callsInFlight.incrementAndGet() <= QueueKind.PROBE.initialPermits || callerHoldsOtherKey) {
                return attempt.send();
            }
            Result probeResult = sendNonWaitingAcquireAsProbe(nonWaitingAttempt);
            return probeResult.lease.isPresent() || isFinalAttempt ? probeResult : attempt.send();
        } finally {
            keyQueues.callsInFlight.decrementAndGet();
        }
    }

    private Result sendNonWaitingAcquireAsProbe(AcquireAttempt nonWaitingAttempt) throws InterruptedException {
        try (KeyQueue queue = joinQueue(QueueKind.PROBE, "")) {
            acquirePermitOrThrow(queue);
            try {
                return sendAndShareFailure(nonWaitingAttempt, queue);
            } finally {
                queue.releasePermit();
            }
        }
    }

    /** Waits behind calls that do not wait for a live holder. They may still take long, to take over from an overdue one. */
    private void acquirePermitOrThrow(KeyQueue queue) throws InterruptedException {
        long timeoutNanos = hasHardTimeout
                ? Math.max(remainingNanos(retryTimeout), MIN_TIMEOUT_TO_GET_QUEUE_PERMIT.toNanos())
                : Long.MAX_VALUE;
        if (!queue.acquirePermit(timeoutNanos)) {
            throw PodKeyLimiter.overloadError();
        }
    }

    private KeyQueue joinQueue(QueueKind kind, String key) {
        return keyQueues.join(new KeyQueues.QueueId(kind, key, callerHoldsOtherKey));
    }

    /**
     * Takes a permit from the queue of each key in {@code remainingKeys}, and then sends the call. Returns null if the wait ends
     * first.
     */
    private @Nullable Result acquirePermitsAndSend(
            QueueKind kind, List<String> remainingKeys, Duration wait, AcquireAttempt attempt)
            throws InterruptedException {
        if (remainingKeys.isEmpty()) {
            return reserveKeyCapacityAndSend(attempt, callerHoldsOtherKey);
        }
        try (KeyQueue queue = joinQueue(kind, remainingKeys.get(0))) {
            if (!queue.acquirePermit(remainingNanos(wait))) {
                return null;
            }
            try {
                return acquirePermitsAndSend(kind, remainingKeys.subList(1, remainingKeys.size()), wait, attempt);
            } finally {
                queue.releasePermit();
            }
        }
    }

    /**
     * Waits without a timeout in the key's {@link QueueKind#WATCH_HOLDER} queue, and then sends this call to the
     * sidecar. It sends nothing if a call ahead in the queue has already settled the outcome:
     *
     * <ul>
     *   <li>If that call was told "key is held" after this call began, the holder is alive, and this returns null.
     *   <li>If that call found the sidecar unavailable after this call's retry timeout had passed, this throws the same
     *       error.
     * </ul>
     */
    private @Nullable Result sendUnlessEarlierCallWasRefused(AcquireAttempt attempt) throws InterruptedException {
        try (KeyQueue queue = joinQueue(QueueKind.WATCH_HOLDER, keys.get(0))) {
            if (!queue.acquirePermit(Long.MAX_VALUE)) {
                return null;
            }
            try {
                TimestampedRefusal refusal = queue.lastRefusal;
                if (refusal != null && refusal.receivedAtNanos() - startedAtNanos >= 0) {
                    return null;
                }
                return sendAndRecordOutcome(attempt, queue);
            } finally {
                queue.releasePermit();
            }
        }
    }

    /**
     * Makes the last attempt of a call whose wait ended while it was still in a client-side queue. The call cannot
     * simply report the key as held, because only the sidecar knows that. So it sends one request that does not wait,
     * or reuses the "key is held" response that another call's last attempt has just received.
     */
    private Result makeFinalAttemptAfterQueueTimeout(KeyQueue finalQueue, AcquireAttempt attempt)
            throws InterruptedException {
        long waitEndedAtNanos = clock.nanoTime();
        acquirePermitOrThrow(finalQueue);
        try {
            TimestampedRefusal refusal = finalQueue.lastRefusal;
            if (refusal != null
                    && refusal.sentAtNanos() - startedAtNanos >= 0
                    && waitEndedAtNanos - refusal.sentAtNanos() <= MAX_AGE_TO_REUSE_REFUSAL_NANOS) {
                return new Result(Optional.empty(), refusal);
            }
            return sendAndRecordOutcome(attempt, finalQueue);
        } finally {
            finalQueue.releasePermit();
        }
    }

    /** Sends the call, and stores a refusal or a retryable failure in the queue, for later calls to share. */
    private Result sendAndRecordOutcome(AcquireAttempt attempt, KeyQueue queue) throws InterruptedException {
        Result result = sendAndShareFailure(() -> reserveKeyCapacityAndSend(attempt, callerHoldsOtherKey), queue);
        if (result.refusal != null) {
            queue.lastRefusal = result.refusal;
        }
        return result;
    }

    /**
     * Sends a request, and stores a retryable failure in the queue. If an earlier call found the sidecar unavailable
     * after this call's retry timeout had passed, this throws the same error instead.
     */
    private Result sendAndShareFailure(AcquireAttempt attempt, KeyQueue queue) throws InterruptedException {
        TimestampedFailure failure = queue.lastFailure;
        if (failure != null && failure.failedAtNanos() - startedAtNanos >= TimeUnit.NANOSECONDS.convert(retryTimeout)) {
            HoldfastException shared = failure.exception();
            throw new HoldfastException(String.valueOf(shared.getMessage()), shared.getCause());
        }
        try {
            return attempt.send();
        } catch (HoldfastException e) {
            if (e.getCause() instanceof IOException) {
                queue.lastFailure = new TimestampedFailure(e, clock.nanoTime());
            }
            throw e;
        }
    }

    /**
     * Reserves the call's keys within the pod limit, and sends it. A granted lease keeps the reservation until it ends.
     */
    private Result reserveKeyCapacityAndSend(AcquireAttempt attempt, boolean hasPriority) throws InterruptedException {
        PodKeyLimiter.KeyReservation reservation = podKeyLimiter.reserveCapacityForKeys(
                keys.size(), hasPriority, Math.max(remainingNanos(retryTimeout), Holdfast.RETRY_DELAY.toNanos()));
        Optional<Lease> lease = Optional.empty();
        try {
            Result result = attempt.send();
            lease = result.lease;
            return result;
        } finally {
            lease.ifPresentOrElse(held -> held.runWhenClosedOrLost(reservation::free), reservation::free);
        }
    }

    private long remainingNanos(Duration timeoutFromCallStart) {
        return TimeUnit.NANOSECONDS.convert(timeoutFromCallStart) - (clock.nanoTime() - startedAtNanos);
    }
}
