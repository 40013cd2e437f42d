package dev.holdfast.redlock;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender.Listener;
import dev.holdfast.redlock.Lease.Departure;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Contends for one slot of a lock until it acquires the slot, has waited long enough, or withdraws. Thread-safe.
 *
 * <p>The first attempt starts at once, so a free lock costs one round trip. If it is refused, the contender joins the
 * lock's queue. It subscribes to the lock's changes on every node, and tries again as soon as it can acquire a quorum
 * of nodes, and it is its turn in the {@link WaitQueue}.
 */
final class SlotContender {

    private static final int MOST_SPLITS = 5;

    /** How often an uncertain refusal is retried, and the first pause in nanoseconds, which then doubles. */
    private static final int MOST_RETRIES = 5;

    private static final long FIRST_RETRY = Duration.ofMillis(50).toNanos();

    private final Contenders contenders;
    private final Engine engine;
    private final Claims claims;
    private final Lock lock;
    private final int slot;
    private final String name;
    private final LeaseTiming timing;
    private final Listener listener;
    private final Serial notices;
    private final Executor callbacks;
    private final Tick startedAt;
    private final Runnable end = this::end;
    private volatile Optional<Holder> holder = Optional.empty();

    // Only tasks of the engine use these fields.
    private final WaitPolicy policy;
    private final boolean isStandby;
    private final long arrivedAt;
    private final WaitQueue queue;
    private RecordWatch watch;
    private State state = State.NEW;
    private long wait;
    private @Nullable Lease lease;
    private Acquisition lastRefusal = new Acquisition.Cancelled();
    private Environment.@Nullable Timer next;
    private Environment.@Nullable Timer waitEnd;
    private volatile @Nullable Tick takeableSince;
    private Tick backOffSince;
    private long backOff;
    private boolean standingDown;
    private int splits;
    private int retries;

    /** Whether another process held the lock, and since when a quorum of nodes is free. The two measure hand-overs. */
    private boolean sawHolder;

    private @Nullable Tick freeSince;

    private enum State {
        NEW,
        ATTEMPTING,
        WAITING,
        /** Acquired from a holder that vanished. The caller receives the lease after {@code lockDelay}. */
        DELAYING,
        ACQUIRED,
        OVER
    }

    /**
     * A contender that has not started.
     *
     * @param notices passes the events to the listener in order
     * @param callbacks runs the listener
     */
    SlotContender(
            Contenders contenders,
            Lock lock,
            int slot,
            Patience patience,
            Tick startedAt,
            Listener listener,
            Serial notices,
            Executor callbacks) {
        this.contenders = contenders;
        this.engine = contenders.engine;
        this.claims = contenders.claims;
        this.lock = lock;
        this.slot = slot;
        this.name = lock.nameOf(slot);
        this.timing = LeaseTiming.of(lock.leaseDuration(), engine.environment.drift());
        this.listener = listener;
        this.callbacks = callbacks;
        this.notices = notices;
        this.policy = WaitPolicy.of(patience, engine.environment, timing, startedAt);
        this.isStandby = patience instanceof Patience.Forever;
        this.wait = patience.longest();
        this.arrivedAt = engine.environment.wallMicros();
        String waiterId = switch (patience) {
            case Patience.Once _ -> "";
            case Patience.For _, Patience.Forever _ -> claims.newWaiterId(arrivedAt);
            case Patience.WhileVanished _ -> claims.newLastWaiterId();
        };
        this.watch = new RecordWatch(engine.rules, engine.nodes());
        this.startedAt = startedAt;
        this.backOffSince = startedAt;
        this.queue = new WaitQueue(contenders, lock, name, timing, waiterId, patience, this::onObserved);
    }

    /** See {@link Contender#start(Duration)}. */
    void start(Duration standDown) {
        long nanos = NANOSECONDS.convert(standDown);
        engine.run(() -> begin(nanos));
    }

    /** See {@link Contender#stand}. */
    void stand(Standing standing, int preference, boolean isAsking) {
        engine.run(() -> {
            if (wait > 0 && policy.usesPriority()) {
                long place = standing.place(arrivedAt, preference);
                queue.move(
                        isAsking ? claims.newAskingWaiterId(place) : claims.newWaiterId(place), standing, preference);
            }
        });
    }

    /** Stops contending. A lease that was acquired is released. */
    void withdraw() {
        engine.run(() -> {
            if (state == State.ACQUIRED && lease != null) {
                lease.release();
            } else {
                finish(new Acquisition.Cancelled());
            }
        });
    }

    /** See {@link Contender#isTakeable}. */
    boolean isTakeable() {
        return takeableSince != null;
    }

    /** The lock's holder, as a quorum of nodes showed it last. */
    Optional<Holder> holder() {
        return queue.holderOr(holder);
    }

    // Everything below runs in tasks of the engine.

    /** Stops contending, because the engine is closed. A lease that was acquired is lost. */
    private void end() {
        if (state == State.ACQUIRED && lease != null) {
            lease.lose();
        } else {
            finish(new Acquisition.Cancelled());
        }
    }

    private void begin(long standDown) {
        if (state != State.NEW) {
            return; // The caller has already withdrawn.
        }
        if (!contenders.register(end)) {
            finish(new Acquisition.Cancelled());
            return;
        }
        watch = contenders.earlierWatch(name, watch);
        if (wait > 0 && wait < Long.MAX_VALUE) {
            waitEnd = engine.after(wait, this::onWaitedLongEnough);
        }
        if (standDown > 0 && wait > 0) {
            backOffSince = engine.now();
            backOff = standDown;
            standingDown = true;
            waitOn();
        } else if (queue.staysBehind()) {
            waitOn(); // Looks first who else waits.
            engine.after(timing.operationTimeout(), this::attemptIfUnanswered);
        } else {
            attempt();
        }
    }

    /** Too few nodes may have answered the first look. Only an attempt tells the listener why. */
    private void attemptIfUnanswered() {
        if (state == State.WAITING
                && watch.untilTakeable(queue.waiterId(), startedAt, engine.now()) == Long.MAX_VALUE) {
            attempt();
        }
    }

    private void attempt() {
        state = State.ATTEMPTING;
        takeableSince = null;
        standingDown = false;
        cancelNext();
        Runnable submit = () -> contenders.attempts.submit(queue.isJoined(), this::startAttempt);
        if (isStandby) {
            contenders.attemptsOfStandbys.submit(submit);
        } else {
            submit.run();
        }
    }

    private boolean startAttempt() {
        if (state == State.OVER || !claims.mayAcquire()) {
            finish(new Acquisition.Cancelled());
            return false;
        }
        Claim claim = new Claim(engine, claims, lock, slot, timing);
        String waiter = queue.isJoined() ? queue.waiterId() : "";
        new Attempt(contenders, claim, watch, startedAt, waiter, this::onAcquired, this::onRefused).start();
        return true;
    }

    private void onAcquired(Lease acquired, boolean dirty) {
        if (state == State.OVER) {
            acquired.release("", Departure.UNREPORTED);
            return;
        }
        lease = acquired;
        acquired.keep(event -> onLease(acquired, event));
        if (dirty && lock.lockDelay().isPositive()) {
            state = State.DELAYING;
            engine.after(NANOSECONDS.convert(lock.lockDelay()), () -> onDelayOver(acquired));
            return;
        }
        if (!dirty && freeSince != null) {
            long took = engine.now().mostSince(freeSince);
            engine.outside(() -> contenders.observer.handedOver(lock.name(), took));
        }
        report(acquired);
    }

    private void onDelayOver(Lease acquired) {
        if (state == State.DELAYING && lease == acquired && acquired.isHeld()) {
            report(acquired);
        }
    }

    private void report(Lease acquired) {
        acquired.report();
        finish(new Acquisition.Acquired(acquired));
    }

    private void onLease(Lease of, LeaseEvent event) {
        boolean isOver = event instanceof LeaseEvent.Ended;
        if (state == State.ACQUIRED) {
            callListener(() -> listener.onLease(event));
            if (isOver) {
                contenders.unregister(end);
            }
        } else if (state == State.DELAYING && isOver && lease == of) {
            lease = null;
            lastRefusal = new Acquisition.NoQuorum(0, engine.quorum, List.of());
            waitOn();
        }
    }

    private void onRefused(Acquisition why, long roundTrip) {
        if (state == State.OVER) {
            return;
        }
        lastRefusal = why;
        // If the nodes voted in vain, the lock still looks free, and the next attempt would follow at once.
        boolean looksFree = watch.untilTakeable(queue.waiterId(), startedAt, engine.now()) == 0;
        if (why instanceof Acquisition.Contended || (why instanceof Acquisition.NoQuorum && looksFree)) {
            backOff(roundTrip);
        } else {
            splits = 0;
        }
        if (why instanceof Acquisition.HeldByAnother) {
            noteHolder();
        }
        if (policy.isFinalRefusal(why, watch)) {
            finish(why);
            return;
        }
        callListener(() -> listener.onRefusal(why));
        waitOn();
    }

    private void waitOn() {
        Tick now = engine.now();
        if (wait == Long.MAX_VALUE) {
            policy.computeTimeoutNanos(lastRefusal, watch, queue.waiterId(), now)
                    .ifPresent(nanos -> setTimeout(now, nanos));
        }
        if (now.mostSince(startedAt) >= wait) {
            giveUp(lastRefusal);
            return;
        }
        state = State.WAITING;
        RecordWatch shared = queue.enter(watch, startedAt);
        if (policy.usesSharedWatch()) {
            watch = shared;
        }
        evaluate();
    }

    /** Makes the wait time out {@code nanos} after {@code now}. With 0, the contender does not wait at all. */
    private void setTimeout(Tick now, long nanos) {
        if (nanos == 0) {
            wait = 0;
        } else {
            wait = now.mostSince(startedAt) + nanos;
            waitEnd = engine.after(nanos, this::onWaitedLongEnough);
        }
    }

    /** Tries to acquire the lock, or sets the time of the next evaluation. */
    private void evaluate() {
        if (state != State.WAITING) {
            return;
        }
        cancelNext();
        Tick now = engine.now();
        long until = watch.untilTakeable(queue.waiterId(), startedAt, now);
        if (until > 0 && policy.shouldStopWhileUnavailable(watch)) {
            giveUp(Attempt.refusal(engine, watch, startedAt, Duration.ofNanos(until))
                    .orElse(lastRefusal));
            return;
        }
        if (until == 0 && policy.shouldStopWhenAvailable(watch)) {
            finish(lastRefusal);
            return;
        }
        if (!queue.isJoined()) {
            return; // The answers to its first poll follow when it reaches the front of its line.
        }
        if (until > 0) {
            takeableSince = null;
            if (holder.isPresent()) {
                noteHolder();
            }
            if (until < Long.MAX_VALUE) {
                next = engine.after(until, this::evaluate);
            }
            return;
        }
        if (queue.onlyPolls() && !watch.isReservedFor(queue.waiterId())) {
            takeableSince = null;
            return; // It polls again when it has subscribed.
        }
        if (takeableSince == null) {
            queue.onTakeable();
        }
        Tick since = takeableSince == null ? now : takeableSince;
        takeableSince = since;
        long turn = (watch.isReservedFor(queue.waiterId()) ? 0 : queue.untilTurn()) - now.leastSince(since);
        long stayBack = backOff - now.leastSince(backOffSince);
        if ((!standingDown || stayBack <= 0) && sawHolder && freeSince == null) {
            freeSince = now;
        }
        long delay = Math.max(Math.max(turn, stayBack), queue.untilPreferredWaitersReturn(now));
        if (delay > 0) {
            next = engine.after(delay, this::evaluate);
        } else {
            attempt();
        }
    }

    private void noteHolder() {
        sawHolder = true;
        freeSince = null;
    }

    /** After split or missing votes, contenders try again at different times. */
    private void backOff(long roundTrip) {
        splits = Math.min(splits + 1, MOST_SPLITS);
        long step = Math.max(roundTrip, WaitQueue.STEP / 4);
        double steps = 1 + engine.environment.random().nextDouble() * (1 << splits);
        backOffSince = engine.now();
        backOff = Math.min((long) (step * steps), timing.pollEvery());
    }

    private void onObserved(int node, Reply.Observed observed) {
        claims.releaseLeftover(node, lock, slot, observed.record());
        watch.saw(node, observed.record(), observed.number(), engine.now());
        Optional<Holder> now = watch.holder(startedAt);
        if (!now.equals(holder) && state != State.OVER && state != State.ACQUIRED) {
            holder = now;
            callListener(() -> listener.onHolder(now));
        }
        evaluate();
    }

    /** Ends the wait, but not during {@code lockDelay}. Otherwise the next holder would have to wait for it again. */
    private void onWaitedLongEnough() {
        if (state == State.WAITING) {
            Tick now = engine.now();
            Duration until = Duration.ofNanos(watch.untilTakeable(queue.waiterId(), startedAt, now));
            giveUp(
                    until.equals(Patience.FOREVER)
                            ? lastRefusal
                            : Attempt.refusal(engine, watch, startedAt, until).orElse(lastRefusal));
        }
    }

    /** Callers skip their work after a refusal. So if it may come from attempts that have all failed, this one tries again. */
    private void giveUp(Acquisition why) {
        if (retries < MOST_RETRIES && policy.retriesUncertainRefusals() && isUncertain(why)) {
            state = State.ATTEMPTING;
            cancelNext();
            double jitter = 1 + engine.environment.random().nextDouble();
            next = engine.after((long) (jitter * (FIRST_RETRY << retries++)), this::attempt);
        } else {
            finish(why);
        }
    }

    /** With one node down, two contenders can split the votes. After an outage, even a quorum can show a failed attempt. */
    private boolean isUncertain(Acquisition why) {
        return switch (why) {
            case Acquisition.Contended _ -> engine.failedLately() > 0;
            case Acquisition.HeldByAnother _ ->
                engine.nodes() - engine.failedLately() < engine.quorum && !watch.sawRenewal(startedAt);
            default -> false;
        };
    }

    private void cancelNext() {
        if (next != null) {
            next.cancel();
            next = null;
        }
    }

    private void finish(Acquisition acquisition) {
        if (state == State.OVER) {
            return;
        }
        boolean isAcquired = acquisition instanceof Acquisition.Acquired;
        boolean hasLooked = state != State.NEW;
        Lease delayed = state == State.DELAYING && !isAcquired ? lease : null;
        state = isAcquired ? State.ACQUIRED : State.OVER;
        cancelNext();
        if (waitEnd != null) { // Otherwise the timer would keep a finished contender in memory until the wait ends.
            waitEnd.cancel();
            waitEnd = null;
        }
        if (!isAcquired) {
            contenders.unregister(end);
            if (hasLooked) { // Otherwise an empty watch would replace what earlier contenders saw.
                contenders.remember(name, watch);
            }
        }
        if (delayed != null) {
            delayed.release("", Departure.UNREPORTED);
        }
        callListener(() -> listener.onResult(acquisition));
        queue.leave();
    }

    private void callListener(Runnable notice) {
        notices.add(notice);
        engine.outside(() -> callbacks.execute(notices::drain));
    }
}
