package dev.holdfast.sidecar.config;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.Sharing;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The configuration of one DistributedLock: its {@link LockFile}, converted to the engine's types.
 *
 * @param appHealth the health check that must succeed while this pod leads; empty for none
 * @param suspend whether the lock is paused, so that this pod does not campaign
 * @param shardCount the number of shards; 0 unless the mode is {@code Shards}
 * @param preferredLabels the label sets of the preferred holders, most preferred first
 * @param pendingShardCount the shard count of a pending resize; 0 if there is none
 * @param maxKeyLeaseDuration the maximum lease duration for a key of a Mutex lock
 * @param idleUntil the event that ends a new pod's low "idle" priority: its first request for the lock, or its first
 *     readiness. Empty if that priority is not used
 * @param handOverTimeout how long a hand-over waits for a worker; empty for the default
 * @param revision identifies these settings to the operator; see {@link LockFile#revisionIn}
 */
public record LockConfig(
        LockMode mode,
        Lock lock,
        NodeSet nodeSet,
        Optional<AppHealth> appHealth,
        boolean suspend,
        int shardCount,
        List<Map<String, String>> preferredLabels,
        int pendingShardCount,
        Duration maxKeyLeaseDuration,
        Optional<LockFile.IdleUntil> idleUntil,
        Optional<Duration> handOverTimeout,
        Optional<String> revision) {

    /** The clusters that share the lock; empty if only this one uses it. */
    public Optional<Sharing> multiClusterSharing() {
        List<String> clusters = nodeSet.clusters();
        return clusters.stream().findFirst().map(own -> new Sharing(own, clusters));
    }

    /** The name of this pod's cluster; empty unless the lock is shared. */
    public Optional<String> cluster() {
        return multiClusterSharing().map(Sharing::cluster);
    }

    /**
     * Whether both configurations have the same Redis nodes and connection settings. The comparison ignores:
     *
     * <ul>
     *   <li>the credentials and which CA certificate is used, because each new connection rereads them
     *   <li>the node set's flag {@code external}, because an upgrade or rollback of the operator changes it
     *   <li>the list of Kubernetes clusters that share the Redis nodes
     * </ul>
     */
    boolean hasSameRedisNodesAs(LockConfig other) {
        return nodeSet.name().equals(other.nodeSet.name())
                && nodeSet.uid().equals(other.nodeSet.uid())
                && nodeSet.nodes().equals(other.nodeSet.nodes())
                && nodeSet.maxLease().equals(other.nodeSet.maxLease())
                && nodeSet.durable() == other.nodeSet.durable()
                && nodeSet.functions() == other.nodeSet.functions()
                && nodeSet.security().certificateAuthority().isPresent()
                        == other.nodeSet.security().certificateAuthority().isPresent();
    }

    /**
     * Whether both configurations are equal, apart from the connection to the nodes. It compares whole records, so that
     * a change of a future setting cannot be missed.
     */
    boolean hasSameSettingsAs(LockConfig other) {
        return multiClusterSharing().equals(other.multiClusterSharing())
                && other.equals(new LockConfig(
                        mode,
                        lock,
                        other.nodeSet,
                        appHealth,
                        suspend,
                        shardCount,
                        preferredLabels,
                        pendingShardCount,
                        maxKeyLeaseDuration,
                        idleUntil,
                        handOverTimeout,
                        revision));
    }

    /** Parses a lock file. The Redis credentials are read from {@code directory} later, for each connection. */
    static LockConfig read(Path directory, Path file) {
        try {
            Map<String, Object> json = new JsonObject(Files.readString(file)).getMap();
            return of(directory, LockFile.ofJson(json), LockFile.revisionIn(json));
        } catch (IOException e) {
            throw new IllegalArgumentException(file + " cannot be read: " + e, e);
        } catch (DecodeException | IllegalArgumentException e) {
            throw new IllegalArgumentException(file + ": " + e.getMessage(), e);
        }
    }

    static LockConfig of(Path directory, LockFile file, Optional<String> revision) {
        Lock lock = new Lock(file.lock(), file.leaseDuration(), file.lockDelay(), file.maxHold(), file.holders(), true);
        return new LockConfig(
                file.mode(),
                lock,
                nodeSet(directory, file.nodeSet()),
                file.appHealth(),
                file.suspend(),
                file.shards(),
                file.prefer(),
                file.nextShards(),
                file.longestKeyLease(),
                file.idleUntil(),
                file.handOverTimeout(),
                revision);
    }

    private static NodeSet nodeSet(Path directory, LockFile.Nodes nodes) {
        List<Endpoint> endpoints =
                nodes.addresses().stream().map(Endpoint::parse).toList();
        Path folder = directory.resolve(SidecarFiles.credentials(nodes.name()));
        Security security = new Security(
                () -> readCredentials(folder),
                nodes.tls()
                        ? Optional.of(() -> readCertificateAuthority(folder.resolve(SidecarFiles.NODE_AUTHORITY)))
                        : Optional.empty());
        NodeSet set = new NodeSet(
                nodes.name(),
                nodes.uid(),
                endpoints,
                nodes.maxLeaseDuration(),
                nodes.durable(),
                nodes.functions(),
                security,
                nodes.external());
        return nodes.sharing().map(sharing -> set.sharedBy(sharing.ownFirst())).orElse(set);
    }

    /** Reads the Redis credentials. Called for each connection, because the mounted Secret may have changed. */
    private static Optional<Credentials> readCredentials(Path folder) {
        Path password = folder.resolve(SidecarFiles.PASSWORD);
        if (!Files.exists(password)) {
            return Optional.empty();
        }
        try {
            Path user = folder.resolve(SidecarFiles.USERNAME);
            String name = Files.exists(user) ? Files.readString(user).strip() : "";
            return Optional.of(new Credentials(
                    name.isEmpty() ? "default" : name,
                    Files.readString(password).strip()));
        } catch (IOException e) {
            throw new IllegalStateException(password + " cannot be read: " + e.getMessage(), e);
        }
    }

    /** Reads the CA certificate. Called for each connection, because the mounted Secret may have changed. */
    private static byte[] readCertificateAuthority(Path file) {
        try {
            return Files.readAllBytes(file);
        } catch (IOException e) {
            throw new IllegalStateException(file + " cannot be read: " + e.getMessage(), e);
        }
    }
}
