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
 * Patches this pod's status in the API server, and uses only the verb {@code patch} on {@code pods/status}. The pod's
 * uid is a precondition, so a patch never changes a later pod with the same name.
 */
final class PodStatus {

    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** Only one is in use at a time. Others may hang while they connect or close. */
    private static final int CONNECTIONS = 3;

    /** How often Vert.x closes connections that were idle for a minute. */
    private static final Duration CLOSE_UNUSED = Duration.ofSeconds(10);

    /** So long that a policy's denial is in it, after the longest name of a pod. */
    private static final int LONGEST_REASON = 600;

    private final Cluster.Pod pod;
    private final Vertx vertx;
    private final Context context;
    private final HttpClient client;
    private final RequestOptions options;

    /**
     * Otherwise Java also computes a key for P-256, which few servers use. The first one takes a fifth of the CPU time of the
     * whole start, on the event loop. Only the event loop uses this field.
     */
    private boolean offersOnlyX25519 = true;

    PodStatus(Cluster.Pod pod, Vertx vertx) {
        this.pod = pod;
        this.vertx = vertx;
        this.context = vertx.getOrCreateContext();
        this.client = vertx.createHttpClient(
                new HttpClientOptions()
                        .setSsl(true)
                        // A handshake takes much CPU, and a new leader begins one just when its application asks.
                        .setSslEngineOptions(new JdkSSLEngineOptions().setUseWorkerThread(true))
                        .setConnectTimeout((int) TIMEOUT.toMillis()),
                new PoolOptions().setHttp1MaxSize(CONNECTIONS).setCleanerPeriod((int) CLOSE_UNUSED.toMillis()));
        this.options = new RequestOptions()
                .setMethod(HttpMethod.PATCH)
                .setHost(inAuthority(pod.apiHost()))
                .setPort(pod.apiPort())
                .setURI("/api/v1/namespaces/" + pod.namespace() + "/pods/" + pod.name()
                        + "/status?fieldManager=holdfast-sidecar")
                .putHeader("Content-Type", "application/strategic-merge-patch+json")
                .putHeader("Accept", "application/json")
                .putHeader("User-Agent", "holdfast-sidecar");
    }

    /** The kubelet names an IPv6 address without brackets, and Vert.x refuses that. */
    private static String inAuthority(String host) {
        return host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host;
    }

    /**
     * Patches these conditions and annotations, and no others. If there are none, it only reads the pod.
     *
     * @param annotations the values by name; null removes an annotation
     * @return completes within five seconds, never exceptionally, but not at all if this process ends. Complete it
     *     earlier to abandon the request
     */
    CompletableFuture<Answer> patch(JsonArray conditions, JsonObject annotations) {
        JsonObject metadata = new JsonObject().put("uid", pod.uid());
        Buffer body = new JsonObject()
                .put("metadata", annotations.isEmpty() ? metadata : metadata.put("annotations", annotations))
                .put("status", conditions.isEmpty() ? new JsonObject() : new JsonObject().put("conditions", conditions))
                .toBuffer();
        CompletableFuture<Answer> answer = new CompletableFuture<>();
        try {
            context.runOnContext(_ -> {
                long timer = vertx.setTimer(
                        TIMEOUT.toMillis(),
                        _ -> answer.complete(new Answer.Failed(
                                Answer.NONE, "no answer within " + TIMEOUT.toSeconds() + " s", true)));
                answer.thenRun(() -> vertx.cancelTimer(timer));
                open().recover(this::openWithAllGroups)
                        .onSuccess(request -> send(request, body, answer))
                        .onFailure(
                                failure -> answer.complete(new Answer.Failed(Answer.NONE, describe(failure), false)));
            });
        } catch (RejectedExecutionException _) {
            // The event loop has ended, because this process ends. Without an answer no other request follows.
        }
        return answer;
    }

    /**
     * Reads the mounted token and CA for each request. The token changes about every hour, and the CA may change too.
     */
    private Future<HttpClientRequest> open() {
        return Future.join(read(pod.token()), read(pod.authority())).compose(files -> {
            Buffer token = files.resultAt(0);
            Buffer authority = files.resultAt(1);
            ClientSSLOptions tls = new ClientSSLOptions()
                    .setHostnameVerificationAlgorithm("HTTPS")
                    .setTrustOptions(new PemTrustOptions().addCertValue(authority));
            if (offersOnlyX25519) {
                tls.addKeyExchangeGroup("x25519");
            }
            return client.request(new RequestOptions(options)
                    .setSslOptions(tls)
                    .putHeader("Authorization", "Bearer " + token.toString().strip()));
        });
    }

    /** An API server in FIPS mode refuses X25519. One that is only slow must not cost a busy sidecar the other key. */
    private Future<HttpClientRequest> openWithAllGroups(Throwable failure) {
        if (!offersOnlyX25519 || !(failure instanceof SSLException) || isTimeout(failure)) {
            return Future.failedFuture(failure);
        }
        offersOnlyX25519 = false;
        return open();
    }

    private static boolean isTimeout(@Nullable Throwable failure) {
        return failure != null && (failure instanceof SslHandshakeTimeoutException || isTimeout(failure.getCause()));
    }

    private Future<Buffer> read(Path file) {
        return vertx.fileSystem().readFile(file.toString());
    }

    private static void send(HttpClientRequest request, Buffer body, CompletableFuture<Answer> answer) {
        // The answer reports the failure. Without a handler Vert.x would log it as well.
        request.exceptionHandler(_ -> {});
        if (answer.isDone()) {
            request.reset();
            return;
        }
        Future<Answer> received = request.send(body)
                .compose(response -> response.body()
                        .map(text ->
                                answer(response.statusCode(), Optional.ofNullable(response.getHeader("Date")), text)));
        received.onSuccess(answer::complete)
                .onFailure(failure -> answer.complete(new Answer.Failed(Answer.NONE, describe(failure), true)));
        answer.thenRun(() -> {
            if (!received.isComplete()) {
                request.reset();
            }
        });
    }

    /** Includes the cause, because the outermost message of a TLS failure explains nothing. */
    private static String describe(Throwable failure) {
        String message = failure.getMessage() == null ? failure.getClass().getSimpleName() : failure.getMessage();
        Throwable cause = failure.getCause();
        return cause == null ? message : message + ": " + cause.getMessage();
    }

    /** Reads an answer. {@code date} is its {@code Date} header. */
    static Answer answer(int status, Optional<String> date, Buffer body) {
        JsonObject json = json(body);
        if (status == 200) {
            return new Answer.Patched(Application.of(json, date), PodView.of(json, date));
        }
        String message = json.getString("message", "");
        String reason = message.substring(0, Math.min(message.length(), LONGEST_REASON));
        boolean isGone = switch (status) {
            // A proxy in front of the API server may also answer 404, but without this reason.
            case 404 -> "NotFound".equals(json.getString("reason"));
            // Other conflicts and rejections are temporary, for example those of admission policies.
            case 409 -> message.contains("Precondition failed: UID");
            case 422 -> message.contains("metadata.uid");
            default -> false;
        };
        return isGone ? new Answer.PodGone(status, reason) : new Answer.Failed(status, reason, false);
    }

    private static JsonObject json(Buffer body) {
        try {
            return body.length() == 0 ? new JsonObject() : body.toJsonObject();
        } catch (DecodeException | ClassCastException _) {
            return new JsonObject();
        }
    }

    /** How a request ended. */
    sealed interface Answer {

        /** The status of a request that got no answer. */
        int NONE = 0;

        /** The API server has applied the patch. */
        record Patched(Application application, PodView pod) implements Answer {}

        /**
         * The API server rejected the patch, or did not answer.
         *
         * @param mayHaveChanged whether the API server may have applied the patch, or may still apply it
         */
        record Failed(int status, String reason, boolean mayHaveChanged) implements Answer {}

        /**
         * This process stopped waiting for the answer. The API server may have applied the patch, or may still apply
         * it.
         */
        record Abandoned() implements Answer {}

        /** The pod does not exist any more. Another pod may have its name. */
        record PodGone(int status, String reason) implements Answer {}
    }
}
