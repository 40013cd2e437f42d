package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IstioCompatibilityTest {
    private static final Scenario PLAIN = new Scenario(Scenario.FOLDERS.resolve("deployment-pod"));
    private static final Scenario STOP = new Scenario(Scenario.FOLDERS.resolve("stop-on-loss"));

    @ParameterizedTest
    @CsvSource({
        "team, shop, true, false",
        "holdfast.dev/start, Immediately, '', false",
        "sidecar.istio.io/rewriteAppHTTPProbers, false, '', false",
        "sidecar.istio.io/nativeSidecar, false, false, true"
    })
    void aPodThatNeedsTheProxyFirstAsksForANativeOne(String annotation, String value, String expected, boolean warns) {
        JsonNode pod = PLAIN.pod();
        pod.withObject("/metadata/annotations").put(annotation, value);

        JsonNode response = PLAIN.review(pod);

        assertThat(AdmissionReviews.patched(pod, response)
                        .at("/metadata/annotations/sidecar.istio.io~1nativeSidecar")
                        .asText())
                .isEqualTo(expected);
        assertThat(response.path("warnings").toString().contains("never starts"))
                .isEqualTo(warns);
    }

    @Test
    void stopAcceptsItsOwnProbeAsIstioRedirectsItAndNoOther() {
        JsonNode pod = STOP.mutatedPod();
        String name = pod.at("/spec/containers/0/name").asText();
        pod.withObject("/spec/containers/0/livenessProbe/httpGet")
                .put("path", "/app-health/" + name + "/livez")
                .put("port", 15_020);
        assertThat(STOP.review(pod).path("allowed").asBoolean()).isTrue();

        pod.withObject("/spec/containers/0/livenessProbe").put("periodSeconds", 10);

        assertThat(STOP.review(pod).at("/status/message").asText()).contains("has a livenessProbe");
    }
}
