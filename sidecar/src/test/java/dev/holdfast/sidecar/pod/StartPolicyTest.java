package dev.holdfast.sidecar.pod;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class StartPolicyTest {

    private static final Optional<String> NO_LOCKS = Optional.of("no locks");
    private static final Optional<String> NO_QUORUM = Optional.of("no quorum");

    private final StartPolicy whenHeld = StartPolicy.of(Start.WhenHeld, Map.of());

    @ParameterizedTest
    @EnumSource(names = "WhenHeld", mode = EnumSource.Mode.EXCLUDE)
    void applicationThatPollsWaitsOnlyForAQuorum(Start start) {
        StartPolicy policy = StartPolicy.of(start, Map.of());

        assertThat(policy.startupBlockReason(NO_LOCKS, Optional::empty)).isEmpty();
        assertThat(policy.startupBlockReason(Optional.empty(), () -> NO_QUORUM)).isEqualTo(NO_QUORUM);
        assertThat(policy.isStartupFailure(new ConnectException())).isFalse();
        assertThat(policy.mayHandOverOnRequest()).isTrue();
    }

    @Test
    void withWhenHeldAPodWithoutLocksNeverStarts() {
        assertThat(whenHeld.startupBlockReason(NO_LOCKS, Optional::empty)).isEqualTo(NO_LOCKS);
        assertThat(whenHeld.startupBlockReason(Optional.empty(), () -> NO_QUORUM))
                .isEmpty();
    }

    @Test
    void withWhenHeldOnlyARefusedConnectionMeansThatAContainerStarts() {
        assertThat(whenHeld.isStartupFailure(new ConnectException())).isTrue();
        assertThat(whenHeld.isStartupFailure(new IOException("status 500"))).isFalse();
    }

    @Test
    void withWhenHeldAHandOverIsRefusedUnlessTheKubeletStopsTheContainers() {
        assertThat(whenHeld.mayHandOverOnRequest()).isFalse();
        assertThat(StartPolicy.of(Start.WhenHeld, Map.of(SidecarVariables.STOP_WITHIN, "15s"))
                        .mayHandOverOnRequest())
                .isTrue();
    }

    /** Kubernetes would restart the containers of a pod with WhenHeld, although the pod had given its locks away. */
    @ParameterizedTest
    @CsvSource({"Always, true", "WhenHeld, false"})
    void failingContainersLowerThePriorityUnlessTheyWouldRunWithoutTheLock(Start start, boolean isLowered) {
        VirtualNodes nodes = new VirtualNodes(1);
        VirtualProcess process = new VirtualProcess(nodes);
        Lock lock = Lock.named("payments", Duration.ofSeconds(10));
        InternalRedlock redlock = nodes.client("pod-a", lock.leaseDuration(), process);
        List<InternalElection> leaders =
                List.of(new VirtualElection(redlock, lock, process, ElectionFault.NONE).election);
        FakeTime time = new FakeTime();
        FakePod pod = new FakePod(time);
        List<CandidatePriority> priorities = new ArrayList<>();
        StartPolicy.of(start, Map.of()).startPodWatch(time, pod, leaders, priorities::add, Optional.empty());

        pod.containersPhase = ContainersPhase.FAILING;
        pod.publishState();

        assertThat(priorities.contains(CandidatePriority.FAILING)).isEqualTo(isLowered);
    }
}
