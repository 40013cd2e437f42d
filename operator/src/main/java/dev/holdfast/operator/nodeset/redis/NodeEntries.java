package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.redlock.redis.LockEntries;
import java.util.Optional;

/** What the nodes of one set show of some locks, for packages that do not use the engine. Immutable. */
public final class NodeEntries {

    private final LockEntries entries;

    NodeEntries(LockEntries entries) {
        this.entries = entries;
    }

    /** What a quorum of voting nodes shows of the slots or shards of one lock. */
    public interface OfLock {

        /** See {@link LockEntries#hasEnded}. */
        boolean hasEnded(int slot, String pod, long token);

        /** Its holder may have vanished. */
        Optional<StoredLease> lease(int slot);
    }

    /**
     * A lease on a quorum of nodes.
     *
     * @param holder the pod, or pod.cluster if clusters share the nodes
     * @param operation rises with each renewal
     */
    public record StoredLease(String holder, long operation) {}

    /**
     * Empty without a quorum.
     *
     * @param uid of the set itself, or of a logical set on its nodes
     */
    public Optional<OfLock> of(String uid, String lock) {
        if (!entries.hasQuorum(uid)) {
            return Optional.empty();
        }
        return Optional.of(new OfLock() {
            @Override
            public boolean hasEnded(int slot, String pod, long token) {
                return entries.hasEnded(uid, lock, slot, pod, token);
            }

            @Override
            public Optional<StoredLease> lease(int slot) {
                return entries.lease(uid, lock, slot)
                        .map(lease -> new StoredLease(lease.holder().pod(), lease.operation()));
            }
        });
    }
}
