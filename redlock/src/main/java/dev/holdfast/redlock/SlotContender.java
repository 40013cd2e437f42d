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
 * Acquires one slot of a lock for one caller, by making {@link Attempt}s until one succeeds, the wait times out, or the
 * caller withdraws. Thread-safe.
 *
 * <p><b>Problem.</b> Many processes may wait for one lock. A release should wake about one of them, and a crashed
 * holder must be replaced although no Redis clock expires its lease. This class decides when to try. The attempt and
 * the Redis nodes decide who wins.
 *
 * <p><b>Steps.</b> The {@link State} goes from {@code NEW} through these steps:
 *
 * <ol>
 *   <li>{@code ATTEMPTING}. The first attempt normally starts at once, so a free lock costs one round trip. A contender
 *       with a lower priority or an initial backoff skips it, and waits first.
 *   <li>{@code WAITING}. After a refusal, the contender joins the lock's queue through its {@link WaitQueue}, whose
 *       polls and notifications update the {@link RecordWatch}. Each update calls {@link #evaluate}. The lock is
 *       available when a quorum of nodes shows a record that is free, reserved for this waiter, or unchanged for a
 *       whole lease. The next attempt follows after the longest of three delays: for the waiters ahead, for the
 *       backoff, and for preferred waiters to reconnect after an outage.
 *   <li>{@code DELAYING}. If the previous holder did not release the lock gracefully, the new lease is renewed but
 *       withheld from the caller for {@code lockDelay}. If it is lost meanwhile, the contender waits again.
 *   <li>{@code ACQUIRED} or {@code OVER}. The listener receives the result. After a timeout, a refusal that may stem
 *       only from other processes' failed attempts is first retried, at most five times.
 * </ol>
 *
 * <p><b>Modes.</b> The {@link WaitPolicy} supplies the rules that differ between an ordinary wait and the try-locks,
 * which wait only for a holder that seems to have crashed.
 *
 * <p><b>Invariants.</b> At most one attempt is undecided at a time, because an attempt starts only at the beginning,
 * from {@code WAITING}, or as the retry of a decided one. The listener receives exactly one result, from
 * {@link #finish}. A lease that the caller will never receive is released, even if it is acquired after a withdrawal.
 *
 * <p><b>Threading.</b> The non-private methods only submit an engine task or read volatile fields. All state changes
 * run in engine tasks, one at a time. The listener runs outside of them, in order, on the callback executor.
 *
 * <p><b>Not guaranteed.</b> The order of waiters is best effort. The result may come after the timeout, because an
 * attempt in flight, the retries and {@code lockDelay} are not cut short.
 */
final class SlotContender {

    /** Caps the exponent of the randomized backoff after consecutive split votes. */
    private static final int MOST_SPLITS = 5;

    /** How often a refusal that may be spurious is retried after the timeout. See {@link #isUncertain}. */
    private static final int MOST_RETRIES = 5;

    /** The delay before the first retry of an uncertain refusal, without jitter. It doubles with each retry. */
    private static final long FIRST_RETRY = Duration.ofMillis(50).toNanos();

    private final Contenders contenders;
    private final Engine engine;
    private final Claims claims;
    private final Lock lock;
    private final int slot;
    private final String name;
    private final LeaseTiming timing;
    private final Listener listener;

    /** Delivers events to the listener in order. */
    private final Serial notices;
    private final Executor callbacks;
    private final Tick startedAt;

    /** Runs when the engine closes. It is a field so that the same instance can be unregistered. */
    private final Runnable end = this::end;
    private volatile Optional<Holder> holder = Optional.empty();

    // Only engine tasks write the fields below.
    private final WaitPolicy policy;

    /** Whether the contender waits without a timeout. Its attempts are then throttled during congestion. */
    private final boolean isStandby;
    private final long arrivedAt;
    private final WaitQueue queue;
    private RecordWatch watch;
    private State state = State.NEW;

    /** The timeout, counted from {@link #startedAt}. It is 0 for no wait, and {@code Long.MAX_VALUE} for no timeout. */
    private long wait;
    private @Nullable Lease lease;
    private Acquisition lastRefusal = new Acquisition.Cancelled();

    /** The timer of the next evaluation or retry. */
    private Environment.@Nullable Timer next;
    private Environment.@Nullable Timer waitEnd;

    /** Since when the waiting contender could acquire a quorum of nodes; null while it cannot. */
    private volatile @Nullable Tick takeableSince;
    private Tick backOffSince;
    private long backOff;

    /** Whether the current backoff is the initial one that the caller passed to {@link #start}. */
    private boolean standingDown;
    private int splits;
    private int retries;

    /**
     * Whether an attempt was refused because of another holder, or a holder was seen. Used only for the hand-over
     * metric.
     */
    private boolean sawHolder;

    /** When the lock became available after its last holder, which is where the hand-over metric starts. */
    private @Nullable Tick freeSince;

    private enum State {
        NEW,
        ATTEMPTING,
        WAITING,
        /**
         * The previous holder did not release the lock gracefully. The caller receives the lease after
         * {@code lockDelay}.
         */
        DELAYING,
        ACQUIRED,
        OVER
    }

    /**
     * Creates a contender, which does nothing until {@link #start}.
     *
     * @param notices delivers events to the listener in order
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

    /** Starts contending after this initial backoff. See {@link Contender#start(Duration)}. */
    void start(Duration standDown) {
        long nanos = NANOSECONDS.convert(standDown);
        engine.run(() -> begin(nanos));
    }

    /** Moves the waiter to the queue position of this priority and preference. See {@link Contender#stand}. */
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

    /** Whether the waiting contender could acquire the slot now. See {@link Contender#isTakeable}. */
    boolean isTakeable() {
        return takeableSince != null;
    }

    /** The slot's holder, as last reported by a quorum of nodes. */
    Optional<Holder> holder() {
        return queue.holderOr(holder);
    }

    // The methods below run in engine tasks.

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
            waitOn(); // Polls the queue first, so that waiters with a higher priority go first.
            engine.after(timing.operationTimeout(), this::attemptIfUnanswered);
        } else {
            attempt();
        }
    }

    /**
     * Makes an attempt if too few nodes have responded to the first poll, because only an attempt reports the cause to
     * the listener.
     */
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

    /** Starts an attempt once {@link AttemptLimit} admits it. Returns false if the contender was cancelled instead. */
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
        // If a quorum voted but the attempt still failed, the lock looks free. Without a backoff, the next attempt
        // would follow at once.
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

    /** Enters the {@code WAITING} state and joins the queue, or gives up if the timeout has passed. */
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

    /** Decides whether a waiting contender makes an attempt now, stops, or schedules another evaluation. */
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
            return; // Its first poll, at the front of the local queue, triggers the next evaluation.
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
            return; // The observation may be stale. The waiter polls again when it resubscribes.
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

    /**
     * Sets a randomized exponential backoff after split or missing votes, so that contenders retry at different times.
     */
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

    /**
     * Handles the timeout of a waiting contender. A contender in {@code lockDelay} continues, because otherwise the
     * next holder would have to wait for that delay again.
     */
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

    /**
     * Finishes with this refusal, or schedules a retry if the refusal may be spurious. Callers skip their work after a
     * refusal, so if all of them were refused because of failed attempts, nobody would do the work.
     */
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

    /**
     * Whether the refusal may be caused by failed attempts instead of a real holder. With one node down, two contenders
     * can split the votes. After an outage, even a quorum can still show a failed attempt.
     */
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
        if (waitEnd != null) { // Cancel the timer, or it would keep a finished contender in memory until the timeout.
            waitEnd.cancel();
            waitEnd = null;
        }
        if (!isAcquired) {
            contenders.unregister(end);
            // A contender that never started must not replace cached observations with its empty watch.
            if (hasLooked) {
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
