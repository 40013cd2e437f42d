package dev.holdfast.sidecar.workers;

/**
 * A model of whether the pod of a {@link WorkerSimulation} is on the shard roster and accepts shards. Any request makes
 * it a member. Times are in milliseconds.
 */
final class ModelRoster {

    private final ModelLock lock;
    private long memberUntil;
    private boolean acceptsShards;
    private boolean hasResigned;
    private long standsDownUntil;

    ModelRoster(ModelLock lock) {
        this.lock = lock;
    }

    void onRequest(boolean wantsMore) {
        acceptsShards = wantsMore;
        hasResigned &= !lock.held.isEmpty() || lock.millis < standsDownUntil;
        memberUntil = hasResigned ? 0 : lock.millis + Math.max(10_000, lock.lease);
    }

    void resign(long standDown) {
        hasResigned = true;
        standsDownUntil = lock.millis + standDown;
        memberUntil = 0;
    }

    /** Shards that were resumed count as a request. */
    void restart() {
        hasResigned = false;
        memberUntil = 0;
        if (!lock.held.isEmpty()) {
            onRequest(true);
        }
    }

    boolean isMember() {
        return lock.millis < memberUntil;
    }

    boolean acceptsShards() {
        return isMember() && acceptsShards;
    }

    boolean hasResigned() {
        return hasResigned;
    }
}
