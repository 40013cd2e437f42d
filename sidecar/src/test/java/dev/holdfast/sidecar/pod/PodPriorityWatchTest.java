package dev.holdfast.sidecar.pod;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A pod's standing, and when it offers its locks to others. */
class PodPriorityWatchTest {

    private final FakeTime time = new FakeTime();
    private final FakePod pod = new FakePod(time);
    private final List<CandidatePriority> standings = new ArrayList<>();
    private int offers;
    private final PodPriorityWatch podPriorityWatch = new PodPriorityWatch(time, pod, standings::add, () -> offers++);

    private void show(ContainersPhase containersPhase) {
        pod.containersPhase = containersPhase;
        pod.publishState();
    }

    private void callFor(int seconds) {
        for (int i = 0; i < seconds; i++) {
            podPriorityWatch.onApplicationActivity();
            time.advance(ofSeconds(1));
        }
    }

    @Test
    void oneCallProvesThatTheApplicationWorksWithoutTheApiServer() {
        pod.isResponsive = false;

        podPriorityWatch.onApplicationActivity();

        assertThat(standings).containsExactly(CandidatePriority.STARTING, CandidatePriority.WORKS);
    }

    @Test
    void applicationThatNeverCallsWorksOnceItRunsSteadilyAndThenTheReadsEnd() {
        show(ContainersPhase.WAITING);
        pod.containersPhase = ContainersPhase.JUST_STARTED;
        time.advance(ofSeconds(10));
        assertThat(standings).containsExactly(CandidatePriority.STARTING);
        pod.containersPhase = ContainersPhase.STEADY;
        time.advance(ofMinutes(10));

        assertThat(standings).endsWith(CandidatePriority.WORKS);
        assertThat(pod.reads).isEqualTo(3);
    }

    @Test
    void followerThatNeverStartsReadsItsPodTwiceAMinute() {
        show(ContainersPhase.FAILING);
        time.advance(ofMinutes(1));
        pod.reads = 0;
        time.advance(ofMinutes(10));

        assertThat(pod.reads).isBetween(19, 20);
        assertThat(standings).endsWith(CandidatePriority.FAILING);
        assertThat(offers).isZero();
    }

    @Test
    void callsBetweenCrashesDoNotCountAsWork() {
        show(ContainersPhase.FAILING);
        for (int crash = 0; crash < 5; crash++) {
            podPriorityWatch.onApplicationActivity();
            time.advance(ofSeconds(20));
            assertThat(standings).endsWith(CandidatePriority.STARTING, CandidatePriority.FAILING);
        }

        assertThat(standings).doesNotContain(CandidatePriority.WORKS);
    }

    @Test
    void applicationThatCallsForTenSecondsAfterAFailureWorksWithoutTheApiServer() {
        show(ContainersPhase.FAILING);
        pod.isResponsive = false;

        callFor(10);
        assertThat(standings).endsWith(CandidatePriority.STARTING);
        callFor(1);

        assertThat(standings).endsWith(CandidatePriority.WORKS);
    }

    @Test
    void failingHolderOffersItsLocksAtOnceAndThenEverySecond() {
        show(ContainersPhase.STEADY);
        podPriorityWatch.onLockHeldChanged(true);
        show(ContainersPhase.FAILING);
        assertThat(offers).isOne();
        pod.isResponsive = false;
        time.advance(ofSeconds(5));
        assertThat(offers).isEqualTo(6);

        podPriorityWatch.onLockHeldChanged(false);
        time.advance(ofMinutes(1));
        assertThat(offers).isEqualTo(6);
    }

    @Test
    void holderWhoseContainersDoNotStartOffersItsLocksAfterTenSeconds() {
        podPriorityWatch.onLockHeldChanged(true);
        show(ContainersPhase.WAITING);

        time.advance(ofSeconds(9));
        assertThat(offers).isZero();
        time.advance(ofSeconds(1));

        assertThat(offers).isPositive();
    }

    @Test
    void holderOfANewWorkloadKeepsItsLocksWhileItsContainersAreNew() {
        podPriorityWatch.onLockHeldChanged(true);
        show(ContainersPhase.WAITING);
        time.advance(ofSeconds(5));
        pod.containersPhase = ContainersPhase.JUST_STARTED;
        time.advance(ofSeconds(10));
        pod.containersPhase = ContainersPhase.STEADY;
        time.advance(ofMinutes(1));

        assertThat(offers).isZero();
    }

    @Test
    void oneCrashOfTheHoldersApplicationMovesNothing() {
        podPriorityWatch.onLockHeldChanged(true);
        show(ContainersPhase.STEADY);
        time.advance(ofMinutes(1));

        show(ContainersPhase.WAITING);
        time.advance(ofSeconds(3));
        show(ContainersPhase.JUST_STARTED);

        assertThat(standings).containsExactly(CandidatePriority.STARTING, CandidatePriority.WORKS);
        assertThat(offers).isZero();
    }

    @Test
    void holderReadsItsPodOnceWhenItsApplicationFallsSilent() {
        podPriorityWatch.onLockHeldChanged(true);
        show(ContainersPhase.STEADY);
        callFor(60);
        time.advance(ofSeconds(7));
        assertThat(pod.reads).isZero();

        time.advance(ofMinutes(5));

        assertThat(pod.reads).isOne();
    }

    @Test
    void podThatEndsComesLastButKeepsItsLocks() {
        podPriorityWatch.onLockHeldChanged(true);
        pod.terminationState = new TerminationState.Terminating(ofSeconds(30), false);

        show(ContainersPhase.FAILING);
        callFor(30);

        assertThat(standings).containsExactly(CandidatePriority.STARTING, CandidatePriority.LEAVING);
        assertThat(offers).isZero();
    }
}
