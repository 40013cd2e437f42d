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

    private static final int MAX_POD_KEYS = 1000;

    /** The part of the pod's keys that is kept for tries, and for callers that already hold another key. */
    private static final int RESERVED_POD_KEYS = 100;

    /** With this many cancellations in flight, only calls with priority are admitted. */
    private static final int MAX_PENDING_CANCELLATIONS = 4;

    /** How long a call without priority waits before it may use the reserved keys. */
    private static final Duration RESERVED_KEYS_DELAY = Duration.ofMillis(100);

    private final Set<KeyReservation> priorityWaiters = new LinkedHashSet<>();
    private final Set<KeyReservation> regularWaiters = new LinkedHashSet<>();

    private final Set<KeyReservation> pendingCancellations = new LinkedHashSet<>();

    /** How many keys are held, or requested from the sidecar. */
    private int admittedKeys;

    /** The admitted keys, plus the keys of the calls that wait in {@link #reserveKeys}. */
    private int admittedOrWaitingKeys;

    private final TimeSource clock;

    PodKeyLimiter(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Waits until this many keys fit into the pod's limit. The caller must free the result.
     *
     * @param hasPriority whether the call goes ahead of others, and may use the reserved keys at once
     * @throws HoldfastException if the keys do not fit within the timeout
     */
    KeyReservation reserveKeys(int keyCount, boolean hasPriority, long timeoutNanos) throws InterruptedException {
        KeyReservation reservation = new KeyReservation(keyCount);
        boolean isAdmitted = false;
        try {
            // A regular call may use the reserved keys too, if all calls still fit the limit after a short delay.
            boolean needsReservedKeys = addWaitingKeys(keyCount) && !hasPriority;
            if (needsReservedKeys) {
                clock.sleep(RESERVED_KEYS_DELAY);
            }
            enqueue(reservation, hasPriority, needsReservedKeys);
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
     * Counts a pending cancellation and its keys until the caller frees the result. A cancellation costs the sidecar
     * more than an acquisition, so too many pending ones hold up further calls.
     */
    synchronized KeyReservation trackCancellation(int keyCount) {
        KeyReservation reservation = new KeyReservation(keyCount);
        pendingCancellations.add(reservation);
        admittedOrWaitingKeys += keyCount;
        admit(reservation);
        return reservation;
    }

    /**
     * Returns a random backoff that grows by a millisecond with each admitted key, so that all calls together retry
     * about a thousand times a second at most.
     */
    synchronized Duration retryDelay() {
        long millis = Math.max(Holdfast.RETRY_DELAY.toMillis(), admittedKeys);
        return Duration.ofMillis(millis + ThreadLocalRandom.current().nextLong(millis / 2));
    }

    static HoldfastException overloadError() {
        String why = "the call has timed out behind other calls of this client; a pod holds or awaits at most "
                + MAX_POD_KEYS + " keys at once";
        return new HoldfastException(why, new IOException(why));
    }

    /**
     * Counts the keys of a new call. Returns whether the call needs reserved keys, and all calls together fit the
     * limit.
     */
    private synchronized boolean addWaitingKeys(int keyCount) {
        admittedOrWaitingKeys += keyCount;
        return admittedKeys + keyCount > MAX_POD_KEYS - RESERVED_POD_KEYS && admittedOrWaitingKeys <= MAX_POD_KEYS;
    }

    private synchronized void enqueue(KeyReservation reservation, boolean hasPriority, boolean needsReservedKeys) {
        (hasPriority || (needsReservedKeys && admittedOrWaitingKeys <= MAX_POD_KEYS) ? priorityWaiters : regularWaiters)
                .add(reservation);
        admitWaiters();
    }

    private void admitWaiters() {
        admitWaiters(priorityWaiters, MAX_POD_KEYS);
        if (priorityWaiters.isEmpty() && pendingCancellations.size() < MAX_PENDING_CANCELLATIONS) {
            admitWaiters(regularWaiters, MAX_POD_KEYS - RESERVED_POD_KEYS);
        }
    }

    private void admitWaiters(Set<KeyReservation> waiting, int limit) {
        while (!waiting.isEmpty() && admittedKeys + waiting.iterator().next().keyCount <= limit) {
            KeyReservation first = waiting.iterator().next();
            waiting.remove(first);
            admit(first);
        }
    }

    private void admit(KeyReservation reservation) {
        admittedKeys += reservation.keyCount;
        reservation.admissionLatch.countDown();
    }

    /** One call's share of the pod's keys, which is either admitted or still waiting. */
    final class KeyReservation {
        private final int keyCount;
        private final CountDownLatch admissionLatch = new CountDownLatch(1);
        private boolean isFreed;

        private KeyReservation(int keyCount) {
            this.keyCount = keyCount;
        }

        /** Returns the keys or stops waiting for them, and admits the calls that now fit. Idempotent. */
        void free() {
            synchronized (PodKeyLimiter.this) {
                if (!isFreed) {
                    isFreed = true;
                    admittedOrWaitingKeys -= keyCount;
                    admittedKeys -= admissionLatch.getCount() == 0 ? keyCount : 0;
                    pendingCancellations.remove(this);
                    priorityWaiters.remove(this);
                    regularWaiters.remove(this);
                    admitWaiters();
                }
            }
        }
    }
}
