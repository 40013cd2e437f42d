package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.store.SavedLeases;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A lock of mode Mutex. Applications acquire keys of it, and each key can have as many holders at a time as the lock
 * allows. Thread-safe, and never blocks.
 */
public final class Mutex {

    private static final Logger log = LoggerFactory.getLogger("mutex");

    private final InternalRedlock redlock;
    private volatile Lock lock;
    private volatile boolean settingsChangedSinceStart;
    private final KeyLeaseRegistry keyLeaseRegistry;
    private final WaitingCalls waitingCalls;
    private volatile Duration maxLeaseDuration;

    /**
     * Creates a lock whose keys applications can acquire.
     *
     * @param lock its name and its settings, which apply to each key
     * @param maxLeaseDuration the {@code maxLeaseDuration} of the lock, or else of the node set
     * @throws IllegalArgumentException if the lock's durations do not fit each other or the node set
     */
    public Mutex(InternalRedlock redlock, Lock lock, KeyLeaseRegistry keyLeaseRegistry, Duration maxLeaseDuration) {
        redlock.check(lock);
        this.maxLeaseDuration = maxLeaseDuration;
        this.redlock = redlock;
        this.lock = lock;
        this.keyLeaseRegistry = keyLeaseRegistry;
        this.waitingCalls = new WaitingCalls(redlock::now, keyLeaseRegistry.maxKeys());
    }

    /** The lock's name. */
    public String lockName() {
        return lock.name();
    }

    /**
     * Changes the settings for waiting and later acquisitions. The new {@code maxHold} also applies to keys that are held. If the
     * lock allows fewer holders now, those in higher slots hand over.
     *
     * @throws IllegalArgumentException if the settings do not fit each other or the node set. Then nothing changes
     */
    public void applySettings(Lock updated) {
        redlock.check(updated);
        settingsChangedSinceStart = true;
        lock = updated;
        keyLeaseRegistry.heldLeases().stream()
                .filter(held -> held.lock().equals(updated.name()))
                .forEach(held -> held.applySettings(updated));
        waitingCalls.calls().forEach(KeyWait::applySettings);
    }

    /** Sets the maximum lease duration for later requests. A lease that is already held keeps its duration. */
    public void setMaxLeaseDuration(Duration maxDuration) {
        maxLeaseDuration = maxDuration;
    }

    /** The default duration of a key's lease. */
    public Duration leaseDuration() {
        return lock.leaseDuration();
    }

    /** The maximum lease duration that a caller can get. */
    public Duration maxLeaseDuration() {
        return maxLeaseDuration;
    }

    /** The current reading of the engine's clocks, for measuring elapsed time. */
    public Tick now() {
        return redlock.now();
    }

    /** The maximum time for which a key may be held; empty for no limit. */
    public Optional<Duration> maxHold() {
        return lock.maxHold();
    }

    public boolean allowsSeveralHolders() {
        return lock.holders() > 1;
    }

    /** The current status of each Redis node, ordered by node index. */
    public List<NodeStatus> nodeStatuses() {
        return redlock.nodeStatus();
    }

    /** The name of this pod's cluster; empty unless several clusters share the lock. */
    public Optional<String> cluster() {
        return redlock.cluster();
    }

    /** The number of Redis nodes that form a quorum. */
    public int quorum() {
        return redlock.quorum();
    }

    /** Whether this process is stopping, and acquires no more keys. */
    public boolean isStopping() {
        return keyLeaseRegistry.isStopping();
    }

    /** The keys for which calls of this pod wait, or have timed out within the last minute. */
    public List<WaitingKey> waitingKeys() {
        return waitingCalls.keys();
    }

    /** This pod's lease on the key, if it has this fencing token. */
    public Optional<KeyLease> findHeld(Key key, long fencingToken) {
        return heldLeasesOf(key)
                .filter(held -> held.fencingToken() == fencingToken)
                .findFirst();
    }

    private Stream<KeyLease> heldLeasesOf(Key key) {
        return keyLeaseRegistry.heldLeases().stream()
                .filter(held -> held.lock().equals(lockName()) && held.key().equals(key));
    }

    /**
     * Ends this pod's lease on a key as {@code maxHold} does: its validity is no longer extended, and the key is
     * released when the granted validity has ended. If the key was acquired together with others, they all end.
     *
     * @return the time until the release
     */
    public Duration revoke(KeyLease held) {
        return keyLeaseRegistry.revoke(held);
    }

    /**
     * Frees a pinned key at once, although its work may continue, and whichever pod holds it.
     *
     * @return whether this process or any Redis node had that pin
     */
    public CompletableFuture<Boolean> revokePin(Key key, String pinId) {
        Optional<KeyLease> own =
                heldLeasesOf(key).filter(held -> held.hasPinId(pinId)).findFirst();
        own.ifPresent(keyLeaseRegistry::revoke);
        return own.isPresent()
                ? CompletableFuture.completedFuture(true)
                : redlock.clearPinnedLease(engineLockFor(key, lock.leaseDuration()), pinId);
    }

    /** Reads the id of the key's pin from a quorum of Redis nodes; empty if the key is not pinned. */
    public CompletableFuture<Optional<String>> readPinId(Key key) {
        return redlock.findPinnedLease(engineLockFor(key, lock.leaseDuration()));
    }

    /** Reads the key's current holder in each slot from a quorum of Redis nodes. */
    public CompletableFuture<List<Inspection>> inspect(Key key) {
        Lock keyLock = engineLockFor(key, lock.leaseDuration());
        List<CompletableFuture<Inspection>> slots = IntStream.range(0, keyLock.holders())
                .mapToObj(slot -> redlock.inspect(keyLock, slot))
                .toList();
        return CompletableFuture.allOf(slots.toArray(CompletableFuture[]::new))
                .thenApply(_ -> slots.stream().map(CompletableFuture::join).toList());
    }

    /**
     * Acquires a key. Cancelling the future ends the wait, and releases a key that was acquired at the same moment.
     *
     * <p>A pinned key is first acquired with an ordinary lease of the lock's default duration, so that a failed attempt
     * cannot leave a pin behind.
     *
     * @throws BadRequestException if the lease is too short or too long, or if a key of a lock with several holders is
     *     to be pinned. The message says what is allowed
     */
    public CompletableFuture<Outcome> acquire(Key key, AcquireOptions options, Caller caller) {
        return acquire(key, new KeyRequest(options, caller, Duration.ZERO, false));
    }

    /** Like {@link #acquire(Key, AcquireOptions, Caller)}, for a request that may continue an earlier one. */
    public CompletableFuture<Outcome> acquire(Key key, KeyRequest request) {
        AcquireOptions options = request.options();
        if (options.isPinned() && allowsSeveralHolders()) {
            throw new BadRequestException("a pinned key, as ShedLock takes it, needs a lock with holders: 1, but \""
                    + lockName() + "\" allows several holders; use a separate lock");
        }
        Lock keyLock = engineLockFor(key, options.isPinned() ? lock.leaseDuration() : options.leaseDuration());
        BadRequestException.wrapValidation(() -> redlock.check(keyLock));
        if (keyLeaseRegistry.isStopping()) {
            return CompletableFuture.completedFuture(new Outcome.Stopping());
        }
        if (!keyLeaseRegistry.tryAcquirePermits(1)) {
            return CompletableFuture.completedFuture(new Outcome.LimitReached(keyLeaseRegistry.maxKeys()));
        }
        CompletableFuture<Outcome> result = new CompletableFuture<>();
        AtomicBoolean decided = new AtomicBoolean();
        int maxHolders = options.isPinned() ? 1 : Lock.MOST_HOLDERS;
        KeyWait wait = newKeyWait(key, request, now(), maxHolders, new AcquisitionListener(acquisition -> {
            decided.set(true);
            if (acquisition instanceof Acquisition.Acquired(InternalLease lease)) {
                KeyLease held = registerLease(key, request, Optional.empty(), lease);
                if (held.isPinned()) {
                    held.writePin().thenAccept(renewal -> completePinning(held, renewal, result));
                } else {
                    completeAcquisition(held, result);
                }
                return held;
            }
            keyLeaseRegistry.releasePermit();
            result.complete(new Outcome.Refused(acquisition));
            return null;
        }));
        result.whenComplete((_, _) -> {
            if (!decided.get()) { // The caller cancelled, or this process is stopping.
                wait.withdraw();
            }
        });
        keyLeaseRegistry.rejectOnStop(result);
        wait.start();
        return result;
    }

    /**
     * Acquires all of these keys, or none. The wait timeout applies to all of them together. Cancelling the future ends
     * the wait and releases the keys.
     *
     * @throws BadRequestException if there are several keys and the lock allows several holders, or if the lease
     *     duration or the number of keys is out of range. The message says what is allowed
     */
    public CompletableFuture<Outcome> acquireAll(List<Key> keys, KeyRequest request) {
        List<Key> ordered = KeyGroup.inAcquisitionOrder(keys);
        int maxHolders = ordered.size() == 1 ? Lock.MOST_HOLDERS : 1;
        SequencedMap<Key, Lock> locks = new LinkedHashMap<>();
        for (Key key : ordered) {
            Lock keyLock = engineLockFor(key, request.options().leaseDuration());
            BadRequestException.wrapValidation(() -> redlock.check(keyLock));
            if (keyLock.holders() > maxHolders) {
                throw new BadRequestException("lock \"" + lockName() + "\" has " + keyLock.holders()
                        + " holders for each key; several keys at once need a lock with holders: 1");
            }
            locks.put(key, keyLock);
        }
        Tick startedAt = now();
        return new GroupAcquisition(
                        redlock,
                        keyLeaseRegistry,
                        locks,
                        (key, listener) -> newKeyWait(key, request, startedAt, maxHolders, listener),
                        (key, group, lease) -> registerLease(key, request, Optional.of(group), lease))
                .start();
    }

    /**
     * Prepares the wait for one key.
     *
     * @param maxHolders how many slots the call may use, whatever the lock allows
     */
    private KeyWait newKeyWait(
            Key key, KeyRequest request, Tick startedAt, int maxHolders, Contender.Listener listener) {
        Supplier<Lock> currentLock = () -> {
            Duration requested = request.options().isPinned() ? lock.leaseDuration() : leaseDurationOf(request);
            Lock keyLock = engineLockFor(key, Collections.min(List.of(requested, maxLeaseDuration)));
            return keyLock.holders() > maxHolders ? keyLock.withHolders(maxHolders) : keyLock;
        };
        KeyWait.Timing timing = new KeyWait.Timing(startedAt, request.options().waitTimeout(), request.waitedBefore());
        return new KeyWait(redlock, waitingCalls, key, currentLock, timing, listener);
    }

    private Duration leaseDurationOf(KeyRequest request) {
        return request.usesDefaultLeaseDuration()
                ? lock.leaseDuration()
                : request.options().leaseDuration();
    }

    /** Wraps a newly acquired engine lease, saves and registers it, and starts its deadline timer. */
    private KeyLease registerLease(
            Key key, KeyRequest request, Optional<KeyResumeState.GroupRef> group, InternalLease lease) {
        KeyResumeState state =
                keyLeaseRegistry.newResumeState(request.options(), request.caller(), leaseDurationOf(request), group);
        KeyLease held = new KeyLease(lock, this::maxLeaseDuration, key, state, lease, keyLeaseRegistry);
        if (!held.isPinned()) { // The next process must not resume a pin that no quorum has confirmed.
            held.saveResumeState();
        }
        keyLeaseRegistry.add(held);
        held.scheduleRenewalDeadline();
        if (settingsChangedSinceStart) { // The lease may have been acquired with earlier settings.
            held.applySettings(lock);
        }
        return held;
    }

    private void completePinning(KeyLease held, Renewal renewal, CompletableFuture<Outcome> result) {
        if (renewal instanceof Renewal.Renewed && !keyLeaseRegistry.isStopping()) {
            held.saveResumeState();
            completeAcquisition(held, result);
        } else {
            held.releaseUnacknowledged();
            List<Acquisition.NodeFault> faults = renewal instanceof Renewal.Missed missed ? missed.faults() : List.of();
            result.complete(new Outcome.Refused(new Acquisition.NoQuorum(0, quorum(), faults)));
        }
    }

    private void completeAcquisition(KeyLease held, CompletableFuture<Outcome> result) {
        if (keyLeaseRegistry.isStopping()) {
            // Release this key here. It may have been registered only after the shutdown went through the held keys.
            held.end(KeyLease.EndReason.STOPPED);
            result.complete(new Outcome.Stopping());
        } else if (!result.complete(new Outcome.Acquired(held))) {
            held.releaseUnacknowledged();
        }
    }

    /**
     * Resumes the keys of this lock that the previous sidecar process saved. Call it before the first {@link #acquire}.
     * It does not wait for Redis.
     *
     * @return for each saved key, whether this process holds it now
     */
    public List<CompletableFuture<Boolean>> resume() {
        String prefix = lock.name() + '/';
        List<CompletableFuture<Boolean>> keys = redlock.saved().stream()
                .filter(saved -> saved.lock().startsWith(prefix))
                .map(saved -> resume(saved, saved.lock().substring(prefix.length())))
                .toList();
        CompletableFuture<Void> groups = CompletableFuture.allOf(keys.toArray(CompletableFuture[]::new))
                .thenRun(() -> keyLeaseRegistry.resumeGroups(lockName()));
        return keys.stream().map(key -> groups.thenCompose(_ -> key)).toList();
    }

    private CompletableFuture<Boolean> resume(SavedLeases.Entry saved, String encodedKey) {
        Lock settings = lock;
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        try {
            Key key = Key.fromEncoded(encodedKey);
            KeyResumeState state = KeyResumeState.parse(saved.note());
            InternalContender contender = redlock.resume(
                    engineLockFor(key, saved.leaseDuration()), saved.slot(), new AcquisitionListener(result -> {
                        if (!(result instanceof Acquisition.Acquired(InternalLease lease))) {
                            keyLeaseRegistry.releasePermit();
                            resumed.complete(false);
                            return null;
                        }
                        KeyLease held =
                                new KeyLease(settings, this::maxLeaseDuration, key, state, lease, keyLeaseRegistry);
                        keyLeaseRegistry.addResumed(held);
                        held.scheduleRenewalDeadline();
                        held.resume();
                        held.applySettings(settings);
                        resumed.complete(true);
                        return held;
                    }));
            if (!keyLeaseRegistry.tryAcquirePermits(1)) {
                throw new IllegalArgumentException("more than " + keyLeaseRegistry.maxKeys() + " keys are saved");
            }
            contender.start();
        } catch (IllegalArgumentException e) {
            log.atWarn()
                    .addKeyValue("lock", settings.name())
                    .addKeyValue("key", encodedKey)
                    .addKeyValue("reason", e.getMessage())
                    .log("a saved key cannot be resumed; it is free when its lease expires");
            resumed.complete(false);
        }
        return resumed;
    }

    private Lock engineLockFor(Key key, Duration leaseDuration) {
        Lock settings = lock;
        // The constructor of Lock rejects a name that is too long, which the client then gets as status 400.
        String name = settings.name() + '/' + key.encoded();
        return BadRequestException.wrapValidation(() ->
                new Lock(name, leaseDuration, settings.lockDelay(), settings.maxHold(), settings.holders(), false));
    }

    /** Turns an acquisition's result into a {@link KeyLease}, and forwards the later lease events to it. */
    private static final class AcquisitionListener implements Contender.Listener {
        private final Function<Acquisition, @Nullable KeyLease> onResult;
        private @Nullable KeyLease acquiredLease;

        AcquisitionListener(Function<Acquisition, @Nullable KeyLease> onResult) {
            this.onResult = onResult;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            acquiredLease = onResult.apply(acquisition);
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (acquiredLease != null) {
                acquiredLease.onLeaseEvent(event);
            }
        }
    }

    /**
     * The options of a request to acquire a key.
     *
     * @param leaseDuration if this process crashes, the lease expires after this time at most
     * @param waitTimeout how long to wait while a live caller holds the key. Zero does not wait for it.
     *     {@code Contender.WHILE_VANISHED} waits only while that holder appears to have crashed
     * @param autoRenew if false, the application must renew within {@code leaseDuration}, or it loses the key. If true,
     *     this process renews the key until the application releases it, {@code maxHold} is reached, or no application
     *     container is running
     * @param pinAtLeast present if the key is {@linkplain KeyLease pinned}: for how long it stays locked even if it is
     *     released earlier. {@code leaseDuration} is then the length of the pin, which no maximum lease limits
     */
    public record AcquireOptions(
            Duration leaseDuration, Duration waitTimeout, boolean autoRenew, Optional<Duration> pinAtLeast) {

        /** Creates the options of an ordinary lease. */
        public AcquireOptions(Duration leaseDuration, Duration waitTimeout, boolean autoRenew) {
            this(leaseDuration, waitTimeout, autoRenew, Optional.empty());
        }

        public static AcquireOptions pinned(Duration atMost, Duration atLeast, Duration waitTimeout) {
            return new AcquireOptions(atMost, waitTimeout, false, Optional.of(atLeast));
        }

        public boolean isPinned() {
            return pinAtLeast.isPresent();
        }
    }

    /**
     * A request to acquire keys.
     *
     * @param waitedBefore how long the caller has been waiting in earlier requests, whose place in the queue it gets
     * @param usesDefaultLeaseDuration whether the lease duration is the lock's, and so changes with it during the wait
     */
    public record KeyRequest(
            AcquireOptions options, Caller caller, Duration waitedBefore, boolean usesDefaultLeaseDuration) {}

    /** The result of a request to acquire one or several keys. */
    public sealed interface Outcome {

        /** This process holds the key, or all of the keys. */
        record Acquired(Grant lease) implements Outcome {}

        /** This process did not acquire the key. The reason is never {@link Acquisition.Acquired}. */
        record Refused(Acquisition reason) implements Outcome {}

        /**
         * A request for several keys failed because this key was not acquired, or was lost while waiting for the
         * others. None of the keys is held.
         */
        record GroupRefused(Key key, Acquisition reason) implements Outcome {}

        /** This process has reached its limit of keys that it holds or waits for. */
        record LimitReached(int maxKeys) implements Outcome {}

        /** This process is stopping. */
        record Stopping() implements Outcome {}

        /**
         * The acquisition was cancelled, either by a separate request of the caller, or because the calling process let
         * another lease expire and is presumed frozen.
         */
        record Cancelled() implements Outcome {}
    }
}
