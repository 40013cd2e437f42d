package dev.holdfast.operator;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.DurationText;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.rbac.RoleBindingBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.http.HttpClient;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/** A team with one namespace, and a user who has the role {@code edit} there. */
final class Tenant implements AutoCloseable {

    static final String CREDENTIALS_SECRET = "holdfast-cluster";

    private static final String RBAC = "rbac.authorization.k8s.io";

    /** The namespace with the rights of the team. */
    final TestNamespace asTeam;
    /** The namespace with the rights of administrators, kubelets and controllers. */
    final TestNamespace asAdmin;

    private final KubernetesClient client;
    private final ClusterRedis redis;

    Tenant(ApiServer server, String team, ClusterRedis redis) {
        // All tests share the API server.
        String name = team + '-' + UUID.randomUUID().toString().substring(0, 8);
        this.asAdmin = TestNamespace.create(server.client(), name);
        this.client = new KubernetesClientBuilder()
                .withConfig(server.config().withImpersonateUsername(name).build())
                .build();
        this.asTeam = new TestNamespace(client, name);
        this.redis = redis;
    }

    String name() {
        return asTeam.name();
    }

    /** No controller aggregates roles here. So this binds each role that {@code edit} or its part {@code view} has. */
    void grantEdit() {
        Stream.of("edit", "view")
                .flatMap(whole -> asAdmin
                        .client()
                        .rbac()
                        .clusterRoles()
                        .withLabel(RBAC + "/aggregate-to-" + whole, "true")
                        .list()
                        .getItems()
                        .stream())
                .map(role -> role.getMetadata().getName())
                .distinct()
                .forEach(role -> grant("ClusterRole", role));
    }

    /** @param kind Role or ClusterRole */
    void grant(String kind, String role) {
        asAdmin.client()
                .resource(new RoleBindingBuilder()
                        .withNewMetadata()
                        .withName(role)
                        .withNamespace(name())
                        .endMetadata()
                        .withNewRoleRef(RBAC, kind, role)
                        .addNewSubject(RBAC, "User", name(), null)
                        .build())
                .create();
    }

    /** Creates a lock on the cluster's Redis, and waits until pods can acquire it. */
    void createReadyLock(String lock, String spec) {
        asTeam.createLockOnCluster(lock, spec);
        asTeam.awaitLock(lock, "Ready", "Ready");
    }

    /** A pod that asks for a sidecar, as the team writes it. */
    Pod pod(String pod, String lock) {
        return new PodBuilder()
                .withNewMetadata()
                .withName(pod)
                .withNamespace(name())
                .addToLabels("holdfast.dev/inject", "true")
                .addToAnnotations("holdfast.dev/locks", lock)
                .endMetadata()
                .withNewSpec()
                .withServiceAccountName("default") // This API server does not add it.
                .addNewContainer()
                .withName("app")
                .withImage("app")
                .endContainer()
                .endSpec()
                .build();
    }

    /** The pod that the API server would create. Throws if it refuses the pod. */
    Pod dryRunCreate(Pod pod) {
        return client.resource(pod).dryRun().create();
    }

    /** Creates a pod, and gives it an address like a kubelet. */
    Pod runPod(String pod, String lock, String address) {
        Pod created = client.resource(pod(pod, lock)).create();
        asAdmin.client()
                .resource(created)
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":{\"podIP\":\"" + address + "\"}}");
        return created;
    }

    /** @param patch a JSON merge patch */
    void mergePatch(Class<? extends HasMetadata> kind, String object, String patch) {
        client.resources(kind).inNamespace(name()).withName(object).patch(PatchContext.of(PatchType.JSON_MERGE), patch);
    }

    void delete(Class<? extends HasMetadata> kind, String object) {
        client.resources(kind).inNamespace(name()).withName(object).delete();
    }

    /**
     * Sends JSON that the client's model cannot hold, and returns the answer.
     *
     * @param path with {@code %s} for the namespace
     */
    String send(String method, String path, String json) {
        HttpClient http = client.getHttpClient();
        HttpRequest request = http.newHttpRequestBuilder()
                .uri(client.getMasterUrl() + path.replace("%s", name()))
                .method(method, method.equals("PATCH") ? "application/merge-patch+json" : "application/json", json)
                .build();
        return http.sendAsync(request, String.class).join().body();
    }

    /** A value of the namespace's login on the cluster's Redis; empty if there is none. */
    String credential(String key) {
        return value(CREDENTIALS_SECRET, key);
    }

    private String value(String secret, String key) {
        Secret found = asTeam.secret(secret);
        return found == null ? "" : SecretStore.decodedValue(found, key);
    }

    /** The nodes of a lock as its sidecars find them in their files. Like them, it reads a password when it connects. */
    NodeSet nodes(String lock) {
        JsonNode set = Serialization.unmarshal(Objects.requireNonNull(asTeam.configuration(lock)), JsonNode.class)
                .required("nodeSet");
        String name = set.required("name").asText();
        String secret = name.equals("cluster") ? CREDENTIALS_SECRET : "holdfast-" + name + "-credentials";
        return new NodeSet(
                name,
                set.required("uid").asText(),
                set.required("nodes")
                        .valueStream()
                        .map(address -> redis.endpoint(address.asText()))
                        .toList(),
                DurationText.ofResource(set.required("maxLeaseDuration").asText())
                        .orElseThrow(),
                set.required("durable").asBoolean(),
                set.required("functions").asBoolean(),
                new Security(
                        () -> Optional.of(new Credentials(value(secret, "username"), value(secret, "password"))),
                        set.required("tls").asBoolean()
                                ? Optional.of(() -> value(secret, "ca.crt").getBytes(UTF_8))
                                : Optional.empty()));
    }

    @Override
    public void close() {
        client.close();
        asAdmin.client().pods().inNamespace(name()).delete();
        asAdmin.delete();
    }
}
