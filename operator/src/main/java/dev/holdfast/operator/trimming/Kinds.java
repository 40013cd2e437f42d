package dev.holdfast.operator.trimming;

import static dev.holdfast.operator.trimming.Shape.REST;
import static dev.holdfast.operator.trimming.Shape.fields;
import static dev.holdfast.operator.trimming.Shape.items;
import static dev.holdfast.operator.trimming.Shape.start;
import static dev.holdfast.operator.trimming.Shape.text;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.api.TrimAnnotations;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.trimming.Shape.Fields;
import dev.holdfast.operator.trimming.Shape.Resource;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Defines which fields the operator keeps of each Kubernetes kind that users can write. Every field that affects a
 * decision is listed by name, so that other fields cannot crowd it out of the size budget.
 */
final class Kinds {

    /**
     * The trimming rule for one Kubernetes kind.
     *
     * @param isOurs whether the informer caches keep the trimmed object
     */
    record Kind(Resource shape, Predicate<JsonNode> isOurs) {

        /** Returns a copy of this rule that also caches the ownerless objects that match the predicate. */
        Kind and(Predicate<JsonNode> orphans) {
            return new Kind(shape, isOurs.or(orphans));
        }
    }

    private static final int KIB = 1 << 10;

    /** A short scalar, such as a number, a timestamp, a uid or a label value. */
    private static final Shape WORD = text(64);

    private static final Shape NAME = text(320);

    /**
     * The fields of a Kubernetes {@code Status} object, which is the response to a rejected request and to some
     * deletions. Its message is truncated, because it may repeat user input.
     */
    private static final Fields STATUS = fields().with(WORD, "apiVersion", "kind", "status", "code", "reason")
            .with(start(4 * KIB), "message")
            .with(REST, "details");

    static final Resource REFUSAL = new Resource(STATUS, 4 * KIB, (_, _) -> {});

    private static final Pattern OWN_KEY = Pattern.compile("([\\w-]+\\.)?holdfast\\.dev/.+");

    /** The operator's field managers. The SDK applies objects under the names of its controllers. */
    private static final Set<String> MANAGERS = Set.of("distributedlock", "redisnodeset");

    private static final Fields IDENTITY = fields().with(NAME, "name")
            .with(WORD, "namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp");

    private static final Fields OWNER =
            fields().with(NAME, "name").with(WORD, "apiVersion", "kind", "uid", "controller", "blockOwnerDeletion");

    private static final Shape CONTROLLER =
            items(1, OWNER).where((owner, _) -> owner.path("controller").asBoolean());

    private static final Fields OWN_KEYS = fields().andRest(OWN_KEY.asMatchPredicate());

    private static final Fields ANNOTATIONS = OWN_KEYS.with(text(16 * KIB), "holdfast.dev/rotate-credentials")
            .with(NAME, "holdfast.dev/older-sidecar")
            .with(
                    WORD,
                    "holdfast.dev/password-since",
                    "holdfast.dev/trusted-since",
                    "holdfast.dev/moves",
                    "holdfast.dev/longest-lease");

    private static final Fields LABELS = OWN_KEYS.with(
            WORD,
            Labels.MANAGED_BY,
            Labels.NODE_SET,
            Labels.SLOT,
            Labels.EXCLUDE_FROM_BACKUP,
            "app.kubernetes.io/name",
            "app.kubernetes.io/instance",
            "app.kubernetes.io/component",
            "kubernetes.io/service-name",
            "endpointslice.kubernetes.io/managed-by");

    /**
     * Size limit of a Secret value in Base64, which is 12 KiB decoded. The largest valid lock configuration has 8 KiB.
     */
    private static final int SECRET_VALUE = 16 * KIB;

    /**
     * Size limit of a credential in Base64. It is slightly above the 256 KiB that credentials may have, so that the
     * operator can detect larger ones.
     */
    private static final int CREDENTIAL = 342 * KIB;

    private static final Fields DATA_OF_A_SET = fields().with(text(KIB), "username", "password", "operator-password")
            .with(text(SECRET_VALUE), "users.acl", "redis.conf", "ca.crt", "ca.key", "tls.crt", "tls.key")
            .andRest();

    private static final Resource SECRET = secret();

    /**
     * Keeps only the proxy variables of a ConfigMap or Secret. A proxy's address is cut to its first characters,
     * because it may contain a password, and only its presence matters.
     */
    static final Resource PROXY_VARIABLES = new Resource(
            STATUS.with(
                    fields().with(start(4), ProxyView.PROXIES.toArray(String[]::new))
                            .with(start(8 * KIB), ProxyView.LISTS.toArray(String[]::new)),
                    "data"),
            0,
            (_, _) -> {});

    /** The rule for cordoned Kubernetes nodes, of which only the name matters. Other node requests are not trimmed. */
    static final Kind CORDONED_MACHINE = uncached(STATUS.with(IDENTITY, "metadata"));

    /**
     * How many arbitrary labels are kept per pod, because a lock's {@code prefer} may refer to any label. The API
     * server sends labels in alphabetical order.
     */
    private static final int POD_LABELS = 64;

    private static final Map<String, Kind> BY_PLURAL = Map.ofEntries(
            Map.entry("distributedlocks", new Kind(lock(), _ -> true)),
            Map.entry("redisnodesets", new Kind(custom(fields().andRest(), 128 * KIB), _ -> true)),
            Map.entry("pods", new Kind(pod(), Ownership::namesLocksOrIsNode)),
            Map.entry(
                    "secrets",
                    new Kind(SECRET, it -> Ownership.hasOwner(it) || Ownership.isClusterCredentials(it))
                            .and(Ownership::isOrphanedLockObject)),
            Map.entry("services", service().and(Ownership::isOrphanedService)),
            Map.entry(
                    "endpointslices",
                    applied(
                                    Ownership::fitsOrIsLock,
                                    STATUS.with(WORD, "addressType").with(REST, "endpoints", "ports"),
                                    16 * KIB)
                            .and(Ownership::isOrphanedSlice)),
            Map.entry(
                    "rolebindings",
                    applied(Ownership::fits, STATUS.with(REST, "roleRef", "subjects"), 8 * KIB)
                            .and(Ownership::isOrphanedLockObject)),
            Map.entry(
                    "statefulsets",
                    // Users choose labels with podLabels. Without them in the cache, each comparison would fail.
                    applied(Ownership::fits, statefulSet(), LABELS.andRest(), ANNOTATIONS, 48 * KIB)
                            .and(Ownership::isOrphanedNode)),
            Map.entry(
                    "networkpolicies",
                    applied(Ownership::fits, STATUS.with(REST, "spec"), 8 * KIB).and(Ownership::isOrphanOfASet)),
            Map.entry(
                    "poddisruptionbudgets",
                    applied(
                                    Ownership::fits,
                                    STATUS.with(REST, "spec").with(fields().with(WORD, "disruptionsAllowed"), "status"),
                                    8 * KIB)
                            .and(Ownership::isOrphanOfASet)),
            Map.entry("events", uncached(event())),
            Map.entry("limitranges", uncached(limitRange())),
            Map.entry("replicasets", uncached(workload())),
            Map.entry("daemonsets", uncached(workload())),
            Map.entry("jobs", uncached(workload())),
            Map.entry("persistentvolumeclaims", uncached(claim())));

    private Kinds() {}

    /**
     * Returns the rule for a plural resource name. Empty for a kind that only administrators write, which stays whole.
     */
    static Optional<Kind> of(String plural) {
        return Optional.ofNullable(BY_PLURAL.get(plural));
    }

    static Resource of(SecretView view) {
        return switch (view) {
            case CACHED -> SECRET;
            case CREDENTIALS ->
                new Resource(
                        STATUS.with(IDENTITY, "metadata")
                                .with(
                                        fields().with(start(CREDENTIAL), "username", "password", "ca.crt")
                                                .with(start(SECRET_VALUE), "second-password", "ca.key"),
                                        "data"),
                        0,
                        (_, _) -> {});
            case METADATA ->
                new Resource(
                        // Dropping managedFields is safe, because an update without them leaves them unchanged.
                        STATUS.with(IDENTITY.andRest(name -> !name.equals("managedFields")), "metadata"),
                        SecretView.MAX_METADATA_BYTES,
                        markIfCut("metadata"));
        };
    }

    private static Resource lock() {
        // Older CRDs allowed a targetPort of any length. Truncating it is safe, because the API server also rejects a
        // Service with the truncated name.
        Shape ports = items(20, fields().with(start(64), "targetPort").andRest());
        Shape service = fields().with(ports, "ports").andRest();
        return custom(
                fields().with(WORD, "mode", "nodeSet", "suspend", "shards")
                        .with(fields().with(service, "service").andRest(), "exposure")
                        .andRest(),
                16 * KIB);
    }

    /**
     * Returns the shape of a DistributedLock or RedisNodeSet.
     *
     * @param room the size budget. It suffices for every spec that the CRD allows, unless its Services have hundreds of
     *     long annotations
     */
    private static Resource custom(Fields spec, int room) {
        Fields condition = fields().with(WORD, "type", "status", "reason", "lastTransitionTime", "observedGeneration")
                .with(start(8 * KIB), "message");
        Fields holder = fields().with(NAME, "pod").with(WORD, "uid", "slot", "fencingToken", "since", "cluster");
        Fields turn =
                fields().with(NAME, "pod", "message").with(WORD, "slot", "fencingToken", "since", "until", "ended");
        Fields status = fields().with(items(32, condition), "conditions")
                .with(items(DistributedLockStatus.LONGEST_HISTORY, turn), "history")
                .with(WORD, "barred", "cluster", "shards")
                .with(holder, "holder")
                .with(fields().with(text(2 * KIB), "request").with(WORD, "fencingToken"), "handOver")
                .with(items(1000, holder), "holders")
                .with(items(DistributedLockStatus.MOST_DEGRADED_PODS, NAME), "degradedPods")
                .andRest();
        // Keep all of Holdfast's annotations, because a change of any of them triggers the reconciliation of a node
        // set.
        Shape annotations = OWN_KEYS.with(text(16 * KIB), "holdfast.dev/rotate-credentials")
                .with(NAME, "holdfast.dev/applied")
                .with(start(2 * KIB), PodContract.HAND_OVER_ANNOTATION)
                .with(WORD, PodContract.THIS_CLUSTER_ONLY_ANNOTATION, "holdfast.dev/replaces-cluster");
        Shape labels = fields().with(WORD, PodContract.NODES_LABEL);
        return new Resource(
                STATUS.with(IDENTITY.with(annotations, "annotations").with(labels, "labels"), "metadata")
                        .with(spec, "spec")
                        .with(status, "status"),
                room,
                (resource, cut) -> {
                    if (cut.contains("spec")) {
                        annotate(resource, UnknownValues.UNKNOWN_VALUE_ANNOTATION, "a spec of more than " + room / KIB + " KiB");
                    }
                });
    }

    private static Resource pod() {
        // Limit labels by count, so that they do not use up the size budget for Holdfast's annotations.
        Fields labels = new Fields(
                Map.of(), (key, pod) -> pod.at("/metadata/labels").size() < POD_LABELS ? WORD : OWN_KEYS.of(key, pod));
        Fields metadata = IDENTITY.with(CONTROLLER, "ownerReferences")
                .with(labels.with(WORD, Labels.NODE_SET, Labels.EXCLUDE_FROM_BACKUP, "controller-revision-hash"), "labels")
                .with(
                        OWN_KEYS.with(
                                        text(8 * KIB),
                                        PodContract.LOCKS_ANNOTATION,
                                        PodContract.NODE_SETS_ANNOTATION,
                                        PodContract.SHARD_COUNTS_ANNOTATION)
                                .with(
                                        WORD,
                                        PodContract.START_ANNOTATION,
                                        PodContract.ON_LOST_ANNOTATION,
                                        "controller.kubernetes.io/pod-deletion-cost"),
                        "annotations");
        Shape ports = items(100, fields().with(WORD, "name", "containerPort")).where((port, _) -> port.has("name"));
        Shape containers = items(10, fields().with(ports, "ports"))
                .where((container, _) -> !container.path("ports").isEmpty());
        Shape gates = items(PodContract.MOST_LOCKS, fields().with(text(80), "conditionType"))
                .where((gate, _) -> isOwn(gate.path("conditionType")));
        Shape initContainers = items(
                        11, fields().with(ports, "ports").with(WORD, "name").with(NAME, "image"))
                .where((container, _) -> !container.path("ports").isEmpty() || isSidecar(container));
        Fields spec = fields().with(NAME, "nodeName", "serviceAccountName")
                .with(gates, "readinessGates")
                .with(items(1, fields().with(start(64), "name")), "schedulingGates")
                .with(containers, "containers")
                .with(initContainers, "initContainers");
        return new Resource(
                STATUS.with(metadata, "metadata").with(spec, "spec").with(podStatus(), "status"),
                40 * KIB,
                (pod, _) -> {
                    noteSidecarImage(pod);
                    joinPorts(pod);
                });
    }

    private static Fields podStatus() {
        Fields condition = fields().with(text(80), "type")
                .with(start(32), "status", "reason", "lastTransitionTime")
                // Truncating is safe: a CandidateReport may be longer, but its code comes first.
                .with(start(ConditionMessage.LONGEST), "message");
        Shape conditions = items(PodContract.MOST_LOCKS + 4, condition)
                .where((it, pod) -> isOwn(it.path("type"))
                        || isUnscheduledRedisNode(it, pod)
                        || Set.of("Ready", "ContainersReady")
                                .contains(it.path("type").asText()));
        Fields state =
                fields().with(fields().with(WORD, "startedAt", "finishedAt", "exitCode"), "running", "terminated");
        Shape sidecar = items(
                        1,
                        fields().with(WORD, "name", "started")
                                .with(start(128), "containerID")
                                .with(state, "state", "lastState"))
                .where((container, _) -> isSidecar(container));
        // Keep only the container statuses that the operator needs, because all pods are cached.
        Shape application = items(
                        8,
                        fields().with(WORD, "name", "restartCount")
                                .with(state.with(fields().with(WORD, "reason"), "waiting"), "state"))
                .where((container, pod) -> pod.at("/metadata/annotations")
                                .path(PodContract.START_ANNOTATION)
                                .asText()
                                .equals(Start.WhenHeld.name())
                        || isUnusual(container, pod.at("/status/phase").asText()));
        // Keep the waiting message, because the node set's status reports why the kubelet cannot start a Redis pod.
        Fields waiting = fields().with(WORD, "reason").with(start(400), "message");
        Shape redis = items(1, fields().with(start(512), "image").with(fields().with(waiting, "waiting"), "state"))
                .where((container, _) -> container.at("/state/waiting").has("message"));
        return new Fields(
                        Map.of(),
                        (name, pod) ->
                                name.equals("containerStatuses") ? (isRedisPod(pod) ? redis : application) : null)
                .with(WORD, "phase", "podIP")
                .with(conditions, "conditions")
                .with(sidecar, "initContainerStatuses");
    }

    private static boolean isRedisPod(JsonNode pod) {
        return pod.at("/metadata/labels").has(Labels.NODE_SET)
                && !pod.at("/metadata/annotations").has(PodContract.LOCKS_ANNOTATION);
    }

    /** Whether this condition says that a Redis pod cannot be scheduled. The node set's status reports its message. */
    private static boolean isUnscheduledRedisNode(JsonNode condition, JsonNode pod) {
        return condition.path("type").asText().equals("PodScheduled")
                && condition.path("status").asText().equals("False")
                && pod.at("/metadata/labels").has(Labels.NODE_SET);
    }

    /**
     * Whether a container's state contradicts its pod's phase: it runs in a Failed pod, or is down in a Running one.
     */
    private static boolean isUnusual(JsonNode container, String phase) {
        return phase.equals(container.path("state").has("running") ? "Failed" : "Running");
    }

    private static boolean isOwn(JsonNode conditionType) {
        return conditionType.asText().startsWith(PodContract.conditionType(""));
    }

    private static boolean isSidecar(JsonNode container) {
        return container.path("name").asText().equals(PodContract.SIDECAR);
    }

    private static void noteSidecarImage(ObjectNode pod) {
        pod.at("/spec/initContainers")
                .valueStream()
                .filter(Kinds::isSidecar)
                .forEach(sidecar -> annotate(
                        pod, TrimAnnotations.SIDECAR_IMAGE, sidecar.path("image").asText()));
    }

    /**
     * Replaces a pod's containers with a single one that has their first 100 named ports, because a lock's Service may
     * refer to those.
     */
    private static void joinPorts(ObjectNode pod) {
        if (pod.path("spec") instanceof ObjectNode spec) {
            List<JsonNode> ports = Stream.of("containers", "initContainers")
                    .flatMap(name -> spec.path(name).valueStream())
                    .flatMap(container -> container.path("ports").valueStream())
                    .limit(100)
                    .toList();
            spec.remove("initContainers");
            spec.putArray("containers").addObject().putArray("ports").addAll(ports);
        }
    }

    private static Resource secret() {
        Shape owner = items(1, OWNER)
                .where((it, secret) -> Ownership.fits(it, secret) || Ownership.isClusterCredentials(secret));
        // Truncate an oversized lock configuration instead of dropping it. If it read as absent, its lock could move to
        // other Redis nodes. The truncated text names no nodes, so the lock waits until its pods are gone.
        Shape data = new Fields(Map.of(), (key, secret) -> {
            String name = Ownership.name(secret);
            if (!name.endsWith("-lock")) {
                return DATA_OF_A_SET.of(key, secret);
            }
            boolean isConfiguration =
                    key.endsWith(".json") && name.equals(PodContract.lockObject(key.replaceFirst("\\.json$", "")));
            return isConfiguration ? start(SECRET_VALUE) : null;
        });
        return new Resource(
                STATUS.with(metadata(owner), "metadata")
                        .with(NAME, "type", "immutable")
                        .with(data, "data"),
                2 * KIB,
                markIfCut("data"));
    }

    private static Kind service() {
        // Keep all annotations of a Redis node's Service, because users choose them for a node that other clusters
        // reach.
        Fields ofNode = ANNOTATIONS.andRest();
        Shape annotations = new Fields(
                Map.of(),
                (key, service) -> (Ownership.isNamedLikeNode(service) ? ofNode : ANNOTATIONS).of(key, service));
        Resource shape = applied(Ownership::fitsOrIsLock, STATUS.with(REST, "spec"), LABELS, annotations, 8 * KIB)
                .shape();
        return new Kind(
                new Resource(shape.fields(), shape.room(), (service, cut) -> {
                    // The operator deletes a lock's surplus Services only if they have this label, so any number of
                    // others may exist. Keep only the identity of those, because one may be the lock's Service from
                    // compatibility format 0.
                    if (Ownership.isLock(Ownership.owner(service))
                            && !service.at("/metadata/labels")
                                    .path("app.kubernetes.io/component")
                                    .asText()
                                    .equals("holder")) {
                        service.remove("spec");
                        service.withObjectProperty("metadata").remove(List.of("labels", "annotations"));
                        mark(service);
                    } else {
                        shape.finish().accept(service, cut);
                    }
                }),
                Ownership::hasOwner);
    }

    private static Fields statefulSet() {
        Fields spread = fields().with(WORD, "whenUnsatisfiable", "minDomains").andRest();
        Fields pod = path(fields().andRest(), "affinity", "podAntiAffinity")
                .with(items(8, spread), "topologySpreadConstraints");
        Fields claim = path(WORD, "spec", "resources", "requests", "storage");
        return STATUS.with(path(pod, "template", "spec").with(items(2, claim), "volumeClaimTemplates"), "spec")
                .with(
                        fields().with(WORD, "observedGeneration", "replicas", "readyReplicas", "updatedReplicas")
                                .with(NAME, "updateRevision"),
                        "status");
    }

    /**
     * Returns the shape of nested objects that always keeps the value at this path, and all other fields as far as the
     * size budget allows.
     */
    private static Fields path(Shape value, String name, String... names) {
        Shape inner = names.length == 0 ? value : path(value, names[0], Arrays.copyOfRange(names, 1, names.length));
        return fields().with(inner, name).andRest();
    }

    private static Fields claim() {
        return STATUS.with(
                        IDENTITY.with(fields().with(WORD, Labels.MANAGED_BY, Labels.EXCLUDE_FROM_BACKUP), "labels"), "metadata")
                .with(fields().with(NAME, "volumeName"), "spec");
    }

    private static Fields event() {
        return STATUS.with(IDENTITY, "metadata")
                .with(WORD, "lastTimestamp")
                .with(fields().with(WORD, "kind", "uid").with(NAME, "name"), "involvedObject");
    }

    private static Fields limitRange() {
        Fields item = fields().with(WORD, "type")
                .with(fields().with(WORD, "cpu", "memory"), "min", "max", "default", "maxLimitRequestRatio");
        Shape ofContainers =
                items(1, item).where((it, _) -> it.path("type").asText().equals("Container"));
        return STATUS.with(IDENTITY, "metadata").with(fields().with(ofContainers, "limits"), "spec");
    }

    /**
     * Returns the fields that are kept of a ReplicaSet, DaemonSet or Job: its revision, whether its pods use locks, and
     * whether it lacks pods.
     */
    private static Fields workload() {
        Fields metadata = IDENTITY.with(CONTROLLER, "ownerReferences")
                .with(fields().with(WORD, "deployment.kubernetes.io/revision"), "annotations");
        Fields template = fields().with(
                        fields().with(fields().with(start(64), PodContract.LOCKS_ANNOTATION), "annotations"),
                        "metadata");
        Fields status = fields().with(WORD, "replicas", "active", "currentNumberScheduled", "desiredNumberScheduled")
                .with(items(8, fields().with(WORD, "status")), "conditions");
        return STATUS.with(metadata, "metadata")
                .with(fields().with(WORD, "replicas").with(template, "template"), "spec")
                .with(status, "status");
    }

    /**
     * Returns the rule for a kind that the operator writes with server-side apply. It keeps the operator's
     * managedFields entry, which the SDK uses for its comparison.
     */
    private static Kind applied(BiPredicate<JsonNode, JsonNode> owners, Fields content, int room) {
        return applied(owners, content, LABELS, ANNOTATIONS, room);
    }

    private static Kind applied(
            BiPredicate<JsonNode, JsonNode> owners, Fields content, Shape labels, Shape annotations, int room) {
        Shape managed = items(1, fields().with(WORD, "manager", "operation").andRest())
                .where((entry, _) -> MANAGERS.contains(entry.path("manager").asText())
                        && entry.path("operation").asText().equals("Apply"));
        Fields metadata = metadata(items(1, OWNER).where(owners))
                .with(labels, "labels")
                .with(annotations, "annotations")
                .with(managed, "managedFields");
        return new Kind(
                new Resource(content.with(metadata, "metadata"), room, (resource, cut) -> {
                    if (!cut.isEmpty()) {
                        mark(resource);
                    }
                }),
                Ownership::hasOwner);
    }

    private static Kind uncached(Fields fields) {
        return new Kind(new Resource(fields, 0, (_, _) -> {}), _ -> true);
    }

    private static Fields metadata(Shape owner) {
        return IDENTITY.with(LABELS, "labels").with(ANNOTATIONS, "annotations").with(owner, "ownerReferences");
    }

    private static BiConsumer<ObjectNode, Set<String>> markIfCut(String part) {
        return (resource, cut) -> {
            if (cut.contains(part)) {
                mark(resource);
            }
        };
    }

    private static void mark(ObjectNode resource) {
        resource.withObjectProperty("metadata").remove("managedFields");
        annotate(resource, TrimAnnotations.TOO_LARGE, "");
    }

    private static void annotate(ObjectNode resource, String name, String value) {
        resource.withObjectProperty("metadata")
                .withObjectProperty("annotations")
                .put(name, value);
    }
}
