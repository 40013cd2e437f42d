package dev.holdfast.operator.nodeset.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.NodeInspector;
import dev.holdfast.redlock.internal.admin.NodeInspector.NodeInspection;
import dev.holdfast.redlock.internal.admin.NodeSetCreator;
import dev.holdfast.redlock.internal.admin.SharedQuarantine;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/**
 * The {@link NodeClient} that connects to Redis. It uses the same lock engine as the sidecars, so that the safety rules
 * have only one implementation.
 */
public final class RedisNodeClient implements NodeClient, AutoCloseable {

    private static final String MISSING_CA_MESSAGE =
            "TLS is enabled, and there is no ca.crt in the Secret with the credentials";

    /**
     * The limit on the combined length of username, password and CA. Users supply these for external nodes, and the
     * operator keeps them in memory for a while.
     */
    private static final int MAX_CREDENTIALS_CHARS = 256 << 10;

    /**
     * The length at which a node's failure reason is truncated. A script error may include data that is stored on the
     * node.
     */
    private static final int MAX_REASON_CHARS = 400;

    private final Function<String, Endpoint> endpointParser;
    private final ClusterIpResolver resolver = new ClusterIpResolver();
    /** The quarantine monitor of each node set. */
    private final Map<MonitorKey, SharedQuarantine> quarantineMonitors = new HashMap<>();

    private final LongAdder quarantinesEndedByWallClock = new LongAdder();

    /** Creates a client that connects to the addresses in each node set. */
    public RedisNodeClient() {
        this(Endpoint::parse);
    }

    /**
     * Creates a client with a custom mapping from addresses to endpoints.
     *
     * @param endpointParser returns the endpoint for the address of a node
     */
    public RedisNodeClient(Function<String, Endpoint> endpointParser) {
        this.endpointParser = endpointParser;
    }

    @Override
    public Optional<String> bootstrap(RedisNodeSet set, Credentials credentials) {
        try {
            NodeSetCreator.create(toEngineNodeSet(set, credentials), resolver.resolverFor(set));
            return Optional.empty();
        } catch (UnusableNodeException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    @Override
    public InspectionResult inspect(RedisNodeSet set, Credentials credentials) {
        List<String> addresses = NodeSetNames.addresses(set);
        List<NodeInspection> seen = configurationError(set, credentials)
                .map(reason -> addresses.stream()
                        .map(address -> new NodeStatus(address, NodeStatus.State.UNREACHABLE, reason, 0))
                        .map(status -> new NodeInspection(status, Optional.empty()))
                        .toList())
                .orElseGet(() -> NodeInspector.inspect(toEngineNodeSet(set, credentials), resolver.resolverFor(set)));
        List<Node> nodes = new ArrayList<>();
        Map<String, FailureCause> causes = new HashMap<>();
        for (int nodeIndex = 0; nodeIndex < seen.size(); nodeIndex++) {
            String name = NodeSetNames.nodeDisplayName(set, nodeIndex);
            nodes.add(toNodeStatus(
                    name, addresses.get(nodeIndex), seen.get(nodeIndex).status()));
            seen.get(nodeIndex).cause().ifPresent(cause -> causes.put(name, cause));
        }
        return new InspectionResult(List.copyOf(nodes), Map.copyOf(causes));
    }

    /** Returns a configuration error that would make every connection attempt fail, if there is one. */
    private static Optional<String> configurationError(RedisNodeSet set, Credentials credentials) {
        if (NodeSetNames.usesTls(set) && credentials.certificateAuthority().isEmpty()) {
            return Optional.of(MISSING_CA_MESSAGE);
        }
        int length = credentials.user().length()
                + credentials.password().length()
                + credentials.certificateAuthority().length();
        if (length > MAX_CREDENTIALS_CHARS) {
            return Optional.of(
                    "the credentials are larger than 256 KiB; put only the CA of the Redis nodes into ca.crt");
        }
        try {
            NodeSetNames.addresses(set).forEach(Endpoint::parse);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private static Node toNodeStatus(String name, String address, NodeStatus engineStatus) {
        return switch (engineStatus.state()) {
            case VOTING -> new Node(name, address, State.Voting, null, null);
            case QUARANTINED -> new Node(name, address, State.Quarantined, truncatedReason(engineStatus), null);
            case UNREACHABLE -> new Node(name, address, State.Unreachable, truncatedReason(engineStatus), null);
        };
    }

    /**
     * Returns the node's failure reason, truncated at a code point boundary. With a split surrogate pair, the status
     * that the API server stores would differ from the one that the operator compares it with.
     */
    private static String truncatedReason(NodeStatus seen) {
        String text = seen.reason();
        return text.codePointCount(0, text.length()) > MAX_REASON_CHARS
                ? text.substring(0, text.offsetByCodePoints(0, MAX_REASON_CHARS)) + '…'
                : text;
    }

    @Override
    public <T> T withAdminAccess(
            RedisNodeSet set, Credentials operatorCredentials, Function<MultiTenantNodes, T> work) {
        return work.apply(new MultiTenantNodes(toEngineNodeSet(set, operatorCredentials), resolver.resolverFor(set)));
    }

    @Override
    public Map<String, Instant> watchQuarantine(
            RedisNodeSet set,
            Set<String> uids,
            Function<String, Optional<EarlyAdmission>> earlyEndPolicies,
            Credentials credentials) {
        synchronized (quarantineMonitors) {
            MonitorKey nodes = new MonitorKey(set.getMetadata().getUid(), NodeSetNames.addresses(set), credentials);
            quarantineMonitors.entrySet().removeIf(entry -> {
                boolean isOutdated = entry.getKey().uid().equals(nodes.uid())
                        && !entry.getKey().equals(nodes);
                if (isOutdated) {
                    // Close on another thread, because closing waits for a Redis call in flight.
                    Thread.ofVirtual().name("close-nodes").start(entry.getValue()::close);
                }
                return isOutdated || entry.getValue().isIdle();
            });
            return uids.isEmpty() && !quarantineMonitors.containsKey(nodes)
                    ? Map.of()
                    : quarantineMonitors
                            .computeIfAbsent(nodes, _ -> newQuarantineMonitor(set, credentials))
                            .watch(uids, earlyEndPolicies);
        }
    }

    private SharedQuarantine newQuarantineMonitor(RedisNodeSet set, Credentials credentials) {
        IntConsumer count = set.getSpec().external() == null ? quarantinesEndedByWallClock::add : _ -> {};
        return new SharedQuarantine(toEngineNodeSet(set, credentials), resolver.resolverFor(set), count);
    }

    @Override
    public long countQuarantinesEndedByWallClock() {
        return quarantinesEndedByWallClock.sum();
    }

    /** The key of a quarantine monitor. If a set's addresses or credentials change, its monitor is replaced. */
    private record MonitorKey(String uid, List<String> addresses, Credentials credentials) {}

    @Override
    public void close() {
        synchronized (quarantineMonitors) {
            quarantineMonitors.values().forEach(SharedQuarantine::close);
        }
    }

    private NodeSet toEngineNodeSet(RedisNodeSet set, Credentials credentials) {
        Optional<NodeSet.Credentials> login = credentials.password().isEmpty()
                ? Optional.empty()
                : Optional.of(new NodeSet.Credentials(
                        credentials.user().isEmpty() ? "default" : credentials.user(), credentials.password()));
        Optional<Supplier<byte[]>> authority = NodeSetNames.usesTls(set)
                ? Optional.of(() -> credentials.certificateAuthority().getBytes(UTF_8))
                : Optional.empty();
        return new NodeSet(
                set.getMetadata().getName(),
                NodeSetNames.uid(set),
                NodeSetNames.addresses(set).stream()
                        .map(endpointParser)
                        .map(node -> resolver.registerEndpoint(node, set))
                        .toList(),
                set.getSpec().maxLeaseDuration(),
                NodeSetNames.isDurable(set),
                false,
                new Security(() -> login, authority),
                set.getSpec().external() != null);
    }
}
