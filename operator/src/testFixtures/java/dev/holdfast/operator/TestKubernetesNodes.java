package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.api.Labels;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.NodeBuilder;
import io.fabric8.kubernetes.api.model.NodeSpec;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodTemplateSpec;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudgetStatusBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Map;

/**
 * Kubernetes Node objects without kubelets. It also simulates what Kubernetes controllers do for the Redis pods of a
 * namespace on those nodes.
 */
record TestKubernetesNodes(TestNamespace namespace) implements AutoCloseable {

    private KubernetesClient client() {
        return namespace.client();
    }

    /** Adds Ready machines without a zone. */
    void add(String... machines) {
        for (String machine : machines) {
            add(machine, 2, "{}");
        }
    }

    /** @param spec YAML in one line */
    void add(String machine, int cores, String spec) {
        Map<String, Quantity> room = Map.of(
                "cpu", new Quantity("" + cores), "memory", new Quantity(cores + "Gi"), "pods", new Quantity("100"));
        client().resource(new NodeBuilder()
                        .withNewMetadata()
                        .withName(machine)
                        .addToLabels("kubernetes.io/hostname", machine)
                        .addToLabels("kubernetes.io/os", "linux")
                        .endMetadata()
                        .withNewStatus()
                        .withCapacity(room)
                        .withAllocatable(room)
                        .addNewCondition()
                        .withType("Ready")
                        .withStatus("True")
                        .endCondition()
                        .endStatus()
                        .build())
                .create();
        // The API server taints a new machine until a controller has seen it.
        change(machine, spec);
    }

    /** @param spec YAML in one line */
    void change(String machine, String spec) {
        Node found = client().nodes().withName(machine).require();
        found.setSpec(Serialization.unmarshal("---\n" + spec, NodeSpec.class));
        client().resource(found).update();
    }

    /** Starts a set's nodes on these machines, and lets its disruption budget allow an eviction. */
    void runNodeSet(String set, String... machines) {
        for (int slot = 0; slot < machines.length; slot++) {
            movePod("holdfast-" + set + '-' + slot, machines[slot]);
        }
        namespace.bringUpNodes(set, machines.length);
        allowEvictions(set, 1);
    }

    void allowEvictions(String set, int allowed) {
        client().policy()
                .v1()
                .podDisruptionBudget()
                .inNamespace(namespace.name())
                .withName("holdfast-" + set)
                .unlock()
                .editStatus(budget -> {
                    budget.setStatus(new PodDisruptionBudgetStatusBuilder()
                            .withDisruptionsAllowed(allowed)
                            .withCurrentHealthy(2 + allowed)
                            .withDesiredHealthy(2)
                            .withExpectedPods(3)
                            .build());
                    return budget;
                });
    }

    /** Replaces the pod of a node with one on this machine. */
    void movePod(String node, String machine) {
        Pod pod = newPod(node);
        pod.getSpec().setNodeName(machine);
        client().resource(pod).create();
    }

    /** Deletes the pod of a node, and returns the next one from its template. */
    Pod newPod(String node) {
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.exists(StatefulSet.class, node));
        client().pods()
                .inNamespace(namespace.name())
                .withName(node + "-0")
                .withGracePeriod(0)
                .delete();
        PodTemplateSpec template = statefulSet(node).getSpec().getTemplate();
        // The StatefulSet's controller would add the volume.
        template.getSpec()
                .getContainers()
                .getFirst()
                .getVolumeMounts()
                .removeIf(mount -> mount.getName().equals("data"));
        return new PodBuilder()
                .withMetadata(template.getMetadata())
                .editMetadata()
                .withName(node + "-0")
                .withNamespace(namespace.name())
                .endMetadata()
                .withSpec(template.getSpec())
                .build();
    }

    StatefulSet statefulSet(String node) {
        return client().apps()
                .statefulSets()
                .inNamespace(namespace.name())
                .withName(node)
                .require();
    }

    Pod pod(String node) {
        return client().pods()
                .inNamespace(namespace.name())
                .withName(node + "-0")
                .require();
    }

    boolean isEvicted(String node) {
        return pod(node).getMetadata().getDeletionTimestamp() != null;
    }

    /**
     * Binds a volume to the claim of a node.
     *
     * @param source fields of the volume's spec, as YAML in one line
     */
    void bindVolume(String node, String source) {
        String volume = namespace.name() + '-' + node;
        String common = "accessModes: [ReadWriteOnce], ";
        client().resource("""
                apiVersion: v1
                kind: PersistentVolume
                metadata: {name: %s}
                spec: {%scapacity: {storage: 1Gi}, %s}
                """.formatted(volume, common, source)).create();
        namespace.apply("""
                apiVersion: v1
                kind: PersistentVolumeClaim
                metadata: {name: data-%s-0}
                spec: {%sresources: {requests: {storage: 1Gi}}, volumeName: %s}
                """.formatted(node, common, volume));
    }

    /** Other tests share the API server. */
    @Override
    public void close() {
        client().pods()
                .inNamespace(namespace.name())
                .withLabel(Labels.REDIS_NODE_INDEX)
                .withGracePeriod(0)
                .delete();
        client().nodes().delete();
    }
}
