package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.GenericKubernetesResourceBuilder;
import io.fabric8.kubernetes.api.model.Status;
import io.fabric8.kubernetes.api.model.StatusCause;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.RequestConfigBuilder;
import io.fabric8.kubernetes.client.dsl.Resource;
import io.fabric8.kubernetes.client.dsl.base.ResourceDefinitionContext;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the Helm chart's {@code clusterNodeSet} values to the default RedisNodeSet, which all locks without a
 * {@code nodeSet} use. If the API server rejects some fields, the others are still applied.
 *
 * <p>This class never writes the status, because the one-time bootstrap of the Redis nodes recognizes a new set by its
 * missing status. The reconciler adds {@link #condition} to the status instead. One thread calls {@link #apply}, and
 * any thread may read the condition.
 */
final class ClusterNodeSetApplier {

    /**
     * The annotation on the node set with a hash of the Helm values that were last applied. Values with the same hash
     * are not applied again, so that users can edit the set. If the API server rejected some fields, their names are
     * hashed too. The stored hash then differs from the hash of the Helm values, so the next leader retries
     * those fields.
     */
    private static final String APPLIED_HASH_ANNOTATION = "holdfast.dev/applied";

    /** The spec fields that cannot be changed after creation. The set is not created while one of them is rejected. */
    private static final Set<String> IMMUTABLE_FIELDS =
            Set.of("nodes", "tls", "maxLeaseDuration", "storage", "external");

    private static final Set<String> TLS_DISABLED_SPELLINGS = Set.of("Disabled", "Off");

    /** The HTTP status codes with which validation and admission reject an object. */
    private static final Set<Integer> REJECTION_STATUS_CODES = Set.of(400, 403, 422);

    /**
     * The error message of a server-side apply with an unknown field or a value of the wrong type. Its status code is
     * 500.
     */
    private static final String SCHEMA_MISMATCH_MESSAGE = "failed to create typed patch object";

    private static final int MAX_REASON_CHARS = 400;

    private static final Logger log = LoggerFactory.getLogger(ClusterNodeSetApplier.class);

    private final KubernetesClient client;
    private final EventRecorder events;
    private final String namespace;
    private final Map<String, Object> spec;
    private final String specHash;

    /** The result of the last apply. Null until the API server has accepted or rejected this configuration. */
    private volatile @Nullable ApplyResult lastApplyResult;

    /**
     * The result of applying the configuration.
     *
     * @param uid the UID of the node set that the condition describes
     */
    private record ApplyResult(String uid, ConfiguredCondition condition) {}

    /**
     * The result of a dry run of each changed field.
     *
     * @param acceptedSpec the spec with all changes that the API server accepts
     * @param rejectionReasonsByField the API server's reason for each rejected field, by field name
     */
    private record FieldValidation(
            Map<String, Object> acceptedSpec, SortedMap<String, String> rejectionReasonsByField) {}

    /**
     * Prepares to apply one configuration.
     *
     * @param namespace the operator's namespace
     * @param spec the fields that differ from the defaults; the API server validates them
     */
    ClusterNodeSetApplier(KubernetesClient client, EventRecorder events, String namespace, Map<String, Object> spec) {
        // Disable retries. The client would retry a schema mismatch for many seconds, because its status code is 500,
        // and the caller retries anyway.
        this.client = client.newClient(
                        new RequestConfigBuilder(client.getConfiguration().getRequestConfig())
                                .withRequestRetryBackoffLimit(0)
                                .build())
                .adapt(KubernetesClient.class);
        this.events = events;
        this.namespace = namespace;
        this.spec = spec;
        this.specHash = NodeUser.hash(Serialization.asJson(spec));
    }

    /**
     * Returns the {@code Configured} condition of the cluster-wide node set. Until {@link #apply} has a result for that set,
     * this is the condition that the previous leader wrote.
     */
    Optional<ConfiguredCondition> condition(RedisNodeSet set) {
        return Optional.ofNullable(lastApplyResult)
                .filter(known -> known.uid.equals(set.getMetadata().getUid()))
                .map(ApplyResult::condition)
                .or(() -> ConfiguredCondition.fromStatus(set));
    }

    /**
     * Creates the cluster-wide node set if it is missing, and updates it if its configuration has changed. Call it
     * periodically, because the API server may reject the configuration, and a user may delete the set.
     *
     * @return whether the {@link #condition} has changed
     */
    boolean apply() {
        ApplyResult before = lastApplyResult;
        try {
            lastApplyResult = applyTo(resource(null, spec, specHash).get());
        } catch (KubernetesClientException e) {
            log.warn("cannot apply the chart's clusterNodeSet; the operator tries again: " + apiServerErrorMessage(e));
        }
        return !Objects.equals(before, lastApplyResult);
    }

    /**
     * Applies the configuration, or those fields that the API server accepts. Returns null if the set could not be
     * created.
     */
    private @Nullable ApplyResult applyTo(@Nullable GenericKubernetesResource existing) {
        if (existing != null
                && SecretStore.annotationOrEmpty(existing, APPLIED_HASH_ANNOTATION)
                        .equals(specHash)) {
            return new ApplyResult(existing.getMetadata().getUid(), ConfiguredCondition.ACCEPTED);
        }
        Map<String, Object> wanted = specFor(existing);
        String refusal;
        try {
            return new ApplyResult(
                    write(existing, wanted, specHash).getMetadata().getUid(), ConfiguredCondition.ACCEPTED);
        } catch (KubernetesClientException e) {
            refusal = rejectionReasonOrThrow(e);
        }
        FieldValidation fieldValidation = validateEachField(existing, wanted);
        boolean isPartial = !fieldValidation.rejectionReasonsByField.isEmpty()
                && (existing != null
                        || Collections.disjoint(fieldValidation.rejectionReasonsByField.keySet(), IMMUTABLE_FIELDS));
        String message = fieldValidation.rejectionReasonsByField.isEmpty()
                ? "the API server refuses the chart's clusterNodeSet as a whole: " + refusal
                : describeRejectedFields(fieldValidation.rejectionReasonsByField);
        String partialHash = NodeUser.hash(specHash + fieldValidation.rejectionReasonsByField.keySet());
        GenericKubernetesResource set = existing;
        if (isPartial
                && (existing == null
                        || !SecretStore.annotationOrEmpty(existing, APPLIED_HASH_ANNOTATION)
                                .equals(partialHash))) {
            set = write(existing, fieldValidation.acceptedSpec, partialHash);
        }
        if (set == null) {
            log.warn("the RedisNodeSet cluster cannot be created; " + message);
            return null;
        }
        events.warning(set, ConfiguredCondition.REASON_REFUSED, specHash.substring(0, 8), message);
        return new ApplyResult(set.getMetadata().getUid(), new ConfiguredCondition(false, message));
    }

    /**
     * Returns the configured spec, in which a set without TLS keeps that setting unless the values name one. If an
     * earlier apply has included {@code tls}, omitting it now would reset it to the default, which the API server refuses.
     * A set with TLS is left to that default, because the last release's operator could not omit the field again.
     */
    private Map<String, Object> specFor(@Nullable GenericKubernetesResource existing) {
        Map<String, Object> wanted = new TreeMap<>(spec);
        if (existing != null
                && existing.get("spec", "tls") instanceof String stored
                && TLS_DISABLED_SPELLINGS.contains(stored)) {
            wanted.putIfAbsent("tls", stored);
        }
        return wanted;
    }

    /**
     * Finds the rejected fields with one dry run per changed field. A rejected field keeps its stored value in the
     * accepted spec, because a server-side apply would reset an omitted field. If the API server rejects even the
     * stored spec, no field is reported as rejected.
     */
    private FieldValidation validateEachField(
            @Nullable GenericKubernetesResource existing, Map<String, Object> wanted) {
        Map<String, Object> acceptedSpec =
                new TreeMap<>(existing == null ? Map.of() : existing.<Map<String, Object>>get("spec"));
        SortedMap<String, String> rejectionReasonsByField = new TreeMap<>();
        if (dryRun(existing, acceptedSpec).isPresent()) {
            return new FieldValidation(acceptedSpec, rejectionReasonsByField);
        }
        // Include the stored fields, because removing a field from the chart's values is also a change.
        Set<String> fields = new TreeSet<>(acceptedSpec.keySet());
        fields.addAll(wanted.keySet());
        for (String field : fields) {
            Map<String, Object> changed = new TreeMap<>(acceptedSpec);
            changed.compute(field, (_, _) -> wanted.get(field));
            Optional<String> refusal = changed.equals(acceptedSpec) ? Optional.empty() : dryRun(existing, changed);
            if (refusal.isPresent()) {
                rejectionReasonsByField.put(field, refusal.get());
            } else {
                acceptedSpec = changed;
            }
        }
        return new FieldValidation(acceptedSpec, rejectionReasonsByField);
    }

    private static String describeRejectedFields(SortedMap<String, String> rejectionReasonsByField) {
        String fields = rejectionReasonsByField.entrySet().stream()
                .map(field -> "clusterNodeSet." + field.getKey() + " (" + field.getValue() + ')')
                .collect(Collectors.joining(", "));
        return "the API server refuses the chart's " + fields
                + "; correct or revert the refused values with helm upgrade"
                + (Collections.disjoint(rejectionReasonsByField.keySet(), IMMUTABLE_FIELDS)
                        ? ""
                        : ", or replace the cluster's Redis as docs/redis-nodes.md describes");
    }

    /** Returns why the API server would refuse this spec; empty if it would accept it. */
    private Optional<String> dryRun(@Nullable GenericKubernetesResource existing, Map<String, Object> fields) {
        try {
            resource(existing, fields, specHash).dryRun().forceConflicts().serverSideApply();
            return Optional.empty();
        } catch (KubernetesClientException e) {
            return Optional.of(rejectionReasonOrThrow(e));
        }
    }

    private GenericKubernetesResource write(
            @Nullable GenericKubernetesResource existing, Map<String, Object> fields, String appliedHash) {
        return resource(existing, fields, appliedHash).forceConflicts().serverSideApply();
    }

    /**
     * Builds the RedisNodeSet to apply, with the given spec fields.
     *
     * @param existing the existing set, if {@code fields} includes some of its stored values. Its UID makes the apply fail
     *     if the set has been deleted, instead of recreating it with the old values
     */
    private Resource<GenericKubernetesResource> resource(
            @Nullable GenericKubernetesResource existing, Map<String, Object> specFields, String appliedHash) {
        return client.genericKubernetesResources(ResourceDefinitionContext.fromResourceType(RedisNodeSet.class))
                .inNamespace(namespace)
                .resource(new GenericKubernetesResourceBuilder()
                        .withApiVersion(DistributedLock.API_VERSION)
                        .withKind(RedisNodeSet.KIND)
                        .withNewMetadata()
                        .withName(PodContract.CLUSTER_NODE_SET)
                        .withNamespace(namespace)
                        .withUid(
                                existing == null ? null : existing.getMetadata().getUid())
                        .addToAnnotations(APPLIED_HASH_ANNOTATION, appliedHash)
                        .endMetadata()
                        .addToAdditionalProperties("spec", specFields)
                        .build());
    }

    /** Returns the reason if the API server rejected the values. Rethrows any other failure, such as a timeout. */
    private static String rejectionReasonOrThrow(KubernetesClientException e) {
        if (!REJECTION_STATUS_CODES.contains(e.getCode())
                && !String.valueOf(e.getMessage()).contains(SCHEMA_MISMATCH_MESSAGE)) {
            throw e;
        }
        String reason = apiServerErrorMessage(e);
        return reason.length() > MAX_REASON_CHARS ? reason.substring(0, MAX_REASON_CHARS) + '…' : reason;
    }

    /** Extracts the API server's error message, without the prefix that only names the object. */
    private static String apiServerErrorMessage(KubernetesClientException e) {
        Status status = e.getStatus();
        if (status == null) {
            return String.valueOf(e.getMessage());
        }
        List<StatusCause> causes =
                status.getDetails() == null ? List.of() : status.getDetails().getCauses();
        return causes.isEmpty()
                ? String.valueOf(status.getMessage()).replaceFirst("^" + SCHEMA_MISMATCH_MESSAGE + " \\(.*?\\): ", "")
                : causes.stream()
                        .map(cause -> String.valueOf(cause.getMessage()))
                        .sorted()
                        .collect(Collectors.joining("; "));
    }
}
