package dev.holdfast.client;

import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Keeps the number of keys that a client holds or requests within the sidecar's limit for a pod. Calls that do not fit
 * wait in FIFO order. {@link QueuedCall} has the design note. Thread-safe.
 */
final class PodKeyLimiter {

    private static final int MAX_HELD_OR_REQUESTED_KEYS_PER_POD = 1000;

    /**
     * How much of the pod's key limit is set aside for priority calls: those that must not wait, such as
     * {@code tryAcquire}, and those whose caller already holds another key.
     */
    private static final int KEY_CAPACITY_RESERVED_FOR_PRIORITY_CALLS = 100;

    /**
     * While this many acquire requests are being cancelled in the sidecar, only priority calls, such as
     * {@code tryAcquire}, may proceed. Other calls wait, because a cancellation costs the sidecar more than an
     * acquisition.
     */
    private static final int MAX_PENDING_CANCELLATIONS = 4;

    /**
     * How long a call without priority waits before it may use the part of the pod's key limit that is set aside for
     * priority calls.
     */
    private static final Duration DELAY_BEFORE_REGULAR_CALL_USES_PRIORITY_CAPACITY = Duration.ofMillis(100);

    private final Set<KeyReservation> priorityWaiters = new LinkedHashSet<>();
    private final Set<KeyReservation> regularWaiters = new LinkedHashSet<>();

    private final Set<KeyReservation> pendingCancellations = new LinkedHashSet<>();

    /** How many keys are held, or requested from the sidecar. */
    private int heldOrRequestedKeyCount;

    /**
     * How many keys are held or requested from the sidecar, plus the keys of the calls that still wait in
     * {@link #reserveCapacityForKeys}.
     */
    private int keyCountIncludingWaitingCalls;

    private final TimeSource clock;

    PodKeyLimiter(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Waits until this many keys fit into the pod's limit. The caller must free the result.
     *
     * @param hasPriority whether the call goes ahead of others, and may use the part of the limit that is set aside for
     *     such calls
     * @throws HoldfastException if the keys do not fit within the timeout
     */
    KeyReservation reserveCapacityForKeys(int keyCount, boolean hasPriority, long timeoutNanos)
            throws InterruptedException {
        KeyReservation reservation = new KeyReservation(keyCount);
        boolean isAdmitted = false;
        try {
            // A part of the pod's key limit is set aside for priority calls. A regular call may use that part too, but
            // only after a short delay, and only if the keys of all calls, including waiting ones, still fit into the
            // limit.
            boolean needsPriorityCapacity = countAsWaitingAndCheckIfPriorityCapacityIsNeeded(keyCount) && !hasPriority;
            if (needsPriorityCapacity) {
                clock.sleep(DELAY_BEFORE_REGULAR_CALL_USES_PRIORITY_CAPACITY);
            }
            enqueue(reservation, hasPriority, needsPriorityCapacity);
            isAdmitted = clock.await(reservation.admissionLatch, timeoutNanos);
        } finally {
            if (!isAdmitted) {
                reservation.free();
            }
        }
        if (!isAdmitted) {
            throw overloadError();
        }
        return reservation;
    }

    /**
     * Records that an interrupted acquire request is being cancelled in the sidecar. Until the caller frees the result,
     * the cancellation counts as pending, and the request's keys count toward the pod's limit. A cancellation costs the
     * sidecar more than an acquisition, so regular calls wait while too many are pending.
     */
    synchronized KeyReservation trackCancellation(int keyCount) {
        KeyReservation reservation = new KeyReservation(keyCount);
        pendingCancellations.add(reservation);
        keyCountIncludingWaitingCalls += keyCount;
        admit(reservation);
        return reservation;
    }

    /**
     * Returns the delay before a failed request is retried: one millisecond for each key that is held or requested, but
     * at least {@link Holdfast#RETRY_DELAY}, plus random jitter. So all calls together retry about a thousand times a
     * second at most.
     */
    synchronized Duration retryDelay() {
        long millis = Math.max(Holdfast.RETRY_DELAY.toMillis(), heldOrRequestedKeyCount);
        return Duration.ofMillis(millis + ThreadLocalRandom.current().nextLong(millis / 2));
    }

    static HoldfastException overloadError() {
        String why = "the call has timed out behind other calls of this client; a pod holds or awaits at most "
                + MAX_HELD_OR_REQUESTED_KEYS_PER_POD + " keys at once";
        return new HoldfastException(why, new IOException(why));
    }

    /**
     * Adds a new call's keys to {@link #keyCountIncludingWaitingCalls}. Returns true if both of these hold:
     *
     * <ul>
     *   <li>The call's keys fit only by using the part of the pod's key limit that is set aside for priority calls.
     *   <li>The keys of all calls, including the waiting ones, are within the pod's whole limit.
     * </ul>
     */
    private synchronized boolean countAsWaitingAndCheckIfPriorityCapacityIsNeeded(int keyCount) {
        keyCountIncludingWaitingCalls += keyCount;
        return heldOrRequestedKeyCount + keyCount
                        > MAX_HELD_OR_REQUESTED_KEYS_PER_POD - KEY_CAPACITY_RESERVED_FOR_PRIORITY_CALLS
                && keyCountIncludingWaitingCalls <= MAX_HELD_OR_REQUESTED_KEYS_PER_POD;
    }

    private synchronized void enqueue(KeyReservation reservation, boolean hasPriority, boolean needsPriorityCapacity) {
        (hasPriority || (needsPriorityCapacity && keyCountIncludingWaitingCalls <= MAX_HELD_OR_REQUESTED_KEYS_PER_POD)
                        ? priorityWaiters
                        : regularWaiters)
                .add(reservation);
        admitWaiters();
    }

    private void admitWaiters() {
        admitWaiters(priorityWaiters, MAX_HELD_OR_REQUESTED_KEYS_PER_POD);
        if (priorityWaiters.isEmpty() && pendingCancellations.size() < MAX_PENDING_CANCELLATIONS) {
            admitWaiters(regularWaiters, MAX_HELD_OR_REQUESTED_KEYS_PER_POD - KEY_CAPACITY_RESERVED_FOR_PRIORITY_CALLS);
        }
    }

    private void admitWaiters(Set<KeyReservation> waiting, int maxHeldOrRequestedKeys) {
        while (!waiting.isEmpty()
                && heldOrRequestedKeyCount + waiting.iterator().next().keyCount <= maxHeldOrRequestedKeys) {
            KeyReservation first = waiting.iterator().next();
            waiting.remove(first);
            admit(first);
        }
    }

    private void admit(KeyReservation reservation) {
        heldOrRequestedKeyCount += reservation.keyCount;
        reservation.admissionLatch.countDown();
    }

    /** One call's request for a part of the pod's key limit. It waits, is granted, and is finally freed. */
    final class KeyReservation {
        private final int keyCount;
        private final CountDownLatch admissionLatch = new CountDownLatch(1);
        private boolean isFreed;

        private KeyReservation(int keyCount) {
            this.keyCount = keyCount;
        }

        /**
         * Gives the keys back, or stops waiting for them. Then lets the waiting calls proceed that now fit into the
         * limit. Idempotent.
         */
        void free() {
            synchronized (PodKeyLimiter.this) {
                if (!isFreed) {
                    isFreed = true;
                    keyCountIncludingWaitingCalls -= keyCount;
                    heldOrRequestedKeyCount -= admissionLatch.getCount() == 0 ? keyCount : 0;
                    pendingCancellations.remove(this);
                    priorityWaiters.remove(this);
                    regularWaiters.remove(this);
                    admitWaiters();
                }
            }
        }
    }
}
