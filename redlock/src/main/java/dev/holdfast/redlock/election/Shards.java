package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Roster;
import dev.holdfast.redlock.Tick;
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
 * Divides the shards of a lock with the other processes whose applications ask for them. Each shard is a lock with an
 * {@link Election} and fencing tokens of its own, so it never has two owners. Thread-safe; only {@link #close} blocks.
 *
 * <ol>
 *   <li>Each process writes into a roster on the nodes what it owns, and computes the same plan from it.
 *   <li>Owners keep their shards, and a shard without one goes to the process with the fewest.
 *   <li>When the same processes have been there for five seconds, the fullest ones hand some over.
 *   <li>Each shard has a standby that waits for it, so a crash costs one lease at most, and a stop a few round trips.
 * </ol>
 *
 * @hidden
 */
public final class Shards implements AutoCloseable {

    /**
     * An entry of the roster has one bit for each shard.
     *
     * @hidden
     */
    public static final int MOST = Long.SIZE;

    private final String name;
    private final Redlock redlock;
    private final Function<Lock, Election> electionOf;

    /** As many as the lock has ever had shards. Those beyond the present number stay idle. */
    private final List<Election> elections = new CopyOnWriteArrayList<>();

    private final List<ObjIntConsumer<Election>> onElection = new ArrayList<>();
    private final Roster roster;
    private final ShardKeeper keeper;
    private final List<Runnable> observers = new CopyOnWriteArrayList<>();
    private volatile Lock settings;
    private volatile Optional<Duration> handOverTimeout = Optional.empty();
    private volatile boolean isStarted;

    /**
     * Why a process gets no further shard. Later versions may add causes.
     *
     * @hidden
     */
    public enum Obstacle {
        /** See {@link #suspend}. */
        SUSPENDED,
        /** See {@link #resize}. */
        RESIZING,
        /** The process ends. */
        ENDING,
        /** The application has handed all shards over, and still stands down. */
        RESIGNED,
        /** The application has asked for no more. */
        WANTS_NO_MORE,
        /** The application's last request came after the {@link #pollTimeout}. */
        POLLS_TOO_SELDOM,
        /** There are enough other processes for all shards. */
        MORE_PODS_THAN_SHARDS
    }

    /**
     * Shards that take no part yet.
     *
     * @param count from 2 to {@link #MOST}
     * @param machine on which this process runs; empty if unknown. A shard whose standby is on its owner's machine gets a
     *     second standby
     * @param environment that of {@code redlock}
     * @throws IllegalArgumentException for another count, or if the lock's lease duration does not fit the node set
     */
    public Shards(Redlock redlock, Lock lock, int count, String machine, Environment environment) {
        this(redlock, lock, count, machine, environment, shard -> new Election(redlock, shard));
    }

    Shards(
            Redlock redlock,
            Lock lock,
            int count,
            String machine,
            Environment environment,
            Function<Lock, Election> electionOf) {
        this.name = lock.name();
        this.redlock = redlock;
        this.settings = lock;
        this.electionOf = electionOf;
        this.roster = redlock.roster(lock);
        // A hash keeps the entry short. Two machines with the same one only cause a needless second standby.
        String place = Integer.toHexString((machine.isEmpty() ? redlock.holder() : machine).hashCode());
        this.keeper = new ShardKeeper(
                environment,
                roster,
                new ShardKeeper.Self(redlock.holder(), place, count),
                electionsFor(count),
                () -> settings.leaseDuration(),
                this::notifyObservers);
        elections.forEach(election -> election.countShards(count));
        forEachElection((election, _) -> election.prolongOnlyIf(keeper::mayProlong));
    }

    private void notifyObservers() {
        observers.forEach(Runnable::run);
    }

    /** Creates those that are missing. */
    private synchronized List<Election> electionsFor(int count) {
        if (count < 2 || count > MOST) {
            throw new IllegalArgumentException("shards is " + count + "; set 2 to " + MOST);
        }

        for (int shard = elections.size(); shard < count; shard++) {
            Election election = electionOf.apply(settings.shard(shard));
            elections.add(election);
            election.limitHandOvers(handOverTimeout);
            for (ObjIntConsumer<Election> action : onElection) {
                action.accept(election, shard);
            }
            if (isStarted) {
                election.giveUp(ElectionEvent.Reason.HANDED_OVER, Plan.NOBODY);
                election.start();
            }
        }
        return List.copyOf(elections.subList(0, count));
    }

    /** The lock's name. */
    public String lock() {
        return name;
    }

    /**
     * The election of each shard, by its number. Use them to observe, to promise, to resign and to resume. This class starts
     * them, and decides which of them campaign. After {@link #resize}, a later call returns another list.
     */
    public List<Election> elections() {
        return keeper.elections();
    }

    /** Runs an action for each election and its shard, now and before {@link #resize} starts a further one. It must not block. */
    public synchronized void forEachElection(ObjIntConsumer<Election> action) {
        onElection.add(action);
        IntStream.range(0, elections.size()).forEach(shard -> action.accept(elections.get(shard), shard));
    }

    /** Empty if nothing is known that keeps shards from this process.  */
    public Optional<Obstacle> obstacle() {
        return keeper.obstacle();
    }

    /**
     * Whether the roster has shown another process at the last poll. This process polls it while it takes part or stands down.
     *
     * @param thatTakes whether that process must also want more shards
     */
    public boolean hasOtherMember(boolean thatTakes) {
        return keeper.hasOtherMember(thatTakes);
    }

    /**
     * Whether the roster has shown another process that wants more shards and is not {@linkplain #reportFailing failing}.
     *
     * @param minAge only a process that has joined at least this long ago counts, by the wall clocks of both
     */
    public boolean hasHealthyMember(Duration minAge) {
        return keeper.hasHealthyMember(minAge);
    }

    /** Tells the other processes whether the work of this one fails. It does not change who gets which shard. */
    public void reportFailing(boolean isFailing) {
        keeper.reportFailing(isFailing);
    }

    /** How long after its application's last request this process takes part. */
    public Duration pollTimeout() {
        return Presence.timeout(settings.leaseDuration());
    }

    /** While it is suspended, this process hands all shards over and takes none. */
    public void suspend(boolean isSuspended) {
        keeper.suspend(isSuspended);
        notifyObservers();
    }

    /**
     * Says whether a {@link #resize} is about to follow. A suspension then waits for running work, as other hand-overs do,
     * because the lock resumes as soon as all shards are released.
     */
    public void expectResize(boolean isExpected) {
        keeper.expectResize(isExpected);
    }

    /** Whether the last call of {@link #suspend} has suspended this process. */
    public boolean isSuspended() {
        return keeper.isSuspended();
    }

    /**
     * Changes the number of shards. This process first hands all shards over. It takes new ones when no process with another number
     * is in the roster any more.
     *
     * @throws IllegalArgumentException unless the count is from 2 to {@link #MOST}
     */
    public void resize(int count) {
        keeper.resize(electionsFor(count));
    }

    /** Sets how long a shard that must move waits for its worker, as {@link Election#limitHandOvers} does. */
    public void limitHandOvers(Optional<Duration> timeout) {
        handOverTimeout = timeout;
        elections.forEach(election -> election.limitHandOvers(timeout));
        notifyObservers();
    }

    /** Whether {@link #limitHandOvers} has replaced the default. */
    public boolean hasHandOverTimeout() {
        return handOverTimeout.isPresent();
    }

    /**
     * Evens out the total of several locks that the same processes share.
     *
     * @param shards how many shards the locks have that come before this one, in an order that is the same in each process
     */
    public void spreadAfter(int shards) {
        keeper.spreadAfter(shards);
    }

    /** Whether this process takes part. */
    public Participation participation() {
        return keeper.participation();
    }

    /** Adds an observer of {@link #participation}, {@link #isSuspended}, {@link #hasHandOverTimeout} and {@link #elections}. It runs on any thread after each change, and must not block. */
    public void observe(Runnable observer) {
        observers.add(observer);
    }

    /** Goes on with resumed shards, and waits for the application to ask. Call once, after {@link Election#resume}. */
    public synchronized void start() {
        forEachElection((election, _) -> {
            election.beginOnlyIf(keeper::mayBegin);
            election.afterEachRelease(keeper::onHoldings);
            election.observe(event -> {
                if (event instanceof ElectionEvent.Acquired || event instanceof ElectionEvent.HandingOver) {
                    keeper.onHoldings();
                }
            });
        });
        keeper.start();
        elections.forEach(Election::start);
        isStarted = true;
    }

    /**
     * The application has asked for its shards. This process takes part for ten seconds from now, or for one lease if that
     * is longer.
     *
     * @param more false if it keeps its shards and wants no more, until it asks again
     * @return whether this question begins its {@link #participation}
     */
    public boolean asked(boolean more) {
        return keeper.change((presence, now) -> presence.asked(now, more, settings.leaseDuration()));
    }

    /** The application follows its shards. This process takes part until the result is run, which counts as a question. */
    public Runnable follow() {
        keeper.change((presence, _) -> presence.follow());
        AtomicBoolean follows = new AtomicBoolean(true);
        return () -> {
            if (follows.getAndSet(false)) {
                keeper.change(Presence::unfollow);
            }
        };
    }

    /**
     * Leaves the roster, and hands all shards over. Each stays until its last promise has run out, or until the application
     * {@linkplain Election#resign resigns} it.
     *
     * @param standDown how long at least questions do not join again; one second if absent
     */
    public void handOver(Optional<Duration> standDown) {
        keeper.change((presence, now) -> presence.resign(now, standDown.orElse(QueuePlace.STAND_DOWN)));
    }

    /** This process ends soon, so it takes no more shards. */
    public void takeNoMore() {
        keeper.change((presence, _) -> presence.end());
    }

    /**
     * Changes the lease duration and the lock delay of later acquisitions.
     *
     * @throws IllegalArgumentException as {@link Election#change}
     */
    public synchronized void change(Lock terms) {
        redlock.check(terms);
        IntStream.range(0, elections.size())
                .forEach(shard -> elections.get(shard).change(terms.shard(shard)));
        settings = terms;
    }

    /**
     * Leaves the roster for good, and names the standby of each shard. Call it before you stop or close an election.
     *
     * @return completes when no shard is held, and the roster says so or does not answer. Never before {@link #start}
     */
    public CompletableFuture<Void> stop() {
        keeper.change((presence, _) -> presence.stop());
        return keeper.gone().copy();
    }

    /** Stops, and releases all shards at once, because the application has stopped. Blocks for two seconds at most. */
    @Override
    public void close() {
        CompletableFuture<Void> gone = stop();
        elections.forEach(Election::end);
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
