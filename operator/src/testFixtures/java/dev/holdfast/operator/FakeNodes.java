package dev.holdfast.operator;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Fake Redis nodes, on which every running node votes. */
final class FakeNodes implements NodeClient {

    final List<String> admitted = new CopyOnWriteArrayList<>();
    final List<String> recordedBefore = new CopyOnWriteArrayList<>();
    volatile boolean crashWhileBootstrapping;
    private final Map<String, Integer> reconciliations = new ConcurrentHashMap<>();
    private final Function<RedisNodeSet, String> recorded;
    private final Optional<NodeClient> clusterRedis;
    /** Whether a node of this name runs. */
    volatile Predicate<String> isRunning = _ -> true;

    /** @param recorded reads the reason of a set's condition Bootstrapped */
    FakeNodes(Function<RedisNodeSet, String> recorded) {
        this(recorded, Optional.empty());
    }

    /** @param clusterRedis real nodes for the cluster's Redis */
    FakeNodes(Function<RedisNodeSet, String> recorded, Optional<NodeClient> clusterRedis) {
        this.recorded = recorded;
        this.clusterRedis = clusterRedis;
    }

    private Optional<NodeClient> real(RedisNodeSet set) {
        return clusterRedis.filter(_ -> set.getMetadata().getName().equals("cluster"));
    }

    @Override
    public Optional<String> bootstrap(RedisNodeSet set, Credentials credentials) {
        if (real(set).isPresent()) {
            return real(set).get().bootstrap(set, credentials);
        }
        admitted.add(set.getMetadata().getUid());
        recordedBefore.add(recorded.apply(set));
        if (crashWhileBootstrapping) {
            throw new IllegalStateException("simulated crash");
        }
        return Optional.empty();
    }

    /** Works on a set without nodes, so that nothing fails. */
    @Override
    public <T> T withAdminAccess(RedisNodeSet set, Credentials operator, Function<MultiTenantNodes, T> work) {
        if (real(set).isPresent()) {
            return real(set).get().withAdminAccess(set, operator, work);
        }
        return work.apply(new MultiTenantNodes(NodeSet.managed(
                "none", "none", List.of(), set.getSpec().maxLeaseDuration(), false, NodeSet.Security.none())));
    }

    @Override
    public Map<String, Instant> watchQuarantine(
            RedisNodeSet set,
            Set<String> uids,
            Function<String, Optional<EarlyAdmission>> early,
            Credentials credentials) {
        reconciliations.merge(set.getMetadata().getName(), 1, Integer::sum);
        return real(set)
                .map(nodes -> nodes.watchQuarantine(set, uids, early, credentials))
                .orElse(Map.of());
    }

    /** How many have come to their last step, in which they write the status. */
    int reconciliationsOf(String set) {
        return reconciliations.getOrDefault(set, 0);
    }

    @Override
    public InspectionResult inspect(RedisNodeSet set, Credentials credentials) {
        if (real(set).isPresent()) {
            return real(set).get().inspect(set, credentials);
        }
        List<String> addresses = NodeSetNames.addresses(set);
        List<Node> nodes = IntStream.range(0, addresses.size())
                .mapToObj(
                        slot -> node(set, "holdfast-" + set.getMetadata().getName() + '-' + slot, addresses.get(slot)))
                .toList();
        return new InspectionResult(nodes, Map.of());
    }

    private Node node(RedisNodeSet set, String name, String address) {
        return set.getSpec().external() != null || isRunning.test(name)
                ? new Node(name, address, State.Voting, null, null)
                : new Node(name, address, State.Unreachable, "it does not run", null);
    }
}
