package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.admin.EndedLeases;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.PauseMarker;
import dev.holdfast.redlock.internal.admin.UnreachableHolderNotifier;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The operator's administrative operations on locks in Redis: pausing and resuming a lock (see {@link PauseMarker}),
 * releasing the leases of terminated pods, marking holders as unreachable, and reading lock entries. Calls block on
 * Redis unless stated otherwise. Thread-safe.
 */
public final class LockAdmin {

    private final NodeClient nodeClient;
    private final Function<RedisNodeSet, NodeClient.Credentials> credentials;
    private final Environment environment = new SystemEnvironment();

    public LockAdmin(NodeClient nodes, Function<RedisNodeSet, NodeClient.Credentials> credentials) {
        this.nodeClient = nodes;
        this.credentials = credentials;
    }

    /**
     * The state of a lock on the Redis nodes after an attempt to pause it.
     *
     * @param isPaused whether the lock is fully paused: no pod holds a slot or can acquire one
     * @param hasQuorum whether a majority of the Redis nodes responded and is not quarantined
     * @param maxFencingToken if the lock is paused, an upper limit for the fencing tokens of all its holders on these
     *     nodes
     * @param leases the leases that may still be valid
     * @param nodeErrors a readable explanation for each node that did not count toward the quorum
     */
    public record PauseState(
            boolean isPaused,
            boolean hasQuorum,
            long maxFencingToken,
            List<ActiveLease> leases,
            List<String> nodeErrors) {}

    /**
     * A lease that may still be valid.
     *
     * @param pod the holder's pod name, or {@code pod.cluster} for a pod of another cluster
     * @param isRenewalBlocked whether the Redis nodes refuse to renew the lease
     */
    public record ActiveLease(String pod, long token, boolean isRenewalBlocked) {}

    /**
     * Pauses one lock by setting pause markers on its slots. Not thread-safe, because it tracks how long it has
     * observed each lease.
     */
    public final class LockPauser {
        private final PauseMarker pauseMarkers;

        private LockPauser(PauseMarker pauseMarkers) {
            this.pauseMarkers = pauseMarkers;
        }

        /**
         * Sets pause markers on the slots that are free, and returns the resulting state.
         *
         * @param lockNodes the nodes as given in the lock file: the set itself, or a logical set on its nodes
         * @param podsDeniedRenewal the pods of this cluster whose leases the nodes must no longer renew
         * @param releaseWaitTimeout how long to wait for releases
         */
        public PauseState pauseFreeSlots(
                RedisNodeSet set,
                LockFile.Nodes lockNodes,
                Set<String> podsDeniedRenewal,
                Duration releaseWaitTimeout) {
            // If several clusters share the lock, block the renewals of this cluster's pods only. A pod might keep
            // working after it has lost the lock, and only the operator of its own cluster knows whether it would.
            Set<String> holders = lockNodes
                    .sharing()
                    .map(sharing -> podsDeniedRenewal.stream()
                            .map(pod -> Sharing.holder(pod, sharing.cluster()))
                            .collect(Collectors.toSet()))
                    .orElse(podsDeniedRenewal);
            PauseMarker.Survey survey;
            try {
                survey = nodeClient.withAdminAccess(
                        set,
                        credentials.apply(set),
                        it -> pauseMarkers.advance(
                                toEngineNodeSet(it, lockNodes), it.resolver(), holders::contains, releaseWaitTimeout));
            } catch (IllegalArgumentException e) {
                // A Redis address may be invalid, because the CRD checks endpoints only on creation, and not those of a
                // stored set.
                return new PauseState(false, false, 0, List.of(), List.of(String.valueOf(e.getMessage())));
            }
            return new PauseState(
                    survey.isBarred(),
                    survey.faults().size() <= NodeSetNames.addresses(set).size() / 2,
                    survey.greatestToken(),
                    survey.leases().stream()
                            .map(lease -> new ActiveLease(
                                    lockNodes
                                            .sharing()
                                            .map(sharing -> sharing.shortName(lease.holder()))
                                            .orElse(lease.holder()),
                                    lease.token(),
                                    lease.isDisplaced()))
                            .toList(),
                    survey.faults());
        }
    }

    private static NodeSet toEngineNodeSet(MultiTenantNodes nodes, LockFile.Nodes lockNodes) {
        NodeSet set = nodes.set(lockNodes.uid());
        return lockNodes
                .sharing()
                .map(sharing -> set.sharedBy(sharing.ownFirst()))
                .orElse(set);
    }

    /** Creates the object that pauses a lock. This call does not access Redis. */
    public LockPauser newPauser(String lock, boolean hasShards) {
        String successor = PodContract.SUSPENDING_SUCCESSOR;
        return new LockPauser(
                hasShards
                        ? PauseMarker.ofShards(lock, successor, environment)
                        : new PauseMarker(lock, successor, environment));
    }

    /**
     * Releases the leases of a terminated pod in Redis; see {@link EndedLeases#release}. Runs asynchronously, so that
     * an unresponsive Redis node does not delay updating the Service for the next holder.
     *
     * <p>The next holder still waits for {@code lockDelay}. The pod may have died while its application was allowed to
     * use the lock, and a database query that it started may still be running.
     */
    public void releaseLeasesAsync(
            RedisNodeSet set,
            LockFile.Nodes lockNodes,
            String lock,
            String pod,
            Map<Integer, Long> fencingTokensBySlot) {
        String holder = holderNameOnRedis(lockNodes, pod);
        MultiTenantNodes shared = nodeClient.withAdminAccess(set, credentials.apply(set), Function.identity());
        NodeSet on = toEngineNodeSet(shared, lockNodes);
        Thread.ofVirtual()
                .name("release-ended")
                .start(() -> EndedLeases.release(on, shared.resolver(), lock, holder, fencingTokensBySlot, true));
    }

    /**
     * Marks a lock's holder as unreachable in Redis, which asks it to leave the lock to other pods; see
     * {@link UnreachableHolderNotifier#mark}. Runs asynchronously, because one of the Redis nodes is often unreachable
     * along with the pod.
     */
    public void markHolderUnreachableAsync(
            RedisNodeSet set, LockFile.Nodes lockNodes, String lock, String pod, Duration markTtl) {
        MultiTenantNodes shared = nodeClient.withAdminAccess(set, credentials.apply(set), Function.identity());
        NodeSet on = toEngineNodeSet(shared, lockNodes);
        Thread.ofVirtual()
                .name("mark-unreachable")
                .start(() -> UnreachableHolderNotifier.mark(
                        on, shared.resolver(), lock, holderNameOnRedis(lockNodes, pod), markTtl));
    }

    private static String holderNameOnRedis(LockFile.Nodes lockNodes, String pod) {
        return lockNodes
                .sharing()
                .map(sharing -> Sharing.holder(pod, sharing.cluster()))
                .orElse(pod);
    }

    /** Reads the leases that the Redis nodes store for these locks. See {@link NodeClient#readEntries}. */
    public LockEntriesSnapshot readEntries(
            RedisNodeSet set, Map<String, Map<String, Integer>> slotCountsBySetUidAndLock) {
        return nodeClient.readEntries(set, credentials.apply(set), slotCountsBySetUidAndLock);
    }

    /** Removes a lock's pause markers, so that pods can acquire it again. Returns whether all nodes confirmed that. */
    public boolean resume(RedisNodeSet set, LockFile.Nodes lockNodes, String lock) {
        try {
            return nodeClient.withAdminAccess(
                    set,
                    credentials.apply(set),
                    it -> PauseMarker.lift(toEngineNodeSet(it, lockNodes), it.resolver(), lock));
        } catch (IllegalArgumentException _) {
            return false; // The set's status already reports the invalid configuration.
        }
    }
}
