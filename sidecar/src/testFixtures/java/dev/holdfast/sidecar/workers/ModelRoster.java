package dev.holdfast.sidecar.workers;

/** Whether the pod of a {@link WorkerSimulation} takes shards. Any request joins. Times are in milliseconds. */
final class ModelRoster {

    private final ModelLock lock;
    private long memberUntil;
    private boolean hasResigned;

    ModelRoster(ModelLock lock) {
        this.lock = lock;
    }

    void onRequest() {
        hasResigned &= !lock.held.isEmpty();
        memberUntil = hasResigned ? 0 : lock.millis + Math.max(10_000, lock.lease);
    }

    void resign() {
        hasResigned = true;
        memberUntil = 0;
    }

    /** Shards that were resumed count as a request. */
    void restart() {
        hasResigned = false;
        memberUntil = lock.held.isEmpty() ? 0 : lock.millis + Math.max(10_000, lock.lease);
    }

    boolean isMember() {
        return lock.millis < memberUntil;
    }

    boolean hasResigned() {
        return hasResigned;
    }
}
