package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.redis.NodeResolver;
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

    /**
     * The resolver for managed Redis nodes. It is told that every host name is a Kubernetes Service, so that it looks
     * names up only in the cluster's DNS zone. A default resolver does so only for a host with a known ClusterIP or a
     * fallback host, and a node set's status lists its ClusterIPs only after the bootstrap.
     */
    private final NodeResolver resolver = NodeResolver.ofServices(this::clusterIp);

    /**
     * Caches the ClusterIP of a managed Redis node, and returns the endpoint to connect to. For the cluster-wide node
     * set, that endpoint has the node's ClusterIP Service as a fallback host.
     *
     * <p>Other sets get no fallback host, because older sidecars use none for them. With one, the operator would reach
     * a replaced Redis pod before those sidecars do, and would evict the next pod too early; see decision 66 in
     * docs/decisions.md.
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
        return node.withFallback(PodContract::fallbackHost);
    }

    /** Returns the resolver for a managed node set, or empty for an external set, which has no known ClusterIPs. */
    Optional<NodeResolver> resolverFor(RedisNodeSet set) {
        return set.getSpec().external() != null ? Optional.empty() : Optional.of(resolver);
    }

    private synchronized Optional<InetAddress> clusterIp(String host) {
        return Optional.ofNullable(clusterIpsByHost.get(host)).map(InetAddress::ofLiteral);
    }
}
