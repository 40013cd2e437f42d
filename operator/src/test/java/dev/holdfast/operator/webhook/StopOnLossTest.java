package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Changes the pod of the scenario {@code stop-on-loss}, which has one container and a grace period of 5 s. */
class StopOnLossTest {

    private static final String LONG_LEASE = "leaseDuration: 10m";

    private final JsonNode pod = new Scenario(Scenario.FOLDERS.resolve("stop-on-loss")).pod();

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            /metadata/annotations | holdfast.dev/on-lost: stop           | is "stop", but its only value is Stop; set it to Stop
            /metadata/annotations | holdfast.dev/on-lost: Continue       | is Continue, which is no longer supported
            /metadata/annotations | holdfast.dev/start: Always           | also set holdfast.dev/start: WhenHeld
            /spec                 | restartPolicy: OnFailure             | set restartPolicy: Never
            /spec                 | restartPolicy: Always                | set restartPolicy: Never
            /spec                 | initContainers: [{name: migrate}]    | no probe can end the init container "migrate"
            /spec/containers/0    | livenessProbe: {grpc: {port: 80}}    | container "work" has a livenessProbe
            /spec/containers/0    | startupProbe: {grpc: {port: 80}}     | container "work" has a startupProbe
            /spec/containers/0    | lifecycle: {postStart: {sleep: {}}}  | container "work" has a postStart hook
            /spec/containers/0    | restartPolicy: OnFailure             | container "work" has its own restartPolicy
            /spec/containers/0    | restartPolicyRules: [{action: Restart}] | container "work" has its own restartPolicy
            /spec | terminationGracePeriodSeconds: 9223372036854775807   | lower the pod's terminationGracePeriodSeconds
            """)
    void aPodIsRefusedIfTheKubeletWouldNotEndItsWork(String path, String fields, String reason) {
        assertThat(refusal(with(pod, path, fields), LONG_LEASE)).contains(reason);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            /spec              | terminationGracePeriodSeconds: 5                        | 15
            /spec              | terminationGracePeriodSeconds: 0                        | 12
            /spec              | terminationGracePeriodSeconds: 30                       | 40
            /spec              | containers: [{name: a}, {name: b}]                      | 21
            /spec              | initContainers: [{name: proxy, restartPolicy: Always}]  | 15
            /spec/containers/0 | lifecycle: {preStop: {sleep: {seconds: 60}}}            | 17
            """)
    void theLeaseMustLastTwiceAsLongAsTheKubeletNeeds(String path, String fields, int seconds) {
        JsonNode changed = with(pod, path, fields);

        assertThat(timeOf(injected(changed, "leaseDuration: " + 2 * seconds + "s")))
                .isEqualTo(seconds + "s");
        assertThat(refusal(changed, "leaseDuration: " + (2 * seconds - 1) + "s"))
                .contains("set its leaseDuration to at least " + 2 * seconds + "s");
        assertThat(refusal(changed, LONG_LEASE + ", maxHold: " + (2 * seconds - 1) + "s"))
                .contains("set its maxHold to at least " + 2 * seconds + "s");
    }

    @Test
    void theRefusalOfTheDefaultsNamesBothRemedies() {
        pod.withObject("/spec").remove("terminationGracePeriodSeconds");

        assertThat(refusal(pod, ""))
                .contains("to at least 80s, or lower the pod's terminationGracePeriodSeconds from 30"
                        + " (with 2, 24s is enough)");
    }

    @Test
    void continueIsRefusedAlsoWithoutWhenHeld() {
        JsonNode always = with(pod, "/metadata/annotations", "holdfast.dev/start: Always");

        assertThat(refusal(with(always, "/metadata/annotations", "holdfast.dev/on-lost: Continue"), ""))
                .contains("no longer supported", "; remove it");
    }

    @Test
    void aContainerOfALaterWebhookGetsTheProbeAndLengthensTheTime() {
        JsonNode first = injected(pod, LONG_LEASE);
        ((ArrayNode) first.at("/spec/containers")).addObject().put("name", "later");
        ((ArrayNode) first.at("/spec/initContainers")).insertObject(0).put("name", "before-the-lock");

        JsonNode second = injected(first, LONG_LEASE);

        assertThat(second.at("/spec/containers/1/livenessProbe/httpGet/path").asText())
                .isEqualTo("/heldz");
        assertThat(timeOf(second)).isEqualTo("21s");
    }

    @Test
    void aCopyCannotGetTheOptionWithoutANewSidecar() {
        JsonNode always = with(pod, "/metadata/annotations", "holdfast.dev/start: Always");
        always.withObject("/metadata/annotations").remove("holdfast.dev/on-lost");
        JsonNode plain = injected(always, "");
        assertThat(plain.toString()).doesNotContain("/heldz", "HOLDFAST_STOP_WITHIN");

        String annotations = "{holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}";
        assertThat(refusal(with(plain, "/metadata/annotations", annotations), LONG_LEASE))
                .contains("remove the init container \"holdfast\"");
    }

    private static JsonNode with(JsonNode pod, String path, String fields) {
        JsonNode changed = pod.deepCopy();
        ObjectNode values = AdmissionReviews.JSON.valueToTree(
                new KubernetesSerialization().unmarshal("---\n" + fields, Object.class));
        ((ObjectNode) changed.at(path)).setAll(values);
        return changed;
    }

    private static String timeOf(JsonNode pod) {
        return pod.at("/spec/initContainers").findParents("value").stream()
                .filter(variable -> variable.path("name").asText().equals("HOLDFAST_STOP_WITHIN"))
                .map(variable -> variable.path("value").asText())
                .findAny()
                .orElseThrow();
    }

    private static JsonNode injected(JsonNode pod, String lock) {
        JsonNode response = review(pod, lock);
        assertThat(response.path("allowed").asBoolean()).as("%s", response).isTrue();
        return AdmissionReviews.patched(pod, response);
    }

    private static String refusal(JsonNode pod, String lock) {
        JsonNode response = review(pod, lock);
        assertThat(response.at("/auditAnnotations/decision").asText()).isEqualTo("deny bad-on-lost");
        String message = Objects.requireNonNull(response.at("/status/message").asText());
        assertThat(message).contains("holdfast-run nightly -- COMMAND");
        return message;
    }

    private static JsonNode review(JsonNode pod, String lock) {
        YamlLockLookup locks =
                YamlLockLookup.parse("kind: DistributedLock\nmetadata: {name: nightly}\nspec: {" + lock + "}");
        return AdmissionReviews.response(new AdmissionHandler(Scenario.SETTINGS, locks, (_, _) -> {})
                .handle(AdmissionReviews.bytes(AdmissionReviews.of(pod, Scenario.NAMESPACE)))
                .body());
    }
}
