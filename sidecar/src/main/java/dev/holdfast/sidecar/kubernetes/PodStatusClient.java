package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientRequest;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.PoolOptions;
import io.vertx.core.http.RequestOptions;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.ClientSSLOptions;
import io.vertx.core.net.JdkSSLEngineOptions;
import io.vertx.core.net.PemTrustOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A minimal API server client that patches this pod's status. It needs only the verb {@code patch} on
 * {@code pods/status}. The pod's uid is a precondition, so a patch never changes a later pod with the same name.
 */
final class PodStatusClient {

    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The size of the connection pool. Only one connection is in use at a time, but others may hang while connecting or
     * closing.
     */
    private static final int MAX_CONNECTIONS = 3;

    /** How often Vert.x evicts pooled connections that have been idle for a minute. */
    private static final Duration POOL_CLEANUP_INTERVAL = Duration.ofSeconds(10);

    /**
     * The length to which the API server's error message is truncated. The message starts with the pod's name. Even
     * with the longest name, this leaves room for the text that identifies a denial by an admission policy.
     */
    private static final int MAX_ERROR_MESSAGE_CHARS = 600;

    private final Cluster.Pod pod;
    private final Vertx vertx;
    private final Context context;
    private final RequestOptions patchRequestOptions;

    /**
     * Whether the TLS handshake offers only the key exchange group X25519. By default, Java also computes a P-256 key,
     * which few servers use. Computing the first such key takes a fifth of the sidecar's startup CPU time, on the event
     * loop. Only the event loop accesses this field.
     */
    private boolean offersOnlyX25519 = true;

    /** Null before the first request, because creating it would delay the start. Only the event loop accesses it. */
    private @Nullable HttpClient client;

    PodStatusClient(Cluster.Pod pod, Vertx vertx) {
        this.pod = pod;
        this.vertx = vertx;
        this.context = vertx.getOrCreateContext();
        this.patchRequestOptions = new RequestOptions()
                .setMethod(HttpMethod.PATCH)
                .setHost(bracketIfIpv6(pod.apiHost()))
                .setPort(pod.apiPort())
                .setURI("/api/v1/namespaces/" + pod.namespace() + "/pods/" + pod.name()
                        + "/status?fieldManager=holdfast-sidecar")
                .putHeader("Content-Type", "application/strategic-merge-patch+json")
                .putHeader("Accept", "application/json")
                .putHeader("User-Agent", "holdfast-sidecar");
    }

    private HttpClient client() {
        if (client == null) {
            client = vertx.createHttpClient(
                    new HttpClientOptions()
                            .setSsl(true)
                            // Run TLS handshakes off the event loop. They are CPU-intensive, and a new leader starts
                            // one just when its application sends requests.
                            .setSslEngineOptions(new JdkSSLEngineOptions().setUseWorkerThread(true))
                            .setConnectTimeout((int) REQUEST_TIMEOUT.toMillis()),
                    new PoolOptions().setHttp1MaxSize(MAX_CONNECTIONS).setCleanerPeriod((int)
                            POOL_CLEANUP_INTERVAL.toMillis()));
        }
        return client;
    }

    /** Puts an IPv6 address in brackets. The kubelet provides it without them, which Vert.x rejects. */
    private static String bracketIfIpv6(String host) {
        return host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host;
    }

    /**
     * Patches the given conditions and annotations, and leaves all others unchanged. If both are empty, it only reads
     * the pod.
     *
     * @param annotations the values by name; null removes an annotation
     * @return a future that completes within five seconds, and never exceptionally. If the process is exiting, it stays
     *     incomplete. The caller can complete it to abandon the request
     */
    CompletableFuture<PatchResult> patch(JsonArray conditions, JsonObject annotations) {
        JsonObject metadata = new JsonObject().put("uid", pod.uid());
        Buffer body = new JsonObject()
                .put("metadata", annotations.isEmpty() ? metadata : metadata.put("annotations", annotations))
                .put("status", conditions.isEmpty() ? new JsonObject() : new JsonObject().put("conditions", conditions))
                .toBuffer();
        CompletableFuture<PatchResult> result = new CompletableFuture<>();
        try {
            context.runOnContext(_ -> {
                long timer = vertx.setTimer(
                        REQUEST_TIMEOUT.toMillis(),
                        _ -> result.complete(new PatchResult.Failed(
                                PatchResult.NO_HTTP_STATUS,
                                "no answer within " + REQUEST_TIMEOUT.toSeconds() + " s",
                                true)));
                result.thenRun(() -> vertx.cancelTimer(timer));
                openRequest()
                        .recover(this::retryWithAllKeyExchangeGroups)
                        .onSuccess(request -> send(request, body, result))
                        .onFailure(failure -> result.complete(
                                new PatchResult.Failed(PatchResult.NO_HTTP_STATUS, describe(failure), false)));
            });
        } catch (RejectedExecutionException _) {
            // The event loop has shut down, because the process is exiting. The future stays incomplete, so no further
            // request follows.
        }
        return result;
    }

    /**
     * Opens an authenticated request. The mounted token and CA are read each time, because the token rotates about
     * every hour, and the CA may change too.
     */
    private Future<HttpClientRequest> openRequest() {
        return Future.join(readFile(pod.tokenFile()), readFile(pod.caFile())).compose(files -> {
            Buffer token = files.resultAt(0);
            Buffer authority = files.resultAt(1);
            ClientSSLOptions tls = new ClientSSLOptions()
                    .setHostnameVerificationAlgorithm("HTTPS")
                    .setTrustOptions(new PemTrustOptions().addCertValue(authority));
            if (offersOnlyX25519) {
                tls.addKeyExchangeGroup("x25519");
            }
            return client().request(new RequestOptions(patchRequestOptions)
                    .setSslOptions(tls)
                    .putHeader("Authorization", "Bearer " + token.toString().strip()));
        });
    }

    /**
     * Retries a failed TLS handshake with all key exchange groups, because an API server in FIPS mode rejects X25519. A
     * handshake timeout is not retried this way. It does not show that X25519 was rejected, and the additional P-256
     * key is expensive to compute.
     */
    private Future<HttpClientRequest> retryWithAllKeyExchangeGroups(Throwable failure) {
        if (!offersOnlyX25519 || !(failure instanceof SSLException) || isTimeout(failure)) {
            return Future.failedFuture(failure);
        }
        offersOnlyX25519 = false;
        return openRequest();
    }

    private static boolean isTimeout(@Nullable Throwable failure) {
        return failure != null && (failure instanceof SslHandshakeTimeoutException || isTimeout(failure.getCause()));
    }

    private Future<Buffer> readFile(Path file) {
        return vertx.fileSystem().readFile(file.toString());
    }

    private static void send(HttpClientRequest request, Buffer body, CompletableFuture<PatchResult> result) {
        // The result already reports the failure. Without this handler, Vert.x would log it too.
        request.exceptionHandler(_ -> {});
        if (result.isDone()) {
            request.reset();
            return;
        }
        Future<PatchResult> received = request.send(body)
                .compose(response -> response.body()
                        .map(text -> parseResponse(
                                response.statusCode(), Optional.ofNullable(response.getHeader("Date")), text)));
        received.onSuccess(result::complete)
                .onFailure(failure ->
                        result.complete(new PatchResult.Failed(PatchResult.NO_HTTP_STATUS, describe(failure), true)));
        result.thenRun(() -> {
            if (!received.isComplete()) {
                request.reset();
            }
        });
    }

    /** Describes a failure together with its cause, because the outermost message of a TLS failure is uninformative. */
    private static String describe(Throwable failure) {
        String message = failure.getMessage() == null ? failure.getClass().getSimpleName() : failure.getMessage();
        Throwable cause = failure.getCause();
        return cause == null ? message : message + ": " + cause.getMessage();
    }

    /** Converts the API server's response to a patch result. {@code date} is the response's {@code Date} header. */
    static PatchResult parseResponse(int status, Optional<String> date, Buffer body) {
        JsonObject json = parseJsonOrEmpty(body);
        if (status == 200) {
            return new PatchResult.Patched(ApplicationState.of(json, date), PodView.of(json, date));
        }
        String message = json.getString("message", "");
        String reason = message.substring(0, Math.min(message.length(), MAX_ERROR_MESSAGE_CHARS));
        boolean isGone = switch (status) {
            // A proxy in front of the API server may also return 404, but only the API server sets the reason NotFound.
            case 404 -> "NotFound".equals(json.getString("reason"));
            // Only a uid mismatch means that the pod is gone. Other conflicts and rejections, such as those of
            // admission policies, are temporary.
            case 409 -> message.contains("Precondition failed: UID");
            case 422 -> message.contains("metadata.uid");
            default -> false;
        };
        return isGone ? new PatchResult.PodGone(status, reason) : new PatchResult.Failed(status, reason, false);
    }

    private static JsonObject parseJsonOrEmpty(Buffer body) {
        try {
            return body.length() == 0 ? new JsonObject() : body.toJsonObject();
        } catch (DecodeException | ClassCastException _) {
            return new JsonObject();
        }
    }

    /** The result of one request to patch the pod's status. */
    sealed interface PatchResult {

        /** The placeholder for the HTTP status of a request that got no response. */
        int NO_HTTP_STATUS = 0;

        /** The API server has applied the patch. */
        record Patched(ApplicationState application, PodView pod) implements PatchResult {}

        /**
         * The API server rejected the patch, or did not respond.
         *
         * @param mayHaveBeenApplied whether the API server may have applied the patch, or may still apply it
         */
        record Failed(int status, String reason, boolean mayHaveBeenApplied) implements PatchResult {}

        /**
         * The sidecar stopped waiting for the response. The API server may have applied the patch, or may still apply
         * it.
         */
        record Abandoned() implements PatchResult {}

        /** The pod no longer exists, although another pod may now have its name. */
        record PodGone(int status, String reason) implements PatchResult {}
    }
}
