package dev.holdfast.sidecar.workers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.workers.WorkerCoordinator.DisconnectCause;
import dev.holdfast.sidecar.workers.WorkerCoordinator.LockKind;
import dev.holdfast.sidecar.workers.WorkerCoordinator.PollRequest;
import dev.holdfast.sidecar.workers.WorkerReport.History;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the rules of {@link WorkerSimulation} leave open. Times are in milliseconds. */
class WorkerCoordinatorTest {

    private final ModelLock lock = new ModelLock(10_000, 1_500);

    private static WorkerCoordinator.PollResponse poll(WorkerCoordinator workerCoordinator, String id, Long... tokens) {
        return workerCoordinator.poll(new PollRequest(id, Set.of(tokens), tokens.length == 0, false));
    }

    private void pass(WorkerCoordinator workerCoordinator, long millis) {
        for (long until = lock.millis + millis; lock.millis < until; ) {
            lock.millis++;
            lock.runDueTasks(workerCoordinator);
        }
    }

    /** Fifty elections then cause fewer than twenty requests a second. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void steadyWorkerPollsOnceForEachRenewalAndCausesNothingElse(boolean leads) {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        if (leads) {
            lock.acquire(0);
        }
        poll(workerCoordinator, "a");
        int wakeUps = lock.wakeUps;

        int polls = 0;
        for (; lock.millis < 100_000; polls++) {
            WorkerCoordinator.PollResponse response =
                    leads ? poll(workerCoordinator, "a", 1L) : poll(workerCoordinator, "a");
            assertThat(response.validityByTerm().values()).allMatch(validFor -> validFor.toMillis() > 8_500);
            pass(workerCoordinator, response.pollAfter().toMillis());
        }

        assertThat(polls).isEqualTo(30);
        assertThat(lock.wakeUps).isEqualTo(wakeUps);
        assertThat(lock.standbyChecks).isZero();
    }

    @Test
    void workerPollsAgainBeforeAShortValidityEnds() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        poll(workerCoordinator, "a");
        term.beginHandOver(false);
        pass(workerCoordinator, 8_000);

        assertThat(poll(workerCoordinator, "a", term.token).pollAfter()).isEqualTo(Duration.ofMillis(500));
    }

    @Test
    void standbyInThisPodGoesBeforeAnotherPod() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        lock.hasStandby = true;
        poll(workerCoordinator, "a");
        pass(workerCoordinator, 8_000);
        poll(workerCoordinator, "b");
        pass(workerCoordinator, 2_500);

        assertThat(term.isGivenUp).isFalse();
        assertThat(workerCoordinator.anonymousValidityLimit(term)).contains(Duration.ZERO);
        poll(workerCoordinator, "b");
        assertThat(term.isGivenUp).isTrue();
    }

    @Test
    void withWhenHeldAStandbyPollsWhenLockDelayIsOverAndKeepsTheToken() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.WHEN_HELD, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        poll(workerCoordinator, "a");
        pass(workerCoordinator, 10_000);

        Duration pollAfter = poll(workerCoordinator, "b").pollAfter();
        pass(workerCoordinator, pollAfter.toMillis());

        assertThat(pollAfter).isEqualTo(Duration.ofMillis(1_501));
        assertThat(poll(workerCoordinator, "b").validityByTerm()).containsOnlyKeys(term);
    }

    @Test
    void restartedStandbyKnowsThatItsWorkersHaveGone() {
        new WorkerCoordinator(LockKind.LEADER, lock, History.NONE).update();
        assertThat(lock.status).isEqualTo(Status.NO_WORKER_HISTORY);

        new WorkerCoordinator(LockKind.LEADER, lock, History.LONG_RUNNING).update();
        assertThat(lock.status).isEqualTo(Status.WORKERS_GONE);
    }

    @Test
    void resumedTermWithoutASavedWorkerGoesToTheFirstOneWithItsToken() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);

        assertThat(poll(workerCoordinator, "a").validityByTerm()).isEmpty();
        assertThat(poll(workerCoordinator, "b", term.token).validityByTerm()).containsOnlyKeys(term);
        assertThat(poll(workerCoordinator, "c", term.token).validityByTerm()).isEmpty();
    }

    @Test
    void standbyThatLeavesIsNotTheLastWhileAResumedShardHasAWorker() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        term.assign("a");
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.NONE);

        assertThat(workerCoordinator.recordWorkerStoppingShardWork("b")).isFalse();
        assertThat(workerCoordinator.recordWorkerStoppingShardWork("a")).isTrue();
    }

    /** Polls, and polls again for the new term if that has restarted the term of a crashed worker. */
    private boolean getsTermAtOnce(WorkerCoordinator workerCoordinator, String id) {
        WorkerCoordinator.PollResponse response = poll(workerCoordinator, id);
        if (lock.held.getFirst().isRestarted) {
            lock.release(lock.held.getFirst());
            lock.acquire(0);
            response = poll(workerCoordinator, id);
        }
        return !response.validityByTerm().isEmpty();
    }

    /** Returns whether the worker has got a term. */
    private boolean workAndClose(
            WorkerCoordinator workerCoordinator, String id, long millis, DisconnectCause disconnectCause) {
        workerCoordinator.onConnected(id);
        boolean hasTerm = getsTermAtOnce(workerCoordinator, id);
        for (long left = millis; left > 0; left -= 3_000) {
            pass(workerCoordinator, Math.min(left, 3_000));
            poll(workerCoordinator, id, lock.held.getFirst().token);
        }
        workerCoordinator.onDisconnected(id, disconnectCause);
        return hasTerm;
    }

    @ParameterizedTest
    @CsvSource({
        "LEADER, BY_WORKER, 599000, true",
        "LEADER, BY_WORKER, 601000, false",
        "LEADER, BY_GRACEFUL_EXIT, 1000, false",
        "LEADER, BY_GRACEFUL_EXIT, 900, true",
        "SHARDS, BY_WORKER, 0, true",
        "WHEN_HELD, BY_WORKER, 0, false"
    })
    void secondCrashWithinTenMinutesLetsTheTermExpire(
            LockKind kind, DisconnectCause disconnectCause, long apart, boolean ends) {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(kind, lock, History.NONE);
        lock.acquire(0);
        workAndClose(workerCoordinator, "a", 0, DisconnectCause.BY_WORKER);

        assertThat(workAndClose(workerCoordinator, "b", apart, disconnectCause)).isTrue();

        assertThat(getsTermAtOnce(workerCoordinator, "c")).isEqualTo(!ends);
        assertThat(lock.isCrashLooping).isEqualTo(ends);
    }

    @Test
    void priorityReturnsTenMinutesAfterTheLastCrash() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        lock.acquire(0);
        workAndClose(workerCoordinator, "a", 0, DisconnectCause.BY_WORKER);
        workAndClose(workerCoordinator, "b", 0, DisconnectCause.BY_WORKER);

        pass(workerCoordinator, 599_999);
        assertThat(lock.isCrashLooping).isTrue();
        pass(workerCoordinator, 1);
        assertThat(lock.isCrashLooping).isFalse();
    }

    @Test
    void standbysAndWorkersThatResignOrConnectAgainHaveNotCrashed() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        for (int i = 0; i < 3; i++) {
            ModelTerm term = lock.acquire(0);
            workAndClose(workerCoordinator, "leader" + i, 0, DisconnectCause.BY_WORKER);
            workerCoordinator.onConnected("leader" + i);
            assertThat(workAndClose(workerCoordinator, "standby" + i, 0, DisconnectCause.BY_WORKER))
                    .isFalse();
            assertThat(term.isHandingOver()).isFalse();
            workerCoordinator.resign("leader" + i, Optional.of(term));
            workerCoordinator.onDisconnected("leader" + i, DisconnectCause.BY_WORKER);
            lock.release(term);
        }

        assertThat(lock.isCrashLooping).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void silentWorkerThatHasStoppedIsNotWaitedFor(boolean isKilled) {
        ModelLock lock = new ModelLock(60_000, 0);
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        workerCoordinator.onConnected("a");
        workerCoordinator.onConnected("b");
        poll(workerCoordinator, "a");
        lock.millis += 20_000;
        poll(workerCoordinator, "a", term.token);
        poll(workerCoordinator, "b");
        assertThat(term.isGivenUp).isFalse();

        if (isKilled) {
            workerCoordinator.onDisconnected("a", DisconnectCause.BY_WORKER);
        } else {
            poll(workerCoordinator, "a");
        }
        poll(workerCoordinator, "b");

        assertThat(term.isGivenUp).isTrue();
    }

    @Test
    void podWithoutWorkersStaysAwayFromShardsForLongerEachTime() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.LONG_RUNNING);
        lock.hasStandby = true;
        List<Long> minutes = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            long began = lock.millis;
            giveBackAShard(workerCoordinator);
            while (!lock.roster.isMember()) {
                lock.millis += 1_000;
                lock.runDueTasks(workerCoordinator);
                lock.roster.onRequest(true);
            }
            minutes.add((lock.millis - began) / 60_000);
        }

        assertThat(minutes).containsExactly(1L, 2L, 4L, 8L, 10L, 10L);
    }

    @ParameterizedTest
    @CsvSource({"0, 59000, true, false", "0, 60000, true, true", "1, 0, true, true", "0, 0, false, true"})
    void podTakesNoMoreForAMinuteIfAShardSoonFailsAgain(int shard, long worksFor, boolean hasOthers, boolean takes) {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.NONE);
        lock.hasStandby = hasOthers;
        fail(workerCoordinator, 0, 0);
        assertThat(workerCoordinator.acceptsShards()).isTrue();

        fail(workerCoordinator, shard, worksFor);

        assertThat(workerCoordinator.acceptsShards()).isEqualTo(takes);
        lock.millis += 60_000;
        assertThat(workerCoordinator.acceptsShards()).isTrue();
    }

    @Test
    void podsInWhichAShardFailsTryItInTurn() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.NONE);
        lock.hasStandby = true;
        lock.standbyTakesShards = false;
        fail(workerCoordinator, 0, 0);
        fail(workerCoordinator, 0, 0);

        assertThat(workerCoordinator.acceptsShards()).isFalse();
        lock.millis += 5_000;
        assertThat(workerCoordinator.acceptsShards()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"0, true, true", "0, false, true", "2000, true, false", "2000, false, false"})
    void releaseThatOvertakesAnOrderlyStopIsNoFailure(long stopsAfter, boolean drains, boolean takes) {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.NONE);
        lock.hasStandby = true;

        for (int call = 0; call < 2; call++) {
            fail(workerCoordinator, 0, 0);
            lock.millis += stopsAfter;
            if (drains) {
                workerCoordinator.poll(new WorkerCoordinator.PollRequest("a", Set.of(), false, false));
            }
            workerCoordinator.recordWorkerStoppingShardWork("a");
        }

        assertThat(workerCoordinator.acceptsShards()).isEqualTo(takes);
    }

    private void fail(WorkerCoordinator workerCoordinator, int shard, long after) {
        ModelTerm term = lock.acquire(shard);
        poll(workerCoordinator, "a");
        for (long left = after; left > 0; left -= 1_000) {
            lock.millis += 1_000;
            poll(workerCoordinator, "a");
        }
        workerCoordinator.onShardResigning("a", shard, term);
        workerCoordinator.resign("a", Optional.of(term));
        lock.release(term);
    }

    private void giveBackAShard(WorkerCoordinator workerCoordinator) {
        ModelTerm term = lock.acquire(0);
        workerCoordinator.update();
        lock.release(term);
        lock.roster.onRequest(true);
        assertThat(lock.roster.isMember()).isFalse();
    }

    @Test
    void lastPodKeepsShardsForRequestsWithoutAnId() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.SHARDS, lock, History.LONG_RUNNING);
        lock.hasStandby = true;
        giveBackAShard(workerCoordinator);

        lock.hasStandby = false;
        pass(workerCoordinator, 1_000);
        lock.roster.onRequest(true);
        lock.acquire(0);
        pass(workerCoordinator, 5_000);

        assertThat(lock.roster.isMember()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"NONE, NO_WORKER_HISTORY", "LONG_RUNNING, WORKERS_GONE"})
    void podIsNewAgainOnlyIfEachWorkerHasRunOnce(History before, Status after) {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, before);
        workerCoordinator.onConnected("a");
        workerCoordinator.poll(new PollRequest("a", Set.of(), true, true));
        workerCoordinator.beginAnonymousRequest().run();
        assertThat(lock.isSupervised).isTrue();
        workerCoordinator.onDisconnected("a", DisconnectCause.BY_WORKER);
        assertThat(lock.status).isEqualTo(Status.WORKERS_GONE);

        workerCoordinator.beginAnonymousRequest().run();

        assertThat(lock.status).isEqualTo(after);
        assertThat(lock.isSupervised).isEqualTo(after != Status.NO_WORKER_HISTORY);
    }

    @Test
    void silentWorkersMakeRoomForOthers() {
        WorkerCoordinator workerCoordinator = new WorkerCoordinator(LockKind.LEADER, lock, History.NONE);
        for (int i = 0; i < WorkerCoordinator.MAX_WORKERS; i++) {
            poll(workerCoordinator, "w" + i);
        }

        assertThat(workerCoordinator.isWithinWorkerLimit("w0")).isTrue();
        assertThat(workerCoordinator.isWithinWorkerLimit("another")).isFalse();
        pass(workerCoordinator, 5_400);
        assertThat(workerCoordinator.isWithinWorkerLimit("another")).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"true, OCCASIONAL", "false, NONE"})
    void resumedTermCountsAsNeverAskedForOnlyIfItGaveNoValidity(boolean hasPromised, WorkerReport.Demand expected) {
        ModelLock resumed = new ModelLock(10_000, 0);
        resumed.acquire(0).validUntil = hasPromised ? 1 : 0;
        resumed.millis = 60_000;

        new WorkerCoordinator(WorkerCoordinator.LockKind.LEADER, resumed, WorkerReport.History.NONE).update();

        assertThat(resumed.demand).isEqualTo(expected);
    }
}
