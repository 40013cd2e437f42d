package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.EarlyAdmission;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Those who may use the nodes of one set: the pods of its own namespace, or those of all namespaces. An instance serves
 * one reconciliation. Its calls may block for round trips.
 */
public interface Tenants {

    /**
     * Updates the record of the users, then the running nodes, then the Secrets of sidecars. In this order, no sidecar
     * gets a password that the nodes do not know.
     *
     * @param errors collects the refused Secrets that the set's status must show
     * @return what the nodes read when they start
     */
    NodeFiles updateUsers(ApplyErrors errors);

    /** Whether nodes still accept an old password beside a new one. */
    boolean isPasswordChanging(NodeFiles files);

    /** Whether pods of every namespace must reach the nodes. */
    boolean areInAllNamespaces();

    /**
     * Adds the votes on the tenants' own logical sets. Call it only after the nodes are admitted.
     *
     * @param seen the state of the nodes on the set itself
     * @param ready the nodes whose pods are Ready
     */
    List<Node> addVotes(List<Node> seen, Set<String> ready);

    /** The uids of the tenants' own logical sets on which a node that answers has no vote. */
    Set<String> withoutAllVotes();

    /** What ends quarantines early, by the uid of a logical set or of the set itself. */
    default Function<String, Optional<EarlyAdmission>> earlyAdmissions() {
        return _ -> Optional.empty();
    }

    /** Notes when the logical sets that lack a quorum will probably have one. */
    default void expectQuorums(Map<String, Instant> byUid) {}

    /** Whether the nodes are large enough; empty if the operator does not check that. */
    Optional<Capacity> fit();

    /** The locks that use the set, in words; empty if there are none. */
    String usage();

    /** False while a tenant leaves, which no event announces. */
    boolean isSettled();

    /** Knows the tenants of every set. Thread-safe. */
    interface Directory {
        Tenants of(RedisNodeSet set);
    }

    /**
     * What the reconciler lends to a {@link Directory}.
     *
     * @param sets all present node sets
     * @param locks all locks, each mapped to the set that it names
     */
    record Sources(
            Supplier<Stream<RedisNodeSet>> sets,
            InformerEventSource<DistributedLock, RedisNodeSet> locks,
            SecretStore secrets,
            EventRecorder events,
            Consumer<ResourceID> reconcile) {}
}
