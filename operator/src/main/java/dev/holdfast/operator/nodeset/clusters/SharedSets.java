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
 * The node sets that this cluster shares with others. Each has a {@link SharedSetWatch} with a thread of its own, so a
 * lost cluster's silent node delays no reconciliation of a lock. No call blocks. Thread-safe.
 */
public final class SharedSets implements AutoCloseable {

    private final KubernetesClient client;
    private final NodeClient nodes;
    private final String cluster;
    /** By the uid of the resource. */
    private final Map<String, SharedSetWatch> watches = new ConcurrentHashMap<>();

    // Set when event sources are prepared, which is before the first reconciliation.
    private volatile Function<ResourceID, Optional<RedisNodeSet>> sets = _ -> Optional.empty();
    private volatile Consumer<ResourceID> onSetChange = _ -> {};
    private volatile @Nullable LocalLocks locks;

    private volatile boolean closed;

    /** @param cluster the name of this cluster; empty if it has none */
    public SharedSets(KubernetesClient client, NodeClient nodes, String cluster) {
        this.client = client;
        this.nodes = nodes;
        this.cluster = cluster;
    }

    /** The locks of this cluster. Calls read only caches, and come from any thread. */
    public interface LocalLocks {

        /** The names of the locks on a set. */
        Set<String> on(RedisNodeSet set);

        /** What the other clusters must know of the locks in the set's namespace, by their names; without spaces. */
        Map<String, String> notes(RedisNodeSet set);

        /** The names of the locks that these notes show on the set. */
        Set<String> sharedIn(Map<String, String> notes);

        /** {@link #find} has another result for this lock now. */
        void changed(ResourceID lock);
    }

    public void serve(LocalLocks local) {
        locks = local;
    }

    /** Reads the sets from this cache, and calls {@code onChange} when {@link #agreement} has another result. */
    public void follow(Function<ResourceID, Optional<RedisNodeSet>> cache, Consumer<ResourceID> onChange) {
        sets = cache;
        onSetChange = onChange;
    }

    /** Watches a set with these credentials, for as long as it exists and lists this cluster. */
    public void watch(RedisNodeSet set, NodeClient.Credentials credentials) {
        watches.values().removeIf(SharedSetWatch::isOver);
        if (NodeSetNames.clusters(set).contains(cluster)) {
            SharedSetWatch watch =
                    watches.computeIfAbsent(set.getMetadata().getUid(), uid -> begin(set, uid, credentials));
            watch.use(credentials);
            if (closed) {
                watch.close();
            }
        }
    }

    private SharedSetWatch begin(RedisNodeSet set, String uid, NodeClient.Credentials credentials) {
        ResourceID id = ResourceID.fromResource(set);
        SharedSetWatch.Surroundings surroundings = new SharedSetWatch.Surroundings(
                cluster,
                this::identity,
                () -> sets.apply(id)
                        .filter(it -> it.getMetadata().getUid().equals(uid))
                        .filter(it -> NodeSetNames.clusters(it).contains(cluster)),
                Objects.requireNonNull(locks),
                new SharedLockRecords(client),
                () -> onSetChange.accept(id));
        return new SharedSetWatch(nodes, surroundings, credentials).start();
    }

    /** A copy of a cluster from Git or from a backup has another namespace kube-system. */
    private String identity() {
        return client.namespaces()
                .withName("kube-system")
                .require()
                .getMetadata()
                .getUid();
    }

    /** Absent unless clusters share the set. Absent in a witness too, which neither reports nor signs. */
    public Optional<ClusterAgreement> agreement(RedisNodeSet set) {
        if (NodeSetNames.clusters(set).isEmpty() || NodeSetNames.isWitness(set, cluster)) {
            return Optional.empty();
        }
        return NodeSetNames.clusters(set).contains(cluster)
                ? watchOf(set).map(SharedSetWatch::agreement)
                : Optional.of(ClusterAgreement.withoutName(cluster, set));
    }

    /** Absent unless this cluster shares the set, and has read its nodes since the lock exists. */
    public Optional<SharedLock> find(RedisNodeSet set, String lock) {
        return watchOf(set).flatMap(watch -> watch.find(lock));
    }

    /** What other clusters have said about a lock of this name. Here, it may be on other nodes. */
    public Stream<String> notes(RedisNodeSet set, String lock) {
        return watchOf(set).stream().flatMap(watch -> watch.notes(lock));
    }

    /** This cluster's note on a lock, if the other clusters could read it before their {@link #notes} were read. */
    public Optional<String> published(RedisNodeSet set, String lock) {
        return watchOf(set).flatMap(watch -> watch.published(lock));
    }

    private Optional<SharedSetWatch> watchOf(RedisNodeSet set) {
        return Optional.ofNullable(watches.get(set.getMetadata().getUid())).filter(watch -> !watch.isOver());
    }

    @Override
    public void close() {
        closed = true;
        watches.values().forEach(SharedSetWatch::close);
    }
}
