package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.leader.Faults;
import dev.holdfast.operator.leader.Faults.FaultyResource;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FaultsTest {

    private static final KubernetesSerialization YAML = new KubernetesSerialization();
    private static final Instant CREATED = Instant.parse("2027-01-01T00:00:00Z");

    private static String ready(String reason) {
        return "conditions: [{type: Ready, status: '%s', reason: %s}]"
                .formatted(reason.equals("Ready") ? "True" : "False", reason);
    }

    private static RedisNodeSet set(String namespace, String name, String status) {
        return YAML.unmarshal("""
                metadata: {namespace: %s, name: %s, creationTimestamp: '%s'}
                status: {%s}
                """.formatted(namespace, name, CREATED, status), RedisNodeSet.class);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # spec         | reason          | candidates | reason of both sets | is a fault
            nodeSet: own   | Ready           | 1 | Ready         | false
            nodeSet: own   | LeaseTooLong    | 0 | Ready         | true
            nodeSet: own   | LeaseTooLong    | 0 | NoQuorum      | true
            suspend: true  | LeaseTooLong    | 1 | Ready         | false
            nodeSet: own   | NodeSetStarting | 0 | NodesStarting | false
            nodeSet: other | NodeSetStarting | 0 | NodesStarting | true
            mode: Leader   | NoQuorum        | 1 | NoQuorum      | false
            mode: Leader   | NoQuorum        | 1 | Ready         | true
            nodeSet: own   | NodeSetReplaced | 1 | Ready         | true
            nodeSet: own   | NodeSetReplaced | 0 | Ready         | false
            """)
    void aLockThatIsNotReadyIsAFaultUnlessThatIsExpected(
            String spec, String reason, int candidates, String reasonOfSets, boolean isFault) {
        DistributedLock lock = YAML.unmarshal("""
                metadata: {namespace: shop, name: payments}
                spec: {%s}
                status: {candidates: %d, %s}
                """.formatted(spec, candidates, ready(reason)), DistributedLock.class);
        Stream<RedisNodeSet> sets =
                Stream.of(set("shop", "own", ready(reasonOfSets)), set("system", "cluster", ready(reasonOfSets)));

        assertThat(Faults.locksNotReady(Stream.of(lock), sets, "system")).hasSize(isFault ? 1 : 0);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # reason         | its only node | age in minutes | is a fault
            Ready            | Voting      | 30 | false
            NoQuorum         | Unreachable | 1  | true
            NoQuorum         | Quarantined | 19 | false
            NoQuorum         | Quarantined | 21 | true
            ClusterNameTaken | Voting      | 1  | true
            """)
    void aSetThatIsNotReadyIsAFaultExceptInItsFirstQuarantine(String reason, String node, int age, boolean isFault) {
        RedisNodeSet set = set(
                "shop",
                "own",
                "%s, nodes: [{state: %s}], voting: %d, quorum: 1"
                        .formatted(ready(reason), node, node.equals("Voting") ? 1 : 0));

        assertThat(Faults.setsNotReady(Stream.of(set), CREATED.plus(Duration.ofMinutes(age))))
                .hasSize(isFault ? 1 : 0);
    }

    private static Pod pod(String kind) {
        String sidecar = "initContainerStatuses: [{name: holdfast, started: %s, state: {running: {}}}]";
        String status = switch (kind) {
            case "running" -> "phase: Running";
            case "failed" -> "phase: Failed";
            case "noImage", "heldNoImage" -> "phase: Pending, " + sidecar.formatted(true);
            case "waits", "slowSidecar" -> "phase: Pending, " + sidecar.formatted(false);
            default -> "phase: Pending";
        };
        Pod pod = YAML.unmarshal("""
                metadata: {namespace: shop, annotations: {holdfast.dev/locks: 'other,payments'}}
                spec: {schedulingGates: [%s]}
                status: {%s}
                """.formatted(kind.equals("gated") ? "{name: queue}" : "", status), Pod.class);
        if (kind.equals("waits") || kind.startsWith("held")) {
            pod.getMetadata().getAnnotations().put("holdfast.dev/start", "WhenHeld");
        } else if (kind.equals("terminating")) {
            pod.getMetadata().setDeletionTimestamp(CREATED.toString());
        } else if (kind.equals("foreign")) {
            pod.getMetadata().setNamespace("bank");
        }
        return pod;
    }

    /** The pods {@code waits}, {@code heldNoImage} and {@code heldNoNode} have {@code WhenHeld}. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # spec        | reason   | pods               | is a fault
            mode: Leader  | Ready    | noImage noImage    | true
            mode: Shards  | Ready    | noNode             | true
            mode: Leader  | Ready    | slowSidecar        | true
            mode: Leader  | Ready    | heldNoNode         | true
            mode: Leader  | Ready    | heldNoImage waits  | true
            mode: Leader  | Ready    | noNode failed      | true
            mode: Leader  | Ready    | noNode running     | false
            mode: Leader  | Ready    | waits waits        | false
            mode: Leader  | Ready    | waits heldNoNode   | false
            mode: Leader  | Ready    | terminating failed | false
            mode: Leader  | Ready    | gated              | false
            mode: Leader  | Ready    | foreign            | false
            mode: Mutex   | Ready    | noNode             | false
            suspend: true | Ready    | noNode             | false
            mode: Leader  | NoQuorum | noNode             | false
            """)
    void aLockWhosePodsAreAllPendingIsAFaultUnlessTheyWaitOnPurpose(
            String spec, String reason, String pods, boolean isFault) {
        DistributedLock lock = YAML.unmarshal("""
                metadata: {namespace: shop, name: payments}
                spec: {%s}
                status: {%s}
                """.formatted(spec, ready(reason)), DistributedLock.class);

        assertThat(Faults.locksWithOnlyPendingPods(
                        Stream.of(lock), Stream.of(pods.split(" ")).map(FaultsTest::pod)))
                .hasSize(isFault ? 1 : 0);
    }

    @ParameterizedTest
    @CsvSource({"True, ObjectRefused, true", "True, Replacing, false", "False, ObjectRefused, false"})
    void refusedObjectsAreARefusedConfigurationWhileTheSetIsReady(String ready, String reason, boolean isFault) {
        RedisNodeSet set = set(
                "shop",
                "own",
                "conditions: [{type: Ready, status: '%s'}, {type: UpToDate, status: 'False', reason: %s}]"
                        .formatted(ready, reason));

        assertThat(Faults.setsWithRefusedConfiguration(Stream.of(set))).hasSize(isFault ? 1 : 0);
    }

    @Test
    void seriesAreLimitedForEachNamespaceAndInAllAndEndWithTheirFault() {
        SimpleMeterRegistry registry = new SimpleMeterRegistry();
        List<FaultyResource> subjects = new ArrayList<>(List.of(new FaultyResource("shop", "payments")));
        IntStream.range(0, 1000).forEach(i -> subjects.add(new FaultyResource("flood", "lock-" + i)));
        FaultGauge gauge = new FaultGauge(registry, "fault", "", "lock", subjects::stream);

        gauge.refresh();
        assertThat(registry.getMeters()).hasSize(21);

        IntStream.range(0, 1000).forEach(i -> subjects.add(new FaultyResource("team-" + i, "lock")));
        gauge.refresh();
        assertThat(registry.getMeters()).hasSize(500);

        subjects.clear();
        gauge.refresh();
        assertThat(registry.getMeters()).isEmpty();
    }
}
