package dev.holdfast.sidecar.pod;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** When the sidecar expects the kubelet to kill the application. */
class PodTerminationWatchTest {

    private static final Duration GRACE = ofSeconds(30);

    private final FakeTime time = new FakeTime();
    private final FakePod pod = new FakePod(time);

    /** Counted from the start of the test. */
    private final List<Duration> kills = new ArrayList<>();

    private final PodTerminationWatch end = new PodTerminationWatch(
            time, pod, left -> kills.add(time.sinceStart().plus(left)));

    @Test
    void gracePeriodCountsFromTheHookAlsoIfTheApiServerAnswersLate() {
        pod.terminationState = new TerminationState.Terminating(GRACE, false);
        pod.isResponsive = false;
        end.onPreStopHook();
        time.advance(ofSeconds(7));

        pod.publishState();

        assertThat(kills).containsExactly(ofMillis(30_500));
    }

    @Test
    void hookOfTheApplicationMayDelayTheKill() {
        pod.terminationState = new TerminationState.Terminating(GRACE, true);
        end.onPreStopHook();
        time.advance(ofSeconds(1));

        assertThat(kills).containsExactly(ofMillis(31_700));
        assertThat(end.maxRuntimeAfterSigterm(false)).isEqualTo(ofMillis(500));
        assertThat(end.maxRuntimeAfterSigterm(true))
                .as("such an application gets two more seconds")
                .isGreaterThan(ofSeconds(2));
    }

    @Test
    void callOfAStrangerChangesNothingAndDoesNotCountLater() {
        end.onPreStopHook();
        time.advance(ofSeconds(100));
        pod.terminationState = new TerminationState.Terminating(GRACE, false);
        pod.publishState();
        assertThat(kills).isEmpty();

        end.onPreStopHook();
        time.advance(FakePod.RESPONSE_DELAY);

        assertThat(kills).containsExactly(ofMillis(130_500));
    }

    @Test
    void floodOfCallsCausesFewRequestsAndDoesNotHideTheEnd() {
        for (int i = 0; i < 6000; i++) {
            end.onPreStopHook();
            time.advance(ofMillis(100));
        }
        assertThat(pod.reads).as("in ten minutes").isLessThan(45);

        pod.terminationState = new TerminationState.Terminating(GRACE, false);
        end.onPreStopHook();
        time.advance(ofSeconds(17));

        assertThat(kills).containsExactly(ofMillis(630_500));
    }

    @Test
    void evictionWithoutAGracePeriodNamesNoTime() {
        pod.terminationState = new TerminationState.EvictionPending();
        end.onPreStopHook();
        time.advance(GRACE);

        assertThat(kills).isEmpty();
    }

    @Test
    void onlyAnotherImageInAPodThatStaysMeansThatThePodGoesOn() {
        pod.publishState();
        assertThat(isOnlySidecarReplaced()).as("a Job may have finished").isFalse();
        pod.image = "sidecar:2";
        assertThat(isOnlySidecarReplaced()).isTrue();
        pod.terminationState = new TerminationState.Terminating(GRACE, false);
        assertThat(isOnlySidecarReplaced()).isFalse();
    }

    private boolean isOnlySidecarReplaced() {
        CompletableFuture<Boolean> answer = end.isOnlySidecarReplaced(false);
        time.advance(FakePod.RESPONSE_DELAY);
        assertThat(answer).isDone();
        return answer.join();
    }
}
