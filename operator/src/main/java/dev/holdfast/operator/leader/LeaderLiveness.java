package dev.holdfast.operator.leader;

import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides from successive reads of the operator's Lease whether an active leader is keeping Services and labels up to
 * date. It observes changes of the resourceVersion, and so never compares the clocks of two hosts. Times are monotonic
 * nanoseconds. Not thread-safe.
 */
final class LeaderLiveness {

    /** Time without a Lease renewal after which the leader counts as absent. A leader renews every two seconds. */
    static final Duration RENEWAL_TIMEOUT = Duration.ofSeconds(3);

    /**
     * How long this replica keeps its interim reconciler running after it has taken over as leader. Its reconcile loops
     * may first wait up to ten seconds for the Redis nodes, because one of those may have failed together with the old
     * leader.
     */
    static final Duration NEW_LEADER_WARM_UP_PERIOD = Duration.ofSeconds(15);

    private final String identity;
    private @Nullable String leaseResourceVersion;
    private long leaseLastChangedNanos;
    private boolean hasSeenOtherLeader;
    private @Nullable Long leadingSinceNanos;
    private boolean isLeaderAbsent;
    private boolean hasSeenLeaseRenewal;

    /**
     * @param identity this replica's holder identity in the Lease
     */
    LeaderLiveness(String identity) {
        this.identity = identity;
    }

    /**
     * Updates the state from one read of the Lease.
     *
     * @param lease null if there is none or the read failed, which is no evidence that the leader is absent
     */
    void observe(@Nullable Lease lease, long now) {
        if (lease == null || lease.getSpec() == null) {
            leaseResourceVersion = null;
            isLeaderAbsent = false;
        } else if (identity.equals(lease.getSpec().getHolderIdentity())) {
            leadingSinceNanos = Objects.requireNonNullElse(leadingSinceNanos, now);
            isLeaderAbsent = hasSeenOtherLeader && now - leadingSinceNanos < NEW_LEADER_WARM_UP_PERIOD.toNanos();
        } else {
            if (!lease.getMetadata().getResourceVersion().equals(leaseResourceVersion)) {
                hasSeenLeaseRenewal |= leaseResourceVersion != null;
                leaseResourceVersion = lease.getMetadata().getResourceVersion();
                leaseLastChangedNanos = now;
            }
            hasSeenOtherLeader = true;
            isLeaderAbsent = Objects.equals(
                            lease.getSpec().getLeaseDurationSeconds(), LeaderElection.RELEASED_LEASE_DURATION_SECONDS)
                    || now - leaseLastChangedNanos >= RENEWAL_TIMEOUT.toNanos();
        }
    }

    /**
     * Whether the operator lacks a working leader. True if the leader has stopped renewing its Kubernetes Lease or has
     * released it. Also true for {@link #NEW_LEADER_WARM_UP_PERIOD} after this replica has taken over from another
     * leader.
     */
    boolean isLeaderAbsent() {
        return isLeaderAbsent;
    }

    /**
     * Whether the operator may lack a working leader: {@link #isLeaderAbsent} is true, or this replica has not yet seen
     * another replica renew the leader election Lease.
     */
    boolean mayLeaderBeDown() {
        return isLeaderAbsent || !hasSeenLeaseRenewal;
    }

    /**
     * Whether this replica is the leader and no longer needs the {@link InterimReconciler}. If it has replaced another
     * leader, that is the case only after {@link #NEW_LEADER_WARM_UP_PERIOD}.
     */
    boolean isLeadingAndWarmedUp(long now) {
        return leadingSinceNanos != null
                && (!hasSeenOtherLeader || now - leadingSinceNanos >= NEW_LEADER_WARM_UP_PERIOD.toNanos());
    }
}
