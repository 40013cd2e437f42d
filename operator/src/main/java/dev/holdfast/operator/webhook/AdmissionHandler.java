package dev.holdfast.operator.webhook;

import static dev.holdfast.operator.api.Json.object;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.trimming.ProxyVariableSource;
import dev.holdfast.operator.webhook.InjectionDecision.Deny;
import dev.holdfast.operator.webhook.InjectionDecision.Inject;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import dev.holdfast.operator.webhook.InjectionDecision.Skip;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles one AdmissionReview: parses the request, decides on a pod, a lock or a node set, and builds the response.
 * Thread-safe.
 */
public final class AdmissionHandler {
    private static final Logger log = LoggerFactory.getLogger(AdmissionHandler.class);
    private static final String API_VERSION = "admission.k8s.io/v1";
    /**
     * The time limit for deciding on a pod. It is shorter than the chart's minimum {@code webhook.timeoutSeconds}, so
     * that the pod's creator gets a reason instead of a timeout.
     */
    private static final Duration DECISION_TIMEOUT = Duration.ofSeconds(4);

    /**
     * The limit on JSON tokens in a request, far above that of any real pod. It protects the heap, because an empty
     * container is three characters of JSON but takes hundreds of bytes once parsed.
     */
    private static final int MAX_JSON_TOKENS = 100_000;

    private final ObjectMapper json = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxTokenCount(MAX_JSON_TOKENS)
                            .build())
                    .build())
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .build();
    private final InjectionSettings settings;
    private final ClusterLookup lookup;
    private final PodInjector injector;
    private final BiConsumer<String, String> decisionCounter;
    private final Duration decisionTimeout;

    public AdmissionHandler(
            InjectionSettings settings, ClusterLookup lookup, BiConsumer<String, String> decisionCounter) {
        this(settings, lookup, decisionCounter, DECISION_TIMEOUT);
    }

    AdmissionHandler(
            InjectionSettings settings,
            ClusterLookup lookup,
            BiConsumer<String, String> decisionCounter,
            Duration decisionTimeout) {
        this.settings = settings;
        this.lookup = lookup;
        this.injector = new PodInjector(settings, lookup);
        this.decisionCounter = decisionCounter;
        this.decisionTimeout = decisionTimeout;
    }

    /** Returns the HTTP response for an AdmissionReview request body. May block on API server lookups. */
    WebhookResponse handle(byte[] body) {
        JsonNode review;
        try {
            // Reject trailing tokens only in this reader, not in the whole mapper, because some of Fabric8's model
            // deserializers leave trailing tokens.
            review = json.reader()
                    .with(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .readTree(body);
        } catch (IOException e) {
            return WebhookResponse.error(
                    400, "the body is not a JSON document, or has more than " + MAX_JSON_TOKENS + " tokens");
        }
        if (!API_VERSION.equals(review.path("apiVersion").asText())
                || !"AdmissionReview".equals(review.path("kind").asText())) {
            return WebhookResponse.error(400, "send an AdmissionReview of " + API_VERSION);
        }
        JsonNode request = review.path("request");
        String uid = request.path("uid").asText();
        if (uid.isEmpty()) {
            return WebhookResponse.error(400, "the AdmissionReview has no request.uid");
        }
        Optional<LockBinding> binding = LockBinding.decide(request, settings, lookup);
        if (binding.isPresent()) {
            return WebhookResponse.ok(respondWithLockBinding(uid, request, binding.get()));
        }
        if (RedisNodeSet.KIND.equals(request.at("/kind/kind").asText())) {
            return WebhookResponse.ok(respondWithStoredTls(uid, request));
        }
        InjectionDecision injectionDecision = isNewPod(request) ? decide(request) : new Skip(Skip.Reason.NOT_A_NEW_POD);
        decisionCounter.accept(injectionDecision.decisionName(), injectionDecision.reasonName());
        return WebhookResponse.ok(
                respondWithPodDecision(uid, injectionDecision, isReinvocation(request.path("object"))));
    }

    private String respondWithLockBinding(String uid, JsonNode request, LockBinding binding) {
        decisionCounter.accept(LockBinding.DECISION_NAME, binding.reasonName());
        log.atInfo()
                .addKeyValue("namespace", request.path("namespace").asText())
                .addKeyValue("lock", request.path("name").asText())
                .addKeyValue("decision", LockBinding.DECISION_NAME)
                .addKeyValue("reason", binding.reasonName())
                .log("lock admission decided");
        var response = baseResponse(uid, true, LockBinding.DECISION_NAME + ' ' + binding.reasonName());
        addPatch(response, binding.patch(request.path("object")));
        return toReviewJson(response);
    }

    /**
     * Puts a node set's stored {@code tls} back. The webhook's match conditions select only updates in which the API
     * server has replaced that value with the default.
     */
    private String respondWithStoredTls(String uid, JsonNode request) {
        decisionCounter.accept("keep", "tls");
        log.atInfo()
                .addKeyValue("namespace", request.path("namespace").asText())
                .addKeyValue("nodeSet", request.path("name").asText())
                .addKeyValue("decision", "keep")
                .addKeyValue("reason", "tls")
                .log("node set admission decided");
        var response = baseResponse(uid, true, "keep tls");
        String stored = request.at("/oldObject/spec/tls").asText();
        addPatch(response, List.of(new PatchOperation("/spec/tls", stored)));
        return toReviewJson(response);
    }

    private static boolean isNewPod(JsonNode request) {
        return request.path("kind").path("group").asText().isEmpty()
                && "Pod".equals(request.path("kind").path("kind").asText())
                && "CREATE".equals(request.path("operation").asText())
                && request.path("subResource").asText().isEmpty();
    }

    /**
     * Whether the API server is calling the webhook again for a pod that already got its sidecar during this same
     * request. In that case the pod has the sidecar, but {@code managedFields} does not list it. The API server fills
     * that field from the creator's request before it calls any webhook, so it lists only a sidecar that the creator
     * sent.
     */
    private static boolean isReinvocation(JsonNode pod) {
        JsonNode managers = pod.at("/metadata/managedFields");
        String sidecar = "/fieldsV1/f:spec/f:initContainers/k:{\"name\":\"" + PodContract.SIDECAR + "\"}";
        return !managers.isEmpty()
                && managers.valueStream()
                        .allMatch(manager -> manager.at(sidecar).isMissingNode())
                && pod.at("/spec/initContainers")
                        .valueStream()
                        .anyMatch(container -> PodContract.SIDECAR.equals(
                                container.path("name").asText()));
    }

    private InjectionDecision decide(JsonNode request) {
        Pod pod;
        try {
            pod = json.treeToValue(request.path("object"), Pod.class);
        } catch (JsonProcessingException e) {
            return denyOnInternalError(request, e);
        }
        if (pod == null || pod.getMetadata() == null || pod.getSpec() == null) {
            return denyOnInternalError(request, new IllegalArgumentException("a pod without metadata or spec"));
        }
        String namespace = request.path("namespace").asText();
        InjectionDecision injectionDecision = decideWithTimeout(request, pod, namespace);
        String name = pod.getMetadata().getName() == null
                ? pod.getMetadata().getGenerateName()
                : pod.getMetadata().getName();
        log.atInfo()
                .addKeyValue("namespace", namespace)
                .addKeyValue("pod", name)
                .addKeyValue("decision", injectionDecision.decisionName())
                .addKeyValue("reason", injectionDecision.reasonName())
                .log("pod admission decided");
        if (injectionDecision instanceof Inject inject
                && !request.path("dryRun").asBoolean()) {
            // Log the warnings too, because most pods are created by controllers, which discard them. A dry run creates
            // no pod.
            inject.warnings()
                    .forEach(warning -> log.atWarn()
                            .addKeyValue("namespace", namespace)
                            .addKeyValue("pod", name)
                            .log(warning));
        }
        return injectionDecision;
    }

    private InjectionDecision decideWithTimeout(JsonNode request, Pod pod, String namespace) {
        FutureTask<InjectionDecision> decision = new FutureTask<>(() -> injector.decide(pod, namespace));
        Thread.ofVirtual().name("admission").start(decision);
        try {
            return decision.get(decisionTimeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            decision.cancel(true);
            return denyOnFailure(
                    request,
                    e,
                    "Holdfast timed out after " + decisionTimeout.toMillis() + " ms, because the API server is slow or"
                            + " the operator gets too little CPU; the pod may be valid, so create it again");
        } catch (ExecutionException e) {
            return denyOnInternalError(request, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return denyOnInternalError(request, e);
        }
    }

    private static InjectionDecision denyOnInternalError(JsonNode request, Throwable cause) {
        return denyOnFailure(
                request,
                cause,
                "Holdfast could not decide about this pod, and its operator's log says why; create the pod again");
    }

    /**
     * Logs a failure and returns a denial. An HTTP error is not used, because the API server may ignore it, and
     * the pod's creator would then not see the reason.
     */
    private static InjectionDecision denyOnFailure(JsonNode request, Throwable cause, String message) {
        log.atError()
                .addKeyValue("namespace", request.path("namespace").asText())
                .addKeyValue("uid", request.path("uid").asText())
                .setCause(cause)
                .log("no decision about a pod");
        return new Deny(Deny.Reason.FAILURE, message);
    }

    private static String respondWithPodDecision(
            String uid, InjectionDecision injectionDecision, boolean isReinvocation) {
        var response = baseResponse(
                uid,
                !(injectionDecision instanceof Deny),
                injectionDecision.decisionName() + ' ' + injectionDecision.reasonName());
        if (isReinvocation) {
            // The API server keeps the audit annotation of the first invocation, and logs a warning if it is
            // overwritten.
            response.remove("auditAnnotations");
        }
        switch (injectionDecision) {
            case Inject inject -> {
                addPatch(response, inject.patch());
                if (!inject.warnings().isEmpty()) {
                    response.put("warnings", inject.warnings());
                }
            }
            case Skip _ -> {}
            case Deny deny -> response.put("status", denialStatus(deny));
        }
        return toReviewJson(response);
    }

    private static Object denialStatus(Deny deny) {
        boolean isInternalError = deny.reason() == Deny.Reason.FAILURE;
        String reason = isInternalError ? "InternalError" : "Forbidden";
        return object(
                "status", "Failure", "message", deny.message(), "reason", reason, "code", isInternalError ? 500 : 403);
    }

    /** Builds the fields that every AdmissionResponse has. */
    private static Map<String, @Nullable Object> baseResponse(String uid, boolean allowed, String decision) {
        return object("uid", uid, "allowed", allowed, "auditAnnotations", object("decision", decision));
    }

    private static void addPatch(Map<String, @Nullable Object> response, List<PatchOperation> additions) {
        response.put("patchType", "JSONPatch");
        // A byte array is serialized as Base64, which the API server expects.
        response.put("patch", Json.serialize(additions).getBytes(StandardCharsets.UTF_8));
    }

    private static String toReviewJson(Object response) {
        return Json.serialize(object("apiVersion", API_VERSION, "kind", "AdmissionReview", "response", response));
    }

    /** Provides the cluster state that admission decisions depend on. */
    public interface ClusterLookup {

        /**
         * Reads an object that a pod needs, such as its lock or node set. May block, which delays the pod's creation.
         */
        <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name);

        /**
         * Reads several objects, and returns those that exist by name. May block.
         *
         * @param labelSelector objects that do not match it may be left out; may be empty
         */
        default <T extends HasMetadata> Map<String, T> findAll(
                Class<T> kind, String namespace, Collection<String> names, String labelSelector) {
            Map<String, T> found = new HashMap<>();
            names.forEach(name -> find(kind, namespace, name).ifPresent(object -> found.put(name, object)));
            return found;
        }

        /**
         * Whether a lock of this name has pods, all of which use the cluster-wide node set. Does not block, and returns
         * false if unknown. A wrong result cannot cause a second holder, because a lock moves to other nodes only after
         * its old pods are gone.
         */
        default boolean hasPodsOnClusterNodeSet(String namespace, String lock) {
            return false;
        }

        /** Whether the cluster runs OpenShift. Does not block. */
        default boolean isOpenShift() {
            return false;
        }

        /** Returns the LimitRanges of a namespace. May block. */
        default List<LimitRange> limitRanges(String namespace) {
            return List.of();
        }

        /** Returns the HTTP proxy variables in a ConfigMap or Secret, or empty if it cannot be read. May block. */
        default Optional<Map<String, String>> proxyVariables(ProxyVariableSource kind, String namespace, String name) {
            return Optional.empty();
        }
    }

    /** The HTTP response to an admission request. */
    record WebhookResponse(int status, String contentType, String body) {

        static WebhookResponse ok(String body) {
            return new WebhookResponse(200, "application/json", body);
        }

        /** Creates an HTTP error response with a plain text message. */
        static WebhookResponse error(int status, String message) {
            return new WebhookResponse(status, "text/plain; charset=utf-8", message + '\n');
        }
    }
}
