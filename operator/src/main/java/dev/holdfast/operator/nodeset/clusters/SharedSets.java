package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the node sets that this cluster shares with other clusters. Each set is polled by its own
 * {@link SharedSetWatch} thread, so that the unresponsive Redis node of a failed cluster does not delay the
 * reconciliation of locks. No method blocks. Thread-safe.
 */
public final class SharedSets implements AutoCloseable {

    private final KubernetesClient client;
    private final NodeClient nodeClient;
    private final String clusterName;
    /** The watch of each shared node set, by the UID of its RedisNodeSet. */
    private final Map<String, SharedSetWatch> watchesBySetUid = new ConcurrentHashMap<>();

    // These fields are set when the event sources are prepared, before the first reconciliation.
    private volatile Function<ResourceID, Optional<RedisNodeSet>> nodeSetCache = _ -> Optional.empty();
    private volatile Consumer<ResourceID> onAgreementChange = _ -> {};
    private volatile @Nullable LocalLocks localLocks;

    private volatile boolean closed;

    /**
     * Creates an instance that watches no node set yet.
     *
     * @param clusterName the name of this cluster; empty if it has none
     */
    public SharedSets(KubernetesClient client, NodeClient nodeClient, String clusterName) {
        this.client = client;
        this.nodeClient = nodeClient;
        this.clusterName = clusterName;
    }

    /**
     * Gives the polling threads access to this cluster's locks. Implementations read only caches, and are called from
     * any thread.
     */
    public interface LocalLocks {

        /** Returns the names of this cluster's locks that use the node set. */
        Set<String> lockNamesOn(RedisNodeSet set);

        /**
         * Returns the serialized {@code ClusterLockReport} of each lock in the set's namespace, by lock name. It tells
         * the other clusters whether the lock uses the shared node set, and how many candidate pods it has. It must not
         * contain spaces.
         */
        Map<String, String> lockDescriptionsToPublish(RedisNodeSet set);

        /**
         * Given the serialized {@code ClusterLockReport} of each of one cluster's locks, by lock name, returns the
         * names of the locks that use the shared node set.
         */
        Set<String> namesOfLocksOnSharedSet(Map<String, String> lockDescriptions);

        /**
         * Called when the lock's state in Redis has changed, or this cluster's report about the lock has become visible
         * to the other clusters.
         */
        void onLockChanged(ResourceID lock);
    }

    public void setLocalLocks(LocalLocks local) {
        localLocks = local;
    }

    /**
     * Sets the cache from which node sets are read, and the callback to run when a set's {@code ClustersAgree}
     * condition changes.
     */
    public void setNodeSetCache(Function<ResourceID, Optional<RedisNodeSet>> cache, Consumer<ResourceID> onChange) {
        nodeSetCache = cache;
        onAgreementChange = onChange;
    }

    /**
     * Starts polling a node set, or updates the credentials if it is already polled. Polling continues while the set
     * exists and lists this cluster.
     */
    public void watch(RedisNodeSet set, NodeClient.Credentials credentials) {
        watchesBySetUid.values().removeIf(SharedSetWatch::isStopped);
        if (NodeSetNames.sharingClusterNames(set).contains(clusterName)) {
            SharedSetWatch watch = watchesBySetUid.computeIfAbsent(
                    set.getMetadata().getUid(), uid -> startWatch(set, uid, credentials));
            watch.updateCredentials(credentials);
            if (closed) {
                watch.close();
            }
        }
    }

    private SharedSetWatch startWatch(RedisNodeSet set, String uid, NodeClient.Credentials credentials) {
        ResourceID id = ResourceID.fromResource(set);
        SharedSetWatch.Dependencies dependencies = new SharedSetWatch.Dependencies(
                clusterName,
                this::readClusterId,
                () -> nodeSetCache
                        .apply(id)
                        .filter(it -> it.getMetadata().getUid().equals(uid))
                        .filter(it -> NodeSetNames.sharingClusterNames(it).contains(clusterName)),
                Objects.requireNonNull(localLocks),
                new SharedLockRecords(client),
                () -> onAgreementChange.accept(id));
        return new SharedSetWatch(nodeClient, dependencies, credentials).start();
    }

    /**
     * Returns the UID of the {@code kube-system} namespace as this cluster's ID. A copy of the cluster that is created
     * from Git or a backup has a different one.
     */
    private String readClusterId() {
        return client.namespaces()
                .withName("kube-system")
                .require()
                .getMetadata()
                .getUid();
    }

    /**
     * Returns the {@code ClustersAgree} condition. Empty if the set is not shared between clusters, or if this cluster
     * is only a witness, which hosts one of the Redis nodes but none of the locks.
     */
    public Optional<ClusterAgreement> agreement(RedisNodeSet set) {
        if (NodeSetNames.sharingClusterNames(set).isEmpty() || NodeSetNames.isWitnessCluster(set, clusterName)) {
            return Optional.empty();
        }
        return NodeSetNames.sharingClusterNames(set).contains(clusterName)
                ? watchOf(set).map(SharedSetWatch::agreement)
                : Optional.of(ClusterAgreement.clusterNameMissing(clusterName, set));
    }

    /**
     * Returns the latest snapshot of a lock. Empty unless this cluster shares the set and has polled it since the lock
     * was created.
     */
    public Optional<SharedLock> findLock(RedisNodeSet set, String lock) {
        return watchOf(set).flatMap(watch -> watch.find(lock));
    }

    /**
     * Returns the serialized {@code ClusterLockReport} that each other cluster has published in Redis for its lock of
     * this name. In this cluster, the lock may use a different node set.
     */
    public Stream<String> otherClusterLockDescriptions(RedisNodeSet set, String lock) {
        return watchOf(set).stream().flatMap(watch -> watch.otherClusterLockDescriptions(lock));
    }

    /**
     * Returns the serialized {@code ClusterLockReport} that this cluster has published in Redis for a lock. Empty
     * unless a quorum of Redis nodes had stored it before this cluster last read the other clusters' reports.
     */
    public Optional<String> publishedLockDescription(RedisNodeSet set, String lock) {
        return watchOf(set).flatMap(watch -> watch.publishedLockDescription(lock));
    }

    private Optional<SharedSetWatch> watchOf(RedisNodeSet set) {
        return Optional.ofNullable(watchesBySetUid.get(set.getMetadata().getUid()))
                .filter(watch -> !watch.isStopped());
    }

    @Override
    public void close() {
        closed = true;
        watchesBySetUid.values().forEach(SharedSetWatch::close);
    }
}
