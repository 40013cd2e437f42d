package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.admin.ClusterReport;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Name;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange.Reading;
import dev.holdfast.redlock.internal.admin.LockSnapshot;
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
 * Redlock engine, as sidecars do, because an engine is what admits new or restarted Redis nodes to the quorum. The set
 * can thus start and recover while this cluster has no sidecar. Thread-safe.
 */
final class SharedSetWatch implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(SharedSetWatch.class);

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);

    private final NodeClient nodeClient;
    private final Dependencies dependencies;
    private final Thread thread = Thread.ofVirtual().name("shared-set").unstarted(this::run);

    private volatile NodeClient.Credentials credentials;
    private volatile ClusterAgreement agreement =
            ClusterAgreement.nodesNotRead("the operator has not read the Redis nodes yet");
    private volatile Map<String, SharedLock> lockSnapshotsByName = Map.of();
    private volatile Map<String, ClusterReport> otherClusterReports = Map.of();
    private volatile boolean stopped;

    /**
     * The serialized {@code ClusterLockReport} ("description") that this cluster has published for each lock, by lock
     * name. A description appears here only if a quorum of Redis nodes had stored it before
     * {@link #otherClusterReports} was read. So if two clusters both wait until their description is in this map, at
     * least one of them sees the other's.
     */
    private volatile Map<String, String> publishedDescriptionsByLock = Map.of();

    // The following fields are confined to the polling thread.
    private final Map<String, LockObservations> observationsByLock = new HashMap<>();
    private final Set<String> locksRecordedAsShared = new HashSet<>();
    private Map<String, String> lastWrittenDescriptionsByLock = Map.of();
    private boolean didLastPollConfirmOurClusterName;
    private @Nullable ClusterReportExchange clusterReportExchange;
    private @Nullable OpenEngine openEngine;

    /**
     * The inputs and callbacks of the polling thread.
     *
     * @param clusterId returns the unique ID of this cluster; blocks on the API server
     * @param set returns the current node set, or empty to stop the thread
     * @param onAgreementChange called when the set's {@code ClustersAgree} condition has changed
     */
    record Dependencies(
            String clusterName,
            Supplier<String> clusterId,
            Supplier<Optional<RedisNodeSet>> set,
            SharedSets.LocalLocks locks,
            SharedLockRecords sharedLockRecords,
            Runnable onAgreementChange) {}

    /** An open lock engine and the credentials that it was opened with. */
    private record OpenEngine(Redlock engine, NodeClient.Credentials credentials) {}

    SharedSetWatch(NodeClient nodeClient, Dependencies dependencies, NodeClient.Credentials credentials) {
        this.nodeClient = nodeClient;
        this.dependencies = dependencies;
        this.credentials = credentials;
    }

    SharedSetWatch start() {
        thread.start();
        return this;
    }

    void updateCredentials(NodeClient.Credentials updated) {
        credentials = updated;
    }

    ClusterAgreement agreement() {
        return agreement;
    }

    Optional<SharedLock> find(String lock) {
        return Optional.ofNullable(lockSnapshotsByName.get(lock));
    }

    Stream<String> otherClusterLockDescriptions(String lock) {
        return otherClusterReports.values().stream()
                .flatMap(report -> Stream.ofNullable(report.notes().get(lock)));
    }

    boolean isStopped() {
        return stopped;
    }

    @Override
    public void close() {
        stopped = true;
        thread.interrupt();
    }

    private void run() {
        try {
            // The first polling round only reads, so the second one, which writes this cluster's report, follows
            // without a delay.
            dependencies.set.get().ifPresent(this::pollAndReportErrors);
            for (var set = dependencies.set.get(); set.isPresent() && !stopped; set = dependencies.set.get()) {
                pollAndReportErrors(set.get());
                // Poll faster until this cluster's lock descriptions are visible to the other clusters, because a new
                // lock cannot be used before that.
                Thread.sleep(
                        publishedDescriptionsByLock.keySet().containsAll(lastWrittenDescriptionsByLock.keySet())
                                ? POLL_INTERVAL
                                : POLL_INTERVAL.dividedBy(10));
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            stopped = true;
            closeEngine();
        }
    }

    private void pollAndReportErrors(RedisNodeSet set) {
        try {
            poll(set);
        } catch (KubernetesClientException e) {
            updateAgreement(ClusterAgreement.nodesNotRead(
                    "the operator cannot read the namespace kube-system, which identifies this" + " cluster (status "
                            + e.getCode() + "); upgrade the chart's release with clusterName"));
        } catch (RuntimeException e) {
            ClusterAgreement failed =
                    ClusterAgreement.nodesNotRead("the operator cannot read the Redis nodes; its log says why");
            if (!stopped && !failed.equals(agreement)) {
                log.atError()
                        .setCause(e)
                        .addKeyValue("nodeSet", NodeSetNames.uid(set))
                        .log("a shared set was not read");
                updateAgreement(failed);
            }
        }
    }

    private void poll(RedisNodeSet set) {
        if (clusterReportExchange == null) {
            clusterReportExchange = new ClusterReportExchange(dependencies.clusterId.get());
        }
        Sharing sharing = new Sharing(dependencies.clusterName, NodeSetNames.sharingClusterNames(set));
        NodeClient.Credentials login = credentials;
        NodeSet shared = nodeClient
                .withAdminAccess(set, login, it -> it.set(NodeSetNames.uid(set)))
                .sharedBy(sharing.ownFirst());
        Set<String> names = dependencies.locks.lockNamesOn(set);
        String replaces =
                set.getMetadata().getAnnotations().getOrDefault(ClusterAgreement.REPLACES_CLUSTER_ANNOTATION, "");
        Map<String, String> lockDescriptions = dependencies.locks.lockDescriptionsToPublish(set);
        Reading reading = clusterReportExchange.exchange(shared, lockDescriptions, names, replaces.strip());
        ensureEngineOpen(shared, login, reading.name());
        updateAgreement(ClusterAgreement.of(set, sharing, reading));
        Map<String, ClusterReport> others = new HashMap<>(reading.reports());
        others.remove(sharing.cluster());
        otherClusterReports = Map.copyOf(others);
        updatePublishedLockDescriptions(set, lockDescriptions, reading);
        observationsByLock.keySet().retainAll(names);
        Map<String, SharedLock> before = lockSnapshotsByName;
        lockSnapshotsByName = names.stream()
                .collect(Collectors.toUnmodifiableMap(name -> name, name -> buildLockSnapshot(name, sharing, reading)));
        names.stream()
                .filter(name -> !find(name).equals(Optional.ofNullable(before.get(name))))
                .forEach(name -> dependencies.locks.onLockChanged(
                        new ResourceID(name, set.getMetadata().getNamespace())));
        createMissingSharedLockRecords(set, names);
    }

    private void updatePublishedLockDescriptions(
            RedisNodeSet set, Map<String, String> lockDescriptions, Reading reading) {
        boolean ownsName = reading.name() instanceof Name.Own
                && reading.servers().stream().flatMap(Optional::stream).count()
                        > reading.servers().size() / 2;
        Set<String> before = publishedDescriptionsByLock.keySet();
        publishedDescriptionsByLock = ownsName ? lastWrittenDescriptionsByLock : Map.of();
        lastWrittenDescriptionsByLock = ownsName && didLastPollConfirmOurClusterName ? lockDescriptions : Map.of();
        didLastPollConfirmOurClusterName = ownsName;
        publishedDescriptionsByLock.keySet().stream()
                .filter(lock -> !before.contains(lock))
                .forEach(lock -> dependencies.locks.onLockChanged(
                        new ResourceID(lock, set.getMetadata().getNamespace())));
    }

    private void createMissingSharedLockRecords(RedisNodeSet set, Set<String> localLockNames) {
        Set<String> shared = new HashSet<>(localLockNames);
        otherClusterReports
                .values()
                .forEach(report -> shared.addAll(dependencies.locks.namesOfLocksOnSharedSet(report.notes())));
        locksRecordedAsShared.retainAll(shared);
        shared.stream().filter(locksRecordedAsShared::add).forEach(lock -> {
            if (!dependencies.sharedLockRecords.createIfAbsent(
                    set.getMetadata().getNamespace(), set.getMetadata().getName(), lock)) {
                locksRecordedAsShared.remove(lock);
            }
        });
    }

    Optional<String> publishedLockDescription(String lock) {
        return Optional.ofNullable(publishedDescriptionsByLock.get(lock));
    }

    /**
     * Opens a Redlock engine once the Redis nodes have registered this cluster under its name. Closes it if another
     * cluster has that name, and reopens it if the credentials change. Call it only after writing the report, so that
     * the other clusters know this cluster's locks before the engine lets the Redis nodes form a quorum.
     */
    private void ensureEngineOpen(NodeSet set, NodeClient.Credentials login, Name clusterNameStatus) {
        if (clusterNameStatus instanceof Name.Taken || (openEngine != null && !openEngine.credentials.equals(login))) {
            closeEngine();
        }
        if (openEngine != null) {
            openEngine.engine.shareWith(set.clusters());
        } else if (clusterNameStatus instanceof Name.Own) {
            openEngine = new OpenEngine(set.open("operator"), login);
        }
    }

    private void closeEngine() {
        if (openEngine != null) {
            openEngine.engine.close();
            openEngine = null;
        }
    }

    private void updateAgreement(ClusterAgreement updated) {
        if (!updated.equals(agreement)) {
            agreement = updated;
            dependencies.onAgreementChange.run();
        }
    }

    private SharedLock buildLockSnapshot(String name, Sharing sharing, Reading reading) {
        LockObservations seen = observationsByLock.computeIfAbsent(name, _ -> new LockObservations());
        Optional<LockSnapshot> census = Optional.ofNullable(reading.locks().get(name));
        Optional<SharedLock.LockContenders> pods = census.map(it -> seen.observe(it, System.nanoTime()));
        return new SharedLock(
                sharing,
                Optional.of(agreement).filter(ClusterAgreement::excludesThisCluster),
                dependencies
                        .locks
                        .namesOfLocksOnSharedSet(publishedDescriptionsByLock)
                        .contains(name),
                otherClusterReports.entrySet().stream()
                        .collect(Collectors.toUnmodifiableMap(
                                Map.Entry::getKey,
                                report -> report.getValue().notes().getOrDefault(name, ""))),
                sharing.others().stream()
                        .filter(cluster -> Optional.ofNullable(otherClusterReports.get(cluster))
                                .filter(report -> report.age().compareTo(ClusterAgreement.MAX_REPORT_AGE) <= 0)
                                .isEmpty())
                        .collect(Collectors.toUnmodifiableSet()),
                seen.pausingClusters(),
                census.stream()
                        .flatMap(it -> it.bars().stream())
                        .anyMatch(by -> by.contains(sharing.cluster()) || Collections.disjoint(by, sharing.clusters())),
                pods);
    }
}
