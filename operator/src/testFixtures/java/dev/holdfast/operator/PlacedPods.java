package dev.holdfast.operator;

import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.BindingBuilder;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;

/**
 * Creates pods of the lock {@code payments} with a given zone, Kubernetes node and age. The operator reads all
 * timestamps from the pods.
 */
record PlacedPods(TestNamespace namespace) {

    static final String LOCK = "payments";

    /** The pod campaigns. Its machine has the same name, and need not exist. */
    void create(String name, String zone, Duration readyFor) {
        namespace.pods().create(name, "10.1.1.1", LOCK);
        namespace
                .client()
                .resource(new BindingBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .withNewTarget()
                        .withKind("Node")
                        .withName(name)
                        .endTarget()
                        .build())
                .create();
        String ready =
                Instant.now().minus(readyFor).truncatedTo(ChronoUnit.SECONDS).toString();
        namespace
                .client()
                .pods()
                .inNamespace(namespace.name())
                .withName(name)
                .subresource("status")
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), """
                        {"metadata":{"labels":{"zone":"%s"}},
                         "status":{"conditions":[{"type":"ContainersReady","status":"True","lastTransitionTime":"%s"}]}}""".formatted(zone, ready));
        namespace.pods().reportCampaigning(name, LOCK);
    }

    void setUnready(String name, Instant since) {
        namespace
                .client()
                .pods()
                .inNamespace(namespace.name())
                .withName(name)
                .subresource("status")
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), """
                        {"status":{"conditions":[{"type":"ContainersReady","status":"False","lastTransitionTime":"%s"}]}}""".formatted(since));
    }

    /** Its sidecar reports that it has released the lock, and the next one that it holds from now on. */
    void handOver(String from, String to, long token) {
        namespace.pods().report(from, LOCK, "Campaigning", "follows");
        namespace.pods().annotate(to, PodContract.fencingTokenAnnotation(LOCK), Long.toString(token));
        namespace.pods().reportAcquired(to, LOCK, token);
        namespace.awaitHolder(LOCK, to + ':' + token);
    }

    String request(String pod) {
        return namespace.pods().handoverAnnotation(pod, LOCK);
    }

    /** The messages of the namespace's Events with this reason. */
    List<String> events(String reason) {
        return namespace.list(Event.class).stream()
                .filter(event -> event.getReason().equals(reason))
                .map(Event::getMessage)
                .toList();
    }

    /** How the lock's first turn has ended. */
    String firstTermEndReason() {
        var turn = Objects.requireNonNull(namespace.status(LOCK).orElseThrow().history())
                .getFirst();
        return turn.ended() + ": " + turn.message();
    }
}
