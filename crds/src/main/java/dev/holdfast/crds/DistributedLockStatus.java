package dev.holdfast.crds;

import static dev.holdfast.crds.DistributedLockStatus.MAX_DEGRADED_PODS;
import static dev.holdfast.crds.DistributedLockStatus.MAX_SUCCESSORS;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import dev.holdfast.contract.LockFile;
import io.fabric8.generator.annotation.Size;
import io.fabric8.kubernetes.api.model.Condition;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The observed state of a lock. It changes with the holders, candidates, spec or conditions, never on renewals. */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record DistributedLockStatus(
        @JsonPropertyDescription("Every lock has the conditions Ready, NodeSetReady, Held and SettingsApplied. Held is"
                + " Unknown in mode Mutex. Degraded appears while a"
                + " holder does not work or gets no traffic, a key is stuck, pods lack the readiness gate, or the Redis nodes"
                + " contradict what a pod reports. Suspended appears"
                + " with spec.suspend, and Preferred with spec.prefer. StandbyReady appears if clusters share"
                + " the lock. HandedOver appears with the annotation holdfast.dev/hand-over. LeaseLimitInherited"
                + " appears on a Mutex lock that has kept the maxLeaseDuration of its node set in an upgrade.")
        List<Condition> conditions,

        @JsonPropertyDescription(
                "The first entry of holders, or the holder in another cluster. Absent if no pod holds the lock, and in mode"
                        + " Shards.")
        @Nullable
        Holder holder,

        @JsonPropertyDescription(
                "The pods of this cluster that hold the lock, by slot. In mode Shards, an entry for each shard"
                        + " that has an owner. Always empty in mode Mutex.")
        @Size(max = 1000)
        @Nullable
        List<Holder> holders,

        @JsonPropertyDescription(
                "The names of the pods that hold the lock, for kubectl get. A pod of another cluster is"
                        + " written as pod.cluster. In mode Shards, each name comes with the pod's number of shards.")
        @Size(max = 2048)
        @Nullable
        String heldBy,

        @JsonPropertyDescription("How many pods of the lock have a running sidecar, including the holder.")
        int candidates,

        @JsonPropertyDescription("How many times the lock, or one of its shards, has been acquired by any pod.")
        long transitions,

        @JsonPropertyDescription(
                "The generation of the spec that this status describes. It is -1 until the operator has seen the lock.")
        long observedGeneration,

        @JsonPropertyDescription(
                "The last 20 terms, newest last. A term is the time for which one pod held the lock with"
                        + " one fencing token. For a lock with many holders, the list has all current terms and at"
                        + " least the last 10 past terms. In mode Shards, it has all current terms and the last 32"
                        + " past terms. Absent in mode Mutex.")
        @Size(max = MAX_HISTORY)
        @Nullable
        List<TermRecord> history,

        @JsonPropertyDescription(
                "Whether the Redis nodes may still have the lock's pause marker. True from the beginning"
                        + " of a pause until every Redis node has confirmed that the pause is over. Otherwise absent.")
        @Nullable
        Boolean barred,

        @JsonPropertyDescription("The name of this cluster. Absent unless clusters share the lock.")
        @Size(max = 63)
        @Nullable
        String cluster,

        @JsonPropertyDescription(
                "The clusters that share the lock, as recorded on its Redis nodes. Absent while too few"
                        + " Redis nodes respond.")
        @Size(max = 9)
        @Nullable
        List<ClusterShare> clusters,

        @JsonPropertyDescription(
                "The progress of the hand-over that was requested with the annotation" + " holdfast.dev/hand-over.")
        @Nullable
        HandOverRequest handOver,

        @JsonPropertyDescription(
                "The number of shards that the pods divide. It differs from spec.shards while pods that use an"
                        + " earlier number still run. Only in mode Shards.")
        @Nullable
        Integer shards,

        @JsonPropertyDescription("The pods that the condition Degraded is about, sorted by name. The condition's reason"
                + " says what is wrong with them. Absent if that reason is NoHealthyPod.")
        @Size(max = MAX_DEGRADED_PODS)
        @Nullable
        List<String> degradedPods,

        @JsonPropertyDescription("The standbys of this cluster, in the order in which the operator would choose them"
                + " for a hand-over. Only in mode Leader, and absent during a pause.")
        @Size(max = MAX_SUCCESSORS)
        @Nullable
        List<Successor> successors) {

    /**
     * The maximum number of entries in {@code successors}. The last release's operator reads only 16 KiB of the status
     * fields for which it has no rule, so a longer list could make it lose {@code transitions}.
     */
    public static final int MAX_SUCCESSORS = 10;

    /** The maximum number of entries in {@code degradedPods}. */
    public static final int MAX_DEGRADED_PODS = 32;

    /** The number of terms that {@code history} normally keeps. */
    public static final int TURNS = 20;

    /** The minimum number of ended terms that {@code history} keeps, however many terms are still running. */
    public static final int ENDED_TURNS = 10;

    /**
     * The minimum number of ended terms that {@code history} keeps in mode Shards. It exceeds {@link #ENDED_TURNS},
     * because stopping one pod ends many terms.
     */
    public static final int ENDED_SHARD_TERMS = 32;

    /**
     * The maximum number of entries in {@code history}: one running term for each possible shard, plus the ended terms
     * that are always kept. That also suffices for a lock without shards, because the limit for holders is lower than
     * that for shards.
     */
    public static final int MAX_HISTORY = LockFile.MAX_SHARDS + ENDED_SHARD_TERMS;

    public DistributedLockStatus {
        conditions = conditions == null ? List.of() : List.copyOf(conditions);
        holders = holders == null ? null : List.copyOf(holders);
        history = history == null || history.isEmpty() ? null : List.copyOf(history);
        clusters = clusters == null || clusters.isEmpty() ? null : List.copyOf(clusters);
        degradedPods = degradedPods == null || degradedPods.isEmpty() ? null : List.copyOf(degradedPods);
        successors = successors == null || successors.isEmpty() ? null : List.copyOf(successors);
    }

    /** Returns a status without conditions, holders and history. */
    public static DistributedLockStatus empty(long observedGeneration) {
        return new DistributedLockStatus(
                List.of(), null, null, null, 0, 0, observedGeneration, null, null, null, null, null, null, null, null);
    }

    /** One cluster's participation in a lock that several clusters share. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record ClusterShare(
            @JsonPropertyDescription("The cluster's name.") @Size(max = 63)
            String name,

            @JsonPropertyDescription("How many pods of that cluster hold the lock or could take it over.")
            int candidates,

            @JsonPropertyDescription(
                    "True if the lock has spec.suspend in that cluster, which pauses it in all clusters.")
            @Nullable
            Boolean suspended) {}

    /** The progress of a request to move the lock to a cluster. The operator carries out each request once. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record HandOverRequest(
            @JsonPropertyDescription("The value of the annotation.") @Size(max = 320)
            String request,

            @JsonPropertyDescription(
                    "The fencing token of the holder that was asked to hand over. Absent until a holder"
                            + " has been asked.")
            @Nullable
            Long fencingToken) {}

    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Holder(
            @JsonPropertyDescription("The holder's pod.") String pod,

            @JsonPropertyDescription("The pod's uid. Absent for a pod of another cluster.") @Nullable
            String uid,

            @JsonPropertyDescription("The holder's slot or shard, from 0. Absent if the lock has one holder.") @Nullable
            Integer slot,

            @JsonPropertyDescription(
                    "The holder's fencing token. It is greater than every earlier token of the same slot.")
            long fencingToken,

            @JsonPropertyDescription("When the pod acquired the lock, by the clock of its Kubernetes node.") @Nullable
            String since,

            @JsonPropertyDescription("The pod's cluster. Absent unless clusters share the lock.")
            @Size(max = 63)
            @Nullable
            String cluster) {}

    /** A standby, and what the operator would do if it held the lock. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Successor(
            @JsonPropertyDescription("The standby's pod.") String pod,

            @JsonPropertyDescription(
                    "1 for the best pods, and the same for equally good ones. Absent if the pod cannot take over.")
            @Nullable
            Integer place,

            @JsonPropertyDescription(
                    "The pod to which the operator would move the lock on. Absent if the lock would stay.")
            @Nullable
            String movesTo,

            @JsonPropertyDescription("Why the lock would move on: UNREADY, CORDON, ROLLOUT or PREFERENCE.") @Nullable
            String cause) {}

    /** A term: the period during which one pod held the lock with one fencing token. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record TermRecord(
            @JsonPropertyDescription("The pod that held the lock. A pod of another cluster is written as pod.cluster.")
            @Size(max = 320)
            String pod,

            @JsonPropertyDescription("The term's slot or shard, from 0. Absent if the lock had one holder.") @Nullable
            Integer slot,

            @JsonPropertyDescription("The term's fencing token.")
            long fencingToken,

            @JsonPropertyDescription("When the pod acquired the lock, by the clock of its Kubernetes node.")
            @Size(max = 64)
            String since,

            @JsonPropertyDescription(
                    "When the term ended, or when the end was noticed. Absent while the pod still holds" + " the lock.")
            @Size(max = 64)
            @Nullable
            String until,

            @JsonPropertyDescription("How the term ended: Released, HandedOver, Suspended, PodDeleted, Unhealthy,"
                    + " LostQuorum, Vanished or Unknown. Later versions may add values. Absent while the pod"
                    + " still holds the lock.")
            @Size(max = 64)
            @Nullable
            String ended,

            @JsonPropertyDescription("A human-readable explanation of why the term ended.") @Size(max = 256) @Nullable
            String message) {

        /**
         * Interns the strings to save memory. The operator keeps each lock in several caches, and terms repeat the same
         * values.
         */
        public TermRecord {
            pod = pod == null ? "" : pod.intern();
            since = since == null ? "" : since.intern();
            until = until == null ? null : until.intern();
            ended = ended == null ? null : ended.intern();
            message = message == null ? null : message.intern();
        }
    }
}
