package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** The application of one host for one lock. It records the attempts that its process sends. */
abstract sealed class SimApp permits SimContender, SimLeader {

    /** Per lease duration. More attempts count as busy waiting. */
    private static final int MAX_ATTEMPTS_PER_LEASE = 150;

    final Simulation simulation;
    final SimHost host;
    final int lockIndex;
    Lock lock;
    final SimRandom random;

    /** The last acquisition for each lock on the nodes. */
    private final Map<Integer, SentAcquisition> sent = new HashMap<>();

    private long currentWindow;
    private int attemptsInWindow;

    SimApp(Simulation simulation, SimHost host, int lockIndex) {
        this.simulation = simulation;
        this.host = host;
        this.lockIndex = lockIndex;
        this.lock = simulation.settings.lock(host.index, lockIndex);
        this.random = simulation.random;
    }

    /** A new process has started. */
    abstract void start();

    abstract void onCrashed();

    /** The faults have ended, so the application wants the lock from now on. */
    abstract void onFaultsEnded();

    /** The schedule ends. */
    abstract void stop();

    /** Whether {@link #stop} has not had its effect. */
    abstract boolean isStuck();

    /** Asks the process how long the application may rely on this lease. */
    abstract Duration requestValidity(InternalLease lease, Duration atMost);

    /** A node has answered the release of this attempt, or the request has timed out. */
    void onReleaseAnswered(String attempt) {}

    SimHost host() {
        return host;
    }

    Lock lock() {
        return lock;
    }

    /** The last acquisition that was sent for a slot. */
    static final class SentAcquisition {
        final String attempt;
        /** Whether a node reported a vanished holder before the engine decided. */
        boolean needsLockDelay;
        /** Whether any node reported a vanished holder, even if too late. */
        boolean mayBeDirty;

        private int grants;

        SentAcquisition(String attempt) {
            this.attempt = attempt;
        }
    }

    /** The index of the lease's lock on the nodes. */
    int entryIndex(InternalLease lease) {
        return lockIndex + lease.slot();
    }

    SentAcquisition sent(InternalLease lease) {
        return Objects.requireNonNull(sent.get(entryIndex(lease)));
    }

    void onSending(int entry, String attempt) {
        // An attempt asks a node again after a leftover. The grants of the other nodes still count then.
        sent.merge(entry, new SentAcquisition(attempt), (last, next) -> last.attempt.equals(attempt) ? last : next);
        countAttempt();
        simulation.checker.onSent(entry, attempt);
    }

    private void countAttempt() {
        long window = simulation.now / simulation.settings.lease;
        attemptsInWindow = window == currentWindow ? attemptsInWindow + 1 : 1;
        currentWindow = window;
        if (attemptsInWindow > MAX_ATTEMPTS_PER_LEASE * lock.holders()) {
            throw new Violation("busy waiting: " + attemptsInWindow + " attempts in a lease");
        }
    }

    void onGranted(int entry, String byAttempt, boolean isDirty) {
        SentAcquisition last = sent.get(entry);
        if (last != null && byAttempt.equals(last.attempt)) {
            // Once a quorum has granted the lock, the engine may have decided. Later replies then do not affect what
            // the application receives.
            last.needsLockDelay |= isDirty && last.grants <= simulation.settings.nodes / 2;
            last.mayBeDirty |= isDirty;
            last.grants++;
        }
    }
}
