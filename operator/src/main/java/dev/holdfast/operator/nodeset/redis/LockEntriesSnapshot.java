package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.redlock.internal.admin.LockEntries;
import java.util.Optional;

/**
 * A snapshot of the Redis entries of some locks on one node set. It wraps the engine's type for packages that do not
 * depend on the engine. Immutable.
 */
public final class LockEntriesSnapshot {

    private final LockEntries entries;

    LockEntriesSnapshot(LockEntries entries) {
        this.entries = entries;
    }

    /** The state of one lock's slots or shards, according to a quorum of voting nodes. */
    public interface LockSlots {

        /**
         * Whether the Redis nodes prove that the pod's lease with this fencing token has ended: it was released, or a
         * later lease has followed it. See {@link LockEntries#hasEnded}.
         */
        boolean hasTermEnded(int slot, String pod, long token);

        /** Returns the lease that is stored for a slot. Its holder may no longer be running. */
        Optional<StoredLease> lease(int slot);
    }

    /**
     * A lease that is stored on a quorum of Redis nodes.
     *
     * @param holder the pod name, or {@code pod.cluster} on a multi-cluster node set
     * @param renewalSequence a sequence number that increases with each renewal
     */
    public record StoredLease(String holder, long renewalSequence) {}

    /**
     * Returns the stored state of one lock's slots, or empty if the lock's node set has no quorum.
     *
     * @param uid the UID of the lock's node set. On Redis nodes that several namespaces share, each namespace has a
     *     logical node set with its own UID
     */
    public Optional<LockSlots> forLock(String uid, String lock) {
        if (!entries.hasQuorum(uid)) {
            return Optional.empty();
        }
        return Optional.of(new LockSlots() {
            @Override
            public boolean hasTermEnded(int slot, String pod, long token) {
                return entries.hasEnded(uid, lock, slot, pod, token);
            }

            @Override
            public Optional<StoredLease> lease(int slot) {
                return entries.lease(uid, lock, slot)
                        .map(lease -> new StoredLease(lease.holder().pod(), lease.sequenceNumber()));
            }
        });
    }
}
