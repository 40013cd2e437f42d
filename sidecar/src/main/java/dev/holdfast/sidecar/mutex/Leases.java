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

/** The keys of all locks that this process holds. Thread-safe. */
public final class Leases implements AutoCloseable {

    /** How many keys one process may hold or request at once. */
    public static final int MOST = 1000;

    private static final Logger log = LoggerFactory.getLogger("mutex");
    /** The API server may still report for this time that a container does not run. */
    private static final Duration NEW = Duration.ofSeconds(10);

    private static final int ID_BYTES = 16;
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9_-]{22}");

    private final Environment environment;
    private final Clock wallClock;
    private final BiConsumer<KeyLease, Ending> observer;
    private final int most;

    /** Each key that is held or requested takes one permit. */
    private final Semaphore places;

    private final Map<String, KeyLease> held = new ConcurrentHashMap<>();
    private final Map<String, KeyGroup> groups = new ConcurrentHashMap<>();

    /** The ids of held keys whose streams ended with an earlier process. They wait only for their last promise. */
    private final Set<String> orphans = ConcurrentHashMap.newKeySet();

    private final Set<Runnable> refusals = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> allEnded = new CompletableFuture<>();
    private volatile boolean stopping;

    /** Why the latest leases ended, by id. */
    private final SequencedMap<String, Ending> ended = new LinkedHashMap<>();

    /**
     * Creates the leases of a process that holds no keys yet.
     *
     * @param observer receives each lease that has ended, and why. It must not block
     */
    public Leases(Environment environment, Clock wallClock, BiConsumer<KeyLease, Ending> observer) {
        this(environment, wallClock, observer, MOST);
    }

    /** @param most how many keys may be held or requested at once. {@link #ending} remembers as many endings */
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

    /** The single keys and the groups that are held now. */
    public List<Grant> grants() {
        return Stream.<Grant>concat(
                        held.values().stream().filter(key -> key.group().isEmpty()), groups.values().stream())
                .toList();
    }

    /** Whether the text has the form of a lease's id. The lease may have been in an earlier process. */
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
     * Hands over the keys that this process renews, because no container of the application runs. Keeps new keys,
     * because a container may have started meanwhile. So call this again while none runs.
     */
    public void abandon() {
        held.values().stream()
                .filter(lease -> lease.autoRenew() && lease.isUnusedFor(NEW))
                .forEach(lease -> lease.handOver(Ending.ABANDONED));
    }

    /**
     * Acquires no more keys, and releases each held key when its last promise expires.
     *
     * @return completes when this process holds no key any more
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
     * Releases all keys at once, because the application has stopped. This does not wait for the nodes, but
     * {@code Redlock.drain} does.
     */
    @Override
    public void close() {
        refuseAll();
        held.values().forEach(lease -> lease.end(Ending.STOPPED));
    }

    /** Acquires no more keys, and refuses the callers that wait. The held keys stay. */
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

    /** Reserves a place for each key, until {@link #giveUp} or the end of its lease. Returns false if too few are left. */
    boolean reserve(int keys) {
        return places.tryAcquire(keys);
    }

    void giveUp() {
        places.release();
    }

    /** Refuses the waiter when this process stops, unless it has its outcome by then. */
    void refuseOnStop(CompletableFuture<Outcome> waiter) {
        Runnable refuse = () -> waiter.complete(new Outcome.Stopping());
        refusals.add(refuse);
        waiter.whenComplete((_, _) -> refusals.remove(refuse));
        if (stopping) {
            refuse.run();
        }
    }

    /** The note of a key that is acquired now. Only a key without a deadline depends on whether its caller knows it. */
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

    /** Restores the groups of a lock's resumed keys. A group that lacks a key has ended, so its other keys hand over. */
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
        // An application may release a thousand keys a second, so INFO shows only endings that it did not request.
        (why == Ending.RELEASED ? log.atDebug() : log.atInfo())
                .addKeyValue("lock", lease.lock())
                .addKeyValue("key", lease.key().text())
                .addKeyValue("fencingToken", lease.fencingToken())
                .addKeyValue("reason", why.reason())
                .log("key lease ended");
        observer.accept(lease, why);
    }
}
