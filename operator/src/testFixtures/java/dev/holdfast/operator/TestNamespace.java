package dev.holdfast.operator;

import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.NamespaceBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSetStatusBuilder;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.ListVisitFromServerGetDeleteRecreateWaitApplicable;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A namespace on a real API server, with helpers that act as users and controllers, and that read the operator's
 * results.
 */
record TestNamespace(KubernetesClient client, String name) {

    /** Long enough for a busy machine. */
    static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(30);

    static TestNamespace create(KubernetesClient client) {
        return create(client, "test-" + UUID.randomUUID());
    }

    static TestNamespace create(KubernetesClient client, String name) {
        client.resource(new NamespaceBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .build())
                .serverSideApply();
        return new TestNamespace(client, name);
    }

    /** Deletes its objects too, because no controller does that here. */
    void delete() {
        client.namespaces().withName(name).delete();
        for (Class<? extends HasMetadata> kind :
                List.of(DistributedLock.class, RedisNodeSet.class, Secret.class, RoleBinding.class)) {
            client.resources(kind).inNamespace(name).delete();
        }
        client.raw(
                "/api/v1/namespaces/" + name + "/finalize",
                "PUT",
                new NamespaceBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .build());
    }

    TestPods pods() {
        return new TestPods(client, name);
    }

    void apply(String yaml) {
        load(yaml).serverSideApply();
    }

    void delete(String yaml) {
        load(yaml).withGracePeriod(0).delete();
    }

    private ListVisitFromServerGetDeleteRecreateWaitApplicable<HasMetadata> load(String yaml) {
        return client.load(new ByteArrayInputStream(yaml.getBytes(StandardCharsets.UTF_8)))
                .inNamespace(name);
    }

    /**
     * On node set {@code default} unless the spec names another.
     *
     * @param spec YAML in one line
     */
    void createLock(String lock, String spec) {
        boolean namesOne = spec.contains("nodeSet:");
        apply("DistributedLock", lock, namesOne ? spec : spec.replaceFirst("\\{", "{nodeSet: default, "));
    }

    /**
     * On the cluster's Redis.
     *
     * @param spec YAML in one line
     */
    void createLockOnCluster(String lock, String spec) {
        apply("DistributedLock", lock, spec);
    }

    /** @param spec YAML in one line */
    void createNodeSet(String set, String spec) {
        apply("RedisNodeSet", set, spec);
    }

    /** Like a user's file, so without default values. */
    private void apply(String kind, String resource, String spec) {
        client.resource(Serialization.unmarshal(
                        """
                        apiVersion: holdfast.dev/v1alpha1
                        kind: %s
                        metadata: {name: %s, namespace: %s}
                        spec: %s
                        """.formatted(kind, resource, name, spec), GenericKubernetesResource.class))
                .serverSideApply();
    }

    /** Starts the three nodes of set {@code default}. */
    void bringUpNodes() {
        if (nodeSet("default") == null) {
            createNodeSet("default", "{}");
        }
        bringUpNodes("default", 3);
    }

    void bringUpNodes(String set, int size) {
        for (int slot = 0; slot < size; slot++) {
            String node = "holdfast-" + set + '-' + slot;
            await().atMost(AWAIT_TIMEOUT).until(() -> exists(StatefulSet.class, node));
            makeReady(node);
        }
    }

    /** Its pod runs with the current template. */
    void makeReady(String node) {
        setStatus(node, 1);
    }

    /** Its pod runs with an old template. */
    void makeOutdated(String node) {
        setStatus(node, 0);
    }

    boolean isReady(String node) {
        StatefulSet set =
                client.apps().statefulSets().inNamespace(name).withName(node).get();
        return set != null && Integer.valueOf(1).equals(set.getStatus().getReadyReplicas());
    }

    /** The pod condition that shows whether it votes; empty if there is none. */
    String votingCondition(String node) {
        return client.pods().inNamespace(name).withName(node + "-0").get().getStatus().getConditions().stream()
                .filter(condition -> condition.getType().equals("holdfast.dev/votes"))
                .map(PodCondition::getStatus)
                .findAny()
                .orElse("");
    }

    /** Its StatefulSet cannot create the pod, and says so in an Event. */
    void refusePodOf(String node, String message) {
        apply("""
                apiVersion: v1
                kind: Event
                metadata: {name: %s.refused}
                involvedObject: {kind: StatefulSet, namespace: %s, uid: %s}
                reason: FailedCreate
                message: "%s"
                """.formatted(
                        node,
                        name,
                        client.apps()
                                .statefulSets()
                                .inNamespace(name)
                                .withName(node)
                                .require()
                                .getMetadata()
                                .getUid(),
                        message));
    }

    /** Its pod is starting. */
    void makeUnready(String node) {
        client.apps().statefulSets().inNamespace(name).withName(node).unlock().editStatus(set -> {
            set.getStatus().setReadyReplicas(0);
            set.getStatus().setAvailableReplicas(0);
            return set;
        });
    }

    /** Its pod, with an old template. */
    Pod outdatedPodOf(String node) {
        return new PodBuilder()
                .withNewMetadata()
                .withName(node + "-0")
                .withNamespace(name)
                .addToLabels("holdfast.dev/node-set", node.substring("holdfast-".length(), node.lastIndexOf('-')))
                .addToLabels("controller-revision-hash", "old")
                .endMetadata()
                .withNewSpec()
                .addNewContainer()
                .withName("redis")
                .withImage("redis")
                .endContainer()
                .endSpec()
                .build();
    }

    private void setStatus(String node, int updated) {
        client.apps().statefulSets().inNamespace(name).withName(node).unlock().editStatus(set -> {
            set.setStatus(new StatefulSetStatusBuilder()
                    .withReplicas(1)
                    .withReadyReplicas(1)
                    .withAvailableReplicas(1)
                    .withUpdatedReplicas(updated)
                    .withUpdateRevision("new")
                    .withObservedGeneration(set.getMetadata().getGeneration())
                    .build());
            return set;
        });
    }

    <T extends HasMetadata> List<T> list(Class<T> kind) {
        return client.resources(kind).inNamespace(name).list().getItems();
    }

    <T extends HasMetadata> boolean exists(Class<T> kind, String resource) {
        return client.resources(kind).inNamespace(name).withName(resource).get() != null;
    }

    DistributedLock lock(String lock) {
        return client.resources(DistributedLock.class)
                .inNamespace(name)
                .withName(lock)
                .get();
    }

    RedisNodeSet nodeSet(String set) {
        return client.resources(RedisNodeSet.class)
                .inNamespace(name)
                .withName(set)
                .get();
    }

    @Nullable
    Secret secret(String secret) {
        return client.secrets().inNamespace(name).withName(secret).get();
    }

    /** The configuration for a lock's sidecars; null if there is none. */
    @Nullable
    String configuration(String lock) {
        Secret found = secret("holdfast-" + lock + "-lock");
        return found == null ? null : SecretStore.decodedValue(found, lock + ".json");
    }

    /** Pod and fencing token; empty without a holder. */
    String holderOf(String lock) {
        return status(lock)
                .flatMap(status -> Optional.ofNullable(status.holder()))
                .map(holder -> holder.pod() + ":" + holder.fencingToken())
                .orElse("");
    }

    Optional<DistributedLockStatus> status(String lock) {
        return Optional.ofNullable(lock(lock).getStatus());
    }

    /** The addresses behind a Service. */
    List<String> endpoints(String service) {
        return client
                .discovery()
                .v1()
                .endpointSlices()
                .inNamespace(name)
                .withLabel("kubernetes.io/service-name", service)
                .list()
                .getItems()
                .stream()
                .flatMap(TestNamespace::addresses)
                .toList();
    }

    /** Passes on the addresses behind a Service, now and after each change. */
    AutoCloseable observeEndpoints(String service, Consumer<List<String>> listener) {
        return client.discovery()
                .v1()
                .endpointSlices()
                .inNamespace(name)
                .withLabel("kubernetes.io/service-name", service)
                .inform(new ResourceEventHandler<>() {
                    @Override
                    public void onAdd(EndpointSlice slice) {
                        listener.accept(addresses(slice).toList());
                    }

                    @Override
                    public void onUpdate(EndpointSlice before, EndpointSlice slice) {
                        onAdd(slice);
                    }

                    @Override
                    public void onDelete(EndpointSlice slice, boolean isStateUnknown) {
                        listener.accept(List.of());
                    }
                });
    }

    private static Stream<String> addresses(EndpointSlice slice) {
        return Stream.ofNullable(slice.getEndpoints())
                .flatMap(List::stream)
                .flatMap(endpoint -> endpoint.getAddresses().stream());
    }

    /** With empty texts if there is none. */
    Condition lockCondition(String lock, String type) {
        return find(status(lock).map(DistributedLockStatus::conditions).orElse(List.of()), type);
    }

    /** With empty texts if there is none. */
    Condition nodeSetCondition(String set, String type) {
        return find(
                Optional.ofNullable(nodeSet(set).getStatus())
                        .map(RedisNodeSetStatus::conditions)
                        .orElse(List.of()),
                type);
    }

    private static Condition find(List<Condition> conditions, String type) {
        return conditions.stream()
                .filter(condition -> condition.getType().equals(type))
                .findAny()
                .orElseGet(() -> new Condition("", "", 0L, "", "", type));
    }

    void awaitLock(String lock, String type, String reason) {
        await().atMost(AWAIT_TIMEOUT).until(() -> lockCondition(lock, type).getReason(), reason::equals);
    }

    void awaitNodeSet(String set, String type, String reason) {
        await().atMost(AWAIT_TIMEOUT).until(() -> nodeSetCondition(set, type).getReason(), reason::equals);
    }

    void awaitHolder(String lock, String holder) {
        await().atMost(AWAIT_TIMEOUT).until(() -> holderOf(lock), holder::equals);
    }
}
