package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.TidyEventSource;
import dev.holdfast.operator.nodeset.placement.Placement;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The changes of Secrets, locks and Redis pods that start a node set's reconciliation, and their caches. */
final class NodeSetEventSources {

    private NodeSetEventSources() {}

    /** The credentials of namespaces on the cluster's Redis belong to the cluster's set. */
    static InformerEventSource<Secret, RedisNodeSet> secrets(
            EventSourceContext<RedisNodeSet> context, String operatorNamespace) {
        return new TidyEventSource<>(
                InformerEventSourceConfiguration.from(Secret.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.SELECTOR)
                        .withInformerListLimit(ManagedResources.PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(secret -> labelledSet(
                                secret,
                                secret.getMetadata().getName().equals(PodContract.CLUSTER_CREDENTIALS)
                                        ? operatorNamespace
                                        : secret.getMetadata().getNamespace()))
                        .build(),
                context);
    }

    static InformerEventSource<DistributedLock, RedisNodeSet> locks(EventSourceContext<RedisNodeSet> context) {
        return new TidyEventSource<>(
                InformerEventSourceConfiguration.from(DistributedLock.class, RedisNodeSet.class)
                        .withInformerListLimit(ManagedResources.PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(lock -> named(
                                lock.getSpec().nodeSet(), lock.getMetadata().getNamespace()))
                        // Updates do not matter here, because a lock never changes its node set.
                        .withOnUpdateFilter((_, _) -> false)
                        .build(),
                context);
    }

    static InformerEventSource<Pod, RedisNodeSet> pods(EventSourceContext<RedisNodeSet> context) {
        return new TidyEventSource<>(
                InformerEventSourceConfiguration.from(Pod.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.SELECTOR + ',' + Labels.NODE_SET)
                        .withInformerListLimit(ManagedResources.PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(
                                pod -> labelledSet(pod, pod.getMetadata().getNamespace()))
                        // Only the machine matters here. The StatefulSet shows whether a pod is Ready.
                        .withOnUpdateFilter(
                                (now, before) -> !Placement.machineOf(now).equals(Placement.machineOf(before)))
                        .build(),
                context);
    }

    private static Set<ResourceID> labelledSet(HasMetadata object, String namespace) {
        return named(object.getMetadata().getLabels().get(Labels.NODE_SET), namespace);
    }

    private static Set<ResourceID> named(@Nullable String set, String namespace) {
        return set == null ? Set.of() : Set.of(new ResourceID(set, namespace));
    }
}
