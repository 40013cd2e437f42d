package dev.holdfast.operator.lock.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.ConditionBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The field {@code status.degradedPods}. */
class DegradedPodsTest {

    @Test
    void fieldNamesThePodsWhateverTheMessageSays() {
        DistributedLock lock = new DistributedLock();
        lock.setStatus(status("PodNotReporting", "a", "b"));
        assertThat(DegradedCondition.podsThatStatusListsAsNotReporting(lock)).containsExactlyInAnyOrder("a", "b");

        lock.setStatus(status("ReadinessGateMissing", "a", "b"));
        assertThat(DegradedCondition.podsThatStatusListsAsNotReporting(lock)).isEmpty();
    }

    @Test
    void faultOfAHolderNamesItInTheFieldAndInTheWordsThatThePluginKnows() {
        Pod holder =
                new PodBuilder().withNewMetadata().withName("a").endMetadata().build();

        assertThat(DegradedCondition.forProblemOfHolder("HolderIdle", holder, "it is idle"))
                .isEqualTo(new DegradedCondition("HolderIdle", "pod a holds the lock, but it is idle", List.of("a")));
    }

    @Test
    void fieldFitsTheDefinition() {
        List<String> names = IntStream.range(0, 1000).mapToObj(i -> "pod-" + i).toList();

        assertThat(new DegradedCondition("PodNotReporting", "", names).affectedPods())
                .isEqualTo(names.subList(0, DistributedLockStatus.MAX_DEGRADED_PODS));
    }

    private static DistributedLockStatus status(String reason, String... pods) {
        Condition degraded = new ConditionBuilder()
                .withType("Degraded")
                .withStatus("True")
                .withReason(reason)
                .withMessage("other words")
                .build();
        return new DistributedLockStatus(
                List.of(degraded), null, null, null, 0, 0, 1, null, null, null, null, null, null, List.of(pods), null);
    }
}
