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
 * A key that an application holds, until it is released or lost. Thread-safe, and never blocks.
 *
 * <p>The engine always renews the lease on the nodes. If the application must renew the key itself, the key also has a
 * deadline. When the deadline passes, this process releases the key, so that the next waiter does not wait for the
 * lease to expire.
 *
 * <p>Each change is saved in a {@link KeyNote} before an answer reports it, so that the next process can resume the
 * key.
 */
public final class KeyLease implements Grant {

    /** The longest time for which the nodes refuse a key that no process holds. No caller can end that time. */
    public static final Duration LONGEST_KEPT = Duration.ofDays(1);

    /**
     * How long a release waits for observers. They report the loss to the application before the next holder acquires
     * the key.
     */
    private static final Duration OBSERVER_PATIENCE = Duration.ofSeconds(2);

    /** A caller that has not hung up by this time after its answer counts as having read it. */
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
    /** How many answers the application may have read. */
    private final AtomicInteger reports = new AtomicInteger();

    private volatile boolean isSupervised;
    private Duration leaseDuration;
    private Tick renewedAt;
    private Environment.@Nullable Timer deadline;
    private Environment.@Nullable Timer receipt;
    private Tick usedAt;
    private boolean atRisk;
    private boolean isKnown;
    private boolean isPromisedAll;
    private Optional<Ending> leaving;
    private @Nullable Ending ending;

    /** @param note of a new key, or as an earlier process saved it */
    KeyLease(Lock lock, Supplier<Duration> longestLease, Key key, KeyNote note, Lease lease, Leases leases) {
        this.longestLease = longestLease;
        this.maxHold = lock.maxHold();
        this.id = note.id();
        this.lock = lock.name();
        this.isOneOfSeveral = lock.holders() > 1 || lease.slot() > 0; // A resumed slot may have been removed.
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

    /** Releases the key when its last promise has run out, because the process that acquired it has died. */
    public void abandon() {
        handOver(Ending.ABANDONED);
    }

    @Override
    public Instant since() {
        return since;
    }

    /** The slot of this holder of the key, from 0 on; empty if the key can have only one holder. */
    public Optional<Integer> slot() {
        return isOneOfSeveral ? Optional.of(lease.slot()) : Optional.empty();
    }

    /** Larger than the token of any earlier holder of this key in this slot; below 2^53. */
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

    /** Empty unless the key was acquired together with others. */
    Optional<KeyNote.Group> group() {
        return group;
    }

    /**
     * Promises the application the whole time until its deadline, for answers that cannot name a shorter one. The last
     * part of it depends on later renewals. If this process stops before the deadline, the nodes refuse the key until then.
     *
     * @return false if the key is not held any more
     */
    public synchronized boolean promiseAll() {
        boolean isPromised = promise().isPositive() && lease.promiseAll(untilDeadline());
        isPromisedAll |= isPromised;
        return isPromised;
    }

    /**
     * How long the key is held for certain, from this instant; zero if it is not held. This is no promise, so no
     * hand-over waits for it.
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

    /** Runs the observer after each change. A release waits for the future that it returns, for two seconds at most. */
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

    /** Says that a supervisor releases this key. If this process stops without that, the program was killed. */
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

    /** Continues where an earlier process stopped. */
    void resume() {
        reports.incrementAndGet(); // The application may have read an answer of that process.
        Optional<Ending> why;
        synchronized (this) {
            isPromisedAll = caller.kind() == Caller.Kind.OWNER;
            why = caller.kind() == Caller.Kind.STREAM ? Optional.of(Ending.RESTARTED) : leaving;
        }
        why.ifPresentOrElse(this::handOver, this::awaitCaller);
    }

    /**
     * The earlier process could not see whether the caller read its answer. If it did not, this process would renew the
     * key for ever. A caller that relies on the key asks again within a lease, because no answer promises more.
     */
    private synchronized void awaitCaller() {
        if (!isKnown && ending == null) {
            environment.after(leaseDuration.toNanos(), () -> {
                if (reports.get() > 1) { // The request came again, but that answer may stay unread too.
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

    /** Stops promising, and releases the key when the last promise expires. */
    void handOver(Ending why) {
        // This may run late. If the application's deadline has passed by then, the application counts as vanished.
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
        // A query of an application that has ended may still run, and rely on a validity that this release cuts short.
        boolean isVanished = isSupervised
                || (why == Ending.STOPPED && lease.promisedFor().isPositive())
                || why == Ending.EXPIRED
                || why == Ending.LOST
                || why == Ending.ABANDONED
                || why == Ending.RESTARTED;
        return end(why, false, () -> lease.release("", isVanished ? Departure.VANISHED : Departure.IN_ORDER));
    }

    /**
     * An owner's key outlives its pod, as in Dapr. Applications rely on that when they never unlock, so that a job runs
     * only once in a period.
     */
    private synchronized Duration keptAfterStop() {
        Duration left = isPromisedAll ? untilDeadline() : Duration.ZERO;
        return left.compareTo(LONGEST_KEPT) < 0 ? left : LONGEST_KEPT;
    }

    /** @param isKept whether the release has a {@code keepFor} */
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
            // The next process must not resume a key whose end was reported. But it must not lose a keepFor either,
            // which the engine saves in place of the lease.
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

    /** Sets the timer for the application's deadline. */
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
            handOver(Ending.EXPIRED); // An earlier answer may have promised the application more time.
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

    /** What a release has achieved, from best to worst. */
    public enum ReleaseResult {
        /** A quorum of nodes has confirmed it. */
        CONFIRMED,
        /** Too few nodes answered. The key is free when its lease expires. */
        UNCONFIRMED,
        /** The key was not held. */
        NOT_HELD
    }

    /** Why a key is not held any more. */
    public enum Ending {
        /** Released by the application, or its stream closed. */
        RELEASED,
        /** The application did not renew it in time. */
        EXPIRED,
        /** No quorum of nodes renewed it in time. */
        LOST,
        /** The application held it for the lock's {@code maxHold}. */
        MAX_HOLD,
        /** The lock allows fewer holders now. */
        FEWER_HOLDERS,
        /** No container of the application runs, or all have restarted. */
        ABANDONED,
        /** This process stops. */
        STOPPED,
        /** An earlier process acquired it for a stream, or for a caller that has not asked since. */
        RESTARTED;

        /** The word for it in answers and metrics, such as {@code max-hold}. */
        public String reason() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
