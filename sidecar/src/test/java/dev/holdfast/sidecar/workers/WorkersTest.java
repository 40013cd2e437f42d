package dev.holdfast.sidecar.workers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.workers.WorkerReport.History;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import dev.holdfast.sidecar.workers.Workers.Close;
import dev.holdfast.sidecar.workers.Workers.Kind;
import dev.holdfast.sidecar.workers.Workers.Poll;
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
class WorkersTest {

    private final ModelLock lock = new ModelLock(10_000, 1_500);

    private static Workers.Response poll(Workers workers, String id, Long... tokens) {
        return workers.poll(new Poll(id, Set.of(tokens), tokens.length == 0, false));
    }

    private void pass(Workers workers, long millis) {
        for (long until = lock.millis + millis; lock.millis < until; ) {
            lock.millis++;
            lock.runDueTasks(workers);
        }
    }

    /** Fifty elections then cause fewer than twenty requests a second. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void steadyWorkerPollsOnceForEachRenewalAndCausesNothingElse(boolean leads) {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        if (leads) {
            lock.acquire(0);
        }
        poll(workers, "a");
        int wakeUps = lock.wakeUps;

        int polls = 0;
        for (; lock.millis < 100_000; polls++) {
            Workers.Response response = leads ? poll(workers, "a", 1L) : poll(workers, "a");
            assertThat(response.validity().values()).allMatch(validFor -> validFor.toMillis() > 8_500);
            pass(workers, response.pollAfter().toMillis());
        }

        assertThat(polls).isEqualTo(30);
        assertThat(lock.wakeUps).isEqualTo(wakeUps);
        assertThat(lock.standbyChecks).isZero();
    }

    @Test
    void workerPollsAgainBeforeAShortValidityEnds() {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        poll(workers, "a");
        term.beginHandOver(false);
        pass(workers, 8_000);

        assertThat(poll(workers, "a", term.token).pollAfter()).isEqualTo(Duration.ofMillis(500));
    }

    @Test
    void standbyInThisPodGoesBeforeAnotherPod() {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        lock.hasStandby = true;
        poll(workers, "a");
        pass(workers, 8_000);
        poll(workers, "b");
        pass(workers, 2_500);

        assertThat(term.isGivenUp).isFalse();
        assertThat(workers.limitWithoutId(term)).contains(Duration.ZERO);
        poll(workers, "b");
        assertThat(term.isGivenUp).isTrue();
    }

    @Test
    void withWhenHeldAStandbyPollsWhenLockDelayIsOverAndKeepsTheToken() {
        Workers workers = new Workers(Kind.WHEN_HELD, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        poll(workers, "a");
        pass(workers, 10_000);

        Duration pollAfter = poll(workers, "b").pollAfter();
        pass(workers, pollAfter.toMillis());

        assertThat(pollAfter).isEqualTo(Duration.ofMillis(1_501));
        assertThat(poll(workers, "b").validity()).containsOnlyKeys(term);
    }

    @Test
    void restartedStandbyKnowsThatItsWorkersHaveGone() {
        new Workers(Kind.LEADER, lock, History.NONE).update();
        assertThat(lock.status).isEqualTo(Status.UNUSED);

        new Workers(Kind.LEADER, lock, History.LASTING).update();
        assertThat(lock.status).isEqualTo(Status.ABSENT);
    }

    @Test
    void resumedTermWithoutASavedWorkerGoesToTheFirstOneWithItsToken() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);

        assertThat(poll(workers, "a").validity()).isEmpty();
        assertThat(poll(workers, "b", term.token).validity()).containsOnlyKeys(term);
        assertThat(poll(workers, "c", term.token).validity()).isEmpty();
    }

    @Test
    void standbyThatLeavesIsNotTheLastWhileAResumedShardHasAWorker() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        term.assign("a");
        Workers workers = new Workers(Kind.SHARDS, lock, History.NONE);

        assertThat(workers.leave("b")).isFalse();
        assertThat(workers.leave("a")).isTrue();
    }

    /** Returns whether the worker has got a term. */
    private boolean workAndClose(Workers workers, String id, long millis, Close close) {
        workers.onConnected(id);
        boolean hasTerm = !poll(workers, id).validity().isEmpty();
        for (long left = millis; left > 0; left -= 3_000) {
            pass(workers, Math.min(left, 3_000));
            poll(workers, id, 1L);
        }
        workers.onDisconnected(id, close);
        return hasTerm;
    }

    @ParameterizedTest
    @CsvSource({
        "LEADER, BY_WORKER, 599000, true",
        "LEADER, BY_WORKER, 601000, false",
        "LEADER, BY_EXIT, 1000, false",
        "LEADER, BY_EXIT, 900, true",
        "SHARDS, BY_WORKER, 0, true",
        "WHEN_HELD, BY_WORKER, 0, false"
    })
    void secondCrashWithinTenMinutesEndsTheTerm(Kind kind, Close close, long apart, boolean ends) {
        Workers workers = new Workers(kind, lock, History.NONE);
        lock.acquire(0);
        workAndClose(workers, "a", 0, Close.BY_WORKER);

        assertThat(workAndClose(workers, "b", apart, close)).isTrue();

        assertThat(poll(workers, "c").validity().isEmpty()).isEqualTo(ends);
        assertThat(lock.isCrashLooping).isEqualTo(ends);
    }

    @Test
    void priorityReturnsTenMinutesAfterTheLastCrash() {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        lock.acquire(0);
        workAndClose(workers, "a", 0, Close.BY_WORKER);
        workAndClose(workers, "b", 0, Close.BY_WORKER);

        pass(workers, 599_999);
        assertThat(lock.isCrashLooping).isTrue();
        pass(workers, 1);
        assertThat(lock.isCrashLooping).isFalse();
    }

    @Test
    void standbysAndWorkersThatResignOrConnectAgainHaveNotCrashed() {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        for (int i = 0; i < 3; i++) {
            ModelTerm term = lock.acquire(0);
            workAndClose(workers, "leader" + i, 0, Close.BY_WORKER);
            workers.onConnected("leader" + i);
            assertThat(workAndClose(workers, "standby" + i, 0, Close.BY_WORKER)).isFalse();
            workers.resign("leader" + i, Optional.of(term));
            workers.onDisconnected("leader" + i, Close.BY_WORKER);
            lock.release(term);
        }

        assertThat(lock.isCrashLooping).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void silentWorkerThatHasStoppedIsNotWaitedFor(boolean isKilled) {
        ModelLock lock = new ModelLock(60_000, 0);
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        ModelTerm term = lock.acquire(0);
        workers.onConnected("a");
        workers.onConnected("b");
        poll(workers, "a");
        lock.millis += 20_000;
        poll(workers, "a", term.token);
        poll(workers, "b");
        assertThat(term.isGivenUp).isFalse();

        if (isKilled) {
            workers.onDisconnected("a", Close.BY_WORKER);
        } else {
            poll(workers, "a");
        }
        poll(workers, "b");

        assertThat(term.isGivenUp).isTrue();
    }

    @Test
    void podWithoutWorkersStaysAwayFromShardsForLongerEachTime() {
        Workers workers = new Workers(Kind.SHARDS, lock, History.LASTING);
        lock.hasStandby = true;
        List<Long> minutes = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            long began = lock.millis;
            giveBackAShard(workers);
            while (!lock.roster.isMember()) {
                lock.millis += 1_000;
                lock.runDueTasks(workers);
                lock.roster.onRequest(true);
            }
            minutes.add((lock.millis - began) / 60_000);
        }

        assertThat(minutes).containsExactly(1L, 2L, 4L, 8L, 10L, 10L);
    }

    @ParameterizedTest
    @CsvSource({"0, 59000, true, false", "0, 60000, true, true", "1, 0, true, true", "0, 0, false, true"})
    void podTakesNoMoreForAMinuteIfAShardSoonFailsAgain(int shard, long worksFor, boolean hasOthers, boolean takes) {
        Workers workers = new Workers(Kind.SHARDS, lock, History.NONE);
        lock.hasStandby = hasOthers;
        fail(workers, 0, 0);
        assertThat(workers.takesShards()).isTrue();

        fail(workers, shard, worksFor);

        assertThat(workers.takesShards()).isEqualTo(takes);
        lock.millis += 60_000;
        assertThat(workers.takesShards()).isTrue();
    }

    @Test
    void podsInWhichAShardFailsTryItInTurn() {
        Workers workers = new Workers(Kind.SHARDS, lock, History.NONE);
        lock.hasStandby = true;
        lock.standbyTakesShards = false;
        fail(workers, 0, 0);
        fail(workers, 0, 0);

        assertThat(workers.takesShards()).isFalse();
        lock.millis += 5_000;
        assertThat(workers.takesShards()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"0, true, true", "0, false, true", "2000, true, false", "2000, false, false"})
    void releaseThatOvertakesAnOrderlyStopIsNoFailure(long stopsAfter, boolean drains, boolean takes) {
        Workers workers = new Workers(Kind.SHARDS, lock, History.NONE);
        lock.hasStandby = true;

        for (int call = 0; call < 2; call++) {
            fail(workers, 0, 0);
            lock.millis += stopsAfter;
            if (drains) {
                workers.poll(new Workers.Poll("a", Set.of(), false, false));
            }
            workers.leave("a");
        }

        assertThat(workers.takesShards()).isEqualTo(takes);
    }

    private void fail(Workers workers, int shard, long after) {
        ModelTerm term = lock.acquire(shard);
        poll(workers, "a");
        for (long left = after; left > 0; left -= 1_000) {
            lock.millis += 1_000;
            poll(workers, "a");
        }
        workers.onShardResigning("a", shard, term);
        workers.resign("a", Optional.of(term));
        lock.release(term);
    }

    private void giveBackAShard(Workers workers) {
        ModelTerm term = lock.acquire(0);
        workers.update();
        lock.release(term);
        lock.roster.onRequest(true);
        assertThat(lock.roster.isMember()).isFalse();
    }

    @Test
    void lastPodKeepsShardsForRequestsWithoutAnId() {
        Workers workers = new Workers(Kind.SHARDS, lock, History.LASTING);
        lock.hasStandby = true;
        giveBackAShard(workers);

        lock.hasStandby = false;
        pass(workers, 1_000);
        lock.roster.onRequest(true);
        lock.acquire(0);
        pass(workers, 5_000);

        assertThat(lock.roster.isMember()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"NONE, UNUSED", "LASTING, ABSENT"})
    void podIsNewAgainOnlyIfEachWorkerHasRunOnce(History before, Status after) {
        Workers workers = new Workers(Kind.LEADER, lock, before);
        workers.onConnected("a");
        workers.poll(new Poll("a", Set.of(), true, true));
        workers.onClaim().run();
        assertThat(lock.isSupervised).isTrue();
        workers.onDisconnected("a", Close.BY_WORKER);
        assertThat(lock.status).isEqualTo(Status.ABSENT);

        workers.onClaim().run();

        assertThat(lock.status).isEqualTo(after);
        assertThat(lock.isSupervised).isEqualTo(after != Status.UNUSED);
    }

    @Test
    void silentWorkersMakeRoomForOthers() {
        Workers workers = new Workers(Kind.LEADER, lock, History.NONE);
        for (int i = 0; i < Workers.MOST; i++) {
            poll(workers, "w" + i);
        }

        assertThat(workers.admits("w0")).isTrue();
        assertThat(workers.admits("another")).isFalse();
        pass(workers, 5_400);
        assertThat(workers.admits("another")).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"true, OCCASIONAL", "false, NONE"})
    void resumedTermCountsAsNeverAskedForOnlyIfItGaveNoValidity(boolean hasPromised, WorkerReport.Demand expected) {
        ModelLock resumed = new ModelLock(10_000, 0);
        resumed.acquire(0).validUntil = hasPromised ? 1 : 0;
        resumed.millis = 60_000;

        new Workers(Workers.Kind.LEADER, resumed, WorkerReport.History.NONE).update();

        assertThat(resumed.demand).isEqualTo(expected);
    }
}
