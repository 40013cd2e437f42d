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
 * Batches the renewals and polls of one engine into one task, and thereby into one call to each Redis node. A call
 * costs a node several times as much as a request within it.
 *
 * <p>Each lease and each waiter keeps its own timer, and has its own {@link Seat}. When a timer fires, its owner starts
 * a batch, which also includes the renewals and polls that are nearly due. They are then due together the next time.
 * This class only moves work earlier, sets no timer, and changes nothing for a single participant. Safety does not
 * depend on it, because each lease still has its own requests and acknowledgements.
 *
 * <p>Only engine tasks call its methods.
 */
final class SharedRounds {

    /**
     * The number of requests that fit into one call to a Redis node. The limit also keeps tasks short, and batches
     * spread over time.
     */
    static final int MOST = 64;

    /**
     * A renewal or a poll runs early by at most its period divided by this number. That must be less than a third of
     * the period. Otherwise a node that misses an early renewal would still seem up to date at the first retry.
     */
    private static final int EARLY_PART = 4;

    /**
     * The period of a poll, which has no fixed one. It is also the key of the group from which every batch may take
     * participants.
     */
    private static final long ANY = 0;

    private final Environment environment;
    private final Serial tasks;
    private final Tick origin;

    /** The scheduled participants, grouped by the period of the batches that may include them. No group is empty. */
    private final Map<Long, Lane> lanes = new HashMap<>();

    private LongConsumer onJoined = _ -> {};
    private long bookings;

    SharedRounds(Environment environment, Serial tasks) {
        this.environment = environment;
        this.tasks = tasks;
        this.origin = environment.now();
    }

    /**
     * Sets a hook for the simulation. It receives the period of each renewal that joins another participant's batch,
     * and 0 for each poll.
     */
    void onJoined(LongConsumer observer) {
        onJoined = observer;
    }

    /**
     * Creates a participant that is not scheduled yet. Any thread may call this.
     *
     * @param work renews or polls, and then schedules the participant again
     */
    Seat seat(Consumer<Gathering> work) {
        return new Seat(work);
    }

    /** Creates a batch for the caller alone, which no participant joins. */
    Gathering alone() {
        return new Gathering(environment.now(), List.of());
    }

    /** One batch of renewals and polls that run in the same task. */
    final class Gathering {
        /**
         * When the batch started. All participants schedule their next run from this time, so that they stay together.
         */
        final Tick began;

        private final Map<Long, Integer> seatsByPeriod = new HashMap<>();
        private double chance = -1;

        private Gathering(Tick began, List<Seat> seats) {
            this.began = began;
            seats.forEach(seat -> seatsByPeriod.merge(seat.period, 1, Integer::sum));
        }

        /**
         * Returns a random number from 0 to below 1. It is the same for all participants, so that jitter does not split
         * the batch.
         */
        double chance() {
            if (chance < 0) {
                chance = environment.random().nextDouble();
            }
            return chance;
        }
    }

    /** A lease or a waiter that takes part in batching, with the schedule of its next renewal or poll. */
    final class Seat {
        private final Consumer<Gathering> work;
        private @Nullable Lane lane;
        private long period = ANY;

        /** Whether its last batch had no other participant with the same period. */
        private boolean wasAlone;

        // The sort keys within a group. They change only while the participant is in no group.
        private long opensAt;
        private long dueAt;
        private long booking;

        private Seat(Consumer<Gathering> work) {
            this.work = work;
        }

        /**
         * Schedules a poll for {@code after} nanoseconds after {@code last}. Any batch may include it shortly before it
         * is due.
         */
        void bookPoll(Tick last, long after) {
            book(ANY, last, after, after / EARLY_PART);
        }

        /**
         * Schedules the next renewal, which a batch may include shortly before it is due.
         *
         * <p>Contenders, including those of earlier versions, estimate a holder's age from its number of renewals
         * ({@code RecordWatch.isInTime}). The limit on running early therefore applies to the sum over all renewals of
         * a lease. Only a batch with the same period may use up that budget, because the leases then stay aligned.
         * Other batches would break up an aligned set, lease by lease. A lease that was last renewed alone has no
         * alignment to lose, and joins any batch.
         *
         * @param ahead the total nanoseconds by which the lease's renewals were early, minus those by which they were
         *     late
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

        /** Unschedules this participant, so that no batch includes it until it is scheduled again. */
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

        /**
         * Runs a batch because this participant is due: first its own work, and then that of the participants that are
         * nearly due.
         */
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
                if (other.lane != null) { // A lease lost earlier in this batch may have cancelled this participant.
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

    /**
     * Fills the batch with the eligible participants that are due soonest. Aligned participants thus stay together, and
     * none runs earlier than necessary.
     */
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

    /** The scheduled participants that batches with one period may include, split by whether they may already run. */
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
