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
final class PodKeys {

    private static final int MOST = 1000;

    /** The part of the pod's keys that is kept for tries, and for callers that already hold another key. */
    private static final int RESERVED = 100;

    /** With this many cancellations in flight, only calls with priority are admitted. */
    private static final int MOST_CANCELLING = 4;

    /** How long a call without priority waits before it may use the reserved keys. */
    private static final Duration BEFORE_RESERVE = Duration.ofMillis(100);

    private final Set<Reservation> urgent = new LinkedHashSet<>();
    private final Set<Reservation> ordinary = new LinkedHashSet<>();

    private final Set<Reservation> cancelling = new LinkedHashSet<>();

    /** How many keys are held, or requested from the sidecar. */
    private int used;

    /** The admitted keys, plus the keys of the calls that wait in {@link #reserve}. */
    private int wanted;

    private final TimeSource clock;

    PodKeys(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Waits until this many keys fit into the pod's limit. The caller must free the result.
     *
     * @param isUrgent whether the call goes ahead of others, and may use the reserved keys at once
     * @throws HoldfastException if the keys do not fit within the timeout
     */
    Reservation reserve(int keys, boolean isUrgent, long nanos) throws InterruptedException {
        Reservation reservation = new Reservation(keys);
        boolean isAdmitted = false;
        try {
            // A regular call may use the reserved keys too, if all calls still fit the limit after a short delay.
            boolean needsReserve = want(keys) && !isUrgent;
            if (needsReserve) {
                clock.sleep(BEFORE_RESERVE);
            }
            enqueue(reservation, isUrgent, needsReserve);
            isAdmitted = clock.await(reservation.admitted, nanos);
        } finally {
            if (!isAdmitted) {
                reservation.free();
            }
        }
        if (!isAdmitted) {
            throw overloaded();
        }
        return reservation;
    }

    /**
     * Counts a pending cancellation and its keys until the caller frees the result. A cancellation costs the sidecar
     * more than an acquisition, so too many pending ones hold up further calls.
     */
    synchronized Reservation cancel(int keys) {
        Reservation reservation = new Reservation(keys);
        cancelling.add(reservation);
        wanted += keys;
        admit(reservation);
        return reservation;
    }

    /**
     * Returns a random backoff that grows by a millisecond with each admitted key, so that all calls together retry
     * about a thousand times a second at most.
     */
    synchronized Duration retryDelay() {
        long millis = Math.max(Holdfast.RETRY.toMillis(), used);
        return Duration.ofMillis(millis + ThreadLocalRandom.current().nextLong(millis / 2));
    }

    static HoldfastException overloaded() {
        String why = "the call has timed out behind other calls of this client; a pod holds or awaits at most " + MOST
                + " keys at once";
        return new HoldfastException(why, new IOException(why));
    }

    /**
     * Counts the keys of a new call. Returns whether the call needs reserved keys, and all calls together fit the
     * limit.
     */
    private synchronized boolean want(int keys) {
        wanted += keys;
        return used + keys > MOST - RESERVED && wanted <= MOST;
    }

    private synchronized void enqueue(Reservation reservation, boolean isUrgent, boolean needsReserve) {
        (isUrgent || (needsReserve && wanted <= MOST) ? urgent : ordinary).add(reservation);
        admitAll();
    }

    private void admitAll() {
        admitAll(urgent, MOST);
        if (urgent.isEmpty() && cancelling.size() < MOST_CANCELLING) {
            admitAll(ordinary, MOST - RESERVED);
        }
    }

    private void admitAll(Set<Reservation> waiting, int most) {
        while (!waiting.isEmpty() && used + waiting.iterator().next().keys <= most) {
            Reservation first = waiting.iterator().next();
            waiting.remove(first);
            admit(first);
        }
    }

    private void admit(Reservation reservation) {
        used += reservation.keys;
        reservation.admitted.countDown();
    }

    /** One call's share of the pod's keys, which is either admitted or still waiting. */
    final class Reservation {
        private final int keys;
        private final CountDownLatch admitted = new CountDownLatch(1);
        private boolean isFree;

        private Reservation(int keys) {
            this.keys = keys;
        }

        /** Returns the keys or stops waiting for them, and admits the calls that now fit. Idempotent. */
        void free() {
            synchronized (PodKeys.this) {
                if (!isFree) {
                    isFree = true;
                    wanted -= keys;
                    used -= admitted.getCount() == 0 ? keys : 0;
                    cancelling.remove(this);
                    urgent.remove(this);
                    ordinary.remove(this);
                    admitAll();
                }
            }
        }
    }
}
