package dev.holdfast.operator.webhook;

import dev.holdfast.operator.http.Exchange;
import dev.holdfast.operator.http.HttpPort;
import dev.holdfast.operator.http.HttpPort.Limits;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.PemKeyCertOptions;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTPS endpoint that the API server calls for new pods. It starts to listen when it gets its first certificate.
 * Thread-safe.
 */
public final class WebhookServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(WebhookServer.class);
    private static final String PATH = "/mutate";
    /** The API server's limit for a request. A review contains the object of such a request. */
    private static final int BODY_LIMIT = 3 << 20;

    /** An API server opens a connection for each pod that it creates at the same time. */
    static final Limits LIMITS = new Limits(512, 16L << 20, Duration.ofSeconds(5));

    /** By default Java remembers 20,480 TLS sessions, which any caller can create. */
    private static final int MOST_SESSIONS = 256;

    private static final long PATIENCE_SECONDS = 10;

    private final Vertx vertx;
    private final int port;
    private final Limits limits;
    private final Reviews reviews;
    private volatile @Nullable SSLContext tls;
    private volatile @Nullable String listenFailure;
    private @Nullable HttpServer server;

    /** @param port 0 for any */
    public WebhookServer(Vertx vertx, int port, AdmissionHandler handler) {
        this(vertx, port, handler, LIMITS);
    }

    WebhookServer(Vertx vertx, int port, AdmissionHandler handler, Limits limits) {
        this.vertx = vertx;
        this.port = port;
        this.limits = limits;
        this.reviews = new Reviews(vertx, handler);
    }

    /**
     * Presents this certificate on new connections. Open connections keep the old one. The first call starts the
     * server.
     *
     * @param chain PEM
     * @param key PEM, PKCS #8
     */
    public synchronized void present(String chain, String key) {
        tls = tls(chain, key);
        if (server == null) {
            listen();
        }
    }

    private void listen() {
        try {
            server = await(HttpPort.withTls(vertx, "webhook", limits, this::engine, this::answer)
                    .listen(port));
        } catch (IllegalStateException e) {
            listenFailure = "the webhook cannot listen on port " + port + ": " + e.getCause()
                    + "; set the chart's webhook.port to a free port";
            throw new IllegalStateException(listenFailure, e);
        }
        listenFailure = null;
        log.atInfo().addKeyValue("port", port()).log("webhook listens");
    }

    /** Why the last attempt to listen has failed. On the host's network, another process may have the port. */
    public Optional<String> listenFailure() {
        return Optional.ofNullable(listenFailure);
    }

    /** The port it listens on; 0 before the first certificate. */
    public synchronized int port() {
        return server == null ? 0 : server.actualPort();
    }

    @Override
    public synchronized void close() {
        if (server != null) {
            await(server.close());
        }
    }

    private SSLContext tls(String chain, String key) {
        try {
            KeyManagerFactory keys = new PemKeyCertOptions()
                    .addCertValue(Buffer.buffer(chain))
                    .addKeyValue(Buffer.buffer(key))
                    .getKeyManagerFactory(vertx);
            SSLContext context = SSLContext.getInstance("TLS");
            // It asks for no certificates of callers, so it need not load Java's authorities.
            context.init(keys.getKeyManagers(), new TrustManager[0], null);
            context.getServerSessionContext().setSessionCacheSize(MOST_SESSIONS);
            return context;
        } catch (Exception e) {
            throw new IllegalStateException("the webhook's server failed: " + e.getMessage(), e);
        }
    }

    private SSLEngine engine() {
        SSLEngine engine = Objects.requireNonNull(tls).createSSLEngine();
        engine.setUseClientMode(false);
        engine.setEnabledProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
        return engine;
    }

    private void answer(Exchange exchange) {
        HttpServerRequest request = exchange.request();
        if (!PATH.equals(request.path())) {
            exchange.refuse(404, "there is nothing here; POST to " + PATH);
        } else if (!HttpMethod.POST.equals(request.method())) {
            request.response().putHeader("Allow", "POST");
            exchange.refuse(405, "use POST");
        } else if (!isJson(request)) {
            exchange.refuse(415, "send application/json");
        } else {
            exchange.readBody(BODY_LIMIT, () -> reviews.add(exchange));
        }
    }

    private static boolean isJson(HttpServerRequest request) {
        String type = Objects.requireNonNullElse(request.getHeader("Content-Type"), "");
        return type.split(";", 2)[0].strip().toLowerCase(Locale.ROOT).equals("application/json");
    }

    private static <T> T await(Future<T> future) {
        try {
            return future.toCompletionStage().toCompletableFuture().get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException("the webhook's server failed: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}
