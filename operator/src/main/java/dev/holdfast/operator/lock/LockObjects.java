package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.lock.ShardMigration.Division;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.OwnNodeSet;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceUtils;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.EventSource;
import java.util.List;

/** Writes what {@link LockResources} builds, and the labels of the holders. Thread-safe for different locks. */
final class LockObjects {

    private final OwnNodeSet ownNodeSet;
    private final PodPatches patches;
    private final ManagedResources<Secret, DistributedLock> secrets = new ManagedResources<>(Secret.class);
    private final ManagedResources<Service, DistributedLock> services =
            new ManagedResources<>(Service.class, (_, service) -> LockResources.isHolderService(service));
    private final ManagedResources<EndpointSlice, DistributedLock> endpoints =
            new ManagedResources<>(EndpointSlice.class, (_, slice) -> LockResources.isHolderSlice(slice));
    private final ManagedResources<RoleBinding, DistributedLock> roleBindings =
            new ManagedResources<>(RoleBinding.class, LockResources::isSidecarBinding);

    LockObjects(OwnNodeSet ownNodeSet, PodPatches patches) {
        this.ownNodeSet = ownNodeSet;
        this.patches = patches;
    }

    List<EventSource<?, DistributedLock>> eventSources(EventSourceContext<DistributedLock> context) {
        return EventSourceUtils.dependentEventSources(context, secrets, services, endpoints, roleBindings);
    }

    /** Applies the Secret, the RoleBindings and the Service. */
    void apply(
            DistributedLock lock,
            Division division,
            LockHolders holders,
            boolean isPausedElsewhere,
            ApplyErrors errors,
            Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        if (OwnNodeSet.isWantedBy(lock)
                && context.getSecondaryResource(RedisNodeSet.class).isEmpty()) {
            errors.applyOrThrow(
                    "RedisNodeSet", () -> ownNodeSet.create(lock.getMetadata().getNamespace()));
        }
        if (division.nodes() instanceof LockNodes.Ready ready) {
            // Without nodes, the sidecars keep their old configuration.
            errors.collect(
                    "Secret",
                    () -> secrets.apply(
                            lock, List.of(wanted.configuration(ready.nodes(), division, isPausedElsewhere)), context));
        }
        errors.collect(
                "RoleBinding", () -> roleBindings.apply(lock, wanted.roleBindings(holders.serviceAccounts()), context));
        errors.collect("Service", () -> services.apply(lock, wanted.services(), context));
    }

    /** Corrects the pods that wrongly say that they hold. */
    void withdrawClaims(LockHolders holders, ApplyErrors errors) {
        holders.claims().forEach(pod -> errors.applyOrThrow("Pod", () -> patches.withdraw(holders.lock(), pod)));
    }

    /** Leads the Service to the holders, and labels them. */
    void expose(DistributedLock lock, LockHolders holders, ApplyErrors errors, Context<DistributedLock> context) {
        errors.applyOrThrow("EndpointSlice", () -> endpoints.apply(lock, endpoints(lock, holders, context), context));
        List<Pod> leaders = holders.pods();
        holders.all()
                .forEach(pod ->
                        errors.applyOrThrow("Pod", () -> patches.label(holders.lock(), pod, leaders.contains(pod))));
    }

    /** Empty if the lock does not own the Service of that name. The holders would get traffic that is not for them. */
    private static List<EndpointSlice> endpoints(
            DistributedLock lock, LockHolders holders, Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        boolean hasService = wanted.services().stream()
                .flatMap(service -> context.getSecondaryResourcesAsStream(Service.class)
                        .filter(found -> ResourceID.fromResource(found).equals(ResourceID.fromResource(service))))
                .anyMatch(found -> found.hasOwnerReferenceFor(lock));
        return hasService ? wanted.endpoints(holders.pods()) : List.of();
    }
}
