package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Admits the nodes of a set once, when all of them are new.
 *
 * <p>The creator of a set may admit its nodes without a quarantine only if no sidecar can have used them. So the
 * operator records that the bootstrap begins, admits the nodes, and only then gives their addresses to sidecars. If the
 * operator finds such a record of an earlier process, it leaves the nodes to their quarantine.
 */
public final class NodeBootstrap {

    private final KubernetesClient client;
    private final NodeClient nodes;
    private final EventRecorder events;
    private final Function<RedisNodeSet, RedisNodeSetStatus> begunStatus;

    /** @param begunStatus gives the status of a set with {@link Progress#begun} */
    public NodeBootstrap(
            KubernetesClient client,
            NodeClient nodes,
            EventRecorder events,
            Function<RedisNodeSet, RedisNodeSetStatus> begunStatus) {
        this.client = client;
        this.nodes = nodes;
        this.events = events;
        this.begunStatus = begunStatus;
    }

    /** Whether the nodes are admitted. Sidecars get their addresses only then. */
    public static boolean isAdmitted(RedisNodeSet set) {
        return Progress.recorded(set).filter(Progress::isOver).isPresent();
    }

    /** Admits the nodes if that is allowed. Returns how far the bootstrap has come. */
    public Progress admit(
            RedisNodeSet cached, NodeClient.Credentials credentials, PendingPods pending, ApplyErrors errors) {
        Optional<Progress> known = Progress.recorded(cached);
        if (known.filter(Progress::isOver).isPresent()) {
            return known.orElseThrow();
        }
        // Before the bootstrap begins, a failure is harmless and the operator can try again. DNS may not know a new
        // name yet.
        Optional<Node> unreachable = known.filter(Progress::isBegun).isPresent()
                ? Optional.empty()
                : nodes.inspect(cached, credentials).nodes().stream()
                        .filter(node -> node.state() == State.Unreachable)
                        .findFirst()
                        .map(pending::explain);
        if (unreachable.isPresent()) {
            return errors.isEmpty()
                    ? Progress.starting("Redis node " + unreachable.get().name() + " cannot be reached yet: "
                            + unreachable.get().reason())
                    : Progress.refused(errors.text());
        }
        return admitOnce(cached, credentials);
    }

    /** External nodes may have been used before, so they vote only after a quarantine. */
    public static Progress external(RedisNodeSet set) {
        return Progress.recorded(set)
                .filter(Progress::isOver)
                .orElseGet(() -> Progress.leftToSidecars("external Redis nodes vote after their quarantine"));
    }

    private Progress admitOnce(RedisNodeSet cached, NodeClient.Credentials credentials) {
        // Read the set from the API server, because the cache may not show a recent record yet.
        RedisNodeSet set = client.resource(cached).get();
        if (set == null
                || !set.getMetadata().getUid().equals(cached.getMetadata().getUid())) {
            return Progress.starting("the node set was deleted");
        }
        Optional<Progress> record = Progress.recorded(set);
        if (record.filter(Progress::isOver).isPresent()) {
            return record.orElseThrow();
        }
        if (record.filter(Progress::isBegun).isPresent()) {
            return Progress.leftToSidecars(
                    "the operator restarted during the bootstrap; each Redis node votes after its quarantine");
        }
        recordBeginning(set);
        Optional<String> failure = nodes.admitFresh(set, credentials);
        failure.ifPresentOrElse(
                reason -> events.warning(
                        set, "BootstrapLeftToSidecars", "", reason + "; each Redis node votes after its quarantine"),
                () -> events.normal(set, "Bootstrapped", "", "all Redis nodes are new and vote"));
        return failure.map(Progress::leftToSidecars).orElseGet(Progress::fresh);
    }

    /**
     * Records that the bootstrap begins. If several processes try this, the API server accepts only one of them. The
     * others fail and read the set again.
     */
    private void recordBeginning(RedisNodeSet read) {
        StatusPatch.writeIfUnchanged(client, read, begunStatus.apply(read));
    }

    /**
     * The progress of the bootstrap of a set. The status is its only record, so the operator reads the conditions back.
     *
     * @param isOver whether sidecars may have the addresses
     */
    public record Progress(boolean isOver, String reason, String message) {

        public static final String CONDITION = "Bootstrapped";
        /** The condition's name in format 0. An operator of that version reads it back after a rollback. */
        public static final String FORMER_CONDITION = "Admitted";

        private static final String STARTING = "NodesStarting";
        private static final String REFUSED = "ObjectRefused";
        private static final String BOOTSTRAPPING = "Bootstrapping";
        private static final String LEFT_TO_SIDECARS = "LeftToSidecars";

        static Progress starting(String message) {
            return new Progress(false, STARTING, message);
        }

        public static Progress refused(String message) {
            return new Progress(false, REFUSED, message);
        }

        /** Recorded before the first node votes. After that, no other process may treat the nodes as new. */
        public static Progress begun() {
            return new Progress(false, BOOTSTRAPPING, "all Redis nodes are ready and will vote soon");
        }

        public static Progress fresh() {
            return new Progress(true, "Fresh", "all Redis nodes were new");
        }

        /** Each node votes after its quarantine. */
        static Progress leftToSidecars(String message) {
            return new Progress(true, LEFT_TO_SIDECARS, message);
        }

        /**
         * The recorded progress; empty for a set without a status. Nodes may be new only if there is no status, or if
         * every record says that no node has voted. Otherwise sidecars may have used them, and their leases would be
         * forgotten. So a record of another version, which this one does not understand, counts as begun.
         */
        public static Optional<Progress> recorded(RedisNodeSet set) {
            if (set.getStatus() == null) {
                return Optional.empty();
            }
            List<Progress> records = Stream.of(CONDITION, FORMER_CONDITION)
                    .flatMap(type -> Conditions.find(set.getStatus().conditions(), type).stream())
                    .map(Progress::read)
                    .toList();
            // After a rollback, only one of the conditions is up to date. That is the one that is further.
            return Stream.<Predicate<Progress>>of(Progress::isOver, Progress::isBegun, _ -> true)
                    .flatMap(stage -> records.stream().filter(stage))
                    .findFirst()
                    .or(() -> Optional.of(leftToSidecars(
                            "there is no record of the first start; each Redis node votes after its quarantine")));
        }

        private static Progress read(Condition condition) {
            boolean isOver = condition.getStatus().equals("True");
            return isOver || Set.of(STARTING, REFUSED).contains(condition.getReason())
                    ? new Progress(isOver, condition.getReason(), condition.getMessage())
                    : begun();
        }

        public boolean isBegun() {
            return reason.equals(BOOTSTRAPPING);
        }

        /** The reason for {@link #FORMER_CONDITION}. */
        public String formerReason() {
            return isBegun() ? "Admitting" : reason;
        }
    }
}
