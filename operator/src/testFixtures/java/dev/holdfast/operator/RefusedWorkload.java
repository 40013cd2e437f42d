package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** A workload whose only pod was refused a minute ago. The test API server has no controllers, so this writes their status and Event. */
record RefusedWorkload(KubernetesClient client, HasMetadata resource) {

    static final String QUOTA_MESSAGE = "pods \"app-1\" is forbidden: exceeded quota: full";

    /** With the lock {@code payments}, refused by a quota. */
    static RefusedWorkload create(TestNamespace namespace, String kind, String name) {
        return create(namespace, kind, name, "holdfast.dev/locks: payments", QUOTA_MESSAGE);
    }

    /** @param annotations of its pods, in YAML */
    static RefusedWorkload create(
            TestNamespace namespace, String kind, String name, String annotations, String message) {
        boolean isJob = kind.equals("Job");
        KubernetesClient client = namespace.client();
        HasMetadata resource = client.resource("""
                apiVersion: %s/v1
                kind: %s
                metadata: {name: %s, namespace: %s}
                spec:
                  %s
                  template:
                    metadata: {labels: {app: a, holdfast.dev/inject: "true"}, annotations: {%s}}
                    spec: {restartPolicy: %s, containers: [{name: app, image: app}]}
                """.formatted(
                                isJob ? "batch" : "apps",
                                kind,
                                name,
                                namespace.name(),
                                isJob ? "" : "selector: {matchLabels: {app: a}}",
                                annotations,
                                isJob ? "Never" : "Always"))
                .create();
        namespace.apply("""
                apiVersion: v1
                kind: Event
                metadata: {name: %s.refused}
                involvedObject: {kind: %s, name: %s, namespace: %s, uid: %s}
                reason: FailedCreate
                lastTimestamp: "%s"
                message: >-
                  %s
                """.formatted(
                        name,
                        kind,
                        name,
                        namespace.name(),
                        resource.getMetadata().getUid(),
                        Instant.now().minusSeconds(60).truncatedTo(ChronoUnit.SECONDS),
                        message));
        RefusedWorkload workload = new RefusedWorkload(client, resource);
        if (kind.equals("DaemonSet")) {
            workload.patchStatus("{\"desiredNumberScheduled\":1}");
        }
        return workload;
    }

    void patch(String json) {
        client.resource(resource).patch(PatchContext.of(PatchType.JSON_MERGE), json);
    }

    void patchStatus(String json) {
        client.resource(resource)
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":" + json + '}');
    }
}
