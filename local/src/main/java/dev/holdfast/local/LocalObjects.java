package dev.holdfast.local;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.local.DeclaredResources.DeclaredLock;
import dev.holdfast.local.LiveTable.TableRow;
import dev.holdfast.local.LocalCluster.Pod;
import dev.holdfast.local.SidecarApi.LockAnswer;
import dev.holdfast.local.TurnLog.SeenTurn;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Describes the local locks and sidecars as the DistributedLocks and pods that a cluster would have. So the page has one
 * kind of source.
 */
final class LocalObjects {
    /** Tells the page that kubectl cannot reach this pod, and where curl can. */
    private static final String URL_ANNOTATION = "local.holdfast.dev/url";

    private final ObjectMapper json = mapper();
    private final ObjectFeed locks = new ObjectFeed();
    private final ObjectFeed pods = new ObjectFeed();
    private final Map<String, LockTurns> logs = new HashMap<>();
    private final LocalCluster cluster;
    private final Instant started;

    LocalObjects(LocalCluster cluster, Instant started) {
        this.cluster = cluster;
        this.started = started;
    }

    ObjectFeed locks() {
        return locks;
    }

    ObjectFeed pods() {
        return pods;
    }

    /** Only one thread may call this. */
    void saw(List<TableRow> rows, Instant now) {
        for (var lock : cluster.resources().locks()) {
            var answers =
                    rows.stream().filter(row -> row.lock().equals(lock.name())).toList();
            log(lock).saw(answers, now);
            locks.put(lock(lock, answers));
        }
        // A pod of a cluster has only the locks of its namespace.
        var byNamespace = cluster.resources().locks().stream().collect(Collectors.groupingBy(DeclaredLock::namespace));
        for (var pod : cluster.pods()) {
            var answers =
                    rows.stream().filter(row -> row.pod().equals(pod.name())).toList();
            byNamespace.values().forEach(named -> pods.put(pod(pod, named, answers, now)));
        }
    }

    /** Asks the nodes, which takes some seconds if one is frozen. Any thread may call this. */
    List<ObjectNode> nodeSets() {
        return cluster.resources().nodeSets().stream()
                .flatMap(set -> {
                    var status = json.createObjectNode().put("quorum", cluster.sizeOf(set) / 2 + 1);
                    var nodes = status.putArray("nodes");
                    for (var node : cluster.inspect(set)) {
                        var state = switch (node.state()) {
                            case VOTING -> "Voting";
                            case QUARANTINED -> "Quarantined";
                            case UNREACHABLE -> "Unreachable";
                        };
                        nodes.addObject()
                                .put("name", node.address())
                                .put("state", state)
                                .put("reason", node.reason());
                    }
                    return cluster.resources().locks().stream()
                            .filter(lock -> lock.nodeSet().equals(set))
                            .map(DeclaredLock::namespace)
                            .distinct()
                            .map(namespace -> object(namespace, set.name()).<ObjectNode>set("status", status));
                })
                .toList();
    }

    private LockTurns log(DeclaredLock lock) {
        return logs.computeIfAbsent(lock.name(), _ -> new LockTurns(lock.spec()));
    }

    private ObjectNode lock(DeclaredLock lock, List<TableRow> rows) {
        var log = log(lock);
        var answers =
                rows.stream().map(TableRow::state).filter(Objects::nonNull).toList();
        var object = object(lock.namespace(), lock.name());
        var spec = json.<ObjectNode>valueToTree(lock.spec());
        if (!lock.nodeSet().name().equals(PodContract.CLUSTER_NODE_SET)) {
            spec.put("nodeSet", lock.nodeSet().name());
        }
        object.set("spec", spec);
        var status =
                object.putObject("status").put("candidates", answers.size()).put("transitions", log.transitions());
        status.set("holders", json.valueToTree(log.holders()));
        status.set("history", json.valueToTree(log.turns()));

        int nodes = cluster.sizeOf(lock.nodeSet());
        int voting = answers.stream().mapToInt(LockAnswer::nodesReachable).max().orElse(0);
        var votes = answers.isEmpty() ? "no sidecar answers" : voting + " of " + nodes + " nodes vote";
        boolean quorum = voting > nodes / 2;
        boolean held = !log.holders().isEmpty();
        var conditions = status.putArray("conditions");
        condition(conditions, "Ready", quorum, quorum ? "Ready" : "NoQuorum", votes);
        condition(conditions, "NodeSetReady", quorum, quorum ? "QuorumAvailable" : "NoQuorum", votes);
        var heldCondition = lock.spec().mode() == Mode.Shards
                ? addShards(status, conditions, owners(lock))
                : condition(conditions, "Held", held, held ? "Held" : "NotHeld", held ? "" : "no pod holds the lock");
        heldCondition.put("lastTransitionTime", lastRelease(log).toString());
        if (lock.spec().suspends()) {
            // The sidecars have had this setting since their start, so none has campaigned.
            condition(conditions, "Suspended", !held, "Suspended", "");
        }
        return object;
    }

    private ShardOwners owners(DeclaredLock lock) {
        return new ShardOwners(
                Objects.requireNonNull(lock.spec().shards()), log(lock).holders());
    }

    /** Returns the condition Held. */
    private ObjectNode addShards(ObjectNode status, ArrayNode conditions, ShardOwners owners) {
        status.put("shards", owners.of());
        if (!owners.holders().isEmpty()) {
            status.put("heldBy", owners.heldBy());
        }
        var free = owners.withoutOwner();
        return free.isEmpty()
                ? condition(conditions, "Held", true, "Held", "")
                : condition(
                        conditions,
                        "Held",
                        false,
                        "ShardsWithoutOwner",
                        free.size() + " of " + owners.of() + " shards have no owner: " + ShardOwners.ranges(free));
    }

    private Instant lastRelease(LockTurns log) {
        return log.turns().stream()
                .map(SeenTurn::until)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder())
                .orElse(started);
    }

    private ObjectNode pod(Pod pod, List<DeclaredLock> named, List<TableRow> rows, Instant now) {
        var object = object(named.getFirst().namespace(), pod.name());
        var metadata = object.withObjectProperty("metadata");
        // The rules excuse the faults of a young pod. These pods have finished their start.
        metadata.put("creationTimestamp", Instant.EPOCH.toString());
        metadata.putObject("labels").put(PodContract.INJECT_LABEL, "true");
        metadata.putObject("annotations")
                .put(
                        PodContract.LOCKS_ANNOTATION,
                        named.stream().map(DeclaredLock::name).collect(Collectors.joining(",")))
                .put(URL_ANNOTATION, pod.api().url());
        var spec = object.putObject("spec")
                .put("nodeName", "127.0.0.1:" + pod.api().port());
        spec.putArray("initContainers").addObject().put("name", PodContract.SIDECAR);

        var status = object.putObject("status").put("phase", "Running");
        var state = status.putArray("initContainerStatuses")
                .addObject()
                .put("name", PodContract.SIDECAR)
                .putObject("state");
        if (pod.program().isAlive()) {
            state.putObject("running").put("startedAt", started.toString());
        }
        var conditions = status.putArray("conditions");
        for (var lock : named) {
            var shards = lock.spec().mode() == Mode.Shards ? owners(lock).reportOf(pod.name()) : null;
            if (shards != null && !shards.shards().isEmpty()) {
                metadata.withObjectProperty("annotations")
                        .put(PodContract.shardsAnnotation(lock.name()), shards.annotation());
                condition(
                        conditions,
                        PodContract.conditionType(lock.name()),
                        true,
                        ConditionReasons.HELD,
                        shards.message(lock.name()));
            } else if (lock.spec().mode() != Mode.Mutex) {
                rows.stream()
                        .filter(row -> row.lock().equals(lock.name()))
                        .forEach(row -> report(conditions, lock, row, now));
            }
        }
        return object;
    }

    /** Adds the condition that the sidecar would write into its pod. */
    private void report(ArrayNode conditions, DeclaredLock lock, TableRow row, Instant now) {
        var type = PodContract.conditionType(lock.name());
        var answer = row.state();
        if (answer == null) {
            condition(conditions, type, false, ConditionReasons.NOT_HELD, "its sidecar does not answer");
        } else if (answer.fencingToken() != null) {
            var hold = new HoldReport(answer.fencingToken(), Objects.requireNonNullElse(answer.slot(), 0));
            condition(conditions, type, true, ConditionReasons.HELD, hold.message(lock.name()));
        } else {
            var report = whyNotHeld(lock, answer, now);
            condition(conditions, type, false, report.reason(), report.conditionMessage());
        }
    }

    private CandidateReport whyNotHeld(DeclaredLock lock, LockAnswer answer, Instant now) {
        if (answer.state().equals("Stopping")) {
            return CandidateReport.stopping();
        }
        if (!answer.state().equals("Following") && !answer.state().equals("Serving")) {
            int nodes = cluster.sizeOf(lock.nodeSet());
            return CandidateReport.noQuorum(answer.nodesReachable(), nodes, nodes / 2 + 1);
        }
        if (lock.spec().suspends()) {
            return CandidateReport.suspended();
        }
        if (answer.of() > 0) {
            // The API does not say whether a pod takes part. One that does gets shards within seconds.
            return owners(lock).hasNoneToSpare()
                    ? CandidateReport.withoutShard(answer.of())
                    : CandidateReport.notAsking(lock.name());
        }
        var holder = Optional.ofNullable(answer.holder());
        return isUnhealthy(lock, now)
                ? CandidateReport.unhealthy().watching(holder)
                : CandidateReport.campaigning(holder);
    }

    /**
     * The API does not say whether a sidecar campaigns. But all sidecars check the same application here, so only that
     * check can keep a lock with a quorum free.
     */
    private boolean isUnhealthy(DeclaredLock lock, Instant now) {
        var log = log(lock);
        var overdue = lastRelease(log)
                .plus(lock.spec().leaseDuration())
                .plus(lock.spec().lockDelay());
        return lock.spec().appHealth() != null && log.holders().isEmpty() && now.isAfter(overdue);
    }

    private ObjectNode object(String namespace, String name) {
        var object = json.createObjectNode();
        object.putObject("metadata")
                .put("name", name)
                .put("namespace", namespace)
                .put("uid", namespace + "/" + name)
                .put("creationTimestamp", started.toString());
        return object;
    }

    private ObjectNode condition(ArrayNode conditions, String type, boolean status, String reason, String message) {
        return conditions
                .addObject()
                .put("type", type)
                .put("status", status ? "True" : "False")
                .put("reason", reason)
                .put("message", message)
                .put("lastTransitionTime", started.toString());
    }

    private static ObjectMapper mapper() {
        var times = new SimpleModule()
                .addSerializer(Instant.class, ToStringSerializer.instance)
                .addSerializer(Duration.class, new JsonSerializer<>() {
                    @Override
                    public void serialize(Duration value, JsonGenerator out, SerializerProvider provider)
                            throws IOException {
                        out.writeString(DurationText.format(value));
                    }
                });
        return new ObjectMapper().registerModule(times).setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);
    }
}
