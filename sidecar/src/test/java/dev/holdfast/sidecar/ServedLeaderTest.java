package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.workers.WorkerReport;
import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import dev.holdfast.sidecar.workers.WorkerReport.History;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What workers change for a Leader lock. Uses the real election in virtual time. */
class ServedLeaderTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final VirtualNodes nodes = new VirtualNodes(1);
    private final VirtualProcess process = new VirtualProcess(nodes);
    private final VirtualElection driver =
            new VirtualElection(nodes.client("pod-a", LEASE, process), LOCK, process, ElectionFault.NONE);
    private final InternalElection election = driver.election;

    private static LockConfig config(Optional<Duration> handOverTimeout) {
        var unused = new NodeSet(
                "set", "uid", List.of(new NodeSet.Endpoint("localhost", 1)), LEASE, false, true, Security.none());
        return new LockConfig(
                LockMode.Leader,
                LOCK,
                unused,
                Optional.empty(),
                false,
                0,
                List.of(),
                0,
                LEASE,
                Optional.empty(),
                handOverTimeout,
                Optional.empty());
    }

    private ServedLeader start(Start start) {
        var config = config(Optional.empty());
        StartPolicy policy = StartPolicy.of(start, Map.of());
        ServedLeader leader =
                new ServedLeader(election, new Priority(election, policy, process, () -> {}), config, policy, () -> {});
        leader.start();
        nodes.advance(Duration.ofSeconds(1));
        return leader;
    }

    private CandidatePriority standing() {
        nodes.advance(Duration.ofMillis(1));
        return election.priority();
    }

    private static WorkerReport workers(Status status, boolean isCrashLooping) {
        return new WorkerReport(
                status,
                History.LONG_RUNNING,
                isCrashLooping,
                false,
                status == Status.WORKER_AVAILABLE ? Demand.STEADY : Demand.OCCASIONAL);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Always   | Asked | WORKS    | NONE       | true  | IDLE     | NEVER_ASKED
            Always   | Asked | WORKS    | OCCASIONAL | false | WORKS    |
            Always   | Asked | WORKS    | STEADY     | false | WORKS    | ASKING
            Always   | Asked | STARTING | NONE       | true  | STARTING | NEVER_ASKED
            Always   | Asked | STARTING | STEADY     | true  | DEGRADED | ASKING
            Always   | Asked | FAILING  | OCCASIONAL | true  | FAILING  | FAILING
            Always   | Ready | WORKS    | NONE       | true  | WORKS    | NEVER_ASKED
            Always   | Ready | WORKS    | STEADY     | false | IDLE     |
            Always   |       | WORKS    | NONE       | false | WORKS    | NEVER_ASKED
            WhenHeld | Asked | WORKS    | NONE       | false | WORKS    |
            WhenHeld | Ready | WORKS    | NONE       | false | WORKS    |
            """)
    void podIsIdleUntilItShowsWhatItsLockExpects(
            Start start,
            @Nullable IdleUntil until,
            CandidatePriority ofPod,
            Demand demand,
            boolean hasBeenReady,
            CandidatePriority expected,
            @Nullable Flag flag) {
        Priority priority = start(start).priority();

        priority.setEventThatEndsIdlePriority(Optional.ofNullable(until));
        priority.setPriorityFromContainerState(ofPod);
        priority.onWorkerReport(new WorkerReport(Status.NO_WORKER_HISTORY, History.NONE, false, false, demand));
        priority.setHasBeenReady(hasBeenReady);

        assertThat(standing()).isEqualTo(expected);
        assertThat(priority.podConditionFlags()).isEqualTo(flag == null ? Set.of() : Set.of(flag));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void idleHolderKeepsItsTermIfItsApplicationAsksBeforeTheHandOverBegins(boolean asks) {
        Priority priority = start(Start.Always).priority();
        priority.setEventThatEndsIdlePriority(Optional.of(IdleUntil.Asked));
        VirtualProcess other = new VirtualProcess(nodes);
        InternalElection standby =
                new VirtualElection(nodes.client("pod-b", LEASE, other), LOCK, other, ElectionFault.NONE).election;
        standby.setPriority(CandidatePriority.WORKS, true);
        standby.start();
        driver.setInputDelay(Duration.ofSeconds(4));
        nodes.advance(Duration.ofSeconds(3));

        if (asks) {
            priority.onWorkerReport(workers(Status.WORKER_AVAILABLE, false));
        }
        driver.setInputDelay(Duration.ZERO);
        nodes.advance(LEASE);

        assertThat(election.term().isPresent()).isEqualTo(asks);
        assertThat(standby.term().isPresent()).isEqualTo(!asks);
    }

    @Test
    void handOverTimeoutAppliesAndIsConfirmedWhileItIsSet() {
        ServedLeader leader = start(Start.Immediately);
        LockConfig usual = config(Optional.empty());
        LockConfig longer = config(Optional.of(Duration.ofMinutes(5)));

        leader.applyConfigChange(usual, longer);
        assertThat(election.handOverTimeout()).hasMinutes(5);
        assertThat(leader.priority().podConditionFlags()).contains(Flag.HAND_OVER_TIMEOUT);

        leader.applyConfigChange(longer, usual);
        assertThat(election.handOverTimeout()).hasDays(3650);
        assertThat(leader.priority().podConditionFlags()).doesNotContain(Flag.HAND_OVER_TIMEOUT);
    }

    @ParameterizedTest
    @CsvSource({"Ready, 15, false, true", "Ready, 14, false, false", "Asked, 600, false, false", "Asked, 0, true, true"
    })
    void handOverHasALimitOnlyWhileThePodIsAtFault(
            IdleUntil idleUntil, int unreadySeconds, boolean isUnreachable, boolean hasLimit) {
        Priority priority = start(Start.Always).priority();
        priority.setEventThatEndsIdlePriority(Optional.of(idleUntil));

        priority.setUnreachableFromKubernetes(isUnreachable);
        priority.setUnreadyFor(Duration.ofSeconds(unreadySeconds));
        assertThat(election.handOverTimeout()).isEqualTo(hasLimit ? Duration.ofSeconds(30) : Duration.ofDays(3650));

        priority.setUnreadyFor(Duration.ZERO);
        priority.setUnreachableFromKubernetes(false);
        assertThat(election.handOverTimeout()).hasDays(3650);
    }

    @Test
    void readinessDoesNotCountUnderHoldfastRun() {
        election.supervise();
        Priority priority = start(Start.Always).priority();

        priority.setEventThatEndsIdlePriority(Optional.of(IdleUntil.Ready));
        priority.setHasBeenReady(false);

        assertThat(standing()).isEqualTo(CandidatePriority.WORKS);
    }

    @ParameterizedTest
    @CsvSource({"WORKS, FAILING", "STARTING, FAILING", "LEAVING, LEAVING"})
    void priorityIsLowWhileAllWorkersHaveGone(CandidatePriority ofPod, CandidatePriority withoutWorkers) {
        Priority priority = start(Start.Always).priority();

        priority.onWorkerReport(workers(Status.WORKERS_GONE_SEEKING_STANDBY, false));
        assertThat(standing()).isEqualTo(CandidatePriority.FAILING);
        priority.setPriorityFromContainerState(ofPod);
        assertThat(standing()).isEqualTo(withoutWorkers);
        priority.onWorkerReport(workers(Status.WORKER_AVAILABLE, false));
        assertThat(standing()).isEqualTo(ofPod);
    }

    @ParameterizedTest
    @CsvSource({"true, false", "false, true"})
    void podThatWorksBadlyComesAfterOneThatWorksAndBeforeOneThatHasNotStarted(boolean isStarved, boolean crashes) {
        Priority priority = start(Start.Always).priority();

        priority.setCpuStarved(isStarved);
        priority.onWorkerReport(workers(Status.WORKER_AVAILABLE, crashes));
        assertThat(standing()).isStrictlyBetween(CandidatePriority.WORKS, CandidatePriority.STARTING);
        priority.onWorkerReport(workers(Status.WORKERS_GONE, crashes));
        assertThat(standing()).isEqualTo(CandidatePriority.FAILING);
        priority.onWorkerReport(workers(Status.WORKER_AVAILABLE, false));
        priority.setCpuStarved(false);
        assertThat(standing()).isEqualTo(CandidatePriority.WORKS);
    }

    @Test
    void priorityStaysWithWhenHeld() {
        start(Start.WhenHeld).priority().onWorkerReport(workers(Status.WORKERS_GONE, false));

        assertThat(standing()).isEqualTo(CandidatePriority.WORKS);
    }

    @Test
    void podThatCannotStartStaysLastWhateverItsCpu() {
        Priority priority = start(Start.WhenHeld).priority();
        priority.setPriorityFromContainerState(CandidatePriority.FAILING);

        priority.setCpuStarved(true);
        priority.setCpuStarved(false);

        assertThat(standing()).isEqualTo(CandidatePriority.FAILING);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void handOverWaitsForAWorkerEvenIfItIsForAPause(boolean isPause) {
        ServedLeader leader = start(Start.Always);
        ActiveTerm term = election.term().orElseThrow();
        term.promise();

        leader.handOver(new ResignRequest(term.fencingToken(), isPause ? PodContract.SUSPENDING_SUCCESSOR : "pod-b"));
        nodes.advance(Duration.ofSeconds(4));

        Duration before = term.promisedFor();
        assertThat(term.extendValidity()).isGreaterThan(before);
    }
}
