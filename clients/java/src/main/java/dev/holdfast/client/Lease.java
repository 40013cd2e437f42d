package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.NotHeld;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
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

    /** Who first set the interrupt flag of the work's thread, as determined when the work had to stop. */
    private enum Interrupter {
        NOBODY,
        CLIENT,
        APPLICATION
    }

    private final String name;

    /** The response that granted this lease. */
    private final Held first;

    private final Function<Duration, CompletableFuture<Answer>> releaser;
    private final ScheduledExecutorService timer;
    private final Set<Lease> open;

    /**
     * For a multi-key lease, the lease of each single key. Those are extended, lost and closed together with this one.
     */
    private final List<Lease> members = new CopyOnWriteArrayList<>();

    /** The threads that have called {@link #validFor}. The leases of a multi-key call share one instance. */
    private volatile ValidityReaders readers = new ValidityReaders();

    private final Thread acquirer = Thread.currentThread();
    private final AtomicBoolean isClosed = new AtomicBoolean();
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
    private volatile Runnable stopListening = () -> {};

    /**
     * The check behind {@link #wasEndedByMaxHold}. Null for a leadership, a shard, and a single key of a multi-key
     * lease.
     */
    private volatile @Nullable MaxHoldCheck maxHoldCheck;

    /** The lock's {@code maxHold}, as the sidecar has last reported it; zero if there is none. */
    private volatile Duration maxHold;

    private volatile @Nullable Future<?> nextRenewal;
    private volatile @Nullable Future<?> nextCheck;

    /** Completes with the reason when the work has to stop. */
    private final CompletableFuture<String> lost = new CompletableFuture<>();

    /** The thread that is running work under this lease, or null. */
    private volatile @Nullable Thread worker;

    /**
     * Who has interrupted the work's thread. Guarded by {@link #open}, because the leases of nested work share one
     * thread's interrupt flag.
     */
    private Interrupter interrupter = Interrupter.NOBODY;

    private volatile boolean isStoppedInOrder;
    private volatile boolean hasFailed;
    private volatile boolean isClientClosed;
    private volatile Runnable onClientClose = () -> stop("this client was closed");
    private volatile Runnable beforeRelease = () -> {};

    /** The {@link System#nanoTime} for which the next check of the deadline is scheduled. */
    private volatile long checkAt = System.nanoTime();

    /**
     * The total time by which deadline checks have run behind schedule since a renewal became overdue. A large value
     * means that this process was paused or starved of CPU.
     */
    private volatile long stalled;

    /** The {@link System#nanoTime} at which the validity ends. No other process can hold the lock before then. */
    private volatile long deadline;

    /** The {@link System#nanoTime} at which the sidecar's last response arrived. */
    private volatile long answeredAt = System.nanoTime();

    /**
     * The longest validity that the sidecar has granted so far, from which renewal intervals and margins are derived.
     * The first grant alone would not do, because it is short if the lease was close to expiry at that time.
     */
    private volatile Duration promise;

    /**
     * Creates a lease that this process has acquired, and starts to watch its deadline. Call {@link #renewAt} next, or
     * pass it the sidecar's responses with {@link #accept}.
     *
     * @param asked the {@link System#nanoTime} just before the request was sent
     * @param releaser sends the release, with its {@code keepFor}
     * @param open the open leases of the client, which contain this one until it is closed
     */
    Lease(
            String name,
            Held answer,
            long asked,
            Function<Duration, CompletableFuture<Answer>> releaser,
            ScheduledExecutorService timer,
            Set<Lease> open) {
        this.name = name;
        this.first = answer;
        this.releaser = releaser;
        this.timer = timer;
        this.open = open;
        open.add(this);
        maxHold = answer.maxHold();
        promise = answer.validFor();
        deadline = asked + answer.waited().plus(promise).toNanos();
        scheduleCheck();
    }

    /** Creates the lease of a single key of this multi-key lease, with that key's fencing token. */
    synchronized Lease member(String key, String fence) {
        long token = Objects.requireNonNull(first.fencingTokens().get(key));
        Lease member = new Lease(
                fence,
                new Held("", token, 0, Duration.ZERO, promise, false),
                deadline - promise.toNanos(),
                keepFor -> CompletableFuture.failedFuture(
                        new HoldfastException("several keys are released only together", null)),
                timer,
                open);
        member.readers = readers;
        members.add(member);
        lost.thenAccept(member::lose);
        return member;
    }

    /**
     * Returns whether the calling thread runs work under this lease and would deadlock if it acquired the key with this
     * fence name. A lock with several slots allows that.
     */
    boolean blocksThisThread(String key) {
        return worker == Thread.currentThread()
                && !first.hasSlots()
                && (name.equals(key) || members.stream().anyMatch(member -> member.name.equals(key)));
    }

    boolean isKeyOfThisThread() {
        return acquirer == Thread.currentThread() && !first.leaseId().isEmpty() && !lost.isDone();
    }

    /**
     * Runs the action when the lease is closed or lost, whichever comes first. The application may never close a lost
     * lease.
     */
    void atEnd(Runnable action) {
        closed.runAfterEither(lost, action);
    }

    /** Starts to renew the lease of a key. */
    void renewAt(Sidecar sidecar, String lock) {
        Supplier<CompletableFuture<Answer>> request = () -> sidecar.renew(lock, first);
        maxHoldCheck = new MaxHoldCheck(sidecar, first);
        stopListening = sidecar.listen(lock, first, () -> renew(request));
        nextRenewal = after(period(), () -> keepRenewing(request));
    }

    /**
     * Returns the fencing token, which is greater than that of every earlier holder. Send it with each write, so that
     * the resource can reject the delayed writes of a stalled holder.
     */
    public long fencingToken() {
        return first.fencingToken();
    }

    /** Returns which of the lock's slots this lease has, from 0. It is 0 unless the lock allows several holders. */
    public int slot() {
        return first.slot();
    }

    /**
     * Returns whether the lock allowed several holders when this lease was acquired.
     *
     * @hidden Only for Holdfast's provider for ShedLock and its registry for Spring Integration.
     */
    public boolean allowsSeveralHolders() {
        return first.hasSlots();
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
        return !isClosed.get() && !lost.isDone() && !timeToWork().isNegative();
    }

    /**
     * Returns whether the work has to stop, but may finish its current step. That is the case during a graceful
     * hand-over, which waits for a leader's work for up to {@link Leader#handOverTimeout}. The result turns false
     * shortly before another process can hold the lock.
     */
    public boolean isHandingOver() {
        return !isClosed.get()
                && isStoppedInOrder
                && !hasFailed
                && !timeToWork().isNegative();
    }

    /**
     * Replaces what {@link Holdfast#close} does to this key, for work that the loss of its lease would not stop.
     * Instead of completing {@link #lost}, it runs the action, and the key is renewed until you close it. The action
     * runs on the thread that closes the client, and must not block.
     */
    public void onClientClose(Runnable action) {
        onClientClose = action;
    }

    void clientClosed() {
        isClientClosed = true;
        onClientClose.run();
    }

    void beforeRelease(Runnable action) {
        beforeRelease = action;
    }

    /**
     * Returns the remaining validity: how long no other process can hold the lock, even if the work must already stop.
     * Returns zero after the lease is closed. If this process or its pod terminates, the validity may be cut short.
     *
     * <p>If the work is interrupted after another thread has called this method, the release waits until that thread
     * has finished its task, or the returned time has passed. Once the work itself has ended, the result is no longer
     * extended, so the release waits for one validity at most.
     */
    public Duration validFor() {
        return timeUntil(readers.add(deadline));
    }

    /**
     * Returns the remaining validity like {@link #validFor}, but does not make the release wait for the calling thread.
     */
    Duration left() {
        return timeUntil(deadline);
    }

    private Duration timeUntil(long end) {
        return isClosed.get() ? Duration.ZERO : Duration.ofNanos(Math.max(0, end - System.nanoTime()));
    }

    /**
     * Returns a stage that completes with the reason when the work has to stop. It never completes if the lease is
     * closed first.
     */
    public CompletionStage<String> lost() {
        // Runs callbacks on their own thread, because they may block, and the common pool may be busy.
        return lost.thenApplyAsync(reason -> reason, next -> new Thread(next, "holdfast-lost").start());
    }

    /**
     * Returns the {@code maxHold} of a key's lock, as of the last renewal. Empty if the lock has none, if this is not the
     * lease of a single key, or if the sidecar is too old to report it.
     *
     * @hidden Only for Holdfast's provider for ShedLock.
     */
    public Optional<Duration> maxHold() {
        return Optional.of(maxHold).filter(limit -> !limit.isZero());
    }

    /**
     * Returns whether {@code maxHold} is the reason why this key was lost. Work stops shortly before its lease ends, and
     * the sidecar reports the reason only afterwards, so this can block for half a lease. Call it before {@link #close}.
     *
     * @throws HoldfastException if the sidecar does not respond
     * @hidden Only for Holdfast's provider for ShedLock.
     */
    public boolean wasEndedByMaxHold() throws InterruptedException {
        MaxHoldCheck check = maxHoldCheck;
        // If the sidecar still holds the lease, the local deadline is extended, because close would otherwise skip the
        // release.
        return check != null && check.hasEndedLease(promise, this::extend);
    }

    /**
     * Releases the lease. Returns when another process can acquire it, or when it has expired. If the sidecar does not
     * respond, this retries for ten seconds at most.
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
     * @param keepFor from one second to 24 hours, or zero. It is lost if all Redis nodes restart at once without
     *     persistent storage.
     * @return whether the sidecar has confirmed the release
     */
    public boolean release(Duration keepFor) {
        if (!keepFor.isZero()) {
            Holdfast.check(keepFor);
        }
        if (!end()) {
            return false;
        }
        beforeRelease.run();
        // Retry while the lease is valid: a restarted sidecar resumes the lease, so it must still learn of the release
        // and of keepFor.
        long begun = System.nanoTime();
        // The first retry is immediate, because the sidecar may only have closed an idle connection.
        Duration pause = Duration.ZERO;
        for (long left = deadline - begun; left > 0; left = deadline - System.nanoTime()) {
            try {
                // join ignores interrupts, which is intended: an interrupted thread must release its lease too.
                releaser.apply(keepFor).orTimeout(left, TimeUnit.NANOSECONDS).join();
                return true;
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof IOException) || System.nanoTime() - begun > Holdfast.PATIENCE.toNanos()) {
                    LOG.log(
                            Level.DEBUG,
                            () -> name + " could not be released, so it stays held until its lease expires",
                            e);
                    return false;
                }
            }
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, pause.toNanos(), TimeUnit.NANOSECONDS)
                    .join();
            pause = Holdfast.RETRY;
        }
        return false;
    }

    /**
     * Marks the lease as closed, and stops its renewals and deadline checks. Returns false if it was already closed.
     */
    private boolean end() {
        if (isClosed.getAndSet(true)) {
            return false;
        }
        open.remove(this);
        closed.complete(true);
        stopListening.run();
        cancel(nextRenewal);
        cancel(nextCheck);
        members.forEach(Lease::end);
        return true;
    }

    /**
     * Runs work on this thread, and interrupts the thread when the work has to stop.
     *
     * @throws LeaseLostException if the work had to stop
     */
    <E extends Exception> void run(Work<E> work) throws E {
        run(work, new WorkLogger(LOG, "the work of " + name));
    }

    <E extends Exception> void run(Work<E> work, WorkLogger logger) throws E {
        CompletableFuture<Boolean> ended = new CompletableFuture<>();
        worker = Thread.currentThread();
        lost().thenAccept(reason -> logger.warnUnlessItEnds(this, reason, ended));
        lost.thenRun(this::interrupt);
        boolean isCutShort = false;
        try {
            work.run(this);
        } catch (Exception e) {
            // Detach the thread first, because until then an interrupt by the application would count as the client's.
            Interrupter cause = endInterrupt();
            isCutShort = WorkLogger.isInterrupt(e);
            if (cause == Interrupter.APPLICATION && isCutShort && !(e instanceof LeaseLostException)) {
                // Restore the application's interrupt, because a LeaseLostException is about to replace the exception
                // that reported it.
                Thread.currentThread().interrupt();
            }
            requireHeld(e);
            throw e;
        } finally {
            endInterrupt();
            ended.complete(true);
            if (isCutShort || lost.isDone()) {
                readers.await(deadline);
            }
        }
        requireHeld(null);
    }

    private void interrupt() {
        synchronized (open) {
            Thread thread = worker;
            if (thread != null) {
                if (interrupter == Interrupter.NOBODY) {
                    boolean isForeign = thread.isInterrupted()
                            && open.stream()
                                    .noneMatch(
                                            other -> other.worker == thread && other.interrupter == Interrupter.CLIENT);
                    interrupter = isForeign ? Interrupter.APPLICATION : Interrupter.CLIENT;
                }
                thread.interrupt();
            }
        }
    }

    /**
     * Detaches the work's thread from this lease, and clears its interrupt flag if the client has set it. Returns who
     * had interrupted the thread.
     */
    private Interrupter endInterrupt() {
        Thread current = Thread.currentThread();
        synchronized (open) {
            worker = null;
            Interrupter cause = interrupter;
            interrupter = Interrupter.NOBODY;
            if (cause == Interrupter.CLIENT) {
                Thread.interrupted();
                // Keeps the interrupt if the thread also runs outer work, and that has lost its lease too.
                open.stream()
                        .filter(other -> other.worker == current && other.lost.isDone())
                        .forEach(Lease::interrupt);
            }
            return cause;
        }
    }

    private void requireHeld(@Nullable Exception thrown) {
        if (!isClosed.get() && !isHeld()) {
            String reason = lost.getNow(whyExpired());
            throw new LeaseLostException(this, name + " was lost before its work had ended: " + reason, thrown);
        }
    }

    /** Sends one renewal or poll, and applies its response to this lease. */
    CompletableFuture<Answer> renew(Supplier<CompletableFuture<Answer>> request) {
        long asked = System.nanoTime();
        return request.get().whenComplete((answer, failure) -> {
            if (failure == null) {
                if (answer instanceof Held held) {
                    maxHold = held.maxHold();
                }
                accept(answer, asked);
            } else if (failure instanceof HoldfastException refused) {
                lose(String.valueOf(refused.getMessage()));
            }
        });
    }

    /**
     * Applies a response of the sidecar, which extends this lease, starts its hand-over, or marks it as lost.
     *
     * @param asked the {@link System#nanoTime} just before the request was sent
     */
    void accept(Answer answer, long asked) {
        if (timeToWork().isNegative()) {
            lose(whyExpired()); // Check the local deadline first, so that a stall is reported as the cause.
        }
        answeredAt = System.nanoTime();
        if (answer instanceof Held held && held.fencingToken() == fencingToken()) {
            extend(asked, held.validFor());
            if (held.isHandingOver()) {
                stop("this pod is handing over");
            }
        } else if (answer instanceof NotHeld refused) {
            lose(refused.why());
        } else {
            lose("this pod has lost it, and then acquired it again with a new token");
        }
    }

    /** Extends the deadline. It never moves back, because a validity that was granted earlier still holds. */
    private synchronized void extend(long asked, Duration validFor) {
        members.forEach(member -> member.extend(asked, validFor));
        readers.removeExpired();
        long until = asked + validFor.toNanos();
        if (until - deadline > 0) {
            deadline = until;
            promise = validFor.compareTo(promise) > 0 ? validFor : promise;
        }
    }

    /** Marks the lease as lost through a failure, and tells its work to stop, unless the lease is already closed. */
    void lose(String reason) {
        hasFailed = true;
        endWork(reason);
    }

    private void endWork(String reason) {
        if (!isClosed.get()) {
            lost.complete(reason);
        }
    }

    /** Tells the work to stop for a reason that is no failure, such as a hand-over or the closing of the client. */
    void stop(String reason) {
        if (!lost.isDone()) {
            isStoppedInOrder = true;
        }
        endWork(reason);
    }

    boolean isStoppedInOrder() {
        return isStoppedInOrder;
    }

    private void keepRenewing(Supplier<CompletableFuture<Answer>> request) {
        if (isHeld() || (isClientClosed && worker != null && isHandingOver())) {
            renew(request)
                    .whenComplete((answer, failure) -> nextRenewal =
                            after(failure == null ? period() : period().dividedBy(10), () -> keepRenewing(request)));
        }
    }

    private void watchDeadline() {
        if (timeToWork().isNegative()) {
            lose(whyExpired());
        } else if (!isClosed.get() && !lost.isDone()) {
            scheduleCheck();
        }
    }

    /**
     * Schedules the next check of the deadline. Once a renewal is overdue, the checks are frequent, because their
     * delays measure how long this process was stalled.
     */
    private void scheduleCheck() {
        long left = timeToWork().toNanos();
        long untilOverdue = left - promise.toNanos() / 2;
        long delay = untilOverdue > 0 ? untilOverdue : Math.min(left, promise.toNanos() / 20);
        stalled = untilOverdue > 0 ? 0 : stall();
        checkAt = System.nanoTime() + delay;
        nextCheck = after(Duration.ofNanos(delay), this::watchDeadline);
    }

    private long stall() {
        return stalled + Math.max(0, System.nanoTime() - checkAt);
    }

    private String whyExpired() {
        if (stall() > promise.toNanos() / 4) {
            return "this process was blocked or paused for at least " + TimeUnit.NANOSECONDS.toMillis(stall())
                    + " ms, so it could not renew the lease; give it more CPU, or shorten its garbage collections";
        }
        // A healthy sidecar responds once in each renewal interval. Half of the validity allows for one renewal in
        // flight.
        boolean isAnswered = System.nanoTime() - answeredAt < promise.toNanos() / 2;
        return isAnswered
                ? "the sidecar was slow, too few Redis nodes answered in time, or the lock's maxHold is over"
                : "the sidecar did not answer in time";
    }

    private Duration period() {
        return period(Duration.ZERO);
    }

    /**
     * Returns the time from one renewal or poll to the next.
     *
     * @param pollAfter the interval that the sidecar has requested; zero for a key, or if an older sidecar reports none
     */
    Duration period(Duration pollAfter) {
        long usual =
                pollAfter.isZero() ? promise.toNanos() / (first.leaseId().isEmpty() ? 10 : 3) : pollAfter.toNanos();
        // Renew earlier after a slow response, which has already used up a part of its validity.
        return Duration.ofNanos(Math.min(usual, Math.max(timeToWork().toNanos() / 2, usual / 10)));
    }

    /**
     * Returns the time until the work has to stop, unless the sidecar extends the lease. The last tenth of a lease is
     * reserved for stopping.
     */
    private Duration timeToWork() {
        // Read the validity before the deadline, because extend writes them in the opposite order.
        Duration reserve = promise.dividedBy(10);
        return Duration.ofNanos(deadline - System.nanoTime()).minus(reserve);
    }

    private Future<?> after(Duration delay, Runnable task) {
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
        return name + (isHeld() ? " is held" : " is not held") + " with token " + fencingToken();
    }
}
