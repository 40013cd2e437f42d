package dev.holdfast.sidecar.mutex;

import dev.holdfast.contract.DurationText;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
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
 * <p>A <em>pinned</em> key is for work that cannot be told to stop, as with ShedLock and Dapr. Its deadline may be far
 * away, and the Redis nodes refuse the key until then even if this process fails; see {@link InternalLease#pin}. It grants no
 * validity that a hand-over would wait for, so only a release, a limit, or proof that the caller has died may end it.
 *
 * <p>Each change is saved as {@link KeyResumeState} before a response reports it, so that the next sidecar process can resume
 * the key.
 */
public final class KeyLease implements Grant {

    /**
     * The maximum {@code keepFor}: how long a key may stay locked in Redis after its holder has released it. There is a
     * limit because nobody can unlock such a key early.
     */
    public static final Duration MAX_KEEP_LOCKED_AFTER_RELEASE = Duration.ofDays(1);

    /**
     * How long a release waits for the observers to finish. The wait lets them notify the application that it has lost
     * the key before the next holder can acquire it.
     */
    private static final Duration OBSERVER_TIMEOUT = Duration.ofSeconds(2);

    private final String id;
    private final String lockName;
    private final boolean allowsMultipleHolders;
    private final Key key;
    private volatile AcquireOptions options;
    private final Caller caller;
    private final Optional<KeyResumeState.GroupRef> group;
    private final InternalLease lease;
    private final Supplier<Duration> maxLeaseDuration;
    private volatile Optional<Duration> maxHold;
    private final Instant acquiredAt;
    private final Environment environment;
    private final KeyLeaseRegistry keyLeaseRegistry;
    private final List<Supplier<CompletableFuture<?>>> observers = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Void> whenEnded = new CompletableFuture<>();
    private final CompletableFuture<Void> whenReleasedUnacknowledged = new CompletableFuture<>();
    private final KeyAcknowledgement acknowledgement;

    private volatile boolean isHeldByHoldfastRun;
    private Duration leaseDuration;

    /** When the application acquired or last renewed the key. The engine's renewals do not count. */
    private Tick renewedAt;

    private Environment.Timer renewalDeadlineTimer = () -> {};
    private Tick lastUsedAt;
    private boolean isAtRiskOfExpiry;
    private Optional<EndReason> handOverReason;
    private @Nullable EndReason endReason;

    /**
     * Wraps an engine lease that was just acquired or resumed.
     *
     * @param state the initial state of a new key, or the state that the previous process saved
     */
    KeyLease(
            Lock lock,
            Supplier<Duration> maxLeaseDuration,
            Key key,
            KeyResumeState state,
            InternalLease lease,
            KeyLeaseRegistry keyLeaseRegistry) {
        this.maxLeaseDuration = maxLeaseDuration;
        this.maxHold = lock.maxHold();
        this.id = state.id();
        this.lockName = lock.name();
        // Check the slot too. A lease that is resumed after a sidecar restart may have a slot above 0, although the
        // lock has since been changed to a single holder.
        this.allowsMultipleHolders = lock.holders() > 1 || lease.slot() > 0;
        this.key = key;
        this.options = state.options();
        this.caller = state.caller();
        this.group = state.group();
        this.lease = lease;
        this.acquiredAt = state.acquiredAt();
        this.keyLeaseRegistry = keyLeaseRegistry;
        this.leaseDuration = state.leaseDuration();
        this.environment = keyLeaseRegistry.environment();
        this.renewedAt = state.renewedAt();
        this.lastUsedAt = environment.now();
        this.acknowledgement = new KeyAcknowledgement(environment, state.isAcknowledgedByCaller());
        this.handOverReason = state.handOverReason();
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public String lock() {
        return lockName;
    }

    public Key key() {
        return key;
    }

    @Override
    public Optional<KeyLease> onlyKey() {
        return Optional.of(this);
    }

    public boolean autoRenew() {
        return options.autoRenew();
    }

    public boolean isPinned() {
        return options.isPinned();
    }

    boolean hasPinId(String pinId) {
        return isPinned() && lease.id().equals(pinId);
    }

    @Override
    public AcquireOptions options() {
        return options;
    }

    @Override
    public Caller caller() {
        return caller;
    }

    /** Whether more than the given time has passed since the application acquired or last renewed the key. */
    synchronized boolean isUnrenewedFor(Duration time) {
        return environment.now().mostSince(renewedAt) > time.toNanos();
    }

    /** The time since the last response about this key, or since this process resumed it. */
    public synchronized Duration timeSinceLastUse() {
        return Duration.ofNanos(environment.now().leastSince(lastUsedAt));
    }

    /**
     * Releases the key once its granted validity has ended. Call it when the process that acquired the key has died.
     */
    public void releaseAsAbandoned() {
        handOver(EndReason.ABANDONED);
    }

    @Override
    public Instant acquiredAt() {
        return acquiredAt;
    }

    /** The zero-based slot of this holder of the key; empty if the key can have only one holder. */
    public Optional<Integer> slot() {
        return allowsMultipleHolders ? Optional.of(lease.slot()) : Optional.empty();
    }

    /** The fencing token, which is greater than that of any earlier holder of this key and slot, and less than 2^53. */
    public long fencingToken() {
        return lease.fencingToken();
    }

    @Override
    public synchronized Duration grantValidity() {
        return grantValidity(timeUntilRenewalDeadline());
    }

    synchronized Duration grantValidity(Duration atMost) {
        lastUsedAt = environment.now();
        if (isPinned()) {
            return Collections.min(List.of(validFor(), lease.untilMaxHold()));
        }
        Duration own = timeUntilRenewalDeadline();
        return endReason == null ? lease.promise(own.compareTo(atMost) < 0 ? own : atMost) : Duration.ZERO;
    }

    /** The lock's current {@code maxHold}; empty if it has none. */
    public Optional<Duration> maxHold() {
        return maxHold;
    }

    /** The group of keys with which this key was acquired; empty if it was acquired alone. */
    Optional<KeyResumeState.GroupRef> group() {
        return group;
    }

    /**
     * Replaces the times of a pinned key with ones that count from now.
     *
     * @return {@link Renewal.Missed} if too few Redis nodes responded. The engine then retries
     */
    public synchronized CompletableFuture<Renewal> extendPin(Duration atMost, Duration atLeast) {
        if (!validFor().isPositive()) {
            return CompletableFuture.completedFuture(new Renewal.Lost());
        }
        options = AcquireOptions.pinned(atMost, atLeast, options.waitTimeout());
        leaseDuration = atMost;
        restartRenewalDeadline();
        return writePin();
    }

    /** Pins the key on the Redis nodes until its deadline or the lock's {@code maxHold}, and for its minimum time. */
    synchronized CompletableFuture<Renewal> writePin() {
        Duration atMost = Collections.min(List.of(timeUntilRenewalDeadline(), lease.untilMaxHold()));
        return lease.pin(Collections.max(List.of(atMost, remainingMinimumPin())));
    }

    /** How long the key must still stay locked if it is released now; zero or less if it need not. */
    private synchronized Duration remainingMinimumPin() {
        long passed = environment.now().leastSince(renewedAt);
        return options.pinAtLeast().orElse(Duration.ZERO).minusNanos(passed);
    }

    /**
     * How long from now the key is certain to be held; zero if it is not held. Unlike {@link #grantValidity()}, this
     * only reads the time, and does not make a hand-over wait until it has passed.
     */
    public synchronized Duration validFor() {
        if (endReason != null) {
            return Duration.ZERO;
        }
        Duration valid = lease.validFor();
        Duration own = timeUntilRenewalDeadline();
        return own.compareTo(valid) < 0 ? own : valid;
    }

    /** Whether renewals fail and less than half of the lease is left. */
    public synchronized boolean isAtRiskOfExpiry() {
        return isAtRiskOfExpiry && endReason == null;
    }

    @Override
    public synchronized Optional<EndReason> endReason() {
        return endReason == null && !validFor().isPositive()
                ? Optional.of(expiryReason())
                : Optional.ofNullable(endReason);
    }

    @Override
    public synchronized Optional<EndReason> endingReason() {
        return handOverReason.or(
                () -> lease.isPromisedUntilMaxHold() ? Optional.of(EndReason.MAX_HOLD) : Optional.empty());
    }

    /** How long the application may still rely on the validity that it has been granted. */
    Duration remainingGrantedValidity() {
        return lease.promisedFor();
    }

    @Override
    public CompletableFuture<Void> whenEnded() {
        return whenEnded.copy();
    }

    /**
     * Adds an observer that runs when the lease becomes at risk, recovers or ends. A release waits up to two seconds
     * for the future that the observer returns.
     */
    public void observe(Supplier<CompletableFuture<?>> observer) {
        observers.add(observer);
    }

    @Override
    public synchronized CompletableFuture<Renewal> renew(Optional<Duration> newLeaseDuration) {
        if (isPinned()) {
            throw new BadRequestException("the key is pinned, so it needs no renewal; send pinFor to hold it longer");
        }
        if (!validFor().isPositive()) {
            return CompletableFuture.completedFuture(new Renewal.Lost());
        }
        Duration maxDuration = maxLeaseDuration.get();
        if (newLeaseDuration.filter(asked -> asked.compareTo(maxDuration) > 0).isPresent()) {
            throw new BadRequestException("leaseDuration " + DurationText.format(newLeaseDuration.get())
                    + " is above the maxLeaseDuration " + DurationText.format(maxDuration)
                    + " of the lock or its node set; shorten leaseDuration, and renew the lease for as long as you need the key."
                    + " Otherwise raise the lock's spec.maxLeaseDuration, which defaults to its leaseDuration");
        }
        // Cap the duration that Redis gets. A renewal without a new duration reuses the previous one, and the lock's
        // maxLeaseDuration may have been lowered since then.
        Duration allowed = Collections.min(List.of(newLeaseDuration.orElse(leaseDuration), maxDuration));
        CompletableFuture<Renewal> renewal = BadRequestException.wrapValidation(() -> lease.renew(allowed));
        leaseDuration = newLeaseDuration.orElse(leaseDuration);
        restartRenewalDeadline();
        return renewal;
    }

    private synchronized void restartRenewalDeadline() {
        renewedAt = environment.now();
        saveResumeState();
        scheduleRenewalDeadline();
    }

    @Override
    public CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor) {
        Duration kept = Collections.max(List.of(keepFor.orElse(Duration.ZERO), remainingMinimumPin()));
        return kept.toMillis() > 0
                ? end(EndReason.RELEASED, true, () -> lease.releaseAndKeep(kept))
                : end(EndReason.RELEASED, false, lease::release);
    }

    /** Releases the key now, but makes the next holder wait for {@code lockDelay}, as after a crash. */
    public CompletableFuture<ReleaseResult> releaseWithLockDelay() {
        return end(EndReason.RELEASED, false, () -> lease.release("", Departure.VANISHED));
    }

    /**
     * Records that holdfast-run is responsible for releasing this key. If the key ends without such a release, the
     * program is assumed to have been killed, and the next holder waits for {@code lockDelay}.
     */
    public void markHeldByHoldfastRun() {
        isHeldByHoldfastRun = true;
    }

    @Override
    public synchronized Runnable trackResponseDelivery() {
        return acknowledgement.trackResponse(this::markAcknowledgedByCaller, this::releaseUnacknowledged);
    }

    @Override
    public synchronized void markAcknowledgedByCaller() {
        if (!acknowledgement.isAcknowledged()) {
            acknowledgement.acknowledge();
            saveResumeState();
        }
    }

    synchronized void saveResumeState() {
        if (endReason == null) {
            lease.save(new KeyResumeState(
                            id,
                            options,
                            caller,
                            acquiredAt,
                            leaseDuration,
                            renewedAt,
                            acknowledgement.isAcknowledged(),
                            handOverReason,
                            group)
                    .serialize());
        }
    }

    /** Continues a lease that the previous sidecar process saved, or starts its hand-over if it cannot continue. */
    void resume() {
        Optional<EndReason> reason;
        synchronized (this) {
            acknowledgement.onResumed();
            reason = caller.kind() == Caller.Kind.STREAM ? Optional.of(EndReason.RESTARTED) : handOverReason;
        }
        reason.ifPresentOrElse(this::handOver, this::awaitCaller);
    }

    private synchronized void awaitCaller() {
        acknowledgement.awaitCaller(leaseDuration, this::awaitCaller, () -> {
            whenReleasedUnacknowledged.complete(null);
            handOver(EndReason.RESTARTED);
        });
    }

    @Override
    public void releaseUnacknowledged() {
        whenReleasedUnacknowledged.complete(null);
        end(EndReason.RELEASED, false, () -> lease.release("", Departure.UNREPORTED));
    }

    @Override
    public CompletableFuture<Void> whenReleasedUnacknowledged() {
        return whenReleasedUnacknowledged.copy();
    }

    /** Stops extending the validity, and releases the key when the validity granted so far has ended. */
    void handOver(EndReason reason) {
        // If the key is already no longer valid, for example because this call was delayed, ignore the given reason.
        // The lease then ends as expired or lost, as if the application had crashed.
        EndReason actualReason = validFor().isPositive() ? reason : expiryReason();
        synchronized (this) {
            handOverReason = Optional.of(actualReason);
            saveResumeState();
        }
        lease.stopPromising().thenRun(() -> end(actualReason));
    }

    CompletableFuture<ReleaseResult> end(EndReason reason) {
        Duration kept = timeToKeepLockedAfter(reason);
        if (kept.compareTo(MAX_KEEP_LOCKED_AFTER_RELEASE) > 0) {
            // Leave the pin on the nodes. Unlike a kept key, it can be revoked.
            return end(reason, true, () -> CompletableFuture.completedFuture(false));
        }
        if (kept.toMillis() > 0) {
            return end(reason, true, () -> lease.releaseAndKeep(kept));
        }
        // Decide whether the next holder must wait for lockDelay. It must if the application may have died with a
        // database query still running, because that query relies on the lock.
        boolean isVanished = isHeldByHoldfastRun
                || isPinned()
                || (reason == EndReason.STOPPED && lease.promisedFor().isPositive())
                || reason == EndReason.EXPIRED
                || reason == EndReason.LOST
                || reason == EndReason.ABANDONED
                || reason == EndReason.RESTARTED;
        return end(reason, false, () -> lease.release("", isVanished ? Departure.VANISHED : Departure.IN_ORDER));
    }

    /**
     * How long the key stays locked in Redis if it ends without the caller's release. A Dapr-style caller's key stays
     * locked for the whole requested time even if the pod is gone. Applications that never unlock rely on that to run a
     * job only once per period. Nothing renews the key then, so it becomes a kept key, which the operator copies to
     * restarted nodes.
     */
    private synchronized Duration timeToKeepLockedAfter(EndReason reason) {
        if (reason == EndReason.STOPPED && caller.kind() == Caller.Kind.OWNER) {
            return timeUntilRenewalDeadline();
        }
        return reason == EndReason.REVOKED ? Duration.ZERO : remainingMinimumPin();
    }

    /**
     * Ends the lease unless it has already ended, notifies the observers, and then releases the key on the Redis nodes.
     *
     * @param keepsKeyLocked whether the key stays locked in Redis for some time after the release
     */
    private CompletableFuture<ReleaseResult> end(
            EndReason reason, boolean keepsKeyLocked, Supplier<CompletableFuture<Boolean>> release) {
        boolean held;
        EndReason actualReason;
        synchronized (this) {
            if (endReason != null) {
                return CompletableFuture.completedFuture(ReleaseResult.NOT_HELD);
            }
            held = validFor().isPositive();
            boolean late = !held && (reason == EndReason.RELEASED || reason == EndReason.STOPPED);
            actualReason = late ? expiryReason() : reason;
            // Remove the lease from the saved state, so that the next sidecar process cannot resume a key that the
            // application was told has ended. Skip this if the key stays locked after its release (keepFor). In that
            // case, the engine overwrites the saved lease with how long the key stays locked, which must survive a
            // restart.
            if (!keepsKeyLocked) {
                lease.stopSaving();
            }
            endReason = actualReason;
            renewalDeadlineTimer.cancel();
            acknowledgement.onKeyEnded();
        }
        keyLeaseRegistry.onKeyEnded(this, actualReason);
        whenEnded.complete(null);
        return notifyObservers()
                .thenCompose(_ -> release.get())
                .thenApply(isConfirmed -> !held
                        ? ReleaseResult.NOT_HELD
                        : isConfirmed ? ReleaseResult.CONFIRMED : ReleaseResult.UNCONFIRMED);
    }

    /** Applies the changed settings of the lock. */
    void applySettings(Lock updated) {
        maxHold = updated.maxHold();
        // Dapr's API refuses an expiry above maxHold, and cannot shorten one that it has granted.
        lease.limit(caller.kind() == Caller.Kind.OWNER ? Optional.empty() : updated.maxHold());
        if (isPinned()) {
            writePin();
        }
        if (lease.slot() >= updated.holders()) {
            handOver(EndReason.FEWER_HOLDERS);
        }
    }

    /**
     * Schedules or reschedules the timer for the application's renewal deadline. Does nothing with {@code autoRenew}.
     */
    synchronized void scheduleRenewalDeadline() {
        if (!options.autoRenew() && endReason == null) {
            renewalDeadlineTimer.cancel();
            renewalDeadlineTimer =
                    environment.after(Math.max(1, timeUntilRenewalDeadline().toNanos()), this::onRenewalDeadline);
        }
    }

    void onLeaseEvent(LeaseEvent event) {
        switch (event) {
            case LeaseEvent.AtRisk _ -> setAtRisk(true);
            case LeaseEvent.Recovered _ -> setAtRisk(false);
            case LeaseEvent.Overdue _ -> handOver(EndReason.MAX_HOLD);
            case LeaseEvent.Ended _ -> end(EndReason.LOST);
        }
    }

    /** Why the validity has run out: the application missed its deadline, or the engine lost the lease. */
    private EndReason expiryReason() {
        return lease.isHeld() ? EndReason.EXPIRED : EndReason.LOST;
    }

    private Duration timeUntilRenewalDeadline() {
        long passed = environment.now().mostSince(renewedAt);
        return options.autoRenew()
                ? Duration.ofNanos(Long.MAX_VALUE)
                : Duration.ofNanos(Math.max(0, leaseDuration.toNanos() - passed));
    }

    private void onRenewalDeadline() {
        boolean over;
        synchronized (this) {
            over = !timeUntilRenewalDeadline().isPositive();
            if (!over) {
                scheduleRenewalDeadline();
            }
        }
        if (over) {
            // The application has missed its renewal deadline. Do not release the key at once, because an earlier
            // response may have guaranteed it beyond that deadline. A hand-over waits for that guarantee.
            handOver(EndReason.EXPIRED);
        }
    }

    private void setAtRisk(boolean isAtRisk) {
        synchronized (this) {
            isAtRiskOfExpiry = isAtRisk;
        }
        notifyObservers();
    }

    private CompletableFuture<?> notifyObservers() {
        if (observers.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        return CompletableFuture.allOf(observers.stream().map(Supplier::get).toArray(CompletableFuture[]::new))
                .orTimeout(OBSERVER_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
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
    public enum EndReason {
        /**
         * The application released the key, or closed the stream that held it. Also used when the sidecar releases a
         * key because the application never learned that it was acquired.
         */
        RELEASED,
        /** The application did not renew the key before its deadline. */
        EXPIRED,
        /** The lease could not be renewed on a quorum of Redis nodes in time. */
        LOST,
        /** The application held the key for longer than the lock's {@code maxHold}. */
        MAX_HOLD,
        /** A person has ended the lease, with {@code kubectl holdfast revoke}. */
        REVOKED,
        /** The lock's maximum number of {@code holders} was lowered, so this holder's slot no longer exists. */
        FEWER_HOLDERS,
        /** The caller is presumed dead, because no application container is running or all have restarted. */
        ABANDONED,
        /** The sidecar is shutting down. */
        STOPPED,
        /**
         * The key could not be kept after a sidecar restart. Either it was tied to an event stream, or its caller has
         * not made contact since, or another key of its group could not be resumed.
         */
        RESTARTED;

        /** The name of this reason in responses and metrics, such as {@code max-hold}. */
        public String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
