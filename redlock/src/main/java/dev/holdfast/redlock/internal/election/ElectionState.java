package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.election.ElectionPhase.Campaigning;
import dev.holdfast.redlock.internal.election.ElectionPhase.HandingOver;
import dev.holdfast.redlock.internal.election.ElectionPhase.Idle;
import dev.holdfast.redlock.internal.election.ElectionPhase.Leading;
import dev.holdfast.redlock.internal.election.ElectionPhase.Releasing;
import dev.holdfast.redlock.internal.election.ElectionPhase.Stopped;
import dev.holdfast.redlock.internal.election.ElectionPhase.Watching;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.store.SavedLeases;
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
 * The state machine of an {@link Election}, whose methods document what each input does.
 *
 * <p><b>Problem.</b> The engine's {@link Lease} ensures that a lock has one holder. An election must also ensure that
 * the application has stopped before the lock is released, although API calls, lease events and timers arrive
 * concurrently, and although the application relies on the validity that it was last granted.
 *
 * <p><b>Model.</b> The state is the {@link ElectionPhase}. Each change is an <i>input</i>: an API call, an event of the
 * engine, a timer, or the completion of listeners or of a release. One term takes these steps:
 *
 * <ol>
 *   <li>{@link Campaigning}: a {@link Contender} waits in the lock's queue. While the election is suspended or a
 *       {@link Condition} is not met, the phase is {@link Watching} instead, and the contender only tracks the holder.
 *   <li>{@link Leading}: the acquired lease becomes a {@link Term}, and callers may grant validity from it.
 *   <li>{@link HandingOver}: the lease is still renewed, but the validity is extended only for a worker that is
 *       stopping. The election waits for the granted validity to expire, and then for the worker, up to the
 *       {@link HandOverTimeout}. This step is skipped if the lease is lost, and after a resignation or a close, which mean that the
 *       application has stopped.
 *   <li>{@link Releasing}: the listeners receive {@link ElectionEvent.Lost}, and then the lease is released. Each of
 *       the two waits is limited by {@link #RELEASE_TIMEOUT}. After a backoff, the next campaign begins.
 * </ol>
 *
 * <p><b>Invariants.</b>
 *
 * <ul>
 *   <li>The election releases no lease before its granted validity has expired, unless the application has stopped.
 *       Only {@link #releaseNow} bypasses that wait, and {@link #restartTerm} for the crashed worker's own validity.
 *       Even {@link #cleanUpOnEventLoopExit} honors it.
 *   <li>Listeners are notified before the release, because their completion or timeout is the input that sends it.
 *   <li>A term that has ended is never resumed after a restart, because its lease stops being saved before the
 *       listeners are notified.
 *   <li>If the application may still be working, the lease is released as {@link Departure#VANISHED}, so that the next
 *       holder waits for {@code lockDelay}.
 *   <li>A delayed input cannot end a later term, because it is ignored unless its contender, lease, term or fencing
 *       token is the current one. This does not apply to calls that name no term, such as {@link #stop}.
 * </ul>
 *
 * <p><b>Threading.</b> The class has no thread and never blocks. An {@link ElectionDriver} runs the inputs one at a
 * time, so they need no lock, and other threads read volatile fields. The engine renews the lease independently, and
 * {@link #leadership} reads the lease itself, so a slow listener neither stops renewals nor makes a validity stale.
 *
 * <p><b>Not guaranteed.</b> Another process can take over before a listener has handled the loss, if this process is
 * frozen or the listener exceeds the timeout. Only the validity and the fencing token protect against that.
 *
 * <p>The class is not final, because the simulation overrides single steps with faulty ones to prove that it detects
 * them.
 */
public class ElectionState {

    /**
     * The timeout for each of the two waits when a lock is released: first for the listeners to handle the loss, and
     * then for the Redis nodes to confirm the release. It keeps a hung listener from holding the lock forever. It is
     * long enough for even a CPU-starved process to notify its application before another holder starts.
     */
    public static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(2);

    /**
     * The backoff before campaigning for a shard again, after this pod acquired it but was not allowed to use it. See
     * {@code ShardMembership.tryAcceptAcquiredShard}.
     */
    private static final Duration REJECTED_SHARD_CAMPAIGN_BACKOFF = Duration.ofMillis(250);

    /**
     * How long a released shard is reserved for its named successor. It is longer than for other locks, because in a
     * rollout the successor has just started, alongside other starting pods. If an old pod took the shard instead, the
     * shard would have to move again.
     */
    private static final Duration SHARD_SUCCESSOR_RESERVATION_DURATION = Duration.ofMillis(800);

    /** How often a hand-over that is waiting for a worker to stop checks whether it must keep waiting. */
    private static final Duration WORKER_CHECK_INTERVAL = Duration.ofMillis(250);

    final InternalRedlock redlock;
    final ElectionDriver driver;
    final ElectionCandidacy candidacy;
    final HandOverTimeout handOverTimeout = new HandOverTimeout();
    private final QuorumState quorumTracker;

    // Any thread may write these fields.
    private final List<Function<ElectionEvent, CompletableFuture<?>>> listeners = new CopyOnWriteArrayList<>();
    private volatile Optional<CompletableFuture<Boolean>> resumeResult = Optional.empty();

    /**
     * A future that must complete before a hand-over may release the lock. By default it is already complete.
     * {@link Election#stop(CompletionStage)} replaces it with one that completes when the application has exited.
     */
    private volatile CompletionStage<?> releaseAllowedFuture = CompletableFuture.completedFuture(null);

    private volatile Predicate<InternalLease> termStartGuard = _ -> true;
    private volatile Predicate<InternalLease> validityExtensionGuard = _ -> true;

    /** The pod that gets this shard if the application resigns it; empty for any. See {@link InternalElection#setStandbyPodForShard}. */
    volatile String standbyPodForShard = "";

    private volatile boolean isStopping;
    private volatile int shardCount;

    /** The fencing token of the last term in which the supervised application has confirmed a graceful stop. */
    private volatile long gracefullyStoppedTermToken;

    // Only the event loop writes these fields. The exception is the phase, which a resumed term sets before the loop
    // runs its first task.
    private volatile ElectionPhase phase = new Idle();
    private volatile Lock lock;
    private volatile Set<Condition> unmetConditions = Set.of();
    private volatile boolean isSuspended;
    private volatile boolean isApplicationSupervised;

    /**
     * False while this election is for a shard that the pod does not want, so that it neither campaigns nor watches the
     * lock. Always true for locks without shards.
     */
    private boolean isCampaignEnabled = true;

    private boolean wasSupervisedAtTermEnd;

    ElectionState(InternalRedlock redlock, Lock lock, ElectionDriver driver) {
        redlock.check(lock);
        this.redlock = redlock;
        this.lock = lock;
        this.driver = driver;
        this.quorumTracker = new QuorumState(redlock.quorum());
        this.candidacy = new ElectionCandidacy(redlock, driver);
    }

    // Any thread may call the following methods.

    ElectionPhase phase() {
        return phase;
    }

    Lock lock() {
        return lock;
    }

    Set<Condition> unmetConditions() {
        return unmetConditions;
    }

    boolean isSuspended() {
        return isSuspended;
    }

    boolean isApplicationSupervised() {
        return isApplicationSupervised;
    }

    void recordGracefulApplicationStop(long token) {
        gracefullyStoppedTermToken = token;
    }

    boolean isStopping() {
        return isStopping;
    }

    boolean isStopped() {
        return phase instanceof Stopped;
    }

    /**
     * Computes the leadership state from the live lease, so that the result is correct even if the event loop is
     * behind.
     *
     * @param validity returns the validity to report for the term, and may grant it
     */
    Leadership leadership(Function<Term, Duration> validity) {
        ElectionPhase currentPhase = phase;
        Term term = currentPhase.term();
        if (term != null) {
            Duration validFor = validity.apply(term);
            if (validFor.isPositive()) {
                return new Leadership.Leading(
                        term.lease.fencingToken(),
                        term.lease.slot(),
                        validFor,
                        term.startedAt,
                        !term.lease.isPromising());
            }
        }
        return isStopping
                ? new Leadership.Stopping()
                : quorumTracker.leadershipWhenNotLeading(redlock.nodeStatus(), observedHolder(currentPhase));
    }

    private static Optional<Holder> observedHolder(ElectionPhase phase) {
        return Optional.ofNullable(phase.contender()).flatMap(InternalContender::holder);
    }

    void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        listeners.add(listener);
    }

    void setTermStartGuard(Predicate<InternalLease> guard) {
        termStartGuard = guard;
    }

    void setValidityExtensionGuard(Predicate<InternalLease> guard) {
        validityExtensionGuard = guard;
    }

    /** Whether a hand-over of this term may extend the validity of a worker that is still stopping, and wait for it. */
    boolean mayExtendValidityInHandOver(Term term) {
        return term.mayExtendValidityInHandOver()
                && !isStopping
                && unmetConditions.isEmpty()
                && validityExtensionGuard.test(term.lease);
    }

    /** The time left until the hand-over of this term times out; negative if it has. */
    Duration remainingHandOverTime(Term term) {
        return handOverTimeout.get(isApplicationSupervised).minus(term.handOverDuration(redlock.now()));
    }

    void setShardCount(int count) {
        shardCount = count;
    }

    void releaseOnlyAfter(CompletionStage<?> applicationEnded) {
        releaseAllowedFuture = applicationEnded;
    }

    /**
     * Prevents any new term from starting, even if a lease was just acquired and the event loop has not handled that
     * yet. A call of {@link #stop} or {@link #releaseNowAndStop} must follow.
     */
    void markStopping() {
        isStopping = true;
    }

    CompletableFuture<Boolean> resume() {
        for (SavedLeases.Entry entry : redlock.saved()) {
            Optional<Term.SavedTerm> savedTermState =
                    entry.lock().equals(lock.name()) ? Term.SavedTerm.parse(entry.note()) : Optional.empty();
            if (savedTermState.isPresent()
                    && (savedTermState.get().shardCount() == 0
                            || savedTermState.get().shardCount() == shardCount)) {
                ResumeListener listener = new ResumeListener(savedTermState.get());
                resumeResult = Optional.of(listener.isResumed);
                redlock.resume(lock, entry.slot(), listener).start();
                return listener.isResumed.copy();
            }
        }
        return CompletableFuture.completedFuture(false);
    }

    /**
     * A future of whether the term that an earlier process saved was resumed; empty unless {@link #resume} has found
     * such a term.
     */
    Optional<CompletableFuture<Boolean>> resumeResult() {
        return resumeResult;
    }

    // The following methods handle the state machine's inputs, which are API calls and events. Only the driver's event
    // loop calls them.

    /**
     * Announces a resumed term to the listeners, and continues its hand-over, if there is one. The event loop calls
     * this before anything else.
     */
    void continueResumedTerm() {
        Term term = phase.term();
        if (term != null) {
            emit(new ElectionEvent.Acquired(term.lease.fencingToken()));
            term.requestedEndReason().ifPresent(reason -> beginHandOver(term, reason));
            handOverIfSlotRemoved(term);
        }
    }

    void start() {
        if (phase instanceof Idle) {
            enterNonLeaderPhase();
        }
    }

    void setCondition(Condition condition, boolean isMet) {
        Set<Condition> updated = EnumSet.noneOf(Condition.class);
        updated.addAll(unmetConditions);
        if (isMet) {
            updated.remove(condition);
        } else {
            updated.add(condition);
        }
        unmetConditions = Set.copyOf(updated);
        if (!isMet) {
            handOver(condition == Condition.IN_ORDER ? Reason.OUT_OF_ORDER : Reason.UNHEALTHY, "", Duration.ZERO);
        }
        if (mayCampaign() ? phase instanceof Watching : phase instanceof Campaigning) {
            enterNonLeaderPhase();
        }
    }

    void setSuspended(boolean suspended) {
        if (isSuspended == suspended) {
            return;
        }
        isSuspended = suspended;
        if (phase.contender() != null || phase instanceof Releasing) {
            Optional<Holder> holder = observedHolder(phase);
            restartContenderIfAny();
            emit(new ElectionEvent.HolderChanged(holder));
        }
    }

    void setApplicationSupervised(boolean supervised) {
        isApplicationSupervised = supervised;
        if (phase.contender() != null) {
            emit(new ElectionEvent.HolderChanged(observedHolder(phase)));
        }
    }

    void changeSettings(Lock settings) {
        lock = settings;
        Term term = phase.term();
        if (term != null) {
            term.lease.limit(settings.maxHold());
            handOverIfSlotRemoved(term);
        }
        restartContenderIfAny();
    }

    void resumeCampaigning() {
        if (!isCampaignEnabled) {
            isCampaignEnabled = true;
            start();
        }
    }

    void handOverAndGoIdle(Reason reason, String successor) {
        isCampaignEnabled = false;
        Term term = phase.term();
        if (term != null) {
            term.lease.reserveAtLeast(SHARD_SUCCESSOR_RESERVATION_DURATION);
            handOver(reason, successor, Duration.ZERO);
        }
        restartContenderIfAny();
    }

    void yieldToHigherPriority() {
        CandidatePriority own = candidacy.priority();
        if (phase instanceof Leading(var term) && own != CandidatePriority.WORKS) {
            redlock.isBetterWaiting(lock, term.lease.slot(), own)
                    .thenAccept(isWaiting -> driver.submit(() -> {
                        if (isWaiting && phase.term() == term && candidacy.priority() == own) {
                            handOver(Reason.UNHEALTHY, "", Duration.ZERO);
                        }
                    }));
        }
    }

    void handOver(long token, String successor) {
        if (isLeadingWithToken(token)) {
            handOver(Reason.HANDED_OVER, successor, ElectionCandidacy.DEFAULT_BACKOFF);
        }
    }

    /**
     * Begins a hand-over. If one is already in progress, only merges the arguments into it, see
     * {@link Term#requestEnd}. Returns whether this process leads.
     */
    boolean handOver(Reason reason, String successor, Duration backoff) {
        Term term = phase.term();
        if (term != null && term.requestEnd(reason, successor, backoff, redlock.now())) {
            beginHandOver(term, reason);
        }
        return term != null;
    }

    /** See {@link ActiveTerm#restartAfterCrash}. */
    void restartTerm(Term term) {
        if (phase.term() == term) {
            term.revokeWorkerValidity(redlock.now());
            handOver(Reason.UNHEALTHY, phase instanceof Leading ? redlock.holder() : "", Duration.ZERO);
        }
    }

    CompletableFuture<Boolean> resign(long token, Duration backoff) {
        boolean leads = isLeadingWithToken(token);
        if (leads) {
            nameStandbyAsSuccessor();
            releaseNow(Reason.RESIGNED, backoff);
        }
        return phase instanceof Releasing releasing
                ? releasing.finished().thenApply(_ -> leads)
                : CompletableFuture.completedFuture(leads);
    }

    /**
     * Names the shard's planned standby as the successor, unless a successor is already named. Otherwise the pod that
     * has waited longest would get the shard. In a rollout that is an old pod, so the shard would soon move again.
     */
    private void nameStandbyAsSuccessor() {
        Term term = phase.term();
        String successor = standbyPodForShard;
        if (term != null && term.successor().isEmpty() && !successor.isEmpty()) {
            term.lease.reserveAtLeast(SHARD_SUCCESSOR_RESERVATION_DURATION);
            term.nameSuccessor(successor);
        }
    }

    void stop() {
        handOver(Reason.STOPPED, "", Duration.ZERO);
        stopUnlessLeadingOrReleasing();
    }

    void releaseNowAndStop() {
        releaseNow(Reason.STOPPED, Duration.ZERO);
        stopUnlessLeadingOrReleasing();
    }

    /**
     * Cleans up as the last task of the event loop. If the loop exits during a term, because an observer has thrown,
     * this method releases the lease, which the engine would otherwise renew forever. The application may not know that
     * the term is over, so the release waits until the granted validity has expired.
     */
    void cleanUpOnEventLoopExit() {
        ElectionPhase last = phase;
        isStopping = true;
        enterNonLeaderPhase();
        Term term = last instanceof Releasing releasing ? releasing.endedTerm() : last.term();
        if (term != null) {
            term.lease.stopSaving();
            term.lease.stopPromising().thenRun(() -> term.lease.release("", Departure.VANISHED));
        }
    }

    void onNodeStatus(List<NodeStatus> nodes) {
        quorumTracker.onNodeStatus(nodes).ifPresent(this::emit);
    }

    // The following methods are the steps of one term, in their order.

    /**
     * Withdraws the current contender, and enters the right phase for a process without a term: stopped, idle,
     * campaigning or watching.
     */
    private void enterNonLeaderPhase() {
        ElectionPhase last = phase;
        Optional.ofNullable(last.contender()).ifPresent(InternalContender::withdraw);
        if (isStopping) {
            enterPhase(new Stopped());
        } else if (!isCampaignEnabled) {
            enterPhase(new Idle());
        } else if (mayCampaign()) {
            InternalContender contender = new CampaignListener().contender;
            enterPhase(new Campaigning(contender));
            candidacy.startCampaign(contender);
        } else {
            InternalContender contender = new CampaignListener().contender;
            enterPhase(new Watching(contender));
            candidacy.startWatching(contender);
        }
        if (last instanceof Releasing releasing) {
            releasing.finished().complete(null);
        }
    }

    private void onAcquired(InternalContender contender, InternalLease lease) {
        if (contender != phase.contender()) {
            return; // That contender was withdrawn, so the engine releases its lease.
        }
        if (isStopping || !termStartGuard.test(lease)) {
            campaignAfterBackoff(REJECTED_SHARD_CAMPAIGN_BACKOFF);
            return;
        }
        enterPhase(new Leading(Term.begin(lease, redlock.wallTime(), shardCount)));
        emit(new ElectionEvent.Acquired(lease.fencingToken()));
    }

    private void onLeaseEvent(@Nullable InternalLease lease, LeaseEvent event) {
        Term term = phase.term();
        if (term != null && term.lease == lease) {
            long token = term.lease.fencingToken();
            switch (event) {
                case LeaseEvent.AtRisk risk -> emit(new ElectionEvent.AtRisk(token, risk.validFor()));
                case LeaseEvent.Recovered safe -> emit(new ElectionEvent.Recovered(token, safe.validFor()));
                case LeaseEvent.Overdue _ -> handOver(Reason.MAX_HOLD, "", ElectionCandidacy.DEFAULT_BACKOFF);
                // No release is needed here, because the engine releases a lost lease itself.
                case LeaseEvent.Ended _ ->
                    submitWhenDoneOrTimedOut(endTerm(term, Reason.LOST), () -> onReleaseFinished(term));
            }
        }
    }

    private void beginHandOver(Term term, Reason reason) {
        enterPhase(new HandingOver(term));
        term.lease
                .stopPromising()
                .thenCompose(_ -> releaseAllowedFuture)
                .thenRun(() -> driver.submit(() -> delayHandOverWhileWorkerMayRun(term)));
        emit(new ElectionEvent.HandingOver(term.lease.fencingToken(), reason, term.lease.promise()));
    }

    /**
     * Delays the end of a hand-over until the worker's {@linkplain ActiveTerm#reserveForWorker reservation} expires,
     * but not beyond the hand-over timeout or {@code maxHold}. A worker that has stopped resigns, which ends the term
     * at once. If it has not resigned by the end of the wait, it may still be running, so the next holder waits for
     * {@code lockDelay}.
     */
    private void delayHandOverWhileWorkerMayRun(Term term) {
        if (phase.term() != term) {
            return; // The term was lost or released in the meantime.
        }
        if (!term.workerId().isEmpty() && mayExtendValidityInHandOver(term)) {
            Duration wait = Collections.min(List.of(
                    term.remainingWorkerReservation(redlock.now()),
                    remainingHandOverTime(term),
                    WORKER_CHECK_INTERVAL));
            if (wait.isPositive() && !hasReachedMaxHold(term)) {
                submitAfterDelay(wait, () -> delayHandOverWhileWorkerMayRun(term));
                return;
            }
            handOver(Reason.UNHEALTHY, "", Duration.ZERO);
        }
        onValidityEnded(term);
    }

    /**
     * Whether the term has lasted for {@code maxHold}. The election checks this itself, because the lease sends no
     * event for it during a hand-over.
     */
    private boolean hasReachedMaxHold(Term term) {
        return lock.maxHold()
                .filter(limit ->
                        Duration.between(term.startedAt, redlock.wallTime()).compareTo(limit) >= 0)
                .isPresent();
    }

    /** Ends the term without waiting for the granted validity to expire, because the application has stopped. */
    private void releaseNow(Reason reason, Duration backoff) {
        Term term = phase.term();
        if (term != null) {
            term.requestEnd(reason, "", backoff, redlock.now());
            onValidityEnded(term);
        }
    }

    void onValidityEnded(Term term) {
        submitWhenDoneOrTimedOut(
                endTerm(term, term.requestedEndReason().orElseThrow()), () -> onListenersFinished(term));
    }

    /**
     * Ends the term and notifies the listeners. The result completes when all of them have stopped their work as
     * leader.
     */
    CompletableFuture<?> endTerm(Term term, Reason reason) {
        term.lease.stopSaving(); // A restart must not resume a term that has ended for the application.
        wasSupervisedAtTermEnd = isApplicationSupervised; // A listener may end the supervision before the release.
        enterPhase(new Releasing(term, new CompletableFuture<>()));
        return emit(new ElectionEvent.Lost(term.lease.fencingToken(), reason));
    }

    void onListenersFinished(Term term) {
        boolean mayStillWork = (isApplicationSupervised || wasSupervisedAtTermEnd)
                && gracefullyStoppedTermToken != term.lease.fencingToken();
        Departure departure = mayStillWork ? Departure.VANISHED : term.releaseKind();
        if (term.successor().equals(redlock.holder()) && term.campaignBackoff().isZero()) {
            // The Redis nodes reserve a released lock only for a successor that is in their queue. So join it first.
            candidacy.joinQueueBeforeNextAttempt();
            onReleaseFinished(term);
            term.lease.release(term.successor(), departure);
        } else {
            submitWhenDoneOrTimedOut(term.lease.release(term.successor(), departure), () -> onReleaseFinished(term));
        }
    }

    void onReleaseFinished(Term term) {
        campaignAfterBackoff(term.campaignBackoff());
    }

    private void campaignAfterBackoff(Duration duration) {
        candidacy.startBackoff(duration);
        enterNonLeaderPhase();
    }

    private void restartContenderIfAny() {
        if (phase.contender() != null) {
            enterNonLeaderPhase();
        }
    }

    private void stopUnlessLeadingOrReleasing() {
        if (phase.term() == null && !(phase instanceof Releasing)) {
            enterNonLeaderPhase();
        }
    }

    private void handOverIfSlotRemoved(Term term) {
        if (term.lease.slot() >= lock.holders()) {
            handOver(Reason.FEWER_HOLDERS, "", Duration.ZERO);
        }
    }

    private boolean isLeadingWithToken(long token) {
        Term term = phase.term();
        return term != null && term.lease.fencingToken() == token;
    }

    private boolean mayCampaign() {
        return unmetConditions.isEmpty() && !isSuspended;
    }

    private void enterPhase(ElectionPhase next) {
        assert driver.isOnEventLoop();
        candidacy.endCampaign();
        phase = next;
    }

    private void submitAfterDelay(Duration time, Runnable input) {
        driver.submitAfter(new CompletableFuture<>(), time, input);
    }

    private void submitWhenDoneOrTimedOut(CompletableFuture<?> work, Runnable input) {
        driver.submitAfter(work, RELEASE_TIMEOUT, input);
    }

    private CompletableFuture<?> emit(ElectionEvent event) {
        return isStopped()
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.allOf(listeners.stream()
                        .map(listener -> listener.apply(event))
                        .toArray(CompletableFuture[]::new));
    }

    /**
     * Creates the {@link Contender} that waits for the lock in one campaign, and forwards its events to the election's
     * event loop.
     */
    private final class CampaignListener implements Contender.Listener {
        private final InternalContender contender = redlock.contend(lock, Contender.FOREVER, this);
        private @Nullable InternalLease acquiredLease;

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(InternalLease lease)) {
                acquiredLease = lease;
                driver.submit(() -> onAcquired(contender, lease));
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            driver.submit(() -> onLeaseEvent(acquiredLease, event));
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            if (refusal instanceof Acquisition.NoQuorum none) {
                driver.submit(
                        () -> quorumTracker.onAcquireFailedWithoutQuorum(none).ifPresent(ElectionState.this::emit));
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            driver.submit(() -> emit(new ElectionEvent.HolderChanged(holder)));
        }
    }

    /**
     * Restores a term after a restart, once the engine has resumed the saved lease. It sets the phase directly instead
     * of through the event loop, so that the application can be granted validity before that loop starts.
     */
    private final class ResumeListener implements Contender.Listener {
        private final Term.SavedTerm savedTerm;
        private final CompletableFuture<Boolean> isResumed = new CompletableFuture<>();
        private @Nullable InternalLease acquiredLease;

        ResumeListener(Term.SavedTerm savedTermState) {
            this.savedTerm = savedTermState;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(InternalLease lease)) {
                acquiredLease = lease;
                Term term = Term.resume(lease, savedTerm, redlock::now);
                if (savedTerm.requestedEndReason().isPresent()) {
                    lease.stopPromising(); // The earlier process may have died before it made this call.
                }
                phase = savedTerm.requestedEndReason().isPresent() ? new HandingOver(term) : new Leading(term);
            }
            isResumed.complete(acquiredLease != null);
        }

        @Override
        public void onLease(LeaseEvent event) {
            driver.submit(() -> onLeaseEvent(acquiredLease, event));
        }
    }
}
