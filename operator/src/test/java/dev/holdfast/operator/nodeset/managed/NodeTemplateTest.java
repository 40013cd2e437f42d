package dev.holdfast.operator.nodeset.managed;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.operator.Released;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.placement.Placements;
import dev.holdfast.operator.nodeset.placement.SpreadRule;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisConfiguration;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.PodTemplateSpec;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** When the template of a node changes. Each change costs a restart, and a wrong one keeps the node away for good. */
class NodeTemplateTest {

    private static List<StatefulSet> build(RedisNodeSet set, Function<String, SpreadRule> rule) {
        return new NodeSetResources(set, NodeFiles.read(Optional.empty())).statefulSets(false, List.of(), rule);
    }

    @ParameterizedTest
    @CsvSource({
        // new sets
        "Preferred, none, ---, false, SEPARATE_HOSTS_PREFERRED",
        "Required, none, ---, false, SEPARATE_HOSTS_REQUIRED",
        // an upgrade changes nothing without need
        "Preferred, LEGACY_TOPOLOGY_SPREAD_PREFERRED, abc, false, LEGACY_TOPOLOGY_SPREAD_PREFERRED",
        "Preferred, LEGACY_TOPOLOGY_SPREAD_PREFERRED, aaa, false, LEGACY_TOPOLOGY_SPREAD_PREFERRED",
        "Required, LEGACY_TOPOLOGY_SPREAD_REQUIRED, a, false, LEGACY_TOPOLOGY_SPREAD_REQUIRED",
        // Required waits until no node needs a shared machine
        "Required, LEGACY_TOPOLOGY_SPREAD_REQUIRED, aaa, false, LEGACY_TOPOLOGY_SPREAD_REQUIRED",
        "Required, LEGACY_TOPOLOGY_SPREAD_REQUIRED, ab-, false, LEGACY_TOPOLOGY_SPREAD_REQUIRED",
        "Required, SEPARATE_HOSTS_PREFERRED, aab, false, SEPARATE_HOSTS_PREFERRED",
        "Required, LEGACY_TOPOLOGY_SPREAD_REQUIRED, abc, false, SEPARATE_HOSTS_REQUIRED",
        "Required, SEPARATE_HOSTS_PREFERRED, abc, false, SEPARATE_HOSTS_REQUIRED",
        // and then stays
        "Required, SEPARATE_HOSTS_REQUIRED, ab-, false, SEPARATE_HOSTS_REQUIRED",
        // a node that moves can return if there is no room
        "Required, LEGACY_TOPOLOGY_SPREAD_REQUIRED, aab, true, SEPARATE_HOSTS_PREFERRED",
        "Preferred, LEGACY_TOPOLOGY_SPREAD_PREFERRED, aab, true, SEPARATE_HOSTS_PREFERRED",
        // Preferred frees a node that waits
        "Preferred, SEPARATE_HOSTS_REQUIRED, ab-, false, SEPARATE_HOSTS_PREFERRED",
        "Preferred, LEGACY_TOPOLOGY_SPREAD_REQUIRED, ab-, false, SEPARATE_HOSTS_PREFERRED",
    })
    void aNodeGetsARuleThatItCanMeet(
            String spread, String before, String machines, boolean isToMove, SpreadRule expected) {
        RedisNodeSet set = Serialization.unmarshal("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: data, namespace: shop, generation: 1}
                spec: {nodes: %d, scheduling: {spread: %s}}
                """.formatted(machines.length(), spread), RedisNodeSet.class);
        List<StatefulSet> present = List.of();
        if (!before.equals("none")) {
            present = build(set, _ -> SpreadRule.valueOf(before));
            set.setStatus(new RedisNodeSetStatus(
                    new Conditions(List.of(), 1, Clock.systemUTC())
                            .set(Progress.CONDITION_TYPE, true, "Fresh", "")
                            .list(),
                    List.of(),
                    0,
                    1,
                    1,
                    null));
        }

        assertThat(SpreadRule.choose(
                        set,
                        NodeBootstrap.isBootstrapped(set),
                        "holdfast-data-0",
                        present,
                        Placements.of(machines),
                        isToMove))
                .isEqualTo(expected);
    }

    /** A restart would cost it its leases. */
    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.Released#sinceFormat1")
    void aReleasedNodeWithoutStorageKeepsItsCommandAndConfiguration(Released version) {
        RedisNodeSet set = version.object(RedisNodeSet.class, "mem");
        StatefulSet stored = version.object(StatefulSet.class, "holdfast-mem-0");
        PodSpec before = stored.getSpec().getTemplate().getSpec();

        PodSpec now = build(set, _ -> SpreadRule.of(stored))
                .getFirst()
                .getSpec()
                .getTemplate()
                .getSpec();

        assertThat(now.getContainers().getFirst().getCommand())
                .isEqualTo(before.getContainers().getFirst().getCommand());
        assertThat(now.getTopologySpreadConstraints()).isEqualTo(before.getTopologySpreadConstraints());
        assertThat(now.getAffinity()).isEqualTo(before.getAffinity());
        assertThat(RedisConfiguration.render(
                        version.object(RedisNodeSet.class, "cluster").getSpec()))
                .isEqualTo(
                        SecretStore.decodedValue(version.object(Secret.class, "holdfast-cluster-nodes"), "redis.conf"));
    }

    /** Any difference would restart the pod at an upgrade. */
    @ParameterizedTest
    @ValueSource(strings = {"{}", "{podLabels: {}, podAnnotations: {}}", "{podDisruptionBudget: false}"})
    void withoutLabelsAndAnnotationsThePodsKeepTheirReleasedMetadata(String spec) {
        ObjectMeta released = Released.version("bfff8980")
                .object(StatefulSet.class, "holdfast-mem-0")
                .getSpec()
                .getTemplate()
                .getMetadata();

        ObjectMeta now = node(spec, List.of()).getSpec().getTemplate().getMetadata();

        // The password of the recorded set is unknown, and is part of this hash.
        released.getAnnotations()
                .put(
                        NodeSetResources.CONFIG_HASH_ANNOTATION,
                        node("{}", List.of())
                                .getSpec()
                                .getTemplate()
                                .getMetadata()
                                .getAnnotations()
                                .get(NodeSetResources.CONFIG_HASH_ANNOTATION));
        assertThat(now).isEqualTo(released);
    }

    @Test
    void labelsAndAnnotationsChangeOnlyMetadataAndOverrideNoSelector() {
        StatefulSet expected = node("{}", List.of());
        ObjectMeta pod = expected.getSpec().getTemplate().getMetadata();
        pod.getLabels().put("team", "a");
        pod.getAnnotations().put("note", "b");
        expected.getMetadata().getLabels().put("team", "a");

        assertThat(node("{podLabels: {team: a, holdfast.dev/slot: '7'}, podAnnotations: {note: b}}", List.of()))
                .isEqualTo(expected);
    }

    @Test
    void aNewNodeRunsOnLinuxAndOutsideOfMeshes() {
        StatefulSet node = node("{scheduling: {nodeSelector: {disk: ssd}}}", List.of());

        PodTemplateSpec template = node.getSpec().getTemplate();
        assertThat(template.getSpec().getNodeSelector()).isEqualTo(Map.of("disk", "ssd", "kubernetes.io/os", "linux"));
        assertThat(template.getMetadata().getLabels())
                .containsEntry("istio.io/dataplane-mode", "none")
                .containsEntry("sidecar.istio.io/inject", "false");
        assertThat(template.getMetadata().getAnnotations()).containsEntry("linkerd.io/inject", "disabled");
        assertThat(node.getSpec().getSelector().getMatchLabels()).isEqualTo(Labels.ofNode("mem", 0));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {}                                        | false
            {image: other}                            | true
            {pods: 2000}                              | true
            {scheduling: {nodeSelector: {disk: ssd}}} | true
            """)
    void aReleasedNodeGetsThoseSettingsOnlyWithAnotherChangeAndKeepsThem(String spec, boolean getsThem) {
        StatefulSet released = Released.version("6b8e1d52").object(StatefulSet.class, "holdfast-mem-0");
        PodTemplateSpec before = released.getSpec().getTemplate();
        PodTemplateSpec plain = node("{}", List.of()).getSpec().getTemplate();
        // The recorded set had another image, and a password that was not recorded.
        before.getSpec()
                .getContainers()
                .getFirst()
                .setImage(plain.getSpec().getContainers().getFirst().getImage());
        before.getMetadata()
                .getAnnotations()
                .put(
                        NodeSetResources.CONFIG_HASH_ANNOTATION,
                        plain.getMetadata().getAnnotations().get(NodeSetResources.CONFIG_HASH_ANNOTATION));

        StatefulSet now = node(spec, List.of(released));

        PodTemplateSpec wanted = getsThem ? node(spec, List.of()).getSpec().getTemplate() : before;
        assertThat(now.getSpec().getTemplate().getMetadata()).isEqualTo(wanted.getMetadata());
        assertThat(now.getSpec().getTemplate().getSpec().getNodeSelector())
                .isEqualTo(wanted.getSpec().getNodeSelector());
        assertThat(node(spec, List.of(now))).isEqualTo(now);
    }

    /** Builds a node of the recorded set {@code mem}, which has no TLS, with further fields. */
    private static StatefulSet node(String spec, List<StatefulSet> present) {
        RedisNodeSet set =
                Serialization.unmarshal("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: mem, namespace: shop}
                spec: %s
                """.formatted("{tls: 'Off', " + spec.substring(1)), RedisNodeSet.class);
        return new NodeSetResources(set, new NodeFiles("password", List.of(), "", Optional.empty()))
                .statefulSets(false, present, _ -> SpreadRule.LEGACY_TOPOLOGY_SPREAD_PREFERRED)
                .getFirst();
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.Released#sinceFormat1")
    void aNodeWithStoragePreparesItsVolume(Released version) {
        RedisNodeSet set = version.object(RedisNodeSet.class, "kept");

        assertThat(build(set, _ -> SpreadRule.LEGACY_TOPOLOGY_SPREAD_PREFERRED)
                        .getFirst()
                        .getSpec()
                        .getTemplate()
                        .getSpec()
                        .getContainers()
                        .getFirst()
                        .getCommand())
                .as("the command that NodeStorageTest runs")
                .isEqualTo(NodeSetResources.command(true));
    }
}
