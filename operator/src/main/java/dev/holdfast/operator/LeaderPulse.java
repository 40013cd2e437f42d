package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides from readings of the operator's Lease whether a leader shows the holders of locks. It compares no clocks of
 * two machines. Times are monotonic nanoseconds. Not thread-safe.
 */
final class LeaderPulse {

    /** A leader renews its Lease every two seconds. */
    static final Duration SILENCE = Duration.ofSeconds(3);

    /** The loops of a new leader wait up to ten seconds for the Redis nodes, of which one may be lost with the old. */
    static final Duration WARM_UP = Duration.ofSeconds(15);

    private final String identity;
    private @Nullable String version;
    private long versionSince;
    private boolean followsAnother;
    private @Nullable Long leadsSince;
    private boolean isMissed;
    private boolean hasSeenRenewal;

    /** @param identity of this replica, as the Lease names it */
    LeaderPulse(String identity) {
        this.identity = identity;
    }

    /** @param lease null if there is none, or if the API server did not answer; that says nothing about the leader */
    void observe(@Nullable Lease lease, long now) {
        if (lease == null || lease.getSpec() == null) {
            version = null;
            isMissed = false;
        } else if (identity.equals(lease.getSpec().getHolderIdentity())) {
            leadsSince = Objects.requireNonNullElse(leadsSince, now);
            isMissed = followsAnother && now - leadsSince < WARM_UP.toNanos();
        } else {
            if (!lease.getMetadata().getResourceVersion().equals(version)) {
                hasSeenRenewal |= version != null;
                version = lease.getMetadata().getResourceVersion();
                versionSince = now;
            }
            followsAnother = true;
            isMissed = Objects.equals(lease.getSpec().getLeaseDurationSeconds(), LeaderElection.RELEASED_SECONDS)
                    || now - versionSince >= SILENCE.toNanos();
        }
    }

    /** Whether the leader is silent or has left, or this replica has only just taken its place. */
    boolean isMissed() {
        return isMissed;
    }

    /** Whether the leader is missed, or no other replica has been seen to renew the Lease yet. */
    boolean mayBeLost() {
        return isMissed || !hasSeenRenewal;
    }

    /** Whether this replica leads, and its loops need no help. */
    boolean hasTakenOver(long now) {
        return leadsSince != null && (!followsAnother || now - leadsSince >= WARM_UP.toNanos());
    }
}
