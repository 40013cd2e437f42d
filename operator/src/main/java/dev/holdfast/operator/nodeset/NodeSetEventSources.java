package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.OwnerAwareEventSource;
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

/**
 * Creates the informers for Secrets, locks and Redis pods, which cache these objects and trigger node set
 * reconciliations.
 */
final class NodeSetEventSources {

    private NodeSetEventSources() {}

    /**
     * Creates the informer for the operator's Secrets. A namespace's credentials for the cluster-wide node set are mapped to
     * that set, in the operator's namespace.
     */
    static InformerEventSource<Secret, RedisNodeSet> secrets(
            EventSourceContext<RedisNodeSet> context, String operatorNamespace) {
        return new OwnerAwareEventSource<>(
                InformerEventSourceConfiguration.from(Secret.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.MANAGED_BY_SELECTOR)
                        .withInformerListLimit(ManagedResources.LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(secret -> nodeSetIdFromLabel(
                                secret,
                                secret.getMetadata().getName().equals(PodContract.CLUSTER_CREDENTIALS)
                                        ? operatorNamespace
                                        : secret.getMetadata().getNamespace()))
                        .build(),
                context);
    }

    static InformerEventSource<DistributedLock, RedisNodeSet> locks(EventSourceContext<RedisNodeSet> context) {
        return new OwnerAwareEventSource<>(
                InformerEventSourceConfiguration.from(DistributedLock.class, RedisNodeSet.class)
                        .withInformerListLimit(ManagedResources.LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(lock -> nodeSetId(
                                lock.getSpec().nodeSet(), lock.getMetadata().getNamespace()))
                        // Ignore updates, because a lock's node set is immutable.
                        .withOnUpdateFilter((_, _) -> false)
                        .build(),
                context);
    }

    static InformerEventSource<Pod, RedisNodeSet> pods(EventSourceContext<RedisNodeSet> context) {
        return new OwnerAwareEventSource<>(
                InformerEventSourceConfiguration.from(Pod.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.MANAGED_BY_SELECTOR + ',' + Labels.NODE_SET)
                        .withInformerListLimit(ManagedResources.LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(
                                pod -> nodeSetIdFromLabel(pod, pod.getMetadata().getNamespace()))
                        // React only if the pod's Kubernetes node changes. Readiness changes arrive through the
                        // StatefulSet.
                        .withOnUpdateFilter((updated, before) ->
                                !Placement.kubernetesNodeOf(updated).equals(Placement.kubernetesNodeOf(before)))
                        .build(),
                context);
    }

    private static Set<ResourceID> nodeSetIdFromLabel(HasMetadata object, String namespace) {
        return nodeSetId(object.getMetadata().getLabels().get(Labels.NODE_SET), namespace);
    }

    private static Set<ResourceID> nodeSetId(@Nullable String set, String namespace) {
        return set == null ? Set.of() : Set.of(new ResourceID(set, namespace));
    }
}
