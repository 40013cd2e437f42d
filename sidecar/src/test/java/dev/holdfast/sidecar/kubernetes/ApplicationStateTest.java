package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads the state of the application from the container states that a kubelet writes. */
class ApplicationStateTest {

    private static final String RUNNING = "{\"running\":{\"startedAt\":\"2026-12-17T08:00:00Z\"}}";
    private static final String TERMINATED = "{\"terminated\":{\"exitCode\":0}}";

    private static String waiting(String reason) {
        return "{\"waiting\":{\"reason\":\"" + reason + "\"}}";
    }

    private static JsonObject pod(String... states) {
        JsonArray containers = new JsonArray();
        for (String state : states) {
            containers.add(new JsonObject().put("state", new JsonObject(state)));
        }
        return new JsonObject()
                .put("metadata", new JsonObject())
                .put("status", new JsonObject().put("containerStatuses", containers));
    }

    private static ApplicationState of(JsonObject pod) {
        return ApplicationState.of(pod, Optional.empty());
    }

    /** The kubelet stops the sidecar after the application, or kills both when the grace period ends. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "2026-12-17T08:00:30Z | Thu, 17 Dec 2026 08:00:02 GMT | true",
                "2026-12-17T08:00:30Z | Thu, 17 Dec 2026 08:00:29 GMT | false",
                "2026-12-17T08:00:30Z | Thu, 17 Dec 2026 08:00:30 GMT | false",
                "2026-12-17T08:00:30Z | Thu, 17 Dec 2026 08:01:00 GMT | false",
                "2026-12-17T08:00:30Z | yesterday | false",
            })
    void applicationHasEndedBeforeTheGracePeriodIsOver(String deletion, String date, boolean hasEnded) {
        JsonObject pod = pod(RUNNING);
        pod.getJsonObject("metadata").put("deletionTimestamp", deletion);

        assertThat(ApplicationState.of(pod, Optional.of(date)).hasStoppedForGood())
                .isEqualTo(hasEnded);
    }

    @Test
    void applicationStillRunsIfOnlyTheSidecarRestarts() {
        assertThat(ApplicationState.of(pod(RUNNING, TERMINATED), Optional.of("Thu, 17 Dec 2026 08:00:02 GMT")))
                .isEqualTo(new ApplicationState(false, false, false));
    }

    @Test
    void containersOfAFinishedJobHaveEnded() {
        assertThat(of(pod(TERMINATED, TERMINATED)).hasStoppedForGood()).isTrue();
    }

    @Test
    void containersThatCrashOrCannotStartAreDown() {
        assertThat(of(pod(waiting("CrashLoopBackOff"), TERMINATED))).isEqualTo(new ApplicationState(false, true, true));
        assertThat(of(pod(waiting("ImagePullBackOff"))).isDown()).isTrue();
        assertThat(of(pod(waiting("CrashLoopBackOff"), RUNNING)).isDown()).isFalse();
    }

    /** With {@code start: WhenHeld}, these containers wait for this sidecar. */
    @Test
    void containersThatHaveNotStartedAreNotDown() {
        assertThat(of(pod(waiting("PodInitializing"), waiting("ContainerCreating")))
                        .isDown())
                .isFalse();
        assertThat(of(new JsonObject()).isDown()).isFalse();
    }
}
