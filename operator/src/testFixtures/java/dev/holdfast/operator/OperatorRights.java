package dev.holdfast.operator;

import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.authorization.v1.SubjectAccessReviewBuilder;
import io.fabric8.kubernetes.api.model.rbac.ClusterRole;
import io.fabric8.kubernetes.api.model.rbac.ClusterRoleBindingBuilder;
import io.fabric8.kubernetes.api.model.rbac.ClusterRoleBuilder;
import io.fabric8.kubernetes.api.model.rbac.PolicyRule;
import io.fabric8.kubernetes.api.model.rbac.Role;
import io.fabric8.kubernetes.api.model.rbac.RoleBindingBuilder;
import io.fabric8.kubernetes.api.model.rbac.RoleRef;
import io.fabric8.kubernetes.api.model.rbac.Subject;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Binds copies of the chart's RBAC roles to a group, so that an operator under test has its real permissions without
 * the chart's webhook and policies.
 */
final class OperatorRights {

    static final String GROUP = "operators-of-tests";

    private static final String RBAC = "rbac.authorization.k8s.io";
    private static final Chart CHART = Chart.render(Map.of("clusterName", "any"));

    private OperatorRights() {}

    /** @param namespace of the operator; it is created if it is missing */
    static void grant(KubernetesClient admin, String namespace) {
        if (admin.namespaces().withName(namespace).get() == null) {
            TestNamespace.create(admin, namespace);
        }
        Subject group = new Subject(RBAC, "Group", GROUP, null);
        for (ClusterRole role : CHART.ofKind(ClusterRole.class)) {
            String name = role.getMetadata().getName();
            if (name.equals("holdfast-sidecar")) {
                admin.resource(role).serverSideApply(); // The operator can bind only a role that exists.
            } else if (name.startsWith("holdfast-operator")) {
                RoleRef copy = copy(admin, name, role.getRules());
                admin.resource(new ClusterRoleBindingBuilder()
                                .withNewMetadata()
                                .withName(copy.getName())
                                .endMetadata()
                                .withRoleRef(copy)
                                .withSubjects(group)
                                .build())
                        .serverSideApply();
            }
        }
        for (Role role : CHART.ofKind(Role.class)) {
            RoleRef copy = copy(admin, role.getMetadata().getName(), role.getRules());
            admin.resource(new RoleBindingBuilder()
                            .withNewMetadata()
                            .withName(copy.getName())
                            .withNamespace(namespace)
                            .endMetadata()
                            .withRoleRef(copy)
                            .withSubjects(group)
                            .build())
                    .serverSideApply();
        }
        var last = new SubjectAccessReviewBuilder()
                .withNewSpec()
                .withGroups(GROUP)
                .withNewResourceAttributes()
                .withVerb("get")
                .withGroup("coordination.k8s.io")
                .withResource("leases")
                .withNamespace(namespace)
                .endResourceAttributes()
                .endSpec()
                .build();
        await().pollDelay(Duration.ZERO)
                .until(() -> admin.authorization()
                        .v1()
                        .subjectAccessReview()
                        .create(last)
                        .getStatus()
                        .getAllowed());
    }

    private static RoleRef copy(KubernetesClient admin, String role, List<PolicyRule> rules) {
        String name = "copy-of-" + role;
        admin.resource(new ClusterRoleBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .withRules(rules)
                        .build())
                .serverSideApply();
        return new RoleRef(RBAC, "ClusterRole", name);
    }
}
