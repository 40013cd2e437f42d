package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.sidecar.workers.Assignment.Phase;
import dev.holdfast.sidecar.workers.Workers.Kind;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/** A bug that a mutation test injects into the real {@link Workers}, by replacing one of its rules. */
enum WorkersFault {
    NONE,
    SHARES_A_TERM,
    GIVES_A_RESUMED_TERM_TO_ANYONE,
    LETS_A_STANDBY_CONTINUE,
    LETS_NOBODY_CONTINUE,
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

    Workers createWithFault(Kind kind, WorkerHost host, WorkerReport.History saved) {
        return this == NONE
                ? new Workers(kind, host, saved)
                : new Faulty(this, this == TREATS_WHEN_HELD_AS_LEADER ? Kind.LEADER : kind, host, saved);
    }

    private static final class Faulty extends Workers {
        private final WorkersFault fault;

        Faulty(WorkersFault fault, Kind kind, WorkerHost host, WorkerReport.History saved) {
            super(kind, host, saved);
            this.fault = fault;
        }

        @Override
        boolean mayHave(Assignment it, Poll poll, long workerNumber) {
            return switch (fault) {
                case SHARES_A_TERM -> it.phase == Phase.ASSIGNED || super.mayHave(it, poll, workerNumber);
                case GIVES_A_RESUMED_TERM_TO_ANYONE ->
                    it.phase == Phase.UNKNOWN || super.mayHave(it, poll, workerNumber);
                case LETS_A_STANDBY_CONTINUE -> super.mayHave(it, poll, Assignment.NEVER);
                case LETS_NOBODY_CONTINUE -> super.mayHave(it, poll, 0);
                default -> super.mayHave(it, poll, workerNumber);
            };
        }

        @Override
        public void onDisconnected(String id, Close close) {
            super.onDisconnected(id, fault == TRUSTS_EACH_CLOSE ? Close.BY_WORKER : close);
        }

        @Override
        boolean isCrash(Assignment it, Close close) {
            return fault != COUNTS_NO_CRASH && super.isCrash(it, close);
        }

        @Override
        void offer(Assignment it) {
            if (fault != KEEPS_SHARDS_WITHOUT_A_WORKER) {
                super.offer(it);
            }
        }

        @Override
        boolean isDone() {
            return fault != NEVER_FORGETS_A_WORKER && (fault == FORGETS_EACH_WORKER || super.isDone());
        }

        @Override
        void keep(Assignment it) {
            if (fault != PROTECTS_ONLY_THE_VALIDITY) {
                super.keep(it);
            }
        }

        @Override
        public boolean resign(String id, Optional<ActiveTerm> term) {
            return super.resign(id, term) || fault == ACCEPTS_EACH_RESIGNATION;
        }

        @Override
        void expire(Assignment it) {
            if (fault != NEVER_EXPIRES) {
                super.expire(it);
            }
        }

        @Override
        void end(Assignment it) {
            if (fault == SKIPS_LOCK_DELAY) {
                it.term.handOver(false);
                it.term.stopProlonging();
            }
            super.end(it);
        }

        @Override
        long untilDelayIsOver(Assignment it) {
            return fault == SKIPS_LOCK_DELAY_WITH_THE_SAME_TOKEN ? 0 : super.untilDelayIsOver(it);
        }

        @Override
        void onStandbyCheck(Assignment it, boolean isWaiting) {
            super.onStandbyCheck(it, isWaiting || fault == LEAVES_WITHOUT_A_STANDBY);
        }

        @Override
        boolean isAbsent() {
            return fault != IS_NEVER_ABSENT && super.isAbsent();
        }

        @Override
        public Optional<Duration> limitWithoutId(ActiveTerm term) {
            return fault == LETS_A_HEALTH_CHECK_EXTEND ? Optional.empty() : super.limitWithoutId(term);
        }

        @Override
        Duration grant(Assignment it, Poll poll) {
            return super.grant(
                    it, fault == NEVER_PROLONGS ? new Poll(poll.worker(), Set.of(), false, poll.runsOnce()) : poll);
        }
    }
}
