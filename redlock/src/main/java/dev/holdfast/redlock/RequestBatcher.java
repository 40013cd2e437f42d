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
 * <p>Each lease and each waiter keeps its own timer, and has its own {@link Participant}. When a timer fires, its owner
 * starts a batch, which also includes the renewals and polls that are nearly due. They are then due together the next
 * time. This class only moves work earlier, sets no timer, and changes nothing if there is only one lease or waiter.
 * Safety does not depend on it, because each lease still has its own requests and acknowledgements.
 *
 * <p>Only engine tasks call its methods.
 */
final class RequestBatcher {

    /**
     * The number of requests that fit into one call to a Redis node. The limit also keeps tasks short, and batches
     * spread over time.
     */
    static final int MAX_BATCH_SIZE = 64;

    /**
     * To join a batch, a renewal or a poll may run early by at most its period divided by this number. The result must
     * be less than a third of the period. Otherwise, if a node misses an early renewal, its last acknowledgement would
     * still look recent at the first retry, and the retry would skip it.
     */
    private static final int MAX_EARLINESS_DIVISOR = 4;

    /**
     * The placeholder period of a poll, which has no fixed period. It is also the key of the group whose tasks may join
     * a batch of any period.
     */
    private static final long ANY_PERIOD = 0;

    private final Environment environment;
    private final Serial tasks;
    private final Tick timeOrigin;

    /**
     * The scheduled renewals and polls, grouped by the period of the batches that may include them. No group is empty.
     */
    private final Map<Long, PeriodGroup> groupsByPeriod = new HashMap<>();

    private LongConsumer onBatchJoined = _ -> {};
    private long scheduleCounter;

    RequestBatcher(Environment environment, Serial tasks) {
        this.environment = environment;
        this.tasks = tasks;
        this.timeOrigin = environment.now();
    }

    /**
     * Sets a test hook that is called whenever a renewal or a poll joins a batch that another one started. It receives
     * the renewal's period in nanoseconds, or the value 0 if it is a poll.
     */
    void onBatchJoined(LongConsumer observer) {
        onBatchJoined = observer;
    }

    /**
     * Creates the batchable task of one lease or waiter. It is not scheduled yet. Any thread may call this.
     *
     * @param work renews or polls, and then schedules the task again
     */
    Participant newParticipant(Consumer<Batch> work) {
        return new Participant(work);
    }

    /** Creates a batch for the caller alone, which no other renewal or poll joins. */
    Batch newSoloBatch() {
        return new Batch(environment.now(), List.of());
    }

    /** One batch of renewals and polls that run in the same task. */
    final class Batch {
        /**
         * When the batch started. All of its renewals and polls schedule their next run from this time, so that they
         * can share a batch again.
         */
        final Tick startedAt;

        private final Map<Long, Integer> participantCountByPeriod = new HashMap<>();
        private double sharedRandom = -1;

        private Batch(Tick startedAt, List<Participant> participants) {
            this.startedAt = startedAt;
            participants.forEach(
                    participant -> participantCountByPeriod.merge(participant.periodNanos, 1, Integer::sum));
        }

        /**
         * Returns a random number from 0 to below 1. It is the same for all tasks of this batch, so that jitter does
         * not split the batch.
         */
        double sharedRandom() {
            if (sharedRandom < 0) {
                sharedRandom = environment.random().nextDouble();
            }
            return sharedRandom;
        }
    }

    /** The recurring renewal of one lease, or the recurring poll of one waiter, which may run early to join a batch. */
    final class Participant {
        private final Consumer<Batch> work;
        private @Nullable PeriodGroup periodGroup;
        private long periodNanos = ANY_PERIOD;

        /** Whether this task's last batch contained no other task with the same period. */
        private boolean wasAlone;

        // The sort keys within a group. They change only while the task is in no group.
        private long eligibleAtNanos;
        private long dueAtNanos;
        private long scheduleOrder;

        private Participant(Consumer<Batch> work) {
            this.work = work;
        }

        /**
         * Schedules a poll for {@code after} nanoseconds after {@code last}. Any batch may include it shortly before it
         * is due.
         */
        void schedulePoll(Tick last, long after) {
            schedule(ANY_PERIOD, last, after, after / MAX_EARLINESS_DIVISOR);
        }

        /**
         * Schedules the next renewal, which a batch may include shortly before it is due.
         *
         * <p>The limit on running early applies to the sum over all renewals of a lease. The reason is that contenders,
         * including those of earlier versions, may estimate the time of a holder's last renewal from the number of
         * renewals (see {@link RenewalTime}). A renewal normally joins only a batch with the same period, so that those
         * leases stay due together. If it was the only one with its period in its last batch, it may join any batch.
         *
         * @param ahead the total nanoseconds by which the lease's renewals were early, minus those by which they were
         *     late
         */
        void scheduleRenewal(Tick last, long intervalNanos, long ahead) {
            periodNanos = intervalNanos;
            long maxEarlyNanos = intervalNanos / MAX_EARLINESS_DIVISOR;
            schedule(
                    wasAlone ? ANY_PERIOD : intervalNanos,
                    last,
                    intervalNanos,
                    Math.clamp(maxEarlyNanos - ahead, 0, maxEarlyNanos));
        }

        private void schedule(long key, Tick last, long after, long early) {
            cancel();
            dueAtNanos = last.mostSince(timeOrigin) + after;
            eligibleAtNanos = dueAtNanos - early;
            scheduleOrder = scheduleCounter++;
            PeriodGroup in = groupsByPeriod.computeIfAbsent(key, PeriodGroup::new);
            in.notYetEligible.add(this);
            periodGroup = in;
        }

        /** Unschedules this task, so that no batch includes it until it is scheduled again. */
        void cancel() {
            assert tasks.inTask();
            PeriodGroup in = periodGroup;
            if (in == null) {
                return;
            }
            periodGroup = null;
            if (!in.notYetEligible.remove(this)) {
                in.eligible.remove(this);
            }
            if (in.notYetEligible.isEmpty() && in.eligible.isEmpty()) {
                groupsByPeriod.remove(in.key);
            }
        }

        /**
         * Runs a batch because this task is due: first this task, and then the other renewals and polls that are nearly
         * due.
         */
        void runBatch(Tick now) {
            cancel();
            List<Participant> participants = new ArrayList<>();
            participants.add(this);
            if (periodNanos != ANY_PERIOD) {
                addEligibleParticipants(participants, periodNanos, now);
            }
            addEligibleParticipants(participants, ANY_PERIOD, now);
            Batch round = new Batch(now, participants);
            runInBatch(round);
            for (Participant other : participants.subList(1, participants.size())) {
                if (other.periodGroup
                        != null) { // A lease lost earlier in this batch may have cancelled this task.
                    other.cancel();
                    onBatchJoined.accept(other.periodNanos);
                    other.runInBatch(round);
                }
            }
        }

        private void runInBatch(Batch round) {
            wasAlone = round.participantCountByPeriod.getOrDefault(periodNanos, 0) == 1;
            work.accept(round);
        }
    }

    /**
     * Fills the batch with tasks that may already run, beginning with those that are due soonest. Tasks that are due
     * together thus stay in one batch, and none runs earlier than necessary.
     */
    private void addEligibleParticipants(List<Participant> participants, long key, Tick now) {
        PeriodGroup periodGroup = groupsByPeriod.get(key);
        if (periodGroup == null) {
            return;
        }
        long time = now.mostSince(timeOrigin);
        while (!periodGroup.notYetEligible.isEmpty() && periodGroup.notYetEligible.first().eligibleAtNanos <= time) {
            periodGroup.eligible.add(periodGroup.notYetEligible.removeFirst());
        }
        for (var each = periodGroup.eligible.iterator(); each.hasNext() && participants.size() < MAX_BATCH_SIZE; ) {
            participants.add(each.next());
        }
    }

    /**
     * The scheduled renewals and polls that may join batches of one period. They are split into those that are close
     * enough to their due time to run, and those that are not.
     */
    private static final class PeriodGroup {
        private static final Comparator<Participant> BY_ELIGIBLE_TIME = Comparator.<Participant>comparingLong(
                        participant -> participant.eligibleAtNanos)
                .thenComparingLong(participant -> participant.scheduleOrder);
        private static final Comparator<Participant> BY_DUE_TIME = Comparator.<Participant>comparingLong(
                        participant -> participant.dueAtNanos)
                .thenComparingLong(participant -> participant.scheduleOrder);

        private final long key;
        private final NavigableSet<Participant> notYetEligible = new TreeSet<>(BY_ELIGIBLE_TIME);
        private final NavigableSet<Participant> eligible = new TreeSet<>(BY_DUE_TIME);

        PeriodGroup(long key) {
            this.key = key;
        }
    }
}
