package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus;
import java.util.Objects;
import java.util.Optional;

/**
 * A lock that a pod lists in its {@code holdfast.dev/locks} annotation.
 *
 * @param shardCount the effective number of shards in mode Shards, and otherwise 0
 */
record RequestedLock(String name, DistributedLockSpec spec, int shardCount) {

    static RequestedLock of(String name, DistributedLock lock) {
        int shards = Optional.ofNullable(lock.getStatus())
                .map(DistributedLockStatus::shards)
                .orElse(Objects.requireNonNullElse(lock.getSpec().shards(), 0));
        return new RequestedLock(name, lock.getSpec(), shards);
    }

    /** Returns the name of the lock's node set, which is {@code cluster} if it names none. */
    String nodeSet() {
        return Objects.requireNonNullElse(spec.nodeSet(), PodContract.CLUSTER_NODE_SET);
    }

    boolean isMutex() {
        return spec.mode() == Mode.Mutex;
    }

    boolean isSharded() {
        return spec.mode() == Mode.Shards;
    }
}
