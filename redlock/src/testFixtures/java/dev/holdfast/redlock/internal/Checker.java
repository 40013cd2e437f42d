package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I1;
import static dev.holdfast.redlock.internal.Invariant.I10;
import static dev.holdfast.redlock.internal.Invariant.I13;
import static dev.holdfast.redlock.internal.Invariant.I14;
import static dev.holdfast.redlock.internal.Invariant.I2;
import static dev.holdfast.redlock.internal.Invariant.I3;
import static dev.holdfast.redlock.internal.Invariant.I4;
import static dev.holdfast.redlock.internal.Invariant.I8;
import static dev.holdfast.redlock.internal.Invariant.I9;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.acquire.WaitMode;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Checks each {@link Invariant} about holders and fencing tokens. A lease counts as held for as long as its application
 * may rely on it: until the last granted validity expires on the application's own clock, even if the sidecar's process
 * has crashed. It ends earlier only if the application has stopped. Applications request a new validity after each
 * event of their process.
 *
 * <p>A process begins to hold a lock only during one of its own events. So a check after each event misses no overlap.
 */
final class Checker {

    private final Simulation simulation;
    private final LockState[] observed;

    Checker(Simulation simulation) {
        this.simulation = simulation;
        this.observed = new LockState[simulation.settings.entries()];
        for (int lock = 0; lock < observed.length; lock++) {
            observed[lock] = new LockState();
        }
    }

    /** The observed state of one lock. Each slot is a separate lock. */
    private static final class LockState {
        private final List<ReliedOnLease> reliedOnLeases = new ArrayList<>();
        private final Map<String, SentAcquisition> sent = new HashMap<>();
        private final Map<String, long[]> stored = new HashMap<>();
        /** How long the nodes protect the record of each attempt, by the fastest clock. */
        private final Map<String, RecordProtection> protectionByAttempt = new HashMap<>();

        private @Nullable ReliedOnLease latest;
        private long largestToken;
        private long writtenToResource;
        private long heldAt = Long.MIN_VALUE;
    }

    /** The state when an acquisition sent its first request. */
    private record SentAcquisition(long at, long largestTokenBefore) {}

    private static final class RecordProtection {
        private final long[] protectedUntilByNode;
        /** Until then, a quorum of nodes protects the record. */
        private long protectedByQuorumUntil = Long.MIN_VALUE / 2;

        RecordProtection(int nodes) {
            protectedUntilByNode = new long[nodes];
            Arrays.fill(protectedUntilByNode, protectedByQuorumUntil);
        }

        void extend(int slot, long until) {
            if (until > protectedUntilByNode[slot]) {
                protectedUntilByNode[slot] = until;
                long[] sorted = protectedUntilByNode.clone();
                Arrays.sort(sorted);
                protectedByQuorumUntil = sorted[(sorted.length - 1) / 2];
            }
        }
    }

    private static final class ReliedOnLease {
        private final SimApp app;
        private final SimHost host;
        private final String attempt;
        private final Duration maxRequestedValidity;
        /** The process and its lease. They change when the next process resumes the lease. */
        private int boot;

        private InternalLease lease;
        /** Whether an earlier process has begun a hand-over. */
        private boolean wasHandingOver;
        /**
         * By the boot-time clock, which always stays within the allowed drift. The application may have no other clock.
         */
        private long validUntil;

        private boolean lapsed;
        private boolean vanished;
        private long heldAt;
        private Departure departure = Departure.VANISHED;

        ReliedOnLease(SimApp app, InternalLease lease, Duration maxRequestedValidity) {
            this.app = app;
            this.host = app.host();
            this.attempt = app.sent(lease).attempt;
            this.boot = host.processNumber;
            this.lease = lease;
            this.maxRequestedValidity = maxRequestedValidity;
        }

        boolean isOfRunningProcess() {
            return boot == host.processNumber;
        }

        /** Requests a promise. Returns false if the promise delays a hand-over that has begun. */
        boolean requestValidity(long now) {
            heldAt = now;
            long left = left();
            long promised = app.requestValidity(lease, maxRequestedValidity).toNanos();
            validUntil += Math.max(0, promised - left);
            return (lease.isPromising() && !wasHandingOver) || promised == 0 || promised <= left;
        }

        long left() {
            return validUntil - host.tick().boottime();
        }

        boolean believes() {
            return left() > 0;
        }
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new Violation(otherwise);
        }
    }

    private static void require(boolean holds, Invariant invariant, String otherwise) {
        if (!holds) {
            throw new Violation(invariant, otherwise);
        }
    }

    /** Checks an internal rule. Skipped if only the effects on applications count. */
    private void requireInternal(boolean holds, Invariant invariant, String otherwise) {
        require(holds || simulation.checksOnlyOutcomes, invariant, otherwise);
    }

    // ------ events

    void onSent(int lock, String attempt) {
        LockState seen = observed[lock];
        seen.sent.putIfAbsent(attempt, new SentAcquisition(simulation.now, seen.largestToken));
    }

    boolean wasSentSince(int lock, String attempt, long time) {
        SentAcquisition sentAcquisition = observed[lock].sent.get(attempt);
        return sentAcquisition != null && sentAcquisition.at >= time;
    }

    void onTokenStored(String lock, int slot, long number, String owner) {
        observed[Settings.entry(lock)].stored.computeIfAbsent(owner, _ -> new long[simulation.settings.nodes])[slot] =
                number;
    }

    /** A node has stored an attempt's record. The request was sent at {@code sentAt}. */
    void onRecordWritten(String lock, int slot, String attempt, long sentAt, long leaseMillis) {
        observed[Settings.entry(lock)]
                .protectionByAttempt
                .computeIfAbsent(attempt, _ -> new RecordProtection(simulation.settings.nodes))
                .extend(slot, sentAt + (long) (leaseMillis * 1_000_000 / (1 + simulation.settings.drift)));
    }

    /** A node in quarantine has stored a renewal. It backs the attempt only if it has done so without a break. */
    void onVoteExtended(String lock, int slot, String attempt, long sentAt, long leaseMillis) {
        RecordProtection recordProtection = observed[Settings.entry(lock)].protectionByAttempt.get(attempt);
        if (recordProtection != null && simulation.now <= recordProtection.protectedUntilByNode[slot]) {
            simulation.statistics.add(Count.EXTENSIONS);
            onRecordWritten(lock, slot, attempt, sentAt, leaseMillis);
        }
    }

    void onAcquired(SimApp app, InternalLease lease) {
        simulation.statistics.add(Count.HOLDS);
        LockState seen = observed[app.entryIndex(lease)];
        long token = lease.fencingToken();
        simulation.trace(app.host().index, token);
        simulation.log("host", app.host().index, "holds with " + token, lease.validFor());
        require(token != seen.largestToken, I2, "token " + token + " was given twice");
        require(token > seen.largestToken, I4, "token " + token + " after " + seen.largestToken);
        seen.largestToken = token;
        SentAcquisition sentAcquisition = seen.sent.get(app.sent(lease).attempt);
        require(
                sentAcquisition != null && token > sentAcquisition.largestTokenBefore,
                I3,
                "the token is not above all earlier ones");
        checkAcknowledged(app, lease, seen, sentAcquisition == null ? 0 : simulation.now - sentAcquisition.at);
        require(token > seen.writtenToResource, I13, "the resource refused a new holder");
        seen.writtenToResource = token;
        if (app.sent(lease).needsLockDelay && !app.lock().lockDelay().isZero()) {
            simulation.statistics.add(Count.LOCK_DELAY_WAITS);
        }
        checkLockDelay(app, app.sent(lease).needsLockDelay, seen.latest);
        ReliedOnLease reliedOnLease = new ReliedOnLease(app, lease, simulation.settings.maxRequestedValidity);
        reliedOnLease.requestValidity(simulation.now);
        checkQuorumProtects(seen, reliedOnLease);
        seen.reliedOnLeases.add(reliedOnLease);
        seen.latest = reliedOnLease;
    }

    /**
     * The next process has resumed a lease. The application's belief goes on, and so do all its checks. The object of
     * the crashed process still reads the clocks, so it knows what would be left if that process had only paused.
     */
    void onResumed(SimApp app, InternalLease last, InternalLease lease) {
        simulation.statistics.add(Count.RESUMED);
        simulation.log("host", app.host().index, "resumes " + lease.fencingToken(), lease.validFor());
        LockState seen = observed[app.entryIndex(lease)];
        require(lease.fencingToken() == last.fencingToken(), "a resumed lease has another token");
        requireInternal(last.isHeld(), I8, "a lease that had ended is resumed");
        requireInternal(lease.validFor().equals(last.validFor()), I9, "a restart changed the validity");
        ReliedOnLease reliedOnLease = seen.latest;
        if (reliedOnLease == null || reliedOnLease.lease != last) {
            throw new Violation(I4, "token " + lease.fencingToken() + " is resumed after token " + seen.largestToken);
        }
        reliedOnLease.wasHandingOver |= !last.isPromising();
        reliedOnLease.boot = app.host().processNumber;
        reliedOnLease.lease = lease;
        if (!seen.reliedOnLeases.contains(reliedOnLease)) {
            seen.reliedOnLeases.add(reliedOnLease);
        }
        requestValidity(seen, app.host());
    }

    /** The engine had the lease, and has not resumed it. In its last 5 ms a lease counts as lost. */
    void onNotResumed(InternalLease last) {
        simulation.statistics.add(Count.SAVED_LEASES_EXPIRED);
        require(last.validFor().toNanos() <= 5_000_000, "a lease that was still valid is not resumed");
    }

    boolean isResumedBy(SimHost host, String attempt) {
        return Arrays.stream(observed)
                .map(seen -> seen.latest)
                .anyMatch(it -> it != null && it.host == host && it.isOfRunningProcess() && it.attempt.equals(attempt));
    }

    /** {@code lockDelay} follows a holder that vanished, and no other holder. */
    private void checkLockDelay(SimApp app, boolean isDirty, @Nullable ReliedOnLease before) {
        Settings settings = simulation.settings;
        long delay = app.lock().lockDelay().toNanos();
        if (before == null || delay == 0) {
            return;
        }
        if (before.departure == Departure.VANISHED && settings.rememberVanished()) {
            require(simulation.now - before.heldAt >= delay * 0.85, "lockDelay was skipped after a holder vanished");
        }
        if (before.departure == Departure.IN_ORDER
                && settings.focus == Settings.FaultFocus.CALM
                && !settings.isMisconfigured()) {
            require(!isDirty, "lockDelay followed an orderly release");
        }
    }

    /** A holder that never releases its lease counts as vanished. */
    void onReleased(InternalLease lease, Departure departure) {
        for (LockState seen : observed) {
            ReliedOnLease latest = seen.latest;
            if (latest != null && latest.lease == lease) {
                latest.departure = departure;
                latest.heldAt = simulation.now;
            }
        }
    }

    /** The application requests no more promises. */
    void onVanished(InternalLease lease) {
        for (LockState seen : observed) {
            seen.reliedOnLeases.stream()
                    .filter(reliedOnLease -> reliedOnLease.lease == lease)
                    .forEach(reliedOnLease -> reliedOnLease.vanished = true);
        }
    }

    /** A contender with {@link WaitMode.WhileHolderSeemsCrashed} has its result. */
    void onWatchEnded(SimApp app, long took) {
        Settings settings = simulation.settings;
        double lease = settings.maxLeaseDuration.toNanos(); // A renewal may have extended the lease.
        long delay = app.lock().lockDelay().toNanos();
        require(
                settings.focus != Settings.FaultFocus.CALM
                        || settings.mistake.isPresent()
                        || took <= 1.25 * lease + 1.25 * delay,
                "a wait for a vanished holder took longer than a lease");
    }

    private void checkAcknowledged(SimApp app, InternalLease lease, LockState seen, long took) {
        SimApp.SentAcquisition attempt = app.sent(lease);
        Settings settings = simulation.settings;
        int storedBy = 0;
        for (long number : seen.stored.getOrDefault(attempt.attempt, new long[0])) {
            storedBy += number == lease.fencingToken() ? 1 : 0;
        }
        requireInternal(storedBy >= settings.nodes / 2 + 1, I10, "no quorum stores the token");
        long delay = app.lock().lockDelay().toNanos();
        if (attempt.needsLockDelay && delay > 0) {
            require(took >= delay * 0.85, "lockDelay was skipped for a lease from a vanished holder");
        } else if ((!attempt.mayBeDirty || delay == 0) && settings.election.isEmpty()) {
            // An election reports the lease in a later event, and its process may pause before that.
            requireInternal(
                    took <= app.lock().leaseDuration().toNanos() / 2.0 / (1 - settings.drift) + 1000,
                    I10,
                    "an acquisition took longer than half a lease");
        }
    }

    /** The application has stopped its work, and releases the lease next. */
    void onStopped(SimApp app, InternalLease lease) {
        simulation.log("host", app.host().index, "stops " + lease.fencingToken(), lease.validFor());
        for (LockState seen : observed) {
            seen.reliedOnLeases.removeIf(reliedOnLease -> reliedOnLease.lease == lease);
        }
    }

    void onCrashed(SimHost host) {
        // The beliefs stay, because the application does not notice the crash.
        for (LockState seen : observed) {
            note(seen, host);
        }
    }

    /** Call this before each event of a process. A lease that has lapsed by now must never be held again. */
    void beforeEvent(SimHost host) {
        for (LockState seen : observed) {
            note(seen, host);
        }
    }

    private static void note(LockState seen, SimHost host) {
        for (int i = 0; i < seen.reliedOnLeases.size(); i++) {
            ReliedOnLease reliedOnLease = seen.reliedOnLeases.get(i);
            if (reliedOnLease.host == host && reliedOnLease.isOfRunningProcess() && !reliedOnLease.lease.isHeld()) {
                reliedOnLease.lapsed = true;
            }
        }
    }

    void afterEvent(SimHost host) {
        simulation.statistics.add(Count.EVENTS);
        for (LockState seen : observed) {
            if (!seen.reliedOnLeases.isEmpty()) {
                requestValidity(seen, host);
                if (seen.reliedOnLeases.size() > 1) {
                    checkExclusion(seen);
                }
            }
        }
    }

    private void requestValidity(LockState seen, SimHost host) {
        for (int i = 0; i < seen.reliedOnLeases.size(); i++) {
            ReliedOnLease reliedOnLease = seen.reliedOnLeases.get(i);
            if (reliedOnLease.host == host && reliedOnLease.isOfRunningProcess() && reliedOnLease.lease.isHeld()) {
                requireInternal(!reliedOnLease.lapsed, I8, "a lease that had lapsed is held again");
                if (!reliedOnLease.vanished) {
                    require(
                            reliedOnLease.requestValidity(simulation.now),
                            "a promise was extended after a hand-over had begun");
                    checkQuorumProtects(seen, reliedOnLease);
                }
                seen.heldAt = simulation.now;
                long token = reliedOnLease.lease.fencingToken();
                if (token != seen.largestToken) {
                    throw new Violation(I4, "token " + token + " is held after token " + seen.largestToken);
                }
            }
        }
    }

    /** A quorum of nodes must protect the record until the promise has run out on the slowest clock. */
    private void checkQuorumProtects(LockState seen, ReliedOnLease reliedOnLease) {
        Settings settings = simulation.settings;
        RecordProtection recordProtection = seen.protectionByAttempt.get(reliedOnLease.attempt);
        requireInternal(
                recordProtection != null
                        && simulation.now + reliedOnLease.left() / (1 - settings.drift)
                                <= recordProtection.protectedByQuorumUntil + 1,
                I9,
                "no quorum backs the validity that an application received");
    }

    private void checkExclusion(LockState seen) {
        ReliedOnLease holder = null;
        for (Iterator<ReliedOnLease> each = seen.reliedOnLeases.iterator(); each.hasNext(); ) {
            ReliedOnLease reliedOnLease = each.next();
            if (reliedOnLease.believes()) {
                if (holder != null) {
                    throw new Violation(
                            I1,
                            "two holders: host" + holder.host.index + " with token " + holder.lease.fencingToken()
                                    + " and host" + reliedOnLease.host.index + " with token "
                                    + reliedOnLease.lease.fencingToken());
                }
                holder = reliedOnLease;
            } else if (!reliedOnLease.isOfRunningProcess() || !reliedOnLease.lease.isHeld()) {
                each.remove();
            }
        }
    }

    // ------ liveness

    /** Requires that each lock was held after this time. If a lock has several slots, one of them is enough. */
    void checkHeldSince(long time) {
        boolean isAnySlotHeld =
                simulation.settings.holders > 1 && Arrays.stream(observed).anyMatch(seen -> seen.heldAt >= time);
        for (int lock = 0; lock < observed.length; lock++) {
            require(
                    isAnySlotHeld || isHeldSince(lock, time),
                    I14,
                    "lock" + lock + " was not acquired after the faults had stopped");
        }
    }

    boolean areAllHeldSince(long time) {
        return Arrays.stream(observed).allMatch(seen -> seen.heldAt >= time);
    }

    boolean isHeldSince(int lock, long time) {
        return observed[lock].heldAt >= time;
    }
}
