package dev.holdfast.redlock.internal.shards;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.Roster;
import dev.holdfast.redlock.internal.election.ElectionCandidacy;
import dev.holdfast.redlock.internal.election.ElectionState;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.ObjIntConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Shares the shards of a lock among all processes whose applications request them. Each shard is a lock with its own
 * {@link Election} and fencing tokens, so it never has two owners. Thread-safe; only {@link #close} blocks.
 *
 * <ol>
 *   <li>Each process writes the shards that it owns into a roster (a member list) on the Redis nodes, and computes the
 *       same plan from that roster.
 *   <li>Owners keep their shards, and an unowned shard goes to the process with the fewest.
 *   <li>When the membership has been unchanged for five seconds, the most loaded processes hand some shards over.
 *   <li>Each shard has a standby that waits for it, so a crash costs at most one lease, and a graceful stop a few round
 *       trips.
 * </ol>
 */
public final class Shards implements AutoCloseable {

    /**
     * The maximum number of shards of a lock. A roster entry has one bit of a {@code long} for each shard.
     */
    public static final int MAX_SHARDS = Long.SIZE;

    private final String lockName;
    private final InternalRedlock redlock;
    private final Function<Lock, InternalElection> electionFactory;

    /** One election per shard, for the largest shard count so far. Those beyond the current count stay idle. */
    private final List<InternalElection> elections = new CopyOnWriteArrayList<>();

    private final List<ObjIntConsumer<InternalElection>> electionInitializers = new ArrayList<>();
    private final Roster roster;
    private final ShardMembership membership;
    private final List<Runnable> observers = new CopyOnWriteArrayList<>();
    private volatile Lock lockSettings;
    private volatile Optional<Duration> handOverTimeout = Optional.empty();
    private volatile boolean isStarted;

    /**
     * Why a process gets no further shard. Later versions may add causes.
     */
    public enum Obstacle {
        /** The lock is suspended. See {@link #suspend}. */
        SUSPENDED,
        /** The shard count is changing. See {@link #resize}. */
        RESIZING,
        /** The process is shutting down. */
        ENDING,
        /** The application has resigned all shards, and its backoff is not over yet. */
        RESIGNED,
        /** The application has reported that it wants no more shards. */
        WANTS_NO_MORE,
        /** The application's last poll arrived after the {@link #pollTimeout}. */
        POLLS_TOO_SELDOM,
        /** There are more pods than shards: at least as many other pods take part as the lock has shards. */
        MORE_PODS_THAN_SHARDS
    }

    /**
     * Creates the shards of a lock. This process takes part only after {@link #start} and a poll by its application.
     *
     * @param count the number of shards, from 2 to {@link #MAX_SHARDS}
     * @param machine the Kubernetes node on which this process runs; empty if unknown. A shard whose standby is on the
     *     same node as its owner gets a second standby
     * @param environment the environment that {@code redlock} uses
     * @throws IllegalArgumentException if the count is out of range, or the lock's lease duration does not fit the node
     *     set
     */
    public Shards(InternalRedlock redlock, Lock lock, int count, String machine, Environment environment) {
        this(redlock, lock, count, machine, environment, shard -> new InternalElection(redlock, shard));
    }

    public Shards(
            InternalRedlock redlock,
            Lock lock,
            int count,
            String machine,
            Environment environment,
            Function<Lock, InternalElection> electionFactory) {
        this.lockName = lock.name();
        this.redlock = redlock;
        this.lockSettings = lock;
        this.electionFactory = electionFactory;
        this.roster = redlock.roster(lock);
        // Hash the Kubernetes node's name to keep the roster entry short. A collision only causes a needless second
        // standby.
        String nodeHash = Integer.toHexString((machine.isEmpty() ? redlock.holder() : machine).hashCode());
        this.membership = new ShardMembership(
                environment,
                roster,
                new ShardMembership.LocalPod(redlock.holder(), nodeHash, count),
                electionsFor(count),
                () -> lockSettings.leaseDuration(),
                this::notifyObservers);
        elections.forEach(election -> election.setShardCount(count));
        forEachElection((election, _) -> election.setValidityExtensionGuard(membership::mayExtendValidityInHandOver));
    }

    private void notifyObservers() {
        observers.forEach(Runnable::run);
    }

    /** Returns the elections of the first {@code count} shards, and creates any that do not exist yet. */
    private synchronized List<InternalElection> electionsFor(int count) {
        if (count < 2 || count > MAX_SHARDS) {
            throw new IllegalArgumentException("shards is " + count + "; set 2 to " + MAX_SHARDS);
        }

        for (int shard = elections.size(); shard < count; shard++) {
            InternalElection election = electionFactory.apply(lockSettings.shard(shard));
            elections.add(election);
            election.setHandOverTimeout(handOverTimeout);
            for (ObjIntConsumer<InternalElection> action : electionInitializers) {
                action.accept(election, shard);
            }
            if (isStarted) {
                election.handOverAndGoIdle(ElectionEvent.Reason.HANDED_OVER, ShardPlan.NO_POD);
                election.start();
            }
        }
        return List.copyOf(elections.subList(0, count));
    }

    /** The lock's name. */
    public String lock() {
        return lockName;
    }

    /**
     * The election of each shard, indexed by shard. Use them to observe events, grant validity, resign and resume. This
     * class starts them, and decides which of them campaign. After {@link #resize}, a later call returns a different
     * list.
     */
    public List<InternalElection> elections() {
        return membership.elections();
    }

    /**
     * Runs an action for each existing election with its shard index, and later for each election that {@link #resize}
     * adds, before that one starts. The action must not block.
     */
    public synchronized void forEachElection(ObjIntConsumer<InternalElection> action) {
        electionInitializers.add(action);
        IntStream.range(0, elections.size()).forEach(shard -> action.accept(elections.get(shard), shard));
    }

    /** Why this process gets no more shards; empty if no cause is known. */
    public Optional<Obstacle> obstacle() {
        return membership.reasonForNoMoreShards();
    }

    /**
     * Whether another process is sharing the shards, according to the last read of the roster (the member list). This
     * process reads the roster only while it wants shards, and during the backoff after a resignation.
     *
     * @param mustAcceptShards whether only members that accept more shards count
     */
    public boolean hasOtherMember(boolean mustAcceptShards) {
        return membership.hasOtherMember(mustAcceptShards);
    }

    /**
     * Whether another process that shares the shards accepts more of them and is not {@linkplain #reportFailing
     * failing}, according to the last read of the roster (the list of those processes in Redis).
     *
     * @param minAge how long ago that process must have joined the roster, comparing its wall clock with this one's
     */
    public boolean hasHealthyMember(Duration minAge) {
        return membership.hasHealthyMember(minAge);
    }

    /**
     * Reports to the other processes that share the shards whether this process's work is failing. It does not affect
     * the assignment of shards.
     */
    public void reportFailing(boolean isFailing) {
        membership.reportFailing(isFailing);
    }

    /** How long after its application's last poll this process gives up its shards. */
    public Duration pollTimeout() {
        return ShardDemand.pollTimeout(lockSettings.leaseDuration());
    }

    /** Suspends or resumes this process's participation. While suspended, it hands all shards over and takes none. */
    public void suspend(boolean isSuspended) {
        membership.suspend(isSuspended);
        notifyObservers();
    }

    /** Whether the last call of {@link #suspend} has suspended this process. */
    public boolean isSuspended() {
        return membership.isSuspended();
    }

    /**
     * Changes the number of shards. This process first hands all its shards over. It takes new ones when the roster no
     * longer has a process with a different shard count.
     *
     * @throws IllegalArgumentException unless the count is from 2 to {@link #MAX_SHARDS}
     */
    public void resize(int count) {
        membership.resize(electionsFor(count));
    }

    /**
     * Sets the hand-over timeout of all shards: how long a shard that must move waits for its worker. See
     * {@link InternalElection#setHandOverTimeout}.
     */
    public void setHandOverTimeout(Optional<Duration> timeout) {
        handOverTimeout = timeout;
        elections.forEach(election -> election.setHandOverTimeout(timeout));
        notifyObservers();
    }

    /** Whether {@link #setHandOverTimeout} has overridden the default hand-over timeout. */
    public boolean hasHandOverTimeout() {
        return handOverTimeout.isPresent();
    }

    /**
     * Sets this lock's round-robin offset, which balances the total load when the same processes share several locks.
     *
     * @param shards the total shard count of the locks that precede this one, in an order that is the same in every
     *     process
     */
    public void spreadAfter(int shards) {
        membership.setRoundRobinOffset(shards);
    }

    /** Whether and how this process currently takes part in sharing the shards. */
    public Participation participation() {
        return membership.participation();
    }

    /** Adds an observer of {@link #participation}, {@link #isSuspended}, {@link #hasHandOverTimeout} and {@link #elections}. It runs on any thread after each change, and must not block. */
    public void observe(Runnable observer) {
        observers.add(observer);
    }

    /**
     * Starts the elections, continues resumed terms, and waits for the application to poll. Call it once, after
     * {@link InternalElection#resume}.
     */
    public synchronized void start() {
        forEachElection((election, _) -> {
            election.setTermStartGuard(membership::tryAcceptAcquiredShard);
            election.afterEachRelease(membership::onHeldShardsChanged);
            election.observe(event -> {
                if (event instanceof ElectionEvent.Acquired || event instanceof ElectionEvent.HandingOver) {
                    membership.onHeldShardsChanged();
                }
            });
        });
        membership.start();
        elections.forEach(InternalElection::start);
        isStarted = true;
    }

    /**
     * Records a poll by the application. This process then takes part in sharing the shards for ten seconds, or for one
     * lease if that is longer.
     *
     * @param more whether the application accepts more shards. If false, it keeps its shards but gets no more until a
     *     later poll says otherwise
     * @return whether this poll starts the process's {@link #participation}
     */
    public boolean asked(boolean more) {
        return membership.updateDemand(
                (shardDemand, now) -> shardDemand.recordPoll(now, more, lockSettings.leaseDuration()));
    }

    /**
     * Records that the application has opened an event stream for its shards. This process takes part for as long as
     * the stream is open.
     *
     * @return the action to run when the stream closes. That counts as a last poll
     */
    public Runnable follow() {
        membership.updateDemand((shardDemand, _) -> shardDemand.onStreamOpened());
        AtomicBoolean follows = new AtomicBoolean(true);
        return () -> {
            if (follows.getAndSet(false)) {
                membership.updateDemand(ShardDemand::onStreamClosed);
            }
        };
    }

    /**
     * Leaves the roster, and hands all shards over. Each shard stays held until its granted validity has expired, or
     * until the application {@linkplain Election#resign resigns} it.
     *
     * @param standDown the minimum backoff, during which polls do not rejoin the roster; one second if empty
     */
    public void handOver(Optional<Duration> standDown) {
        membership.updateDemand(
                (shardDemand, now) -> shardDemand.resign(now, standDown.orElse(ElectionCandidacy.DEFAULT_BACKOFF)));
    }

    /**
     * Stops accepting more shards for good, because this process is about to shut down. It keeps the shards that it
     * holds.
     */
    public void takeNoMore() {
        membership.updateDemand((shardDemand, _) -> shardDemand.markShuttingDown());
    }

    /**
     * Changes the lease duration and the lock delay for later acquisitions.
     *
     * @throws IllegalArgumentException in the same cases as {@link Election#change}
     */
    public synchronized void change(Lock newSettings) {
        redlock.check(newSettings);
        IntStream.range(0, elections.size())
                .forEach(shard -> elections.get(shard).change(newSettings.shard(shard)));
        lockSettings = newSettings;
    }

    /**
     * Leaves the roster for good, and names each shard's standby as its successor. Call it before you stop or close any
     * of the elections.
     *
     * @return completes when no shard is held, and the roster entry is withdrawn or the Redis nodes have failed to
     *     respond. It never completes before {@link #start}
     */
    public CompletableFuture<Void> stop() {
        membership.updateDemand((shardDemand, _) -> shardDemand.stop());
        return membership.leftRosterFuture().copy();
    }

    /**
     * Stops, and releases all shards immediately. Call it only when the application has stopped its work. Blocks for at
     * most two seconds.
     */
    @Override
    public void close() {
        CompletableFuture<Void> gone = stop();
        elections.forEach(InternalElection::closeAsync);
        Tick began = redlock.now();
        Supplier<Duration> left =
                () -> ElectionState.RELEASE_TIMEOUT.minusNanos(redlock.now().mostSince(began));
        elections.forEach(election -> election.await(left.get()));
        if (isStarted) {
            gone.orTimeout(left.get().toNanos(), TimeUnit.NANOSECONDS)
                    .handle((_, _) -> true)
                    .join();
        }
        roster.close();
    }
}
