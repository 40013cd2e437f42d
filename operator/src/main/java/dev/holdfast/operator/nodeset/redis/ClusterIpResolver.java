package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.Optional;

/** Lets the operator reach its Redis nodes without DNS. Otherwise it would report no quorum while sidecars have one. Thread-safe. */
final class ClusterIpResolver {

    /** Deleted sets leave their entries behind. Each use of a set makes its entries the newest. */
    private static final int MOST = 4096;

    /** By host. */
    private final LinkedHashMap<String, String> clusterIps = new LinkedHashMap<>();

    /** A set's status has its ClusterIPs only after the bootstrap, so they cannot show which names are those of Services. */
    private final NodeResolver resolver = NodeResolver.ofServices(this::clusterIp);

    /** A team's set gets no fallback host; see docs/decisions.md, 66. */
    Endpoint addTo(Endpoint node, RedisNodeSet set) {
        if (set.getSpec().external() != null) {
            return node;
        }
        String ip = NodeSetNames.clusterIps(set).get(node.host());
        synchronized (this) {
            clusterIps.remove(node.host());
            if (ip != null) {
                clusterIps.put(node.host(), ip);
            }
            if (clusterIps.size() > MOST) {
                clusterIps.pollFirstEntry();
            }
        }
        return node.withFallback(PodContract::fallbackHost);
    }

    /** Empty for external nodes, which have no known addresses. */
    Optional<NodeResolver> of(RedisNodeSet set) {
        return set.getSpec().external() != null ? Optional.empty() : Optional.of(resolver);
    }

    private synchronized Optional<InetAddress> clusterIp(String host) {
        return Optional.ofNullable(clusterIps.get(host)).map(InetAddress::ofLiteral);
    }
}
