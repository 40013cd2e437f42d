package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what the chart renders for namespaces with their own nodes. Needs no cluster. */
class ChartOwnNodesTest {

    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    void ownNodesGetTheSettingsOfTheClustersRedisThatFitOneNamespace(String enabled) {
        JsonNode variables = RenderedChart.chart(
                        "clusterNodeSet.enabled", enabled,
                        "clusterNodeSet.image", "registry.example/valkey:8",
                        "clusterNodeSet.tls", "Enabled",
                        "clusterNodeSet.maxLeaseDuration", "15s",
                        "clusterNodeSet.storage.size", "1Gi",
                        "clusterNodeSet.scheduling.spread", "Required",
                        "clusterNodeSet.resources.limits.memory", "8Gi",
                        "clusterNodeSet.imagePullSecrets[0].name", "registry")
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0/env");

        assertThat(variables)
                .filteredOn(variable -> variable.at("/name").asText().equals("HOLDFAST_OWN_NODE_SET"))
                .map(variable -> Kube.json(variable.at("/value").asText()))
                .containsExactly(Kube.json("""
                        {"nodes": 3, "image": "registry.example/valkey:8", "tls": "Enabled", "maxLeaseDuration": "15s",
                         "storage": {"size": "1Gi"}, "scheduling": {"spread": "Required"},
                         "podLabels": {}, "podAnnotations": {}, "podDisruptionBudget": true}"""));
    }

    /** The operator and cert-manager write their CA into every entry. */
    @Test
    void everyEntryOfTheWebhookHasYourCa() {
        JsonNode entries = RenderedChart.chart(
                        "webhook.certificate.source", "Secret",
                        "webhook.certificate.secret.name", "mine",
                        "webhook.certificate.secret.caBundle",
                                "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n")
                .manifest("MutatingWebhookConfiguration", "holdfast")
                .at("/webhooks");

        assertThat(entries)
                .hasSize(4)
                .allSatisfy(entry ->
                        assertThat(entry.at("/clientConfig/caBundle").asText()).isNotEmpty());
    }
}
