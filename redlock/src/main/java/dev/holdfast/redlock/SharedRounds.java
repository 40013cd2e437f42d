package dev.holdfast.redlock;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets the renewals and polls of one engine share a task, and so one call to each node. A call costs a node several
 * times as much as a request in it.
 *
 * <p>Each lease and each waiter keeps its own timer, and has a {@link Seat}. The one whose timer is due leads a round,
 * and takes along those that are nearly due. They are then due together the next time. So this class only ever makes
 * work earlier, sets no timer, and changes nothing for a single seat. Safety does not depend on it, because each lease
 * still has its own requests and acknowledgements.
 *
 * <p>Only tasks call its methods.
 */
final class SharedRounds {

    /** One call to a Redis node carries so many requests. The limit also keeps a task short, and rounds spread out. */
    static final int MOST = 64;

    /**
     * A renewal or a poll is early by this part of its period at most. It must be less than a third. Otherwise a node
     * that misses an early renewal would still seem up to date at the first retry.
     */
    private static final int EARLY_PART = 4;

    /** The period of a poll, which has no steady one. Also the key of the lane from which every round takes seats. */
    private static final long ANY = 0;

    private final Environment environment;
    private final Serial tasks;
    private final Tick origin;

    /** By the period of the rounds that may take their seats. No lane is empty. */
    private final Map<Long, Lane> lanes = new HashMap<>();

    private LongConsumer onJoined = _ -> {};
    private long bookings;

    SharedRounds(Environment environment, Serial tasks) {
        this.environment = environment;
        this.tasks = tasks;
        this.origin = environment.now();
    }

    /** For the simulation. Receives the period of each renewal that joins another's round, and 0 for each poll. */
    void onJoined(LongConsumer observer) {
        onJoined = observer;
    }

    /**
     * A seat that is not booked. Any thread may call this.
     *
     * @param work renews or polls, and books the seat again
     */
    Seat seat(Consumer<Gathering> work) {
        return new Seat(work);
    }

    /** A round that takes nobody along. */
    Gathering alone() {
        return new Gathering(environment.now(), List.of());
    }

    /** One round. */
    final class Gathering {
        /** The same for all seats, so that they stay together. */
        final Tick began;

        private final Map<Long, Integer> seatsByPeriod = new HashMap<>();
        private double chance = -1;

        private Gathering(Tick began, List<Seat> seats) {
            this.began = began;
            seats.forEach(seat -> seatsByPeriod.merge(seat.period, 1, Integer::sum));
        }

        /** A random number from 0 to below 1. It is the same for all seats, so that jitter does not part them. */
        double chance() {
            if (chance < 0) {
                chance = environment.random().nextDouble();
            }
            return chance;
        }
    }

    /** The next renewal of one lease, or the next poll of one waiter. */
    final class Seat {
        private final Consumer<Gathering> work;
        private @Nullable Lane lane;
        private long period = ANY;

        /** Whether its last round had no other seat of its period. */
        private boolean wasAlone;

        // These sort the seats of a lane, so they change only while the seat is in none.
        private long opensAt;
        private long dueAt;
        private long booking;

        private Seat(Consumer<Gathering> work) {
            this.work = work;
        }

        /** Lets any round take the poll shortly before it is due. */
        void bookPoll(Tick last, long after) {
            book(ANY, last, after, after / EARLY_PART);
        }

        /**
         * Lets a round take the renewal shortly before it is due.
         *
         * <p>Contenders, also those of released versions, tell a holder's age from the number of its renewals ({@code
         * RecordWatch.isInTime}). So the limit holds for all early renewals of a lease together. Only a round of the
         * same period may use it up, because that gain lasts. Other rounds would break up a group, lease by lease. A
         * lease that was renewed alone has no group to lose, and joins any round.
         *
         * @param ahead by how much its renewals so far were early, less how much they were late
         */
        void bookRenewal(Tick last, long every, long ahead) {
            period = every;
            long most = every / EARLY_PART;
            book(wasAlone ? ANY : every, last, every, Math.clamp(most - ahead, 0, most));
        }

        private void book(long key, Tick last, long after, long early) {
            cancel();
            dueAt = last.mostSince(origin) + after;
            opensAt = dueAt - early;
            booking = bookings++;
            Lane in = lanes.computeIfAbsent(key, Lane::new);
            in.notYet.add(this);
            lane = in;
        }

        /** No round takes this seat until it is booked again. */
        void cancel() {
            assert tasks.inTask();
            Lane in = lane;
            if (in == null) {
                return;
            }
            lane = null;
            if (!in.notYet.remove(this)) {
                in.ready.remove(this);
            }
            if (in.notYet.isEmpty() && in.ready.isEmpty()) {
                lanes.remove(in.key);
            }
        }

        /** This seat is due. Does its work, and that of the seats that may join it. */
        void lead(Tick now) {
            cancel();
            List<Seat> seats = new ArrayList<>();
            seats.add(this);
            if (period != ANY) {
                fill(seats, period, now);
            }
            fill(seats, ANY, now);
            Gathering round = new Gathering(now, seats);
            workIn(round);
            for (Seat other : seats.subList(1, seats.size())) {
                if (other.lane != null) { // The loss of a lease in this round may have ended a wait.
                    other.cancel();
                    onJoined.accept(other.period);
                    other.workIn(round);
                }
            }
        }

        private void workIn(Gathering round) {
            wasAlone = round.seatsByPeriod.getOrDefault(period, 0) == 1;
            work.accept(round);
        }
    }

    /** Adds the seats that are due soonest. So a group stays together, and no seat is earlier than it needs to be. */
    private void fill(List<Seat> seats, long key, Tick now) {
        Lane lane = lanes.get(key);
        if (lane == null) {
            return;
        }
        long time = now.mostSince(origin);
        while (!lane.notYet.isEmpty() && lane.notYet.first().opensAt <= time) {
            lane.ready.add(lane.notYet.removeFirst());
        }
        for (var each = lane.ready.iterator(); each.hasNext() && seats.size() < MOST; ) {
            seats.add(each.next());
        }
    }

    private static final class Lane {
        private static final Comparator<Seat> BY_OPENING =
                Comparator.<Seat>comparingLong(seat -> seat.opensAt).thenComparingLong(seat -> seat.booking);
        private static final Comparator<Seat> BY_DUE_TIME =
                Comparator.<Seat>comparingLong(seat -> seat.dueAt).thenComparingLong(seat -> seat.booking);

        private final long key;
        private final NavigableSet<Seat> notYet = new TreeSet<>(BY_OPENING);
        private final NavigableSet<Seat> ready = new TreeSet<>(BY_DUE_TIME);

        Lane(long key) {
            this.key = key;
        }
    }
}
