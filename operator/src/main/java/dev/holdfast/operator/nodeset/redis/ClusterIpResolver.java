package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.Optional;

/**
 * Lets the operator reach managed Redis nodes by their ClusterIPs when DNS fails. Otherwise it would report a lost
 * quorum while the sidecars still have one. Thread-safe.
 */
final class ClusterIpResolver {

    /**
     * The size limit of the ClusterIP cache, which is needed because entries of deleted sets are not removed. The least
     * recently used entry is evicted.
     */
    private static final int MAX_CACHED_HOSTS = 4096;

    /** The ClusterIP of each Redis host name, least recently used first. */
    private final LinkedHashMap<String, String> clusterIpsByHost = new LinkedHashMap<>();

    private final NodeResolver resolver = new NodeResolver(this::clusterIp);

    /**
     * Caches the ClusterIP of a managed Redis node, and returns the endpoint to connect to. That endpoint has
     * the node's ClusterIP Service as a fallback host, as it has in the sidecars. So both reach a replaced Redis pod at
     * the same time, and the operator does not evict the next pod too early.
     */
    Endpoint registerEndpoint(Endpoint node, RedisNodeSet set) {
        if (set.getSpec().external() != null) {
            return node;
        }
        String ip = NodeSetNames.clusterIpsByHost(set).get(node.host());
        synchronized (this) {
            clusterIpsByHost.remove(node.host());
            if (ip != null) {
                clusterIpsByHost.put(node.host(), ip);
            }
            if (clusterIpsByHost.size() > MAX_CACHED_HOSTS) {
                clusterIpsByHost.pollFirstEntry();
            }
        }
        return node.withFallback(PodContract::clusterIpHost);
    }

    /** Returns the resolver for a managed node set, or empty for an external set, which has no known ClusterIPs. */
    Optional<NodeResolver> resolverFor(RedisNodeSet set) {
        return set.getSpec().external() != null ? Optional.empty() : Optional.of(resolver);
    }

    private synchronized Optional<InetAddress> clusterIp(String host) {
        return Optional.ofNullable(clusterIpsByHost.get(host)).map(InetAddress::ofLiteral);
    }
}
