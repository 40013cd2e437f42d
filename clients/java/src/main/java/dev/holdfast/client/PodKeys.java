package dev.holdfast.client;

import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;

/** Keeps the keys that a client holds or requests within the limit of a pod. Further calls wait in order. Thread-safe. */
final class PodKeys {

    private static final int MOST = 1000;

    /** For tries, and for the further keys of holders. */
    private static final int RESERVED = 100;

    private static final int MOST_CANCELLING = 4;
    private static final Duration BEFORE_RESERVE = Duration.ofMillis(100);

    private final Set<Reservation> urgent = new LinkedHashSet<>();
    private final Set<Reservation> ordinary = new LinkedHashSet<>();

    private final Set<Reservation> cancelling = new LinkedHashSet<>();

    /** The keys that are held or requested. */
    private int used;

    /** Those, and the keys that wait for room. */
    private int wanted;

    private final TimeSource clock;

    PodKeys(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Waits for room. The caller must free the result.
     *
     * @throws HoldfastException after this many nanoseconds
     */
    Reservation reserve(int keys, boolean isUrgent, long nanos) throws InterruptedException {
        Reservation reservation = new Reservation(keys);
        boolean isAdmitted = false;
        try {
            // Any call may use the reserve, unless more calls follow than the pod has room for.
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

    /** Ending a request costs the sidecar more than a call, so further calls wait until the caller frees the result. */
    synchronized Reservation cancel(int keys) {
        Reservation reservation = new Reservation(keys);
        cancelling.add(reservation);
        wanted += keys;
        admit(reservation);
        return reservation;
    }

    /** Grows with the number of calls, so that together they retry about a thousand times a second at most. */
    synchronized Duration retryDelay() {
        long millis = Math.max(Holdfast.RETRY.toMillis(), used);
        return Duration.ofMillis(millis + ThreadLocalRandom.current().nextLong(millis / 2));
    }

    static HoldfastException overloaded() {
        String why = "the call has timed out behind other calls of this client; a pod holds or awaits at most " + MOST
                + " keys at once";
        return new HoldfastException(why, new IOException(why));
    }

    /** Returns whether these keys fit only into the reserve. */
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

    /** The room of one call. */
    final class Reservation {
        private final int keys;
        private final CountDownLatch admitted = new CountDownLatch(1);
        private boolean isFree;

        private Reservation(int keys) {
            this.keys = keys;
        }

        /** Only the first call has an effect. */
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
