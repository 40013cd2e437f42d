package dev.holdfast.operator.nodeset.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.EarlyAdmission;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.Finding;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import dev.holdfast.redlock.redis.SharedNodes;
import dev.holdfast.redlock.redis.SharedQuarantine;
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

    private static final String NO_AUTHORITY =
            "TLS is enabled, and there is no ca.crt in the Secret with the credentials";

    /**
     * The limit on the combined length of username, password and CA. Users supply these for external nodes, and the
     * operator keeps them in memory for a while.
     */
    private static final int LONGEST_CREDENTIALS = 256 << 10;

    /**
     * The length at which a node's failure reason is truncated. A script error may include data that is stored on the
     * node.
     */
    private static final int LONGEST_REASON = 400;

    private final Function<String, Endpoint> endpoints;
    private final ClusterIpResolver resolver = new ClusterIpResolver();
    /** The quarantine monitor of each node set. */
    private final Map<Reached, SharedQuarantine> watched = new HashMap<>();

    private final LongAdder clockRecoveries = new LongAdder();

    /** Creates a client that connects to the addresses in each node set. */
    public RedisNodeClient() {
        this(Endpoint::parse);
    }

    /**
     * Creates a client with a custom mapping from addresses to endpoints.
     *
     * @param endpoints returns the endpoint for the address of a node
     */
    public RedisNodeClient(Function<String, Endpoint> endpoints) {
        this.endpoints = endpoints;
    }

    @Override
    public Optional<String> admitFresh(RedisNodeSet set, Credentials credentials) {
        try {
            NodeSetAdmin.create(nodeSet(set, credentials), resolver.of(set));
            return Optional.empty();
        } catch (UnusableNodeException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    @Override
    public Inspection inspect(RedisNodeSet set, Credentials credentials) {
        List<String> addresses = NodeSetNames.addresses(set);
        List<Finding> seen = mistake(set, credentials)
                .map(reason -> addresses.stream()
                        .map(address -> new NodeStatus(address, NodeStatus.State.UNREACHABLE, reason, 0))
                        .map(status -> new Finding(status, Optional.empty()))
                        .toList())
                .orElseGet(() -> NodeSetAdmin.inspect(nodeSet(set, credentials), resolver.of(set)));
        List<Node> nodes = new ArrayList<>();
        Map<String, FailureCause> causes = new HashMap<>();
        for (int slot = 0; slot < seen.size(); slot++) {
            String name = NodeSetNames.nodeDisplayName(set, slot);
            nodes.add(node(name, addresses.get(slot), seen.get(slot).status()));
            seen.get(slot).cause().ifPresent(cause -> causes.put(name, cause));
        }
        return new Inspection(List.copyOf(nodes), Map.copyOf(causes));
    }

    /** Returns a configuration error that would make every connection attempt fail, if there is one. */
    private static Optional<String> mistake(RedisNodeSet set, Credentials credentials) {
        if (NodeSetNames.usesTls(set) && credentials.certificateAuthority().isEmpty()) {
            return Optional.of(NO_AUTHORITY);
        }
        int length = credentials.user().length()
                + credentials.password().length()
                + credentials.certificateAuthority().length();
        if (length > LONGEST_CREDENTIALS) {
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

    private static Node node(String name, String address, NodeStatus seen) {
        return switch (seen.state()) {
            case VOTING -> new Node(name, address, State.Voting, null);
            case QUARANTINED -> new Node(name, address, State.Quarantined, reason(seen));
            case UNREACHABLE -> new Node(name, address, State.Unreachable, reason(seen));
        };
    }

    /**
     * Returns the node's failure reason, truncated at a code point boundary. With a split surrogate pair, the status
     * that the API server stores would differ from the one that the operator compares it with.
     */
    private static String reason(NodeStatus seen) {
        String text = seen.reason();
        return text.codePointCount(0, text.length()) > LONGEST_REASON
                ? text.substring(0, text.offsetByCodePoints(0, LONGEST_REASON)) + '…'
                : text;
    }

    @Override
    public <T> T shared(RedisNodeSet set, Credentials operator, Function<SharedNodes, T> work) {
        return work.apply(new SharedNodes(nodeSet(set, operator), resolver.of(set)));
    }

    @Override
    public Map<String, Instant> watchQuarantine(
            RedisNodeSet set,
            Set<String> uids,
            Function<String, Optional<EarlyAdmission>> early,
            Credentials credentials) {
        synchronized (watched) {
            Reached nodes = new Reached(set.getMetadata().getUid(), NodeSetNames.addresses(set), credentials);
            watched.entrySet().removeIf(entry -> {
                boolean isOutdated = entry.getKey().uid().equals(nodes.uid())
                        && !entry.getKey().equals(nodes);
                if (isOutdated) {
                    // Close on another thread, because closing waits for a Redis call in flight.
                    Thread.ofVirtual().name("close-nodes").start(entry.getValue()::close);
                }
                return isOutdated || entry.getValue().isIdle();
            });
            return uids.isEmpty() && !watched.containsKey(nodes)
                    ? Map.of()
                    : watched.computeIfAbsent(nodes, _ -> newQuarantine(set, credentials))
                            .watch(uids, early);
        }
    }

    private SharedQuarantine newQuarantine(RedisNodeSet set, Credentials credentials) {
        IntConsumer count = set.getSpec().external() == null ? clockRecoveries::add : _ -> {};
        return new SharedQuarantine(nodeSet(set, credentials), resolver.of(set), count);
    }

    @Override
    public long clockRecoveries() {
        return clockRecoveries.sum();
    }

    /** The key of a quarantine monitor. If a set's addresses or credentials change, its monitor is replaced. */
    private record Reached(String uid, List<String> addresses, Credentials credentials) {}

    @Override
    public void close() {
        synchronized (watched) {
            watched.values().forEach(SharedQuarantine::close);
        }
    }

    private NodeSet nodeSet(RedisNodeSet set, Credentials credentials) {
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
                        .map(endpoints)
                        .map(node -> resolver.addTo(node, set))
                        .toList(),
                set.getSpec().maxLeaseDuration(),
                NodeSetNames.isDurable(set),
                false,
                new Security(() -> login, authority),
                set.getSpec().external() != null);
    }
}
