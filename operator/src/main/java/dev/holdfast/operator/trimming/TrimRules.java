package dev.holdfast.operator.trimming;

import static dev.holdfast.operator.trimming.Shape.ANY_VALUE;
import static dev.holdfast.operator.trimming.Shape.fields;
import static dev.holdfast.operator.trimming.Shape.items;
import static dev.holdfast.operator.trimming.Shape.scalar;
import static dev.holdfast.operator.trimming.Shape.stringPrefix;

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
final class TrimRules {

    /**
     * The trimming rule for one Kubernetes kind.
     *
     * @param shouldCache whether the informer caches keep the trimmed object
     */
    record KindRule(Resource shape, Predicate<JsonNode> shouldCache) {

        /** Returns a copy of this rule that also caches the ownerless objects that match the predicate. */
        KindRule alsoCaching(Predicate<JsonNode> orphans) {
            return new KindRule(shape, shouldCache.or(orphans));
        }
    }

    private static final int KIB = 1 << 10;

    /** A short scalar, such as a number, a timestamp, a uid or a label value. */
    private static final Shape SHORT_SCALAR = scalar(64);

    private static final Shape OBJECT_NAME_SHAPE = scalar(320);

    /**
     * The fields of a Kubernetes {@code Status} object, which is the response to a rejected request and to some
     * deletions. Its message is truncated, because it may repeat user input.
     */
    private static final Fields API_STATUS_FIELDS = fields().with(
                    SHORT_SCALAR, "apiVersion", "kind", "status", "code", "reason")
            .with(stringPrefix(4 * KIB), "message")
            .with(ANY_VALUE, "details");

    static final Resource ERROR_RESPONSE_SHAPE = new Resource(API_STATUS_FIELDS, 4 * KIB, (_, _) -> {});

    private static final Pattern HOLDFAST_KEY_PATTERN = Pattern.compile("([\\w-]+\\.)?holdfast\\.dev/.+");

    /**
     * The operator's field manager names in {@code managedFields}. The Java Operator SDK uses the name of each
     * controller as its field manager for server-side apply.
     */
    private static final Set<String> OPERATOR_FIELD_MANAGERS = Set.of("distributedlock", "redisnodeset");

    private static final Fields IDENTITY_FIELDS = fields().with(OBJECT_NAME_SHAPE, "name")
            .with(
                    SHORT_SCALAR,
                    "namespace",
                    "uid",
                    "resourceVersion",
                    "generation",
                    "creationTimestamp",
                    "deletionTimestamp");

    private static final Fields OWNER_REFERENCE_FIELDS = fields().with(OBJECT_NAME_SHAPE, "name")
            .with(SHORT_SCALAR, "apiVersion", "kind", "uid", "controller", "blockOwnerDeletion");

    private static final Shape CONTROLLER_OWNER_REFERENCE_SHAPE = items(1, OWNER_REFERENCE_FIELDS)
            .where((owner, _) -> owner.path("controller").asBoolean());

    private static final Fields HOLDFAST_PREFIXED_FIELDS =
            fields().andOtherFields(HOLDFAST_KEY_PATTERN.asMatchPredicate());

    private static final Fields ANNOTATIONS_KEPT_IN_CACHE = HOLDFAST_PREFIXED_FIELDS
            .with(scalar(16 * KIB), "holdfast.dev/rotate-credentials")
            .with(
                    SHORT_SCALAR,
                    "holdfast.dev/password-since",
                    "holdfast.dev/trusted-since",
                    "holdfast.dev/moves",
                    "holdfast.dev/longest-lease");

    private static final Fields LABELS_KEPT_IN_CACHE = HOLDFAST_PREFIXED_FIELDS.with(
            SHORT_SCALAR,
            Labels.MANAGED_BY,
            Labels.NODE_SET,
            Labels.REDIS_NODE_INDEX,
            Labels.EXCLUDE_FROM_BACKUP,
            "app.kubernetes.io/name",
            "app.kubernetes.io/instance",
            "app.kubernetes.io/component",
            "kubernetes.io/service-name",
            "endpointslice.kubernetes.io/managed-by");

    /**
     * Size limit of a Secret value in Base64, which is 12 KiB decoded. The largest valid lock configuration has 8 KiB.
     */
    private static final int MAX_SECRET_VALUE_CHARS = 16 * KIB;

    /**
     * Size limit of a credential in Base64. Decoded, it is slightly above the 256 KiB that credentials may have, so
     * that the operator can detect larger ones.
     */
    private static final int MAX_CREDENTIAL_CHARS = 342 * KIB;

    private static final Fields NODE_SET_SECRET_DATA = fields().with(
                    scalar(KIB), "username", "password", "operator-password")
            .with(scalar(MAX_SECRET_VALUE_CHARS), "users.acl", "redis.conf", "ca.crt", "ca.key", "tls.crt", "tls.key")
            .andOtherFields();

    private static final Resource CACHED_SECRET_SHAPE = secretShape();

    /**
     * Keeps only the proxy variables of a ConfigMap or Secret. A proxy's address is cut to its first characters,
     * because it may contain a password, and only its presence matters.
     */
    static final Resource PROXY_VARIABLES_SHAPE = new Resource(
            API_STATUS_FIELDS.with(
                    fields().with(stringPrefix(4), ProxyVariableSource.PROXY_VARIABLES.toArray(String[]::new))
                            .with(stringPrefix(8 * KIB), ProxyVariableSource.NO_PROXY_VARIABLES.toArray(String[]::new)),
                    "data"),
            0,
            (_, _) -> {});

    /** The rule for cordoned Kubernetes nodes, of which only the name matters. Other node requests are not trimmed. */
    static final KindRule CORDONED_NODE_RULE = uncachedRule(API_STATUS_FIELDS.with(IDENTITY_FIELDS, "metadata"));

    /**
     * How many arbitrary labels are kept per pod, because a lock's {@code prefer} may refer to any label. The API
     * server sends labels in alphabetical order.
     */
    private static final int MAX_ARBITRARY_POD_LABELS = 64;

    private static final Map<String, KindRule> RULES_BY_RESOURCE_PLURAL = Map.ofEntries(
            Map.entry("distributedlocks", new KindRule(lockShape(), _ -> true)),
            Map.entry(
                    "redisnodesets",
                    new KindRule(customResourceShape(fields().andOtherFields(), 128 * KIB), _ -> true)),
            Map.entry("pods", new KindRule(podShape(), Ownership::usesLocksOrIsRedisPod)),
            Map.entry(
                    "secrets",
                    new KindRule(
                                    CACHED_SECRET_SHAPE,
                                    it -> Ownership.hasOwner(it) || Ownership.isClusterRedisCredentialsSecret(it))
                            .alsoCaching(Ownership::isOrphanedLockObject)),
            Map.entry("services", serviceRule().alsoCaching(Ownership::isOrphanedService)),
            Map.entry(
                    "endpointslices",
                    serverSideApplyRule(
                                    Ownership::isOwnedByLockOrNamedAfterNodeSet,
                                    API_STATUS_FIELDS
                                            .with(SHORT_SCALAR, "addressType")
                                            .with(ANY_VALUE, "endpoints", "ports"),
                                    16 * KIB)
                            .alsoCaching(Ownership::isOrphanedEndpointSlice)),
            Map.entry(
                    "rolebindings",
                    serverSideApplyRule(
                                    Ownership::isObjectNamedAfterOwner,
                                    API_STATUS_FIELDS.with(ANY_VALUE, "roleRef", "subjects"),
                                    8 * KIB)
                            .alsoCaching(Ownership::isOrphanedLockObject)),
            Map.entry(
                    "statefulsets",
                    // Keep all labels, because users add their own with podLabels. Otherwise the cached StatefulSet
                    // would never match the desired one.
                    serverSideApplyRule(
                                    Ownership::isObjectNamedAfterOwner,
                                    statefulSetFields(),
                                    LABELS_KEPT_IN_CACHE.andOtherFields(),
                                    ANNOTATIONS_KEPT_IN_CACHE,
                                    48 * KIB)
                            .alsoCaching(Ownership::isAdoptableRedisStatefulSet)),
            Map.entry(
                    "networkpolicies",
                    serverSideApplyRule(
                                    Ownership::isObjectNamedAfterOwner,
                                    API_STATUS_FIELDS.with(ANY_VALUE, "spec"),
                                    8 * KIB)
                            .alsoCaching(Ownership::isOrphanedNodeSetObject)),
            Map.entry(
                    "poddisruptionbudgets",
                    serverSideApplyRule(
                                    Ownership::isObjectNamedAfterOwner,
                                    API_STATUS_FIELDS
                                            .with(ANY_VALUE, "spec")
                                            .with(fields().with(SHORT_SCALAR, "disruptionsAllowed"), "status"),
                                    8 * KIB)
                            .alsoCaching(Ownership::isOrphanedNodeSetObject)),
            Map.entry("events", uncachedRule(eventFields())),
            Map.entry("limitranges", uncachedRule(limitRangeFields())),
            Map.entry("replicasets", uncachedRule(workloadFields())),
            Map.entry("daemonsets", uncachedRule(workloadFields())),
            Map.entry("jobs", uncachedRule(workloadFields())),
            Map.entry("persistentvolumeclaims", uncachedRule(volumeClaimFields())));

    private TrimRules() {}

    /**
     * Returns the rule for a plural resource name. Empty for a kind that is not trimmed, because only administrators
     * write it.
     */
    static Optional<KindRule> of(String plural) {
        return Optional.ofNullable(RULES_BY_RESOURCE_PLURAL.get(plural));
    }

    static Resource of(SecretView view) {
        return switch (view) {
            case CACHED -> CACHED_SECRET_SHAPE;
            case CREDENTIALS ->
                new Resource(
                        API_STATUS_FIELDS
                                .with(IDENTITY_FIELDS, "metadata")
                                .with(
                                        fields().with(
                                                        stringPrefix(MAX_CREDENTIAL_CHARS),
                                                        "username",
                                                        "password",
                                                        "ca.crt")
                                                .with(
                                                        stringPrefix(MAX_SECRET_VALUE_CHARS),
                                                        "second-password",
                                                        "ca.key"),
                                        "data"),
                        0,
                        (_, _) -> {});
            case METADATA ->
                new Resource(
                        // Dropping managedFields is safe, because an update without them leaves them unchanged.
                        API_STATUS_FIELDS.with(
                                IDENTITY_FIELDS.andOtherFields(name -> !name.equals("managedFields")), "metadata"),
                        SecretView.MAX_METADATA_BYTES,
                        markIfTruncated("metadata"));
        };
    }

    private static Resource lockShape() {
        // A stored lock may have a targetPort name of any length. Truncating it to 64 characters changes no outcome:
        // the
        // name is still too long for a port, so the API server rejects the Service either way.
        Shape ports = items(20, fields().with(stringPrefix(64), "targetPort").andOtherFields());
        Shape service = fields().with(ports, "ports").andOtherFields();
        return customResourceShape(
                fields().with(SHORT_SCALAR, "mode", "nodeSet", "suspend", "shards")
                        .with(fields().with(service, "service").andOtherFields(), "exposure")
                        .andOtherFields(),
                16 * KIB);
    }

    /**
     * Returns the shape of a DistributedLock or RedisNodeSet.
     *
     * @param budgetBytes the size budget. It suffices for every spec that the CRD allows, unless its Services have hundreds of
     *     long annotations
     */
    private static Resource customResourceShape(Fields spec, int budgetBytes) {
        Fields condition = fields().with(
                        SHORT_SCALAR, "type", "status", "reason", "lastTransitionTime", "observedGeneration")
                .with(stringPrefix(8 * KIB), "message");
        Fields holder = fields().with(OBJECT_NAME_SHAPE, "pod")
                .with(SHORT_SCALAR, "uid", "slot", "fencingToken", "since", "cluster");
        Fields term = fields().with(OBJECT_NAME_SHAPE, "pod", "message")
                .with(SHORT_SCALAR, "slot", "fencingToken", "since", "until", "ended");
        Fields status = fields().with(items(32, condition), "conditions")
                .with(items(DistributedLockStatus.MAX_HISTORY, term), "history")
                .with(SHORT_SCALAR, "barred", "cluster", "shards")
                .with(holder, "holder")
                .with(fields().with(scalar(2 * KIB), "request").with(SHORT_SCALAR, "fencingToken"), "handOver")
                .with(items(1000, holder), "holders")
                .with(items(DistributedLockStatus.MAX_DEGRADED_PODS, OBJECT_NAME_SHAPE), "degradedPods")
                .andOtherFields();
        // Keep all of Holdfast's annotations, because a change of any of them triggers the reconciliation of a node
        // set.
        Shape annotations = HOLDFAST_PREFIXED_FIELDS
                .with(scalar(16 * KIB), "holdfast.dev/rotate-credentials")
                .with(OBJECT_NAME_SHAPE, "holdfast.dev/applied")
                .with(stringPrefix(2 * KIB), PodContract.HAND_OVER_ANNOTATION)
                .with(SHORT_SCALAR, PodContract.THIS_CLUSTER_ONLY_ANNOTATION, "holdfast.dev/replaces-cluster");
        Shape labels = fields().with(SHORT_SCALAR, PodContract.NODES_LABEL);
        return new Resource(
                API_STATUS_FIELDS
                        .with(IDENTITY_FIELDS.with(annotations, "annotations").with(labels, "labels"), "metadata")
                        .with(spec, "spec")
                        .with(status, "status"),
                budgetBytes,
                (resource, truncatedFields) -> {
                    if (truncatedFields.contains("spec")) {
                        annotate(
                                resource,
                                UnknownValues.UNKNOWN_VALUE_ANNOTATION,
                                "a spec of more than " + budgetBytes / KIB + " KiB");
                    }
                });
    }

    private static Resource podShape() {
        // Limit the labels by their number instead of their size, so that they do not use up the size budget for
        // Holdfast's annotations.
        Fields labels = new Fields(
                Map.of(),
                (key, pod) -> pod.at("/metadata/labels").size() < MAX_ARBITRARY_POD_LABELS
                        ? SHORT_SCALAR
                        : HOLDFAST_PREFIXED_FIELDS.shapeOf(key, pod));
        Fields metadata = IDENTITY_FIELDS
                .with(CONTROLLER_OWNER_REFERENCE_SHAPE, "ownerReferences")
                .with(
                        labels.with(
                                SHORT_SCALAR, Labels.NODE_SET, Labels.EXCLUDE_FROM_BACKUP, "controller-revision-hash"),
                        "labels")
                .with(
                        HOLDFAST_PREFIXED_FIELDS
                                .with(
                                        scalar(8 * KIB),
                                        PodContract.LOCKS_ANNOTATION,
                                        PodContract.NODE_SETS_ANNOTATION,
                                        PodContract.SHARD_COUNTS_ANNOTATION)
                                .with(
                                        SHORT_SCALAR,
                                        PodContract.START_ANNOTATION,
                                        PodContract.ON_LOST_ANNOTATION,
                                        "controller.kubernetes.io/pod-deletion-cost"),
                        "annotations");
        Shape ports =
                items(100, fields().with(SHORT_SCALAR, "name", "containerPort")).where((port, _) -> port.has("name"));
        Shape containers = items(10, fields().with(ports, "ports"))
                .where((container, _) -> !container.path("ports").isEmpty());
        // One more, because the sidecar has ports too.
        Shape initContainers = items(11, fields().with(ports, "ports"))
                .where((container, _) -> !container.path("ports").isEmpty());
        Shape gates = items(PodContract.MAX_LOCKS, fields().with(scalar(80), "conditionType"))
                .where((gate, _) -> isHoldfastCondition(gate.path("conditionType")));
        Fields spec = fields().with(OBJECT_NAME_SHAPE, "nodeName", "serviceAccountName")
                .with(gates, "readinessGates")
                .with(items(1, fields().with(stringPrefix(64), "name")), "schedulingGates")
                .with(containers, "containers")
                .with(initContainers, "initContainers");
        return new Resource(
                API_STATUS_FIELDS.with(metadata, "metadata").with(spec, "spec").with(podStatusFields(), "status"),
                40 * KIB,
                (pod, _) -> mergeContainerPorts(pod));
    }

    private static Fields podStatusFields() {
        Fields condition = fields().with(scalar(80), "type")
                .with(stringPrefix(32), "status", "reason", "lastTransitionTime")
                // Truncating a condition's message loses nothing that the operator parses. A lock holder's sidecar
                // keeps its message within this limit, so the fencing token at the end survives. Other pods' messages
                // may be longer, but their machine-readable cause comes before the free text.
                .with(stringPrefix(ConditionMessage.MAX_LENGTH), "message");
        Shape conditions = items(PodContract.MAX_LOCKS + 4, condition)
                .where((it, pod) -> isHoldfastCondition(it.path("type"))
                        || isUnscheduledConditionOfRedisPod(it, pod)
                        || Set.of("Ready", "ContainersReady")
                                .contains(it.path("type").asText()));
        Fields state = fields().with(
                        fields().with(SHORT_SCALAR, "startedAt", "finishedAt", "exitCode"), "running", "terminated");
        Shape sidecar = items(
                        1,
                        fields().with(SHORT_SCALAR, "name", "started")
                                .with(stringPrefix(128), "containerID")
                                .with(state, "state", "lastState"))
                .where((container, _) -> isSidecar(container));
        // Keep only the container statuses that the operator needs, because all pods are cached.
        Shape application = items(
                        8,
                        fields().with(SHORT_SCALAR, "name", "restartCount")
                                .with(state.with(fields().with(SHORT_SCALAR, "reason"), "waiting"), "state"))
                .where((container, pod) -> pod.at("/metadata/annotations")
                                .path(PodContract.START_ANNOTATION)
                                .asText()
                                .equals(Start.WhenHeld.name())
                        || contradictsPodPhase(
                                container, pod.at("/status/phase").asText()));
        // Keep the waiting message, because the node set's status reports why the kubelet cannot start a Redis pod.
        Fields waiting = fields().with(SHORT_SCALAR, "reason").with(stringPrefix(400), "message");
        Shape redis = items(
                        1, fields().with(stringPrefix(512), "image").with(fields().with(waiting, "waiting"), "state"))
                .where((container, _) -> container.at("/state/waiting").has("message"));
        return new Fields(
                        Map.of(),
                        (name, pod) ->
                                name.equals("containerStatuses") ? (isRedisPod(pod) ? redis : application) : null)
                .with(SHORT_SCALAR, "phase", "podIP")
                .with(conditions, "conditions")
                .with(sidecar, "initContainerStatuses");
    }

    private static boolean isRedisPod(JsonNode pod) {
        return pod.at("/metadata/labels").has(Labels.NODE_SET)
                && !pod.at("/metadata/annotations").has(PodContract.LOCKS_ANNOTATION);
    }

    /** Whether this condition says that a Redis pod cannot be scheduled. The node set's status reports its message. */
    private static boolean isUnscheduledConditionOfRedisPod(JsonNode condition, JsonNode pod) {
        return condition.path("type").asText().equals("PodScheduled")
                && condition.path("status").asText().equals("False")
                && pod.at("/metadata/labels").has(Labels.NODE_SET);
    }

    /**
     * Whether a container's state contradicts its pod's phase: it runs in a Failed pod, or is down in a Running one.
     */
    private static boolean contradictsPodPhase(JsonNode container, String phase) {
        return phase.equals(container.path("state").has("running") ? "Failed" : "Running");
    }

    private static boolean isHoldfastCondition(JsonNode conditionType) {
        return conditionType.asText().startsWith(PodContract.conditionType(""));
    }

    private static boolean isSidecar(JsonNode container) {
        return container.path("name").asText().equals(PodContract.SIDECAR);
    }

    /**
     * Replaces a pod's containers with a single one that has their first 100 named ports, because a lock's Service may
     * refer to those.
     */
    private static void mergeContainerPorts(ObjectNode pod) {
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

    private static Resource secretShape() {
        Shape owner = items(1, OWNER_REFERENCE_FIELDS)
                .where((it, secret) -> Ownership.isObjectNamedAfterOwner(it, secret)
                        || Ownership.isClusterRedisCredentialsSecret(secret));
        // Truncate an oversized lock configuration instead of dropping it. If it seemed absent, the operator could move
        // the lock to other Redis nodes while pods still use the old ones. The truncated text names no Redis nodes, so
        // the lock instead waits until its pods are gone.
        Shape data = new Fields(Map.of(), (key, secret) -> {
            String name = Ownership.name(secret);
            if (!name.endsWith("-lock")) {
                return NODE_SET_SECRET_DATA.shapeOf(key, secret);
            }
            boolean isConfiguration =
                    key.endsWith(".json") && name.equals(PodContract.lockObject(key.replaceFirst("\\.json$", "")));
            return isConfiguration ? stringPrefix(MAX_SECRET_VALUE_CHARS) : null;
        });
        return new Resource(
                API_STATUS_FIELDS
                        .with(metadataFields(owner), "metadata")
                        .with(OBJECT_NAME_SHAPE, "type", "immutable")
                        .with(data, "data"),
                2 * KIB,
                markIfTruncated("data"));
    }

    private static KindRule serviceRule() {
        // Keep all annotations of a Redis node's Service, because users choose them for a node that other clusters
        // reach.
        Fields ofNode = ANNOTATIONS_KEPT_IN_CACHE.andOtherFields();
        Shape annotations = new Fields(
                Map.of(),
                (key, service) -> (Ownership.hasRedisNodeName(service) ? ofNode : ANNOTATIONS_KEPT_IN_CACHE)
                        .shapeOf(key, service));
        Resource shape = serverSideApplyRule(
                        Ownership::isOwnedByLockOrNamedAfterNodeSet,
                        API_STATUS_FIELDS.with(ANY_VALUE, "spec"),
                        LABELS_KEPT_IN_CACHE,
                        annotations,
                        8 * KIB)
                .shape();
        return new KindRule(
                new Resource(shape.fields(), shape.budgetBytes(), (service, truncatedFields) -> {
                    // A Service that a lock owns but that lacks the component label of a holder Service is never
                    // deleted, so any number of them may exist. Keep only their name, uid and owner, to limit memory.
                    // They cannot be dropped, because one may be the lock's Service as format 0 stored it.
                    if (Ownership.isLock(Ownership.owner(service))
                            && !service.at("/metadata/labels")
                                    .path("app.kubernetes.io/component")
                                    .asText()
                                    .equals("holder")) {
                        service.remove("spec");
                        service.withObjectProperty("metadata").remove(List.of("labels", "annotations"));
                        markTruncated(service);
                    } else {
                        shape.postProcessor().accept(service, truncatedFields);
                    }
                }),
                Ownership::hasOwner);
    }

    private static Fields statefulSetFields() {
        Fields spread =
                fields().with(SHORT_SCALAR, "whenUnsatisfiable", "minDomains").andOtherFields();
        Fields pod = shapeAlwaysKeepingPath(fields().andOtherFields(), "affinity", "podAntiAffinity")
                .with(items(8, spread), "topologySpreadConstraints");
        Fields claim = shapeAlwaysKeepingPath(SHORT_SCALAR, "spec", "resources", "requests", "storage");
        return API_STATUS_FIELDS
                .with(
                        shapeAlwaysKeepingPath(pod, "template", "spec").with(items(2, claim), "volumeClaimTemplates"),
                        "spec")
                .with(
                        fields().with(
                                        SHORT_SCALAR,
                                        "observedGeneration",
                                        "replicas",
                                        "readyReplicas",
                                        "updatedReplicas")
                                .with(OBJECT_NAME_SHAPE, "updateRevision"),
                        "status");
    }

    /**
     * Returns the shape of nested objects that always keeps the value at this path, and all other fields as far as the
     * size budget allows.
     */
    private static Fields shapeAlwaysKeepingPath(Shape value, String name, String... names) {
        Shape inner = names.length == 0
                ? value
                : shapeAlwaysKeepingPath(value, names[0], Arrays.copyOfRange(names, 1, names.length));
        return fields().with(inner, name).andOtherFields();
    }

    private static Fields volumeClaimFields() {
        return API_STATUS_FIELDS
                .with(
                        IDENTITY_FIELDS.with(
                                fields().with(SHORT_SCALAR, Labels.MANAGED_BY, Labels.EXCLUDE_FROM_BACKUP), "labels"),
                        "metadata")
                .with(fields().with(OBJECT_NAME_SHAPE, "volumeName"), "spec");
    }

    private static Fields eventFields() {
        return API_STATUS_FIELDS
                .with(IDENTITY_FIELDS, "metadata")
                .with(SHORT_SCALAR, "lastTimestamp")
                .with(fields().with(SHORT_SCALAR, "kind", "uid").with(OBJECT_NAME_SHAPE, "name"), "involvedObject");
    }

    private static Fields limitRangeFields() {
        Fields item = fields().with(SHORT_SCALAR, "type")
                .with(fields().with(SHORT_SCALAR, "cpu", "memory"), "min", "max", "default", "maxLimitRequestRatio");
        Shape ofContainers =
                items(1, item).where((it, _) -> it.path("type").asText().equals("Container"));
        return API_STATUS_FIELDS.with(IDENTITY_FIELDS, "metadata").with(fields().with(ofContainers, "limits"), "spec");
    }

    /**
     * Returns the fields that are kept of a ReplicaSet, DaemonSet or Job: its revision, whether its pods use locks, and
     * whether it lacks pods.
     */
    private static Fields workloadFields() {
        Fields metadata = IDENTITY_FIELDS
                .with(CONTROLLER_OWNER_REFERENCE_SHAPE, "ownerReferences")
                .with(fields().with(SHORT_SCALAR, "deployment.kubernetes.io/revision"), "annotations");
        Fields template = fields().with(
                        fields().with(fields().with(stringPrefix(64), PodContract.LOCKS_ANNOTATION), "annotations"),
                        "metadata");
        Fields status = fields().with(
                        SHORT_SCALAR, "replicas", "active", "currentNumberScheduled", "desiredNumberScheduled")
                .with(items(8, fields().with(SHORT_SCALAR, "status")), "conditions");
        return API_STATUS_FIELDS
                .with(metadata, "metadata")
                .with(fields().with(SHORT_SCALAR, "replicas").with(template, "template"), "spec")
                .with(status, "status");
    }

    /**
     * Returns the trimming rule for a kind that the operator writes with server-side apply. The rule keeps the
     * operator's {@code managedFields} entry, which the Java Operator SDK needs to compare the actual object with the
     * desired one.
     */
    private static KindRule serverSideApplyRule(
            BiPredicate<JsonNode, JsonNode> ownerFilter, Fields content, int budgetBytes) {
        return serverSideApplyRule(ownerFilter, content, LABELS_KEPT_IN_CACHE, ANNOTATIONS_KEPT_IN_CACHE, budgetBytes);
    }

    private static KindRule serverSideApplyRule(
            BiPredicate<JsonNode, JsonNode> ownerFilter,
            Fields content,
            Shape labels,
            Shape annotations,
            int budgetBytes) {
        Shape managed = items(
                        1, fields().with(SHORT_SCALAR, "manager", "operation").andOtherFields())
                .where((entry, _) ->
                        OPERATOR_FIELD_MANAGERS.contains(entry.path("manager").asText())
                                && entry.path("operation").asText().equals("Apply"));
        Fields metadata = metadataFields(items(1, OWNER_REFERENCE_FIELDS).where(ownerFilter))
                .with(labels, "labels")
                .with(annotations, "annotations")
                .with(managed, "managedFields");
        return new KindRule(
                new Resource(content.with(metadata, "metadata"), budgetBytes, (resource, truncatedFields) -> {
                    if (!truncatedFields.isEmpty()) {
                        markTruncated(resource);
                    }
                }),
                Ownership::hasOwner);
    }

    private static KindRule uncachedRule(Fields fields) {
        return new KindRule(new Resource(fields, 0, (_, _) -> {}), _ -> true);
    }

    private static Fields metadataFields(Shape owner) {
        return IDENTITY_FIELDS
                .with(LABELS_KEPT_IN_CACHE, "labels")
                .with(ANNOTATIONS_KEPT_IN_CACHE, "annotations")
                .with(owner, "ownerReferences");
    }

    private static BiConsumer<ObjectNode, Set<String>> markIfTruncated(String topLevelField) {
        return (resource, truncatedFields) -> {
            if (truncatedFields.contains(topLevelField)) {
                markTruncated(resource);
            }
        };
    }

    private static void markTruncated(ObjectNode resource) {
        resource.withObjectProperty("metadata").remove("managedFields");
        annotate(resource, TrimAnnotations.TRUNCATED, "");
    }

    private static void annotate(ObjectNode resource, String name, String value) {
        resource.withObjectProperty("metadata")
                .withObjectProperty("annotations")
                .put(name, value);
    }
}
