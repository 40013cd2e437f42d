package dev.holdfast.operator.lock.handover;

import static dev.holdfast.contract.ConditionMessage.Flag.ASKING;
import static dev.holdfast.contract.ConditionMessage.Flag.FAILING;
import static dev.holdfast.contract.ConditionMessage.Flag.HAND_OVER_TIMEOUT;
import static dev.holdfast.contract.ConditionMessage.Flag.NEVER_ASKED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Today's operator reads the flags and annotations that decide a hand-over, as a released version wrote them. */
class ReleasedHandOversTest {

    private static final long UNREADY_TOKEN = 1799076731661622L;

    private final Released version = Released.version("822b3278");
    private final Pod unreadyHolder = version.object(Pod.class, "web-1");

    @Test
    void flagsSayWhichPodsCanWork() {
        assertThat(flags("holder")).containsExactlyInAnyOrder(ASKING, HAND_OVER_TIMEOUT);
        assertThat(flags("idle")).containsExactlyInAnyOrder(NEVER_ASKED, HAND_OVER_TIMEOUT);
        assertThat(flags("failing")).containsExactlyInAnyOrder(FAILING, NEVER_ASKED, HAND_OVER_TIMEOUT);
    }

    @Test
    void requestToAnUnreadyHolderKeepsItsCauseAndItsAuthor() {
        ResignRequest request =
                HandoverCause.lastResignRequest("web", unreadyHolder).orElseThrow();

        assertThat(request).isEqualTo(new ResignRequest(UNREADY_TOKEN, "web-2"));
        assertThat(HandoverCause.recordedCause("web", unreadyHolder, UNREADY_TOKEN))
                .hasValue(HandoverCause.UNREADY);
        assertThat(PlannedHandover.isFromOperator("web", unreadyHolder, request))
                .isTrue();
    }

    @Test
    void failureOfAnUnreadyHolderStillCounts() {
        assertThat(PodFailure.of("web", unreadyHolder))
                .hasValue(new PodFailure(UNREADY_TOKEN, 1, Instant.parse("2027-01-04T15:33:30Z"), false));
    }

    private Set<Flag> flags(String pod) {
        return PodReports.conditionMessage("payments", version.object(Pod.class, pod))
                .flags();
    }
}
