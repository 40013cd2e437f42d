package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Clock;
import java.time.Duration;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the key leases that this process holds across all Mutex locks, and limits their number. Thread-safe. */
public final class KeyLeaseRegistry implements AutoCloseable {

    /** The maximum number of keys that one process may hold or wait for at once. */
    public static final int MAX_KEYS = 1000;

    private static final Logger log = LoggerFactory.getLogger("mutex");
    /**
     * How long after its acquisition or renewal a key is kept although no application container seems to be running.
     * The API server's status can lag this far behind the start of a container.
     */
    private static final Duration MIN_UNRENEWED_TIME_TO_COUNT_AS_ABANDONED = Duration.ofSeconds(10);

    private static final int LEASE_ID_BYTES = 16;
    private static final Pattern LEASE_ID_PATTERN = Pattern.compile("[A-Za-z0-9_-]{22}");

    private final Environment environment;
    private final Clock wallClock;
    private final BiConsumer<KeyLease, EndReason> onLeaseEnded;
    private final int maxKeys;

    /** Enforces the key limit: each key that is held or being acquired takes one permit. */
    private final Semaphore freeKeyPermits;

    private final Map<String, KeyLease> heldLeasesById = new ConcurrentHashMap<>();
    private final Map<String, KeyGroup> groupsById = new ConcurrentHashMap<>();

    /**
     * The lease ids of keys that were tied to an event stream of the previous sidecar process. The restart closed those
     * streams, so the keys stay held only until their granted validity ends.
     */
    private final Set<String> leaseIdsOfStreamsClosedByRestart = ConcurrentHashMap.newKeySet();

    /** One callback per pending acquisition, which rejects it when this process stops. */
    private final Set<Runnable> rejectWaiterCallbacks = ConcurrentHashMap.newKeySet();

    private final CompletableFuture<Void> whenAllLeasesEnded = new CompletableFuture<>();
    private volatile boolean stopping;

    /** The end reasons of the most recently ended leases, by lease id. */
    private final SequencedMap<String, EndReason> recentEndReasonByLeaseId = new LinkedHashMap<>();

    /**
     * Creates an empty registry with the default key limit.
     *
     * @param onLeaseEnded receives each lease that has ended, and why. It must not block
     */
    public KeyLeaseRegistry(Environment environment, Clock wallClock, BiConsumer<KeyLease, EndReason> onLeaseEnded) {
        this(environment, wallClock, onLeaseEnded, MAX_KEYS);
    }

    /**
     * Creates an empty registry with a custom key limit.
     *
     * @param maxKeys how many keys may be held or waited for at once. {@link #endReason} remembers as many ended leases
     */
    public KeyLeaseRegistry(
            Environment environment, Clock wallClock, BiConsumer<KeyLease, EndReason> onLeaseEnded, int maxKeys) {
        this.environment = environment;
        this.wallClock = wallClock;
        this.onLeaseEnded = onLeaseEnded;
        this.maxKeys = maxKeys;
        this.freeKeyPermits = new Semaphore(maxKeys);
    }

    /** The lease with this id; empty if it has ended or never existed. */
    public Optional<Grant> find(String id) {
        return Optional.<Grant>ofNullable(heldLeasesById.get(id))
                .filter(_ -> !leaseIdsOfStreamsClosedByRestart.contains(id))
                .or(() -> Optional.ofNullable(groupsById.get(id)));
    }

    /** All current grants: each key that was acquired alone, and each group of keys. */
    public List<Grant> grants() {
        return Stream.<Grant>concat(
                        heldLeasesById.values().stream()
                                .filter(key -> key.group().isEmpty()),
                        groupsById.values().stream())
                .toList();
    }

    /**
     * Whether the text is a well-formed lease id. The lease need not be known, since a previous process may have issued
     * it.
     */
    public static boolean isValidLeaseId(String text) {
        return LEASE_ID_PATTERN.matcher(text).matches();
    }

    /** Why the lease with this id ended; empty if this process does not remember it. */
    public Optional<EndReason> endReason(String id) {
        if (leaseIdsOfStreamsClosedByRestart.contains(id)) {
            return Optional.of(EndReason.RESTARTED);
        }
        synchronized (recentEndReasonByLeaseId) {
            return Optional.ofNullable(recentEndReasonByLeaseId.get(id));
        }
    }

    /** The keys that are held now. */
    public Collection<KeyLease> heldLeases() {
        return List.copyOf(heldLeasesById.values());
    }

    /**
     * Hands over the {@code autoRenew} keys, because no application container is running. Recently acquired or renewed
     * keys are kept, because a container may have just started. So call it repeatedly while no container runs.
     */
    public void releaseAbandonedAutoRenewKeys() {
        heldLeasesById.values().stream()
                .filter(lease -> lease.autoRenew() && lease.isUnrenewedFor(MIN_UNRENEWED_TIME_TO_COUNT_AS_ABANDONED))
                .forEach(lease -> lease.handOver(EndReason.ABANDONED));
    }

    /**
     * Stops acquiring keys, and releases each held key when its granted validity ends. Pinned keys stay held, because
     * their work cannot be told to stop.
     *
     * @return a future that completes when this process holds no more keys
     */
    public CompletableFuture<Void> stop() {
        stopAcquiring();
        heldLeasesById.values().stream()
                .filter(lease -> !lease.isPinned())
                .forEach(lease -> lease.handOver(EndReason.STOPPED));
        if (heldLeasesById.isEmpty()) {
            whenAllLeasesEnded.complete(null);
        }
        return whenAllLeasesEnded;
    }

    /**
     * Releases all keys immediately, because the application has exited. This does not wait for the Redis nodes, but
     * {@code Redlock.drain} does.
     */
    @Override
    public void close() {
        stopAcquiring();
        heldLeasesById.values().forEach(lease -> lease.end(EndReason.STOPPED));
    }

    /** Ends the pinned keys. Call it only when the application has certainly been killed. */
    public void endPinnedKeys() {
        heldLeasesById.values().stream().filter(KeyLease::isPinned).forEach(lease -> lease.end(EndReason.STOPPED));
    }

    /** Stops acquiring keys, and rejects all waiting callers. Keys that are already held stay held. */
    public void stopAcquiring() {
        stopping = true;
        rejectWaiterCallbacks.forEach(Runnable::run);
    }

    /** Hands over a key, together with all keys of its group. Returns the time until this key is released. */
    Duration revoke(KeyLease lease) {
        log.atInfo()
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .log("key lease revoked");
        lease.group()
                .map(group -> groupsById.get(group.id()))
                .map(KeyGroup::members)
                .orElse(List.of(lease))
                .forEach(member -> member.handOver(EndReason.REVOKED));
        return lease.remainingGrantedValidity();
    }

    boolean isStopping() {
        return stopping;
    }

    int maxKeys() {
        return maxKeys;
    }

    Environment environment() {
        return environment;
    }

    /**
     * Takes one permit per key, which is held until {@link #releasePermit} or the end of the key's lease. Returns false if too
     * few permits are left.
     */
    boolean tryAcquirePermits(int keys) {
        return freeKeyPermits.tryAcquire(keys);
    }

    void releasePermit() {
        freeKeyPermits.release();
    }

    /**
     * Completes a pending acquisition with {@link Outcome.Stopping} when this process stops, unless it is done by then.
     */
    void rejectOnStop(CompletableFuture<Outcome> waiter) {
        Runnable refuse = () -> waiter.complete(new Outcome.Stopping());
        rejectWaiterCallbacks.add(refuse);
        waiter.whenComplete((_, _) -> rejectWaiterCallbacks.remove(refuse));
        if (stopping) {
            refuse.run();
        }
    }

    /**
     * Creates the initial state of a newly acquired key. A key without {@code autoRenew} needs no confirmation that the
     * caller has received the response, because it expires anyway unless the caller renews it.
     */
    KeyResumeState newResumeState(
            AcquireOptions options, Caller caller, Duration leaseDuration, Optional<KeyResumeState.GroupRef> group) {
        return new KeyResumeState(
                newLeaseId(),
                options,
                caller,
                wallClock.instant(),
                leaseDuration,
                environment.now(),
                !options.autoRenew(),
                Optional.empty(),
                group);
    }

    String newLeaseId() {
        byte[] bits = new byte[LEASE_ID_BYTES];
        environment.random().nextBytes(bits);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    void add(KeyLease lease) {
        heldLeasesById.put(lease.id(), lease);
        log.atDebug()
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .log("key acquired");
    }

    /** Adds a key that an earlier process acquired. */
    void addResumed(KeyLease lease) {
        if (lease.caller().kind() == Caller.Kind.STREAM) {
            leaseIdsOfStreamsClosedByRestart.add(lease.id());
        }
        heldLeasesById.put(lease.id(), lease);
        log.atDebug()
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .log("key resumed");
    }

    KeyGroup addGroup(String id, List<KeyLease> members) {
        KeyGroup group = new KeyGroup(id, members);
        groupsById.put(id, group);
        group.whenEnded().thenRun(() -> {
            rememberEndReason(id, group.endReason().orElseThrow());
            groupsById.remove(id);
        });
        return group;
    }

    /**
     * Rebuilds the groups of a lock's resumed keys. A group that is missing a key has ended, so its other keys are
     * handed over.
     */
    void resumeGroups(String lock) {
        heldLeasesById.values().stream()
                .filter(key -> key.lock().equals(lock) && key.group().isPresent())
                .collect(Collectors.groupingBy(key -> key.group().orElseThrow()))
                .forEach((groupRef, members) -> {
                    if (members.size() == groupRef.size()) {
                        addGroup(groupRef.id(), members);
                    } else {
                        rememberEndReason(groupRef.id(), EndReason.RESTARTED);
                        members.forEach(key -> key.handOver(EndReason.RESTARTED));
                    }
                });
    }

    private void rememberEndReason(String id, EndReason reason) {
        synchronized (recentEndReasonByLeaseId) {
            recentEndReasonByLeaseId.put(id, reason);
            if (recentEndReasonByLeaseId.size() > maxKeys) {
                recentEndReasonByLeaseId.pollFirstEntry();
            }
        }
    }

    void onKeyEnded(KeyLease lease, EndReason reason) {
        rememberEndReason(lease.id(), reason);
        if (heldLeasesById.remove(lease.id()) != null) {
            releasePermit();
        }
        leaseIdsOfStreamsClosedByRestart.remove(lease.id());
        if (stopping && heldLeasesById.isEmpty()) {
            whenAllLeasesEnded.complete(null);
        }
        // An application may release a thousand keys a second, so only leases that ended for another reason are logged
        // at INFO.
        (reason == EndReason.RELEASED ? log.atDebug() : log.atInfo())
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .addKeyValue("reason", reason.label())
                .log("key lease ended");
        onLeaseEnded.accept(lease, reason);
    }
}
