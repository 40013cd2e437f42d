package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The decisions of a {@link SlotContender} that depend on the caller's wait mode: how long to wait, and which
 * observations end the wait early.
 *
 * <p>{@link Standard} waits for any holder. The two try-lock policies, {@link WhileHolderSeemsCrashed} and {@link WhileHolderOverdue},
 * wait only for a holder that seems to have crashed. They remember what they have observed, so each contender needs its
 * own instance. Only engine tasks call a policy's methods.
 */
sealed interface WaitPolicy {

    /**
     * Creates the policy of one contender.
     *
     * @param startedAt when the contender was created. Older observations of the lock are ignored
     */
    static WaitPolicy of(WaitMode waitMode, Environment environment, LeaseTiming timing, Tick startedAt) {
        return switch (waitMode) {
            case WaitMode.NoWait _, WaitMode.Timed _, WaitMode.Forever _ -> new Standard();
            case WaitMode.WhileHolderSeemsCrashed(var onlyIfOverdue) ->
                onlyIfOverdue
                        ? new WhileHolderOverdue(environment, timing, startedAt)
                        : new WhileHolderSeemsCrashed(environment, timing, startedAt);
        };
    }

    /** Whether the contender's priority sets its position in the queue. Otherwise it stays behind all other waiters. */
    boolean ordersQueueByPriority();

    /**
     * Whether a waiting contender uses the observations of the lock that this process's waiters share, instead of its
     * own.
     */
    boolean usesSharedRecordWatch();

    /** Whether the contender retries after its timeout if the refusal may be due only to others' failed attempts. */
    boolean retriesSpuriousRefusals();

    /** Whether this refusal of an attempt is the contender's result, without any wait or retry. */
    boolean isFinalRefusal(Acquisition refusal, RecordWatch watch);

    /**
     * Computes the timeout of a contender that has none yet, when it begins to wait.
     *
     * @return the nanoseconds from {@code now} to the timeout, 0 for no wait at all, or empty to wait indefinitely
     */
    OptionalLong computeTimeoutNanos(Acquisition lastRefusal, RecordWatch watch, String waiterId, Tick now);

    /** Whether the contender should stop waiting, given that the lock cannot be acquired yet. */
    boolean shouldGiveUpWhileLockUnavailable(RecordWatch watch);

    /** Whether the contender should stop waiting without another attempt, although the lock can be acquired now. */
    boolean shouldGiveUpAlthoughLockAvailable(RecordWatch watch);

    /** The policy of an ordinary contender, which waits for any holder until the caller's timeout, if there is one. */
    final class Standard implements WaitPolicy {

        @Override
        public boolean ordersQueueByPriority() {
            return true;
        }

        @Override
        public boolean usesSharedRecordWatch() {
            return true;
        }

        @Override
        public boolean retriesSpuriousRefusals() {
            return true;
        }

        @Override
        public boolean isFinalRefusal(Acquisition refusal, RecordWatch watch) {
            return false;
        }

        @Override
        public OptionalLong computeTimeoutNanos(Acquisition lastRefusal, RecordWatch watch, String waiterId, Tick now) {
            return OptionalLong.empty();
        }

        @Override
        public boolean shouldGiveUpWhileLockUnavailable(RecordWatch watch) {
            return false;
        }

        @Override
        public boolean shouldGiveUpAlthoughLockAvailable(RecordWatch watch) {
            return false;
        }
    }

    /**
     * The try-lock policy of {@link Contender#WHILE_VANISHED}. The contender waits for the current holder's lease to
     * expire, and stops as soon as it sees a renewal, another holder, a pin, or a lock that was released with {@code keepFor}.
     */
    sealed class WhileHolderSeemsCrashed implements WaitPolicy {

        final Environment environment;
        final LeaseTiming timing;
        final Tick startedAt;

        /** The attempt id of the first holder that a quorum showed during the wait; empty until there is one. */
        Optional<String> firstHolderAttemptId = Optional.empty();

        private WhileHolderSeemsCrashed(Environment environment, LeaseTiming timing, Tick startedAt) {
            this.environment = environment;
            this.timing = timing;
            this.startedAt = startedAt;
        }

        @Override
        public boolean ordersQueueByPriority() {
            return false;
        }

        /** Returns false, because a try-lock must notice every sign of a live holder since its own first attempt. */
        @Override
        public boolean usesSharedRecordWatch() {
            return false;
        }

        @Override
        public boolean retriesSpuriousRefusals() {
            return true;
        }

        /**
         * A refusal due to {@code keepFor} is final, because it shows that the last holder did not crash. So is one due to
         * a pin, because a crash does not free that lock.
         */
        @Override
        public boolean isFinalRefusal(Acquisition refusal, RecordWatch watch) {
            return refusal instanceof Acquisition.Kept || watch.isHolderPinned(startedAt);
        }

        /**
         * Waits for the rest of the holder's lease plus one poll interval. Does not wait at all if too few nodes have
         * responded.
         */
        @Override
        public OptionalLong computeTimeoutNanos(Acquisition lastRefusal, RecordWatch watch, String waiterId, Tick now) {
            long remainingLeaseNanos = watch.nanosUntilAcquirable(waiterId, startedAt, now);
            return OptionalLong.of(
                    remainingLeaseNanos == Long.MAX_VALUE
                            ? timeoutNanosIfExpiryUnknown(lastRefusal)
                            : remainingLeaseNanos + timing.pollEvery());
        }

        /** The timeout to use if too few nodes have responded to compute when the holder's lease expires. */
        long timeoutNanosIfExpiryUnknown(Acquisition lastRefusal) {
            return 0;
        }

        @Override
        public boolean shouldGiveUpWhileLockUnavailable(RecordWatch watch) {
            return sawLiveHolder(watch)
                    || watch.isHolderPinned(startedAt)
                    || watch.remainingKeepForMillis(startedAt, environment.wallMicros() / 1000) > 0;
        }

        @Override
        public boolean shouldGiveUpAlthoughLockAvailable(RecordWatch watch) {
            return false;
        }

        /**
         * Whether any node showed a renewal, or a quorum showed a new holder. A new holder counts only with a quorum,
         * because a record on fewer nodes may come from a failed attempt. As a side effect, this remembers the first
         * holder that it sees.
         */
        private boolean sawLiveHolder(RecordWatch watch) {
            Optional<String> holding = watch.holderAttemptId(startedAt);
            firstHolderAttemptId = firstHolderAttemptId.or(() -> holding);
            return watch.sawRenewal(startedAt) || (holding.isPresent() && !holding.equals(firstHolderAttemptId));
        }
    }

    /**
     * The try-lock policy of {@link Contender#WHILE_OVERDUE}. It adds two rules to {@link WhileHolderSeemsCrashed}: the contender
     * does not wait for a holder whose lease is unexpired by the wall clock, and it does not acquire a lock that the
     * holder releases during the wait.
     */
    final class WhileHolderOverdue extends WhileHolderSeemsCrashed {

        /**
         * Whether the lock record of the first holder seen during this wait stayed unchanged for a whole lease, so that
         * its lease has expired.
         */
        private boolean hasFirstSeenLeaseExpired;

        private WhileHolderOverdue(Environment environment, LeaseTiming timing, Tick startedAt) {
            super(environment, timing, startedAt);
        }

        /** Returns false, because a retry could acquire a lock that a live holder has just released. */
        @Override
        public boolean retriesSpuriousRefusals() {
            return false;
        }

        @Override
        public boolean isFinalRefusal(Acquisition refusal, RecordWatch watch) {
            return super.isFinalRefusal(refusal, watch) || isLeaseUnexpiredOnFirstObservation(watch);
        }

        /**
         * Returns a whole lease plus one poll interval if the last attempt ended in a split vote, and otherwise 0. With
         * one of three Redis nodes down, two contenders may each get one vote. If both gave up at once, neither would
         * get the free lock.
         */
        @Override
        long timeoutNanosIfExpiryUnknown(Acquisition lastRefusal) {
            return lastRefusal instanceof Acquisition.Contended ? timing.lease() + timing.pollEvery() : 0;
        }

        @Override
        public boolean shouldGiveUpWhileLockUnavailable(RecordWatch watch) {
            return isLeaseUnexpiredOnFirstObservation(watch) || super.shouldGiveUpWhileLockUnavailable(watch);
        }

        /**
         * Returns true if the lock became free before the lease of the first observed holder expired. That holder must
         * have released the lock, so it had not crashed, and this try-lock must fail. Returns false once that lease has
         * expired, because a free lock then only means that competing contenders have split the votes and released
         * their attempts.
         */
        @Override
        public boolean shouldGiveUpAlthoughLockAvailable(RecordWatch watch) {
            if (firstHolderAttemptId.isEmpty() || hasFirstSeenLeaseExpired) {
                return false;
            }
            hasFirstSeenLeaseExpired = watch.holderAttemptId(startedAt).equals(firstHolderAttemptId);
            return !hasFirstSeenLeaseExpired;
        }

        /**
         * Whether the holder's lease is unexpired by the wall clock. Always false once this wait has recorded a holder.
         * A later check could be wrong, because a local clock that is behind would make a crashed holder's lease look
         * unexpired.
         */
        private boolean isLeaseUnexpiredOnFirstObservation(RecordWatch watch) {
            return firstHolderAttemptId.isEmpty()
                    && watch.isLeaseUnexpiredByWallClock(startedAt, environment.wallMicros());
        }
    }
}
