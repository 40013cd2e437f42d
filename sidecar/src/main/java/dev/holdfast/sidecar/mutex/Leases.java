package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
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
public final class Leases implements AutoCloseable {

    /** The maximum number of keys that one process may hold or wait for at once. */
    public static final int MOST = 1000;

    private static final Logger log = LoggerFactory.getLogger("mutex");
    /**
     * A key that was acquired or renewed within this time is not abandoned. The API server may keep reporting a
     * container as not running for this long after it has started.
     */
    private static final Duration NEW = Duration.ofSeconds(10);

    private static final int ID_BYTES = 16;
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9_-]{22}");

    private final Environment environment;
    private final Clock wallClock;
    private final BiConsumer<KeyLease, Ending> observer;
    private final int most;

    /** Enforces the key limit: each key that is held or being acquired takes one permit. */
    private final Semaphore places;

    private final Map<String, KeyLease> held = new ConcurrentHashMap<>();
    private final Map<String, KeyGroup> groups = new ConcurrentHashMap<>();

    /**
     * The lease ids of resumed keys whose streams closed when the previous process exited. They stay held only until
     * their granted validity ends.
     */
    private final Set<String> orphans = ConcurrentHashMap.newKeySet();

    /** One callback per pending acquisition, which rejects it when this process stops. */
    private final Set<Runnable> refusals = ConcurrentHashMap.newKeySet();

    private final CompletableFuture<Void> allEnded = new CompletableFuture<>();
    private volatile boolean stopping;

    /** The end reasons of the most recently ended leases, by lease id. */
    private final SequencedMap<String, Ending> ended = new LinkedHashMap<>();

    /**
     * Creates an empty registry with the default key limit.
     *
     * @param observer receives each lease that has ended, and why. It must not block
     */
    public Leases(Environment environment, Clock wallClock, BiConsumer<KeyLease, Ending> observer) {
        this(environment, wallClock, observer, MOST);
    }

    /**
     * Creates an empty registry with a custom key limit.
     *
     * @param most how many keys may be held or waited for at once. {@link #ending} remembers as many ended leases
     */
    public Leases(Environment environment, Clock wallClock, BiConsumer<KeyLease, Ending> observer, int most) {
        this.environment = environment;
        this.wallClock = wallClock;
        this.observer = observer;
        this.most = most;
        this.places = new Semaphore(most);
    }

    /** The lease with this id; empty if it has ended or never existed. */
    public Optional<Grant> find(String id) {
        return Optional.<Grant>ofNullable(held.get(id))
                .filter(_ -> !orphans.contains(id))
                .or(() -> Optional.ofNullable(groups.get(id)));
    }

    /** All current grants: each key that was acquired alone, and each group of keys. */
    public List<Grant> grants() {
        return Stream.<Grant>concat(
                        held.values().stream().filter(key -> key.group().isEmpty()), groups.values().stream())
                .toList();
    }

    /**
     * Whether the text is a well-formed lease id. The lease need not be known, since a previous process may have issued
     * it.
     */
    public static boolean isId(String text) {
        return ID.matcher(text).matches();
    }

    /** Why the lease with this id ended; empty if this process does not remember it. */
    public Optional<Ending> ending(String id) {
        if (orphans.contains(id)) {
            return Optional.of(Ending.RESTARTED);
        }
        synchronized (ended) {
            return Optional.ofNullable(ended.get(id));
        }
    }

    /** The keys that are held now. */
    public Collection<KeyLease> held() {
        return List.copyOf(held.values());
    }

    /**
     * Hands over the {@code autoRenew} keys, because no application container is running. Recently acquired or renewed
     * keys are kept, because a container may have just started. So call it repeatedly while no container runs.
     */
    public void abandon() {
        held.values().stream()
                .filter(lease -> lease.autoRenew() && lease.isUnusedFor(NEW))
                .forEach(lease -> lease.handOver(Ending.ABANDONED));
    }

    /**
     * Stops acquiring keys, and releases each held key when its granted validity ends.
     *
     * @return a future that completes when this process holds no more keys
     */
    public CompletableFuture<Void> stop() {
        refuseAll();
        held.values().forEach(lease -> lease.handOver(Ending.STOPPED));
        if (held.isEmpty()) {
            allEnded.complete(null);
        }
        return allEnded;
    }

    /**
     * Releases all keys immediately, because the application has exited. This does not wait for the Redis nodes, but
     * {@code Redlock.drain} does.
     */
    @Override
    public void close() {
        refuseAll();
        held.values().forEach(lease -> lease.end(Ending.STOPPED));
    }

    /** Stops acquiring keys, and rejects all waiting callers. Keys that are already held stay held. */
    public void refuseAll() {
        stopping = true;
        refusals.forEach(Runnable::run);
    }

    boolean isStopping() {
        return stopping;
    }

    int most() {
        return most;
    }

    Environment environment() {
        return environment;
    }

    /**
     * Takes one permit per key, which is held until {@link #giveUp} or the end of the key's lease. Returns false if too
     * few permits are left.
     */
    boolean reserve(int keys) {
        return places.tryAcquire(keys);
    }

    void giveUp() {
        places.release();
    }

    /**
     * Completes a pending acquisition with {@link Outcome.Stopping} when this process stops, unless it is done by then.
     */
    void refuseOnStop(CompletableFuture<Outcome> waiter) {
        Runnable refuse = () -> waiter.complete(new Outcome.Stopping());
        refusals.add(refuse);
        waiter.whenComplete((_, _) -> refusals.remove(refuse));
        if (stopping) {
            refuse.run();
        }
    }

    /**
     * Creates the initial state of a newly acquired key. A key without {@code autoRenew} starts as acknowledged,
     * because its deadline releases it even if the caller never learns of it.
     */
    KeyNote newNote(Terms terms, Caller caller, Optional<KeyNote.Group> group) {
        return new KeyNote(
                newId(),
                terms,
                caller,
                wallClock.instant(),
                terms.leaseDuration(),
                environment.now(),
                !terms.autoRenew(),
                Optional.empty(),
                group);
    }

    String newId() {
        byte[] bits = new byte[ID_BYTES];
        environment.random().nextBytes(bits);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    }

    void add(KeyLease lease) {
        held.put(lease.id(), lease);
        log.atDebug()
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .log("key acquired");
    }

    /** Adds a key that an earlier process acquired. */
    void addResumed(KeyLease lease) {
        if (lease.caller().kind() == Caller.Kind.STREAM) {
            orphans.add(lease.id());
        }
        held.put(lease.id(), lease);
        log.atDebug()
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .log("key resumed");
    }

    KeyGroup addGroup(String id, List<KeyLease> members) {
        KeyGroup group = new KeyGroup(id, members);
        groups.put(id, group);
        group.ended().thenRun(() -> {
            remember(id, group.ending().orElseThrow());
            groups.remove(id);
        });
        return group;
    }

    /**
     * Rebuilds the groups of a lock's resumed keys. A group that is missing a key has ended, so its other keys are
     * handed over.
     */
    void resumeGroups(String lock) {
        held.values().stream()
                .filter(key -> key.lock().equals(lock) && key.group().isPresent())
                .collect(Collectors.groupingBy(key -> key.group().orElseThrow()))
                .forEach((group, members) -> {
                    if (members.size() == group.size()) {
                        addGroup(group.id(), members);
                    } else {
                        remember(group.id(), Ending.RESTARTED);
                        members.forEach(key -> key.handOver(Ending.RESTARTED));
                    }
                });
    }

    private void remember(String id, Ending why) {
        synchronized (ended) {
            ended.put(id, why);
            if (ended.size() > most) {
                ended.pollFirstEntry();
            }
        }
    }

    void ended(KeyLease lease, Ending why) {
        remember(lease.id(), why);
        if (held.remove(lease.id()) != null) {
            giveUp();
        }
        orphans.remove(lease.id());
        if (stopping && held.isEmpty()) {
            allEnded.complete(null);
        }
        // An application may release a thousand keys a second, so only leases that ended for another reason are logged
        // at INFO.
        (why == Ending.RELEASED ? log.atDebug() : log.atInfo())
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .addKeyValue("reason", why.reason())
                .log("key lease ended");
        observer.accept(lease, why);
    }
}
