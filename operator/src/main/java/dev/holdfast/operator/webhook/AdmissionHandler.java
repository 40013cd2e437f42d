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
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.trimming.ProxyView;
import dev.holdfast.operator.webhook.Injection.Addition;
import dev.holdfast.operator.webhook.Injection.Deny;
import dev.holdfast.operator.webhook.Injection.Inject;
import dev.holdfast.operator.webhook.Injection.Skip;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.LimitRange;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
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

/** Reads an admission review, decides, and writes the answer. Thread-safe. */
public final class AdmissionHandler {
    private static final Logger log = LoggerFactory.getLogger(AdmissionHandler.class);
    private static final String API_VERSION = "admission.k8s.io/v1";
    /** Shorter than the chart's least {@code webhook.timeoutSeconds}, so that the pod's creator gets a reason. */
    private static final Duration PATIENCE = Duration.ofSeconds(4);

    /**
     * No pod has nearly as many. An empty container is three characters of JSON but takes hundreds of bytes of memory.
     */
    private static final int MOST_TOKENS = 100_000;

    private final ObjectMapper json = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxTokenCount(MOST_TOKENS)
                            .build())
                    .build())
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .build();
    private final InjectionSettings settings;
    private final Lookup lookup;
    private final PodInjector injector;
    private final BiConsumer<String, String> count;
    private final Duration patience;

    public AdmissionHandler(InjectionSettings settings, Lookup lookup, BiConsumer<String, String> count) {
        this(settings, lookup, count, PATIENCE);
    }

    AdmissionHandler(InjectionSettings settings, Lookup lookup, BiConsumer<String, String> count, Duration patience) {
        this.settings = settings;
        this.lookup = lookup;
        this.injector = new PodInjector(settings, lookup);
        this.count = count;
        this.patience = patience;
    }

    /** May block while it looks up locks. */
    Answer handle(byte[] body) {
        JsonNode review;
        try {
            // Only for this call, because some deserializers of Fabric8's model leave tokens behind.
            review = json.reader()
                    .with(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .readTree(body);
        } catch (IOException e) {
            return Answer.refusal(400, "the body is not a JSON document, or has more than " + MOST_TOKENS + " tokens");
        }
        if (!API_VERSION.equals(review.path("apiVersion").asText())
                || !"AdmissionReview".equals(review.path("kind").asText())) {
            return Answer.refusal(400, "send an AdmissionReview of " + API_VERSION);
        }
        JsonNode request = review.path("request");
        String uid = request.path("uid").asText();
        if (uid.isEmpty()) {
            return Answer.refusal(400, "the AdmissionReview has no request.uid");
        }
        Optional<LockBinding> binding = LockBinding.decide(request, settings, lookup);
        if (binding.isPresent()) {
            return Answer.review(bind(uid, request, binding.get()));
        }
        Injection injection = isNewPod(request) ? decide(request) : new Skip(Skip.Reason.NOT_A_NEW_POD);
        count.accept(injection.decision(), injection.reasonName());
        return Answer.review(write(uid, injection, isSecondReview(request.path("object"))));
    }

    private String bind(String uid, JsonNode request, LockBinding binding) {
        count.accept(LockBinding.DECISION, binding.reasonName());
        log.atInfo()
                .addKeyValue("namespace", request.path("namespace").asText())
                .addKeyValue("lock", request.path("name").asText())
                .addKeyValue("decision", LockBinding.DECISION)
                .addKeyValue("reason", binding.reasonName())
                .log("lock admission decided");
        var response = response(uid, true, LockBinding.DECISION + ' ' + binding.reasonName());
        addPatch(response, binding.patch(request.path("object")));
        return review(response);
    }

    private static boolean isNewPod(JsonNode request) {
        return request.path("kind").path("group").asText().isEmpty()
                && "Pod".equals(request.path("kind").path("kind").asText())
                && "CREATE".equals(request.path("operation").asText())
                && request.path("subResource").asText().isEmpty();
    }

    /**
     * Whether the sidecar was added during this request. The API server has listed the fields that the pod's creator sent
     * before it calls any webhook.
     */
    private static boolean isSecondReview(JsonNode pod) {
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

    private Injection decide(JsonNode request) {
        Pod pod;
        try {
            pod = json.treeToValue(request.path("object"), Pod.class);
        } catch (JsonProcessingException e) {
            return failure(request, e);
        }
        if (pod == null || pod.getMetadata() == null || pod.getSpec() == null) {
            return failure(request, new IllegalArgumentException("a pod without metadata or spec"));
        }
        String namespace = request.path("namespace").asText();
        Injection injection = decideInTime(request, pod, namespace);
        String name = pod.getMetadata().getName() == null
                ? pod.getMetadata().getGenerateName()
                : pod.getMetadata().getName();
        log.atInfo()
                .addKeyValue("namespace", namespace)
                .addKeyValue("pod", name)
                .addKeyValue("decision", injection.decision())
                .addKeyValue("reason", injection.reasonName())
                .log("pod admission decided");
        if (injection instanceof Inject inject && !request.path("dryRun").asBoolean()) {
            // Most pods are created by controllers, which show a warning to nobody. A dry run creates no pod.
            inject.warnings()
                    .forEach(warning -> log.atWarn()
                            .addKeyValue("namespace", namespace)
                            .addKeyValue("pod", name)
                            .log(warning));
        }
        return injection;
    }

    private Injection decideInTime(JsonNode request, Pod pod, String namespace) {
        FutureTask<Injection> decision = new FutureTask<>(() -> injector.decide(pod, namespace));
        Thread.ofVirtual().name("admission").start(decision);
        try {
            return decision.get(patience.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            decision.cancel(true);
            return failure(request, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return failure(request, e);
        }
    }

    /**
     * Denies the pod instead of returning an error status. The API server may ignore errors, and then the pod's creator
     * would not see the reason.
     */
    private static Injection failure(JsonNode request, Throwable cause) {
        log.atError()
                .addKeyValue("namespace", request.path("namespace").asText())
                .addKeyValue("uid", request.path("uid").asText())
                .setCause(cause)
                .log("no decision about a pod");
        return new Deny(
                Deny.Reason.FAILURE,
                "Holdfast could not decide about this pod, and its operator's log says why; create the pod again");
    }

    private static String write(String uid, Injection injection, boolean isSecondReview) {
        var response = response(uid, !(injection instanceof Deny), injection.decision() + ' ' + injection.reasonName());
        if (isSecondReview) {
            // The API server keeps the first review's annotation, and logs a warning about any other.
            response.remove("auditAnnotations");
        }
        switch (injection) {
            case Inject inject -> {
                addPatch(response, inject.patch());
                if (!inject.warnings().isEmpty()) {
                    response.put("warnings", inject.warnings());
                }
            }
            case Skip _ -> {}
            case Deny deny -> response.put("status", status(deny));
        }
        return review(response);
    }

    private static Object status(Deny deny) {
        boolean ours = deny.reason() == Deny.Reason.FAILURE;
        String reason = ours ? "InternalError" : "Forbidden";
        return object("status", "Failure", "message", deny.message(), "reason", reason, "code", ours ? 500 : 403);
    }

    /** What every response has. */
    private static Map<String, @Nullable Object> response(String uid, boolean allowed, String decision) {
        return object("uid", uid, "allowed", allowed, "auditAnnotations", object("decision", decision));
    }

    private static void addPatch(Map<String, @Nullable Object> response, List<Addition> additions) {
        response.put("patchType", "JSONPatch");
        // Bytes become Base64, which the API server expects.
        response.put("patch", Json.text(additions).getBytes(StandardCharsets.UTF_8));
    }

    private static String review(Object response) {
        return Json.text(object("apiVersion", API_VERSION, "kind", "AdmissionReview", "response", response));
    }

    /** What the webhook needs to know about the cluster. */
    public interface Lookup {

        /** Finds the lock or the node set that a pod needs. May block. The creation of the pod waits for it. */
        <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name);

        /**
         * Whether a lock of this name has pods, and all of them use the cluster's Redis. Does not block, and is false if
         * it is unknown. A wrong answer gives no second holder, because a lock moves only when its pods are gone.
         */
        default boolean hasPodsOnClusterRedis(String namespace, String lock) {
            return false;
        }

        /** Whether Holdfast was first installed in a version that had other defaults. Does not block. */
        default boolean isUpgraded() {
            return false;
        }

        /** Does not block. */
        default boolean isOpenShift() {
            return false;
        }

        /** The LimitRanges of a namespace. May block. */
        default List<LimitRange> limitRanges(String namespace) {
            return List.of();
        }

        /** The variables for proxies in a ConfigMap or Secret. Empty if it cannot be read. May block. */
        default Optional<Map<String, String>> proxyVariables(ProxyView kind, String namespace, String name) {
            return Optional.empty();
        }
    }

    /** The HTTP response. */
    record Answer(int status, String contentType, String body) {

        static Answer review(String body) {
            return new Answer(200, "application/json", body);
        }

        /** An error status with a message in plain text. */
        static Answer refusal(int status, String message) {
            return new Answer(status, "text/plain; charset=utf-8", message + '\n');
        }
    }
}
