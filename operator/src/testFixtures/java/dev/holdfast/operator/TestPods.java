package dev.holdfast.operator;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import io.fabric8.kubernetes.api.model.ContainerStateBuilder;
import io.fabric8.kubernetes.api.model.ContainerStatusBuilder;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.api.model.PodStatus;
import io.fabric8.kubernetes.api.model.PodStatusBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Creates pods in a namespace, and simulates what kubelets and sidecars write to them. */
record TestPods(KubernetesClient client, String namespace) {

    private static final String DELETION_COST = "controller.kubernetes.io/pod-deletion-cost";

    /** Creates a pod that runs, with a sidecar for these locks. Commas separate them. */
    void create(String name, String address, String locks) {
        create(
                new PodBuilder()
                        .withNewMetadata()
                        .endMetadata()
                        .withNewSpec()
                        .endSpec()
                        .build(),
                name,
                address,
                locks);
    }

    private void create(Pod from, String name, String address, String locks) {
        Pod pod = new PodBuilder(from)
                .editMetadata()
                .withName(name)
                .withNamespace(namespace)
                .addToLabels(PodContract.INJECT_LABEL, "true")
                .addToAnnotations(PodContract.LOCKS_ANNOTATION, locks)
                .endMetadata()
                .editSpec()
                .addNewInitContainer()
                .withName(PodContract.SIDECAR)
                .withImage("sidecar")
                .withRestartPolicy("Always")
                .endInitContainer()
                .addNewContainer()
                .withName("app")
                .withImage("app")
                .endContainer()
                .endSpec()
                .build();
        Pod created = client.resource(pod).create();
        PodStatus running = new PodStatusBuilder()
                .withPhase("Running")
                .withPodIP(address)
                .addNewPodIP(address)
                .addNewCondition()
                .withType("Ready")
                .withStatus("True")
                .endCondition()
                .withInitContainerStatuses(new ContainerStatusBuilder()
                        .withName(PodContract.SIDECAR)
                        .withImage("sidecar")
                        .withImageID("")
                        .withReady(true)
                        .withRestartCount(0)
                        .withState(new ContainerStateBuilder()
                                .withNewRunning()
                                .endRunning()
                                .build())
                        .build())
                .build();
        // Without unlock(), an edit fails with a conflict if the operator has patched the pod since it was read.
        client.resource(created)
                .unlock()
                .editStatus(it -> it.edit().withStatus(running).build());
    }

    /** Like {@link #create(String, String, String)}, with the lock's readiness gate. */
    void createGated(String name, String address, String lock) {
        create(
                new PodBuilder()
                        .withNewMetadata()
                        .endMetadata()
                        .withNewSpec()
                        .addNewReadinessGate(PodContract.conditionType(lock))
                        .endSpec()
                        .build(),
                name,
                address,
                lock);
    }

    /** Like {@link #create(String, String, String)}, with an owner and more labels. */
    void create(String name, String address, String locks, HasMetadata owner, Map<String, String> labels) {
        create(name, address, locks);
        client.pods()
                .inNamespace(namespace)
                .withName(name)
                .unlock()
                .edit(pod -> new PodBuilder(pod)
                        .editMetadata()
                        .addToLabels(labels)
                        .addToOwnerReferences(TestWorkloads.controlledBy(owner))
                        .endMetadata()
                        .build());
    }

    /** Notes the node set of each lock, like the webhook. */
    void annotateNodeSets(String pod, String sets) {
        annotate(pod, PodContract.NODE_SETS_ANNOTATION, sets);
    }

    /** Its sidecar waits for the lock. */
    void reportCampaigning(String pod, String lock) {
        patchStatus(pod, PatchType.STRATEGIC_MERGE, """
                {"status":{"conditions":[{"type":"%s","status":"False","reason":"Campaigning","message":"follows",\
                "lastTransitionTime":"2026-01-01T00:00:00Z"}]}}""".formatted(PodContract.conditionType(lock)));
    }

    /** It has {@code WhenHeld}, and its containers wait for the lock. */
    void waitToStart(String pod, String lock) {
        annotate(pod, PodContract.START_ANNOTATION, "WhenHeld");
        patchStatus(pod, PatchType.JSON_MERGE, "{\"status\":{\"phase\":\"Pending\"}}");
        reportCampaigning(pod, lock);
    }

    void setContainersReady(String pod, boolean ready) {
        patchStatus(pod, PatchType.STRATEGIC_MERGE, """
                {"status":{"conditions":[{"type":"ContainersReady","status":"%s"}]}}""".formatted(ready ? "True" : "False"));
    }

    /** The annotation that requests a hand-over; empty if there is none. */
    String handoverAnnotation(String pod, String lock) {
        return annotation(pod, PodContract.resignAnnotation(lock));
    }

    /** A ReplicaSet deletes pods with a low cost first; empty if there is none. */
    String deletionCost(String pod) {
        return annotation(pod, DELETION_COST);
    }

    void setDeletionCost(String pod, String cost) {
        annotate(pod, DELETION_COST, cost);
    }

    void annotate(String pod, String name, String value) {
        client.pods()
                .inNamespace(namespace)
                .withName(pod)
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        Serialization.asJson(Map.of("metadata", Map.of("annotations", Map.of(name, value)))));
    }

    String annotation(String pod, String name) {
        return client.pods()
                .inNamespace(namespace)
                .withName(pod)
                .get()
                .getMetadata()
                .getAnnotations()
                .getOrDefault(name, "");
    }

    /** Its sidecar reports this without a resource version, so there are no conflicts. */
    void reportHeld(String pod, String lock, long token) {
        reportHeld(pod, lock, Long.toString(token));
    }

    /** Holds one of several slots. */
    void reportHeld(String pod, String lock, long token, int slot) {
        reportHeld(pod, lock, token + " " + slot);
    }

    private void reportHeld(String pod, String lock, String token) {
        patchStatus(pod, PatchType.STRATEGIC_MERGE, """
                {"metadata":{"annotations":{"fencing-token.holdfast.dev/%1$s":"%2$s"}},
                 "status":{"conditions":[{"type":"holdfast.dev/%1$s","status":"True","reason":"Held","message":"holds it",
                  "lastTransitionTime":"2026-01-01T00:00:00Z"}]}}""".formatted(lock, token));
    }

    /** Its sidecar reports this now. It holds if the reason is {@code Held}. */
    void report(String pod, String lock, String reason, String message) {
        patchStatus(pod, PatchType.STRATEGIC_MERGE, """
                {"status":{"conditions":[{"type":"holdfast.dev/%s","status":"%s","reason":"%s","message":"%s",
                  "lastTransitionTime":"%s"}]}}""".formatted(
                        lock,
                        reason.equals("Held") ? "True" : "False",
                        reason,
                        message,
                        Instant.now().truncatedTo(ChronoUnit.SECONDS)));
    }

    /** Its sidecar reports now that it holds. */
    void reportAcquired(String pod, String lock, long token) {
        report(pod, lock, "Held", "holds with fencing token " + token);
    }

    /** Its sidecar reports now that it owns these shards, each with this token. */
    void reportShards(String pod, String lock, int of, long token, int... shards) {
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        ShardReport report = new ShardReport(
                of,
                IntStream.of(shards)
                        .mapToObj(shard -> new ShardReport.OwnedShard(shard, token, now))
                        .toList());
        patchStatus(
                pod, PatchType.STRATEGIC_MERGE, """
                {"metadata":{"annotations":{"shards.holdfast.dev/%1$s":"%2$s"}},
                 "status":{"conditions":[{"type":"holdfast.dev/%1$s","status":"True","reason":"Held","message":"%3$s",
                  "lastTransitionTime":"%4$s"}]}}""".formatted(lock, report.annotation(), report.message(lock), now));
    }

    /** Its sidecar has reported this for a long time. */
    void reportNoQuorum(String pod, String lock) {
        reportNoQuorum(pod, lock, "no quorum");
    }

    void reportNoQuorum(String pod, String lock, String message) {
        patchStatus(pod, PatchType.STRATEGIC_MERGE, """
                {"status":{"conditions":[{"type":"holdfast.dev/%s","status":"False","reason":"NoQuorum",
                  "message":"%s","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}""".formatted(lock, message));
    }

    /** The kubelet reports that the sidecar has ended. */
    void killSidecar(String pod) {
        patchStatus(pod, PatchType.JSON_MERGE, """
                {"status":{"initContainerStatuses":[{"name":"%s","image":"sidecar","imageID":"","ready":false,"restartCount":0,\
                "state":{"terminated":{"exitCode":137,"finishedAt":"2026-01-01T00:00:05Z"}}}]}}""".formatted(PodContract.SIDECAR));
    }

    /** The kubelet reports that the sidecar runs. */
    void runSidecar(String pod) {
        patchStatus(pod, PatchType.JSON_MERGE, """
                {"status":{"initContainerStatuses":[{"name":"%s","image":"sidecar","imageID":"","ready":true,"restartCount":0,\
                "state":{"running":{}}}]}}""".formatted(PodContract.SIDECAR));
    }

    void runSidecarSince(String pod, String time) {
        patchStatus(pod, PatchType.JSON_MERGE, """
                {"status":{"initContainerStatuses":[{"name":"%s","image":"sidecar","imageID":"","ready":true,"restartCount":0,\
                "state":{"running":{"startedAt":"%s"}}}]}}""".formatted(PodContract.SIDECAR, time));
    }

    /** The kubelet has not reported the sidecar yet. */
    void clearSidecarStatus(String pod) {
        patchStatus(pod, PatchType.JSON_MERGE, "{\"status\":{\"initContainerStatuses\":[]}}");
    }

    private void patchStatus(String pod, PatchType type, String patch) {
        client.pods().inNamespace(namespace).withName(pod).subresource("status").patch(PatchContext.of(type), patch);
    }

    void delete(String pod) {
        client.pods().inNamespace(namespace).withName(pod).withGracePeriod(0).delete();
    }

    PodCondition condition(String pod, String lock) {
        return conditionOfType(pod, PodContract.conditionType(lock));
    }

    PodCondition conditionOfType(String pod, String type) {
        return client.pods().inNamespace(namespace).withName(pod).get().getStatus().getConditions().stream()
                .filter(condition -> condition.getType().equals(type))
                .findAny()
                .orElseThrow();
    }

    /** The pods with the holder's label. */
    List<String> podsWithHolderLabel(String lock) {
        return client
                .pods()
                .inNamespace(namespace)
                .withLabel(PodContract.holderLabel(lock), "true")
                .list()
                .getItems()
                .stream()
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }
}
