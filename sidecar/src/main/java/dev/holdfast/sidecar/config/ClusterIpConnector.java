package dev.holdfast.sidecar.config;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Connects to the operator's Redis nodes through their ClusterIP Services, which also works while DNS is down. */
public final class ClusterIpConnector {

    private ClusterIpConnector() {}

    /**
     * Creates the engine for a node set, without starting it. Its connections use the ClusterIPs that the lock files
     * contain at the time of connecting.
     */
    public static InternalRedlock openEngine(
            NodeSet set, Path lockFolder, String pod, Environment environment, RedlockObserver observer) {
        Function<String, Optional<InetAddress>> clusterIpLookup =
                set.external() ? _ -> Optional.empty() : host -> lookUpClusterIp(lockFolder, set.uid(), host);
        return RedisEngines.open(
                withClusterIpFallbacks(set),
                Optional.of(new NodeResolver(clusterIpLookup)),
                pod,
                environment,
                observer);
    }

    private static NodeSet withClusterIpFallbacks(NodeSet set) {
        List<Endpoint> nodes = set.nodes().stream()
                .map(node -> set.external() ? node : node.withFallback(PodContract::clusterIpHost))
                .toList();
        return new NodeSet(
                set.name(),
                set.uid(),
                nodes,
                set.maxLease(),
                set.durable(),
                set.functions(),
                set.security(),
                set.external(),
                set.clusters());
    }

    /**
     * Looks up a host's ClusterIP in the lock files. Files with another node set uid are skipped, because their
     * addresses belong to other Redis nodes even if the host names are the same.
     */
    private static Optional<InetAddress> lookUpClusterIp(Path lockFolder, String uid, String host) {
        try {
            for (Path file : SidecarConfig.listLockFiles(lockFolder)) {
                LockFile.Nodes nodes = LockFile.ofJson(new JsonObject(Files.readString(file)).getMap())
                        .nodeSet();
                String ip = nodes.clusterIps().get(host);
                if (ip != null && nodes.uid().equals(uid)) {
                    return Optional.of(InetAddress.ofLiteral(ip));
                }
            }
        } catch (IOException | DecodeException | IllegalArgumentException _) {
            // Ignored here, because the poller of the configuration logs an invalid file.
        }
        return Optional.empty();
    }
}
