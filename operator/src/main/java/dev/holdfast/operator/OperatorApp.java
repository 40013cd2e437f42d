package dev.holdfast.operator;

import dev.holdfast.operator.certificates.MountedCertificate;
import dev.holdfast.operator.certificates.ServingCertificate;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import dev.holdfast.operator.certificates.WebhookCertificate;
import dev.holdfast.operator.http.HttpPort;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.webhook.AdmissionHandler;
import dev.holdfast.operator.webhook.ApiLookup;
import dev.holdfast.operator.webhook.InjectionSettings.AutoCpu;
import dev.holdfast.operator.webhook.WebhookServer;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wires together and runs all components of one operator replica. Every replica serves the webhook and fills the
 * informer caches. Only the leader reconciles.
 */
final class OperatorApp implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(OperatorApp.class);

    private static final int PATIENCE_SECONDS = 10;

    private final OperatorConfig config;
    private final KubernetesClient client;
    private final NodeClient nodes;
    private final Installation installation;
    private final OperatorMetrics metrics = new OperatorMetrics();
    private final Vertx vertx = Vertx.vertx(new VertxOptions()
            .setEventLoopPoolSize(1)
            .setWorkerPoolSize(1)
            .setInternalBlockingPoolSize(1)
            // Disable Vert.x's file cache, which may need a writable directory. The container has none.
            .setFileSystemOptions(
                    new FileSystemOptions().setClassPathResolvingEnabled(false).setFileCachingEnabled(false)));
    private final WebhookServer webhook;
    private final ServingCertificate certificate;
    private final LeaderElection leadership;
    private final HttpServer health;
    private volatile boolean leaving;
    /** The reconcile loops of the latest campaign. Null before the first campaign. */
    private volatile @Nullable Reconciliation newestLoops;

    /** @param nodes connects to the Redis nodes */
    OperatorApp(OperatorConfig config, KubernetesClient client, NodeClient nodes) {
        this.config = config;
        this.client = client;
        this.nodes = nodes;
        this.installation = new Installation(client, config.namespace());
        this.webhook = new WebhookServer(
                vertx,
                config.webhookPort(),
                new AdmissionHandler(
                        config.injection(),
                        new ApiLookup(client, this::hasPodsOnClusterRedis, installation::isUpgraded, this::isOpenShift),
                        metrics::countAdmission));
        this.certificate = certificate(served -> webhook.present(served.chain(), served.key()));
        this.leadership =
                new LeaderElection(client, config.namespace(), config.pod() + '_' + UUID.randomUUID(), this::loops);
        metrics.showClockRecoveries(nodes);
        metrics.showLeading(leadership::isLeading);
        metrics.showLoops(() -> newestLoops, leadership::isLeading);
        this.health = HttpPort.forProbes(vertx, this::serveProbesAndMetrics);
    }

    private boolean hasPodsOnClusterRedis(String namespace, String lock) {
        Reconciliation loops = newestLoops;
        return loops != null && loops.hasPodsOnClusterRedis(namespace, lock);
    }

    /** Whether the cluster runs OpenShift. False until the first loops exist, but the webhook gets no requests then. */
    private boolean isOpenShift() {
        Reconciliation loops = newestLoops;
        return loops != null && loops.setReconciler.isOpenShift();
    }

    private ServingCertificate certificate(Consumer<ChainAndKey> server) {
        // The chart gives the Service and the MutatingWebhookConfiguration these names.
        WebhookCertificate.Place place =
                new WebhookCertificate.Place(config.namespace(), "holdfast-webhook", "holdfast");
        return config.webhookCertificate().isEmpty()
                ? new WebhookCertificate(client, place, Clock.systemUTC(), server)
                : new MountedCertificate(Path.of(config.webhookCertificate()), place.name(), Clock.systemUTC(), server);
    }

    private Reconciliation loops(KubernetesClient impatient) {
        if (installation.load()
                && installation.isUpgraded()
                && config.injection().autoCpu() == AutoCpu.UNLESS_UPGRADED) {
            log.info(
                    "sidecars keep a CPU request of 10m, because Holdfast was upgraded, and can starve on a full Kubernetes node;"
                            + " set the chart's sidecar.resources.requests.cpu to auto, so that the request depends on the pod");
        }
        Reconciliation loops = new Reconciliation(
                OperatorClient.builder()
                        .withConfig(impatient.getConfiguration())
                        .withKubernetesSerialization(impatient.getKubernetesSerialization()),
                nodes,
                config.injection().namespaces(),
                new NodeSetSettings(
                        config.namespace(),
                        config.secretPropagationTimeout(),
                        config.clusterNodeSet(),
                        config.clusterName(),
                        config.trustsWallClocks().orElse(!installation.isUpgraded()),
                        config.injection().sidecarImage(),
                        config.hostNetworkCidrs()),
                config.ownNodeSet(),
                metrics.forNewLoops());
        newestLoops = loops;
        return loops;
    }

    /**
     * Returns the reasons why this replica is not ready to serve the webhook. Not being the leader is not one of them.
     */
    List<String> obstacles() {
        List<String> obstacles = new ArrayList<>();
        if (leaving) {
            obstacles.add("this replica is shutting down");
        }
        webhook.listenFailure().or(certificate::obstacle).ifPresent(obstacles::add);
        leadership.refusal().ifPresent(obstacles::add);
        // Failing readiness until the caches were filled once reveals a broken installation. After that, a replica
        // stays ready even without loops, because the webhook does not need them.
        if (!leadership.hasReadLocks()) {
            obstacles.add("the operator has not read the locks yet");
        }
        return obstacles;
    }

    /**
     * Serves the kubelet's probes and the Prometheus metrics. These endpoints are read-only and listen on all
     * addresses.
     */
    private void serveProbesAndMetrics(HttpServerRequest request) {
        HttpServerResponse response = request.response();
        if (!HttpMethod.GET.equals(request.method())) {
            response.setStatusCode(405).putHeader("Allow", "GET").end();
            return;
        }
        switch (String.valueOf(request.path())) {
            // Liveness checks nothing else, so that an outage of a dependency does not restart the operator.
            case "/livez", "/livez/" -> response.end("ok\n");
            case "/readyz", "/readyz/" -> {
                List<String> obstacles = obstacles();
                response.setStatusCode(obstacles.isEmpty() ? 200 : 503)
                        .end(obstacles.isEmpty() ? "ok\n" : "not ready: " + String.join("; ", obstacles) + '\n');
            }
            case "/metrics", "/metrics/" ->
                response.putHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
                        .end(metrics.scrape());
            default -> response.setStatusCode(404).end("there is nothing here; use /livez, /readyz or /metrics\n");
        }
    }

    /**
     * Starts the server for probes, then starts the webhook and the leader election in the background.
     *
     * @throws IllegalArgumentException if another process listens on the port for probes; the message says what to do
     */
    void start() throws InterruptedException {
        try {
            health.listen(config.healthPort(), "0.0.0.0")
                    .toCompletionStage()
                    .toCompletableFuture()
                    .get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalArgumentException(
                    "cannot listen on port " + config.healthPort() + ": " + e
                            + "; set the chart's operator.healthPort (HOLDFAST_HEALTH_PORT) to a free port",
                    e);
        }
        certificate.start();
        leadership.start();
    }

    int healthPort() {
        return health.actualPort();
    }

    /** Returns the port on which the webhook listens, or 0 until it has a certificate. */
    int webhookPort() {
        return webhook.port();
    }

    boolean isLeading() {
        return leadership.isLeading();
    }

    boolean awaitsQuorum() {
        return leadership.awaitsQuorum();
    }

    /** Begins the shutdown by failing the readiness probe. Everything else keeps running. */
    void leave() {
        leaving = true;
    }

    @Override
    public void close() {
        leave();
        leadership.close();
        certificate.close();
        webhook.close();
        vertx.close();
    }
}
