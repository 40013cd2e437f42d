package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.core.type.TypeReference;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.utils.Serialization;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How the chart's {@code clusterNodeSet} reaches the set {@code cluster}. Each {@link ReconcileLoops} is a new leader. */
@Tag("slice-redis-nodes")
@ExtendWith(RealApiServer.class)
class ClusterNodeSetTest {

    private ApiServer server;
    private TestNamespace system;

    @BeforeEach
    void start(ApiServer given) {
        server = given;
        system = TestNamespace.create(server.client());
    }

    @Test
    void aRefusedValueIsReportedUntilItIsRevertedAndBlocksNoOtherValue() {
        assertThat(upgrade("{image: one}").getStatus()).isEqualTo("True");

        Condition refused = upgrade("{image: two, tls: Disabled, nodes: 5}");

        assertThat(refused.getStatus()).isEqualTo("False");
        assertThat(refused.getReason()).isEqualTo("ConfigurationRefused");
        assertThat(refused.getMessage())
                .contains("clusterNodeSet.nodes (", "clusterNodeSet.tls (", "tls never changes", "revert")
                .doesNotContain("image");
        assertThat(spec().image()).isEqualTo("two");
        assertThat(server.client()
                        .v1()
                        .events()
                        .inNamespace(system.name())
                        .list()
                        .getItems())
                .filteredOn(event -> event.getReason().equals("ConfigurationRefused"))
                .extracting(Event::getMessage)
                .containsExactly(refused.getMessage());

        try (ReconcileLoops reverted = leader("{image: two}")) {
            reverted.start();
            edit("{'pods': 7}");
            assertThat(awaitCondition().getLastTransitionTime()).isEqualTo(refused.getLastTransitionTime());
            assertThat(awaitCondition().getStatus())
                    .as("before the new leader has applied its values")
                    .isEqualTo("False");

            reverted.applyClusterNodeSet();

            system.awaitNodeSet("cluster", "Configured", "Applied");
        }
    }

    @Test
    void aRefusedFieldKeepsItsValueAndAnAcceptedRemovalResetsIt() {
        upgrade("{nodes: 5, storage: {size: 1Gi}, podLabels: {team: a}, pods: 7}");

        Condition refused = upgrade("{podLabels: {team: a b}}");

        assertThat(refused.getMessage())
                .contains("clusterNodeSet.nodes (", "clusterNodeSet.storage (", "clusterNodeSet.podLabels (");
        assertThat(spec().nodes()).isEqualTo(5);
        assertThat(spec().storage()).isNotNull();
        assertThat(spec().podLabels()).isEqualTo(Map.of("team", "a"));
        assertThat(spec().pods()).isEqualTo(RedisNodeSetSpec.PODS);
    }

    @ParameterizedTest
    @CsvSource({
        "'{}', Enabled",
        "'{tls: Enabled}', Enabled",
        "'{tls: Disabled}', Disabled",
        "'{tls: \"Off\"}', Disabled"
    })
    void valuesWithoutTlsKeepTheSetting(String firstValues, Tls tls) {
        upgrade(firstValues);

        Condition condition = upgrade("{image: two}");

        assertThat(condition.getReason()).isEqualTo("Applied");
        assertThat(spec().image()).isEqualTo("two");
        assertThat(spec().tls()).isEqualTo(tls);
    }

    @Test
    void aNewSetIsCreatedWithoutUnknownFieldsAndNamesThem() {
        Condition refused = upgrade("{image: one, future: 1, scheduling: {affinity: {}}}");

        assertThat(refused.getMessage())
                .contains("clusterNodeSet.future (.spec.future: field not declared", "clusterNodeSet.scheduling (");
        assertThat(spec().image()).isEqualTo("one");
    }

    @Test
    void noSetIsCreatedWithoutAValueThatCannotBeAddedLater() {
        try (ReconcileLoops leader = leader("{storage: {size: big}}")) {
            leader.applyClusterNodeSet();
        }

        assertThat(system.nodeSet("cluster")).isNull();
    }

    @Test
    void aRefusalWritesNoStatusKeepsLaterEditsAndEndsWithTheSet() {
        system.createNodeSet("cluster", "{}");
        try (ReconcileLoops leader = leader("{image: one, tls: Disabled}")) {
            leader.applyClusterNodeSet();
            assertThat(spec().image()).isEqualTo("one");
            assertThat(system.nodeSet("cluster").getStatus()).isNull();

            edit("{'image': 'edited'}");
            leader.applyClusterNodeSet();
            assertThat(spec().image()).isEqualTo("edited");

            server.client().resource(system.nodeSet("cluster")).delete();
            leader.applyClusterNodeSet();
            leader.start();
            assertThat(spec().tls()).isEqualTo(Tls.Disabled);
            assertThat(awaitCondition().getStatus()).isEqualTo("True");
        }
    }

    @Test
    void aPolicyThatRefusesEveryChangeIsReported() {
        upgrade("{}");
        system.apply("""
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicy
                metadata: {name: %1$s}
                spec:
                  matchConstraints:
                    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %1$s}}
                    resourceRules: [{apiGroups: [holdfast.dev], apiVersions: ["*"], operations: [UPDATE], resources: [redisnodesets]}]
                  validations: [{expression: "false", message: frozen}]
                """.formatted(system.name()));
        system.apply("""
                apiVersion: admissionregistration.k8s.io/v1
                kind: ValidatingAdmissionPolicyBinding
                metadata: {name: %1$s}
                spec: {policyName: %1$s, validationActions: [Deny]}
                """.formatted(system.name()));
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(() -> edit("{}")).hasMessageContaining("frozen"));

        try (ReconcileLoops leader = leader("{image: two}")) {
            leader.start();
            leader.applyClusterNodeSet();

            system.awaitNodeSet("cluster", "Configured", "ConfigurationRefused");
            assertThat(awaitCondition().getMessage()).contains("clusterNodeSet as a whole", "frozen");
        }
    }

    /** Runs an operator with these values until the status describes the result. */
    private Condition upgrade(String values) {
        try (ReconcileLoops leader = leader(values)) {
            leader.applyClusterNodeSet();
            leader.start();
            return awaitCondition();
        }
    }

    private Condition awaitCondition() {
        long generation = system.nodeSet("cluster").getMetadata().getGeneration();
        return await().atMost(AWAIT_TIMEOUT)
                .until(
                        () -> system.nodeSetCondition("cluster", "Configured"),
                        condition -> condition.getObservedGeneration() == generation);
    }

    private ReconcileLoops leader(String values) {
        Map<String, Object> spec = Serialization.unmarshal("---\n" + values, new TypeReference<>() {});
        return new ReconcileLoops(
                server.operatorClients(system.name()),
                new FakeNodes(_ -> ""),
                Set.of(system.name()),
                new NodeSetSettings(system.name(), Duration.ofSeconds(1), Optional.of(spec), "", false),
                Map.of(),
                Metrics.NOOP);
    }

    private void edit(String fields) {
        server.client()
                .resource(system.nodeSet("cluster"))
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"spec\": " + fields.replace('\'', '"') + '}');
    }

    private RedisNodeSetSpec spec() {
        return system.nodeSet("cluster").getSpec();
    }
}
