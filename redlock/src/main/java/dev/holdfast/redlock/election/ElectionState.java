package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SavedLeases;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.ElectionPhase.Campaigning;
import dev.holdfast.redlock.election.ElectionPhase.HandingOver;
import dev.holdfast.redlock.election.ElectionPhase.Idle;
import dev.holdfast.redlock.election.ElectionPhase.Leading;
import dev.holdfast.redlock.election.ElectionPhase.Releasing;
import dev.holdfast.redlock.election.ElectionPhase.Stopped;
import dev.holdfast.redlock.election.ElectionPhase.Watching;
import java.time.Duration;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of an {@link Election}, whose methods of the same names have the documentation. It has no thread and
 * never waits. Calls, the engine's events, and the end of listeners and of a release are all inputs, which an {@link
 * ElectionDriver} runs one at a time.
 *
 * <p>The class is not final, because the simulation overrides single steps to show that it would notice their faults.
 */
class ElectionState {

    /**
     * How long a release waits for listeners, and then for nodes. Applications that follow the events must learn of the loss
     * before another holder begins, even if this process gets very little CPU. But a listener that hangs must not keep
     * the lock.
     */
    static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(2);

    /** How long a process does not campaign for a shard after {@link ShardKeeper#mayBegin} has refused a lease. */
    private static final Duration AFTER_REFUSAL = Duration.ofMillis(250);

    /**
     * How long a named successor has to take a shard. In a rollout it has just started, beside other pods that start. A
     * shard that an old pod takes instead must move again.
     */
    private static final Duration SHARD_RESERVATION = Duration.ofMillis(800);

    /** How often a hand-over that waits for a silent worker checks whether that is still needed. */
    private static final Duration WORKER_CHECK_PERIOD = Duration.ofMillis(250);

    final Redlock redlock;
    final ElectionDriver driver;
    final QueuePlace place;
    private final QuorumState quorum;

    // Callers write these fields.
    private final List<Function<ElectionEvent, CompletableFuture<?>>> listeners = new CopyOnWriteArrayList<>();
    private volatile Optional<CompletableFuture<Boolean>> resumption = Optional.empty();
    private volatile CompletionStage<?> mayRelease = CompletableFuture.completedFuture(null);
    private volatile Predicate<Lease> mayBegin = _ -> true;
    private volatile Predicate<Lease> mayProlong = _ -> true;
    volatile Duration handOverTimeout = Term.HAND_OVER_TIMEOUT;

    /** See {@link Election#setStandby}. */
    volatile String standby = "";

    private volatile boolean isStopping;
    private volatile int shards;
    private volatile long stoppedToken;

    // Only inputs write these fields, except that a resumed term sets the phase before the first input.
    private volatile ElectionPhase phase = new Idle();
    private volatile Lock lock;
    private volatile Set<Condition> unmet = Set.of();
    private volatile boolean isSuspended;
    private volatile boolean isSupervised;
    private boolean isWanted = true;
    private boolean wasSupervised;

    ElectionState(Redlock redlock, Lock lock, ElectionDriver driver) {
        redlock.check(lock);
        this.redlock = redlock;
        this.lock = lock;
        this.driver = driver;
        this.quorum = new QuorumState(redlock.quorum());
        this.place = new QueuePlace(redlock, driver);
    }

    // Any thread may call the following methods.

    ElectionPhase phase() {
        return phase;
    }

    Lock lock() {
        return lock;
    }

    Set<Condition> unmet() {
        return unmet;
    }

    boolean isSuspended() {
        return isSuspended;
    }

    boolean isSupervised() {
        return isSupervised;
    }

    void confirmStop(long token) {
        stoppedToken = token;
    }

    boolean isStopping() {
        return isStopping;
    }

    boolean isStopped() {
        return phase instanceof Stopped;
    }

    /** Reads the live lease, so the result is right even if the inputs are behind. */
    Leadership leadership(Function<Lease, Duration> validity) {
        ElectionPhase now = phase;
        Term term = now.term();
        if (term != null) {
            Duration validFor = validity.apply(term.lease);
            if (validFor.isPositive()) {
                return new Leadership.Leading(
                        term.lease.fencingToken(), term.lease.slot(), validFor, term.since, !term.lease.isPromising());
            }
        }
        return isStopping ? new Leadership.Stopping() : quorum.standby(redlock.nodeStatus(), holder(now));
    }

    private static Optional<Holder> holder(ElectionPhase phase) {
        return Optional.ofNullable(phase.contender()).flatMap(Contender::holder);
    }

    void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        listeners.add(listener);
    }

    void beginOnlyIf(Predicate<Lease> test) {
        mayBegin = test;
    }

    void prolongOnlyIf(Predicate<Lease> test) {
        mayProlong = test;
    }

    /** Whether the hand-over of this term waits for a worker that is still stopping. */
    boolean mayProlong(Term term) {
        return term.mayBeProlonged() && !isStopping && !isSupervised && mayCampaign() && mayProlong.test(term.lease);
    }

    void countShards(int count) {
        shards = count;
    }

    void releaseOnlyAfter(CompletionStage<?> applicationEnded) {
        mayRelease = applicationEnded;
    }

    /** No term begins from now on, even if its lease is among the inputs already. {@link #stop} or {@link #end} must follow. */
    void markStopping() {
        isStopping = true;
    }

    CompletableFuture<Boolean> resume() {
        for (SavedLeases.Entry entry : redlock.saved()) {
            Optional<Term.Note> note =
                    entry.lock().equals(lock.name()) ? Term.Note.parse(entry.note()) : Optional.empty();
            if (note.isPresent() && (note.get().shards() == 0 || note.get().shards() == shards)) {
                ResumeListener listener = new ResumeListener(note.get());
                resumption = Optional.of(listener.leads);
                redlock.resume(lock, entry.slot(), listener).start();
                return listener.leads.copy();
            }
        }
        return CompletableFuture.completedFuture(false);
    }

    /** The result of {@link #resume}; empty unless it has found a saved term. */
    Optional<CompletableFuture<Boolean>> resumption() {
        return resumption;
    }

    // The following methods are the inputs.

    /** The first input. It goes on with a resumed term. */
    void begin() {
        Term term = phase.term();
        if (term != null) {
            emit(new ElectionEvent.Acquired(term.lease.fencingToken()));
            term.reason().ifPresent(reason -> awaitPromises(term, reason));
            checkSlot(term);
        }
    }

    void start() {
        if (phase instanceof Idle) {
            campaign();
        }
    }

    void allow(Condition condition, boolean isMet) {
        Set<Condition> now = EnumSet.noneOf(Condition.class);
        now.addAll(unmet);
        if (isMet) {
            now.remove(condition);
        } else {
            now.add(condition);
        }
        unmet = Set.copyOf(now);
        if (!isMet) {
            handOver(condition == Condition.IN_ORDER ? Reason.OUT_OF_ORDER : Reason.UNHEALTHY, "", Duration.ZERO);
        }
        if (mayCampaign() ? phase instanceof Watching : phase instanceof Campaigning) {
            campaign();
        }
    }

    void suspend(boolean now) {
        if (isSuspended == now) {
            return;
        }
        isSuspended = now;
        if (phase.contender() != null || phase instanceof Releasing) {
            Optional<Holder> holder = holder(phase);
            restartCampaign();
            emit(new ElectionEvent.HolderChanged(holder));
        }
    }

    void supervise(boolean now) {
        isSupervised = now;
        if (phase.contender() != null) {
            emit(new ElectionEvent.HolderChanged(holder(phase)));
        }
    }

    void change(Lock settings) {
        lock = settings;
        Term term = phase.term();
        if (term != null) {
            term.lease.limit(settings.maxHold());
            checkSlot(term);
        }
        restartCampaign();
    }

    void want() {
        if (!isWanted) {
            isWanted = true;
            start();
        }
    }

    void giveUp(Reason reason, String successor) {
        isWanted = false;
        Term term = phase.term();
        if (term != null) {
            term.lease.reserveAtLeast(SHARD_RESERVATION);
            handOver(reason, successor, Duration.ZERO);
        }
        restartCampaign();
    }

    void giveWay() {
        Standing own = place.standing();
        if (phase instanceof Leading(var term) && own != Standing.WORKS) {
            redlock.isBetterWaiting(lock, term.lease.slot(), own)
                    .thenAccept(isWaiting -> driver.submit(() -> {
                        if (isWaiting && phase.term() == term && place.standing() == own) {
                            handOver(Reason.UNHEALTHY, "", Duration.ZERO);
                        }
                    }));
        }
    }

    void handOver(long token, String successor) {
        if (leadsWith(token)) {
            handOver(Reason.HANDED_OVER, successor, QueuePlace.STAND_DOWN);
        }
    }

    void nameSuccessor(long token, String successor) {
        Term term = phase.term();
        if (term != null && leadsWith(token)) {
            term.nameSuccessor(successor);
        }
    }

    /** Begins a hand-over, or adds a reason to the one that has begun. Returns whether this process leads. */
    boolean handOver(Reason reason, String successor, Duration standDownFor) {
        Term term = phase.term();
        if (term != null && term.leave(reason, successor, standDownFor, redlock.now())) {
            awaitPromises(term, reason);
        }
        return term != null;
    }

    CompletableFuture<Boolean> resign(long token, Duration standDownFor) {
        boolean leads = leadsWith(token);
        if (leads) {
            nameStandbyAsSuccessor();
            releaseNow(Reason.RESIGNED, standDownFor);
        }
        return phase instanceof Releasing releasing
                ? releasing.finished().thenApply(_ -> leads)
                : CompletableFuture.completedFuture(leads);
    }

    /** Without a successor, the longest waiter would get the shard. In a rollout that is an old pod, which stops next. */
    private void nameStandbyAsSuccessor() {
        Term term = phase.term();
        String successor = standby;
        if (term != null && term.successor().isEmpty() && !successor.isEmpty()) {
            term.lease.reserveAtLeast(SHARD_RESERVATION);
            term.nameSuccessor(successor);
        }
    }

    void stop() {
        handOver(Reason.STOPPED, "", Duration.ZERO);
        stopUnlessHolding();
    }

    void end() {
        releaseNow(Reason.STOPPED, Duration.ZERO);
        stopUnlessHolding();
    }

    /**
     * The last input. After an observer has thrown, the engine would otherwise renew the lease forever. The application
     * may not know of the end, so its promises are kept.
     */
    void abort() {
        ElectionPhase last = phase;
        isStopping = true;
        campaign();
        Term term = last instanceof Releasing releasing ? releasing.ended() : last.term();
        if (term != null) {
            term.lease.stopSaving();
            term.lease.stopPromising().thenRun(() -> term.lease.release("", Departure.VANISHED));
        }
    }

    void onNodes(List<NodeStatus> nodes) {
        quorum.onNodes(nodes).ifPresent(this::emit);
    }

    // The following methods are the steps of one term, in their order.

    /** Enters the phase that fits a process without a term. */
    private void campaign() {
        ElectionPhase last = phase;
        Optional.ofNullable(last.contender()).ifPresent(Contender::withdraw);
        if (isStopping) {
            enter(new Stopped());
        } else if (!isWanted) {
            enter(new Idle());
        } else if (mayCampaign()) {
            Contender contender = new CampaignListener().contender;
            enter(new Campaigning(contender));
            place.campaign(contender);
        } else {
            Contender contender = new CampaignListener().contender;
            enter(new Watching(contender));
            place.watch(contender);
        }
        if (last instanceof Releasing releasing) {
            releasing.finished().complete(null);
        }
    }

    private void onAcquired(Contender by, Lease lease) {
        if (by != phase.contender()) {
            return; // It has withdrawn, and the engine releases the lease.
        }
        if (isStopping || !mayBegin.test(lease)) {
            standDown(AFTER_REFUSAL);
            return;
        }
        enter(new Leading(Term.begin(lease, redlock.wallTime(), shards)));
        emit(new ElectionEvent.Acquired(lease.fencingToken()));
    }

    private void onLeaseEvent(@Nullable Lease lease, LeaseEvent event) {
        Term term = phase.term();
        if (term != null && term.lease == lease) {
            long token = term.lease.fencingToken();
            switch (event) {
                case LeaseEvent.AtRisk risk -> emit(new ElectionEvent.AtRisk(token, risk.validFor()));
                case LeaseEvent.Recovered safe -> emit(new ElectionEvent.Recovered(token, safe.validFor()));
                case LeaseEvent.Overdue _ -> handOver(Reason.MAX_HOLD, "", QueuePlace.STAND_DOWN);
                // The engine releases a lost lease.
                case LeaseEvent.Ended _ -> await(endTerm(term, Reason.LOST), () -> onReleaseFinished(term));
            }
        }
    }

    private void awaitPromises(Term term, Reason reason) {
        enter(new HandingOver(term));
        term.lease.stopPromising().thenCompose(_ -> mayRelease).thenRun(() -> driver.submit(() -> awaitWorker(term)));
        emit(new ElectionEvent.HandingOver(term.lease.fencingToken(), reason, term.lease.promise()));
    }

    /** A worker resigns when it has stopped, so one that has not may still work. */
    private void awaitWorker(Term term) {
        if (phase.term() != term) {
            return; // It was lost or released meanwhile.
        }
        if (!term.worker().isEmpty() && mayProlong(term)) {
            Tick now = redlock.now();
            Duration wait = Collections.min(
                    List.of(term.keptFor(now), term.handOverLeft(handOverTimeout, now), WORKER_CHECK_PERIOD));
            if (wait.isPositive() && !hasReachedMaxHold(term)) {
                after(wait, () -> awaitWorker(term));
                return;
            }
            handOver(Reason.UNHEALTHY, "", Duration.ZERO);
        }
        onPromisesEnded(term);
    }

    /** During a hand-over, the lease sends no event when {@code maxHold} is over. */
    private boolean hasReachedMaxHold(Term term) {
        return lock.maxHold()
                .filter(limit ->
                        Duration.between(term.since, redlock.wallTime()).compareTo(limit) >= 0)
                .isPresent();
    }

    /** The application has stopped, so it relies on no promise any more. */
    private void releaseNow(Reason reason, Duration standDownFor) {
        Term term = phase.term();
        if (term != null) {
            term.leave(reason, "", standDownFor, redlock.now());
            onPromisesEnded(term);
        }
    }

    void onPromisesEnded(Term term) {
        await(endTerm(term, term.reason().orElseThrow()), () -> onListenersFinished(term));
    }

    /** The result completes when all listeners have ended their work as leader. */
    CompletableFuture<?> endTerm(Term term, Reason reason) {
        term.lease.stopSaving(); // A term that has ended for the application never comes back.
        wasSupervised = isSupervised; // A listener may end the supervision before the release.
        enter(new Releasing(term, new CompletableFuture<>()));
        return emit(new ElectionEvent.Lost(term.lease.fencingToken(), reason));
    }

    void onListenersFinished(Term term) {
        boolean mayStillWork = (isSupervised || wasSupervised) && stoppedToken != term.lease.fencingToken();
        await(
                term.lease.release(term.successor(), mayStillWork ? Departure.VANISHED : term.departure()),
                () -> onReleaseFinished(term));
    }

    void onReleaseFinished(Term term) {
        standDown(term.standDown());
    }

    private void standDown(Duration duration) {
        place.standDown(duration);
        campaign();
    }

    private void restartCampaign() {
        if (phase.contender() != null) {
            campaign();
        }
    }

    private void stopUnlessHolding() {
        if (phase.term() == null && !(phase instanceof Releasing)) {
            campaign();
        }
    }

    private void checkSlot(Term term) {
        if (term.lease.slot() >= lock.holders()) {
            handOver(Reason.FEWER_HOLDERS, "", Duration.ZERO);
        }
    }

    private boolean leadsWith(long token) {
        Term term = phase.term();
        return term != null && term.lease.fencingToken() == token;
    }

    private boolean mayCampaign() {
        return unmet.isEmpty() && !isSuspended;
    }

    private void enter(ElectionPhase next) {
        assert driver.isInInput();
        place.endCampaign();
        phase = next;
    }

    private void after(Duration time, Runnable input) {
        driver.submitAfter(new CompletableFuture<>(), time, input);
    }

    private void await(CompletableFuture<?> work, Runnable input) {
        driver.submitAfter(work, RELEASE_TIMEOUT, input);
    }

    private CompletableFuture<?> emit(ElectionEvent event) {
        return isStopped()
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.allOf(listeners.stream()
                        .map(listener -> listener.apply(event))
                        .toArray(CompletableFuture[]::new));
    }

    /** Turns the engine's events for one campaign into inputs. */
    private final class CampaignListener implements Contender.Listener {
        private final Contender contender = redlock.contend(lock, Contender.FOREVER, this);
        private @Nullable Lease won;

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(var lease)) {
                won = lease;
                driver.submit(() -> onAcquired(contender, lease));
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            driver.submit(() -> onLeaseEvent(won, event));
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            if (refusal instanceof Acquisition.NoQuorum none) {
                driver.submit(() -> quorum.onRefusal(none).ifPresent(ElectionState.this::emit));
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            driver.submit(() -> emit(new ElectionEvent.HolderChanged(holder)));
        }
    }

    /** Resumes the term of an earlier process, so that the application gets promises before the election starts. */
    private final class ResumeListener implements Contender.Listener {
        private final Term.Note note;
        private final CompletableFuture<Boolean> leads = new CompletableFuture<>();
        private @Nullable Lease won;

        ResumeListener(Term.Note note) {
            this.note = note;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(var lease)) {
                won = lease;
                Term term = Term.resume(lease, note);
                if (note.reason().isPresent()) {
                    lease.stopPromising(); // The process may have died before it got that far.
                }
                phase = note.reason().isPresent() ? new HandingOver(term) : new Leading(term);
            }
            leads.complete(won != null);
        }

        @Override
        public void onLease(LeaseEvent event) {
            driver.submit(() -> onLeaseEvent(won, event));
        }
    }
}
