package dev.holdfast.operator.webhook;

import dev.holdfast.operator.http.Exchange;
import dev.holdfast.operator.http.LimitedHttpServer;
import dev.holdfast.operator.http.LimitedHttpServer.Limits;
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
 * The HTTPS server of the mutating admission webhook. It starts listening when it gets its first certificate.
 * Thread-safe.
 */
public final class WebhookServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(WebhookServer.class);
    private static final String PATH = "/mutate";
    /**
     * The maximum request body size. It matches the API server's own limit, because a review contains the object of an
     * API request.
     */
    private static final int MAX_BODY_BYTES = 3 << 20;

    /**
     * The limits on connections, buffered bytes and the duration of each phase of a request. An API server opens one
     * connection for each pod that it creates concurrently.
     */
    static final Limits DEFAULT_LIMITS = new Limits(512, 16L << 20, Duration.ofSeconds(5));

    /** The size of the TLS session cache. Java's default is 20,480 sessions, which any client could fill. */
    private static final int MAX_TLS_SESSIONS = 256;

    private static final long START_STOP_TIMEOUT_SECONDS = 10;

    private final Vertx vertx;
    private final int port;
    private final Limits limits;
    private final ReviewScheduler reviewScheduler;
    private volatile @Nullable SSLContext sslContext;
    private volatile @Nullable String listenFailure;
    private @Nullable HttpServer server;

    /**
     * Creates a server that does not listen yet.
     *
     * @param port the port to listen on, or 0 for any free port
     */
    public WebhookServer(Vertx vertx, int port, AdmissionHandler handler) {
        this(vertx, port, handler, DEFAULT_LIMITS);
    }

    WebhookServer(Vertx vertx, int port, AdmissionHandler handler, Limits limits) {
        this.vertx = vertx;
        this.port = port;
        this.limits = limits;
        this.reviewScheduler = new ReviewScheduler(vertx, handler);
    }

    /**
     * Sets the certificate for new connections. Open connections keep the old one. The first call starts the server.
     *
     * @param chain the certificate chain in PEM format
     * @param key the PKCS #8 private key in PEM format
     */
    public synchronized void setCertificate(String chain, String key) {
        sslContext = createSslContext(chain, key);
        if (server == null) {
            listen();
        }
    }

    private void listen() {
        try {
            server = await(LimitedHttpServer.withTls(vertx, "webhook", limits, this::newSslEngine, this::handleRequest)
                    .listen(port));
        } catch (IllegalStateException e) {
            listenFailure = "the webhook cannot listen on port " + port + ": " + e.getCause()
                    + "; set the chart's webhook.port to a free port";
            throw new IllegalStateException(listenFailure, e);
        }
        listenFailure = null;
        log.atInfo().addKeyValue("port", port()).log("webhook listens");
    }

    /**
     * Returns why the last attempt to listen failed, if it did. On the host network, another process may be using the
     * port.
     */
    public Optional<String> listenFailure() {
        return Optional.ofNullable(listenFailure);
    }

    /** Returns the port that the server listens on, or 0 before it has a certificate. */
    public synchronized int port() {
        return server == null ? 0 : server.actualPort();
    }

    @Override
    public synchronized void close() {
        if (server != null) {
            await(server.close());
        }
    }

    private SSLContext createSslContext(String chain, String key) {
        try {
            KeyManagerFactory keys = new PemKeyCertOptions()
                    .addCertValue(Buffer.buffer(chain))
                    .addKeyValue(Buffer.buffer(key))
                    .getKeyManagerFactory(vertx);
            SSLContext context = SSLContext.getInstance("TLS");
            // Client certificates are not requested, so there is no need to load Java's trust store.
            context.init(keys.getKeyManagers(), new TrustManager[0], null);
            context.getServerSessionContext().setSessionCacheSize(MAX_TLS_SESSIONS);
            return context;
        } catch (Exception e) {
            throw new IllegalStateException("the webhook's server failed: " + e.getMessage(), e);
        }
    }

    private SSLEngine newSslEngine() {
        SSLEngine engine = Objects.requireNonNull(sslContext).createSSLEngine();
        engine.setUseClientMode(false);
        engine.setEnabledProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
        return engine;
    }

    private void handleRequest(Exchange exchange) {
        HttpServerRequest request = exchange.request();
        if (!PATH.equals(request.path())) {
            exchange.reject(404, "there is nothing here; POST to " + PATH);
        } else if (!HttpMethod.POST.equals(request.method())) {
            request.response().putHeader("Allow", "POST");
            exchange.reject(405, "use POST");
        } else if (!isJson(request)) {
            exchange.reject(415, "send application/json");
        } else {
            exchange.readBody(MAX_BODY_BYTES, () -> reviewScheduler.submit(exchange));
        }
    }

    private static boolean isJson(HttpServerRequest request) {
        String type = Objects.requireNonNullElse(request.getHeader("Content-Type"), "");
        return type.split(";", 2)[0].strip().toLowerCase(Locale.ROOT).equals("application/json");
    }

    private static <T> T await(Future<T> future) {
        try {
            return future.toCompletionStage().toCompletableFuture().get(START_STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException("the webhook's server failed: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}
