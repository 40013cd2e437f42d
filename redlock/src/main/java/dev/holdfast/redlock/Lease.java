package dev.holdfast.redlock;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.LeaseEvent.Ending;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A lock that this process holds, until the lease is released or lost. The lease renews itself. Thread-safe.
 *
 * <p>Each call of {@link #isHeld} reads the clock, so a process that was frozen sees at once that it has lost the lock.
 * Check {@link #validFor} before each guarded action, and give the fencing token to the resource.
 */
public final class Lease implements AutoCloseable {

    private final Engine engine;
    private final RedlockObserver observer;
    private final Claim claim;
    private final LeaseState state;
    private final CompletableFuture<Ending> ended = new CompletableFuture<>();
    private final CompletableFuture<Void> promisesKept = new CompletableFuture<>();

    // Only tasks of the engine use these fields.
    private final LeaseRenewal renewal;
    private Consumer<LeaseEvent> listener = _ -> {};
    private boolean reported;

    Lease(Engine engine, RedlockObserver observer, LeaseState state, RecordWatch watch) {
        this.engine = engine;
        this.observer = observer;
        this.claim = state.claim;
        this.state = state;
        this.renewal = new LeaseRenewal(engine, state, watch, new RenewalOwner());
    }

    /** The lock's name. */
    public String lock() {
        return claim.lock.name();
    }

    /** The slot of this lease, from 0 on. A resource must store the last token of each slot separately. */
    public int slot() {
        return claim.slot;
    }

    /** Larger than the token of any earlier lease of this lock and slot; below 2^53. */
    public long fencingToken() {
        return state.token;
    }

    /**
     * The duration that each renewal asks for. It may differ from the lock's present setting, because a lease never gets
     * shorter, not even when another process resumes it.
     */
    public Duration leaseDuration() {
        return Duration.ofNanos(claim.timing.lease());
    }

    /** Whether the lock is held at this instant. */
    public boolean isHeld() {
        return validFor().isPositive();
    }

    /** How long the lock is certainly held, from this instant; zero if it is not held. */
    public Duration validFor() {
        return state.validFor();
    }

    /**
     * {@link #promise(Duration)} without an upper bound.
     *
     * @hidden
     */
    public Duration promise() {
        return promise(Duration.ofNanos(Long.MAX_VALUE));
    }

    /**
     * How long an application may rely on the lock, from this instant. No other process takes over before that time has
     * passed, unless {@link #release} is called earlier. Zero if the lock is not held, or {@code maxHold} is over.
     *
     * @param atMost the longest time to promise
     * @hidden
     */
    public Duration promise(Duration atMost) {
        return state.promise(atMost);
    }

    /**
     * Promises a time that may be longer than the lease is valid now. Only later renewals can make it certain.
     *
     * @return false if a hand-over has begun, or if the lease {@linkplain Redlock#expireAfter expires} sooner
     * @hidden
     */
    public boolean promiseAll(Duration time) {
        return state.promiseAll(engine.now().plus(NANOSECONDS.convert(time)));
    }

    /**
     * Begins a hand-over. From now on {@link #promise} never promises a later moment than before. Renewals continue
     * until the release, even beyond {@code maxHold}.
     *
     * @return completes when the last promise has run out, or the lease is over. Then release the lease
     * @hidden
     */
    public CompletableFuture<Void> stopPromising() {
        state.stopPromising();
        engine.run(renewal::onHandOver);
        return promisesKept.copy();
    }

    /**
     * Extends the last promise although a hand-over has begun, unless it has run out. {@link #promise} returns the result.
     *
     * @param atMost the longest time to promise, from this instant
     * @hidden
     */
    public void prolong(Duration atMost) {
        state.prolong(atMost);
    }

    /**
     * About how long it takes until the next automatic renewal; zero if that is late.
     *
     * @hidden
     */
    public Duration untilRenewal() {
        LeaseTiming timing = state.timing;
        long age = timing.validity() - state.acknowledgedFor(engine.now());
        return Duration.ofNanos(Math.max(0, timing.renewEvery() - age));
    }

    /**
     * How long an application may still rely on earlier promises; zero if they have run out.
     *
     * @hidden
     */
    public Duration promisedFor() {
        return Duration.ofNanos(Math.max(0, state.promiseLeft(engine.now())));
    }

    /**
     * Whether this or an earlier process has ever made a promise under this lease.
     *
     * @hidden
     */
    public boolean hasPromised() {
        return state.hasPromised();
    }

    /**
     * Whether {@link #promise} may still promise later moments. False after {@link #stopPromising} or the end.
     *
     * @hidden
     */
    public boolean isPromising() {
        return state.isPromising();
    }

    /**
     * Saves the lease from now on, so that the next process can {@linkplain Redlock#resume resume} it. The state is in
     * the file when this returns, unless the file is full. Does nothing without {@link Redlock#keepIn}, after {@link
     * #stopSaving}, or if the lease is over. If this process dies in {@link #releaseAndKeep}, the next one finishes the release.
     *
     * @param note for the next process. It replaces the last one
     * @throws IllegalArgumentException if the note is longer than {@link SavedLeases#LONGEST_NOTE}
     * @hidden
     */
    public void save(String note) {
        if (note.length() > SavedLeases.LONGEST_NOTE) {
            throw new IllegalArgumentException(
                    "the note has " + note.length() + " characters; use " + SavedLeases.LONGEST_NOTE + " at most");
        }
        claim.claims.engineLeases().ifPresent(leases -> state.save(leases, note, () -> renew(leaseDuration())));
    }

    /**
     * No later process resumes this lease. Call it before you tell an application that the lease is over, if the release
     * follows only then. {@link #releaseAndKeep} is still saved.
     *
     * @hidden
     */
    public void stopSaving() {
        state.stopSaving();
    }

    /** Completes when the lease is over, with the reason. */
    public CompletableFuture<Ending> ended() {
        return ended.copy();
    }

    /** How many nodes have acknowledged the lease recently enough to count. */
    public int acknowledgedBy() {
        Tick now = engine.now();
        return (int) engine.allNodes().stream()
                .filter(node -> claim.remainingOn(node, now) > 0)
                .count();
    }

    /**
     * Renews now, in addition to the automatic renewals, and uses this duration from now on. Ignores a duration that is
     * shorter than before, because an application may rely on the longer one.
     *
     * @throws IllegalArgumentException if the duration does not fit the node set. The message says what to change
     */
    public CompletableFuture<Renewal> renew(Duration leaseDuration) {
        LeaseTiming asked = engine.timing(Lock.key(lock(), leaseDuration));
        CompletableFuture<Renewal> result = new CompletableFuture<>();
        engine.run(() -> renewal.renewNow(asked, outcome -> engine.callBack(() -> result.complete(outcome))));
        return result;
    }

    /** Releases the lock, and waits for the nodes. This takes about half a second if too few nodes answer. */
    @Override
    public void close() {
        CompletableFuture<Boolean> decided = new CompletableFuture<>();
        release("", Departure.IN_ORDER, 0, decided::complete);
        decided.join();
    }

    /**
     * Releases the lock. From this call on the lock is not held, and the next waiter wakes up within a round trip.
     *
     * @return whether the lock was held and a quorum of nodes has confirmed the release. Completes as soon as that is
     *     certain. Retries continue in the background
     */
    public CompletableFuture<Boolean> release() {
        return release("", Departure.IN_ORDER);
    }

    /**
     * Releases the lock in favour of one waiter.
     *
     * @param successor the holder for which the nodes reserve the lock for 300 ms (across clusters, a second), if it waits for the lock; empty for
     *     none
     * @param departure whether the next holder waits for {@code lockDelay}. It also waits if this lease has already run
     *     out
     */
    public CompletableFuture<Boolean> release(String successor, Departure departure) {
        return release(successor, departure, 0);
    }

    /**
     * Gives the successor of a later {@link #release(String, Departure)} at least this time, but never more than a lease.
     *
     * @hidden
     */
    public void reserveAtLeast(Duration time) {
        claim.reserveAtLeast(time.toMillis());
    }

    private CompletableFuture<Boolean> release(String successor, Departure departure, long keptMillis) {
        CompletableFuture<Boolean> decided = new CompletableFuture<>();
        release(successor, departure, keptMillis, done -> engine.callBack(() -> decided.complete(done)));
        return decided;
    }

    /**
     * Releases the lock, and makes the nodes refuse it for this long. Use it for work that must not be repeated soon.
     * This is not a lease. It ends by each node's own clock, and nodes without storage may forget it.
     *
     * @return whether the lock was held and a quorum of nodes refuses it now
     */
    public CompletableFuture<Boolean> releaseAndKeep(Duration keepFor) {
        return release("", Departure.IN_ORDER, keepFor.toMillis());
    }

    /** @param decided runs in a task of the engine */
    private void release(String successor, Departure departure, long keptMillis, Consumer<Boolean> decided) {
        Tick now = engine.now();
        // After the deadline another process may hold the lock already, so that is a loss.
        Ending how = state.remaining(now) > 0 ? Ending.RELEASED : Ending.LOST;
        long kept = how == Ending.RELEASED ? keptMillis : 0;
        if (state.end(how, kept)) {
            boolean late = how == Ending.LOST && departure == Departure.IN_ORDER;
            engine.run(() -> {
                onEnded(how, now);
                claim.keepAfterwards(kept);
                releaseOnNodes(late ? Departure.VANISHED : departure, successor, isConfirmed -> {
                    if (kept > 0) {
                        state.eraseAfterRelease(isConfirmed);
                    }
                    decided.accept(isConfirmed && how == Ending.RELEASED);
                });
            });
        } else {
            engine.run(() -> decided.accept(false));
        }
    }

    /** Sets how long the lease may be held, counted from when the caller received it; absent for no limit. */
    public void limit(Optional<Duration> bound) {
        state.limit(bound);
        engine.run(renewal::reschedule);
    }

    // Everything below runs in tasks of the engine.

    /** Starts the automatic renewals. {@code maxHold} counts from {@link #report} on. */
    void keep(Consumer<LeaseEvent> events) {
        listener = events;
        renewal.start();
    }

    /** Starts the automatic renewals of a resumed lease, with a round now. */
    void keepAgain(Consumer<LeaseEvent> events) {
        listener = events;
        reported = true;
        renewal.startResumed();
    }

    /** The caller receives the lease. */
    void report() {
        reported = true;
        state.holdFrom(engine.now());
        renewal.reschedule();
    }

    Tick heldSince() {
        return state.heldSince();
    }

    /** Counts an acknowledgement that arrives after its attempt was decided. */
    void acknowledge(int node, Tick sent, Tick now, LeaseTiming asked) {
        renewal.acknowledge(node, sent, now, asked);
    }

    /** Ends the lease as lost. Releases it on the nodes when the last promise has run out. */
    void lose() {
        Ending how = renewal.isToBeRenewed() ? Ending.LOST : Ending.OVERDUE;
        if (state.end(how, 0)) {
            onEnded(how, engine.now());
            releaseWhenPromisesAreKept();
        }
    }

    private void releaseWhenPromisesAreKept() {
        long promiseLeft = state.promiseLeft(engine.now());
        if (promiseLeft > 0) {
            engine.after(promiseLeft, this::releaseWhenPromisesAreKept);
        } else {
            releaseOnNodes(reported ? Departure.VANISHED : Departure.UNREPORTED, "", _ -> {});
        }
    }

    private void releaseOnNodes(Departure departure, String successor, Consumer<Boolean> decided) {
        if (state.isLeftBehind()) {
            claim.claims.leaveBehind(claim.id);
            decided.accept(false);
        } else {
            claim.release(engine.allNodes(), state.token, departure, successor, decided);
        }
    }

    private void onEnded(Ending how, Tick at) {
        renewal.stop();
        if (reported) {
            long held = at.mostSince(heldSince()) + Math.min(state.remaining(at), 0);
            engine.outside(() -> observer.ended(lock(), how, held));
        }
        listener.accept(new LeaseEvent.Ended(how));
        engine.callBack(() -> {
            ended.complete(how);
            promisesKept.complete(null);
        });
    }

    private final class RenewalOwner implements LeaseRenewal.Owner {
        @Override
        public void onEvent(LeaseEvent event) {
            listener.accept(event);
        }

        @Override
        public void onRound(Renewal outcome, long tookNanos) {
            engine.outside(() -> observer.renewed(lock(), outcome, tookNanos));
        }

        @Override
        public void onPromisesEnded() {
            engine.callBack(() -> promisesKept.complete(null));
        }

        @Override
        public void onLapsed() {
            lose();
        }
    }

    /** How one round of renewal ended. */
    public sealed interface Renewal {

        /** A quorum acknowledged this round. */
        record Renewed(Duration validFor) implements Renewal {}

        /** No quorum acknowledged this round. The lease is still valid for {@code validFor}. */
        record Missed(Duration validFor, List<NodeFault> faults) implements Renewal {}

        /** The lease is over, and no renewal can bring it back. */
        record Lost() implements Renewal {}
    }

    /** How a lease ended. It decides whether the next holder waits for {@code lockDelay}. */
    public enum Departure {
        /** The holder has stopped. The next holder does not wait. */
        IN_ORDER,
        /** The holder may still be working, because it vanished or does not answer. The next holder waits. */
        VANISHED,
        /** No caller received this lease. The next holder waits if this one had to wait. */
        UNREPORTED
    }
}
