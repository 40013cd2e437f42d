package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.SavedLeases.Leftover;
import dev.holdfast.redlock.SharedRounds.Gathering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A lock that this process holds, until the lease is released or lost. The lease renews itself. Thread-safe.
 *
 * <p>Each call of {@link #isHeld} reads the clock, so a process that was frozen sees at once that it has lost the lock.
 * Check {@link #validFor} before each guarded action, and give the fencing token to the resource.
 */
public final class Lease implements AutoCloseable {

    /** In nanoseconds. Report the loss this long before validity ends, so that it is never late. */
    private static final long LAST_MOMENT = 5_000_000;

    /** In nanoseconds, about 36 years. A longer time would overflow a clock. */
    private static final long LONGEST_KEEP = 1L << 60;

    private final Engine engine;
    private final RedlockObserver observer;
    private final Claim claim;
    private final RecordWatch witness;
    private final long token;
    private final int needed;
    private final CompletableFuture<Ending> ended = new CompletableFuture<>();
    private final CompletableFuture<Void> promisesKept = new CompletableFuture<>();
    private volatile Tick heldSince;
    private volatile long maxHold = Long.MAX_VALUE;
    private volatile LeaseTiming timing;

    /** Held for each change of the next fields and of the acknowledgements, which is saved first. Never held for long. */
    private final Object guard = new Object();

    private volatile Promises promises;
    private volatile @Nullable Ending ending;
    private volatile LeaseFile.@Nullable Place place;
    private String note = "";
    private boolean resumable = true;

    // Only tasks of the engine use these fields.
    private Consumer<LeaseEvent> listener = _ -> {};
    private Environment.@Nullable Timer timer;
    private final SharedRounds.Seat seat;
    private Tick roundAt;

    /** In nanoseconds. By how much all rounds so far were early, less how much they were late. */
    private long ahead;

    private boolean reported;
    private boolean atRisk;
    private boolean overdue;

    /** Whether the lease was resumed, and no quorum has renewed it since. */
    private boolean catchingUp;

    Lease(Engine engine, RedlockObserver observer, Claim claim, RecordWatch witness, long token) {
        this.engine = engine;
        this.observer = observer;
        this.claim = claim;
        this.timing = claim.timing;
        this.witness = witness;
        this.token = token;
        this.needed = engine.rules.acknowledgementsToHold(engine.nodes());
        this.heldSince = engine.now();
        this.roundAt = heldSince;
        this.promises = new Promises(heldSince, true);
        this.seat = engine.rounds.seat(round -> step(engine.now(), round));
    }

    /** The lease of an earlier process; empty if it has lapsed. Runs in a task. {@link #keepAgain} must follow. */
    static Optional<Lease> resume(Engine engine, RedlockObserver observer, Claim claim, Leftover leftover) {
        assert engine.inTask();
        SavedLease saved = leftover.lease();
        Lease lease = new Lease(engine, observer, claim, new RecordWatch(engine.rules, engine.nodes()), saved.token());
        Tick now = engine.now();
        if (!saved.isBefore(now) || !engine.rules.mayStillRenew(lease.remaining(now) - LAST_MOMENT)) {
            leftover.place().erase();
            return Optional.empty();
        }
        lease.reported = true;
        lease.heldSince = saved.heldSince();
        lease.maxHold = claim.lock.maxHold().map(Patience::nanosOf).orElse(Long.MAX_VALUE);
        lease.timing = LeaseTiming.of(Duration.ofNanos(saved.renewedLease()), engine.environment.drift());
        lease.promises = engine.rules.promisedBefore(saved.promises(), now);
        lease.place = leftover.place();
        lease.save(saved.note()); // With the new number of operations, in case this process dies too.
        if (lease.isLeftBehind()) {
            return Optional.empty();
        }
        claim.claims.adopt(claim.id);
        return Optional.of(lease);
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
        return token;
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

    /** How long the lock is certainly held, from this instant; zero if it is not held. See also {@link #promise}. */
    public Duration validFor() {
        return ending == null ? Duration.ofNanos(Math.max(0, remaining(engine.now()))) : Duration.ZERO;
    }

    /** {@link #promise(Duration)} without an upper bound. */
    public Duration promise() {
        return promise(Duration.ofNanos(Long.MAX_VALUE));
    }

    /**
     * How long an application may rely on the lock, from this instant. No other process takes over before that time has
     * passed, unless {@link #release} is called earlier. Zero if the lock is not held, or {@code maxHold} is over.
     *
     * @param atMost the longest time to promise
     */
    public Duration promise(Duration atMost) {
        synchronized (guard) {
            Tick now = engine.now();
            long left = ending == null ? Math.min(remaining(now), maxHold - now.mostSince(heldSince)) : 0;
            left = engine.horizon.bound(now, Math.min(left, Patience.nanosOf(atMost)));
            if (!engine.rules.mayPromiseMore(promises.open())) {
                return Duration.ofNanos(Math.max(Math.min(left, -now.mostSince(promises.until())), 0));
            }
            return left > 0 && promiseUntil(now.plus(left)) ? Duration.ofNanos(left) : Duration.ZERO;
        }
    }

    /** False if the next process would not know of the promise. */
    private boolean promiseUntil(Tick moment) {
        Promises more = promises.including(moment);
        boolean isSafe = write(more, claim.acknowledged(), Optional.empty());
        promises = isSafe ? more : promises;
        return isSafe;
    }

    /**
     * Promises a time that may be longer than the lease is valid now. Only later renewals can make it certain.
     *
     * @return false if a hand-over has begun
     */
    public boolean promiseAll(Duration time) {
        Tick until = engine.now().plus(Patience.nanosOf(time));
        synchronized (guard) {
            return promises.open() && promiseUntil(until);
        }
    }

    /**
     * Begins a hand-over. From now on {@link #promise} never promises a later moment than before. Renewals continue
     * until the release, even beyond {@code maxHold}.
     *
     * @return completes when the last promise has run out, or the lease is over. Then release the lease
     */
    public CompletableFuture<Void> stopPromising() {
        synchronized (guard) {
            write(promises.closed(), claim.acknowledged(), Optional.empty());
            promises = promises.closed();
        }
        engine.run(() -> {
            checkPromises(engine.now());
            reschedule();
            if (overdue) {
                renew(all(), _ -> {}); // It has not been renewed since maxHold was over, so its end may be near.
            }
        });
        return promisesKept.copy();
    }

    /** Whether {@link #promise} may still promise later moments. False after {@link #stopPromising} or the end. */
    public boolean isPromising() {
        return promises.open();
    }

    /**
     * Saves the lease from now on, so that the next process can {@linkplain Redlock#resume resume} it. The state is in
     * the file when this returns, unless the file is full. Does nothing without {@link Redlock#keepIn}, after {@link
     * #stopSaving}, or if the lease is over.
     *
     * @param note for the next process. It replaces the last one
     * @throws IllegalArgumentException if the note is longer than {@link SavedLeases#LONGEST_NOTE}
     */
    public void save(String note) {
        if (note.length() > SavedLeases.LONGEST_NOTE) {
            throw new IllegalArgumentException(
                    "the note has " + note.length() + " characters; use " + SavedLeases.LONGEST_NOTE + " at most");
        }
        claim.claims.shelf().ifPresent(shelf -> {
            synchronized (guard) {
                if (resumable) {
                    LeaseFile.Place own = place == null ? shelf.newPlace() : place;
                    place = own;
                    this.note = note;
                    shelf.add(own, () -> renew(Duration.ofNanos(claim.timing.lease())));
                    write(promises, claim.acknowledged(), Optional.empty());
                }
            }
        });
    }

    /**
     * No later process resumes this lease. Call it before you tell an application that the lease is over, if the release
     * follows only then. {@link #releaseAndKeep} is still saved.
     */
    public void stopSaving() {
        synchronized (guard) {
            LeaseFile.Place own = retire();
            if (own != null) {
                own.erase();
            }
        }
    }

    /** Ends the writes of a lease that can be resumed. Returns its place if they have not ended before. */
    private LeaseFile.@Nullable Place retire() {
        LeaseFile.Place own = resumable ? place : null;
        resumable = false;
        if (own != null) {
            claim.claims.shelf().orElseThrow().remove(own);
        }
        return own;
    }

    /** Saves this state if the lease is saved. False if the next process may read an older one. Needs the guard. */
    private boolean write(Promises given, @Nullable Acknowledgement[] acknowledged, Optional<Tick> keptUntil) {
        LeaseFile.Place own = place;
        if (own == null || (!resumable && keptUntil.isEmpty())) {
            return !isLeftBehind();
        }
        SavedLease state = new SavedLease(
                claim.claims.shelf().orElseThrow().nodes,
                lock(),
                claim.slot,
                claim.lock.permanent(),
                claim.id,
                token,
                claim.operation(),
                claim.timing.lease(),
                timing.lease(),
                heldSince,
                given,
                Arrays.asList(acknowledged),
                keptUntil,
                note);
        return own.write(state.toBytes());
    }

    /** See {@link SavedLeases#close}. */
    private boolean isLeftBehind() {
        LeaseFile.Place own = place;
        return own != null && own.isLeftBehind();
    }

    /** Completes when the lease is over, with the reason. */
    public CompletableFuture<Ending> ended() {
        return ended.copy();
    }

    /** How many nodes have acknowledged the lease recently enough to count. */
    public int acknowledgedBy() {
        Tick now = engine.now();
        return (int)
                all().stream().filter(node -> claim.remainingOn(node, now) > 0).count();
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
        engine.run(() -> {
            claim.timing = asked.lease() > claim.timing.lease() ? asked : claim.timing;
            renew(all(), renewal -> engine.callBack(() -> result.complete(renewal)));
        });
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

    /** Gives the successor of a later {@link #release(String, Departure)} at least this time, but never more than a lease. */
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
     * This is not a lease. It ends by each node's own clock, and nodes without storage may forget it. If the lease
     * is {@linkplain #save saved} and this process dies now, the next one finishes the release.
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
        Ending how = remaining(now) > 0 ? Ending.RELEASED : Ending.LOST;
        long kept = how == Ending.RELEASED ? keptMillis : 0;
        if (end(how, kept)) {
            boolean late = how == Ending.LOST && departure == Departure.IN_ORDER;
            engine.run(() -> {
                onEnded(how, now);
                claim.keepAfterwards(kept);
                releaseOnNodes(late ? Departure.VANISHED : departure, successor, isConfirmed -> {
                    LeaseFile.Place own = place;
                    if (own != null && kept > 0) {
                        claim.afterRelease(isConfirmed, own::erase);
                    }
                    decided.accept(isConfirmed && how == Ending.RELEASED);
                });
            });
        } else {
            engine.run(() -> decided.accept(false));
        }
    }

    /** Ends the lease, first for the next process and then for this one. False if it was over already. */
    private boolean end(Ending how, long keptMillis) {
        synchronized (guard) {
            if (ending != null) {
                return false;
            }
            LeaseFile.Place own = retire();
            if (keptMillis > 0) {
                long nanos = Math.min(keptMillis, LONGEST_KEEP / 1_000_000) * 1_000_000;
                write(promises, claim.acknowledged(), Optional.of(engine.now().plus(nanos)));
            } else if (own != null && engine.rules.erasesAtTheEnd()) {
                own.erase();
            }
            promises = promises.closed();
            ending = how;
            return true;
        }
    }

    /** Sets how long the lease may be held, counted from when the caller received it; absent for no limit. */
    public void limit(Optional<Duration> bound) {
        maxHold = bound.map(Patience::nanosOf).orElse(Long.MAX_VALUE);
        engine.run(this::reschedule);
    }

    private long remaining(Tick now) {
        return isLeftBehind() ? 0 : claim.remaining(now, needed);
    }

    private BitSet all() {
        BitSet all = new BitSet();
        all.set(0, engine.nodes());
        return all;
    }

    // Everything below runs in tasks of the engine.

    /** Starts the automatic renewals. {@code maxHold} counts from {@link #report} on. */
    void keep(Consumer<LeaseEvent> events) {
        listener = events;
        bookRound();
        schedule(engine.now());
    }

    /** Starts the automatic renewals of a resumed lease, with a round now. */
    void keepAgain(Consumer<LeaseEvent> events) {
        listener = events;
        catchingUp = true;
        roundAt = engine.now().plus(-timing.renewEvery());
        bookRound();
        onTimer();
    }

    /** The caller receives the lease. */
    void report() {
        reported = true;
        heldSince = engine.now();
        maxHold = claim.lock.maxHold().map(Patience::nanosOf).orElse(Long.MAX_VALUE);
        reschedule();
    }

    Tick heldSince() {
        return heldSince;
    }

    /** Sets the timer again after a change. In the last moment the timer is already due, and must not move. */
    private void reschedule() {
        Tick now = engine.now();
        if (ending == null && isToBeRenewed() && remaining(now) > LAST_MOMENT) {
            schedule(now);
        }
    }

    /**
     * One timer for everything: renewals, the warning, and the ends of the lease, of promises and of {@code maxHold}.
     */
    private void onTimer() {
        Tick now = engine.now();
        if (ending == null && isToBeRenewed() && now.mostSince(roundAt) >= timing.renewEvery()) {
            seat.lead(now);
        } else {
            step(now, null);
        }
    }

    /** False after {@code maxHold}, unless a hand-over has begun. */
    private boolean isToBeRenewed() {
        return !overdue || !isPromising();
    }

    private void bookRound() {
        seat.bookRenewal(roundAt, timing.renewEvery(), ahead);
    }

    /** @param round the round that this lease leads or joins; null between two rounds */
    private void step(Tick now, @Nullable Gathering round) {
        if (ending != null) {
            return;
        }
        if (!engine.rules.mayStillRenew(remaining(now) - LAST_MOMENT)) {
            lose();
            return;
        }
        checkPromises(now);
        checkMaxHold(now);
        checkRisk(now);
        BitSet nodes = nodesToRenew(now, round);
        schedule(now);
        if (!nodes.isEmpty()) {
            renew(nodes, _ -> {});
        }
    }

    private void schedule(Tick now) {
        long left = remaining(now);
        long next = timing.rejoinEvery() - now.mostSince(roundAt) % timing.rejoinEvery();
        if (catchingUp) { // The restart has used up part of the lease, and new connections may be slow.
            next = Math.min(next, timing.operationTimeout());
        }
        if (!atRisk) {
            next = Math.min(next, left - timing.riskBudget());
        }
        if (left > LAST_MOMENT) {
            next = Math.min(next, left - LAST_MOMENT);
        }
        if (isPromising() && !overdue) {
            next = Math.min(next, maxHold - now.mostSince(heldSince));
        }
        long promiseLeft = isPromising() ? 0 : promiseLeft(now);
        if (promiseLeft > 0) {
            next = Math.min(next, promiseLeft);
        }
        if (timer != null) {
            timer.cancel();
        }
        timer = engine.after(Math.max(next, 1), this::onTimer);
    }

    /** Nanoseconds until the last promise has run out. */
    private long promiseLeft(Tick now) {
        return engine.rules.promiseLeft(promises.until(), now);
    }

    private void checkPromises(Tick now) {
        if (!isPromising() && promiseLeft(now) <= 0) {
            engine.callBack(() -> promisesKept.complete(null));
        }
    }

    private void checkMaxHold(Tick now) {
        if (isPromising() && !overdue && now.mostSince(heldSince) >= maxHold) {
            overdue = true;
            listener.accept(new LeaseEvent.Overdue(Duration.ofNanos(remaining(now))));
        }
    }

    private void checkRisk(Tick now) {
        long left = remaining(now);
        if (!atRisk && left <= timing.riskBudget()) {
            atRisk = true;
            listener.accept(new LeaseEvent.AtRisk(Duration.ofNanos(left)));
        }
    }

    /** All nodes in a round. Between two rounds, only the nodes that have not acknowledged the last one. */
    private BitSet nodesToRenew(Tick now, @Nullable Gathering round) {
        BitSet nodes = new BitSet();
        if (!isToBeRenewed()) {
            return nodes;
        }
        if (round != null) {
            ahead += timing.renewEvery() - round.began.mostSince(roundAt);
            roundAt = round.began;
            bookRound();
        }
        long lately = engine.rules.validity(timing) - timing.renewEvery();
        for (int node = 0; node < engine.nodes(); node++) {
            nodes.set(node, round != null || claim.remainingOn(node, now) < lately);
        }
        return nodes;
    }

    private void renew(BitSet nodes, Consumer<Renewal> onDecided) {
        if (ending != null || !engine.rules.mayStillRenew(remaining(engine.now()))) {
            onDecided.accept(new Renewal.Lost());
            return;
        }
        Round round = new Round(nodes.cardinality(), onDecided);
        nodes.stream()
                .forEach(node -> engine.ask(
                        node,
                        claim.renew(witness.proof(node, round.sent), token),
                        reply -> round.onReply(node, reply)));
    }

    /** Counts an acknowledgement; false if the lease is over. */
    boolean acknowledge(int node, Tick sent, Tick now, LeaseTiming asked) {
        if (ending != null || !engine.rules.mayStillRenew(remaining(now))) {
            return false;
        }
        boolean cancels;
        synchronized (guard) {
            cancels = claim.acknowledge(node, sent, now, asked, all -> write(promises, all, Optional.empty()));
        }
        if (cancels && timer != null) { // The lease may end earlier now.
            timer.cancel();
            timer = engine.after(0, this::onTimer);
        }
        if (atRisk && remaining(now) > timing.riskBudget()) {
            atRisk = false;
            listener.accept(new LeaseEvent.Recovered(Duration.ofNanos(remaining(now))));
        }
        return true;
    }

    /** Ends the lease as lost. Releases it on the nodes when the last promise has run out. */
    void lose() {
        Ending how = overdue && isPromising() ? Ending.OVERDUE : Ending.LOST;
        if (end(how, 0)) {
            onEnded(how, engine.now());
            releaseWhenPromisesAreKept();
        }
    }

    private void releaseWhenPromisesAreKept() {
        long promiseLeft = promiseLeft(engine.now());
        if (promiseLeft > 0) {
            engine.after(promiseLeft, this::releaseWhenPromisesAreKept);
        } else {
            releaseOnNodes(reported ? Departure.VANISHED : Departure.UNREPORTED, "", _ -> {});
        }
    }

    private void releaseOnNodes(Departure departure, String successor, Consumer<Boolean> decided) {
        if (isLeftBehind()) {
            claim.claims.leaveBehind(claim.id);
            decided.accept(false);
        } else {
            claim.release(all(), departure, successor, decided);
        }
    }

    private void onEnded(Ending how, Tick at) {
        seat.cancel();
        if (timer != null) {
            timer.cancel();
        }
        if (reported) {
            long held = at.mostSince(heldSince) + Math.min(remaining(at), 0);
            engine.outside(() -> observer.ended(lock(), how, held));
        }
        listener.accept(new LeaseEvent.Ended(how));
        engine.callBack(() -> {
            ended.complete(how);
            promisesKept.complete(null);
        });
    }

    /** One round of renewal. */
    private final class Round {
        private final Consumer<Renewal> onDecided;
        private final List<NodeFault> faults = new ArrayList<>(0);
        private final Tick sent = engine.now();
        private final LeaseTiming sentWith = claim.timing;
        private final int asked;
        private int awaited;
        private int renewed;
        private boolean decided;

        Round(int asked, Consumer<Renewal> onDecided) {
            this.asked = asked;
            this.awaited = asked;
            this.onDecided = onDecided;
        }

        void onReply(int node, Reply reply) {
            Tick now = engine.now();
            switch (reply) {
                case Reply.Done() -> renewed += acknowledge(node, sent, now, sentWith) ? 1 : 0;
                case Reply.Held held -> {
                    witness.saw(node, held.record(), held.number(), now);
                    claim.releaseLeftover(node, held.record());
                    missed(node, "another holder has the lock");
                }
                case Reply.NoVote(var reason) -> missed(node, reason);
                case Reply.Unreachable(var reason) -> missed(node, reason);
                case Reply.Stale _ -> missed(node, "overtaken by a later renewal");
                default -> throw new IllegalStateException("not an answer to a renewal: " + reply);
            }
            awaited--;
            if (!isHeld()) {
                decide(new Renewal.Lost());
            } else if (renewed >= engine.quorum) {
                boolean hasOtherPeriod = timing.renewEvery() != sentWith.renewEvery();
                timing = sentWith; // Not earlier, or the rest of a shorter lease would look like a risk.
                if (hasOtherPeriod) {
                    bookRound();
                }
                catchingUp = false;
                decide(new Renewal.Renewed(validFor()));
            } else if (renewed + awaited < engine.quorum) {
                decide(new Renewal.Missed(validFor(), List.copyOf(faults)));
            }
        }

        private void missed(int node, String reason) {
            faults.add(new NodeFault(engine.address(node), reason));
        }

        private void decide(Renewal outcome) {
            if (decided) {
                return;
            }
            decided = true;
            onDecided.accept(outcome);
            // Report only rounds that could have renewed the lease, and that no release has interrupted.
            if (asked >= engine.quorum && ending != Ending.RELEASED) {
                long took = engine.now().mostSince(sent);
                engine.outside(() -> observer.renewed(lock(), outcome, took));
            }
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
