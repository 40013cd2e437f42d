package dev.holdfast.sidecar.workers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.workers.Workers.Kind;
import dev.holdfast.sidecar.workers.Workers.Poll;
import dev.holdfast.sidecar.workers.Workers.Status;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the rules of {@link WorkerSimulation} leave open. Times are in milliseconds. */
class WorkersTest {

    private final ModelLock lock = new ModelLock(10_000, 1_500);

    private static Workers.Response poll(Workers workers, String id, Long... tokens) {
        return workers.poll(new Poll(id, Set.of(tokens), tokens.length == 0));
    }

    private void pass(Workers workers, long millis) {
        for (long until = lock.millis + millis; lock.millis < until; ) {
            lock.millis++;
            lock.serve(workers);
        }
    }

    /** Fifty elections then cause fewer than twenty requests a second. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void steadyWorkerPollsOnceForEachRenewalAndCausesNothingElse(boolean leads) {
        Workers workers = new Workers(Kind.LEADER, lock, false);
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
        Workers workers = new Workers(Kind.LEADER, lock, false);
        ModelTerm term = lock.acquire(0);
        poll(workers, "a");
        term.beginHandOver(false);
        pass(workers, 8_000);

        assertThat(poll(workers, "a", term.token).pollAfter()).isEqualTo(Duration.ofMillis(500));
    }

    @Test
    void standbyInThisPodGoesBeforeAnotherPod() {
        Workers workers = new Workers(Kind.LEADER, lock, false);
        ModelTerm term = lock.acquire(0);
        lock.hasStandby = true;
        poll(workers, "a");
        pass(workers, 8_000);
        poll(workers, "b");
        pass(workers, 1_500);

        assertThat(term.isGivenUp).isFalse();
        assertThat(workers.limitWithoutId(term)).contains(Duration.ZERO);
        poll(workers, "b");
        assertThat(term.isGivenUp).isTrue();
    }

    @Test
    void withWhenHeldAStandbyPollsWhenLockDelayIsOverAndKeepsTheToken() {
        Workers workers = new Workers(Kind.WHEN_HELD, lock, false);
        ModelTerm term = lock.acquire(0);
        poll(workers, "a");
        pass(workers, 9_000);

        Duration pollAfter = poll(workers, "b").pollAfter();
        pass(workers, pollAfter.toMillis());

        assertThat(pollAfter).isEqualTo(Duration.ofMillis(1_501));
        assertThat(poll(workers, "b").validity()).containsOnlyKeys(term);
    }

    @Test
    void restartedStandbyKnowsThatItsWorkersHaveGone() {
        new Workers(Kind.LEADER, lock, false).update();
        assertThat(lock.status).isEqualTo(Status.UNUSED);

        new Workers(Kind.LEADER, lock, true).update();
        assertThat(lock.status).isEqualTo(Status.ABSENT);
    }

    @Test
    void resumedTermWithoutASavedWorkerGoesToTheFirstOneWithItsToken() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        Workers workers = new Workers(Kind.LEADER, lock, false);

        assertThat(poll(workers, "a").validity()).isEmpty();
        assertThat(poll(workers, "b", term.token).validity()).containsOnlyKeys(term);
        assertThat(poll(workers, "c", term.token).validity()).isEmpty();
    }

    @Test
    void standbyThatLeavesIsNotTheLastWhileAResumedShardHasAWorker() {
        ModelTerm term = lock.acquire(0);
        term.promise();
        term.assign("a");
        Workers workers = new Workers(Kind.SHARDS, lock, false);

        assertThat(workers.leave("b")).isFalse();
        assertThat(workers.leave("a")).isTrue();
    }

    @Test
    void silentWorkersMakeRoomForOthers() {
        Workers workers = new Workers(Kind.LEADER, lock, false);
        for (int i = 0; i < Workers.MOST; i++) {
            poll(workers, "w" + i);
        }

        assertThat(workers.admits("w0")).isTrue();
        assertThat(workers.admits("another")).isFalse();
        pass(workers, 5_400);
        assertThat(workers.admits("another")).isTrue();
    }
}
