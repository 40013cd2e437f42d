package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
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
 * Leader election on one lock. It campaigns until it is stopped, and campaigns again after each loss. Thread-safe.
 *
 * <ol>
 *   <li>Campaign: wait in the lock's queue. While a {@link Condition} is not met, only watch who holds the lock.
 *   <li>Lead: notify the observers, and grant the application a validity with each response.
 *   <li>Hand over: stop extending the validity, and wait until the granted validity has expired. This step is skipped
 *       if the application resigns or the lease is lost.
 *   <li>Release: notify the observers, wait for them, and release the lease unless it is already lost.
 *   <li>Back off briefly, so that another process can acquire the lock. Then start again.
 * </ol>
 *
 * <p>The election calls observers in order, on its own thread, and before it releases the lock. By the time an observer
 * returns from {@link ElectionEvent.Lost}, all work that it does as leader must have stopped.
 */
public final class Election implements AutoCloseable {

    private final Redlock redlock;
    private final ElectionState state;
    private final ElectionDriver driver;

    /**
     * Creates an election, which does not campaign until {@link #start} is called.
     *
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    public Election(Redlock redlock, Lock lock) {
        this(new ElectionState(redlock, lock, new ElectionThread()));
    }

    Election(ElectionState state) {
        this.state = state;
        this.redlock = state.redlock;
        this.driver = state.driver;
    }

    /** Adds an observer. Call it before {@link #start}, or the observer misses events. */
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
     *
     * @hidden
     */
    public void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        state.addListener(listener);
    }

    /**
     * Resumes the term that an earlier process has saved, if its lease has not expired. See {@link Redlock#keepIn}.
     * Call it once, before {@link #start} and {@link Redlock#dropSaved}. It waits for no Redis node, and works before
     * {@link Redlock#start}.
     *
     * <p>The term keeps its fencing token, its start time and its granted validity, and {@code maxHold} keeps counting.
     * A hand-over that was in progress continues. After {@link #start}, observers receive
     * {@link ElectionEvent.Acquired}. A {@link Condition} that is not met begins a hand-over as usual, even if it was
     * set before this call.
     *
     * @return whether this process leads. {@link #leadership} and {@link #promise} reflect the result when it completes
     * @hidden
     */
    public CompletableFuture<Boolean> resume() {
        return state.resume();
    }

    /** Starts campaigning, or continues a resumed term. Call it once. */
    public void start() {
        redlock.observeNodes(nodes -> driver.submit(() -> state.onNodeStatus(nodes)));
        driver.submit(state::start);
        driver.start(state);
    }

    /** The lock's name. */
    public String lock() {
        return state.lock().name();
    }

    /** The lock's current settings. A call of {@link #change} shows here only after the election has processed it. */
    public Lock settings() {
        return state.lock();
    }

    /** How many processes may lead at once. */
    public int holders() {
        return state.lock().holders();
    }

    /** The holder name of this process, under which other processes see it. */
    public String holder() {
        return redlock.holder();
    }

    /**
     * The current time, as a {@link Tick} for measuring elapsed time.
     *
     * @hidden
     */
    public Tick now() {
        return redlock.now();
    }

    /** The status of each Redis node, by node index. */
    public List<NodeStatus> nodes() {
        return redlock.nodeStatus();
    }

    /**
     * The known causes for which Redis nodes are unreachable. See {@link Redlock#failureCauses}.
     *
     * @hidden
     */
    public List<FailureCause> failureCauses() {
        return redlock.failureCauses();
    }

    /** The number of Redis nodes that form a quorum. */
    public int quorum() {
        return redlock.quorum();
    }

    /** A condition without which this process must not lead. */
    public enum Condition {
        /**
         * At least one of the application's containers is running. The condition also counts as met before the first
         * container has started.
         */
        RUNNING,
        /** The application reports that it is healthy. */
        HEALTHY,
        /** This process holds all of its locks that precede this one in the fixed order in which it acquires locks. */
        IN_ORDER
    }

    /**
     * Returns the current leadership state without granting validity, for display, metrics and logs. To respond to an
     * application, use {@link #promise}.
     */
    public Leadership leadership() {
        return state.leadership(term -> term.lease.validFor());
    }

    /**
     * Grants validity to the application, and returns the current leadership state for a response to it. No other
     * process takes over before the result's {@code validFor} has passed, unless the application {@link #resign
     * resigns} or this election is {@link #close closed}. The validity is at most ten seconds.
     */
    public Leadership promise() {
        return promise(Term.DEFAULT_MAX_GRANTED_VALIDITY);
    }

    /** Grants validity like {@link #promise()}, but up to {@code atMost}. A hand-over may then take that long. */
    public Leadership promise(Duration atMost) {
        return state.leadership(term -> term.promiseToOtherCaller(atMost, redlock::now));
    }

    /**
     * The current term; empty if this process does not lead.
     *
     * @hidden
     */
    public Optional<ActiveTerm> term() {
        return Optional.ofNullable(state.phase().term()).map(term -> new ActiveTermHandle(state, term));
    }

    /**
     * Declares that a supervisor starts and stops the application with each term. From now on, if a term ends without
     * {@link #confirmStop}, the next holder waits for {@code lockDelay}, because the application may have been killed.
     *
     * @hidden
     */
    public void supervise() {
        if (!isSupervised()) {
            driver.submit(() -> state.setApplicationSupervised(true));
        }
    }

    /**
     * Declares that no supervisor process starts and stops the application any more, which undoes {@link #supervise}.
     * Call it only when the supervisor has exited for good, and has left no application running as leader.
     *
     * @hidden
     */
    public void endSupervision() {
        if (isSupervised()) {
            driver.submit(() -> state.setApplicationSupervised(false));
        }
    }

    /**
     * Whether a supervisor process starts and stops the application with each term. A call of {@link #supervise} shows
     * here only after the election has processed it.
     *
     * @hidden
     */
    public boolean isSupervised() {
        return state.isApplicationSupervised();
    }

    /**
     * Reports that the supervised application has stopped gracefully in the term with this fencing token, so that the
     * next holder need not wait for {@code lockDelay} on its account. Call it before {@link #resign}.
     *
     * @hidden
     */
    public void confirmStop(long fencingToken) {
        state.recordGracefulApplicationStop(fencingToken);
    }

    /**
     * Releases the lock immediately. Call it when the application has stopped its work under this fencing token.
     *
     * @param standDown the backoff before this process campaigns again; one second if empty
     * @return whether this process led under that token; completes when the lock is released
     */
    public CompletableFuture<Boolean> resign(long fencingToken, Optional<Duration> standDown) {
        return callOnEventLoop(() -> state.resign(fencingToken, standDown.orElse(ElectionCandidacy.DEFAULT_BACKOFF)));
    }

    /**
     * Begins a hand-over. This process keeps leading until the validity that it has granted expires, which takes up to
     * ten seconds after {@link #promise()}. In a sidecar, the hand-over also waits for a worker that is still stopping,
     * so it can take longer.
     *
     * @param standDown the backoff before this process campaigns again; one second if empty
     * @return whether this process leads; completes when the hand-over has begun
     */
    public CompletableFuture<Boolean> handOver(Optional<Duration> standDown) {
        Duration duration = standDown.orElse(ElectionCandidacy.DEFAULT_BACKOFF);
        return callOnEventLoop(() -> CompletableFuture.completedFuture(state.handOver(Reason.RESIGNED, "", duration)));
    }

    /**
     * Hands the lock over to a named successor, if this process leads with this fencing token. Another process may take
     * the lock if the successor is not waiting for it, or does not take it within 300 ms (one second across clusters).
     */
    public void handOver(long token, String successor) {
        handOver(token, successor, () -> true);
    }

    /**
     * Like {@link #handOver(long, String)}, but first checks on the election's thread that the hand-over is still
     * wanted. In a process that is starved of CPU, that thread can be seconds behind.
     *
     * @param isWanted runs on the election's thread, and must not block
     * @hidden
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
     * @hidden
     */
    public void setHandOverTimeout(Optional<Duration> timeout) {
        state.handOverTimeout.configure(timeout);
    }

    /**
     * Sets whether this pod is at fault, so that a hand-over must not wait for its worker without a limit.
     *
     * @hidden
     */
    public void setAtFault(boolean isAtFault) {
        state.handOverTimeout.setAtFault(isAtFault);
    }

    /**
     * Sets the pod's termination grace period, which a {@linkplain #supervise supervised} application also gets in a
     * hand-over. The default is 30 seconds.
     *
     * @hidden
     */
    public void setGracePeriod(Duration gracePeriod) {
        state.handOverTimeout.setGracePeriod(gracePeriod);
    }

    /**
     * The maximum time for which a hand-over now waits for a worker. Without {@link #setHandOverTimeout}, that is ten
     * years, unless the pod is {@linkplain #setAtFault at fault} or the application is {@linkplain #setGracePeriod
     * supervised}.
     *
     * @hidden
     */
    public Duration handOverTimeout() {
        return state.handOverTimeout.get(isSupervised());
    }

    /** The remaining validity that has been granted to the application. Zero if this process does not lead. */
    public Duration promisedFor() {
        return heldLease().map(Lease::promisedFor).orElse(Duration.ZERO);
    }

    /**
     * Reads the lock's holder from all Redis nodes, once. See {@link Redlock#inspect}.
     *
     * @hidden
     */
    public CompletableFuture<Redlock.Inspection> inspect() {
        return redlock.inspect(state.lock(), 0);
    }

    /**
     * Whether the lock is available to this process, ignoring its own backoff: the lock is free, or its holder has not
     * renewed for a whole lease. False while this process leads. See {@link Contender#isTakeable}.
     *
     * @hidden
     */
    public boolean isTakeable() {
        Contender contender = state.phase().contender();
        return contender != null && contender.isTakeable();
    }

    /**
     * The name of this process's cluster; empty unless several clusters share the node set.
     *
     * @hidden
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

    /**
     * Sets whether a condition is met. At first, all conditions are met. While one is not met, this process does not
     * campaign, and hands the lock over if it leads.
     */
    public void allow(Condition condition, boolean met) {
        driver.submit(() -> state.setCondition(condition, met));
    }

    /**
     * Suspends campaigning, or resumes it immediately. Unlike an unmet {@link Condition}, a suspension does not end the
     * current term. Observers receive {@link ElectionEvent.HolderChanged} if this process was waiting for the lock.
     */
    public void suspend(boolean isSuspended) {
        driver.submit(() -> state.setSuspended(isSuspended));
    }

    /**
     * Whether campaigning is suspended. A call of {@link #suspend} shows here only after the election has processed it.
     */
    public boolean isSuspended() {
        return state.isSuspended();
    }

    /**
     * Sets this process's priority among the candidates. Candidates with a higher priority go first. The initial
     * priority is {@link Standing#WORKS}.
     *
     * @hidden
     */
    public void stand(Standing priority) {
        stand(priority, false);
    }

    /**
     * Sets this process's priority like {@link #stand(Standing)}, and whether its application is requesting the lock.
     *
     * @param isAsking whether the application is waiting for the lock. The holder can then find this process with
     *     {@link #findRequestingWaiter}
     * @hidden
     */
    public void stand(Standing priority, boolean isAsking) {
        driver.submit(() -> state.candidacy.setPriority(priority, isAsking));
    }

    /**
     * Sets this process's preference rank among the candidates of the same priority ({@link Standing}). Lower ranks go
     * first, and the initial rank is 0.
     *
     * @hidden
     */
    public void prefer(int rank) {
        driver.submit(() -> state.candidacy.setPreferenceRank(rank));
    }

    /**
     * Sets a check that a newly acquired shard must pass before its term starts. If it fails, the lease is released
     * before any listener is notified of it.
     */
    void setTermStartGuard(Predicate<Lease> guard) {
        state.setTermStartGuard(guard);
    }

    /**
     * Sets a check for extending the validity during a shard's hand-over. {@link ActiveTerm#prolong} extends it only
     * while the check passes.
     */
    void setValidityExtensionGuard(Predicate<Lease> guard) {
        state.setValidityExtensionGuard(guard);
    }

    /**
     * Sets the lock's shard count, which is saved with each term that starts from now on. After a restart, a term that
     * was saved with a different count is not resumed, because the same shard index then stood for a different part of
     * the work.
     */
    void setShardCount(int count) {
        state.setShardCount(count);
    }

    /** Sets the pod that gets this shard if the application resigns it; empty for any pod. */
    void setStandbyPodForShard(String pod) {
        state.standbyPodForShard = pod;
    }

    /** The lease of the current term; empty if there is no term, or if its lease has expired. */
    Optional<Lease> heldLease() {
        Term term = state.phase().term();
        return term != null && term.lease.isHeld() ? Optional.of(term.lease) : Optional.empty();
    }

    /** Whether this process leads, or is still releasing the lease of its last term. */
    boolean isLeadingOrReleasing() {
        ElectionPhase phase = state.phase();
        return phase instanceof ElectionPhase.Releasing || phase.term() != null;
    }

    /**
     * Registers a task that runs after each release, when the listeners of {@link ElectionEvent.Lost} have finished.
     */
    void afterEachRelease(Runnable task) {
        observe(event -> {
            if (event instanceof ElectionEvent.Lost && state.phase() instanceof ElectionPhase.Releasing releasing) {
                releasing.finished().thenRun(task);
            }
        });
    }

    /** Resumes campaigning for a shard after {@link #handOverAndGoIdle}. */
    void resumeCampaigning() {
        driver.submit(state::resumeCampaigning);
    }

    /**
     * Gives up a shard: hands it over if this process leads, and then neither campaigns nor watches the lock until
     * {@link #resumeCampaigning} is called.
     *
     * @param successor the pod that should get the shard; empty for any. A later call may name another one
     */
    void handOverAndGoIdle(Reason reason, String successor) {
        driver.submit(() -> state.handOverAndGoIdle(reason, successor));
    }

    /**
     * This process's priority. A call of {@link #stand} shows here only after the election has processed it.
     *
     * @hidden
     */
    public Standing standing() {
        return state.candidacy.priority();
    }

    /**
     * Whether this process has resigned and is in a long backoff, with more than one second left before it campaigns
     * again.
     *
     * @hidden
     */
    public boolean isInLongBackoff() {
        return state.candidacy.isInLongBackoff();
    }

    /**
     * Yields the lock: begins a hand-over if this process leads and a candidate with a higher priority is waiting now.
     *
     * @hidden
     */
    public void giveWay() {
        driver.submit(state::yieldToHigherPriority);
    }

    /**
     * Whether this process leads and a candidate with a higher priority than the given one is waiting.
     *
     * @hidden
     */
    public CompletableFuture<Boolean> isBetterWaiting(Standing than) {
        Term term = state.phase().term();
        return term != null
                ? redlock.isBetterWaiting(state.lock(), term.lease.slot(), than)
                : CompletableFuture.completedFuture(false);
    }

    /**
     * Finds a waiter whose application is requesting the lock. Empty unless this process leads. See
     * {@link Redlock#findRequestingWaiter}.
     *
     * @hidden
     */
    public CompletableFuture<Optional<String>> findRequestingWaiter() {
        Term term = state.phase().term();
        return term != null
                ? redlock.findRequestingWaiter(state.lock(), term.lease.slot())
                : CompletableFuture.completedFuture(Optional.empty());
    }

    /** Whether all conditions are met. A call of {@link #allow} shows here only after the election has processed it. */
    public boolean mayLead() {
        return unmet().isEmpty();
    }

    /** The conditions that are not met. */
    public Set<Condition> unmet() {
        return state.unmetConditions();
    }

    /**
     * Changes the lock's settings. A lease that is already held keeps its duration, but gets the new {@code maxHold}.
     * The next campaign uses all new settings. If the lock now allows fewer holders, the holders of the removed slots
     * hand over.
     *
     * @throws IllegalArgumentException if the name differs, or the lease duration does not fit the node set. Then
     *     nothing changes
     */
    public void change(Lock newSettings) {
        if (!newSettings.name().equals(lock())) {
            throw new IllegalArgumentException("this is lock " + lock() + ", not " + newSettings.name());
        }
        redlock.check(newSettings);
        driver.submit(() -> state.changeSettings(newSettings));
    }

    /**
     * Stops campaigning. If this process leads, it begins a hand-over, and leads until the granted validity has
     * expired.
     */
    public void stop() {
        state.markStopping();
        driver.submit(state::stop);
    }

    /**
     * Like {@link #stop()}, but also keeps the lock until {@code applicationEnded} completes or {@link #close} is
     * called.
     */
    public void stop(CompletionStage<?> applicationEnded) {
        state.releaseOnlyAfter(applicationEnded);
        stop();
    }

    /**
     * Stops the election and releases the lock immediately. Call it only when the application has stopped its work.
     * Blocks for at most two seconds.
     */
    @Override
    public void close() {
        closeAsync();
        await(ElectionState.RELEASE_TIMEOUT);
    }

    /** Like {@link #close}, but does not wait. */
    void closeAsync() {
        state.markStopping();
        driver.submit(state::releaseNowAndStop);
    }

    /**
     * Blocks after {@link #stop} until this process neither leads nor campaigns, or until the given timeout has passed.
     */
    public void await(Duration timeout) {
        if (state.isStopping() && state.resumeResult().isPresent()) {
            driver.start(state); // Otherwise the engine would renew a resumed lease forever.
        }
        driver.join(timeout);
    }
}
