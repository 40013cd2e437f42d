package dev.holdfast.redlock;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.SavedLeases.Leftover;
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
final class LeaseState {

    /** The cap for durations that are added to a clock reading, about 36 years. A longer one could overflow. */
    static final long LONGEST_TIME = 1L << 60;

    /** The time for a graceful release that is added to an announced expiry. */
    private static final long TIME_TO_RELEASE = 500_000_000;

    final Claim claim;
    final long token;

    /** The timing that a quorum has acknowledged. {@link Claim#timing} is the one for the next request. */
    volatile LeaseTiming timing;

    private final Engine engine;
    private final int needed;
    private volatile Tick heldSince;
    private volatile long maxHold = Long.MAX_VALUE;

    // These fields change only under the monitor, which is never held for long.
    private volatile Promises promises;
    private volatile @Nullable Ending ending;

    /**
     * The announced expiry: when the lease ends because this process is about to exit; null if no exit is announced.
     */
    private volatile @Nullable Tick expiry;
    private volatile LeaseFile.@Nullable Place place;
    private String note = "";
    private boolean isResumable = true;

    LeaseState(Engine engine, Claim claim, long token) {
        this.engine = engine;
        this.claim = claim;
        this.token = token;
        this.timing = claim.timing;
        this.needed = engine.rules.acknowledgementsToHold(engine.nodes());
        this.heldSince = engine.now();
        this.promises = new Promises(heldSince, true);
    }

    /** Restores the state that an earlier process saved, and takes over its entry in the file. */
    synchronized void restore(Leftover leftover, Tick now) {
        SavedLease saved = leftover.lease();
        holdFrom(saved.heldSince());
        timing = LeaseTiming.of(Duration.ofNanos(saved.renewedLease()), engine.environment.drift());
        promises = engine.rules.promisedBefore(saved.promises(), now);
        place = leftover.place();
    }

    /** Sets the time from which the lock's {@code maxHold} counts. */
    void holdFrom(Tick since) {
        heldSince = since;
        limit(claim.lock.maxHold());
    }

    Tick heldSince() {
        return heldSince;
    }

    void limit(Optional<Duration> bound) {
        maxHold = bound.map(NANOSECONDS::convert).orElse(Long.MAX_VALUE);
    }

    /** Returns the nanoseconds until {@code maxHold} is reached; 0 or less afterwards. */
    long untilMaxHold(Tick now) {
        return maxHold - now.mostSince(heldSince);
    }

    /** Returns the nanoseconds for which the lease remains valid; 0 or less if it has expired. */
    long remaining(Tick now) {
        long acknowledged = acknowledgedFor(now);
        Tick end = expiry;
        return end == null ? acknowledged : Math.min(acknowledged, engine.rules.untilExpiry(end, now));
    }

    /**
     * Returns the nanoseconds for which a quorum's acknowledgements remain valid. Unlike {@link #remaining}, it ignores
     * an announced expiry, which does not mean that renewals are failing.
     */
    long acknowledgedFor(Tick now) {
        return isLeftBehind() ? 0 : claim.remaining(now, needed);
    }

    /**
     * The lease duration that the next renewal writes to the nodes, shortened if the process is about to exit. Runs in
     * an engine task.
     */
    long nextLeaseMillis(Tick now) {
        long whole = claim.timing.leaseMillis();
        Tick processEnd = engine.processEnd.moment();
        Tick end = processEnd == null ? null : expireAt(processEnd);
        return end == null
                ? whole
                : Math.min(whole, engine.rules.leaseMillisUntil(end, now, engine.environment.drift()));
    }

    /**
     * Sets and saves the announced expiry, which this process and the next must know before any node does. Returns the
     * expiry, or null if the next process might read a state without it.
     */
    private synchronized @Nullable Tick expireAt(Tick processEnd) {
        Tick end = engine.rules.expiresAfter(processEnd, promises).plus(TIME_TO_RELEASE);
        Tick before = expiry;
        expiry = before == null || end.mostSince(before) < 0 ? end : before;
        return write(promises, claim.acknowledged(), Optional.empty()) ? expiry : null;
    }

    /**
     * Backdates the acknowledgements for saving, so that they end at the announced expiry. The file has no field for
     * the expiry, so that every version can read it.
     */
    private List<@Nullable Acknowledgement> untilExpiry(@Nullable Acknowledgement[] all) {
        Tick end = expiry;
        if (end == null) {
            return Arrays.asList(all);
        }
        List<@Nullable Acknowledgement> shortened = new ArrayList<>();
        for (Acknowledgement each : all) {
            shortened.add(each == null ? null : engine.rules.savedUntil(each, end));
        }
        return shortened;
    }

    Duration validFor() {
        return isOver() ? Duration.ZERO : Duration.ofNanos(Math.max(0, remaining(engine.now())));
    }

    boolean isOver() {
        return ending != null;
    }

    boolean isReleased() {
        return ending == Ending.RELEASED;
    }

    boolean isPromising() {
        return promises.open();
    }

    boolean hasPromised() {
        return promises.until().leastSince(heldSince) > 0;
    }

    /**
     * Returns the nanoseconds until the granted validity expires. Once this has returned 0 or less, {@link #prolong}
     * has no effect.
     */
    synchronized long promiseLeft(Tick now) {
        return engine.rules.promiseLeft(promises.until(), now);
    }

    /** Whether the saved lease now belongs to the next process. See {@link SavedLeases#close}. */
    boolean isLeftBehind() {
        LeaseFile.Place own = place;
        return own != null && own.isLeftBehind();
    }

    synchronized Duration promise(Duration atMost) {
        Tick now = engine.now();
        long left = certainFor(now, atMost);
        if (!engine.rules.mayPromiseMore(promises.open())) {
            return Duration.ofNanos(Math.max(Math.min(left, -now.mostSince(promises.until())), 0));
        }
        return left > 0 && promiseUntil(now.plus(left)) ? Duration.ofNanos(left) : Duration.ZERO;
    }

    /**
     * Extends the granted validity, but only if it has not expired, because the release may begin as soon as it has.
     */
    synchronized void prolong(Duration atMost) {
        Tick now = engine.now();
        long left = certainFor(now, atMost);
        if (left > 0 && promiseLeft(now) > 0) {
            promiseUntil(now.plus(left));
        }
    }

    private long certainFor(Tick now, Duration atMost) {
        long left = isOver() ? 0 : Math.min(remaining(now), untilMaxHold(now));
        return engine.validityLimit.bound(now, Math.min(left, NANOSECONDS.convert(atMost)));
    }

    synchronized boolean promiseAll(Tick until) {
        Tick end = expiry;
        return promises.open() && (end == null || until.mostSince(end) < 0) && promiseUntil(until);
    }

    /**
     * Saves and then records a grant of validity up to this time. Returns false, and grants nothing, if the next
     * process would not know of it.
     */
    private boolean promiseUntil(Tick moment) {
        Promises more = promises.including(moment);
        boolean isSafe = write(more, claim.acknowledged(), Optional.empty());
        promises = isSafe ? more : promises;
        return isSafe;
    }

    synchronized void stopPromising() {
        write(promises.closed(), claim.acknowledged(), Optional.empty());
        promises = promises.closed();
    }

    /** Saves and then records a node's acknowledgement. See {@link Claim#acknowledge}. */
    synchronized boolean acknowledge(int node, Tick sent, Tick now, LeaseTiming asked) {
        return claim.acknowledge(node, sent, now, asked, all -> write(promises, all, Optional.empty()));
    }

    /**
     * Starts saving the lease, or replaces its note.
     *
     * @param renew renews the lease, for {@link EngineLeases#renewAll}
     */
    synchronized void save(EngineLeases leases, String newNote, Supplier<CompletableFuture<?>> renew) {
        if (isResumable) {
            LeaseFile.Place own = place == null ? leases.newPlace() : place;
            place = own;
            note = newNote;
            leases.add(own, renew);
            write(promises, claim.acknowledged(), Optional.empty());
        }
    }

    synchronized void stopSaving() {
        LeaseFile.Place own = retire();
        if (own != null) {
            own.erase();
        }
    }

    /** Ends the lease, first in the file and then in memory. Returns false if it had already ended. */
    synchronized boolean end(Ending how, long keptMillis) {
        if (isOver()) {
            return false;
        }
        LeaseFile.Place own = retire();
        if (keptMillis > 0) {
            long nanos = Math.min(keptMillis, LONGEST_TIME / 1_000_000) * 1_000_000;
            write(promises, claim.acknowledged(), Optional.of(engine.now().plus(nanos)));
        } else if (own != null && engine.rules.erasesAtTheEnd()) {
            own.erase();
        }
        promises = promises.closed();
        ending = how;
        return true;
    }

    /** Erases a saved {@link Lease#releaseAndKeep} as soon as no process has to repeat it. Runs in an engine task. */
    void eraseAfterRelease(boolean isConfirmed) {
        LeaseFile.Place own = place;
        if (own != null) {
            claim.afterRelease(isConfirmed, own::erase);
        }
    }

    /**
     * Stops saving the lease as resumable. Returns its file entry, or null if it has none or saving had already
     * stopped.
     */
    private LeaseFile.@Nullable Place retire() {
        LeaseFile.Place own = isResumable ? place : null;
        isResumable = false;
        if (own != null) {
            claim.claims.engineLeases().orElseThrow().remove(own);
        }
        return own;
    }

    /**
     * Writes this state to the file if the lease is being saved. Returns false if the next process may read an older
     * state.
     */
    private boolean write(Promises given, @Nullable Acknowledgement[] acknowledged, Optional<Tick> keptUntil) {
        LeaseFile.Place own = place;
        if (own == null || (!isResumable && keptUntil.isEmpty())) {
            return !isLeftBehind();
        }
        SavedLease state = new SavedLease(
                claim.claims.engineLeases().orElseThrow().nodes,
                claim.lock.name(),
                claim.slot,
                claim.lock.permanent(),
                claim.id,
                token,
                claim.operation(),
                claim.timing.lease(),
                timing.lease(),
                heldSince,
                given,
                untilExpiry(acknowledged),
                keptUntil,
                note);
        return own.write(state.toBytes());
    }
}
