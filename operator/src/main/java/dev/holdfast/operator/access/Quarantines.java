package dev.holdfast.operator.access;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.redlock.EarlyAdmission;
import dev.holdfast.redlock.redis.SharedNodes;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shortens the quarantine on each namespace's logical set to the longest lease that can exist there. Exclusion depends on two
 * rules: a bound is raised before a file that needs it is published, and it is read after the loss of memory. In any doubt,
 * the quarantine lasts for {@code maxLeaseDuration}. Thread-safe. Calls block for the API server.
 */
public final class Quarantines {

    private static final Logger log = LoggerFactory.getLogger(Quarantines.class);

    /** For a namespace that has had no lock yet. It is the shortest lease that a lock can have. */
    private static final Duration SHORTEST = Duration.ofSeconds(1);

    private final KubernetesClient client;
    private final Clock wallClock;
    private final boolean trustsWallClocks;
    private final LeaseBoundsStore store;
    private final PendingBounds pending;
    private final ClockAdmission clock;

    /** All namespaces read at once after a restart, and must leave room for the operator's other requests. */
    private final Semaphore readers = new Semaphore(4);

    /** By the uid of the set. The first thread that writes raises the bounds of all. */
    private final Map<String, Duration> wanted = new ConcurrentHashMap<>();

    private volatile LeaseBounds lastKnown = LeaseBounds.NONE;
    private volatile boolean hasCompared;

    /** The pods with a sidecar that have not ended. */
    public interface LivingPods {
        Stream<Pod> cached();

        /** Rises whenever that cache has been stale. */
        long cacheOutages();

        /** Asks the API server. */
        Stream<Pod> list(String namespace);
    }

    /** Calls nothing yet. */
    public Quarantines(KubernetesClient client, NodeSetSettings settings, LivingPods pods, Clock wallClock) {
        this.client = client;
        this.wallClock = wallClock;
        this.trustsWallClocks = settings.trustsWallClocks();
        this.store = new LeaseBoundsStore(client);
        this.pending = new PendingBounds(client, pods, wallClock, settings.secretPropagationTimeout());
        this.clock = new ClockAdmission(store, wallClock, System::nanoTime);
    }

    /** Call it before anybody else can know these new sets. */
    void begin(RedisNodeSet set, List<String> uids) {
        lastKnown = store.update(set, before -> before.withNew(uids));
    }

    /** Whether these files need a {@link #raise} before they are published. If so, any thread's next raise includes them. */
    boolean isTooLow(RedisNodeSet set, String uid, PublishedFiles files) {
        Duration needed = files.quarantine(uid, longest(set));
        LeaseBounds bounds = store.read(set);
        boolean isTooLow = !bounds.raised(Map.of(uid, needed), longest(set)).equals(bounds);
        if (isTooLow) {
            wanted.merge(uid, needed, (one, other) -> Collections.max(List.of(one, other)));
        }
        return isTooLow;
    }

    void raise(RedisNodeSet set, String uid, PublishedFiles files) {
        Map<String, Duration> others = Map.copyOf(wanted);
        others.forEach(wanted::remove);
        Map<String, Duration> own = Map.of(uid, files.quarantine(uid, longest(set)));
        lastKnown =
                store.update(set, before -> before.raised(others, longest(set)).raised(own, longest(set)));
    }

    /**
     * Compares the version of the bounds with its copy on the nodes, which outlasts this process. Call it before {@link #review}.
     *
     * @param doAllRespond otherwise this happens only once, because it would delay the start of a quarantine
     */
    void compareVersions(LongFunction<List<Outcome<Long>>> raiseOnNodes, boolean doAllRespond) {
        if (doAllRespond || !hasCompared) {
            for (Outcome<Long> outcome : raiseOnNodes.apply(store.noteVersion(0))) {
                if (outcome instanceof Outcome.Done(Long version)) {
                    store.noteVersion(version);
                    hasCompared = true;
                }
            }
        }
    }

    /** See {@link PendingBounds#advance}. A failure only leaves quarantines long, so it must not stop the set. */
    void review(RedisNodeSet set, Map<String, String> namespaces, List<Secret> cached) {
        try {
            lastKnown = store.update(set, before -> pending.advance(before, namespaces, cached, longest(set)));
        } catch (KubernetesClientException e) {
            lastKnown = LeaseBounds.NONE;
            log.atWarn()
                    .addKeyValue("reason", e.getMessage())
                    .log("the bounds of quarantines cannot be updated; the operator tries again");
        }
    }

    /**
     * What the operator knows of a set on these nodes.
     *
     * @param uid of a namespace's set, or of the set itself. That has no locks, and only shows when a node votes for all
     * @param namespaces by the uids of their sets
     */
    EarlyAdmission of(RedisNodeSet set, String uid, Map<String, String> namespaces, SharedNodes nodes) {
        return new EarlyAdmission() {
            @Override
            public CompletionStage<Bound> readBound() {
                return inBackground(() -> {
                    String namespace = namespaces.get(uid);
                    Duration bound = namespace == null ? readLongest(set, namespaces) : read(set, uid, namespace);
                    return new Bound(Collections.max(List.of(bound, SHORTEST)), trustsWallClocks);
                });
            }

            @Override
            public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
                return inBackground(
                        () -> clock.isAllowed(set, watchedFor, () -> nodes.clockOffsets(wallClock::instant)));
            }
        };
    }

    private Duration readLongest(RedisNodeSet set, Map<String, String> namespaces) {
        LeaseBounds bounds = store.read(set);
        return namespaces.keySet().stream()
                .map(uid -> bounds.of(uid).orElse(longest(set)))
                .max(Comparator.naturalOrder())
                .orElse(longest(set));
    }

    /**
     * The files count too, because an older operator that has lost its election may have published one. They are read before the
     * bound, which is raised before such a file is replaced.
     */
    private Duration read(RedisNodeSet set, String uid, String namespace) {
        if (lastKnown.of(uid).isEmpty()) {
            return longest(set);
        }
        readers.acquireUninterruptibly();
        try {
            if (hasPausedLock(namespace)) {
                return longest(set);
            }
            Duration published = PublishedFiles.list(client, namespace).quarantine(uid, longest(set));
            return Collections.max(List.of(published, store.read(set).of(uid).orElse(longest(set))));
        } finally {
            readers.release();
        }
    }

    /** The operator needs the whole quarantine to repeat the bar of such a lock. */
    private boolean hasPausedLock(String namespace) {
        return client.resources(DistributedLock.class).inNamespace(namespace).list().getItems().stream()
                .filter(lock -> lock.getSpec().nodeSet() == null && lock.getStatus() != null)
                .anyMatch(lock -> Boolean.TRUE.equals(lock.getStatus().barred()));
    }

    private static Duration longest(RedisNodeSet set) {
        return set.getSpec().maxLeaseDuration();
    }

    private static <T> CompletionStage<T> inBackground(Supplier<T> call) {
        return CompletableFuture.supplyAsync(call, Thread.ofVirtual().name("early-admission")::start);
    }
}
