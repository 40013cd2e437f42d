package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;

/** The three nodes of a RedisNodeSet. */
record RedisPods(Kube kube, String set) {

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(4);

    List<Pod> pods() {
        return kube.pods("holdfast.dev/node-set", set);
    }

    JsonNode status() {
        return kube.resource("holdfast.dev/v1alpha1", "RedisNodeSet", set).path("status");
    }

    void awaitVotes(int count) {
        await(count + " votes of " + set)
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(this::status, status -> status.path("voting").asInt() == count);
    }

    /** Waits until all nodes vote, and run the template that the operator wants. */
    void awaitHealthy() {
        await("all nodes of " + set)
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> {
                    assertThat(pods())
                            .filteredOn(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                            .extracting(pod -> Payments.condition(pod, "Ready"))
                            .containsExactly("True", "True", "True");
                    JsonNode status = status();
                    assertThat(status.path("voting").asInt()).as("%s", status).isEqualTo(3);
                    assertThat(status.path("conditions").findValuesAsText("reason"))
                            .as("%s", status)
                            .contains("Ready", "AllReplaced");
                });
    }
}
