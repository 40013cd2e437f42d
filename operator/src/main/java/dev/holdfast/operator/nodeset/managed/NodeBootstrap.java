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
 * Performs the one-time bootstrap of a new node set, which lets all its Redis nodes count toward the quorum ("vote") at
 * once, without a quarantine.
 *
 * <p>Skipping the quarantine is safe only if no sidecar can have used the nodes. The operator therefore first records
 * in the status that the bootstrap has begun, then lets the nodes vote, and only then publishes their addresses to
 * sidecars. If it finds that an earlier process began the bootstrap, it does not repeat it, and each node votes after
 * its quarantine.
 */
public final class NodeBootstrap {

    private final KubernetesClient client;
    private final NodeClient nodeClient;
    private final EventRecorder events;
    private final Function<RedisNodeSet, RedisNodeSetStatus> inProgressStatusFactory;

    /**
     * Creates the bootstrap step for all node sets.
     *
     * @param inProgressStatusFactory builds the status that records that a set's bootstrap has begun
     */
    public NodeBootstrap(
            KubernetesClient client,
            NodeClient nodeClient,
            EventRecorder events,
            Function<RedisNodeSet, RedisNodeSetStatus> inProgressStatusFactory) {
        this.client = client;
        this.nodeClient = nodeClient;
        this.events = events;
        this.inProgressStatusFactory = inProgressStatusFactory;
    }

    /**
     * Whether the set's status shows that the bootstrap is complete or was skipped. Sidecars get the node addresses
     * only after that.
     */
    public static boolean isBootstrapped(RedisNodeSet set) {
        return Progress.fromStatus(set).filter(Progress::isComplete).isPresent();
    }

    /**
     * Bootstraps the node set once all its nodes are reachable, unless that has already happened. Returns the resulting
     * progress.
     */
    public Progress bootstrapIfNeeded(
            RedisNodeSet cached, NodeClient.Credentials credentials, PendingPodDiagnosis pending, ApplyErrors errors) {
        Optional<Progress> known = Progress.fromStatus(cached);
        if (known.filter(Progress::isComplete).isPresent()) {
            return known.orElseThrow();
        }
        // Check that all nodes are reachable first, because a failure can be retried only before the bootstrap begins.
        // For example, DNS may not resolve a new Service name yet.
        Optional<Node> unreachable = known.filter(Progress::isInProgress).isPresent()
                ? Optional.empty()
                : nodeClient.inspect(cached, credentials).nodes().stream()
                        .filter(node -> node.state() == State.Unreachable)
                        .findFirst()
                        .map(pending::withReasonWhyPodIsPending);
        if (unreachable.isPresent()) {
            return errors.isEmpty()
                    ? Progress.waitingForNodes("Redis node " + unreachable.get().name() + " cannot be reached yet: "
                            + unreachable.get().reason())
                    : Progress.objectRejected(errors.joinedMessages());
        }
        return bootstrapOnce(cached, credentials);
    }

    /**
     * Returns the progress of an external node set, which skips the bootstrap. Its nodes may have been used before, so
     * they count toward the quorum only after a quarantine.
     */
    public static Progress progressOfExternalSet(RedisNodeSet set) {
        return Progress.fromStatus(set)
                .filter(Progress::isComplete)
                .orElseGet(() -> Progress.skipped("external Redis nodes vote after their quarantine"));
    }

    private Progress bootstrapOnce(RedisNodeSet cached, NodeClient.Credentials credentials) {
        // Read the set from the API server, because the cache may not show a recent status update yet.
        RedisNodeSet set = client.resource(cached).get();
        if (set == null
                || !set.getMetadata().getUid().equals(cached.getMetadata().getUid())) {
            return Progress.waitingForNodes("the node set was deleted");
        }
        Optional<Progress> storedProgress = Progress.fromStatus(set);
        if (storedProgress.filter(Progress::isComplete).isPresent()) {
            return storedProgress.orElseThrow();
        }
        if (storedProgress.filter(Progress::isInProgress).isPresent()) {
            return Progress.skipped(
                    "the operator restarted during the bootstrap; each Redis node votes after its quarantine");
        }
        writeBootstrapInProgressStatus(set);
        Optional<String> failure = nodeClient.bootstrap(set, credentials);
        failure.ifPresentOrElse(
                reason -> events.warning(
                        set, "BootstrapLeftToSidecars", "", reason + "; each Redis node votes after its quarantine"),
                () -> events.normal(set, "Bootstrapped", "", "all Redis nodes are new and vote"));
        return failure.map(Progress::skipped).orElseGet(Progress::succeeded);
    }

    /**
     * Records in the status that the bootstrap has begun, with optimistic locking. If several processes try this, the
     * API server accepts only one. The others fail and read the set again.
     */
    private void writeBootstrapInProgressStatus(RedisNodeSet set) {
        StatusPatch.writeIfUnchanged(client, set, inProgressStatusFactory.apply(set));
    }

    /**
     * The progress of a node set's bootstrap. It is stored only in the status conditions, from which the operator reads
     * it back.
     *
     * @param isComplete whether the bootstrap is complete or was skipped, so that sidecars may get the node addresses
     */
    public record Progress(boolean isComplete, String reason, String message) {

        public static final String CONDITION_TYPE = "Bootstrapped";
        /** The name of the {@code Bootstrapped} condition in a status of format 0. It is only read. */
        private static final String FORMAT_0_CONDITION_TYPE = "Admitted";

        private static final String REASON_NODES_STARTING = "NodesStarting";
        private static final String REASON_OBJECT_REFUSED = "ObjectRefused";
        private static final String REASON_BOOTSTRAPPING = "Bootstrapping";
        private static final String REASON_BOOTSTRAP_SKIPPED = "LeftToSidecars";

        static Progress waitingForNodes(String message) {
            return new Progress(false, REASON_NODES_STARTING, message);
        }

        public static Progress objectRejected(String message) {
            return new Progress(false, REASON_OBJECT_REFUSED, message);
        }

        /**
         * Returns the in-progress state, which is recorded before the first Redis node joins the quorum. From then on,
         * no other process may treat the nodes as new.
         */
        public static Progress inProgress() {
            return new Progress(false, REASON_BOOTSTRAPPING, "all Redis nodes are ready and will vote soon");
        }

        public static Progress succeeded() {
            return new Progress(true, "Fresh", "all Redis nodes were new");
        }

        /**
         * Returns the final state of a bootstrap that was skipped or failed. Each Redis node then joins the quorum
         * after its quarantine.
         */
        static Progress skipped(String message) {
            return new Progress(true, REASON_BOOTSTRAP_SKIPPED, message);
        }

        /**
         * Reads the bootstrap progress from the set's status conditions, or returns empty if there is no status.
         *
         * <p>A second bootstrap would forget the leases of sidecars that already use the Redis nodes. So a set with a
         * status may be bootstrapped only if its conditions say that the bootstrap has not begun. In doubtful cases:
         *
         * <ul>
         *   <li>A false condition with an unknown {@code reason}, written by another operator version, counts as a
         *       bootstrap in progress.
         *   <li>A status without a bootstrap condition counts as a skipped bootstrap.
         * </ul>
         */
        public static Optional<Progress> fromStatus(RedisNodeSet set) {
            if (set.getStatus() == null) {
                return Optional.empty();
            }
            List<Progress> records = Stream.of(CONDITION_TYPE, FORMAT_0_CONDITION_TYPE)
                    .flatMap(type -> Conditions.find(set.getStatus().conditions(), type).stream())
                    .map(Progress::fromCondition)
                    .toList();
            // A stored status may have both conditions, of which only one is up to date if an operator of format 0
            // wrote last. So use the one that shows more progress.
            return Stream.<Predicate<Progress>>of(Progress::isComplete, Progress::isInProgress, _ -> true)
                    .flatMap(stage -> records.stream().filter(stage))
                    .findFirst()
                    .or(() -> Optional.of(skipped(
                            "there is no record of the first start; each Redis node votes after its quarantine")));
        }

        private static Progress fromCondition(Condition condition) {
            boolean isComplete = condition.getStatus().equals("True");
            return isComplete
                            || Set.of(REASON_NODES_STARTING, REASON_OBJECT_REFUSED)
                                    .contains(condition.getReason())
                    ? new Progress(isComplete, condition.getReason(), condition.getMessage())
                    : inProgress();
        }

        public boolean isInProgress() {
            return reason.equals(REASON_BOOTSTRAPPING);
        }
    }
}
