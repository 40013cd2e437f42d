package dev.holdfast.redlock.internal.lease;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.Acknowledgement;
import dev.holdfast.redlock.internal.protocol.GrantedValidity;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.store.EngineLeaseStore;
import dev.holdfast.redlock.internal.store.LeaseFile;
import dev.holdfast.redlock.internal.store.SavedLease;
import dev.holdfast.redlock.internal.store.SavedLeases;
import dev.holdfast.redlock.internal.store.SavedLeases.LoadedLease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of a {@link Lease} that other threads can see: the validity granted to the application, and whether the
 * lease has ended. Thread-safe.
 *
 * <p>The next process may resume the lease, so the saved state must never lag behind what others have seen. Each grant
 * of validity, each acknowledgement, the start of a hand-over and the end of the lease are therefore written to the
 * file under this object's monitor, before any other thread can see them.
 */
public final class LeaseState {

    /** The cap for durations that are added to a clock reading, about 36 years. A longer one could overflow. */
    public static final long MAX_DURATION_NANOS = 1L << 60;

    /**
     * How long a lease stays valid beyond the process's announced exit time, so that it can still be released
     * gracefully.
     */
    private static final long VALIDITY_AFTER_PROCESS_EXIT_NANOS = 500_000_000;

    final Claim claim;
    final long token;

    /**
     * The lease duration and renewal intervals that a quorum has acknowledged. The next request uses
     * {@link Claim#timing}, which may be longer.
     */
    volatile LeaseTiming timing;

    private final Engine engine;
    private final int requiredAcknowledgements;
    private volatile Tick heldSince;
    private volatile long maxHoldNanos = Long.MAX_VALUE;

    // These fields change only under the monitor, which is never held for long.
    private volatile GrantedValidity grantedValidity;
    private volatile @Nullable Ending endReason;

    /** When the lease expires early because this process has announced its exit; null if no exit is announced. */
    private volatile @Nullable Tick earlyExpiryForProcessExit;

    private volatile LeaseFile.@Nullable FileEntry fileEntry;
    private String callerStateForNextProcess = "";
    private boolean isResumable = true;

    public LeaseState(Engine engine, Claim claim, long token) {
        this.engine = engine;
        this.claim = claim;
        this.token = token;
        this.timing = claim.timing;
        this.requiredAcknowledgements = engine.rules.acknowledgementsNeededToHoldLease(engine.nodeCount());
        this.heldSince = engine.now();
        this.grantedValidity = new GrantedValidity(heldSince, true);
    }

    /** Restores the state that an earlier process saved, and takes over its entry in the file. */
    public synchronized void restore(LoadedLease loadedLease, Tick now) {
        SavedLease saved = loadedLease.lease();
        startMaxHoldAt(saved.heldSince());
        timing = LeaseTiming.of(Duration.ofNanos(saved.acknowledgedLeaseNanos()), engine.environment.drift());
        grantedValidity = engine.rules.restoreGrantedValidity(saved.grantedValidity(), now);
        fileEntry = loadedLease.fileEntry();
    }

    /** Sets the time from which the lock's {@code maxHold} counts. */
    void startMaxHoldAt(Tick since) {
        heldSince = since;
        setMaxHold(claim.lock.maxHold());
    }

    Tick heldSince() {
        return heldSince;
    }

    void setMaxHold(Optional<Duration> bound) {
        maxHoldNanos = bound.map(NANOSECONDS::convert).orElse(Long.MAX_VALUE);
    }

    /** Returns the nanoseconds until the lock's {@code maxHold} is reached; 0 or less afterwards. */
    long nanosUntilMaxHold(Tick now) {
        return maxHoldNanos - now.mostSince(heldSince);
    }

    /** Returns the nanoseconds for which the lease remains valid; 0 or less if it has expired. */
    long remainingNanos(Tick now) {
        long acknowledged = acknowledgedValidityNanos(now);
        Tick end = earlyExpiryForProcessExit;
        long unpinned = end == null
                ? acknowledged
                : Math.min(acknowledged, engine.rules.nanosUntilExpiryForProcessExit(end, now));
        return Math.max(unpinned, remainingPinNanos(now));
    }

    /** Returns the nanoseconds until the pin ends; 0 or less if there is no pin, or if it has ended. */
    long remainingPinNanos(Tick now) {
        Tick end = claim.pinEnd.orElse(null);
        return end == null || isLeftToNextProcess() ? Long.MIN_VALUE : engine.rules.remainingPinNanos(end, now);
    }

    /** Saves and sets the end of the pin. Does nothing if the lease has expired, because a pin must not revive it. */
    synchronized void pin(Duration time) {
        Tick now = engine.now();
        if (!hasEnded() && remainingNanos(now) > 0) {
            claim.pinEnd = Optional.of(now.plus(Math.min(NANOSECONDS.convert(time), MAX_DURATION_NANOS)));
            writeToFile(grantedValidity, claim.acknowledgements(), Optional.empty());
        }
    }

    /**
     * Returns the nanoseconds for which a quorum's acknowledgements remain valid. Unlike {@link #remainingNanos}, it
     * ignores that the lease may expire early for the process's exit, because that is no sign of failing renewals.
     */
    long acknowledgedValidityNanos(Tick now) {
        return isLeftToNextProcess() ? 0 : claim.remainingValidityNanos(now, requiredAcknowledgements);
    }

    /**
     * The lease duration that the next renewal writes to the nodes, shortened if the process is about to exit. Runs in
     * an engine task.
     */
    long leaseMillisForNextRenewal(Tick now) {
        long whole = claim.timing.leaseMillis();
        Tick processEnd = engine.processExitDeadline.exitTime();
        Tick end = processEnd == null ? null : saveExpiryForProcessExit(processEnd);
        return end == null
                ? whole
                : Math.min(whole, engine.rules.leaseMillisUntil(end, now, engine.environment.drift()));
    }

    /**
     * Makes the lease expire shortly after the process's announced exit, and saves that to the lease file. This must
     * happen before a renewal writes the shorter lease to any Redis node. Returns the expiry, or null if it could not
     * be saved, in which case the next process might resume the lease without knowing of it.
     */
    private synchronized @Nullable Tick saveExpiryForProcessExit(Tick processEnd) {
        Tick end = engine.rules
                .earliestExpiryForProcessExit(processEnd, grantedValidity)
                .plus(VALIDITY_AFTER_PROCESS_EXIT_NANOS);
        Tick before = earlyExpiryForProcessExit;
        earlyExpiryForProcessExit = before == null || end.mostSince(before) < 0 ? end : before;
        return writeToFile(grantedValidity, claim.acknowledgements(), Optional.empty())
                ? earlyExpiryForProcessExit
                : null;
    }

    /**
     * Returns the acknowledgements to save. If the lease expires early for the process's exit, they are backdated so
     * that they end at that time. The file therefore needs no separate field for that expiry.
     */
    private List<@Nullable Acknowledgement> backdateAcknowledgementsToExpiry(@Nullable Acknowledgement[] all) {
        Tick end = earlyExpiryForProcessExit;
        if (end == null) {
            return Arrays.asList(all);
        }
        List<@Nullable Acknowledgement> shortened = new ArrayList<>();
        for (Acknowledgement each : all) {
            shortened.add(each == null ? null : engine.rules.backdateAcknowledgementToExpiry(each, end));
        }
        return shortened;
    }

    Duration validFor() {
        return hasEnded() ? Duration.ZERO : Duration.ofNanos(Math.max(0, remainingNanos(engine.now())));
    }

    boolean hasEnded() {
        return endReason != null;
    }

    boolean isReleased() {
        return endReason == Ending.RELEASED;
    }

    boolean canExtendValidity() {
        return grantedValidity.isExtendable();
    }

    boolean hasGrantedValidity() {
        return grantedValidity.validUntil().leastSince(heldSince) > 0;
    }

    /**
     * Returns the nanoseconds until the validity granted to the application expires. Once it has expired,
     * {@link #extendGrantedValidity} no longer extends it.
     */
    synchronized long remainingGrantedValidityNanos(Tick now) {
        return engine.rules.remainingGrantedValidityNanos(grantedValidity.validUntil(), now);
    }

    /**
     * Whether this process has closed its lease file with this lease still in it, so that only the next process may
     * renew or release the lease. See {@link SavedLeases#close}.
     */
    public boolean isLeftToNextProcess() {
        LeaseFile.FileEntry own = fileEntry;
        return own != null && own.isLeftToNextProcess();
    }

    synchronized Duration grantValidity(Duration atMost) {
        Tick now = engine.now();
        long left = grantableValidityNanos(now, atMost);
        if (!engine.rules.mayExtendGrantedValidity(grantedValidity.isExtendable())) {
            return Duration.ofNanos(Math.max(Math.min(left, -now.mostSince(grantedValidity.validUntil())), 0));
        }
        return left > 0 && saveAndGrantValidityUntil(now.plus(left)) ? Duration.ofNanos(left) : Duration.ZERO;
    }

    /**
     * Extends the validity granted to the application. Does nothing if that validity has already expired, because the
     * release of the lock may then have begun.
     */
    synchronized void extendGrantedValidity(Duration atMost) {
        Tick now = engine.now();
        long left = grantableValidityNanos(now, atMost);
        if (left > 0 && remainingGrantedValidityNanos(now) > 0) {
            saveAndGrantValidityUntil(now.plus(left));
        }
    }

    private long grantableValidityNanos(Tick now, Duration atMost) {
        long left = hasEnded() ? 0 : Math.min(remainingNanos(now), nanosUntilMaxHold(now));
        return engine.validityLimit.capNanos(now, Math.min(left, NANOSECONDS.convert(atMost)));
    }

    /**
     * Grants the application validity up to this time, and writes that to the lease file first. Returns false, and
     * grants nothing, if the file is closed and a restarted process would resume the lease without this grant.
     */
    private boolean saveAndGrantValidityUntil(Tick moment) {
        GrantedValidity more = grantedValidity.extendedTo(moment);
        boolean isSafe = writeToFile(more, claim.acknowledgements(), Optional.empty());
        grantedValidity = isSafe ? more : grantedValidity;
        return isSafe;
    }

    synchronized void stopExtendingValidity() {
        writeToFile(grantedValidity.nonExtendable(), claim.acknowledgements(), Optional.empty());
        grantedValidity = grantedValidity.nonExtendable();
    }

    /** Like {@link #stopExtendingValidity}, but also makes the granted validity end within this time. */
    synchronized void shortenGrantedValidity(Duration atMost) {
        Tick now = engine.now();
        if (atMost.toNanos() < remainingGrantedValidityNanos(now)) {
            grantedValidity = new GrantedValidity(now.plus(atMost.toNanos()), false);
        }
        stopExtendingValidity();
    }

    /** Saves and then records a node's acknowledgement. See {@link Claim#recordAcknowledgement}. */
    synchronized boolean recordAcknowledgement(int node, Tick sent, Tick now, LeaseTiming requestTiming) {
        return claim.recordAcknowledgement(
                node, sent, now, requestTiming, all -> writeToFile(grantedValidity, all, Optional.empty()));
    }

    /**
     * Starts saving the lease, or replaces its note.
     *
     * @param renew renews the lease, for {@link EngineLeaseStore#renewAll}
     */
    synchronized void save(EngineLeaseStore leases, String newCallerState, Supplier<CompletableFuture<?>> renew) {
        if (isResumable) {
            LeaseFile.FileEntry own = fileEntry == null ? leases.newFileEntry() : fileEntry;
            fileEntry = own;
            callerStateForNextProcess = newCallerState;
            leases.addRenewer(own, renew);
            writeToFile(grantedValidity, claim.acknowledgements(), Optional.empty());
        }
    }

    synchronized void stopSaving() {
        LeaseFile.FileEntry own = markNotResumable();
        if (own != null) {
            own.erase();
        }
    }

    /** Ends the lease, first in the file and then in memory. Returns false if it had already ended. */
    synchronized boolean end(Ending ending, long keepForMillis) {
        if (hasEnded()) {
            return false;
        }
        LeaseFile.FileEntry own = markNotResumable();
        if (keepForMillis > 0) {
            long nanos = Math.min(keepForMillis, MAX_DURATION_NANOS / 1_000_000) * 1_000_000;
            writeToFile(
                    grantedValidity,
                    claim.acknowledgements(),
                    Optional.of(engine.now().plus(nanos)));
        } else if (own != null && engine.rules.erasesSavedLeaseOnEnd()) {
            own.erase();
        }
        grantedValidity = grantedValidity.nonExtendable();
        endReason = ending;
        return true;
    }

    /**
     * Erases the file entry of a {@link Lease#releaseAndKeep} once a restarted process would not need to repeat it: at
     * once if a quorum has confirmed the release, and otherwise after one lease duration. Runs in an engine task.
     */
    void eraseAfterRelease(boolean isConfirmed) {
        LeaseFile.FileEntry own = fileEntry;
        if (own != null) {
            claim.runWhenReleaseConfirmedOrLeaseExpired(isConfirmed, own::erase);
        }
    }

    /**
     * Stops saving the lease as resumable. Returns its file entry, or null if it has none or saving had already
     * stopped.
     */
    private LeaseFile.@Nullable FileEntry markNotResumable() {
        LeaseFile.FileEntry own = isResumable ? fileEntry : null;
        isResumable = false;
        if (own != null) {
            claim.claimRegistry.leaseStore().orElseThrow().removeRenewer(own);
        }
        return own;
    }

    /**
     * Writes this state to the file if the lease is being saved. Returns false if the next process may read an older
     * state.
     */
    private boolean writeToFile(
            GrantedValidity validityToSave,
            @Nullable Acknowledgement[] acknowledgementsToSave,
            Optional<Tick> keptUntil) {
        LeaseFile.FileEntry own = fileEntry;
        if (own == null || (!isResumable && keptUntil.isEmpty())) {
            return !isLeftToNextProcess();
        }
        SavedLease state = new SavedLease(
                claim.claimRegistry.leaseStore().orElseThrow().nodeSetFingerprint,
                claim.lock.name(),
                claim.slot,
                claim.lock.permanent(),
                claim.attemptId,
                token,
                claim.lastSequenceNumber(),
                claim.timing.lease(),
                timing.lease(),
                heldSince,
                validityToSave,
                backdateAcknowledgementsToExpiry(acknowledgementsToSave),
                keptUntil,
                callerStateForNextProcess,
                claim.pinEnd);
        return own.write(state.toBytes());
    }
}
