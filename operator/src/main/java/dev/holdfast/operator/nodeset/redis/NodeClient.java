package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.internal.admin.LockEntries;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The operator's client for the Redis nodes of any node set. Calls block on Redis, for several seconds if a node is
 * unresponsive. Thread-safe.
 */
public interface NodeClient {

    /**
     * Bootstraps a new set: lets all its Redis nodes count toward the quorum at once, without a quarantine. Only the
     * creator of the set may do this, and only once. Record that the bootstrap has begun before this call, so that no
     * other process repeats it.
     *
     * @return the reason for a failure, or empty on success; after a failure, each node joins the quorum after its
     *     quarantine
     */
    Optional<String> bootstrap(RedisNodeSet set, Credentials credentials);

    /** Queries each Redis node for whether it is voting, quarantined or unreachable. */
    InspectionResult inspect(RedisNodeSet set, Credentials credentials);

    /**
     * Runs {@code work} with administrative access to the set's Redis nodes: their ACL users, their functions, and the
     * logical sets of namespaces.
     */
    <T> T withAdminAccess(RedisNodeSet set, Credentials operatorCredentials, Function<MultiTenantNodes, T> work);

    /**
     * Reads the leases that the Redis nodes store for these locks. Do not call it from a reconciliation thread. Only a
     * limited number of reconciliations run at once, and this call would keep one of their permits while it waits for
     * Redis.
     *
     * @param slotCountsBySetUidAndLock the number of slots or shards to read, by set UID and then by lock name; see
     *     {@link LockEntries#read}
     */
    default LockEntriesSnapshot readEntries(
            RedisNodeSet set,
            Credentials operatorCredentials,
            Map<String, Map<String, Integer>> slotCountsBySetUidAndLock) {
        return new LockEntriesSnapshot(withAdminAccess(
                set,
                operatorCredentials,
                it -> LockEntries.read(it.set(NodeSetNames.uid(set)), it.resolver(), slotCountsBySetUidAndLock)));
    }

    /**
     * Monitors quarantined Redis nodes in the background, and lets them rejoin the quorum when their quarantine ends.
     * Sidecars do the same, but a node set may have no running sidecar. Returns at once, and monitoring continues for
     * two minutes after the last call.
     *
     * @param uids the UIDs of the node sets in which some Redis node does not vote. These are {@code set} itself, or
     *     the logical node sets of the namespaces that share its Redis nodes
     * @param earlyEndPolicies returns the policy that may end a set's quarantine early, by UID
     * @return when each set without a quorum is expected to have one again, by UID
     */
    Map<String, Instant> watchQuarantine(
            RedisNodeSet set,
            Set<String> uids,
            Function<String, Optional<EarlyAdmission>> earlyEndPolicies,
            Credentials credentials);

    /**
     * Returns how often {@link #watchQuarantine} has ended a Redis node's quarantine although too few other nodes had
     * reported their greatest fencing token. The node's tokens then restart from the wall clock, so their order depends
     * on correct clocks. External nodes are not counted, because every new external set starts that way. Never blocks.
     */
    default long countQuarantinesEndedByWallClock() {
        return 0;
    }

    /**
     * The result of querying the Redis nodes of a set.
     *
     * @param nodes the state of each node, in the order of the set
     * @param failureCausesByNode the classified reason why a node does not vote, by node name; most failures have no entry
     */
    record InspectionResult(List<Node> nodes, Map<String, FailureCause> failureCausesByNode) {}

    /**
     * The operator's credentials for the Redis nodes of a set.
     *
     * @param password empty if the operator does not log in
     * @param certificateAuthority PEM of the nodes' CA; empty without TLS
     */
    record Credentials(String user, String password, String certificateAuthority) {

        /** The credentials for nodes that need no authentication. */
        public static final Credentials NONE = new Credentials("", "", "");

        @Override
        public String toString() {
            return user;
        }
    }

    /**
     * Runs a blocking call without the caller's concurrency permit, so that other reconciliations can run meanwhile.
     */
    interface PermitReleaser {
        <T> T callWithoutConcurrencyPermit(Supplier<T> blockingCall);
    }

    /**
     * A decorator that gives up the reconciliation's concurrency permit during each blocking call, so that an
     * unresponsive Redis node delays only its own node set.
     */
    record PermitReleasingClient(NodeClient delegate, PermitReleaser permitReleaser) implements NodeClient {

        @Override
        public Optional<String> bootstrap(RedisNodeSet set, Credentials credentials) {
            return permitReleaser.callWithoutConcurrencyPermit(() -> delegate.bootstrap(set, credentials));
        }

        @Override
        public InspectionResult inspect(RedisNodeSet set, Credentials credentials) {
            return permitReleaser.callWithoutConcurrencyPermit(() -> delegate.inspect(set, credentials));
        }

        @Override
        public <T> T withAdminAccess(
                RedisNodeSet set, Credentials operatorCredentials, Function<MultiTenantNodes, T> work) {
            return permitReleaser.callWithoutConcurrencyPermit(
                    () -> delegate.withAdminAccess(set, operatorCredentials, work));
        }

        /** Delegates directly, because the caller is not a reconciliation and so has no permit to give up. */
        @Override
        public LockEntriesSnapshot readEntries(
                RedisNodeSet set,
                Credentials operatorCredentials,
                Map<String, Map<String, Integer>> slotCountsBySetUidAndLock) {
            return delegate.readEntries(set, operatorCredentials, slotCountsBySetUidAndLock);
        }

        @Override
        public Map<String, Instant> watchQuarantine(
                RedisNodeSet set,
                Set<String> uids,
                Function<String, Optional<EarlyAdmission>> earlyEndPolicies,
                Credentials credentials) {
            return delegate.watchQuarantine(set, uids, earlyEndPolicies, credentials);
        }

        @Override
        public long countQuarantinesEndedByWallClock() {
            return delegate.countQuarantinesEndedByWallClock();
        }
    }
}
