package dev.holdfast.operator;

import com.marcnuri.helm.Helm;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.Deployment;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.api.model.rbac.ClusterRole;
import io.fabric8.kubernetes.api.model.rbac.Role;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The chart's objects without the Deployment: service account, rights, webhook and policies. */
record Chart(List<HasMetadata> objects) {

    static final String NAMESPACE = "holdfast-system";

    private static final Path FOLDER = Path.of("../helm/holdfast");

    /** The oldest supported version. */
    private static final String MIN_KUBERNETES_VERSION = "1.30.0";

    private static final KubernetesSerialization YAML = new KubernetesSerialization();

    private static final Set<String> PARTS = Set.of(
            "ServiceAccount",
            "Role",
            "RoleBinding",
            "ClusterRole",
            "ClusterRoleBinding",
            "MutatingWebhookConfiguration",
            "ValidatingWebhookConfiguration",
            "ValidatingAdmissionPolicy",
            "ValidatingAdmissionPolicyBinding");

    /** @param watched the namespaces of locks; empty for all */
    static Chart render(String... watched) {
        Map<String, String> values = new HashMap<>();
        for (int i = 0; i < watched.length; i++) {
            values.put("watchNamespaces[" + i + "]", watched[i]);
        }
        return render(values);
    }

    /** @param values by their full names */
    static Chart render(Map<String, String> values) {
        return new Chart(manifests(FOLDER, values)
                .filter(object -> PARTS.contains(object.getKind()))
                .toList());
    }

    /** The operator's Deployment. With a mounted certificate, it has every possible volume. */
    static Deployment deployment() {
        return deployment(FOLDER);
    }

    /** The same for the chart in this folder. */
    static Deployment deployment(Path chart) {
        return manifests(chart, Map.of("webhook.certificate.source", "CertManager"))
                .filter(Deployment.class::isInstance)
                .map(Deployment.class::cast)
                .findFirst()
                .orElseThrow();
    }

    private static Stream<HasMetadata> manifests(Path chart, Map<String, String> values) {
        return Stream.of(text(chart, values).split("(?m)^---$", -1))
                .filter(document -> document.contains("kind:"))
                .map(YAML::unmarshal);
    }

    /** All objects, as Helm prints them. */
    static String text(Map<String, String> values) {
        return text(FOLDER, values);
    }

    private static String text(Path chart, Map<String, String> values) {
        var template = new Helm(chart)
                .template()
                .withName("holdfast")
                .withNamespace(NAMESPACE)
                .withKubeVersion(MIN_KUBERNETES_VERSION);
        values.forEach(template::set);
        return template.call();
    }

    /** Creates the chart's namespace first. */
    void install(KubernetesClient client) {
        TestNamespace.create(client, NAMESPACE);
        deleteOperatorObjects(client);
        objects.forEach(object -> client.resource(object).serverSideApply());
    }

    void uninstall(KubernetesClient client) {
        objects.reversed().forEach(object -> client.resource(object).delete());
        deleteOperatorObjects(client);
    }

    /** There is no garbage collector. With objects of an earlier test, the operator would write less. */
    private static void deleteOperatorObjects(KubernetesClient client) {
        for (Class<? extends HasMetadata> kind : List.of(
                RedisNodeSet.class,
                Lease.class,
                Pod.class,
                Secret.class,
                Service.class,
                StatefulSet.class,
                NetworkPolicy.class,
                PodDisruptionBudget.class)) {
            client.resources(kind).inNamespace(NAMESPACE).delete();
        }
    }

    /** Of a Role or ClusterRole. */
    Set<RbacPermission> rightsOf(String role) {
        return Stream.concat(
                        ofKind(ClusterRole.class).stream()
                                .filter(it -> it.getMetadata().getName().equals(role))
                                .map(ClusterRole::getRules),
                        ofKind(Role.class).stream()
                                .filter(it -> it.getMetadata().getName().equals(role))
                                .map(Role::getRules))
                .flatMap(List::stream)
                .flatMap(RbacPermission::of)
                .collect(Collectors.toCollection(HashSet::new));
    }

    <T extends HasMetadata> List<T> ofKind(Class<T> kind) {
        return objects.stream().filter(kind::isInstance).map(kind::cast).toList();
    }
}
