package dev.holdfast.redlock.internal.lease;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.store.SavedLeases;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The implementation of {@link Lease}, with the controls that only elections and the sidecar use. Thread-safe.
 */
public final class InternalLease implements Lease {

    private final Engine engine;
    private final RedlockObserver observer;
    private final Claim claim;
    private final LeaseState state;
    private final CompletableFuture<Ending> ended = new CompletableFuture<>();

    /**
     * Completes when a hand-over has begun and all validity granted to the application has expired, or the lease has
     * ended.
     */
    private final CompletableFuture<Void> grantedValidityExpired = new CompletableFuture<>();

    // Only engine tasks use the fields below.
    private final LeaseRenewer renewer;
    private Consumer<LeaseEvent> listener = _ -> {};

    /** Whether the caller has received this lease, which it has not during {@code lockDelay}. */
    private boolean isDeliveredToCaller;

    public InternalLease(Engine engine, RedlockObserver observer, LeaseState state, RecordWatch watch) {
        this.engine = engine;
        this.observer = observer;
        this.claim = state.claim;
        this.state = state;
        this.renewer = new LeaseRenewer(engine, state, watch, new RenewerListener());
    }

    @Override
    public String lock() {
        return claim.lock.name();
    }

    /**
     * The id under which the nodes store this lease. It is never reused, and is no secret.
     */
    public String id() {
        return claim.attemptId;
    }

    @Override
    public int slot() {
        return claim.slot;
    }

    @Override
    public long fencingToken() {
        return state.token;
    }

    @Override
    public Duration leaseDuration() {
        return Duration.ofNanos(claim.timing.lease());
    }

    @Override
    public boolean isHeld() {
        return validFor().isPositive();
    }

    @Override
    public Duration validFor() {
        return state.validFor();
    }

    /**
     * Grants as much validity as possible. See {@link #promise(Duration)}.
     */
    public Duration promise() {
        return promise(Duration.ofNanos(Long.MAX_VALUE));
    }

    /**
     * Grants validity: returns how long from now an application may rely on the lock. No other process takes over
     * before that time has passed, unless {@link #release} is called earlier. Returns zero if the lock is not held, or
     * if {@code maxHold} has passed.
     *
     * @param atMost the maximum validity to grant
     */
    public Duration promise(Duration atMost) {
        return state.grantValidity(atMost);
    }

    /**
     * Pins the lease: the nodes refuse the lock to others for this long from now, even if the renewals stop. Use it for
     * work that cannot be told to stop. A later call replaces the time, and a release ends the pin.
     *
     * <p>The lease stays held for that time without acknowledgements, and its renewals continue, so that they restore
     * the record on nodes that lose their data. A pin is weaker than an ordinary lease in three ways. It ends by each
     * node's own clock. It is lost if a majority loses its data while no renewal arrives. And another process can end it
     * with {@code InternalRedlock.clearPinnedLease}. In those cases this lease still counts as held, and takes the lock back when
     * it is free.
     *
     * @return the outcome of an immediate renewal. Rely on the pin only if that is {@link Renewal.Renewed}
     */
    public CompletableFuture<Renewal> pin(Duration time) {
        state.pin(time);
        return renewNow(claim.timing);
    }

    /**
     * Begins a hand-over of the lock to another process: from now on, {@link #promise} does not extend the validity
     * already granted. Renewals continue until the release, even beyond {@code maxHold}.
     *
     * @return a future that completes when the granted validity has expired or the lease has ended. Release the lease
     *     then
     */
    public CompletableFuture<Void> stopPromising() {
        state.stopExtendingValidity();
        engine.run(renewer::onHandOverStarted);
        return grantedValidityExpired.copy();
    }

    /**
     * Begins a hand-over like {@link #stopPromising}, and revokes the validity that was granted beyond this time from
     * now. Call it only if whoever received that validity has certainly stopped.
     */
    public void revokeValidityAfter(Duration time) {
        state.shortenGrantedValidity(time);
        engine.run(renewer::onHandOverStarted);
    }

    /**
     * Extends the time for which the application may rely on the lock. Unlike {@link #promise}, it also works after
     * {@link #stopPromising} has begun a hand-over. It does nothing if the time granted so far has already run out.
     * Later calls of {@link #promise} return the extended time.
     *
     * @param atMost the maximum validity to grant, from now
     */
    public void extendValidity(Duration atMost) {
        state.extendGrantedValidity(atMost);
    }

    /**
     * The approximate time until the next automatic renewal; zero if that renewal is overdue.
     */
    public Duration untilRenewal() {
        LeaseTiming timing = state.timing;
        long age = timing.validity() - state.acknowledgedValidityNanos(engine.now());
        return Duration.ofNanos(Math.max(0, timing.renewEvery() - age));
    }

    /**
     * Whether the validity that has been granted reaches the lock's {@code maxHold}, so that it cannot be extended.
     */
    public boolean isPromisedUntilMaxHold() {
        Tick now = engine.now();
        // Allow a millisecond, because the two times round the readings of the clocks differently.
        return state.nanosUntilMaxHold(now) - 1_000_000 <= Math.max(0, state.remainingGrantedValidityNanos(now));
    }

    /**
     * The time until the lock's {@code maxHold} has passed; zero afterwards, and centuries if there is no limit.
     */
    public Duration untilMaxHold() {
        return Duration.ofNanos(Math.max(0, state.nanosUntilMaxHold(engine.now())));
    }

    /**
     * The remainder of the validity that has already been granted to the application; zero if it has expired.
     */
    public Duration promisedFor() {
        return Duration.ofNanos(Math.max(0, state.remainingGrantedValidityNanos(engine.now())));
    }

    /**
     * Whether this or an earlier process has ever granted validity under this lease.
     */
    public boolean hasGrantedValidity() {
        return state.hasGrantedValidity();
    }

    /**
     * Whether {@link #promise} may still extend the granted validity. False after {@link #stopPromising}, and after the
     * lease has ended.
     */
    public boolean isPromising() {
        return state.canExtendValidity();
    }

    /**
     * Persists the lease from now on, so that the next process can resume it. The state is
     * in the file when this returns, unless the file is full. Does nothing without {@code InternalRedlock.keepIn}, after
     * {@link #stopSaving}, or if the lease has ended. If this process dies during {@link #releaseAndKeep}, the next one
     * finishes the release.
     *
     * @param note the caller's own data for the next process. It replaces the previous note
     * @throws IllegalArgumentException if the note is longer than {@link SavedLeases#MAX_NOTE_LENGTH}
     */
    public void save(String note) {
        if (note.length() > SavedLeases.MAX_NOTE_LENGTH) {
            throw new IllegalArgumentException(
                    "the note has " + note.length() + " characters; use " + SavedLeases.MAX_NOTE_LENGTH + " at most");
        }
        claim.claimRegistry.leaseStore().ifPresent(leases -> state.save(leases, note, () -> renew(leaseDuration())));
    }

    /**
     * Erases the saved lease, so that no later process resumes it. If you tell an application that the lease has ended
     * before you release it, call this method first. A later {@link #releaseAndKeep} is still saved, so that the next
     * process can finish it.
     */
    public void stopSaving() {
        state.stopSaving();
    }

    @Override
    public CompletableFuture<Ending> ended() {
        return ended.copy();
    }

    @Override
    public int acknowledgedBy() {
        Tick now = engine.now();
        return (int) engine.allNodes().stream()
                .filter(node -> claim.remainingValidityNanosOn(node, now) > 0)
                .count();
    }

    @Override
    public CompletableFuture<Renewal> renew(Duration leaseDuration) {
        return renewNow(engine.validatedTiming(Lock.key(lock(), leaseDuration)));
    }

    private CompletableFuture<Renewal> renewNow(LeaseTiming requestedTiming) {
        CompletableFuture<Renewal> result = new CompletableFuture<>();
        engine.run(
                () -> renewer.renewNow(requestedTiming, outcome -> engine.runCallback(() -> result.complete(outcome))));
        return result;
    }

    @Override
    public void close() {
        CompletableFuture<Boolean> decided = new CompletableFuture<>();
        release("", Departure.IN_ORDER, 0, decided::complete);
        decided.join();
    }

    @Override
    public CompletableFuture<Boolean> release() {
        return release("", Departure.IN_ORDER);
    }

    @Override
    public CompletableFuture<Boolean> release(String successor, Departure departure) {
        return release(successor, departure, 0);
    }

    /**
     * Sets the minimum time for which a later {@link #release(String, Departure)} reserves the lock for its successor.
     * The reservation never exceeds one lease duration.
     */
    public void reserveAtLeast(Duration time) {
        claim.setMinSuccessorReservationMillis(time.toMillis());
    }

    private CompletableFuture<Boolean> release(String successor, Departure departure, long keepForMillis) {
        CompletableFuture<Boolean> decided = new CompletableFuture<>();
        release(successor, departure, keepForMillis, done -> engine.runCallback(() -> decided.complete(done)));
        return decided;
    }

    @Override
    public CompletableFuture<Boolean> releaseAndKeep(Duration keepFor) {
        return release("", Departure.IN_ORDER, keepFor.toMillis());
    }

    /**
     * Ends the lease and sends the release.
     *
     * @param decided receives, in an engine task, whether the lock was held and a quorum has confirmed the release
     */
    private void release(String successor, Departure departure, long keepForMillis, Consumer<Boolean> decided) {
        Tick now = engine.now();
        // After the lease has expired, another process may already hold the lock, so this counts as a loss.
        Ending ending = state.remainingNanos(now) > 0 ? Ending.RELEASED : Ending.LOST;
        long kept = ending == Ending.RELEASED ? keepForMillis : 0;
        if (state.end(ending, kept)) {
            boolean late = ending == Ending.LOST && departure == Departure.IN_ORDER;
            engine.run(() -> {
                onEnded(ending, now);
                claim.setKeepFor(kept);
                releaseOnNodes(late ? Departure.VANISHED : departure, successor, isConfirmed -> {
                    if (kept > 0) {
                        state.eraseAfterRelease(isConfirmed);
                    }
                    decided.accept(isConfirmed && ending == Ending.RELEASED);
                });
            });
        } else {
            engine.run(() -> decided.accept(false));
        }
    }

    @Override
    public void limit(Optional<Duration> bound) {
        state.setMaxHold(bound);
        engine.run(renewer::reschedule);
    }

    // The methods below run in engine tasks.

    /**
     * Starts the automatic renewals. The lock's {@code maxHold} limit counts from the later call of
     * {@link #markDeliveredToCaller}.
     */
    public void startRenewing(Consumer<LeaseEvent> events) {
        listener = events;
        renewer.start();
    }

    /** Starts the automatic renewals of a resumed lease, beginning with an immediate one. */
    public void startRenewingResumedLease(Consumer<LeaseEvent> events) {
        listener = events;
        isDeliveredToCaller = true;
        renewer.startResumed();
    }

    /** Marks the lease as delivered to the caller, which starts {@code maxHold}. */
    public void markDeliveredToCaller() {
        isDeliveredToCaller = true;
        state.startMaxHoldAt(engine.now());
        renewer.reschedule();
    }

    public Tick heldSince() {
        return state.heldSince();
    }

    /** Counts a node's acknowledgement of the acquisition that arrives after a quorum has already granted the lock. */
    public void recordLateAcknowledgement(int node, Tick sent, Tick now, LeaseTiming requestedTiming) {
        renewer.recordAcknowledgement(node, sent, now, requestedTiming);
    }

    /**
     * Ends the lease as lost, or as overdue if its renewals had stopped because of {@code maxHold}. The lock is
     * released on the Redis nodes only after the validity that was granted to the application, and any pin, has expired.
     */
    public void endAsLost() {
        Ending ending = renewer.shouldRenew() ? Ending.LOST : Ending.OVERDUE;
        if (state.end(ending, 0)) {
            onEnded(ending, engine.now());
            releaseOnceGrantedValidityExpires();
        }
    }

    private void releaseOnceGrantedValidityExpires() {
        Tick now = engine.now();
        long remainingGrantNanos = Math.max(state.remainingGrantedValidityNanos(now), state.remainingPinNanos(now));
        if (remainingGrantNanos > 0) {
            engine.schedule(remainingGrantNanos, this::releaseOnceGrantedValidityExpires);
        } else {
            releaseOnNodes(isDeliveredToCaller ? Departure.VANISHED : Departure.UNREPORTED, "", _ -> {});
        }
    }

    private void releaseOnNodes(Departure departure, String successor, Consumer<Boolean> decided) {
        if (state.isLeftToNextProcess()) {
            claim.claimRegistry.leaveToNextProcess(claim.attemptId);
            decided.accept(false);
        } else {
            claim.release(engine.allNodes(), state.token, departure, successor, decided);
        }
    }

    private void onEnded(Ending ending, Tick at) {
        renewer.stop();
        if (isDeliveredToCaller) {
            long held = at.mostSince(heldSince()) + Math.min(state.remainingNanos(at), 0);
            engine.runAfterTask(() -> observer.ended(lock(), ending, held));
        }
        listener.accept(new LeaseEvent.Ended(ending));
        engine.runCallback(() -> {
            ended.complete(ending);
            grantedValidityExpired.complete(null);
        });
    }

    private final class RenewerListener implements LeaseRenewer.Listener {
        @Override
        public void onEvent(LeaseEvent event) {
            listener.accept(event);
        }

        @Override
        public void onRenewalOutcome(Renewal outcome, long tookNanos) {
            engine.runAfterTask(() -> observer.renewed(lock(), outcome, tookNanos));
        }

        @Override
        public void onGrantedValidityExpired() {
            engine.runCallback(() -> grantedValidityExpired.complete(null));
        }

        @Override
        public void onLeaseExpired() {
            endAsLost();
        }
    }
}
