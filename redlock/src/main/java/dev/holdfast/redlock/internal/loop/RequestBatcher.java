package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.RenewalTime;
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
 * Batches the lease renewals and the waiters' polls of one lock engine. A batch runs as one engine task, and so needs
 * only one call to each Redis node. That saves load, because a call costs a node several times as much as one more
 * request within a call.
 *
 * <p>Each lease and each waiter keeps its own timer, and has its own {@link BatchableTask}. When a timer fires, that
 * lease or waiter starts a batch, which also includes the other renewals and polls that are nearly due. All of them
 * schedule their next run from the batch's start, so they can share the next batch too. This class only moves work
 * earlier, sets no timer, and changes nothing if there is only one lease or waiter. Safety does not depend on it,
 * because each lease still has its own requests and acknowledgements.
 *
 * <p>Only engine tasks call its methods.
 */
public final class RequestBatcher {

    /**
     * The maximum number of renewals and polls in one batch. That many requests fit into one call to a Redis node. The
     * limit also keeps tasks short, and batches spread over time.
     */
    static final int MAX_BATCH_SIZE = 64;

    /**
     * Limits how early a renewal or a poll may run to join a batch: by at most its period divided by this number.
     *
     * <p>The number must be greater than 3. The first retry of a renewal follows a third of a period after it, and goes
     * only to the Redis nodes whose last acknowledgement is more than one period old. If the renewal had run a third of
     * a period early, a node that missed it would not meet that condition yet, and would get no retry then.
     */
    private static final int EARLY_RUN_LIMIT_DIVISOR = 4;

    /**
     * A sentinel period with two uses. It is the period of every poll, because only renewals have a fixed period. It is
     * also the key in {@link #groupsByPeriod} for the tasks that may join a batch of any period.
     */
    private static final long ANY_PERIOD = 0;

    private final Environment environment;
    private final SerialExecutor serialExecutor;
    private final Tick timeOrigin;

    /**
     * The scheduled renewals and polls, grouped by the period of the batches that may include them. No group is empty.
     */
    private final Map<Long, PeriodGroup> groupsByPeriod = new HashMap<>();

    private LongConsumer onTaskJoinedBatch = _ -> {};
    private long scheduleCounter;

    RequestBatcher(Environment environment, SerialExecutor tasks) {
        this.environment = environment;
        this.serialExecutor = tasks;
        this.timeOrigin = environment.now();
    }

    /**
     * Sets a test hook that is called whenever a renewal or a poll joins a batch that another one started. It receives
     * the renewal's period in nanoseconds, or the value 0 if it is a poll.
     */
    public void onTaskJoinedBatch(LongConsumer observer) {
        onTaskJoinedBatch = observer;
    }

    /**
     * Creates the batchable task of one lease or waiter. It is not scheduled yet. Any thread may call this.
     *
     * @param work renews or polls, and then schedules the task again
     */
    public BatchableTask newBatchableTask(Consumer<Batch> work) {
        return new BatchableTask(work);
    }

    /** Creates a batch for the caller alone, which no other renewal or poll joins. */
    public Batch newSoloBatch() {
        return new Batch(environment.now(), List.of());
    }

    /** One batch of renewals and polls that run in the same task. */
    public final class Batch {
        /**
         * When the batch started. All of its renewals and polls schedule their next run from this time, so that they
         * can share a batch again.
         */
        public final Tick startedAt;

        private final Map<Long, Integer> taskCountByPeriod = new HashMap<>();
        private double sharedJitterFraction = -1;

        private Batch(Tick startedAt, List<BatchableTask> participants) {
            this.startedAt = startedAt;
            participants.forEach(batchableTask -> taskCountByPeriod.merge(batchableTask.periodNanos, 1, Integer::sum));
        }

        /**
         * Returns a random number from 0 to below 1. It is the same for all tasks of this batch, so that jitter does
         * not split the batch.
         */
        public double sharedJitterFraction() {
            if (sharedJitterFraction < 0) {
                sharedJitterFraction = environment.random().nextDouble();
            }
            return sharedJitterFraction;
        }
    }

    /** The recurring renewal of one lease, or the recurring poll of one waiter, which may run early to join a batch. */
    public final class BatchableTask {
        private final Consumer<Batch> work;
        private @Nullable PeriodGroup periodGroup;
        private long periodNanos = ANY_PERIOD;

        /** Whether this task's last batch contained no other task with the same period. */
        private boolean wasOnlyTaskWithItsPeriodInLastBatch;

        // The sort keys within a group. They change only while the task is in no group.
        private long earliestRunAtNanos;
        private long dueAtNanos;
        private long scheduleOrder;

        private BatchableTask(Consumer<Batch> work) {
            this.work = work;
        }

        /**
         * Schedules a poll for {@code delayNanos} nanoseconds after {@code lastRunAt}. Any batch may include it shortly before it
         * is due.
         */
        public void schedulePoll(Tick lastRunAt, long delayNanos) {
            schedule(ANY_PERIOD, lastRunAt, delayNanos, delayNanos / EARLY_RUN_LIMIT_DIVISOR);
        }

        /**
         * Schedules the lease's next renewal. The renewal may run a little early, to join another task's batch.
         *
         * <p>Early runs add up, and their total for one lease is limited to a quarter of the interval. The reason is
         * that contenders may estimate the time of a holder's last renewal from the number of renewals
         * (see {@link RenewalTime}).
         *
         * <p>A renewal normally joins only a batch with the same interval, so that those leases stay due together. It
         * may join any batch if no other renewal in its last batch had the same interval.
         *
         * @param aheadOfScheduleNanos the total nanoseconds by which the lease's renewals were early, minus those by
         *     which they were late
         */
        public void scheduleRenewal(Tick lastRunAt, long intervalNanos, long aheadOfScheduleNanos) {
            periodNanos = intervalNanos;
            long maxEarlyNanos = intervalNanos / EARLY_RUN_LIMIT_DIVISOR;
            schedule(
                    wasOnlyTaskWithItsPeriodInLastBatch ? ANY_PERIOD : intervalNanos,
                    lastRunAt,
                    intervalNanos,
                    Math.clamp(maxEarlyNanos - aheadOfScheduleNanos, 0, maxEarlyNanos));
        }

        private void schedule(long batchPeriod, Tick lastRunAt, long delayNanos, long maxEarlyNanos) {
            cancel();
            dueAtNanos = lastRunAt.mostSince(timeOrigin) + delayNanos;
            earliestRunAtNanos = dueAtNanos - maxEarlyNanos;
            scheduleOrder = scheduleCounter++;
            PeriodGroup in = groupsByPeriod.computeIfAbsent(batchPeriod, PeriodGroup::new);
            in.tooEarlyToRun.add(this);
            periodGroup = in;
        }

        /** Unschedules this task, so that no batch includes it until it is scheduled again. */
        public void cancel() {
            assert serialExecutor.inTask();
            PeriodGroup in = periodGroup;
            if (in == null) {
                return;
            }
            periodGroup = null;
            if (!in.tooEarlyToRun.remove(this)) {
                in.readyToRun.remove(this);
            }
            if (in.tooEarlyToRun.isEmpty() && in.readyToRun.isEmpty()) {
                groupsByPeriod.remove(in.batchPeriodNanos);
            }
        }

        /**
         * Runs a batch because this task is due: first this task, and then the other renewals and polls that are nearly
         * due.
         */
        public void runBatch(Tick now) {
            cancel();
            List<BatchableTask> participants = new ArrayList<>();
            participants.add(this);
            if (periodNanos != ANY_PERIOD) {
                addNearlyDueTasks(participants, periodNanos, now);
            }
            addNearlyDueTasks(participants, ANY_PERIOD, now);
            Batch round = new Batch(now, participants);
            runInBatch(round);
            for (BatchableTask other : participants.subList(1, participants.size())) {
                if (other.periodGroup != null) { // A lease lost earlier in this batch may have cancelled this task.
                    other.cancel();
                    onTaskJoinedBatch.accept(other.periodNanos);
                    other.runInBatch(round);
                }
            }
        }

        private void runInBatch(Batch round) {
            wasOnlyTaskWithItsPeriodInLastBatch = round.taskCountByPeriod.getOrDefault(periodNanos, 0) == 1;
            work.accept(round);
        }
    }

    /**
     * Fills the batch with tasks that may already run, beginning with those that are due soonest. Tasks that are due
     * together thus stay in one batch, and none runs earlier than necessary.
     */
    private void addNearlyDueTasks(List<BatchableTask> participants, long batchPeriod, Tick now) {
        PeriodGroup periodGroup = groupsByPeriod.get(batchPeriod);
        if (periodGroup == null) {
            return;
        }
        long time = now.mostSince(timeOrigin);
        while (!periodGroup.tooEarlyToRun.isEmpty() && periodGroup.tooEarlyToRun.first().earliestRunAtNanos <= time) {
            periodGroup.readyToRun.add(periodGroup.tooEarlyToRun.removeFirst());
        }
        for (var each = periodGroup.readyToRun.iterator(); each.hasNext() && participants.size() < MAX_BATCH_SIZE; ) {
            participants.add(each.next());
        }
    }

    /**
     * The scheduled renewals and polls that may join batches of one period. They are split into those that are close
     * enough to their due time to run, and those that are not.
     */
    private static final class PeriodGroup {
        private static final Comparator<BatchableTask> BY_EARLIEST_RUN_TIME = Comparator.<BatchableTask>comparingLong(
                        batchableTask -> batchableTask.earliestRunAtNanos)
                .thenComparingLong(batchableTask -> batchableTask.scheduleOrder);
        private static final Comparator<BatchableTask> BY_DUE_TIME = Comparator.<BatchableTask>comparingLong(
                        batchableTask -> batchableTask.dueAtNanos)
                .thenComparingLong(batchableTask -> batchableTask.scheduleOrder);

        private final long batchPeriodNanos;
        private final NavigableSet<BatchableTask> tooEarlyToRun = new TreeSet<>(BY_EARLIEST_RUN_TIME);
        private final NavigableSet<BatchableTask> readyToRun = new TreeSet<>(BY_DUE_TIME);

        PeriodGroup(long key) {
            this.batchPeriodNanos = key;
        }
    }
}
