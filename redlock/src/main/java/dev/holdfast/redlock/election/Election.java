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
 * Campaigns for one lock until it is stopped. After a loss it campaigns again. Thread-safe.
 *
 * <ol>
 *   <li>Campaign: wait in the lock's queue. Only watch the lock while a {@link Condition} is not met.
 *   <li>Lead: notify the observers, and promise the application a time with each answer.
 *   <li>Hand over: promise no later moment, and wait until the last promise has run out. An application that resigns
 *       skips this step, and a lost lease also skips the next one.
 *   <li>Release: notify the observers, wait for them, and release the lease.
 *   <li>Stand down for a moment, so that another process can acquire the lock. Then begin again.
 * </ol>
 *
 * <p>The election calls observers in order, on its own thread, and before it releases the lock. When they return from
 * {@link ElectionEvent.Lost}, everything that they do while leading must have ended.
 */
public final class Election implements AutoCloseable {

    private final Redlock redlock;
    private final ElectionState state;
    private final ElectionDriver driver;

    /**
     * An election that does not campaign yet.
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
     * Adds a listener that passes events on with its own threads. Its future completes when it has passed the event on.
     * A release waits for that, for two seconds at most. Call it before {@link #start}, or the listener misses events.
     *
     * @hidden
     */
    public void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        state.addListener(listener);
    }

    /**
     * Leads again if an earlier process led, and its lease has not lapsed. See {@link Redlock#keepIn}. Call it once,
     * before {@link #start} and {@link Redlock#dropSaved}. It waits for no node, and works before {@link Redlock#start}.
     *
     * <p>The term keeps its token, its {@code since} and its promises, and {@code maxHold} counts on. A hand-over that
     * had begun goes on. After {@link #start}, observers receive {@link ElectionEvent.Acquired}. A {@link Condition} that
     * is not met begins a hand-over as usual, even if it was set before.
     *
     * @return whether this process leads. {@link #leadership} and {@link #promise} show it by then
     * @hidden
     */
    public CompletableFuture<Boolean> resume() {
        return state.resume();
    }

    /** Begins to campaign, or goes on with a resumed term. Call once. */
    public void start() {
        redlock.observeNodes(nodes -> driver.submit(() -> state.onNodes(nodes)));
        driver.submit(state::start);
        driver.start(state);
    }

    /** The lock's name. */
    public String lock() {
        return state.lock().name();
    }

    /** The lock's settings. Calls of {@link #change} that the election has not processed yet do not count. */
    public Lock settings() {
        return state.lock();
    }

    /** How many processes may lead at once. */
    public int holders() {
        return state.lock().holders();
    }

    /** This process's name, as others see it. */
    public String holder() {
        return redlock.holder();
    }

    /**
     * This process's clocks for elapsed time.
     *
     * @hidden
     */
    public Tick now() {
        return redlock.now();
    }

    /** The status of each node, in order. */
    public List<NodeStatus> nodes() {
        return redlock.nodeStatus();
    }

    /**
     * See {@link Redlock#failureCauses}.
     *
     * @hidden
     */
    public List<FailureCause> failureCauses() {
        return redlock.failureCauses();
    }

    /** How many nodes must vote. */
    public int quorum() {
        return redlock.quorum();
    }

    /** A condition without which this process must not lead. */
    public enum Condition {
        /** A container of the application runs, or none has been started yet. */
        RUNNING,
        /** The application reports that it is healthy. */
        HEALTHY,
        /** This process holds all locks that it must hold before this one. */
        IN_ORDER
    }

    /** The state at this instant, for people, metrics and logs. To answer an application, use {@link #promise}. */
    public Leadership leadership() {
        return state.leadership(Lease::validFor);
    }

    /**
     * The state at this instant, for an answer to the application. No other process takes over before the answer's
     * {@code validFor} has passed, unless the application {@link #resign resigns} or this election is
     * {@link #close closed}.
     */
    public Leadership promise() {
        return state.leadership(lease -> lease.promise(Term.LONGEST_PROMISE));
    }

    /** Like {@link #promise()}, with another bound. A hand-over may then take that long. */
    public Leadership promise(Duration atMost) {
        return state.leadership(lease -> lease.promise(atMost));
    }

    /**
     * The present term; empty if this process does not lead.
     *
     * @hidden
     */
    public Optional<ActiveTerm> term() {
        return Optional.ofNullable(state.phase().term()).map(term -> new TermView(state, term));
    }

    /**
     * Says that a supervisor starts and stops the application with each term. From now on, the next holder waits for
     * {@code lockDelay} after each term without {@link #confirmStop}, because its application may have been killed.
     *
     * @hidden
     */
    public void supervise() {
        if (!isSupervised()) {
            driver.submit(() -> state.supervise(true));
        }
    }

    /**
     * Undoes {@link #supervise}, because the supervisor has ended for good, and has no term.
     *
     * @hidden
     */
    public void endSupervision() {
        if (isSupervised()) {
            driver.submit(() -> state.supervise(false));
        }
    }

    /**
     * Whether {@link #supervise} has taken effect.
     *
     * @hidden
     */
    public boolean isSupervised() {
        return state.isSupervised();
    }

    /**
     * Says that the supervised application has ended in order under this token. Call it before {@link #resign}.
     *
     * @hidden
     */
    public void confirmStop(long fencingToken) {
        state.confirmStop(fencingToken);
    }

    /**
     * Releases the lock at once, because the application has stopped its work under this token.
     *
     * @param standDown how long this process does not campaign; one second if absent
     * @return whether this process led under that token; completes when the lock is released
     */
    public CompletableFuture<Boolean> resign(long fencingToken, Optional<Duration> standDown) {
        return request(() -> state.resign(fencingToken, standDown.orElse(QueuePlace.STAND_DOWN)));
    }

    /**
     * Hands the lock over. This process keeps leading until its last promise has run out. After {@link #promise()}, that
     * takes up to ten seconds. In a sidecar, the hand-over also waits for a worker that is still stopping, so it can take
     * longer.
     *
     * @param standDown how long this process does not campaign afterwards; one second if absent
     * @return whether this process leads; completes when the hand-over has begun
     */
    public CompletableFuture<Boolean> handOver(Optional<Duration> standDown) {
        Duration duration = standDown.orElse(QueuePlace.STAND_DOWN);
        return request(() -> CompletableFuture.completedFuture(state.handOver(Reason.RESIGNED, "", duration)));
    }

    /**
     * Hands the lock over to one process, if this process leads with this token. Another process may take the lock if
     * the successor does not wait for it, or does not take it within 300 ms. Across clusters, it has a second.
     */
    public void handOver(long token, String successor) {
        handOver(token, successor, () -> true);
    }

    /**
     * The same, if it is still wanted when the election's thread gets to it, which can take seconds without CPU.
     *
     * @param isWanted runs on that thread, and must not block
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
     * Sets how long a hand-over waits for a worker, also one that has begun.
     *
     * @param timeout empty for the default of 30 seconds
     * @hidden
     */
    public void limitHandOvers(Optional<Duration> timeout) {
        state.handOverTimeout = timeout.orElse(Term.HAND_OVER_TIMEOUT);
    }

    /**
     * See {@link #limitHandOvers}.
     *
     * @hidden
     */
    public Duration handOverTimeout() {
        return state.handOverTimeout;
    }

    /**
     * Lets a process go first whenever the term with this token ends. It begins no hand-over, and never blocks.
     *
     * @hidden
     */
    public void nameSuccessor(long token, String successor) {
        driver.submit(() -> state.nameSuccessor(token, successor));
    }

    /** How long the application may still rely on earlier promises. Zero if this process does not lead. */
    public Duration promisedFor() {
        return lease().map(Lease::promisedFor).orElse(Duration.ZERO);
    }

    /**
     * Reads the holder from all nodes, once. See {@link Redlock#inspect}.
     *
     * @hidden
     */
    public CompletableFuture<Redlock.Inspection> inspect() {
        return redlock.inspect(state.lock(), 0);
    }

    /**
     * See {@link Contender#isTakeable}. False while this process leads.
     *
     * @hidden
     */
    public boolean isTakeable() {
        Contender contender = state.phase().contender();
        return contender != null && contender.isTakeable();
    }

    /**
     * See {@link Redlock#cluster}.
     *
     * @hidden
     */
    public Optional<String> cluster() {
        return redlock.cluster();
    }

    /** Submits an input that has a response. That is false if the election does not run, or if an observer throws. */
    private CompletableFuture<Boolean> request(Supplier<CompletableFuture<Boolean>> input) {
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
        driver.submit(() -> state.allow(condition, met));
    }

    /**
     * Stops campaigning, or campaigns again at once. Unlike a {@link Condition}, this does not end a term. Observers
     * receive {@link ElectionEvent.HolderChanged} if this process waited for the lock.
     */
    public void suspend(boolean isSuspended) {
        driver.submit(() -> state.suspend(isSuspended));
    }

    /** Calls of {@link #suspend} that the election has not processed yet do not count. */
    public boolean isSuspended() {
        return state.isSuspended();
    }

    /**
     * Sets this process's standing among the candidates. Those of a better standing go first. At first it is {@link Standing#WORKS}.
     *
     * @hidden
     */
    public void stand(Standing now) {
        stand(now, false);
    }

    /**
     * Like {@link #stand(Standing)}.
     *
     * @param isAsking whether the application waits for the lock, so that the holder finds it with {@link #askingWaiter}
     * @hidden
     */
    public void stand(Standing now, boolean isAsking) {
        driver.submit(() -> state.place.stand(now, isAsking));
    }

    /**
     * Sets this process's preference among the candidates of its {@link Standing}, from 0 for the best, as at first.
     *
     * @hidden
     */
    public void prefer(int rank) {
        driver.submit(() -> state.place.prefer(rank));
    }

    /** For a shard: releases a new lease, before any listener learns of it, unless the test passes at that moment. */
    void beginOnlyIf(Predicate<Lease> test) {
        state.beginOnlyIf(test);
    }

    /** For a shard: {@link ActiveTerm#prolong} extends a hand-over only while the test passes. */
    void prolongOnlyIf(Predicate<Lease> test) {
        state.prolongOnlyIf(test);
    }

    /** Later terms are saved with this number of shards. A term with another number was for other work, and is not resumed. */
    void countShards(int count) {
        state.countShards(count);
    }

    /** For a shard: sets the pod that gets it if the application resigns it; empty for any. */
    void setStandby(String pod) {
        state.standby = pod;
    }

    /** For a shard: the lease of the present term; empty if there is none, or if it has lapsed. */
    Optional<Lease> lease() {
        Term term = state.phase().term();
        return term != null && term.lease.isHeld() ? Optional.of(term.lease) : Optional.empty();
    }

    /** For a shard: whether this process leads, or has not finished the release that follows. */
    boolean isLeadingOrReleasing() {
        ElectionPhase phase = state.phase();
        return phase instanceof ElectionPhase.Releasing || phase.term() != null;
    }

    /** For a shard: runs the task after each release, when the listeners of {@link ElectionEvent.Lost} have finished. */
    void afterEachRelease(Runnable task) {
        observe(event -> {
            if (event instanceof ElectionEvent.Lost && state.phase() instanceof ElectionPhase.Releasing releasing) {
                releasing.finished().thenRun(task);
            }
        });
    }

    /** For a shard: campaigns again after {@link #giveUp}. */
    void want() {
        driver.submit(state::want);
    }

    /**
     * For a shard: hands over if this process leads, and then neither campaigns nor watches the lock.
     *
     * @param successor empty for any. A later call may name another one
     */
    void giveUp(Reason reason, String successor) {
        driver.submit(() -> state.giveUp(reason, successor));
    }

    /**
     * The standing. Calls of {@link #stand} that the election has not processed yet do not count.
     *
     * @hidden
     */
    public Standing standing() {
        return state.place.standing();
    }

    /**
     * Whether this process has resigned, and leaves the lock to others for more than another second.
     *
     * @hidden
     */
    public boolean standsDown() {
        return state.place.standsDownLong();
    }

    /**
     * Hands over if this process leads, and a candidate of a better standing waits now.
     *
     * @hidden
     */
    public void giveWay() {
        driver.submit(state::giveWay);
    }

    /**
     * Whether this process leads, and a candidate waits whose standing is better than the given one.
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
     * See {@link Redlock#askingWaiter}. Empty unless this process leads.
     *
     * @hidden
     */
    public CompletableFuture<Optional<String>> askingWaiter() {
        Term term = state.phase().term();
        return term != null
                ? redlock.askingWaiter(state.lock(), term.lease.slot())
                : CompletableFuture.completedFuture(Optional.empty());
    }

    /** Whether all conditions are met. Calls of {@link #allow} that the election has not processed yet do not count. */
    public boolean mayLead() {
        return unmet().isEmpty();
    }

    /** The conditions that are not met. */
    public Set<Condition> unmet() {
        return state.unmet();
    }

    /**
     * Changes the lock's settings. A held lease keeps its length, and gets the new {@code maxHold}. The next campaign
     * uses all new settings. If the lock has fewer holders now, the holders of the removed slots hand over.
     *
     * @throws IllegalArgumentException if the name differs, or the lease duration does not fit the node set. Then
     *     nothing changes
     */
    public void change(Lock terms) {
        if (!terms.name().equals(lock())) {
            throw new IllegalArgumentException("this is lock " + lock() + ", not " + terms.name());
        }
        redlock.check(terms);
        driver.submit(() -> state.change(terms));
    }

    /** Stops campaigning. If this process leads, it hands over, and leads until its last promise has run out. */
    public void stop() {
        state.markStopping();
        driver.submit(state::stop);
    }

    /** Like {@link #stop()}, but also keeps the lock until the application has ended, or until {@link #close}. */
    public void stop(CompletionStage<?> applicationEnded) {
        state.releaseOnlyAfter(applicationEnded);
        stop();
    }

    /** Stops, and releases the lock at once, because the application has stopped. Blocks for two seconds at most. */
    @Override
    public void close() {
        end();
        await(ElectionState.RELEASE_TIMEOUT);
    }

    /** Like {@link #close}, but does not wait. */
    void end() {
        state.markStopping();
        driver.submit(state::end);
    }

    /** Blocks after {@link #stop} until this process neither leads nor campaigns, for {@code patience} at most. */
    public void await(Duration patience) {
        if (state.isStopping() && state.resumption().isPresent()) {
            driver.start(state); // Otherwise the engine would renew a resumed lease forever.
        }
        driver.join(patience);
    }
}
