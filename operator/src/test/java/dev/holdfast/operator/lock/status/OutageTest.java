package dev.holdfast.operator.lock.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.PodReadinessGate;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In the tables, commas separate the pods, and each pod is a list of traits. */
class OutageTest {

    private static final String LATER = "2026-01-01T01:00:00Z";
    private static final CrossClusterStatus ALONE = across(Optional.empty(), List.of());

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            service  | holds unready, waits      | HolderNotReady    | 30 | containers are not ready; it stays;
            service  | holds starting            | HolderNotReady    | 60 | containers are not ready
            service  | holds unready ends, waits | HolderNotReady    | 30 | it is terminating
            service  | holds otherGate           | HolderNotReady    | 30 | gate of the lock mail
            service  | holds blocked             | HolderNotReady    | 30 | its other readiness gates
            plain    | holds gated unready       | HolderNotReady    | 30 | containers are not ready
            misnamed | holds                     | TargetPortMissing | 30 | port named web, so port 80
            gate     | unhealthy, failing        | NoHealthyPod      | 60 | pay-0 fails
            service  | supervised unready        | NoHealthyPod      | 60 | pay-0 is failing
            slow     | holds supervised unready, unready | NoHealthyPod | 180 | raise appHealth.startupTimeout
            slow     | holds gated supervised unready, supervised | HolderNotReady | 180 | containers are not ready
            service  | earlierLock               | NoHealthyPod      | 60 | an earlier lock
            plain    | holds idle, idle, asking  | HolderIdle        | 60 | waits in pod pay-2
            service  | holds idle, asking        | HolderIdle        | 60 | pod pay-0 holds the lock, but
            """)
    void anOutageNamesItsCause(String spec, String pods, String reason, int seconds, String words) {
        Outage outage = outage(spec, pods, ALONE).orElseThrow();

        assertThat(outage.condition().reason()).isEqualTo(reason);
        assertThat(outage.condition().message()).contains(words);
        assertThat(outage.gracePeriod()).hasSeconds(seconds);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a standby is not ready       | service | holds, unready
            one of two holders serves    | service | holds unready, holds
            no traffic is expected       | plain   | holds unready
            one program has not failed   | slow    | holds supervised unready, supervised
            a pause                      | paused  | holds unready
            lockDelay or standDown       | service | asking, unhealthy
            a probe passes only in terms | service | unready
            the last pod ends            | service | holds unready ends
            no pod has asked             | plain   | holds idle, idle
            a released holder            | plain   | holds, asking
            a released standby           | plain   | holds idle, waits
            one of two holders works     | plain   | holds idle, holds asking, asking
            the waiting pod ends         | plain   | holds idle, asking ends
            """)
    void thisIsNoOutage(String name, String spec, String pods) {
        assertThat(outage(spec, pods, ALONE)).as(name).isEmpty();
    }

    @Test
    void anotherClusterMayHoldOrPauseTheLock() {
        Holder holder = new Holder("pay-9", null, null, 9, LATER, "west");

        assertThat(outage("service", "unhealthy", ALONE)).isPresent();
        assertThat(outage("service", "unhealthy", across(Optional.of(holder), List.of())))
                .isEmpty();
        assertThat(outage("service", "unhealthy", across(Optional.empty(), List.of("west"))))
                .isEmpty();
    }

    @Test
    void thePodsThatNeedARestartForTheGateAreNamed() {
        LockHolders pods = pods("holds, gated, ends, otherGate");

        assertThat(DegradedCondition.of(spec("gate"), pods, Optional.empty())
                        .orElseThrow()
                        .message())
                .contains(": pay-0, pay-3; restart");
        assertThat(DegradedCondition.of(spec("service"), pods, Optional.empty()))
                .isEmpty();
        assertThat(DegradedCondition.of(spec("gate"), pods("holds gated"), Optional.empty()))
                .isEmpty();
    }

    @Test
    void aCrashingContainerAloneIsNoAlarm() {
        LockHolders pods = pods("holds");
        pods.holderPods()
                .getFirst()
                .getStatus()
                .setContainerStatuses(List.of(Serialization.unmarshal(
                        "restartCount: 2\nstate: {waiting: {reason: CrashLoopBackOff}}", ContainerStatus.class)));

        assertThat(DegradedCondition.of(spec("plain"), pods, Optional.empty())).isEmpty();
    }

    @Test
    void theGracePeriodOutlastsAHolderAndBeginsAgainAfterARecovery() {
        AtomicLong clock = new AtomicLong();
        OutageTimers timers = new OutageTimers(clock::get);
        DistributedLock lock = lockWithReason("Ready");
        Optional<Outage> first = outage("service", "holds unready, unready", ALONE);
        Optional<Outage> second = outage("service", "unready, holds unready", ALONE);

        assertThat(timers.remainingGracePeriod(lock, first)).contains(Duration.ofSeconds(30));
        clock.set(Duration.ofSeconds(29).toNanos());
        assertThat(timers.remainingGracePeriod(lock, second)).contains(Duration.ofSeconds(1));
        clock.set(Duration.ofSeconds(30).toNanos());
        assertThat(timers.remainingGracePeriod(lock, second)).isEmpty();
        assertThat(timers.remainingGracePeriod(lock, Optional.empty())).isEmpty();
        assertThat(timers.remainingGracePeriod(lock, first)).contains(Duration.ofSeconds(30));
    }

    @Test
    void aNewLeaderOfTheOperatorKeepsTheReport() {
        Optional<Outage> outage = outage("service", "holds unready", ALONE);

        assertThat(new OutageTimers(() -> 0).remainingGracePeriod(lockWithReason("HolderNotReady"), outage))
                .isEmpty();
    }

    private static DistributedLock lockWithReason(String reason) {
        return Serialization.unmarshal("""
                {"metadata": {"uid": "1"}, "status": {"conditions": [{"reason": "%s"}]}}""".formatted(reason), DistributedLock.class);
    }

    private static Optional<Outage> outage(String spec, String pods, CrossClusterStatus across) {
        return Outage.of(spec(spec), pods(pods), across, _ -> Optional.of("it stays"));
    }

    private static CrossClusterStatus across(Optional<Holder> elsewhere, List<String> pausing) {
        return new CrossClusterStatus(
                Optional.empty(), elsewhere, pausing, Optional.empty(), Optional.empty(), Optional.empty());
    }

    private static DistributedLockSpec spec(String name) {
        String yaml = switch (name) {
            case "service" -> "exposure: {service: {ports: [{port: 80, targetPort: http}]}}";
            case "misnamed" -> "exposure: {service: {ports: [{port: 80, targetPort: web}]}}";
            case "gate" -> "exposure: {readinessGate: Holder}";
            case "slow" -> "appHealth: {httpGet: {path: /, port: 80}, startupTimeout: 3m}";
            case "paused" -> "exposure: {readinessGate: Holder}\nsuspend: true";
            default -> "mode: Leader";
        };
        return Serialization.unmarshal(yaml, DistributedLockSpec.class);
    }

    private static LockHolders pods(String text) {
        String[] traits = text.split(", ", -1);
        return LockHolders.of(
                "pay",
                IntStream.range(0, traits.length)
                        .mapToObj(i -> pod(i, traits[i]))
                        .toList());
    }

    private static Pod pod(int number, String traits) {
        Pod pod = Serialization.unmarshal("""
                metadata:
                  name: pay-%1$d
                  annotations: {holdfast.dev/locks: "mail,pay", fencing-token.holdfast.dev/pay: "7 %1$d"}
                spec: {containers: [{ports: [{name: http, containerPort: 8080}]}]}
                status:
                  initContainerStatuses: [{name: holdfast, state: {running: {startedAt: "2026-01-01T00:00:01Z"}}}]
                  conditions:
                    - {type: holdfast.dev/pay, status: "False", reason: Campaigning}
                    - {type: Ready, status: "True"}
                    - {type: ContainersReady, status: "True"}
                    - {type: holdfast.dev/mail, status: "False"}
                """.formatted(number), Pod.class);
        PodCondition report = pod.getStatus().getConditions().get(0);
        PodCondition ready = pod.getStatus().getConditions().get(1);
        PodCondition containers = pod.getStatus().getConditions().get(2);
        for (String trait : traits.split(" ", -1)) {
            switch (trait) {
                case "waits" -> {}
                case "holds" -> {
                    report.setStatus("True");
                    report.setReason("Held");
                }
                case "unready", "starting" -> {
                    ready.setStatus("False");
                    containers.setStatus("False");
                    containers.setLastTransitionTime(trait.equals("unready") ? LATER : "2026-01-01T00:00:00Z");
                }
                case "otherGate" -> {
                    ready.setStatus("False");
                    pod.getSpec().getReadinessGates().add(new PodReadinessGate("holdfast.dev/mail"));
                }
                case "blocked" -> ready.setStatus("False");
                case "gated" -> pod.getSpec().getReadinessGates().add(new PodReadinessGate("holdfast.dev/pay"));
                case "ends" -> pod.getMetadata().setDeletionTimestamp(LATER);
                case "idle" -> report.setMessage("never asked, ");
                case "asking", "failing" -> report.setMessage(trait + ", ");
                case "supervised" -> report.setMessage("with holdfast-run, ");
                case "unhealthy" -> report.setMessage("unhealthy: ");
                case "earlierLock" -> report.setMessage("earlier-lock: ");
                default -> throw new IllegalArgumentException(trait);
            }
        }
        return pod;
    }
}
