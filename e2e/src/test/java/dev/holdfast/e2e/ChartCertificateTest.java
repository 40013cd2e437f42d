package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the sources of the webhook's certificate that the chart offers. Needs no cluster. */
class ChartCertificateTest {

    private static final String OWN = "holdfast-system";
    private static final String SOURCE = "webhook.certificate.source";
    private static final String ISSUER = "webhook.certificate.certManager.issuerRef.";
    private static final String SECRET = "webhook.certificate.secret.";
    /** The chart does not parse this, so it need not be a real certificate. */
    private static final String CA = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";

    private static final Map<String, String> GIVEN =
            Map.of(SOURCE, "Secret", SECRET + "name", "mine", SECRET + "caBundle", CA);

    @Test
    void operatorCreatesTheCertificateByDefault() {
        var pod = RenderedChart.chart()
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec");

        assertThat(RenderedChart.chart().names("Certificate")).isEmpty();
        assertThat(pod.at("/volumes").findValuesAsText("name")).isEmpty();
        assertThat(pod.at("/containers/0/env").findValuesAsText("name")).doesNotContain("HOLDFAST_WEBHOOK_CERTIFICATE");
    }

    @Test
    void certManagerCreatesACaAndACertificate() {
        var manifests = RenderedChart.chart(SOURCE, "CertManager");
        var authority = manifests.manifest("Certificate", "holdfast-webhook-ca").at("/spec");
        var leaf = manifests.manifest("Certificate", "holdfast-webhook").at("/spec");

        assertThat(manifests.names("Issuer")).containsExactlyInAnyOrder("holdfast-webhook-root", "holdfast-webhook-ca");
        assertThat(manifests
                        .manifest("Issuer", "holdfast-webhook-root")
                        .at("/spec")
                        .toString())
                .isEqualTo("{\"selfSigned\":{}}");
        assertThat(authority.at("/isCA").asBoolean()).isTrue();
        assertThat(authority.at("/issuerRef/name").asText()).isEqualTo("holdfast-webhook-root");
        // With a new key, replicas would serve a certificate that the API server no longer trusts, for a minute or two.
        assertThat(authority.at("/privateKey/rotationPolicy").asText()).isEqualTo("Never");
        assertThat(manifests.manifest("Issuer", "holdfast-webhook-ca").at("/spec/ca/secretName"))
                .isEqualTo(authority.at("/secretName"));
        assertThat(leaf.at("/issuerRef").toString())
                .isEqualTo("{\"group\":\"cert-manager.io\",\"kind\":\"Issuer\",\"name\":\"holdfast-webhook-ca\"}");
        assertThat(leaf.at("/dnsNames/0").asText()).isEqualTo("holdfast-webhook." + OWN + ".svc");
        assertThat(leaf.at("/usages").toString()).isEqualTo("[\"digital signature\",\"server auth\"]");
        assertThat(leaf.at("/duration").asText()).isEqualTo("720h");
    }

    @Test
    void namedIssuerSignsTheCertificate() {
        var manifests = RenderedChart.chart(
                SOURCE,
                "CertManager",
                ISSUER + "name",
                "corporate",
                ISSUER + "kind",
                "ClusterIssuer",
                "webhook.certificate.certManager.duration",
                "24h");

        assertThat(manifests.names("Issuer")).isEmpty();
        assertThat(manifests.names("Certificate")).containsExactly("holdfast-webhook");
        var leaf = manifests.manifest("Certificate", "holdfast-webhook").at("/spec");
        assertThat(leaf.at("/issuerRef").toString())
                .isEqualTo("{\"group\":\"cert-manager.io\",\"kind\":\"ClusterIssuer\",\"name\":\"corporate\"}");
        assertThat(leaf.at("/duration").asText()).isEqualTo("24h");
    }

    static Stream<Arguments> sourcesWithoutTheOperator() {
        return Stream.of(
                Arguments.of("holdfast-webhook-tls", Map.of(SOURCE, "CertManager")), Arguments.of("mine", GIVEN));
    }

    /** An operator that creates no certificate must not have the permissions for it. */
    @ParameterizedTest
    @MethodSource("sourcesWithoutTheOperator")
    void mountsAGivenCertificateWithoutPermissionsToCreateOne(String secret, Map<String, String> values) {
        var manifests = RenderedChart.chart(values);
        var pod = manifests.manifest("Deployment", "holdfast-operator").at("/spec/template/spec");
        var variable = named("HOLDFAST_WEBHOOK_CERTIFICATE", pod.at("/containers/0/env"));
        var mount = named("webhook-certificate", pod.at("/containers/0/volumeMounts"));
        var volume = named("webhook-certificate", pod.at("/volumes")).at("/secret");

        assertThat(variable.at("/value")).isEqualTo(mount.at("/mountPath"));
        assertThat(mount.at("/readOnly").asBoolean()).isTrue();
        assertThat(volume.at("/secretName").asText()).isEqualTo(secret);
        assertThat(volume.at("/optional").asBoolean()).isTrue();
        // All users must be able to read the files, because the operator may run as any user.
        assertThat(volume.at("/defaultMode").asInt(0644) & 0004).isNotZero();
        assertThat(volume.at("/items").findValuesAsText("key")).containsExactly("tls.crt", "tls.key");
        assertThat(manifests.names("ClusterRole"))
                .containsExactlyInAnyOrder(
                        "holdfast-operator",
                        "holdfast-operator-machines",
                        "holdfast-operator-namespaces",
                        "holdfast-operator-webhook",
                        "holdfast-sidecar",
                        "holdfast-view");
        assertThat(manifests
                        .manifest("ClusterRole", "holdfast-operator-webhook")
                        .has("rules"))
                .isFalse();
        assertThat(manifests.names("ClusterRoleBinding"))
                .containsExactlyInAnyOrder(
                        "holdfast-operator", "holdfast-operator-machines", "holdfast-operator-namespaces");
        assertThat(manifests
                        .manifest("Role", "holdfast-operator-own")
                        .at("/rules")
                        .findValues("resources"))
                .extracting(resources -> resources.path(0).asText())
                .containsExactly("leases", "redisnodesets", "redisnodesets");
    }

    @Test
    void webhookConfigurationGetsTheCaFromItsSource() {
        var own = configuration(Map.of());
        var certManager = configuration(Map.of(SOURCE, "CertManager"));
        var given = configuration(GIVEN);
        String injectFrom = "/metadata/annotations/cert-manager.io~1inject-ca-from";
        String bundle = "/webhooks/0/clientConfig/caBundle";

        assertThat(certManager.at(injectFrom).asText()).isEqualTo(OWN + "/holdfast-webhook");
        assertThat(own.at(injectFrom).isMissingNode()).isTrue();
        assertThat(given.at(injectFrom).isMissingNode()).isTrue();
        assertThat(own.at(bundle).isMissingNode()).isTrue();
        assertThat(certManager.at(bundle).isMissingNode()).isTrue();
        assertThat(new String(Base64.getDecoder().decode(given.at(bundle).asText()), StandardCharsets.US_ASCII))
                .isEqualTo(CA);
    }

    @Test
    void chartAcceptsTheValuesInTheInstallPage(@TempDir Path directory) throws IOException {
        var blocks = Pattern.compile("(?s)```yaml\\n(webhook:.*?)```")
                .matcher(Files.readString(Project.ROOT.resolve("docs/install.md")))
                .results()
                .toList();

        assertThat(blocks).hasSize(3);
        for (var block : blocks) {
            var values = Files.writeString(directory.resolve("values.yaml"), block.group(1));
            assertThat(RenderedChart.chart(values)
                            .manifest("Deployment", "holdfast-operator")
                            .toString())
                    .contains("HOLDFAST_WEBHOOK_CERTIFICATE");
        }
    }

    static Stream<Arguments> contradictions() {
        return Stream.of(
                Arguments.of(
                        Map.of(ISSUER + "name", "corporate"),
                        "webhook.certificate.certManager.issuerRef.name is set, but webhook.certificate.source is"
                                + " Operator; set source to CertManager, or remove the name"),
                Arguments.of(
                        Map.of(SOURCE, "CertManager", ISSUER + "kind", "ClusterIssuer"),
                        "webhook.certificate.certManager.issuerRef has a kind or group but no name; set its name too"),
                Arguments.of(
                        Map.of(SOURCE, "Secret", SECRET + "caBundle", CA),
                        "webhook.certificate.source is Secret; set webhook.certificate.secret.name to a Secret with"
                                + " tls.crt and tls.key"),
                Arguments.of(
                        Map.of(SOURCE, "Secret", SECRET + "name", "mine"),
                        "webhook.certificate.source is Secret; set webhook.certificate.secret.caBundle to the PEM of the"
                                + " CA that signed the certificate"),
                Arguments.of(
                        Map.of(SECRET + "name", "mine"),
                        "webhook.certificate.secret is set, but webhook.certificate.source is Operator; set source"
                                + " to Secret, or remove name and caBundle"));
    }

    @ParameterizedTest
    @MethodSource("contradictions")
    void explainsContradictoryValues(Map<String, String> values, String said) {
        assertThatThrownBy(() -> RenderedChart.chart(values)).hasMessageContaining(said);
    }

    private static JsonNode configuration(Map<String, String> values) {
        return RenderedChart.chart(values).manifest("MutatingWebhookConfiguration", "holdfast");
    }

    private static JsonNode named(String name, JsonNode list) {
        for (JsonNode element : list) {
            if (element.at("/name").asText().equals(name)) {
                return element;
            }
        }
        throw new IllegalArgumentException("no element has the name " + name);
    }
}
