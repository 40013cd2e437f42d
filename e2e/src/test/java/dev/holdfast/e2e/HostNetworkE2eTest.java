package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.e2e.Leaders.Leader;
import io.fabric8.kubernetes.api.model.LocalObjectReference;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Moves a running operator to the host's network, upgrades it there, and moves it back. Its two replicas may use only two
 * Kubernetes nodes, so their ports leave no room for a surge pod. The cluster enforces no NetworkPolicy, so the test only reads it.
 */
@OnCluster
@Tag("slice-host-network")
class HostNetworkE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String ON_NODES =
            "operator.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
                    + ".nodeSelectorTerms[0].matchExpressions[0]";

    private final Installation installation;
    private final Kube kube;
    private final Kube operator;

    HostNetworkE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("host-network");
        operator = installation.operator();
    }

    @AfterEach
    void end() {
        kube.deleteNamespaceAsync();
        operator.close();
    }

    @Test
    void upgradesCompleteAndDisturbNoLock() {
        List<Node> nodes =
                kube.client().nodes().list().getItems().stream().limit(2).toList();
        assumeTrue(nodes.size() == 2, "needs two Kubernetes nodes");
        List<String> cidrs = nodes.stream().map(HostNetworkE2eTest::cidrOf).toList();
        installation.install();
        RedisPods redis = new RedisPods(operator, "cluster");
        redis.awaitHealthy();
        List<String> redisPods = uids(redis.pods());
        Workers workers = new Workers(NodeShell.start(kube, Images.app()), "payments");
        createLock("payments");
        workers.apply(1);
        Leader holder = workers.holder();

        Map<String, String> values = new HashMap<>(Map.of(
                "operator.hostNetwork", "true",
                "operator.healthPort", "10261",
                "webhook.port", "10260",
                "operator.hostNetworkCIDRs[0]", "192.0.2.0/24"));
        assertThatThrownBy(() -> installation.install(Map.copyOf(values)))
                .hasMessageContaining("operator.hostNetworkCIDRs contains no Kubernetes node");

        values.put(ON_NODES + ".key", "kubernetes.io/hostname");
        values.put(ON_NODES + ".operator", "In");
        for (int i = 0; i < nodes.size(); i++) {
            values.put(
                    ON_NODES + ".values[" + i + "]",
                    nodes.get(i).getMetadata().getLabels().get("kubernetes.io/hostname"));
            values.put("operator.hostNetworkCIDRs[" + i + "]", cidrs.get(i));
        }
        upgrade(values, HostNetworkE2eTest::hasAddressOfHost);
        awaitCidrsInRedisPolicy(cidrs);

        values.put("commonLabels.team", "platform");
        values.put("sidecar.imagePullSecrets[0]", "registry");
        upgrade(
                values,
                pod -> hasAddressOfHost(pod) && pod.getMetadata().getLabels().containsKey("team"));
        // A new lock becomes Ready only if the operator finds and reaches the Redis nodes.
        createLock("orders");
        workers.apply(2);
        workers.awaitCandidates(2);
        assertThat(workers.pods())
                .filteredOn(pod -> !pod.getMetadata().getName().equals(holder.pod()))
                .flatMap(pod -> pod.getSpec().getImagePullSecrets())
                .containsExactly(new LocalObjectReference("registry"));

        upgrade(Map.of(), pod -> !hasAddressOfHost(pod));
        awaitCidrsInRedisPolicy(List.of());

        assertThat(workers.holder()).isEqualTo(holder);
        assertThat(uids(redis.pods())).isEqualTo(redisPods);
    }

    private void upgrade(Map<String, String> values, Predicate<Pod> isNew) {
        installation.install(Map.copyOf(values));
        await("two new replicas")
                .atMost(PATIENCE)
                .untilAsserted(() -> assertThat(operator.pods("app.kubernetes.io/component", "operator"))
                        .hasSize(2)
                        .allMatch(pod -> "True".equals(Payments.condition(pod, "Ready")) && isNew.test(pod)));
    }

    private void createLock(String name) {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %s}
                spec: {leaseDuration: 30s}
                """.formatted(name));
        await("the lock " + name)
                .atMost(PATIENCE)
                .untilAsserted(() -> assertThat(
                                new Workload(kube, name, Map.of()).lock().at("/status/conditions"))
                        .anyMatch(condition -> condition.path("type").asText().equals("Ready")
                                && condition.path("status").asText().equals("True")));
    }

    private void awaitCidrsInRedisPolicy(List<String> cidrs) {
        await("the NetworkPolicy of the Redis nodes")
                .atMost(PATIENCE)
                .untilAsserted(
                        () -> assertThat(operator.resource("networking.k8s.io/v1", "NetworkPolicy", "holdfast-cluster")
                                        .at("/spec/ingress/0/from")
                                        .findValuesAsText("cidr"))
                                .isEqualTo(cidrs));
    }

    private static boolean hasAddressOfHost(Pod pod) {
        return pod.getStatus().getHostIP().equals(pod.getStatus().getPodIP());
    }

    private static String cidrOf(Node node) {
        return node.getStatus().getAddresses().stream()
                .filter(address -> address.getType().equals("InternalIP"))
                .map(address -> address.getAddress() + (address.getAddress().contains(":") ? "/128" : "/32"))
                .findFirst()
                .orElseThrow();
    }

    private static List<String> uids(List<Pod> pods) {
        return pods.stream().map(pod -> pod.getMetadata().getUid()).toList();
    }
}
