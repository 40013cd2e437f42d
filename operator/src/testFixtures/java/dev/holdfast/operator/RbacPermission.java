package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.rbac.PolicyRule;
import java.util.stream.Stream;

/** An RBAC permission to use a verb on a resource. */
record RbacPermission(String verb, String group, String resource) {

    private static final int CREATED = 201;

    static Stream<RbacPermission> of(PolicyRule rule) {
        return rule.getApiGroups().stream()
                .flatMap(group -> rule.getResources().stream()
                        .flatMap(resource ->
                                rule.getVerbs().stream().map(verb -> new RbacPermission(verb, group, resource))));
    }

    /** An apply that creates an object needs the right to create too. */
    static Stream<RbacPermission> neededFor(ApiCall call) {
        RbacPermission rbacPermission = new RbacPermission(call.verb(), call.group(), call.resource());
        return call.verb().equals("patch") && call.status() == CREATED
                ? Stream.of(rbacPermission, new RbacPermission("create", call.group(), call.resource()))
                : Stream.of(rbacPermission);
    }

    @Override
    public String toString() {
        return verb + ' ' + resource + (group.isEmpty() ? "" : '.' + group);
    }
}
