package dev.holdfast.sidecar.pod;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.PodView.ContainerCreationGate;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A {@code WhenHeld} pod without an image gives its locks back only when no container can start any more. */
class UnstartedHolderWatchTest {

    @TempDir
    private Path state;

    /** One process of the sidecar, which holds its locks, in a pod whose image is missing. */
    private final class Sidecar implements UnstartedHolderWatch.PodLocks {
        final FakeTime time = new FakeTime();
        final FakePod pod = new FakePod(time);
        final CompletableFuture<Void> handOverBegun = new CompletableFuture<>();
        final UnstartedHolderWatch holder;
        boolean isBetterWaiting = true;
        boolean isHeld = true;

        Sidecar(int restarts) {
            this(restarts, ContainerCreationGate.WAITS_FOR_STARTUP_PROBE, false);
        }

        Sidecar(int restarts, ContainerCreationGate containerCreationGate, boolean startedBlocked) {
            holder = new UnstartedHolderWatch(time, pod, this, state.resolve("unstarted"), startedBlocked);
            pod.containerCreationGate = containerCreationGate;
            pod.containersPhase = ContainersPhase.FAILING;
            pod.isCreated = false;
            pod.sidecarRestarts = restarts;
            pod.publishState();
        }

        @Override
        public boolean isAnyHeld() {
            return isHeld;
        }

        @Override
        public boolean areAllHeld() {
            return isHeld;
        }

        @Override
        public CompletableFuture<Boolean> isNonFailingPodWaitingForAnyLock() {
            return CompletableFuture.completedFuture(isBetterWaiting);
        }

        @Override
        public CompletableFuture<?> handOverAll() {
            isHeld = false;
            return handOverBegun;
        }
    }

    private Sidecar askedForRestart() {
        Sidecar first = new Sidecar(0);
        first.time.advance(ofSeconds(9));
        assertThat(first.holder.livenessFailureReason()).isEmpty();
        first.time.advance(ofSeconds(5));
        assertThat(first.holder.livenessFailureReason()).isPresent();
        assertThat(first.isHeld).as("a container may start at any time").isTrue();
        return first;
    }

    @Test
    void nextProcessHandsOverOnlyAfterTheStatusShowsItsRestart() {
        askedForRestart();
        Sidecar next = new Sidecar(0);
        next.time.advance(ofMinutes(1));
        assertThat(next.isHeld).isTrue();

        next.pod.sidecarRestarts = 1;
        next.time.advance(ofSeconds(5));
        assertThat(next.isHeld).isFalse();
        assertThat(next.holder.startupBlockReason()).isPresent();
        next.handOverBegun.complete(null);

        assertThat(next.holder.startupBlockReason()).isEmpty();
        assertThat(new Sidecar(2).holder.startupBlockReason())
                .as("the note is gone")
                .isEmpty();
    }

    @Test
    void nextProcessGoesOnIfAContainerWasCreatedMeanwhile() {
        askedForRestart();
        Sidecar next = new Sidecar(0);
        next.time.advance(ofSeconds(1));

        next.pod.sidecarRestarts = 1;
        next.pod.isCreated = true;
        next.time.advance(ofMinutes(20));

        assertThat(next.isHeld).isTrue();
        assertThat(next.holder.startupBlockReason()).isEmpty();
        assertThat(next.holder.livenessFailureReason()).isEmpty();
    }

    @Test
    void probePassesAgainIfTheImageAppears() {
        Sidecar first = askedForRestart();

        first.pod.isCreated = true;
        first.time.advance(ofSeconds(5));
        assertThat(first.holder.livenessFailureReason()).isEmpty();
        assertThat(first.holder.hasRequestedRestart())
                .as("the signal may be on its way")
                .isTrue();
        first.time.advance(ofSeconds(10));

        assertThat(first.holder.hasRequestedRestart()).isFalse();
    }

    private Sidecar blockedAndAskedForRestart() {
        Sidecar first = new Sidecar(0, ContainerCreationGate.ALLOWED, false);
        first.time.advance(ofMinutes(1));
        assertThat(first.holder.livenessFailureReason()).isPresent();
        assertThat(first.pod.containerCreationGate).isEqualTo(ContainerCreationGate.BLOCKED);
        return first;
    }

    @Test
    void startStaysBlockedUntilThePodHoldsItsLocksAgain() {
        blockedAndAskedForRestart();
        Sidecar next = new Sidecar(1, ContainerCreationGate.BLOCKED, true);
        next.time.advance(ofSeconds(1));
        next.handOverBegun.complete(null);
        next.pod.publishState();
        next.time.advance(ofMinutes(1));
        assertThat(next.isHeld).isFalse();
        assertThat(next.pod.containerCreationGate).isEqualTo(ContainerCreationGate.BLOCKED);

        next.isHeld = true;
        next.pod.publishState();
        next.time.advance(ofSeconds(1));

        assertThat(next.pod.containerCreationGate).isEqualTo(ContainerCreationGate.ALLOWED);
    }

    /** The API server may have an annotation that the kubelet has not received. */
    @ParameterizedTest
    @CsvSource({"BLOCKED, false", "ALLOWED, true", "ALLOWED, false"})
    void nextProcessKeepsTheLocksUnlessTheKubeletKnowsTheBlock(
            ContainerCreationGate containerCreationGate, boolean startedBlocked) {
        blockedAndAskedForRestart();
        Sidecar next = new Sidecar(1, containerCreationGate, startedBlocked);

        next.time.advance(ofMinutes(1));

        assertThat(next.isHeld).isTrue();
        assertThat(next.holder.startupBlockReason()).isEmpty();
        assertThat(next.pod.containerCreationGate).isEqualTo(ContainerCreationGate.ALLOWED);
    }

    @Test
    void containerThatWasCreatedBeforeTheBlockMayRestart() {
        Sidecar first = blockedAndAskedForRestart();

        first.pod.isCreated = true;
        first.time.advance(ofSeconds(5));

        assertThat(first.pod.containerCreationGate).isEqualTo(ContainerCreationGate.ALLOWED);
    }

    @Test
    void holderKeepsItsLocksIfNothingCanStopTheKubelet() {
        Sidecar first = new Sidecar(0, ContainerCreationGate.UNSTOPPABLE, false);

        first.time.advance(ofMinutes(20));

        assertThat(first.holder.livenessFailureReason()).isEmpty();
    }

    @Test
    void holderKeepsItsLocksWhileNoBetterPodWaits() {
        Sidecar first = new Sidecar(0);
        first.isBetterWaiting = false;

        first.time.advance(ofMinutes(20));

        assertThat(first.holder.livenessFailureReason()).isEmpty();
    }

    @Test
    void slowPullIsNoFailure() {
        Sidecar first = new Sidecar(0);
        first.pod.containersPhase = ContainersPhase.WAITING;

        first.time.advance(ofMinutes(20));

        assertThat(first.holder.livenessFailureReason()).isEmpty();
    }

    @Test
    void noRestartIsAskedForWhileTheKubeletWouldDelayIt() {
        Sidecar restarted = new Sidecar(1);

        restarted.time.advance(ofMinutes(10));
        assertThat(restarted.holder.livenessFailureReason()).isEmpty();
        restarted.time.advance(ofMinutes(1));

        assertThat(restarted.holder.livenessFailureReason()).isPresent();
    }

    @Test
    void podThatGivesBackItsLocksLetsOthersGoFirst() {
        List<CandidatePriority> priorities = new ArrayList<>();

        assertThat(new UnstartedHolderWatch.ElectionPodLocks(List.of(), priorities::add).handOverAll())
                .isDone();

        assertThat(priorities).containsExactly(CandidatePriority.FAILING);
    }
}
