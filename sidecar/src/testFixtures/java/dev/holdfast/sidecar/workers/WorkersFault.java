package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.sidecar.workers.TermAssignment.Phase;
import dev.holdfast.sidecar.workers.WorkerCoordinator.LockKind;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/** A bug that a mutation test injects into the real {@link WorkerCoordinator}, by replacing one of its rules. */
enum WorkersFault {
    NONE,
    SHARES_A_TERM,
    GIVES_A_RESUMED_TERM_TO_ANYONE,
    TAKES_A_STANDBY_FOR_A_REPLACEMENT,
    SEES_NO_REPLACEMENT,
    KEEPS_THE_TOKEN_AFTER_A_CRASH,
    TRUSTS_EACH_CLOSE,
    ACCEPTS_EACH_RESIGNATION,
    NEVER_EXPIRES,
    SKIPS_LOCK_DELAY,
    SKIPS_LOCK_DELAY_WITH_THE_SAME_TOKEN,
    LEAVES_WITHOUT_A_STANDBY,
    TREATS_WHEN_HELD_AS_LEADER,
    IS_NEVER_ABSENT,
    LETS_A_HEALTH_CHECK_EXTEND,
    NEVER_PROLONGS,
    COUNTS_NO_CRASH,
    KEEPS_SHARDS_WITHOUT_A_WORKER,
    NEVER_FORGETS_A_WORKER,
    FORGETS_EACH_WORKER,
    PROTECTS_ONLY_THE_VALIDITY;

    WorkerCoordinator createWithFault(LockKind kind, WorkerHost host, WorkerReport.History saved) {
        return this == NONE
                ? new WorkerCoordinator(kind, host, saved)
                : new Faulty(this, this == TREATS_WHEN_HELD_AS_LEADER ? LockKind.LEADER : kind, host, saved);
    }

    private static final class Faulty extends WorkerCoordinator {
        private final WorkersFault fault;

        Faulty(WorkersFault fault, LockKind kind, WorkerHost host, WorkerReport.History saved) {
            super(kind, host, saved);
            this.fault = fault;
        }

        @Override
        boolean mayGrantValidity(TermAssignment it, PollRequest pollRequest, long workerNumber) {
            return switch (fault) {
                case SHARES_A_TERM ->
                    it.phase == Phase.ASSIGNED || super.mayGrantValidity(it, pollRequest, workerNumber);
                case GIVES_A_RESUMED_TERM_TO_ANYONE ->
                    it.phase == Phase.WORKER_UNKNOWN || super.mayGrantValidity(it, pollRequest, workerNumber);
                default -> super.mayGrantValidity(it, pollRequest, workerNumber);
            };
        }

        @Override
        boolean replacesCrashedWorker(TermAssignment it, PollRequest pollRequest, long workerNumber) {
            return fault != SEES_NO_REPLACEMENT
                    && super.replacesCrashedWorker(
                            it,
                            pollRequest,
                            fault == TAKES_A_STANDBY_FOR_A_REPLACEMENT ? TermAssignment.NEVER : workerNumber);
        }

        @Override
        void restartTerm(TermAssignment it) {
            if (fault != KEEPS_THE_TOKEN_AFTER_A_CRASH) {
                super.restartTerm(it);
            }
        }

        @Override
        public void onDisconnected(String id, DisconnectCause disconnectCause) {
            super.onDisconnected(id, fault == TRUSTS_EACH_CLOSE ? DisconnectCause.BY_WORKER : disconnectCause);
        }

        @Override
        boolean isCrash(TermAssignment it, DisconnectCause disconnectCause) {
            return fault != COUNTS_NO_CRASH && super.isCrash(it, disconnectCause);
        }

        @Override
        void offerToOtherPods(TermAssignment it) {
            if (fault != KEEPS_SHARDS_WITHOUT_A_WORKER) {
                super.offerToOtherPods(it);
            }
        }

        @Override
        boolean haveAllOneShotWorkersExited() {
            return fault != NEVER_FORGETS_A_WORKER
                    && (fault == FORGETS_EACH_WORKER || super.haveAllOneShotWorkersExited());
        }

        @Override
        void reserveForWorker(TermAssignment it) {
            if (fault != PROTECTS_ONLY_THE_VALIDITY) {
                super.reserveForWorker(it);
            }
        }

        @Override
        public boolean resign(String id, Optional<ActiveTerm> term) {
            return super.resign(id, term) || fault == ACCEPTS_EACH_RESIGNATION;
        }

        @Override
        void expire(TermAssignment it) {
            if (fault != NEVER_EXPIRES) {
                super.expire(it);
            }
        }

        @Override
        void handOverTerm(TermAssignment it) {
            if (fault == SKIPS_LOCK_DELAY) {
                it.term.handOver(false);
                ((ModelTerm) it.term).mayBeProlonged = false;
            }
            super.handOverTerm(it);
        }

        @Override
        long remainingLockDelayNanos(TermAssignment it) {
            return fault == SKIPS_LOCK_DELAY_WITH_THE_SAME_TOKEN ? 0 : super.remainingLockDelayNanos(it);
        }

        @Override
        void onStandbyPodCheckResult(TermAssignment it, boolean isWaiting) {
            super.onStandbyPodCheckResult(it, isWaiting || fault == LEAVES_WITHOUT_A_STANDBY);
        }

        @Override
        boolean hasNoAvailableWorker() {
            return fault != IS_NEVER_ABSENT && super.hasNoAvailableWorker();
        }

        @Override
        public Optional<Duration> anonymousValidityLimit(ActiveTerm term) {
            return fault == LETS_A_HEALTH_CHECK_EXTEND ? Optional.empty() : super.anonymousValidityLimit(term);
        }

        @Override
        Duration grantValidity(TermAssignment it, PollRequest pollRequest) {
            return super.grantValidity(
                    it,
                    fault == NEVER_PROLONGS
                            ? new PollRequest(pollRequest.workerId(), Set.of(), false, pollRequest.runsOnce())
                            : pollRequest);
        }
    }
}
