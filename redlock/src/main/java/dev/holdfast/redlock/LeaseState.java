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
 * What a {@link Lease} has promised, and whether it has ended. Thread-safe.
 *
 * <p>The next process may resume the lease, so the file must never be behind what others know. Each promise, each
 * acknowledgement, the beginning of a hand-over and the end are therefore saved under this object's monitor, before any
 * other thread can see them.
 */
final class LeaseState {

    /** In nanoseconds, about 36 years. A longer time would overflow a clock. */
    static final long LONGEST_TIME = 1L << 60;

    /** In nanoseconds. An announced expiry leaves this time for an orderly release. */
    private static final long TIME_TO_RELEASE = 500_000_000;

    final Claim claim;
    final long token;

    /** The timing that a quorum has acknowledged. The claim has that of the next request. */
    volatile LeaseTiming timing;

    private final Engine engine;
    private final int needed;
    private volatile Tick heldSince;
    private volatile long maxHold = Long.MAX_VALUE;

    // These fields change only under the monitor, which is never held for long.
    private volatile Promises promises;
    private volatile @Nullable Ending ending;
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

    /** Takes over what an earlier process has saved, and its place in the file. */
    synchronized void restore(Leftover leftover, Tick now) {
        SavedLease saved = leftover.lease();
        holdFrom(saved.heldSince());
        timing = LeaseTiming.of(Duration.ofNanos(saved.renewedLease()), engine.environment.drift());
        promises = engine.rules.promisedBefore(saved.promises(), now);
        place = leftover.place();
    }

    /** The lock's {@code maxHold} counts from this moment. */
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

    /** In nanoseconds; at most 0 when it is over. */
    long untilMaxHold(Tick now) {
        return maxHold - now.mostSince(heldSince);
    }

    /** How long the lease still lasts, in nanoseconds; at most 0 if it does not. */
    long remaining(Tick now) {
        long acknowledged = acknowledgedFor(now);
        Tick end = expiry;
        return end == null ? acknowledged : Math.min(acknowledged, engine.rules.untilExpiry(end, now));
    }

    /** Like {@link #remaining}, but without an announced expiry, which is no fault of the nodes. */
    long acknowledgedFor(Tick now) {
        return isLeftBehind() ? 0 : claim.remaining(now, needed);
    }

    /** The lease that the next renewal writes to the nodes, in milliseconds. Runs in a task. */
    long nextLeaseMillis(Tick now) {
        long whole = claim.timing.leaseMillis();
        Tick processEnd = engine.processEnd.moment();
        Tick end = processEnd == null ? null : expireAt(processEnd);
        return end == null
                ? whole
                : Math.min(whole, engine.rules.leaseMillisUntil(end, now, engine.environment.drift()));
    }

    /** This process and the next one must know of the expiry before a node does. Null if it cannot be saved. */
    private synchronized @Nullable Tick expireAt(Tick processEnd) {
        Tick end = engine.rules.expiresAfter(processEnd, promises).plus(TIME_TO_RELEASE);
        Tick before = expiry;
        expiry = before == null || end.mostSince(before) < 0 ? end : before;
        return write(promises, claim.acknowledged(), Optional.empty()) ? expiry : null;
    }

    /** The file has no field for the expiry, so that every version can read it. */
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

    /** Nanoseconds until the last promise has run out. Once this has returned 0 or less, {@link #prolong} has no effect. */
    synchronized long promiseLeft(Tick now) {
        return engine.rules.promiseLeft(promises.until(), now);
    }

    /** See {@link SavedLeases#close}. */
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

    /** After the last promise the release may have begun, so only a promise that still runs can be extended. */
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

    /** False if the next process would not know of the promise. */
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

    /** See {@link Claim#acknowledge}. */
    synchronized boolean acknowledge(int node, Tick sent, Tick now, LeaseTiming asked) {
        return claim.acknowledge(node, sent, now, asked, all -> write(promises, all, Optional.empty()));
    }

    /** @param renew for {@link EngineLeases#renewAll} */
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

    /** Ends the lease, first for the next process and then for this one. False if it was over already. */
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

    /** Erases a saved {@link Lease#releaseAndKeep} as soon as no process has to repeat it. Runs in a task. */
    void eraseAfterRelease(boolean isConfirmed) {
        LeaseFile.Place own = place;
        if (own != null) {
            claim.afterRelease(isConfirmed, own::erase);
        }
    }

    /** Ends the writes of a lease that can be resumed. Returns its place if they have not ended before. */
    private LeaseFile.@Nullable Place retire() {
        LeaseFile.Place own = isResumable ? place : null;
        isResumable = false;
        if (own != null) {
            claim.claims.engineLeases().orElseThrow().remove(own);
        }
        return own;
    }

    /** Saves this state if the lease is saved. False if the next process may read an older one. */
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
