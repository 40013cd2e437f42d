package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.PodReadinessGate;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnreachablePodsTest {

    private static final Instant NOW = Instant.parse("2026-01-01T01:00:00Z");

    private final AtomicLong clock = new AtomicLong();
    private final List<Duration> marks = new ArrayList<>();
    private final Set<String> marked = new HashSet<>();
    private final UnreachablePods unreachable = new UnreachablePods(clock::get, "lost"::equals);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            holds                       | true  | false | false
            holds unready               | true  | false | false
            holds noKubelet             | false | true  | true
            waits noKubelet             | false | true  | false
            waits terminates            | true  | false | false
            waits overdue               | true  | true  | false
            waits silent                | true  | true  | true
            waits silent                | false | false | false
            waits superseded            | false | true  | false
            waits superseded new        | false | false | true
            holds gateClosed            | true  | false | false
            holds gateClosed onLost     | true  | true  | true
            holds gateClosed onLost new | true  | false | false
            """)
    void marksAPodOnlyOnEvidence(String traits, boolean isExposed, boolean isMarked, boolean isRepeatedSoon) {
        assertThat(update(traits, isExposed).isPresent()).isEqualTo(isRepeatedSoon);
        assertThat(marks).isEqualTo(isMarked ? List.of(UnreachablePods.MARK_LIFETIME) : List.of());
    }

    @Test
    void repeatsAMarkRarelyAndRemovesItOnce() {
        Duration again = update("holds noKubelet", false).orElseThrow();
        update("holds noKubelet", false);
        assertThat(marks).hasSize(1);

        clock.addAndGet(again.toNanos());
        update("holds noKubelet", false);
        update("waits", false);
        clock.addAndGet(again.toNanos());
        update("waits", false);

        assertThat(marks).containsExactly(UnreachablePods.MARK_LIFETIME, UnreachablePods.MARK_LIFETIME, Duration.ZERO);
    }

    @Test
    void standbysLookNoBetterThanTheHolderWhileAllKubernetesNodesAreLostOrReturning() {
        update("holds noKubelet onLost, waits gateClosed onLost, waits onLost", true);
        assertThat(marked).containsExactlyInAnyOrder("pay-0", "pay-1", "pay-2");

        clock.addAndGet(Duration.ofSeconds(30).toNanos());
        update("holds noKubelet onLost, waits gateClosed, waits onLost", true);
        assertThat(marked).containsExactlyInAnyOrder("pay-0", "pay-1", "pay-2");

        clock.addAndGet(Duration.ofSeconds(10).toNanos());
        update("holds noKubelet onLost, waits gateClosed, waits onLost", true);
        assertThat(marked).containsExactlyInAnyOrder("pay-0", "pay-2");
    }

    /** Commas separate the pods. */
    private Optional<Duration> update(String traits, boolean isExposed) {
        String[] each = traits.split(", ", -1);
        DistributedLock lock = Serialization.unmarshal(
                "metadata: {uid: '1'}\nspec: {exposure: {readinessGate: '%s'}}".formatted(isExposed ? "Holder" : "Off"),
                DistributedLock.class);
        LockHolders pods = LockHolders.of(
                        "pay",
                        IntStream.range(0, each.length)
                                .mapToObj(i -> pod(i, each[i]))
                                .toList())
                .contradictedBy(_ -> false, traits.contains("silent") ? Set.of("pay-0") : Set.of());
        return unreachable.update(lock, pods, NOW, (pod, stays) -> {
            marks.add(stays);
            marked.remove(pod);
            if (stays.isPositive()) {
                marked.add(pod);
            }
        });
    }

    private static Pod pod(int number, String traits) {
        Pod pod = Serialization.unmarshal("""
                metadata:
                  name: pay-%d
                  annotations: {holdfast.dev/locks: pay, fencing-token.holdfast.dev/pay: "7"}
                spec: {nodeName: healthy}
                status:
                  initContainerStatuses: [{name: holdfast, state: {running: {startedAt: "2026-01-01T00:00:00Z"}}}]
                  conditions:
                    - {type: holdfast.dev/pay, status: "False", reason: Campaigning, lastTransitionTime: "2026-01-01T00:59:40Z"}
                    - {type: Ready, status: "True"}
                """.formatted(number), Pod.class);
        PodCondition report = pod.getStatus().getConditions().get(0);
        PodCondition ready = pod.getStatus().getConditions().get(1);
        for (String trait : traits.split(" ", -1)) {
            switch (trait) {
                case "waits", "silent" -> {}
                case "holds" -> {
                    report.setStatus("True");
                    report.setReason("Held");
                }
                case "new" -> report.setLastTransitionTime(NOW.minusSeconds(10).toString());
                case "superseded" -> report.setReason("Superseded");
                case "noKubelet" -> ready.setStatus("False");
                case "unready" -> {
                    ready.setStatus("False");
                    ready.setReason("ContainersNotReady");
                }
                case "gateClosed" -> {
                    ready.setStatus("False");
                    ready.setReason("ReadinessGatesNotReady");
                    pod.getSpec().getReadinessGates().add(new PodReadinessGate("holdfast.dev/pay"));
                }
                case "onLost" -> pod.getSpec().setNodeName("lost");
                case "terminates" ->
                    pod.getMetadata().setDeletionTimestamp(NOW.minusSeconds(29).toString());
                case "overdue" ->
                    pod.getMetadata().setDeletionTimestamp(NOW.minusSeconds(31).toString());
                default -> throw new IllegalArgumentException(trait);
            }
        }
        return pod;
    }
}
