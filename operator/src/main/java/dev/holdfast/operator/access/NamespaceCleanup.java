package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.SecretStore.NamespaceState;
import dev.holdfast.redlock.internal.admin.NodeUser;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Removes the Redis users and keys of deleted namespaces. Only {@link #isComplete} is thread-safe. The other calls need
 * the lock with which {@link NamespaceNodeSets} changes users.
 */
final class NamespaceCleanup {

    /** Waits for the leases of deleted namespaces to expire, keyed by the uid of the logical set. */
    private final LeaseExpiryWait leaseWaits;

    private final Predicate<NodeUser> deleteKeys;
    private volatile boolean isComplete = true;

    /** {@code deleteKeys} deletes the keys of a user's logical set, and returns whether all nodes have done so. */
    NamespaceCleanup(LongSupplier nanoClock, Predicate<NodeUser> deleteKeys) {
        this.leaseWaits = new LeaseExpiryWait(nanoClock);
        this.deleteKeys = deleteKeys;
    }

    /** Whether no namespace is being deleted, and the cleanup after all deleted ones is complete. */
    boolean isComplete() {
        return isComplete;
    }

    /**
     * Returns the Redis ACL users without those of deleted namespaces, which are removed in stages. Such a namespace
     * may be recreated while one of its old pods is partitioned and still holds a lock. So its user can log in for one
     * more {@code maxLeaseDuration}, and its Redis keys are deleted another {@code maxLeaseDuration} later.
     */
    List<NodeUser> withoutDeletedNamespaces(RedisNodeSet set, NodeSetSecrets secrets, List<NodeUser> users) {
        List<NodeUser> staying = new ArrayList<>();
        boolean isAnyLeaving = false;
        for (NodeUser user : users) {
            NamespaceState state = secrets.namespaceState(set, user);
            isAnyLeaving |= state == NamespaceState.TERMINATING || state == NamespaceState.DELETED;
            if (state == NamespaceState.DELETED) {
                advanceUserRemoval(set, secrets, user).ifPresent(staying::add);
            } else {
                leaseWaits.remove(user.uid());
                staying.add(user);
            }
        }
        isComplete = !isAnyLeaving;
        return staying;
    }

    /**
     * Advances the removal of a deleted namespace's Redis ACL user by one step. The first step removes the user's
     * passwords, and the second deletes the namespace's Redis keys. Each step first waits for leases to expire. Returns
     * the user to keep, or empty once it is fully removed.
     */
    private Optional<NodeUser> advanceUserRemoval(RedisNodeSet set, NodeSetSecrets secrets, NodeUser user) {
        boolean mayLogIn = !user.passwordHashes().isEmpty();
        if (!mayLogIn && !secrets.areUsersSyncedToMajority(set)) {
            // The user's passwords were removed, but a majority of the Redis nodes has not confirmed that yet. Pods may
            // still log in and renew leases, so restart the wait for those leases to expire.
            leaseWaits.remove(user.uid());
            return Optional.of(user);
        }
        if (!leaseWaits.hasElapsed(user.uid(), set.getSpec().maxLeaseDuration())) {
            return Optional.of(user);
        }
        if (mayLogIn) {
            leaseWaits.remove(user.uid()); // The second wait starts once the nodes reject the password.
            return Optional.of(new NodeUser(user.name(), user.rights(), user.uid(), List.of()));
        }
        if (!deleteKeys.test(user)) {
            return Optional.of(user);
        }
        leaseWaits.remove(user.uid());
        return Optional.empty();
    }
}
