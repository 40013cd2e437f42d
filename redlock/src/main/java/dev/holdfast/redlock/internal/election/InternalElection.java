package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The implementation of {@link Election}, with the controls that only shards and the sidecar use. Thread-safe.
 *
 * <p>{@link Election} documents the methods that it shares with this class.
 */
public final class InternalElection implements AutoCloseable {

    private final InternalRedlock redlock;
    private final ElectionState state;
    private final ElectionDriver driver;

    public InternalElection(InternalRedlock redlock, Lock lock) {
        this(new ElectionState(redlock, lock, new ElectionThread()));
    }

    InternalElection(ElectionState state) {
        this.state = state;
        this.redlock = state.redlock;
        this.driver = state.driver;
    }

    public void observe(Consumer<ElectionEvent> observer) {
        addListener(event -> {
            observer.accept(event);
            return CompletableFuture.completedFuture(null);
        });
    }

    /**
     * Adds an asynchronous listener, which delivers events on its own threads and returns a future that completes after
     * the delivery. A release waits for that future, for at most two seconds. Call this method before {@link #start},
     * or the listener misses events.
     */
    public void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        state.addListener(listener);
    }

    /**
     * Resumes the term that an earlier process has saved, if its lease has not expired. See {@link InternalRedlock#keepIn}.
     * Call it once, before {@link #start} and {@link InternalRedlock#dropSaved}. It waits for no Redis node, and works before
     * {@link Redlock#start}.
     *
     * <p>The term keeps its fencing token, its start time and its granted validity, and {@code maxHold} keeps counting.
     * A hand-over that was in progress continues. After {@link #start}, observers receive
     * {@link ElectionEvent.Acquired}. A {@link Condition} that is not met begins a hand-over as usual, even if it was
     * set before this call.
     *
     * @return whether this process leads. {@link #leadership} and {@link #promise} reflect the result when it completes
     */
    public CompletableFuture<Boolean> resume() {
        return state.resume();
    }

    public void start() {
        redlock.observeNodes(nodes -> driver.submit(() -> state.onNodeStatus(nodes)));
        driver.submit(state::start);
        driver.start(state);
    }

    public String lock() {
        return state.lock().name();
    }

    public Lock settings() {
        return state.lock();
    }

    public int holders() {
        return state.lock().holders();
    }

    public String holder() {
        return redlock.holder();
    }

    /**
     * The current time, as a {@link Tick} for measuring elapsed time.
     */
    public Tick now() {
        return redlock.now();
    }

    public List<NodeStatus> nodes() {
        return redlock.nodeStatus();
    }

    /**
     * The known causes for which Redis nodes are unreachable. See {@link InternalRedlock#failureCauses}.
     */
    public List<FailureCause> failureCauses() {
        return redlock.failureCauses();
    }

    public int quorum() {
        return redlock.quorum();
    }

    public Leadership leadership() {
        return state.leadership(term -> term.lease.validFor());
    }

    public Leadership promise() {
        return promise(Term.DEFAULT_MAX_GRANTED_VALIDITY);
    }

    public Leadership promise(Duration atMost) {
        return state.leadership(term -> term.promiseToOtherCaller(atMost, redlock::now));
    }

    /**
     * The current term; empty if this process does not lead.
     */
    public Optional<ActiveTerm> term() {
        return Optional.ofNullable(state.phase().term()).map(term -> new ActiveTermHandle(state, term));
    }

    /**
     * Declares that a supervisor starts and stops the application with each term. From now on, if a term ends without
     * {@link #confirmStop}, the next holder waits for {@code lockDelay}, because the application may have been killed.
     */
    public void supervise() {
        if (!isSupervised()) {
            driver.submit(() -> state.setApplicationSupervised(true));
        }
    }

    /**
     * Declares that no supervisor process starts and stops the application any more, which undoes {@link #supervise}.
     * Call it only when the supervisor has exited for good, and has left no application running as leader.
     */
    public void endSupervision() {
        if (isSupervised()) {
            driver.submit(() -> state.setApplicationSupervised(false));
        }
    }

    /**
     * Whether a supervisor process starts and stops the application with each term. A call of {@link #supervise} shows
     * here only after the election has processed it.
     */
    public boolean isSupervised() {
        return state.isApplicationSupervised();
    }

    /**
     * Reports that the supervised application has stopped gracefully in the term with this fencing token, so that the
     * next holder need not wait for {@code lockDelay} on its account. Call it before {@link #resign}.
     */
    public void confirmStop(long fencingToken) {
        state.recordGracefulApplicationStop(fencingToken);
    }

    public CompletableFuture<Boolean> resign(long fencingToken, Optional<Duration> standDown) {
        return callOnEventLoop(() -> state.resign(fencingToken, standDown.orElse(ElectionCandidacy.DEFAULT_BACKOFF)));
    }

    public CompletableFuture<Boolean> handOver(Optional<Duration> standDown) {
        Duration duration = standDown.orElse(ElectionCandidacy.DEFAULT_BACKOFF);
        return callOnEventLoop(() -> CompletableFuture.completedFuture(state.handOver(Reason.RESIGNED, "", duration)));
    }

    public void handOver(long token, String successor) {
        handOver(token, successor, () -> true);
    }

    /**
     * Like {@link #handOver(long, String)}, but first checks on the election's thread that the hand-over is still
     * wanted. In a process that is starved of CPU, that thread can be seconds behind.
     *
     * @param isWanted runs on the election's thread, and must not block
     */
    public void handOver(long token, String successor, BooleanSupplier isWanted) {
        driver.submit(() -> {
            if (isWanted.getAsBoolean()) {
                state.handOver(token, successor);
            }
        });
    }

    /**
     * Sets the hand-over timeout, which limits how long a hand-over waits for a worker. It also applies to a hand-over
     * that is in progress.
     *
     * @param timeout empty for the default, which {@link #handOverTimeout} describes
     */
    public void setHandOverTimeout(Optional<Duration> timeout) {
        state.handOverTimeout.configure(timeout);
    }

    /**
     * Sets whether this pod is at fault, so that a hand-over must not wait for its worker without a limit.
     */
    public void setAtFault(boolean isAtFault) {
        state.handOverTimeout.setAtFault(isAtFault);
    }

    /**
     * Sets the pod's termination grace period, which a {@linkplain #supervise supervised} application also gets in a
     * hand-over. The default is 30 seconds.
     */
    public void setGracePeriod(Duration gracePeriod) {
        state.handOverTimeout.setGracePeriod(gracePeriod);
    }

    /**
     * The maximum time for which a hand-over now waits for a worker. Without {@link #setHandOverTimeout}, that is ten
     * years, unless the pod is {@linkplain #setAtFault at fault} or the application is {@linkplain #setGracePeriod
     * supervised}.
     */
    public Duration handOverTimeout() {
        return state.handOverTimeout.get(isSupervised());
    }

    public Duration promisedFor() {
        return heldLease().map(InternalLease::promisedFor).orElse(Duration.ZERO);
    }

    /**
     * Reads the lock's holder from all Redis nodes, once. See {@link Redlock#inspect}.
     */
    public CompletableFuture<Redlock.Inspection> inspect() {
        return redlock.inspect(state.lock(), 0);
    }

    /**
     * Whether the lock is available to this process, ignoring its own backoff: the lock is free, or its holder has not
     * renewed for a whole lease. False while this process leads. See {@link InternalContender#isTakeable}.
     */
    public boolean isTakeable() {
        InternalContender contender = state.phase().contender();
        return contender != null && contender.isTakeable();
    }

    /**
     * The name of this process's cluster; empty unless several clusters share the node set.
     */
    public Optional<String> cluster() {
        return redlock.cluster();
    }

    /**
     * Runs a call on the election's event loop, and returns its result. The result is false if the election is not
     * running, or if an observer throws.
     */
    private CompletableFuture<Boolean> callOnEventLoop(Supplier<CompletableFuture<Boolean>> input) {
        CompletableFuture<Boolean> response = new CompletableFuture<>();
        driver.submit(() -> {
            try {
                input.get().thenAccept(response::complete);
            } catch (RuntimeException e) {
                response.complete(false);
                throw e;
            }
        });
        if (!driver.isRunning()) {
            response.complete(false);
        }
        return response;
    }

    public void allow(Condition condition, boolean met) {
        driver.submit(() -> state.setCondition(condition, met));
    }

    public void suspend(boolean isSuspended) {
        driver.submit(() -> state.setSuspended(isSuspended));
    }

    public boolean isSuspended() {
        return state.isSuspended();
    }

    /**
     * Sets this process's priority among the candidates. Candidates with a higher priority go first. The initial
     * priority is {@link CandidatePriority#WORKS}.
     */
    public void setPriority(CandidatePriority priority) {
        setPriority(priority, false);
    }

    /**
     * Sets this process's priority like {@link #setPriority(CandidatePriority)}, and whether its application is requesting the lock.
     *
     * @param isAsking whether the application is waiting for the lock. The holder can then find this process with
     *     {@link #findRequestingWaiter}
     */
    public void setPriority(CandidatePriority priority, boolean isAsking) {
        driver.submit(() -> state.candidacy.setPriority(priority, isAsking));
    }

    /**
     * Sets this process's preference rank among the candidates of the same priority ({@link CandidatePriority}). Lower ranks go
     * first, and the initial rank is 0.
     */
    public void prefer(int rank) {
        driver.submit(() -> state.candidacy.setPreferenceRank(rank));
    }

    /**
     * Sets a check that a newly acquired shard must pass before its term starts. If it fails, the lease is released
     * before any listener is notified of it.
     */
    public void setTermStartGuard(Predicate<InternalLease> guard) {
        state.setTermStartGuard(guard);
    }

    /**
     * Sets a check for extending the validity during a shard's hand-over. {@link ActiveTerm#extendValidity} extends it only
     * while the check passes.
     */
    public void setValidityExtensionGuard(Predicate<InternalLease> guard) {
        state.setValidityExtensionGuard(guard);
    }

    /**
     * Sets the lock's shard count, which is saved with each term that starts from now on. After a restart, a term that
     * was saved with a different count is not resumed, because the same shard index then stood for a different part of
     * the work.
     */
    public void setShardCount(int count) {
        state.setShardCount(count);
    }

    /** Sets the pod that gets this shard if the application resigns it; empty for any pod. */
    public void setStandbyPodForShard(String pod) {
        state.standbyPodForShard = pod;
    }

    /** The lease of the current term; empty if there is no term, or if its lease has expired. */
    public Optional<InternalLease> heldLease() {
        Term term = state.phase().term();
        return term != null && term.lease.isHeld() ? Optional.of(term.lease) : Optional.empty();
    }

    /** Whether this process leads, or is still releasing the lease of its last term. */
    public boolean isLeadingOrReleasing() {
        ElectionPhase phase = state.phase();
        return phase instanceof ElectionPhase.Releasing || phase.term() != null;
    }

    /**
     * Registers a task that runs after each release, when the listeners of {@link ElectionEvent.Lost} have finished.
     */
    public void afterEachRelease(Runnable task) {
        observe(event -> {
            if (event instanceof ElectionEvent.Lost && state.phase() instanceof ElectionPhase.Releasing releasing) {
                releasing.finished().thenRun(task);
            }
        });
    }

    /** Resumes campaigning for a shard after {@link #handOverAndGoIdle}. */
    public void resumeCampaigning() {
        driver.submit(state::resumeCampaigning);
    }

    /**
     * Gives up a shard: hands it over if this process leads, and then neither campaigns nor watches the lock until
     * {@link #resumeCampaigning} is called.
     *
     * @param successor the pod that should get the shard; empty for any. A later call may name another one
     */
    public void handOverAndGoIdle(Reason reason, String successor) {
        driver.submit(() -> state.handOverAndGoIdle(reason, successor));
    }

    /**
     * This process's priority. A call of {@link #setPriority} shows here only after the election has processed it.
     */
    public CandidatePriority priority() {
        return state.candidacy.priority();
    }

    /**
     * Whether this process has resigned and is in a long backoff, with more than one second left before it campaigns
     * again.
     */
    public boolean isInLongBackoff() {
        return state.candidacy.isInLongBackoff();
    }

    /**
     * Yields the lock: begins a hand-over if this process leads and a candidate with a higher priority is waiting now.
     */
    public void yieldToHigherPriority() {
        driver.submit(state::yieldToHigherPriority);
    }

    /**
     * Whether this process leads and a candidate with a higher priority than the given one is waiting.
     */
    public CompletableFuture<Boolean> isBetterWaiting(CandidatePriority than) {
        Term term = state.phase().term();
        return term != null
                ? redlock.isBetterWaiting(state.lock(), term.lease.slot(), than)
                : CompletableFuture.completedFuture(false);
    }

    /**
     * Finds a waiter whose application is requesting the lock. Empty unless this process leads. See
     * {@link InternalRedlock#findRequestingWaiter}.
     */
    public CompletableFuture<Optional<String>> findRequestingWaiter() {
        Term term = state.phase().term();
        return term != null
                ? redlock.findRequestingWaiter(state.lock(), term.lease.slot())
                : CompletableFuture.completedFuture(Optional.empty());
    }

    public boolean mayLead() {
        return unmet().isEmpty();
    }

    public Set<Condition> unmet() {
        return state.unmetConditions();
    }

    public void change(Lock newSettings) {
        if (!newSettings.name().equals(lock())) {
            throw new IllegalArgumentException("this is lock " + lock() + ", not " + newSettings.name());
        }
        redlock.check(newSettings);
        driver.submit(() -> state.changeSettings(newSettings));
    }

    public void stop() {
        state.markStopping();
        driver.submit(state::stop);
    }

    public void stop(CompletionStage<?> applicationEnded) {
        state.releaseOnlyAfter(applicationEnded);
        stop();
    }

    @Override
    public void close() {
        closeAsync();
        await(ElectionState.RELEASE_TIMEOUT);
    }

    /** Like {@link #close}, but does not wait. */
    public void closeAsync() {
        state.markStopping();
        driver.submit(state::releaseNowAndStop);
    }

    public void await(Duration timeout) {
        if (state.isStopping() && state.resumeResult().isPresent()) {
            driver.start(state); // Otherwise the engine would renew a resumed lease forever.
        }
        driver.join(timeout);
    }
}
