package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.rbac.PolicyRule;
import java.util.stream.Stream;

/** An RBAC permission to use a verb on a resource. */
record Right(String verb, String group, String resource) {

    private static final int CREATED = 201;

    static Stream<Right> of(PolicyRule rule) {
        return rule.getApiGroups().stream()
                .flatMap(group -> rule.getResources().stream()
                        .flatMap(resource -> rule.getVerbs().stream().map(verb -> new Right(verb, group, resource))));
    }

    /** An apply that creates an object needs the right to create too. */
    static Stream<Right> neededFor(ApiCall call) {
        Right right = new Right(call.verb(), call.group(), call.resource());
        return call.verb().equals("patch") && call.status() == CREATED
                ? Stream.of(right, new Right("create", call.group(), call.resource()))
                : Stream.of(right);
    }

    @Override
    public String toString() {
        return verb + ' ' + resource + (group.isEmpty() ? "" : '.' + group);
    }
}
