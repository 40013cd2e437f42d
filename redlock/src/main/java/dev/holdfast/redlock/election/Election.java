package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Acquisition.NodeFault;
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
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Campaigns for one lock until it is stopped. After a loss it campaigns again. Thread-safe.
 *
 * <ol>
 *   <li>Campaign: wait in the lock's queue. Let those of a better {@link Standing} go first. Only watch the lock while a
 *       {@link Condition} is not met.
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

    /** How long a process does not campaign after it gave up the lock, unless the caller sets another time. */
    private static final Duration STAND_DOWN = Duration.ofSeconds(1);

    /**
     * How long a release waits for listeners and for nodes. Applications that follow the events must learn of the loss
     * before another holder begins, even if this process gets very little CPU. But a listener that hangs must not keep
     * the lock.
     */
    static final Duration RELEASE_PATIENCE = Duration.ofSeconds(2);

    /** No answer promises more than this, so a hand-over takes no longer, even with long leases. */
    private static final Duration LONGEST_PROMISE = Duration.ofSeconds(10);

    private final Redlock redlock;
    private final String name;
    private final List<Function<ElectionEvent, CompletableFuture<?>>> listeners = new CopyOnWriteArrayList<>();
    private final Thread thread;

    /** Tasks from callers and from the engine. The election's thread runs one after the other. */
    private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

    private final AtomicBoolean runs = new AtomicBoolean();

    /** Absent unless the caller tries to resume a term. The election's thread waits for it before anything else. */
    private volatile @Nullable Comeback comeback;

    // Written by the election's thread only, apart from stopping and a resumed term.
    private volatile Set<Condition> unmet = Set.of();
    private volatile @Nullable Term term;
    private volatile @Nullable Contender contender;
    private volatile Quorum votes = Quorum.UNKNOWN;
    private volatile boolean suspended;
    private volatile boolean stopping;
    private volatile boolean over;
    private volatile Lock lock;
    private volatile Standing standing = Standing.WORKS;
    private volatile CompletionStage<?> mayRelease = CompletableFuture.completedFuture(null);
    private volatile BooleanSupplier mayBegin = () -> true;
    private int preference;
    private boolean isWanted = true;
    private @Nullable Campaign campaign;
    private Duration standDown = Duration.ZERO;
    private Tick standDownSince;

    /** Whether enough nodes vote, as far as listeners know. */
    private enum Quorum {
        UNKNOWN,
        REACHED,
        MISSED
    }

    /**
     * An election that does not campaign yet.
     *
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    public Election(Redlock redlock, Lock lock) {
        redlock.check(lock);
        this.redlock = redlock;
        this.name = lock.name();
        this.lock = lock;
        this.standDownSince = redlock.now();
        this.thread = Thread.ofVirtual().name("election-" + lock.name()).unstarted(this::run);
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
     */
    public void addListener(Function<ElectionEvent, CompletableFuture<?>> listener) {
        listeners.add(listener);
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
     */
    public CompletableFuture<Boolean> resume() {
        for (SavedLeases.Entry entry : redlock.saved()) {
            Optional<Term.Note> note = entry.lock().equals(name) ? Term.Note.parse(entry.note()) : Optional.empty();
            if (note.isPresent()) {
                Comeback next = new Comeback(note.get());
                comeback = next;
                redlock.resume(lock, entry.slot(), next).start();
                return next.leads.copy();
            }
        }
        return CompletableFuture.completedFuture(false);
    }

    /** Begins to campaign, or goes on with a resumed term. Call once. */
    public void start() {
        redlock.observeNodes(status -> tasks.add(() -> checkQuorum(status)));
        tasks.add(() -> {
            if (term == null && campaign == null) {
                campaign();
            }
        });
        startThread();
    }

    private void startThread() {
        if (!runs.getAndSet(true)) {
            thread.start();
        }
    }

    /** The lock's name. */
    public String lock() {
        return name;
    }

    /** How many processes may lead at once. */
    public int holders() {
        return lock.holders();
    }

    /** This process's name, as others see it. */
    public String holder() {
        return redlock.holder();
    }

    /** This process's clocks for elapsed time. */
    public Tick now() {
        return redlock.now();
    }

    /** The status of each node, in order. */
    public List<NodeStatus> nodes() {
        return redlock.nodeStatus();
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
        return leadership(Lease::validFor);
    }

    /**
     * The state at this instant, for an answer to the application. No other process takes over before the answer's
     * {@code validFor} has passed, unless the application {@link #resign resigns} or this election is
     * {@link #close closed}.
     */
    public Leadership promise() {
        return leadership(lease -> lease.promise(LONGEST_PROMISE));
    }

    /** Like {@link #promise()}, with another bound. A hand-over may then take that long. */
    public Leadership promise(Duration atMost) {
        return leadership(lease -> lease.promise(atMost));
    }

    private Leadership leadership(Function<Lease, Duration> validity) {
        Term now = term;
        if (now != null) {
            Duration validFor = validity.apply(now.lease);
            if (validFor.isPositive()) {
                return new Leadership.Leading(
                        now.lease.fencingToken(), now.lease.slot(), validFor, now.since, !now.lease.isPromising());
            }
        }
        if (stopping) {
            return new Leadership.Stopping();
        }
        Contender campaigning = contender;
        Optional<Holder> holder = campaigning == null ? Optional.empty() : campaigning.holder();
        if (voting(nodes()) < quorum()) {
            return votes == Quorum.UNKNOWN ? new Leadership.Starting() : new Leadership.NoQuorum(holder);
        }
        return new Leadership.Following(holder);
    }

    /**
     * Releases the lock at once, because the application has stopped its work under this token.
     *
     * @param standDown how long this process does not campaign; one second if absent
     * @return whether this process led under that token; completes when the lock is released
     */
    public CompletableFuture<Boolean> resign(long fencingToken, Optional<Duration> standDown) {
        return ask(led -> {
            if (led == null || led.lease.fencingToken() != fencingToken) {
                return false;
            }
            led.leave(Reason.RESIGNED, "", standDown.orElse(STAND_DOWN));
            release(led);
            return true;
        });
    }

    /**
     * Hands the lock over. This process keeps leading until its last promise has run out, which takes ten seconds at
     * most. It promises no later moment than before.
     *
     * @param standDown how long this process does not campaign afterwards; one second if absent
     * @return whether this process leads; completes when the hand-over has begun
     */
    public CompletableFuture<Boolean> handOver(Optional<Duration> standDown) {
        return ask(led -> {
            handOver(led, Reason.RESIGNED, "", standDown.orElse(STAND_DOWN));
            return led != null;
        });
    }

    /**
     * Hands the lock over to one process, if this process leads with this token. Another process may take the lock if
     * the successor does not wait for it, or does not take it within 300 ms. Across clusters, it has a second.
     */
    public void handOver(long token, String successor) {
        ask(led -> {
            boolean leads = led != null && led.lease.fencingToken() == token;
            if (leads) {
                handOver(led, Reason.HANDED_OVER, successor, STAND_DOWN);
            }
            return leads;
        });
    }

    /** Reads the holder from all nodes, once. See {@link Redlock#inspect}. */
    public CompletableFuture<Redlock.Inspection> inspect() {
        return redlock.inspect(lock, 0);
    }

    /** See {@link Contender#isTakeable}. False while this process leads. */
    public boolean isTakeable() {
        Contender campaigning = contender;
        return term == null && campaigning != null && campaigning.isTakeable();
    }

    /** See {@link Redlock#cluster}. */
    public Optional<String> cluster() {
        return redlock.cluster();
    }

    /** Runs a question about the present term on the election's thread. False if that thread does not run. */
    private CompletableFuture<Boolean> ask(Function<@Nullable Term, Boolean> question) {
        CompletableFuture<Boolean> answer = new CompletableFuture<>();
        tasks.add(() -> answer.complete(question.apply(term)));
        if (over || !thread.isAlive()) {
            answer.complete(false);
        }
        return answer;
    }

    /**
     * Sets whether a condition is met. At first, all conditions are met. While one is not met, this process does not
     * campaign, and hands the lock over if it leads.
     */
    public void allow(Condition condition, boolean met) {
        tasks.add(() -> {
            boolean campaigned = mayCampaign();
            Set<Condition> now = EnumSet.noneOf(Condition.class);
            now.addAll(unmet);
            if (met) {
                now.remove(condition);
            } else {
                now.add(condition);
            }
            unmet = Set.copyOf(now);
            if (!met) {
                handOver(
                        term,
                        condition == Condition.IN_ORDER ? Reason.OUT_OF_ORDER : Reason.UNHEALTHY,
                        "",
                        Duration.ZERO);
            }
            if (campaign != null && mayCampaign() != campaigned) {
                campaign();
            }
        });
    }

    /**
     * Stops campaigning, or campaigns again at once. Unlike a {@link Condition}, this does not end a term. Observers
     * receive {@link ElectionEvent.HolderChanged} if this process waited for the lock.
     */
    public void suspend(boolean isSuspended) {
        tasks.add(() -> {
            Contender contending = contender;
            if (suspended != isSuspended) {
                suspended = isSuspended;
                if (campaign != null && contending != null) {
                    Optional<Holder> holder = contending.holder();
                    campaign();
                    notifyListeners(new ElectionEvent.HolderChanged(holder));
                }
            }
        });
    }

    /** Calls of {@link #suspend} that the election has not processed yet do not count. */
    public boolean isSuspended() {
        return suspended;
    }

    private boolean mayCampaign() {
        return mayLead() && !suspended;
    }

    /** Sets this process's standing among the candidates. At first it is {@link Standing#WORKS}. */
    public void stand(Standing now) {
        tasks.add(() -> {
            Contender contending = contender;
            if (standing != now && contending != null && mayCampaign()) {
                contending.stand(now, preference);
            }
            standing = now;
        });
    }

    /** Sets this process's preference among the candidates of its {@link Standing}, from 0 for the best, as at first. */
    public void prefer(int rank) {
        tasks.add(() -> {
            Contender contending = contender;
            if (preference != rank && contending != null && mayCampaign()) {
                contending.stand(standing, rank);
            }
            preference = rank;
        });
    }

    /** For a shard: releases a new lease, before any listener learns of it, unless the test passes at that moment. */
    void beginOnlyIf(BooleanSupplier test) {
        mayBegin = test;
    }

    /** For a shard: campaigns again after {@link #giveUp}. */
    void want() {
        tasks.add(() -> {
            boolean begins = !isWanted && term == null;
            isWanted = true;
            if (begins) {
                campaign();
            }
        });
    }

    /** For a shard: hands over if this process leads, and then neither campaigns nor watches the lock. */
    void giveUp(Reason reason, String successor) {
        tasks.add(() -> {
            isWanted = false;
            Term led = term;
            if (led == null) {
                campaign();
            } else {
                led.lease.reserveAtLeast(ShardLock.RESERVATION);
                handOver(led, reason, successor, Duration.ZERO);
            }
        });
    }

    /** The standing. Calls of {@link #stand} that the election has not processed yet do not count. */
    public Standing standing() {
        return standing;
    }

    /** Hands over if this process leads, and a candidate of a better standing waits now. */
    public void giveWay() {
        tasks.add(() -> {
            Term led = term;
            Standing own = standing;
            if (led != null && led.reason().isEmpty() && own != Standing.WORKS) {
                redlock.isBetterWaiting(lock, led.lease.slot(), own)
                        .thenAccept(isWaiting -> tasks.add(() -> {
                            if (isWaiting && term == led && standing == own) {
                                handOver(led, Reason.UNHEALTHY, "", Duration.ZERO);
                            }
                        }));
            }
        });
    }

    /** Whether this process leads, and a candidate waits whose standing is better than the given one. */
    public CompletableFuture<Boolean> isBetterWaiting(Standing than) {
        Term led = term;
        return led == null
                ? CompletableFuture.completedFuture(false)
                : redlock.isBetterWaiting(lock, led.lease.slot(), than);
    }

    /** Whether all conditions are met. Calls of {@link #allow} that the election has not processed yet do not count. */
    public boolean mayLead() {
        return unmet.isEmpty();
    }

    /** The conditions that are not met. */
    public Set<Condition> unmet() {
        return unmet;
    }

    /**
     * Changes the lock's settings. A held lease keeps its length, and gets the new {@code maxHold}. The next campaign
     * uses all new settings. If the lock has fewer holders now, the holders of the removed slots hand over.
     *
     * @throws IllegalArgumentException if the name differs, or the lease duration does not fit the node set. Then
     *     nothing changes
     */
    public void change(Lock terms) {
        if (!terms.name().equals(name)) {
            throw new IllegalArgumentException("this is lock " + name + ", not " + terms.name());
        }
        redlock.check(terms);
        tasks.add(() -> {
            lock = terms;
            Term led = term;
            if (led != null) {
                led.lease.limit(terms.maxHold());
                if (led.lease.slot() >= terms.holders()) {
                    handOver(led, Reason.FEWER_HOLDERS, "", Duration.ZERO);
                }
            } else if (campaign != null) {
                campaign();
            }
        });
    }

    /** Stops campaigning. If this process leads, it hands over, and leads until its last promise has run out. */
    public void stop() {
        stopping = true;
        tasks.add(() -> handOver(term, Reason.STOPPED, "", Duration.ZERO));
    }

    /** Like {@link #stop()}, but also keeps the lock until the application has ended, or until {@link #close}. */
    public void stop(CompletionStage<?> applicationEnded) {
        mayRelease = applicationEnded;
        stop();
    }

    /** Stops, and releases the lock at once, because the application has stopped. Blocks for two seconds at most. */
    @Override
    public void close() {
        end();
        await(RELEASE_PATIENCE);
    }

    /** Like {@link #close}, but does not wait. */
    void end() {
        stopping = true;
        tasks.add(() -> {
            Term led = term;
            if (led != null) {
                led.leave(Reason.STOPPED, "", Duration.ZERO);
                release(led);
            }
        });
    }

    /** Blocks after {@link #stop} until this process neither leads nor campaigns, for {@code patience} at most. */
    public void await(Duration patience) {
        if (stopping && comeback != null) {
            startThread(); // Otherwise the engine would renew a resumed lease forever.
        }
        if (thread.getState() == Thread.State.NEW) {
            return;
        }
        try {
            thread.join(patience);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    // Everything below runs on the election's thread.

    private boolean isOwnThread() {
        return Thread.currentThread().equals(thread);
    }

    private void run() {
        try {
            goOnAfterRestart();
            while (!stopping || term != null) {
                tasks.take().run();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            // This also runs after an observer threw. Otherwise the engine would renew the lease forever, and no other
            // process could acquire the lock.
            stopping = true;
            over = true;
            Term led = term;
            term = null;
            if (led != null) {
                led.lease.release("", Departure.VANISHED);
            }
            withdraw();
            tasks.forEach(Runnable::run); // Their callers wait for answers.
        }
    }

    private void goOnAfterRestart() {
        Comeback tried = comeback;
        Term led = tried != null && tried.leads.join() ? term : null;
        if (led != null) {
            notifyListeners(new ElectionEvent.Acquired(led.lease.fencingToken()));
            led.reason().ifPresent(reason -> releaseAfterPromises(led, reason));
            if (led.lease.slot() >= lock.holders()) {
                handOver(led, Reason.FEWER_HOLDERS, "", Duration.ZERO);
            }
        }
    }

    /** Contends for the lock, or only watches it while a condition is not met. */
    private void campaign() {
        assert isOwnThread();
        withdraw();
        if (stopping) {
            return;
        }
        if (!isWanted) {
            contender = null;
            return;
        }
        Campaign next = new Campaign();
        Contender contending = redlock.contend(lock, Contender.FOREVER, next);
        campaign = next;
        contender = contending;
        // One that only watches must not look like a better candidate to others.
        contending.stand(mayCampaign() ? standing : Standing.LEAVING, preference);
        Duration left = standDown.minusNanos(redlock.now().leastSince(standDownSince));
        contending.start(mayCampaign() ? left : Contender.FOREVER);
    }

    private void withdraw() {
        assert isOwnThread();
        Contender contending = contender;
        campaign = null;
        if (contending != null) {
            contending.withdraw();
        }
    }

    private void lead(Campaign by, Lease lease) {
        assert isOwnThread();
        if (by != campaign) {
            return; // It has withdrawn, and the engine releases the lease.
        }
        if (!mayBegin.getAsBoolean()) {
            standDown(ShardLock.AFTER_REFUSAL);
            return;
        }
        term = Term.begin(lease, redlock.wallTime());
        campaign = null;
        contender = null;
        notifyListeners(new ElectionEvent.Acquired(lease.fencingToken()));
    }

    private void onLease(Lease lease, LeaseEvent event) {
        assert isOwnThread();
        Term led = term;
        if (led == null || led.lease != lease) {
            return;
        }
        long token = lease.fencingToken();
        switch (event) {
            case LeaseEvent.AtRisk risk -> notifyListeners(new ElectionEvent.AtRisk(token, risk.validFor()));
            case LeaseEvent.Recovered safe -> notifyListeners(new ElectionEvent.Recovered(token, safe.validFor()));
            case LeaseEvent.Overdue _ -> handOver(led, Reason.MAX_HOLD, "", STAND_DOWN);
            case LeaseEvent.Ended _ -> {
                stopLeading(led, Reason.LOST);
                standDown(led.standDown());
            }
        }
    }

    /** Begins a hand-over, or adds a reason. The release follows when the last promise has run out. */
    private void handOver(@Nullable Term led, Reason reason, String successor, Duration standDownFor) {
        assert isOwnThread();
        if (led != null && led.leave(reason, successor, standDownFor)) {
            releaseAfterPromises(led, reason);
        }
    }

    private void releaseAfterPromises(Term led, Reason reason) {
        assert isOwnThread();
        led.lease.stopPromising().thenCompose(_ -> mayRelease).thenRun(() -> tasks.add(() -> release(led)));
        notifyListeners(new ElectionEvent.HandingOver(led.lease.fencingToken(), reason, led.lease.promise()));
    }

    private void release(Term led) {
        assert isOwnThread();
        if (led != term || led.reason().isEmpty()) {
            return; // It was lost or released meanwhile.
        }
        stopLeading(led, led.reason().get());
        led.lease
                .release(led.successor(), led.departure())
                .orTimeout(RELEASE_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                .handle((_, _) -> true)
                .join();
        standDown(led.standDown());
    }

    /** Comes before the release. When it returns, listeners have ended their work as leader, or their time is over. */
    private void stopLeading(Term led, Reason reason) {
        assert isOwnThread();
        led.lease.stopSaving(); // A term that has ended for the application never comes back.
        term = null;
        notifyListeners(new ElectionEvent.Lost(led.lease.fencingToken(), reason));
    }

    private void standDown(Duration duration) {
        assert isOwnThread();
        standDown = duration;
        standDownSince = redlock.now();
        campaign();
    }

    private void checkQuorum(List<NodeStatus> status) {
        assert isOwnThread();
        int voting = voting(status);
        if (voting >= quorum()) {
            boolean regained = votes == Quorum.MISSED;
            votes = Quorum.REACHED;
            if (regained) {
                notifyListeners(new ElectionEvent.QuorumRegained());
            }
        } else if (votes == Quorum.REACHED) {
            List<NodeFault> faults = status.stream()
                    .filter(node -> node.state() != NodeStatus.State.VOTING)
                    .map(node -> new NodeFault(node.address(), node.reason()))
                    .toList();
            missQuorum(new Acquisition.NoQuorum(voting, quorum(), faults));
        }
    }

    private void missQuorum(Acquisition.NoQuorum refusal) {
        assert isOwnThread();
        votes = Quorum.MISSED;
        notifyListeners(new ElectionEvent.NoQuorum(refusal));
    }

    private static int voting(List<NodeStatus> status) {
        return (int) status.stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
    }

    private void notifyListeners(ElectionEvent event) {
        if (over) {
            return;
        }
        CompletableFuture<?>[] notified =
                listeners.stream().map(listener -> listener.apply(event)).toArray(CompletableFuture[]::new);
        if (event instanceof ElectionEvent.Lost) {
            CompletableFuture.allOf(notified)
                    .orTimeout(RELEASE_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                    .handle((_, _) -> true)
                    .join();
        }
    }

    /** Resumes the term of an earlier process. */
    private final class Comeback implements Contender.Listener {
        private final Term.Note note;
        private final CompletableFuture<Boolean> leads = new CompletableFuture<>();
        private @Nullable Lease won;

        Comeback(Term.Note note) {
            this.note = note;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(var lease)) {
                won = lease;
                Term led = Term.resume(lease, note);
                if (note.reason().isPresent()) {
                    lease.stopPromising(); // The process may have died before it got that far.
                }
                term = led;
            }
            leads.complete(won != null);
        }

        @Override
        public void onLease(LeaseEvent event) {
            Lease lease = won;
            if (lease != null) {
                tasks.add(() -> Election.this.onLease(lease, event));
            }
        }
    }

    /** One campaign for the lock. Passes the engine's events to the election's thread. */
    private final class Campaign implements Contender.Listener {
        private @Nullable Lease won;

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(var lease)) {
                won = lease;
                tasks.add(() -> lead(this, lease));
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            Lease lease = won;
            if (lease != null) {
                tasks.add(() -> Election.this.onLease(lease, event));
            }
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            if (refusal instanceof Acquisition.NoQuorum none) {
                tasks.add(() -> {
                    if (votes == Quorum.UNKNOWN) {
                        missQuorum(none);
                    }
                });
            }
        }

        @Override
        public void onHolder(Optional<Holder> holder) {
            tasks.add(() -> notifyListeners(new ElectionEvent.HolderChanged(holder)));
        }
    }
}
