package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Ending;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A key or a leadership that this process holds. The client renews it in the background until it is closed.
 *
 * <p>A lease has its own local deadline, which only a response of the sidecar can extend. So the work stops in time
 * even if the sidecar is frozen. Thread-safe.
 */
public final class Lease implements AutoCloseable {

    private static final Logger LOG = System.getLogger(Lease.class.getName());

    /** How long the release of a key waits for its response even if an overrun is near. */
    private static final Duration MIN_RELEASE_WAIT = Duration.ofMillis(200);

    private final String name;

    /** The name of this lease in messages, with its keys quoted. */
    private final String description;

    /** The response that granted this lease. */
    private final Held initialGrant;

    private final Function<Duration, CompletableFuture<Response>> releaseSender;
    private final ScheduledExecutorService timer;
    private final Set<Lease> clientOpenLeases;

    /**
     * For a multi-key lease, the lease of each single key. Those are extended, lost and closed together with this one.
     */
    private final List<Lease> singleKeyLeases = new CopyOnWriteArrayList<>();

    /** The threads that have called {@link #validFor}. The leases of a multi-key call share one instance. */
    private volatile ValidityReaders threadsRelyingOnValidity = new ValidityReaders();

    private final Thread acquiringThread = Thread.currentThread();
    private final AtomicBoolean isClosed = new AtomicBoolean();
    private final CompletableFuture<Boolean> closedFuture = new CompletableFuture<>();
    private volatile Runnable unsubscribeFromLeaseEvents = () -> {};

    /** Completes when the release has succeeded, or was given up. */
    private final CompletableFuture<Void> releaseEndedFuture = new CompletableFuture<>();

    /** Why the lease ends, as the sidecar has last reported it. */
    private volatile Ending ending;

    /** Null unless a transaction of the thread that closes this lease delays the release. */
    private volatile @Nullable ThreadTransactions transactions;

    /** The thread that has closed this lease inside a transaction, at whose end it is released. */
    private volatile @Nullable Thread threadAwaitingCommit;

    private volatile @Nullable Future<?> nextRenewal;
    private volatile @Nullable Future<?> nextDeadlineCheck;

    /** Completes with the reason when the work has to stop. */
    private final CompletableFuture<String> stopReasonFuture = new CompletableFuture<>();

    private final WorkRunner workRunner;

    private volatile boolean wasGracefulStopRequested;
    private volatile boolean wasLostByFailure;

    /** The {@link System#nanoTime} for which the next check of the deadline is scheduled. */
    private volatile long nextDeadlineCheckAtNanos = System.nanoTime();

    /**
     * The total time by which deadline checks have run behind schedule since a renewal became overdue. A large value
     * means that this process was paused or starved of CPU.
     */
    private volatile long accumulatedProcessStallNanos;

    /** The {@link System#nanoTime} at which the validity ends. No other process can hold the lock before then. */
    private volatile long validUntilNanos;

    /** The {@link System#nanoTime} at which the sidecar's last response arrived. */
    private volatile long lastSidecarResponseAtNanos = System.nanoTime();

    /**
     * The longest validity that the sidecar has granted so far. It serves as an estimate of the lease duration, from
     * which renewal intervals and margins are derived. The first response alone could underestimate that duration,
     * because the lease may have been close to expiry at that time.
     */
    private volatile Duration longestGrantedValidity;

    /**
     * Creates a lease that this process has acquired, and starts to watch its deadline. Call {@link #startRenewing} next, or
     * pass it the sidecar's responses with {@link #applyResponse}.
     *
     * @param sentAtNanos the {@link System#nanoTime} just before the request was sent
     * @param releaseSender sends the release, with its {@code keepFor}
     * @param clientOpenLeases the open leases of the client, which contain this one until it is closed
     */
    Lease(
            String name,
            String description,
            Held answer,
            long sentAtNanos,
            Function<Duration, CompletableFuture<Response>> releaseSender,
            ScheduledExecutorService timer,
            Set<Lease> clientOpenLeases) {
        this.name = name;
        this.description = description;
        ending = answer.ending();
        this.initialGrant = answer;
        this.releaseSender = releaseSender;
        this.timer = timer;
        this.clientOpenLeases = clientOpenLeases;
        workRunner = new WorkRunner(this, stopReasonFuture, clientOpenLeases);
        clientOpenLeases.add(this);
        longestGrantedValidity = answer.validFor();
        validUntilNanos =
                sentAtNanos + answer.waited().plus(longestGrantedValidity).toNanos();
        scheduleDeadlineCheck();
    }

    /** Creates the lease of a single key of this multi-key lease, with that key's fencing token. */
    synchronized Lease newSingleKeyLease(String lock, String key) {
        long token = Objects.requireNonNull(initialGrant.fencingTokens().get(key));
        Lease member = new Lease(
                KeyNames.fenceName(lock, key),
                Quoting.describeKeys(lock, List.of(key)),
                new Held("", token, 0, Duration.ZERO, longestGrantedValidity, false),
                validUntilNanos - longestGrantedValidity.toNanos(),
                keepFor -> CompletableFuture.failedFuture(
                        new HoldfastException("several keys are released only together", null)),
                timer,
                new HashSet<>()); // The client tracks only the lease of all keys.
        member.threadsRelyingOnValidity = threadsRelyingOnValidity;
        singleKeyLeases.add(member);
        stopReasonFuture.thenAccept(member::markLost);
        return member;
    }

    /** Returns whether this is the lease of one or several keys, rather than of a leadership or a shard. */
    boolean isKey() {
        return !initialGrant.leaseId().isEmpty();
    }

    boolean hasKey(String fenceName) {
        return isKey()
                && (name.equals(fenceName)
                        || singleKeyLeases.stream().anyMatch(member -> member.name.equals(fenceName)));
    }

    WorkRunner workRunner() {
        return workRunner;
    }

    boolean awaitsCommitOfCurrentThread() {
        return threadAwaitingCommit == Thread.currentThread();
    }

    /** This is a guess for a lease without a callback, which the thread may have passed to another one. */
    boolean isKeyHeldByCurrentThread() {
        return acquiringThread == Thread.currentThread() && isKey() && !stopReasonFuture.isDone();
    }

    CompletableFuture<Void> releaseEnded() {
        return releaseEndedFuture;
    }

    void delayReleaseUntilCommitIn(ThreadTransactions threadTransactions) {
        transactions = threadTransactions;
    }

    /**
     * Runs the action when the lease is closed or lost, whichever comes first. The application may never close a lost
     * lease.
     */
    void runWhenClosedOrLost(Runnable action) {
        closedFuture.runAfterEither(stopReasonFuture, action);
    }

    /** Starts to renew the lease of a key. */
    void startRenewing(Sidecar sidecar, String lock) {
        Supplier<CompletableFuture<Response>> request = () -> sidecar.renew(lock, initialGrant);
        unsubscribeFromLeaseEvents = sidecar.subscribeToLease(lock, initialGrant, () -> renew(request));
        nextRenewal = schedule(renewalOrPollInterval(), () -> renewAndReschedule(request));
    }

    /**
     * Returns the fencing token, which is greater than that of every earlier holder. Send it with each write, so that
     * the resource can reject the delayed writes of a stalled holder.
     */
    public long fencingToken() {
        return initialGrant.fencingToken();
    }

    /** Returns which of the lock's slots this lease has, from 0. It is 0 unless the lock allows several holders. */
    public int slot() {
        return initialGrant.slot();
    }

    /**
     * Returns whether the lock allowed several holders when this lease was acquired.
     *
     * @hidden Only for Holdfast's registry for Spring Integration.
     */
    public boolean allowsSeveralHolders() {
        return initialGrant.allowsSeveralHolders();
    }

    /**
     * Returns the name under which a resource stores the fencing tokens of this lease. The name consists of the lock,
     * the key if there is one, and the slot if it is not 0. Compare only tokens of the same name.
     */
    public String fence() {
        return slot() == 0 ? name : name + '#' + slot();
    }

    boolean isClosed() {
        return isClosed.get();
    }

    /** Returns whether the work may continue. */
    public boolean isHeld() {
        return !isClosed.get()
                && !stopReasonFuture.isDone()
                && !timeUntilWorkMustStop().isNegative();
    }

    /**
     * Returns whether the work has to stop, but may finish its current step. That is the case during a graceful
     * hand-over, which waits for the work. The result turns false shortly
     * before another process can hold the lock.
     */
    public boolean isHandingOver() {
        return !isClosed.get()
                && wasGracefulStopRequested
                && !wasLostByFailure
                && !timeUntilWorkMustStop().isNegative();
    }

    void notifyClientClosed() {
        if (!isKey()) {
            stopGracefully("this client was closed");
        }
    }

    /**
     * Returns the remaining validity: how long no other process can hold the lock, even if the work must already stop.
     * Returns zero after the lease is closed. If this process or its pod terminates, the validity may be cut short.
     * Renewals keep the result below one lease while the work is healthy, so it is no timeout for ordinary calls.
     *
     * <p>The work may call this from a helper thread, such as one of a pool, which an interrupt of the work does not
     * stop. So if the work is interrupted or has to stop, the client delays the release of the lock until each such
     * thread has finished its task, or the time returned to that thread has passed. Once the work itself has ended,
     * renewals no longer extend the result, so the delay is one validity at most.
     */
    public Duration validFor() {
        return timeUntil(threadsRelyingOnValidity.registerCurrentThread(validUntilNanos));
    }

    /**
     * Returns how long no other process can hold the lock. Unlike {@link #validFor}, this does not register the calling
     * thread as one that must finish its task before the lock is released.
     */
    Duration remainingValidity() {
        return timeUntil(validUntilNanos);
    }

    private Duration timeUntil(long deadlineNanos) {
        return isClosed.get() ? Duration.ZERO : Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()));
    }

    /**
     * Returns a stage that completes with the reason when the work has to stop. It never completes if the lease is
     * closed first.
     */
    public CompletionStage<String> lost() {
        // Runs callbacks on their own thread, because they may block, and the common pool may be busy.
        return stopReasonFuture.thenApplyAsync(reason -> reason, Lease::runOnNewThread);
    }

    static void runOnNewThread(Runnable task) {
        new Thread(task, "holdfast-lost").start();
    }

    /** A revocation is final, while a raised {@code maxHold} lets the lease continue. */
    private synchronized void recordEnding(Ending reported) {
        if (ending != Ending.REVOKED) {
            ending = reported;
        }
    }

    /**
     * Releases the lease. Returns when another process can acquire it, or when it has expired. If the sidecar does not
     * respond, this retries for ten seconds at most.
     *
     * <p>With Spring Boot's starter, a key that is closed inside a writable transaction is released when that
     * transaction has ended, and this method returns at once.
     */
    @Override
    public void close() {
        release(Duration.ZERO);
    }

    /**
     * Releases a key, but lets no process acquire it for a while. Use this for work that must not run again soon. For a
     * leadership, {@code keepFor} has no effect. The time counts from the release, so see {@link Holdfast#once} before
     * you use it for a scheduled job.
     *
     * @param keepFor from one second to 24 hours, or zero. Redis nodes without persistent storage forget it if all of
     *     them restart at once, or if a majority restarts while the operator is down.
     * @return whether the sidecar has confirmed the release, or the release {@linkplain #close waits for a commit}
     */
    public boolean release(Duration keepFor) {
        if (!keepFor.isZero()) {
            Holdfast.validateKeepFor(keepFor);
        }
        if (threadAwaitingCommit != null) {
            return false;
        }
        ThreadTransactions open = transactions;
        if (open != null && isHeld() && open.isOpen()) {
            threadAwaitingCommit = Thread.currentThread();
            open.runAfterCompletion(() -> releaseNow(keepFor));
            return true;
        }
        return releaseNow(keepFor);
    }

    private boolean releaseNow(Duration keepFor) {
        if (!markClosed()) {
            return false;
        }
        try {
            return sendRelease(keepFor);
        } finally {
            releaseEndedFuture.complete(null);
        }
    }

    private boolean sendRelease(Duration keepFor) {
        // Retry while the lease is valid: a restarted sidecar resumes the lease, so it must still learn of the release
        // and of keepFor.
        long startedAtNanos = System.nanoTime();
        // The first retry is immediate, because the sidecar may only have closed an idle connection.
        Duration retryDelay = Duration.ZERO;
        long untilNanos = releaseDeadlineNanos(startedAtNanos);
        for (long left = untilNanos - startedAtNanos; left > 0; left = untilNanos - System.nanoTime()) {
            try {
                // join ignores interrupts, which is intended: an interrupted thread must release its lease too.
                releaseSender
                        .apply(keepFor)
                        .orTimeout(left, TimeUnit.NANOSECONDS)
                        .join();
                return true;
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof IOException)
                        || System.nanoTime() - startedAtNanos > Holdfast.DEFAULT_RETRY_TIMEOUT.toNanos()) {
                    LOG.log(
                            Level.DEBUG,
                            () -> description + " could not be released, so it stays held until its lease expires",
                            e);
                    return false;
                }
            }
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, retryDelay.toNanos(), TimeUnit.NANOSECONDS)
                    .join();
            retryDelay = Holdfast.RETRY_DELAY;
        }
        return false;
    }

    /**
     * Returns the {@link System#nanoTime} until which the release waits for the sidecar. The work of a leader or a
     * shard may be the one that releases a key, so a key waits only until such work must stop. Otherwise an unresponsive
     * sidecar would make that work overrun.
     */
    private long releaseDeadlineNanos(long nowNanos) {
        long limit = validUntilNanos - nowNanos;
        if (isKey()) {
            for (Lease other : clientOpenLeases) {
                if (other.workRunner.exitsOnOverrun()) {
                    limit = Math.min(
                            limit, Math.max(other.timeUntilWorkMustStop().toNanos(), MIN_RELEASE_WAIT.toNanos()));
                }
            }
        }
        return nowNanos + limit;
    }

    /**
     * Marks the lease as closed, and stops its renewals and deadline checks. Returns false if it was already closed.
     */
    private boolean markClosed() {
        if (isClosed.getAndSet(true)) {
            return false;
        }
        clientOpenLeases.remove(this);
        closedFuture.complete(true);
        unsubscribeFromLeaseEvents.run();
        cancel(nextRenewal);
        cancel(nextDeadlineCheck);
        singleKeyLeases.forEach(Lease::markClosed);
        return true;
    }

    /** Like {@link WorkRunner#run}, for work whose overrun only causes a warning. */
    <E extends Exception> void run(Work<E> work) throws E {
        workRunner.run(work, new WorkWatchdog(new WorkLogger(LOG, "the work of " + description), false));
    }

    void awaitValidityReaders() {
        threadsRelyingOnValidity.awaitThreadsRelyingOnValidity(validUntilNanos);
    }

    /** Throws if the lease was lost before its work had ended. Call it when the work ends. */
    void throwIfLost(@Nullable Exception thrown) {
        if (!isClosed.get() && !isHeld()) {
            String reason = stopReasonFuture.getNow(describeEndingOr(describeExpiry()));
            throw new LeaseLostException(this, description + " was lost before its work had ended: " + reason, thrown);
        }
    }

    /** Sends one renewal or poll, and applies its response to this lease. */
    CompletableFuture<Response> renew(Supplier<CompletableFuture<Response>> request) {
        long sentAtNanos = System.nanoTime();
        return request.get().whenComplete((response, failure) -> {
            if (failure == null) {
                if (response instanceof Held held) {
                    recordEnding(held.ending());
                } else if (response instanceof NotHeld ended && ended.ending() != Ending.NONE) {
                    recordEnding(ended.ending());
                }
                applyResponse(response, sentAtNanos);
            } else if (failure instanceof HoldfastException refused) {
                markLost(String.valueOf(refused.getMessage()));
            }
        });
    }

    /**
     * Applies a response of the sidecar, which extends this lease, starts its hand-over, or marks it as lost.
     *
     * @param sentAtNanos the {@link System#nanoTime} just before the request was sent
     */
    void applyResponse(Response response, long sentAtNanos) {
        // Check the local deadline before applying the response. If this process was paused past the deadline, that
        // pause is then reported as the cause of the loss, instead of the sidecar's refusal that results from it.
        if (timeUntilWorkMustStop().isNegative()) {
            markLost(describeExpiry());
        }
        lastSidecarResponseAtNanos = System.nanoTime();
        if (response instanceof Held held && held.fencingToken() == fencingToken()) {
            extendDeadline(sentAtNanos, held.validFor());
            if (held.isHandingOver()) {
                stopGracefully("this pod is handing over");
            }
        } else if (response instanceof NotHeld refused) {
            markLost(refused.reason());
        } else {
            markLost("this pod has lost it, and then acquired it again with a new token");
        }
    }

    /** Extends the deadline. It never moves back, because a validity that was granted earlier still holds. */
    private synchronized void extendDeadline(long sentAtNanos, Duration validFor) {
        singleKeyLeases.forEach(member -> member.extendDeadline(sentAtNanos, validFor));
        threadsRelyingOnValidity.removeExpired();
        long until = sentAtNanos + validFor.toNanos();
        if (until - validUntilNanos > 0) {
            validUntilNanos = until;
            longestGrantedValidity = validFor.compareTo(longestGrantedValidity) > 0 ? validFor : longestGrantedValidity;
        }
    }

    /** Marks the lease as lost through a failure, and tells its work to stop, unless the lease is already closed. */
    void markLost(String reason) {
        wasLostByFailure = true;
        signalWorkToStop(describeEndingOr(reason));
    }

    private String describeEndingOr(String otherReason) {
        return switch (ending) {
            case MAX_HOLD -> "it was held for the lock's maxHold";
            case REVOKED -> "its lease was revoked, as by kubectl holdfast revoke";
            case NONE, OTHER -> otherReason;
        };
    }

    private void signalWorkToStop(String reason) {
        if (!isClosed.get()) {
            stopReasonFuture.complete(reason);
        }
    }

    /** Tells the work to stop for a reason that is no failure, such as a hand-over or the closing of the client. */
    void stopGracefully(String reason) {
        if (!stopReasonFuture.isDone()) {
            wasGracefulStopRequested = true;
        }
        signalWorkToStop(reason);
    }

    boolean wasGracefulStopRequested() {
        return wasGracefulStopRequested;
    }

    private void renewAndReschedule(Supplier<CompletableFuture<Response>> request) {
        if (isHeld()) {
            renew(request)
                    .whenComplete((response, failure) -> nextRenewal = schedule(
                            failure == null
                                    ? renewalOrPollInterval()
                                    : renewalOrPollInterval().dividedBy(10),
                            () -> renewAndReschedule(request)));
        }
    }

    private void checkDeadline() {
        if (timeUntilWorkMustStop().isNegative()) {
            markLost(describeExpiry());
        } else if (!isClosed.get() && !stopReasonFuture.isDone()) {
            scheduleDeadlineCheck();
        }
    }

    /**
     * Schedules the next check of the deadline. Once a renewal is overdue, the checks run frequently. How late they
     * fire shows whether this process was stalled, which the error message of an expired lease reports.
     */
    private void scheduleDeadlineCheck() {
        long left = timeUntilWorkMustStop().toNanos();
        long untilOverdue = left - longestGrantedValidity.toNanos() / 2;
        long delay = untilOverdue > 0 ? untilOverdue : Math.min(left, longestGrantedValidity.toNanos() / 20);
        accumulatedProcessStallNanos = untilOverdue > 0 ? 0 : totalProcessStallNanos();
        nextDeadlineCheckAtNanos = System.nanoTime() + delay;
        nextDeadlineCheck = schedule(Duration.ofNanos(delay), this::checkDeadline);
    }

    private long totalProcessStallNanos() {
        return accumulatedProcessStallNanos + Math.max(0, System.nanoTime() - nextDeadlineCheckAtNanos);
    }

    private String describeExpiry() {
        if (totalProcessStallNanos() > longestGrantedValidity.toNanos() / 4) {
            return "this process was blocked or paused for at least "
                    + TimeUnit.NANOSECONDS.toMillis(totalProcessStallNanos())
                    + " ms, so it could not renew the lease; give it more CPU, or shorten its garbage collections";
        }
        // The sidecar counts as responsive if its last response is younger than half of the lease's full validity. That
        // threshold is longer than the renewal interval, because a renewal may still be in flight.
        boolean isSidecarResponsive =
                System.nanoTime() - lastSidecarResponseAtNanos < longestGrantedValidity.toNanos() / 2;
        return isSidecarResponsive
                ? "the sidecar was slow, too few Redis nodes answered in time, or the lock's maxHold is over"
                : "the sidecar did not answer in time";
    }

    private Duration renewalOrPollInterval() {
        return renewalOrPollInterval(Duration.ZERO);
    }

    /**
     * Returns the time from one renewal or poll to the next.
     *
     * @param pollAfter the interval that the sidecar has requested; zero for a key, and with the in-memory locks
     */
    Duration renewalOrPollInterval(Duration pollAfter) {
        long usual = pollAfter.isZero() ? longestGrantedValidity.toNanos() / (isKey() ? 3 : 10) : pollAfter.toNanos();
        // Renew earlier if little validity is left, as after a slow response: when half of the remaining time has
        // passed, but no sooner than a tenth of the usual interval.
        return Duration.ofNanos(Math.min(usual, Math.max(timeUntilWorkMustStop().toNanos() / 2, usual / 10)));
    }

    /**
     * Returns the time until the work has to stop, unless the sidecar extends the lease. The last tenth of a lease is
     * reserved for stopping.
     */
    private Duration timeUntilWorkMustStop() {
        // Read longestGrantedValidity before validUntilNanos, because extendDeadline writes them in the opposite order.
        // Otherwise a concurrent renewal could pair the old deadline with a new, larger reserve.
        Duration reserve = longestGrantedValidity.dividedBy(10);
        return Duration.ofNanos(validUntilNanos - System.nanoTime()).minus(reserve);
    }

    private Future<?> schedule(Duration delay, Runnable task) {
        return timer.schedule(task, delay.toNanos() + 1, TimeUnit.NANOSECONDS);
    }

    /**
     * Cancels a scheduled task, if any. Otherwise the timer's queue would keep this object in memory until the task is
     * due.
     */
    private static void cancel(@Nullable Future<?> task) {
        if (task != null) {
            task.cancel(false);
        }
    }

    @Override
    public String toString() {
        return description + (isHeld() ? " is held" : " is not held") + " with token " + fencingToken();
    }
}
