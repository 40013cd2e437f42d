package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.redis.ClusterBoard;
import dev.holdfast.redlock.redis.ClusterBoard.Name;
import dev.holdfast.redlock.redis.ClusterBoard.Reading;
import dev.holdfast.redlock.redis.ClusterReport;
import dev.holdfast.redlock.redis.LockCensus;
import dev.holdfast.redlock.redis.NodeSet;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A background thread that represents this cluster in one multi-cluster node set. In each polling round it writes this
 * cluster's report to the Redis nodes, and reads the other clusters' reports and the state of the locks. It also runs a
 * lock engine, so that the set can start and recover while this cluster has no sidecar. Thread-safe.
 */
final class SharedSetWatch implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(SharedSetWatch.class);

    private static final Duration PAUSE = Duration.ofSeconds(2);

    private final NodeClient nodes;
    private final Surroundings surroundings;
    private final Thread thread = Thread.ofVirtual().name("shared-set").unstarted(this::run);

    private volatile NodeClient.Credentials credentials;
    private volatile ClusterAgreement agreement =
            ClusterAgreement.unread("the operator has not read the Redis nodes yet");
    private volatile Map<String, SharedLock> locks = Map.of();
    private volatile Map<String, ClusterReport> reports = Map.of();
    private volatile boolean over;

    /**
     * This cluster's notes that were stored on a quorum before {@link #reports} was read. If two clusters both wait
     * until their note is in this map, at least one of them sees the other's note.
     */
    private volatile Map<String, String> published = Map.of();

    // The following fields are confined to the polling thread.
    private final Map<String, LockSightings> sightings = new HashMap<>();
    private final Set<String> recorded = new HashSet<>();
    private Map<String, String> written = Map.of();
    private boolean hadName;
    private @Nullable ClusterBoard board;
    private @Nullable Signing signing;

    /**
     * The inputs and callbacks of the polling thread.
     *
     * @param identity returns the unique ID of this cluster; blocks on the API server
     * @param set returns the current node set, or empty to stop the thread
     * @param onChange called when {@link #agreement} has changed
     */
    record Surroundings(
            String cluster,
            Supplier<String> identity,
            Supplier<Optional<RedisNodeSet>> set,
            SharedSets.LocalLocks locks,
            SharedLockRecords records,
            Runnable onChange) {}

    /** An open lock engine and the credentials that it was opened with. */
    private record Signing(Redlock engine, NodeClient.Credentials credentials) {}

    SharedSetWatch(NodeClient nodes, Surroundings surroundings, NodeClient.Credentials credentials) {
        this.nodes = nodes;
        this.surroundings = surroundings;
        this.credentials = credentials;
    }

    SharedSetWatch start() {
        thread.start();
        return this;
    }

    void use(NodeClient.Credentials now) {
        credentials = now;
    }

    ClusterAgreement agreement() {
        return agreement;
    }

    Optional<SharedLock> find(String lock) {
        return Optional.ofNullable(locks.get(lock));
    }

    Stream<String> notes(String lock) {
        return reports.values().stream()
                .flatMap(report -> Stream.ofNullable(report.notes().get(lock)));
    }

    boolean isOver() {
        return over;
    }

    @Override
    public void close() {
        over = true;
        thread.interrupt();
    }

    private void run() {
        try {
            // The first round only reads, so the second one follows without a delay.
            surroundings.set.get().ifPresent(this::tryRound);
            for (var set = surroundings.set.get(); set.isPresent() && !over; set = surroundings.set.get()) {
                tryRound(set.get());
                // Poll faster while a note is not yet published, because a new lock waits for that.
                Thread.sleep(published.keySet().containsAll(written.keySet()) ? PAUSE : PAUSE.dividedBy(10));
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            over = true;
            stopSigning();
        }
    }

    private void tryRound(RedisNodeSet set) {
        try {
            round(set);
        } catch (KubernetesClientException e) {
            show(ClusterAgreement.unread("the operator cannot read the namespace kube-system, which identifies this"
                    + " cluster (status " + e.getCode() + "); upgrade the chart's release with clusterName"));
        } catch (RuntimeException e) {
            ClusterAgreement failed =
                    ClusterAgreement.unread("the operator cannot read the Redis nodes; its log says why");
            if (!over && !failed.equals(agreement)) {
                log.atError()
                        .setCause(e)
                        .addKeyValue("nodeSet", NodeSetNames.uid(set))
                        .log("a shared set was not read");
                show(failed);
            }
        }
    }

    private void round(RedisNodeSet set) {
        if (board == null) {
            board = new ClusterBoard(surroundings.identity.get());
        }
        Sharing sharing = new Sharing(surroundings.cluster, NodeSetNames.sharingClusters(set));
        NodeClient.Credentials login = credentials;
        NodeSet shared =
                nodes.shared(set, login, it -> it.set(NodeSetNames.uid(set))).sharedBy(sharing.ownFirst());
        Set<String> names = surroundings.locks.on(set);
        String replaces = set.getMetadata().getAnnotations().getOrDefault(ClusterAgreement.REPLACES_ANNOTATION, "");
        Map<String, String> notes = surroundings.locks.notes(set);
        Reading reading = board.exchange(shared, notes, names, replaces.strip());
        sign(shared, login, reading.name());
        show(ClusterAgreement.of(set, sharing, reading));
        Map<String, ClusterReport> others = new HashMap<>(reading.reports());
        others.remove(sharing.cluster());
        reports = Map.copyOf(others);
        publish(set, notes, reading);
        sightings.keySet().retainAll(names);
        Map<String, SharedLock> before = locks;
        locks = names.stream()
                .collect(Collectors.toUnmodifiableMap(name -> name, name -> lock(name, sharing, reading)));
        names.stream()
                .filter(name -> !find(name).equals(Optional.ofNullable(before.get(name))))
                .forEach(name -> surroundings.locks.changed(
                        new ResourceID(name, set.getMetadata().getNamespace())));
        recordSharedLocks(set, names);
    }

    private void publish(RedisNodeSet set, Map<String, String> notes, Reading reading) {
        boolean hasName = reading.name() instanceof Name.Own
                && reading.servers().stream().flatMap(Optional::stream).count()
                        > reading.servers().size() / 2;
        Set<String> before = published.keySet();
        published = hasName ? written : Map.of();
        written = hasName && hadName ? notes : Map.of();
        hadName = hasName;
        published.keySet().stream()
                .filter(lock -> !before.contains(lock))
                .forEach(lock -> surroundings.locks.changed(
                        new ResourceID(lock, set.getMetadata().getNamespace())));
    }

    private void recordSharedLocks(RedisNodeSet set, Set<String> own) {
        Set<String> shared = new HashSet<>(own);
        reports.values().forEach(report -> shared.addAll(surroundings.locks.sharedIn(report.notes())));
        recorded.retainAll(shared);
        shared.stream().filter(recorded::add).forEach(lock -> {
            if (!surroundings.records.write(
                    set.getMetadata().getNamespace(), set.getMetadata().getName(), lock)) {
                recorded.remove(lock);
            }
        });
    }

    Optional<String> published(String lock) {
        return Optional.ofNullable(published.get(lock));
    }

    /**
     * Keeps a lock engine open while this cluster owns its name, and reopens it if the credentials change. Call it only
     * after writing the report, so that the other clusters know this cluster's locks before the node set starts.
     */
    private void sign(NodeSet set, NodeClient.Credentials login, Name name) {
        if (name instanceof Name.Taken || (signing != null && !signing.credentials.equals(login))) {
            stopSigning();
        }
        if (signing != null) {
            signing.engine.shareWith(set.clusters());
        } else if (name instanceof Name.Own) {
            signing = new Signing(set.open("operator"), login);
        }
    }

    private void stopSigning() {
        if (signing != null) {
            signing.engine.close();
            signing = null;
        }
    }

    private void show(ClusterAgreement now) {
        if (!now.equals(agreement)) {
            agreement = now;
            surroundings.onChange.run();
        }
    }

    private SharedLock lock(String name, Sharing sharing, Reading reading) {
        LockSightings seen = sightings.computeIfAbsent(name, _ -> new LockSightings());
        Optional<LockCensus> census = Optional.ofNullable(reading.locks().get(name));
        Optional<SharedLock.Contest> pods = census.map(it -> seen.add(it, System.nanoTime()));
        return new SharedLock(
                sharing,
                Optional.of(agreement).filter(ClusterAgreement::keepsThisClusterOut),
                surroundings.locks.sharedIn(published).contains(name),
                reports.entrySet().stream()
                        .collect(Collectors.toUnmodifiableMap(
                                Map.Entry::getKey,
                                report -> report.getValue().notes().getOrDefault(name, ""))),
                sharing.others().stream()
                        .filter(cluster -> Optional.ofNullable(reports.get(cluster))
                                .filter(report -> report.age().compareTo(ClusterAgreement.RECENT) <= 0)
                                .isEmpty())
                        .collect(Collectors.toUnmodifiableSet()),
                seen.pausing(),
                census.stream()
                        .flatMap(it -> it.bars().stream())
                        .anyMatch(by -> by.contains(sharing.cluster()) || Collections.disjoint(by, sharing.clusters())),
                pods);
    }
}
