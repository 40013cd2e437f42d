package dev.holdfast.redlock.internal.acquire;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Contender.Listener;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.Claim;
import dev.holdfast.redlock.internal.lease.ClaimRegistry;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.SerialExecutor;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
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
 *   <li>{@code WAITING}. After a refusal, the contender joins the lock's queue through its {@link QueuedWaiter}, whose
 *       polls and notifications update the {@link RecordWatch}. Each update calls {@link #evaluateNextAttempt}. The lock is
 *       available when a quorum of nodes shows a record that is free, reserved for this waiter, or unchanged for a
 *       whole lease. The next attempt follows after the longest of three delays: for the waiters ahead, for the
 *       backoff, and for preferred waiters to reconnect after an outage.
 *   <li>{@code IN_LOCK_DELAY}. If the previous holder did not release the lock gracefully, the new lease is renewed but
 *       withheld from the caller for {@code lockDelay}. If it is lost meanwhile, the contender waits again.
 *   <li>{@code ACQUIRED} or {@code FINISHED}. The listener receives the result. After a timeout, a refusal that may stem
 *       only from other processes' failed attempts is first retried, at most five times.
 * </ol>
 *
 * <p><b>Modes.</b> The {@link WaitPolicy} supplies the rules that differ between an ordinary wait and the try-locks,
 * which wait only for a holder that seems to have crashed. A timeout limits only the wait for a live holder: if the
 * holder is overdue then, the contender continues as a try-lock.
 *
 * <p><b>Invariants.</b> At most one attempt is undecided at a time, because an attempt starts only at the beginning,
 * from {@code WAITING}, or as the retry of a decided one. The listener receives exactly one result, from
 * {@link #finish}. A lease that the caller will never receive is released, even if it is acquired after a withdrawal.
 *
 * <p><b>Threading.</b> The non-private methods only submit an engine task or read volatile fields. All state changes
 * run in engine tasks, one at a time. The listener runs outside of them, in order, on the callback executor.
 *
 * <p><b>Not guaranteed.</b> The order of waiters is best effort. The result may come after the timeout, because an
 * attempt in flight, the retries, the wait for an overdue holder and {@code lockDelay} are not cut short.
 */
final class SlotContender implements Acquirer {

    /** Caps the exponent of the randomized backoff after consecutive split votes. */
    private static final int MAX_BACKOFF_EXPONENT = 5;

    /**
     * How many times a contender retries after its timeout, if it may have been refused only because of other
     * processes' failed attempts. See {@link #isPossiblySpuriousRefusal}.
     */
    private static final int MAX_SPURIOUS_REFUSAL_RETRIES = 5;

    /**
     * The delay before a contender first retries after a refusal that may be due only to other processes' failed
     * attempts. It excludes jitter, and doubles with each retry.
     */
    private static final long FIRST_BACKOFF_AFTER_SPURIOUS_REFUSAL_NANOS =
            Duration.ofMillis(50).toNanos();

    private final ContenderContext contenderContext;
    private final Engine engine;
    private final ClaimRegistry claimRegistry;
    private final Lock lock;
    private final int slot;
    private final String slotName;
    private final LeaseTiming timing;
    private final Listener listener;

    /** Delivers events to the listener in order. */
    private final SerialExecutor listenerEvents;

    private final Executor callbacks;
    private final Tick startedAt;

    /** Runs when the engine closes. It is a field so that the same instance can be unregistered. */
    private final Runnable onEngineClosed = this::onEngineClosed;

    private volatile Optional<Holder> holder = Optional.empty();

    // Only engine tasks write the fields below.
    private WaitPolicy waitPolicy;

    /** Whether the caller waits indefinitely. The contender's attempts are then throttled during congestion. */
    private final boolean waitsWithoutTimeout;

    private final long queueArrivalWallMicros;
    private volatile QueuedWaiter queuedWaiter;
    private RecordWatch recordWatch;
    private State state = State.NEW;

    /** Whether a waiting contender may make an attempt now. See {@link #attemptOnlyIf}. */
    private BooleanSupplier mayAttempt = () -> true;

    /** The timeout, counted from {@link #startedAt}. It is 0 for no wait, and {@code Long.MAX_VALUE} for no timeout. */
    private long timeoutNanos;

    private @Nullable InternalLease lease;
    private Acquisition lastRefusal = new Acquisition.Cancelled();

    /** The timer that next checks whether to attempt the lock, or that retries after a refusal that may be spurious. */
    private Environment.@Nullable Timer nextActionTimer;

    private Environment.@Nullable Timer timeoutTimer;

    /** Since when the waiting contender could acquire a quorum of nodes; null while it cannot. */
    private volatile @Nullable Tick acquirableSince;

    private Tick backoffStartedAt;
    private long backoffNanos;

    /** Whether the current backoff is the initial one that the caller passed to {@link #start}. */
    private boolean isInInitialBackoff;

    private int backoffExponent;
    private int spuriousRefusalRetryCount;

    /**
     * Whether an attempt was refused because of another holder, or a holder was seen. Used only for the hand-over
     * metric.
     */
    private boolean sawAnotherHolder;

    /**
     * When the lock became available after its last holder. The metric for the duration of a hand-over measures from
     * this time.
     */
    private @Nullable Tick lockFreeSince;

    private enum State {
        NEW,
        ATTEMPTING,
        WAITING,
        /**
         * The previous holder did not release the lock gracefully. The caller receives the lease after
         * {@code lockDelay}.
         */
        IN_LOCK_DELAY,
        ACQUIRED,
        FINISHED
    }

    /**
     * Creates a contender, which does nothing until {@link #start}.
     *
     * @param listenerEvents delivers events to the listener in order
     * @param callbacks runs the listener
     */
    SlotContender(
            ContenderContext contenderContext,
            LockCall call,
            int slot,
            Listener listener,
            SerialExecutor listenerEvents,
            Executor callbacks) {
        this.contenderContext = contenderContext;
        this.engine = contenderContext.engine;
        this.claimRegistry = contenderContext.claimRegistry;
        this.lock = call.lock();
        this.startedAt = call.startedAt();
        this.slot = slot;
        this.slotName = lock.slotName(slot);
        this.timing = LeaseTiming.of(lock.leaseDuration(), engine.environment.drift());
        this.listener = listener;
        this.callbacks = callbacks;
        this.listenerEvents = listenerEvents;
        WaitMode waitMode = call.waitMode();
        this.waitPolicy = WaitPolicy.of(waitMode, engine.environment, timing, startedAt);
        this.waitsWithoutTimeout = waitMode instanceof WaitMode.Forever;
        this.timeoutNanos = waitMode.timeoutNanos();
        this.queueArrivalWallMicros = call.arrivalWallMicros();
        String waiterId = switch (waitMode) {
            case WaitMode.NoWait _ -> "";
            case WaitMode.Timed _, WaitMode.Forever _ -> claimRegistry.newWaiterId(queueArrivalWallMicros);
            case WaitMode.WhileHolderSeemsCrashed _ -> claimRegistry.newWaiterIdAtEndOfQueue();
        };
        this.recordWatch = new RecordWatch(engine.rules, engine.nodeCount());
        this.backoffStartedAt = startedAt;
        this.queuedWaiter = newQueuedWaiter(waiterId, waitMode);
    }

    private QueuedWaiter newQueuedWaiter(String waiterId, WaitMode waitMode) {
        return new QueuedWaiter(
                contenderContext, lock, slotName, timing, waiterId, queueArrivalWallMicros, waitMode, this::onObserved);
    }

    @Override
    public void start(Duration initialBackoff) {
        long nanos = NANOSECONDS.convert(initialBackoff);
        engine.run(() -> beginContending(nanos));
    }

    /** Starts waiting without an attempt, because a scan has just shown that the slot is taken. */
    void startWaiting(Acquisition refusal) {
        engine.run(() -> {
            if (tryBegin()) {
                lastRefusal = refusal;
                waitOrGiveUp();
            }
        });
    }

    @Override
    public void setPriority(CandidatePriority priority, int preference, boolean isRequestingLock) {
        engine.run(() -> {
            if (timeoutNanos > 0 && waitPolicy.ordersQueueByPriority()) {
                long queuePosition = priority.queuePosition(queueArrivalWallMicros, preference);
                queuedWaiter.changePosition(
                        isRequestingLock
                                ? claimRegistry.newWaiterIdWithAppRequestMarker(queuePosition)
                                : claimRegistry.newWaiterId(queuePosition),
                        priority,
                        preference);
            }
        });
    }

    @Override
    public void withdraw() {
        engine.run(() -> {
            if (state == State.ACQUIRED && lease != null) {
                lease.release();
            } else {
                finish(new Acquisition.Cancelled());
            }
        });
    }

    @Override
    public void stopWaiting() {
        engine.run(() -> {
            if (state != State.ACQUIRED) {
                finish(new Acquisition.Cancelled());
            }
        });
    }

    @Override
    public boolean isAcquirable() {
        return acquirableSince != null;
    }

    @Override
    public Stream<Holder> holders() {
        return queuedWaiter.lockHolderFromLocalQueueOrElse(holder).stream();
    }

    // The methods below run in engine tasks.

    /**
     * Makes the contender keep waiting while the condition is false, although it could acquire the slot. Call
     * {@link #evaluateNextAttempt} when the condition may have become true.
     */
    void attemptOnlyIf(BooleanSupplier condition) {
        mayAttempt = condition;
    }

    /** Whether the contender holds its slot, or may hold it in a moment. */
    boolean isTakingSlot() {
        return state == State.ATTEMPTING || state == State.IN_LOCK_DELAY || state == State.ACQUIRED;
    }

    /** Stops contending, because the engine is closed. A lease that was acquired is lost. */
    private void onEngineClosed() {
        if (state == State.ACQUIRED && lease != null) {
            lease.endAsLost();
        } else {
            finish(new Acquisition.Cancelled());
        }
    }

    /** Prepares a new contender. Returns false if the caller has already withdrawn, or if the engine is closed. */
    private boolean tryBegin() {
        if (state != State.NEW) {
            return false;
        }
        if (!contenderContext.addCloseHandler(onEngineClosed)) {
            finish(new Acquisition.Cancelled());
            return false;
        }
        recordWatch = contenderContext.cachedWatchOrDefault(slotName, recordWatch);
        if (timeoutNanos > 0 && timeoutNanos < Long.MAX_VALUE) {
            timeoutTimer =
                    engine.schedule(Math.max(0, timeoutNanos - engine.now().mostSince(startedAt)), this::onTimeout);
        }
        return true;
    }

    private void beginContending(long initialBackoff) {
        if (!tryBegin()) {
            return;
        }
        if (initialBackoff > 0 && timeoutNanos > 0) {
            backoffStartedAt = engine.now();
            backoffNanos = initialBackoff;
            isInInitialBackoff = true;
            waitOrGiveUp();
        } else if (queuedWaiter.yieldsToHigherPriorityWaiters()) {
            waitOrGiveUp(); // Polls the queue first, so that waiters with a higher priority go first.
            engine.schedule(timing.operationTimeout(), this::tryAcquireIfPollGotNoQuorum);
        } else {
            submitAttempt();
        }
    }

    /**
     * Makes an attempt to acquire the lock if too few Redis nodes have responded to this contender's first poll. A
     * contender with a lower priority starts with a poll instead of an attempt. Polls report no errors, so without a
     * failed attempt its listener would not learn that there is no quorum.
     */
    private void tryAcquireIfPollGotNoQuorum() {
        if (state == State.WAITING
                && recordWatch.nanosUntilAcquirable(queuedWaiter.waiterId(), startedAt, engine.now())
                        == Long.MAX_VALUE) {
            submitAttempt();
        }
    }

    private void submitAttempt() {
        state = State.ATTEMPTING;
        acquirableSince = null;
        isInInitialBackoff = false;
        cancelNextAction();
        Runnable submit =
                () -> contenderContext.attemptLimiter.submit(queuedWaiter.isInRedisQueue(), this::startAttempt);
        if (waitsWithoutTimeout) {
            contenderContext.standbyAttemptThrottle.submit(submit);
        } else {
            submit.run();
        }
    }

    /**
     * Starts an attempt to acquire the lock. {@link AttemptLimiter} calls this once its limit allows another attempt.
     * Returns false, and starts none, if the contender has finished or may no longer acquire locks.
     */
    private boolean startAttempt() {
        if (state == State.FINISHED || !claimRegistry.mayAcquire()) {
            finish(new Acquisition.Cancelled());
            return false;
        }
        Claim claim = new Claim(engine, claimRegistry, lock, slot, timing);
        String waiter = queuedWaiter.isInRedisQueue() ? queuedWaiter.waiterId() : "";
        new Attempt(contenderContext, claim, recordWatch, startedAt, waiter, this::onAcquired, this::onRefused).start();
        return true;
    }

    private void onAcquired(InternalLease acquired, boolean wasPreviousReleaseUngraceful) {
        if (state == State.FINISHED) {
            acquired.release("", Departure.UNREPORTED);
            return;
        }
        lease = acquired;
        acquired.startRenewing(event -> onLeaseEvent(acquired, event));
        if (wasPreviousReleaseUngraceful && lock.lockDelay().isPositive()) {
            state = State.IN_LOCK_DELAY;
            engine.schedule(NANOSECONDS.convert(lock.lockDelay()), () -> onLockDelayElapsed(acquired));
            return;
        }
        if (!wasPreviousReleaseUngraceful && lockFreeSince != null) {
            long took = engine.now().mostSince(lockFreeSince);
            engine.runAfterTask(() -> contenderContext.observer.handedOver(lock.name(), took));
        }
        deliverLease(acquired);
    }

    private void onLockDelayElapsed(InternalLease acquired) {
        if (state == State.IN_LOCK_DELAY && lease == acquired && acquired.isHeld()) {
            deliverLease(acquired);
        }
    }

    private void deliverLease(InternalLease acquired) {
        acquired.markDeliveredToCaller();
        finish(new Acquisition.Acquired(acquired));
    }

    private void onLeaseEvent(InternalLease sourceLease, LeaseEvent event) {
        boolean isOver = event instanceof LeaseEvent.Ended;
        if (state == State.ACQUIRED) {
            callListener(() -> listener.onLease(event));
            if (isOver) {
                contenderContext.removeCloseHandler(onEngineClosed);
            }
        } else if (state == State.IN_LOCK_DELAY && isOver && lease == sourceLease) {
            lease = null;
            lastRefusal = new Acquisition.NoQuorum(0, engine.quorum, List.of());
            waitOrGiveUp();
        }
    }

    private void onRefused(Acquisition refusal, long roundTripNanos) {
        if (state == State.FINISHED) {
            return;
        }
        lastRefusal = refusal;
        // An attempt can fail although the lock looks free, for example if the quorum was too slow. Back off in that
        // case, or the next attempt would follow at once.
        boolean appearsAcquirable =
                recordWatch.nanosUntilAcquirable(queuedWaiter.waiterId(), startedAt, engine.now()) == 0;
        if (refusal instanceof Acquisition.Contended
                || (refusal instanceof Acquisition.NoQuorum && appearsAcquirable)) {
            startBackoff(roundTripNanos);
        } else {
            backoffExponent = 0;
        }
        if (refusal instanceof Acquisition.HeldByAnother) {
            recordHolderSeen();
        }
        if (waitPolicy.isFinalRefusal(refusal, recordWatch)) {
            finish(refusal);
            return;
        }
        callListener(() -> listener.onRefusal(refusal));
        waitOrGiveUp();
    }

    /** Enters the {@code WAITING} state and joins the queue, or gives up if the timeout has passed. */
    private void waitOrGiveUp() {
        Tick now = engine.now();
        if (timeoutNanos == Long.MAX_VALUE) {
            waitPolicy
                    .computeTimeoutNanos(lastRefusal, recordWatch, queuedWaiter.waiterId(), now)
                    .ifPresent(nanos -> setTimeout(now, nanos));
        }
        if (now.mostSince(startedAt) >= timeoutNanos) {
            endWait(lastRefusal);
            return;
        }
        state = State.WAITING;
        RecordWatch shared = queuedWaiter.enterLocalQueue(recordWatch, startedAt);
        if (waitPolicy.usesSharedRecordWatch()) {
            recordWatch = shared;
        }
        evaluateNextAttempt();
    }

    /** Makes the wait time out {@code nanos} after {@code now}. With 0, the contender does not wait at all. */
    private void setTimeout(Tick now, long nanos) {
        if (nanos == 0) {
            timeoutNanos = 0;
        } else {
            timeoutNanos = now.mostSince(startedAt) + nanos;
            timeoutTimer = engine.schedule(nanos, this::onTimeout);
        }
    }

    /** Decides whether a waiting contender tries to acquire the lock now, gives up, or checks again later. */
    void evaluateNextAttempt() {
        if (state != State.WAITING) {
            return;
        }
        cancelNextAction();
        Tick now = engine.now();
        long until = recordWatch.nanosUntilAcquirable(queuedWaiter.waiterId(), startedAt, now);
        if (until > 0 && waitPolicy.shouldGiveUpWhileLockUnavailable(recordWatch)) {
            retryOrGiveUp(Attempt.determineRefusal(engine, recordWatch, startedAt, Duration.ofNanos(until))
                    .orElse(lastRefusal));
            return;
        }
        if (until == 0 && waitPolicy.shouldGiveUpAlthoughLockAvailable(recordWatch)) {
            finish(lastRefusal);
            return;
        }
        if (!queuedWaiter.isInRedisQueue()) {
            return; // Only in the local queue so far. Its first poll of Redis triggers the next evaluation.
        }
        if (until > 0) {
            acquirableSince = null;
            if (holder.isPresent()) {
                recordHolderSeen();
            }
            if (until < Long.MAX_VALUE) {
                nextActionTimer = engine.schedule(until, this::evaluateNextAttempt);
            }
            return;
        }
        if (queuedWaiter.isPollingOnly() && !recordWatch.isReservedOnAnyNodeFor(queuedWaiter.waiterId())) {
            acquirableSince = null;
            return; // The observation may be stale. The waiter polls again when it resubscribes.
        }
        if (acquirableSince == null) {
            queuedWaiter.onLockAcquirable();
        }
        Tick since = acquirableSince == null ? now : acquirableSince;
        acquirableSince = since;
        long queueDelayNanos =
                (recordWatch.isReservedOnAnyNodeFor(queuedWaiter.waiterId()) ? 0 : queuedWaiter.attemptDelayNanos())
                        - now.leastSince(since);
        long remainingBackoffNanos = backoffNanos - now.leastSince(backoffStartedAt);
        if ((!isInInitialBackoff || remainingBackoffNanos <= 0) && sawAnotherHolder && lockFreeSince == null) {
            lockFreeSince = now;
        }
        long delay = Math.max(
                Math.max(queueDelayNanos, remainingBackoffNanos), queuedWaiter.nanosUntilPreferredWaitersRejoin(now));
        if (delay > 0) {
            nextActionTimer = engine.schedule(delay, this::evaluateNextAttempt);
        } else if (mayAttempt.getAsBoolean()) {
            submitAttempt();
        }
    }

    private void recordHolderSeen() {
        sawAnotherHolder = true;
        lockFreeSince = null;
    }

    /**
     * Sets a randomized exponential backoff after split or missing votes, so that contenders retry at different times.
     */
    private void startBackoff(long roundTripNanos) {
        backoffExponent = Math.min(backoffExponent + 1, MAX_BACKOFF_EXPONENT);
        long step = Math.max(roundTripNanos, QueuedWaiter.ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS / 4);
        double steps = 1 + engine.environment.random().nextDouble() * (1 << backoffExponent);
        backoffStartedAt = engine.now();
        backoffNanos = Math.min((long) (step * steps), timing.pollEvery());
    }

    private void onObserved(int node, Reply.Observed observed) {
        claimRegistry.releaseIfOwnStaleRecord(node, lock, slot, observed.record());
        recordWatch.recordObservation(node, observed.record(), observed.maxToken(), engine.now());
        Optional<Holder> current = recordWatch.holder(startedAt);
        if (!current.equals(holder) && state != State.FINISHED && state != State.ACQUIRED) {
            holder = current;
            callListener(() -> listener.onHolder(current));
        }
        evaluateNextAttempt();
    }

    /**
     * Handles the timeout of a waiting contender. A contender that already has the lease and is waiting out
     * {@code lockDelay} does not time out. If it gave up, the next holder would have to wait for that delay again.
     */
    private void onTimeout() {
        if (state == State.WAITING) {
            Tick now = engine.now();
            Duration until =
                    Duration.ofNanos(recordWatch.nanosUntilAcquirable(queuedWaiter.waiterId(), startedAt, now));
            endWait(
                    until.equals(Contender.FOREVER)
                            ? lastRefusal
                            : Attempt.determineRefusal(engine, recordWatch, startedAt, until)
                                    .orElse(lastRefusal));
        }
    }

    /**
     * Handles the end of the caller's wait. If the holder is overdue, the contender continues as a try-lock until it
     * has seen the record unchanged for a whole lease. Otherwise a crashed holder would block all processes that live
     * for less than a lease, or that wait for less than a lease only once.
     */
    private void endWait(Acquisition refusal) {
        Tick now = engine.now();
        if (!(waitPolicy instanceof WaitPolicy.Standard)
                || !recordWatch.isHolderOverdue(startedAt, now, engine.environment.wallMicros())) {
            retryOrGiveUp(refusal);
            return;
        }
        WaitMode tryLock = new WaitMode.WhileHolderSeemsCrashed(false);
        lastRefusal = refusal;
        queuedWaiter.leave();
        queuedWaiter = newQueuedWaiter(claimRegistry.newWaiterIdAtEndOfQueue(), tryLock);
        waitPolicy = WaitPolicy.of(tryLock, engine.environment, timing, now);
        cancelTimeout();
        setTimeout(now, recordWatch.nanosUntilAcquirable("", startedAt, now) + timing.pollEvery());
        waitOrGiveUp();
    }

    /**
     * Finishes with this refusal, or schedules a retry if the refusal may be spurious. A refused caller assumes that
     * another process does the work. If all callers were refused only because of each other's failed attempts, nobody
     * would do it.
     */
    private void retryOrGiveUp(Acquisition refusal) {
        if (spuriousRefusalRetryCount < MAX_SPURIOUS_REFUSAL_RETRIES
                && waitPolicy.retriesSpuriousRefusals()
                && isPossiblySpuriousRefusal(refusal)) {
            state = State.ATTEMPTING;
            cancelNextAction();
            double jitter = 1 + engine.environment.random().nextDouble();
            nextActionTimer = engine.schedule(
                    (long) (jitter * (FIRST_BACKOFF_AFTER_SPURIOUS_REFUSAL_NANOS << spuriousRefusalRetryCount++)),
                    this::submitAttempt);
        } else {
            finish(refusal);
        }
    }

    /**
     * Whether the lock may have been refused only because of failed attempts, although no process holds it. That can
     * happen in two cases. With a Redis node down, two contenders can split the remaining votes. And after an outage of
     * most nodes, a failed attempt's record can remain on a quorum, where it looks like a holder that does not renew.
     */
    private boolean isPossiblySpuriousRefusal(Acquisition refusal) {
        return switch (refusal) {
            case Acquisition.Contended _ -> engine.countRecentlyFailedNodes() > 0;
            case Acquisition.HeldByAnother _ ->
                engine.nodeCount() - engine.countRecentlyFailedNodes() < engine.quorum
                        && !recordWatch.sawRenewal(startedAt);
            default -> false;
        };
    }

    private void cancelNextAction() {
        if (nextActionTimer != null) {
            nextActionTimer.cancel();
            nextActionTimer = null;
        }
    }

    private void cancelTimeout() {
        if (timeoutTimer != null) {
            timeoutTimer.cancel();
            timeoutTimer = null;
        }
    }

    private void finish(Acquisition acquisition) {
        if (state == State.FINISHED) {
            return;
        }
        boolean isAcquired = acquisition instanceof Acquisition.Acquired;
        boolean hasStarted = state != State.NEW;
        InternalLease delayed = state == State.IN_LOCK_DELAY && !isAcquired ? lease : null;
        state = isAcquired ? State.ACQUIRED : State.FINISHED;
        cancelNextAction();
        cancelTimeout(); // The timer would keep a finished contender in memory.
        if (!isAcquired) {
            contenderContext.removeCloseHandler(onEngineClosed);
            // Cache what this contender has seen of the lock, for later contenders. One that never started has seen
            // nothing, and must not overwrite the cached observations.
            if (hasStarted) {
                contenderContext.cacheWatchUnlessLockIsFree(slotName, recordWatch);
            }
        }
        if (delayed != null) {
            delayed.release("", Departure.UNREPORTED);
        }
        callListener(() -> listener.onResult(acquisition));
        queuedWaiter.leave();
    }

    private void callListener(Runnable notice) {
        listenerEvents.add(notice);
        engine.runAfterTask(() -> callbacks.execute(listenerEvents::drain));
    }
}
