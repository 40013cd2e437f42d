package dev.holdfast.operator.lock.pods;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LockHoldersTest {

    private static final String SINCE = "2026-01-01T12:00:00Z";

    @Test
    void thePodWithTheGreatestTokenHolds() {
        LockHolders lockHolders =
                LockHolders.of("payments", List.of(holding("a", 7, SINCE, null), holding("b", 9, SINCE, null)));

        assertThat(lockHolders.leases().getFirst().token()).isEqualTo(9);
        assertThat(lockHolders.staleClaimants())
                .singleElement()
                .satisfies(pod -> assertThat(pod.getMetadata().getName()).isEqualTo("a"));
    }

    /** Tokens of two slots cannot be compared. */
    @Test
    void eachSlotHasItsOwnHolder() {
        Pod first = holding("a", 9, SINCE, null);
        Pod second = annotated(holding("b", 7, SINCE, null), "7 1");
        Pod superseded = annotated(holding("c", 6, SINCE, null), "6 1");

        LockHolders lockHolders = LockHolders.of("payments", List.of(superseded, second, first));

        assertThat(lockHolders.holderPods()).containsExactly(first, second);
        assertThat(lockHolders.staleClaimants()).containsExactly(superseded);
    }

    private static Pod annotated(Pod pod, String token) {
        return pod.edit()
                .editMetadata()
                .addToAnnotations("fencing-token.holdfast.dev/payments", token)
                .endMetadata()
                .build();
    }

    @Test
    void aSidecarThatHasEndedHoldsNothing() {
        Pod ended = holding("a", 7, SINCE, "2026-01-01T12:00:05Z");

        assertThat(LockHolders.of("payments", List.of(ended)).leases()).isEmpty();
    }

    /** The API server does not require the time of a condition. */
    @Test
    void aConditionWithoutATimeIsValid() {
        Pod untimed = holding("a", 7, null, "2026-01-01T12:00:05Z");

        assertThat(LockHolders.of("payments", List.of(untimed))
                        .leases()
                        .getFirst()
                        .token())
                .isEqualTo(7);
    }

    @Test
    void aTokenThatIsNoNumberIsZero() {
        Pod annotated = annotated(holding("a", 7, SINCE, null), "many");

        assertThat(LockHolders.of("payments", List.of(annotated))
                        .leases()
                        .getFirst()
                        .token())
                .isZero();
    }

    /** A tool may remove the annotation, or revert it. */
    @ParameterizedTest
    @CsvSource({
        "'', holds payments with fencing token 9, 9, 0",
        "'', holds payments in slot 3 with fencing token 9, 9, 3",
        "7 1, holds payments in slot 3 with fencing token 9, 9, 3",
        "9 3, holds payments, 9, 3",
        "'', holds payments with fencing token 99999999999999999, 0, 0"
    })
    void theTokenIsAlsoInTheMessage(String annotation, String message, long token, int slot) {
        Pod pod = annotated(holding("a", 1, SINCE, null), annotation)
                .edit()
                .editStatus()
                .editFirstCondition()
                .withMessage(message)
                .endCondition()
                .endStatus()
                .build();

        assertThat(LockHolders.of("payments", List.of(pod)).leases())
                .singleElement()
                .satisfies(heldLease -> {
                    assertThat(heldLease.token()).isEqualTo(token);
                    assertThat(heldLease.slot()).isEqualTo(slot);
                });
    }

    /** A user may change the annotation after the webhook has checked it. */
    @Test
    void aPodIsInNoMoreLocksThanTheWebhookAllows() {
        String names = IntStream.range(0, 60_000).mapToObj(i -> "lock-" + i).collect(Collectors.joining(","));
        Pod pod = new PodBuilder()
                .withNewMetadata()
                .addToAnnotations("holdfast.dev/locks", names)
                .endMetadata()
                .build();

        assertThat(PodReports.locksOf(pod)).hasSize(64).contains("lock-0", "lock-63");
    }

    @Test
    void aPodThatRunsWithoutSidecarIsNamed() {
        Pod crashed = holding("a", 1, SINCE, SINCE);
        Pod without = holding("b", 1, SINCE, null)
                .edit()
                .withNewStatus()
                .withPhase("Running")
                .endStatus()
                .build();
        Pod pending =
                without.edit().editStatus().withPhase("Pending").endStatus().build();

        assertThat(LockHolders.of("payments", List.of(crashed, without)).noCandidatesAdvice())
                .startsWith("pod b has no sidecar");
        assertThat(LockHolders.of("payments", List.of(crashed, pending)).noCandidatesAdvice())
                .startsWith("label pods");
    }

    private static Pod holding(String name, long token, @Nullable String since, @Nullable String ended) {
        var status = new PodBuilder()
                .withNewMetadata()
                .withName(name)
                .addToAnnotations("fencing-token.holdfast.dev/payments", Long.toString(token))
                .endMetadata()
                .withNewSpec()
                .endSpec()
                .withNewStatus()
                .withPhase("Running")
                .addNewCondition()
                .withType("holdfast.dev/payments")
                .withStatus("True")
                .withLastTransitionTime(since)
                .endCondition();
        if (ended != null) {
            status.addNewInitContainerStatus()
                    .withName("holdfast")
                    .withNewState()
                    .withNewTerminated()
                    .withFinishedAt(ended)
                    .endTerminated()
                    .endState()
                    .endInitContainerStatus();
        }
        return status.endStatus().build();
    }
}
