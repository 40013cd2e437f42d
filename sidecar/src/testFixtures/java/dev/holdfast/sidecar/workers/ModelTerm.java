package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.internal.election.ActiveTerm;
import java.time.Duration;

/** A term whose renewals always succeed. It outlives a sidecar, as a saved lease does. Times are in milliseconds. */
final class ModelTerm implements ActiveTerm {

    static final long MAX_VALIDITY_MILLIS = 10_000;
    /** The timeout of a hand-over, as if the lock had set one. */
    static final long MAX_HANDOVER_MILLIS = 30_000;

    final int shard;
    final long token;
    long validUntil;
    long keptUntil;
    long handOverSince = -1;
    boolean mayBeProlonged;
    boolean hasLockDelay;

    /** Whether {@link WorkerCoordinator} has begun the hand-over. */
    boolean isGivenUp;

    /** Whether {@link WorkerCoordinator} has ended it for the replacement of a crashed worker. */
    boolean isRestarted;

    /** Until when a caller without a worker id may rely on it. */
    long validForOthersUntil;

    boolean isOver;
    String worker = "";

    private final ModelLock lock;
    private final long since;

    ModelTerm(ModelLock lock, int shard, long token) {
        this.lock = lock;
        this.shard = shard;
        this.token = token;
        this.since = lock.millis;
    }

    /** A hand-over that the operator or the pod's end begins. */
    void beginHandOver(boolean waitsForWorker) {
        if (!isHandingOver()) {
            handOverSince = lock.millis;
            mayBeProlonged = waitsForWorker;
        }
    }

    Duration promise(long atMost) {
        if (!isHandingOver()) {
            extend(atMost);
        }
        return Duration.ofMillis(isOver ? 0 : Math.min(atMost, promisedFor().toMillis()));
    }

    private void extend(long atMost) {
        long certain = lock.lease * 9 / 10 - sinceRenewal();
        validUntil = Math.max(validUntil, lock.millis + Math.min(atMost, certain));
    }

    private long sinceRenewal() {
        return (lock.millis - since) % (lock.lease / 3);
    }

    @Override
    public long fencingToken() {
        return token;
    }

    @Override
    public boolean isHandingOver() {
        return isOver || handOverSince >= 0;
    }

    @Override
    public String worker() {
        return worker;
    }

    @Override
    public void assign(String to) {
        worker = to;
    }

    @Override
    public Duration promise() {
        return promise(MAX_VALIDITY_MILLIS);
    }

    @Override
    public Duration promisedFor() {
        return Duration.ofMillis(Math.max(0, validUntil - lock.millis));
    }

    @Override
    public boolean hasGrantedValidity() {
        return validUntil > 0;
    }

    @Override
    public Duration extendValidity() {
        if (mayBeProlonged && validUntil > lock.millis) {
            extend(Math.min(MAX_VALIDITY_MILLIS, handOverSince + MAX_HANDOVER_MILLIS - lock.millis));
        }
        return promise();
    }

    @Override
    public Duration handOverDuration() {
        return Duration.ofMillis(handOverSince < 0 ? 0 : lock.millis - handOverSince);
    }

    @Override
    public void restartAfterCrash() {
        isRestarted = !isHandingOver();
        beginHandOver(false);
        mayBeProlonged = false;
        hasLockDelay = true;
        validUntil = Math.min(validUntil, Math.max(lock.millis, validForOthersUntil));
        lock.onValidityRevoked.accept(this);
        lock.onChange();
    }

    @Override
    public void reserveForWorker() {
        keptUntil = lock.millis + lock.lease;
    }

    @Override
    public void cancelWorkerReservation() {
        keptUntil = 0;
    }

    @Override
    public Duration remainingWorkerReservation() {
        return Duration.ofMillis(Math.max(0, keptUntil - lock.millis));
    }

    /** When a hand-over ends without a resignation. */
    long handOverEnd() {
        return Math.max(validUntil, mayBeProlonged ? Math.min(keptUntil, handOverSince + MAX_HANDOVER_MILLIS) : 0);
    }

    @Override
    public Duration untilRenewal() {
        return Duration.ofMillis(lock.lease / 3 - sinceRenewal());
    }

    @Override
    public void handOver(boolean mayStillWork) {
        if (!isHandingOver()) {
            beginHandOver(!mayStillWork);
            isGivenUp = true;
            hasLockDelay = mayStillWork;
            lock.onGivenUp.accept(this);
        }
    }

    @Override
    public String toString() {
        return "term " + token + " of shard " + shard;
    }
}
