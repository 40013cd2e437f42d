package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.Orphans;
import dev.holdfast.operator.lock.migration.ShardMigration.LockLayout;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.lock.status.InheritedLeaseLimit;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.nodeset.NodeSetResolution;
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
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * Applies the Kubernetes objects that {@link LockResources} builds, and sets the holder labels. Thread-safe for
 * different locks.
 */
final class LockResourceApplier {

    private final DedicatedNodeSetCreator dedicatedNodeSetCreator;
    private final PodPatches patches;
    private final BiConsumer<String, List<Secret>> extendQuarantineToCoverLeasesInSecrets;
    private final ManagedResources<Secret, DistributedLock> secrets = new ManagedResources<>(Secret.class);
    private final ManagedResources<Service, DistributedLock> services =
            // Never delete a Service without an owner as obsolete, even if it has the holder Service's label. It may be
            // a user's copy.
            new ManagedResources<>(
                    Service.class,
                    (_, service) -> LockResources.isHolderService(service) && !Orphans.isOrphan(service));
    private final ManagedResources<EndpointSlice, DistributedLock> endpointSlices = new ManagedResources<>(
            EndpointSlice.class, (_, slice) -> LockResources.isEndpointSliceOfHolderService(slice));
    private final ManagedResources<RoleBinding, DistributedLock> roleBindings =
            new ManagedResources<>(RoleBinding.class, LockResources::isSidecarBinding);

    /**
     * Creates the applier of a lock's Kubernetes objects. Before it changes the Secret of a lock on the cluster-wide
     * node set, it calls the given callback to make the quarantine of restarted Redis nodes long enough for the leases
     * of the old and the new Secret.
     */
    LockResourceApplier(
            DedicatedNodeSetCreator dedicatedNodeSetCreator,
            PodPatches patches,
            BiConsumer<String, List<Secret>> extendQuarantineToCoverLeasesInSecrets) {
        this.extendQuarantineToCoverLeasesInSecrets = extendQuarantineToCoverLeasesInSecrets;
        this.dedicatedNodeSetCreator = dedicatedNodeSetCreator;
        this.patches = patches;
    }

    List<EventSource<?, DistributedLock>> eventSources(EventSourceContext<DistributedLock> context) {
        return EventSourceUtils.dependentEventSources(context, secrets, services, endpointSlices, roleBindings);
    }

    /**
     * Creates or updates the lock's Secret, RoleBinding and Service, and creates its dedicated node set if it requests
     * one that is missing. The Secret is written only if the lock's Redis nodes are resolved.
     */
    void apply(
            DistributedLock lock,
            Optional<Secret> existingSecret,
            LockLayout lockLayout,
            LockHolders holders,
            boolean isPausedElsewhere,
            ApplyErrors errors,
            Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        if (DedicatedNodeSetCreator.isRequestedBy(lock)
                && context.getSecondaryResource(RedisNodeSet.class).isEmpty()) {
            errors.runOrThrowIfTransient(
                    "RedisNodeSet",
                    () -> dedicatedNodeSetCreator.createIfAbsent(
                            lock.getMetadata().getNamespace()));
        }
        if (lockLayout.nodes() instanceof NodeSetResolution.Ready ready) {
            // The Secret is written only if Redis nodes are available. Otherwise the sidecars keep their old
            // configuration.
            errors.applyAndRecordFailure("Secret", () -> {
                Secret next = wanted.configurationSecret(
                        ready.nodes(),
                        lockLayout,
                        isPausedElsewhere,
                        InheritedLeaseLimit.appliesTo(lock, existingSecret));
                existingSecret
                        .filter(Orphans::isOrphan)
                        .ifPresent(orphan -> rejectOwnerlessSecretOfSharedLock(wanted, orphan, ready.nodes()));
                if (usesClusterRedis(lock)
                        && existingSecret
                                .filter(it -> it.getData().equals(next.getData()))
                                .isEmpty()) {
                    extendQuarantineToCoverLeasesInSecrets.accept(
                            ready.nodes().uid(),
                            Stream.concat(existingSecret.stream(), Stream.of(next))
                                    .toList());
                }
                secrets.apply(lock, List.of(next), context);
            });
        }
        errors.applyAndRecordFailure(
                "RoleBinding", () -> roleBindings.apply(lock, wanted.roleBindings(holders.serviceAccounts()), context));
        errors.applyAndRecordFailure("Service", () -> services.apply(lock, wanted.services(), context));
    }

    /**
     * Throws if a Secret without an owner reference belongs to a lock that several clusters share, so that the operator
     * does not adopt the Secret. This cluster may be a clone that was restored from another cluster's backup, and its
     * pods must not compete for the shared lock. The webhook keeps them from doing so only while the Secret has no
     * owner.
     */
    private static void rejectOwnerlessSecretOfSharedLock(LockResources lock, Secret orphan, LockFile.Nodes nodes) {
        if (nodes.sharing().isPresent() || lock.refersToSharedNodeSet(orphan)) {
            throw new IllegalArgumentException(orphan.getMetadata().getName()
                    + " comes from a backup or an earlier lock, and the operator never takes back the Secret of a lock that"
                    + " clusters share; delete it");
        }
    }

    private static boolean usesClusterRedis(DistributedLock lock) {
        return lock.getSpec().nodeSet() == null;
    }

    /** Sets the lock's pod condition to false on each pod that still reports a lease that it no longer holds. */
    void markStaleClaimantsAsNotHolding(LockHolders holders, ApplyErrors errors) {
        holders.staleClaimants()
                .forEach(pod -> errors.runOrThrowIfTransient(
                        "Pod", () -> patches.markPodAsNotHolding(holders.lockName(), pod)));
        holders.podsWithOnlyEndedLeases()
                .forEach(pod -> errors.runOrThrowIfTransient(
                        "Pod", () -> patches.markPodAsNotHoldingAfterRedisCheck(holders.lockName(), pod)));
    }

    /**
     * Points the lock's Service at the target pods, sets the holder label on them, and removes it from the other pods.
     */
    void updateEndpointsAndLabels(
            DistributedLock lock,
            LockHolders pods,
            List<Pod> targets,
            ApplyErrors errors,
            Context<DistributedLock> context) {
        errors.runOrThrowIfTransient(
                "EndpointSlice",
                () -> endpointSlices.apply(lock, desiredEndpointSlices(lock, targets, context), context));
        pods.allPods()
                .forEach(pod -> errors.runOrThrowIfTransient(
                        "Pod",
                        () -> patches.updateHolderLabelAndDeletionCost(pods.lockName(), pod, targets.contains(pod))));
    }

    /**
     * The desired EndpointSlices. Empty if the lock does not own the Service of that name, because the holders would
     * otherwise receive the traffic of an unrelated Service.
     */
    private static List<EndpointSlice> desiredEndpointSlices(
            DistributedLock lock, List<Pod> holders, Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        boolean hasService = wanted.services().stream()
                .flatMap(service -> context.getSecondaryResourcesAsStream(Service.class)
                        .filter(found -> ResourceID.fromResource(found).equals(ResourceID.fromResource(service))))
                .anyMatch(found -> found.hasOwnerReferenceFor(lock));
        return hasService ? wanted.endpointSlices(holders) : List.of();
    }
}
