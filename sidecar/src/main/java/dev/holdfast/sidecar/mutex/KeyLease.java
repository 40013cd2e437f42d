package dev.holdfast.sidecar.mutex;

import dev.holdfast.contract.DurationText;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The lease on one key of a Mutex lock, which the application holds until it is released or lost. Thread-safe, and
 * never blocks.
 *
 * <p>The engine always renews the lease on the Redis nodes. Without {@code autoRenew}, the application must also renew
 * the key before a deadline. When that deadline passes, this process releases the key, so that the next waiter need not
 * wait for the lease to expire.
 *
 * <p>Each change is saved as {@link KeyNote} before a response reports it, so that the next sidecar process can resume
 * the key.
 */
public final class KeyLease implements Grant {

    /**
     * The longest time for which the Redis nodes keep refusing a key after its release. It is limited because no caller
     * can end that time early.
     */
    public static final Duration LONGEST_KEPT = Duration.ofDays(1);

    /**
     * How long a release waits for the observers, which notify the application of the loss before the next holder can
     * acquire the key.
     */
    private static final Duration OBSERVER_PATIENCE = Duration.ofSeconds(2);

    /** A caller that has not disconnected within this time after a response is assumed to have read it. */
    private static final Duration READ_WITHIN = Duration.ofSeconds(5);

    private final String id;
    private final String lock;
    private final boolean isOneOfSeveral;
    private final Key key;
    private final Terms terms;
    private final Caller caller;
    private final Optional<KeyNote.Group> group;
    private final Lease lease;
    private final Supplier<Duration> longestLease;
    private volatile Optional<Duration> maxHold;
    private final Instant since;
    private final Environment environment;
    private final Leases leases;
    private final List<Supplier<CompletableFuture<?>>> observers = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final CompletableFuture<Void> givenBack = new CompletableFuture<>();
    /** The number of responses about this key that the application may have read. */
    private final AtomicInteger reports = new AtomicInteger();

    private volatile boolean isSupervised;
    private Duration leaseDuration;
    private Tick renewedAt;
    private Environment.@Nullable Timer deadline;

    /** Marks the key as acknowledged {@link #READ_WITHIN} after the last response. */
    private Environment.@Nullable Timer receipt;

    private Tick usedAt;
    private boolean atRisk;

    /**
     * Whether the application is known to have learned that it holds this key. Always true without {@code autoRenew}.
     */
    private boolean isKnown;

    /** Whether the application was granted the whole time until its deadline; see {@link #promiseAll}. */
    private boolean isPromisedAll;

    private Optional<Ending> leaving;
    private @Nullable Ending ending;

    /**
     * Wraps an engine lease that was just acquired or resumed.
     *
     * @param note the initial state of a new key, or the state that the previous process saved
     */
    KeyLease(Lock lock, Supplier<Duration> longestLease, Key key, KeyNote note, Lease lease, Leases leases) {
        this.longestLease = longestLease;
        this.maxHold = lock.maxHold();
        this.id = note.id();
        this.lock = lock.name();
        this.isOneOfSeveral = lock.holders() > 1 || lease.slot() > 0; // A resumed slot may exceed a lowered limit.
        this.key = key;
        this.terms = note.terms();
        this.caller = note.caller();
        this.group = note.group();
        this.lease = lease;
        this.since = note.since();
        this.leases = leases;
        this.leaseDuration = note.leaseDuration();
        this.environment = leases.environment();
        this.renewedAt = note.renewedAt();
        this.usedAt = environment.now();
        this.isKnown = note.isKnown();
        this.leaving = note.leaving();
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public String lock() {
        return lock;
    }

    public Key key() {
        return key;
    }

    public boolean autoRenew() {
        return terms.autoRenew();
    }

    @Override
    public Terms terms() {
        return terms;
    }

    @Override
    public Caller caller() {
        return caller;
    }

    /** Whether the application has neither acquired nor renewed the key for this time. */
    synchronized boolean isUnusedFor(Duration time) {
        return environment.now().mostSince(renewedAt) > time.toNanos();
    }

    /** The time since the last response about this key, or since this process resumed it. */
    public synchronized Duration idleFor() {
        return Duration.ofNanos(environment.now().leastSince(usedAt));
    }

    /**
     * Releases the key once its granted validity has ended. Call it when the process that acquired the key has died.
     */
    public void abandon() {
        handOver(Ending.ABANDONED);
    }

    @Override
    public Instant since() {
        return since;
    }

    /** The zero-based slot of this holder of the key; empty if the key can have only one holder. */
    public Optional<Integer> slot() {
        return isOneOfSeveral ? Optional.of(lease.slot()) : Optional.empty();
    }

    /** The fencing token, which is greater than that of any earlier holder of this key and slot, and less than 2^53. */
    public long fencingToken() {
        return lease.fencingToken();
    }

    @Override
    public synchronized Duration promise() {
        return promise(untilDeadline());
    }

    synchronized Duration promise(Duration atMost) {
        usedAt = environment.now();
        Duration own = untilDeadline();
        return ending == null ? lease.promise(own.compareTo(atMost) < 0 ? own : atMost) : Duration.ZERO;
    }

    /** The lock's current {@code maxHold}; empty if it has none. */
    public Optional<Duration> maxHold() {
        return maxHold;
    }

    /** The group of keys with which this key was acquired; empty if it was acquired alone. */
    Optional<KeyNote.Group> group() {
        return group;
    }

    /**
     * Grants the application the whole time until its deadline, for responses that cannot state a shorter validity, as
     * in the Dapr API. The last part of that time depends on future renewals. If this process stops before the
     * deadline, the Redis nodes refuse the key until then.
     *
     * @return false if the key is no longer held
     */
    public synchronized boolean promiseAll() {
        boolean isPromised = promise().isPositive() && lease.promiseAll(untilDeadline());
        isPromisedAll |= isPromised;
        return isPromised;
    }

    /**
     * How long from now the key is certain to be held; zero if it is not held. Unlike {@link #promise()}, this grants
     * no validity, so no hand-over waits for it.
     */
    public synchronized Duration validFor() {
        if (ending != null) {
            return Duration.ZERO;
        }
        Duration valid = lease.validFor();
        Duration own = untilDeadline();
        return own.compareTo(valid) < 0 ? own : valid;
    }

    /** Whether renewals fail and less than half of the lease is left. */
    public synchronized boolean isAtRisk() {
        return atRisk && ending == null;
    }

    @Override
    public synchronized Optional<Ending> ending() {
        return ending == null && !validFor().isPositive() ? Optional.of(lateEnding()) : Optional.ofNullable(ending);
    }

    @Override
    public CompletableFuture<Void> ended() {
        return ended.copy();
    }

    /**
     * Adds an observer that runs when the lease becomes at risk, recovers or ends. A release waits up to two seconds
     * for the future that the observer returns.
     */
    public void observe(Supplier<CompletableFuture<?>> observer) {
        observers.add(observer);
    }

    @Override
    public synchronized CompletableFuture<Renewal> renew(Optional<Duration> longer) {
        if (!validFor().isPositive()) {
            return CompletableFuture.completedFuture(new Renewal.Lost());
        }
        Duration longest = longestLease.get();
        if (longer.filter(asked -> asked.compareTo(longest) > 0).isPresent()) {
            throw new BadRequestException(
                    "leaseDuration " + DurationText.format(longer.get())
                            + " is above the maxLeaseDuration " + DurationText.format(longest)
                            + " of the lock or its node set; shorten leaseDuration, and renew the lease for as long as you need the key");
        }
        // The limit may have been lowered since the last request.
        Duration allowed = Collections.min(List.of(longer.orElse(leaseDuration), longest));
        CompletableFuture<Renewal> renewal = BadRequestException.ifRefused(() -> lease.renew(allowed));
        leaseDuration = longer.orElse(leaseDuration);
        renewedAt = environment.now();
        save();
        watch();
        return renewal;
    }

    @Override
    public CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor) {
        return end(
                Ending.RELEASED,
                keepFor.isPresent(),
                () -> keepFor.map(lease::releaseAndKeep).orElseGet(lease::release));
    }

    /** Like {@link #release}, but the next holder waits for {@code lockDelay}. */
    public CompletableFuture<ReleaseResult> releaseAfterKill() {
        return end(Ending.RELEASED, false, () -> lease.release("", Departure.VANISHED));
    }

    /**
     * Records that holdfast-run is responsible for releasing this key. If the key ends without such a release, the
     * program is assumed to have been killed, and the next holder waits for {@code lockDelay}.
     */
    public void supervise() {
        isSupervised = true;
    }

    @Override
    public Runnable report() {
        reports.incrementAndGet();
        AtomicBoolean isUnread = new AtomicBoolean();
        confirmLaterUnless(isUnread);
        return () -> {
            if (!isUnread.getAndSet(true) && reports.decrementAndGet() == 0) {
                giveBack();
            }
        };
    }

    private synchronized void confirmLaterUnless(AtomicBoolean isUnread) {
        if (!isKnown && ending == null) {
            cancel(receipt);
            receipt = environment.after(READ_WITHIN.toNanos(), () -> {
                if (!isUnread.get()) {
                    confirm();
                }
            });
        }
    }

    @Override
    public synchronized void confirm() {
        if (!isKnown) {
            isKnown = true;
            cancel(receipt);
            save();
        }
    }

    synchronized void save() {
        if (ending == null) {
            lease.save(new KeyNote(id, terms, caller, since, leaseDuration, renewedAt, isKnown, leaving, group).text());
        }
    }

    /** Continues a lease that the previous sidecar process saved, or starts its hand-over if it cannot continue. */
    void resume() {
        reports.incrementAndGet(); // The application may have read a response of the previous process.
        Optional<Ending> why;
        synchronized (this) {
            isPromisedAll = caller.kind() == Caller.Kind.OWNER;
            why = caller.kind() == Caller.Kind.STREAM ? Optional.of(Ending.RESTARTED) : leaving;
        }
        why.ifPresentOrElse(this::handOver, this::awaitCaller);
    }

    /**
     * Hands over a resumed, unacknowledged key unless its caller makes contact within one lease duration. The previous
     * process could not tell whether the caller read its response, and if it did not, the key would be renewed forever.
     * A caller that relies on the key sends a request within that time, because no response grants more validity.
     */
    private synchronized void awaitCaller() {
        if (!isKnown && ending == null) {
            environment.after(leaseDuration.toNanos(), () -> {
                if (reports.get() > 1) { // The request was retried, but that response may go unread too.
                    awaitCaller();
                } else if (!isKnown()) {
                    givenBack.complete(null);
                    handOver(Ending.RESTARTED);
                }
            });
        }
    }

    private synchronized boolean isKnown() {
        return isKnown;
    }

    @Override
    public void giveBack() {
        givenBack.complete(null);
        end(Ending.RELEASED, false, () -> lease.release("", Departure.UNREPORTED));
    }

    @Override
    public CompletableFuture<Void> givenBack() {
        return givenBack.copy();
    }

    /** Stops extending the validity, and releases the key when the validity granted so far has ended. */
    void handOver(Ending why) {
        // This call may be delayed. If the application's deadline has passed by now, the lease ends as expired or lost,
        // as if the application had crashed.
        Ending truly = validFor().isPositive() ? why : lateEnding();
        synchronized (this) {
            leaving = Optional.of(truly);
            save();
        }
        lease.stopPromising().thenRun(() -> end(truly));
    }

    CompletableFuture<ReleaseResult> end(Ending why) {
        Duration kept = why == Ending.STOPPED ? keptAfterStop() : Duration.ZERO;
        if (kept.toMillis() > 0) {
            return end(why, true, () -> lease.releaseAndKeep(kept));
        }
        // Decide whether the next holder must wait for lockDelay. A query of an application that has exited may still
        // be running, and rely on validity that this release cuts short.
        boolean isVanished = isSupervised
                || (why == Ending.STOPPED && lease.promisedFor().isPositive())
                || why == Ending.EXPIRED
                || why == Ending.LOST
                || why == Ending.ABANDONED
                || why == Ending.RESTARTED;
        return end(why, false, () -> lease.release("", isVanished ? Departure.VANISHED : Departure.IN_ORDER));
    }

    /**
     * How long the Redis nodes keep refusing the key after this process stops. As in Dapr, a key that was locked with
     * an owner name outlives its pod. Applications that never unlock rely on that to run a job only once per period.
     */
    private synchronized Duration keptAfterStop() {
        Duration left = isPromisedAll ? untilDeadline() : Duration.ZERO;
        return left.compareTo(LONGEST_KEPT) < 0 ? left : LONGEST_KEPT;
    }

    /**
     * Ends the lease unless it has already ended, notifies the observers, and then releases the key on the Redis nodes.
     *
     * @param isKept whether the release has a {@code keepFor}
     */
    private CompletableFuture<ReleaseResult> end(
            Ending why, boolean isKept, Supplier<CompletableFuture<Boolean>> release) {
        boolean held;
        Ending truly;
        synchronized (this) {
            if (ending != null) {
                return CompletableFuture.completedFuture(ReleaseResult.NOT_HELD);
            }
            held = validFor().isPositive();
            boolean late = !held && (why == Ending.RELEASED || why == Ending.STOPPED);
            truly = late ? lateEnding() : why;
            // Stop saving the lease, so that the next process cannot resume a key whose end was reported. With keepFor,
            // keep saving: the engine replaces the saved lease with the keepFor, which must not be lost.
            if (!isKept) {
                lease.stopSaving();
            }
            ending = truly;
            cancel(deadline);
            cancel(receipt);
        }
        leases.ended(this, truly);
        ended.complete(null);
        return notifyObservers()
                .thenCompose(_ -> release.get())
                .thenApply(isConfirmed -> !held
                        ? ReleaseResult.NOT_HELD
                        : isConfirmed ? ReleaseResult.CONFIRMED : ReleaseResult.UNCONFIRMED);
    }

    /** Applies the changed settings of the lock. */
    void change(Lock now) {
        maxHold = now.maxHold();
        lease.limit(now.maxHold());
        if (lease.slot() >= now.holders()) {
            handOver(Ending.FEWER_HOLDERS);
        }
    }

    /**
     * Schedules or reschedules the timer for the application's renewal deadline. Does nothing with {@code autoRenew}.
     */
    synchronized void watch() {
        if (!terms.autoRenew() && ending == null) {
            cancel(deadline);
            deadline = environment.after(Math.max(1, untilDeadline().toNanos()), this::onDeadline);
        }
    }

    private static void cancel(Environment.@Nullable Timer timer) {
        if (timer != null) {
            timer.cancel();
        }
    }

    void on(LeaseEvent event) {
        switch (event) {
            case LeaseEvent.AtRisk _ -> risk(true);
            case LeaseEvent.Recovered _ -> risk(false);
            case LeaseEvent.Overdue _ -> handOver(Ending.MAX_HOLD);
            case LeaseEvent.Ended _ -> end(Ending.LOST);
        }
    }

    /** Why the validity has run out: the application missed its deadline, or the engine lost the lease. */
    private Ending lateEnding() {
        return lease.isHeld() ? Ending.EXPIRED : Ending.LOST;
    }

    private Duration untilDeadline() {
        long passed = environment.now().mostSince(renewedAt);
        return terms.autoRenew()
                ? Duration.ofNanos(Long.MAX_VALUE)
                : Duration.ofNanos(Math.max(0, leaseDuration.toNanos() - passed));
    }

    private void onDeadline() {
        boolean over;
        synchronized (this) {
            over = !untilDeadline().isPositive();
            if (!over) {
                watch();
            }
        }
        if (over) {
            handOver(Ending.EXPIRED); // An earlier response may have granted validity beyond the deadline.
        }
    }

    private void risk(boolean now) {
        synchronized (this) {
            atRisk = now;
        }
        notifyObservers();
    }

    private CompletableFuture<?> notifyObservers() {
        if (observers.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        return CompletableFuture.allOf(observers.stream().map(Supplier::get).toArray(CompletableFuture[]::new))
                .orTimeout(OBSERVER_PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                .handle((_, _) -> null);
    }

    /** The result of a release, ordered from best to worst. */
    public enum ReleaseResult {
        /** A quorum of Redis nodes has confirmed the release. */
        CONFIRMED,
        /** Too few Redis nodes responded. The key becomes free when its lease expires. */
        UNCONFIRMED,
        /** The key was not held. */
        NOT_HELD
    }

    /** Why a key's lease has ended. The constant names appear in saved state, responses and metrics. */
    public enum Ending {
        /** The application released the key, or closed the stream that held it. */
        RELEASED,
        /** The application did not renew the key before its deadline. */
        EXPIRED,
        /** The lease could not be renewed on a quorum of Redis nodes in time. */
        LOST,
        /** The application held the key for longer than the lock's {@code maxHold}. */
        MAX_HOLD,
        /** The lock's {@code holders} was lowered, which removed this holder's slot. */
        FEWER_HOLDERS,
        /** The caller is presumed dead, because no application container is running or all have restarted. */
        ABANDONED,
        /** The sidecar is shutting down. */
        STOPPED,
        /**
         * The sidecar has restarted, and the key was held by a stream, by a caller that has not made contact since, or
         * in a group that could not be resumed completely.
         */
        RESTARTED;

        /** The name of this reason in responses and metrics, such as {@code max-hold}. */
        public String reason() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
