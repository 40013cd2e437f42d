package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The scenario stop-on-loss shows the whole pod. */
class WaitContainerTest {
    private static final Scenario WHEN_HELD = new Scenario(Scenario.FOLDERS.resolve("stop-on-loss"));

    private static List<String> initContainers(JsonNode pod) {
        return pod.at("/spec/initContainers")
                .valueStream()
                .map(container -> container.path("name").asText())
                .toList();
    }

    private static JsonNode reviewWithoutIt(JsonNode pod) {
        InjectionSettings usual = Scenario.SETTINGS;
        var settings = new InjectionSettings(
                "sidecar:older",
                "Always",
                "",
                usual.sidecarResources(),
                usual.enabledNamespaces(),
                true,
                true,
                usual.autoCpu(),
                false,
                List.of());
        var handler = new AdmissionHandler(settings, WHEN_HELD.locks(), (_, _) -> {});
        return AdmissionReviews.response(
                handler.handle(AdmissionReviews.bytes(AdmissionReviews.of(pod, Scenario.NAMESPACE)))
                        .body());
    }

    @Test
    void aPodAndItsCopyMayLackItOnlyWhileItIsSwitchedOff() {
        JsonNode pod = AdmissionReviews.patched(WHEN_HELD.pod(), reviewWithoutIt(WHEN_HELD.pod()));

        assertThat(initContainers(pod)).containsExactly("holdfast");
        assertThat(pod.toString()).doesNotContain("may-start");
        assertThat(reviewWithoutIt(pod).at("/auditAnnotations/decision").asText())
                .isEqualTo("skip already-injected");
        assertThat(WHEN_HELD.review(pod).at("/status/message").asText())
                .contains("without the init container \"holdfast-wait\"", "holdfast-run nightly -- COMMAND");
    }

    @Test
    void aCopyOfABlockedPodWithoutItsSidecarGetsANewOneAndMayStart() {
        JsonNode copy = WHEN_HELD.mutatedPod();
        ((ArrayNode) copy.at("/spec/initContainers")).remove(0);
        ((ObjectNode) copy.at("/spec/containers/0")).remove("livenessProbe"); // It has the former port.
        copy.withObject("/metadata/annotations")
                .put("holdfast.dev/may-start", "")
                .put("holdfast.dev/sidecar-health-port", "9000");

        JsonNode pod = AdmissionReviews.patched(copy, WHEN_HELD.review(copy));

        assertThat(initContainers(pod)).containsExactly("holdfast", "holdfast-wait");
        assertThat(pod.at("/spec/initContainers/1/env/0/value").asText()).isEqualTo("9000");
        assertThat(pod.at("/metadata/annotations/holdfast.dev~1may-start").asText())
                .isEqualTo("true");
    }

    @Test
    void aContainerOfALaterWebhookCanBeBlockedToo() {
        JsonNode later = WHEN_HELD.mutatedPod();
        ObjectNode added = ((ArrayNode) later.at("/spec/containers")).insertObject(0);
        added.put("name", "agent").put("image", "agent");

        JsonNode agent =
                AdmissionReviews.patched(later, WHEN_HELD.review(later)).at("/spec/containers/0");

        assertThat(agent.at("/env/0/name").asText()).isEqualTo("HOLDFAST_MAY_START");
        assertThat(agent.at("/volumeMounts/0/subPathExpr").asText()).isEqualTo("$(HOLDFAST_MAY_START)");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{} | 48Mi | {} | 0",
                "{requests: {memory: 16Mi}} | 48Mi | {} | 16Mi",
                "{requests: {memory: 1Gi}} | 48Mi | {} | 48Mi",
                "{limits: {memory: 16Mi}} | 160Mi | {} | 160Mi",
                "{requests: {memory: 16Mi}} | 80Mi | {maxLimitRequestRatio: {memory: 4}} | 40Mi",
                "{requests: {memory: 16Mi}} | 48Mi | {min: {memory: 20Mi}} | 20Mi",
            })
    void itRequestsNoMoreThanTheApplicationUnlessARuleDemandsIt(
            String application, String sidecar, String range, String expected) {
        LimitRange limits =
                Serialization.unmarshal("metadata: {name: usual}\nspec: {limits: [" + range + "]}", LimitRange.class);
        limits.getSpec().getLimits().getFirst().setType("Container");

        ResourceRequirements chosen = SidecarResources.forWaitContainer(
                Serialization.unmarshal("containers: [{resources: " + application + "}]", PodSpec.class),
                Serialization.unmarshal(
                        "requests: {memory: " + sidecar + "}\nlimits: {memory: 160Mi}", ResourceRequirements.class),
                List.of(limits));

        assertThat(chosen.getRequests().get("memory")).hasToString(expected);
        assertThat(chosen.getLimits().get("memory")).hasToString("160Mi");
    }
}
