package dev.holdfast.operator.access;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shortens the quarantine of a restarted Redis node, separately for each namespace on the cluster's Redis. The node
 * must wait only for that namespace's lease bound: the longest lease that can exist there.
 *
 * <p>Mutual exclusion depends on two rules. First, a bound is raised before sidecars get a lock configuration with a
 * longer lease. Second, the bound for a quarantine is read only after the Redis node has lost its data. Together they
 * ensure that the bound covers every lease that the node has forgotten. In any doubt, the quarantine lasts for
 * {@code maxLeaseDuration}.
 *
 * <p>Thread-safe. Calls block on the API server.
 */
public final class Quarantines {

    private static final Logger log = LoggerFactory.getLogger(Quarantines.class);

    /** The quarantine of a namespace that has had no lock yet. It equals the shortest lease that a lock can have. */
    private static final Duration MIN_QUARANTINE = Duration.ofSeconds(1);

    private final KubernetesClient client;
    private final Clock wallClock;
    private final boolean trustsWallClocks;
    private final LeaseBoundsStore leaseBoundsStore;
    private final PendingLeaseBounds pendingLeaseBounds;
    private final WallClockRecoveryPolicy wallClockRecoveryPolicy;

    /**
     * Limits concurrent reads of lease bounds. After a Redis restart, the bounds of all namespaces are read at once,
     * which must not starve the operator's other requests.
     */
    private final Semaphore leaseBoundReadPermits = new Semaphore(4);

    /** Lease bounds that must be raised, by set uid. The first thread that writes raises all of them in one batch. */
    private final Map<String, Duration> leaseBoundsToRaiseBySetUid = new ConcurrentHashMap<>();

    private volatile LeaseBounds lastKnownLeaseBounds = LeaseBounds.NONE;
    private volatile boolean hasSyncedLeaseBoundsVersionWithRedis;

    /** Provides the pods with a sidecar that have not terminated. */
    public interface ActivePods {
        Stream<Pod> listCached();

        /** Returns a counter that increases each time the pod cache has been stale. */
        long cacheOutageCount();

        /** Lists the pods of a namespace from the API server, bypassing the cache. */
        Stream<Pod> listFromApiServer(String namespace);
    }

    public Quarantines(KubernetesClient client, NodeSetSettings settings, ActivePods pods, Clock wallClock) {
        this.client = client;
        this.wallClock = wallClock;
        this.trustsWallClocks = settings.trustsWallClocks();
        this.leaseBoundsStore = new LeaseBoundsStore(client);
        this.pendingLeaseBounds = new PendingLeaseBounds(client, pods, wallClock, settings.secretPropagationTimeout());
        this.wallClockRecoveryPolicy = new WallClockRecoveryPolicy(System::nanoTime);
    }

    /** Stores a lease bound of zero for new logical sets. Call it before their uids are published anywhere. */
    void initializeLeaseBounds(RedisNodeSet set, List<String> uids) {
        lastKnownLeaseBounds = leaseBoundsStore.update(set, before -> before.withZeroLeaseBoundsForNewSets(uids));
    }

    /**
     * Whether these lock configurations allow longer leases than the namespace's stored lease bound. If so, call
     * {@link #raiseLeaseBound} before publishing them. The increase is also queued, so that the next {@link #raiseLeaseBound} of
     * any thread writes it in the same batch.
     */
    boolean isLeaseBoundTooLow(RedisNodeSet set, String uid, PublishedLockFiles files) {
        Duration needed = files.requiredQuarantine(uid, maxLeaseDuration(set));
        LeaseBounds bounds = leaseBoundsStore.read(set);
        boolean isLeaseBoundTooLow =
                !bounds.raisedTo(Map.of(uid, needed), maxLeaseDuration(set)).equals(bounds);
        if (isLeaseBoundTooLow) {
            leaseBoundsToRaiseBySetUid.merge(uid, needed, (one, other) -> Collections.max(List.of(one, other)));
        }
        return isLeaseBoundTooLow;
    }

    void raiseLeaseBound(RedisNodeSet set, String uid, PublishedLockFiles files) {
        Map<String, Duration> others = Map.copyOf(leaseBoundsToRaiseBySetUid);
        others.forEach(leaseBoundsToRaiseBySetUid::remove);
        Map<String, Duration> own = Map.of(uid, files.requiredQuarantine(uid, maxLeaseDuration(set)));
        lastKnownLeaseBounds = leaseBoundsStore.update(
                set, before -> before.raisedTo(others, maxLeaseDuration(set)).raisedTo(own, maxLeaseDuration(set)));
    }

    /**
     * Synchronizes the write counter ("version") of the stored lease bounds between this process and the Redis nodes:
     * both keep the highest value. That counter reveals a restore of etcd, and its copy in Redis survives a restart of
     * the operator. Call this method before {@link #reconcileLeaseBounds}.
     *
     * @param areAllNodesReachable whether all Redis nodes respond. If false, the synchronization is skipped, because
     *     waiting for an unresponsive node would delay the start of a quarantine. It is never skipped until it has
     *     succeeded once
     */
    void syncLeaseBoundsVersionWithRedis(LongFunction<List<Outcome<Long>>> raiseOnNodes, boolean areAllNodesReachable) {
        if (areAllNodesReachable || !hasSyncedLeaseBoundsVersionWithRedis) {
            for (Outcome<Long> outcome : raiseOnNodes.apply(leaseBoundsStore.recordAndGetHighestSeenVersion(0))) {
                if (outcome instanceof Outcome.Done(Long version)) {
                    leaseBoundsStore.recordAndGetHighestSeenVersion(version);
                    hasSyncedLeaseBoundsVersionWithRedis = true;
                }
            }
        }
    }

    /**
     * Updates the stored lease bounds: adds missing ones as pending, confirms or raises existing ones, and drops those
     * of deleted sets. A failure is only logged: it merely keeps quarantines long, and must not stop the set's
     * reconciliation.
     */
    void reconcileLeaseBounds(RedisNodeSet set, Map<String, String> namespacesBySetUid, List<Secret> cachedSecrets) {
        try {
            lastKnownLeaseBounds = leaseBoundsStore.update(
                    set,
                    before -> pendingLeaseBounds.computeUpdatedLeaseBounds(
                            before, namespacesBySetUid, cachedSecrets, maxLeaseDuration(set)));
        } catch (KubernetesClientException e) {
            lastKnownLeaseBounds = LeaseBounds.NONE;
            log.atWarn()
                    .addKeyValue("reason", e.getMessage())
                    .log("the bounds of quarantines cannot be updated; the operator tries again");
        }
    }

    /**
     * Returns the policy that tells the lock engine how early a restarted Redis node may leave quarantine on one set.
     *
     * @param uid the uid of a namespace's logical set, or of the node set itself. The node set itself has no locks. It
     *     uses the longest quarantine of all namespaces, so that its status shows when a Redis node serves all of them
     *     again
     * @param namespacesBySetUid the names of the namespaces, by the uids of their logical sets
     */
    EarlyAdmission earlyQuarantineEndPolicyFor(
            RedisNodeSet set, String uid, Map<String, String> namespacesBySetUid, MultiTenantNodes nodes) {
        return new EarlyAdmission() {
            @Override
            public CompletionStage<Bound> readBound() {
                return inBackground(() -> {
                    String namespace = namespacesBySetUid.get(uid);
                    Duration bound = namespace == null
                            ? readMaxLeaseBoundOfAllNamespaces(set, namespacesBySetUid)
                            : readRequiredQuarantine(set, uid, namespace);
                    return new Bound(Collections.max(List.of(bound, MIN_QUARANTINE)), trustsWallClocks);
                });
            }

            @Override
            public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
                return inBackground(() -> wallClockRecoveryPolicy.mayEndQuarantineEarly(
                        watchedFor, () -> nodes.clockOffsets(wallClock::instant)));
            }
        };
    }

    private Duration readMaxLeaseBoundOfAllNamespaces(RedisNodeSet set, Map<String, String> namespacesBySetUid) {
        LeaseBounds bounds = leaseBoundsStore.read(set);
        return namespacesBySetUid.keySet().stream()
                .map(uid -> bounds.confirmedLeaseBound(uid).orElse(maxLeaseDuration(set)))
                .max(Comparator.naturalOrder())
                .orElse(maxLeaseDuration(set));
    }

    /**
     * Returns how long a restarted Redis node must stay in quarantine for one namespace. That is the greater of the
     * namespace's stored lease bound and the quarantine that its current lock configurations need.
     *
     * <p>The configurations are checked too, because a user or a restore from a backup may have
     * written one without raising the bound. They must be read before the bound. If a configuration was replaced before
     * that read, the bound had already been raised to cover it, so the later read of the bound still accounts for its
     * leases.
     */
    private Duration readRequiredQuarantine(RedisNodeSet set, String uid, String namespace) {
        if (lastKnownLeaseBounds.confirmedLeaseBound(uid).isEmpty()) {
            return maxLeaseDuration(set);
        }
        leaseBoundReadPermits.acquireUninterruptibly();
        try {
            if (hasPausedLock(namespace)) {
                return maxLeaseDuration(set);
            }
            Duration published =
                    PublishedLockFiles.list(client, namespace).requiredQuarantine(uid, maxLeaseDuration(set));
            return Collections.max(List.of(
                    published,
                    leaseBoundsStore.read(set).confirmedLeaseBound(uid).orElse(maxLeaseDuration(set))));
        } finally {
            leaseBoundReadPermits.release();
        }
    }

    /**
     * Whether the namespace has a paused lock on the cluster's Redis. Its quarantine is not shortened, because the
     * operator needs that time to write the lock's pause marker to a restarted Redis node again.
     */
    private boolean hasPausedLock(String namespace) {
        return client.resources(DistributedLock.class).inNamespace(namespace).list().getItems().stream()
                .filter(lock -> lock.getSpec().nodeSet() == null && lock.getStatus() != null)
                .anyMatch(lock -> Boolean.TRUE.equals(lock.getStatus().barred()));
    }

    private static Duration maxLeaseDuration(RedisNodeSet set) {
        return set.getSpec().maxLeaseDuration();
    }

    private static <T> CompletionStage<T> inBackground(Supplier<T> call) {
        return CompletableFuture.supplyAsync(call, Thread.ofVirtual().name("early-admission")::start);
    }
}
