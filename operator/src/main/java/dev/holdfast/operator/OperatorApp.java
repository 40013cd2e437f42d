package dev.holdfast.operator;

import dev.holdfast.operator.certificates.MountedCertificate;
import dev.holdfast.operator.certificates.SelfManagedCertificate;
import dev.holdfast.operator.certificates.ServingCertificate;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import dev.holdfast.operator.http.LimitedHttpServer;
import dev.holdfast.operator.leader.LeaderElection;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.webhook.AdmissionHandler;
import dev.holdfast.operator.webhook.ApiServerLookup;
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
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Wires together and runs all components of one operator replica. Every replica serves the webhook and fills the
 * informer caches. Only the leader reconciles.
 */
final class OperatorApp implements AutoCloseable {

    private static final int LISTEN_TIMEOUT_SECONDS = 10;

    private final OperatorConfig config;
    private final KubernetesClient client;
    private final NodeClient redisClient;
    private final InstallationRecord installationRecord;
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
    private final LeaderElection leaderElection;
    private final HttpServer healthServer;
    private volatile boolean shuttingDown;
    /** The current reconcile loops, which are recreated for each leader election. Null before the first election. */
    private volatile @Nullable ReconcileLoops currentReconcileLoops;

    /** @param redisClient connects to the Redis nodes */
    OperatorApp(OperatorConfig config, KubernetesClient client, NodeClient redisClient) {
        this.config = config;
        this.client = client;
        this.redisClient = redisClient;
        this.installationRecord = new InstallationRecord(client, config.namespace());
        this.webhook = new WebhookServer(
                vertx,
                config.webhookPort(),
                new AdmissionHandler(
                        config.injectionSettings(),
                        new ApiServerLookup(client, this::hasPodsOnClusterNodeSet, this::isOpenShift),
                        metrics::countWebhookAdmission));
        this.certificate = createServingCertificate(served -> webhook.setCertificate(served.chain(), served.key()));
        this.leaderElection = new LeaderElection(
                client,
                config.namespace(),
                config.podName() + '_' + UUID.randomUUID(),
                this::createLoops,
                this::findInstallationConflict);
        metrics.registerCounterOfQuarantinesEndedByWallClock(redisClient);
        metrics.registerLeaderGauge(leaderElection::isLeading);
        metrics.registerReconcileLoopGauges(() -> currentReconcileLoops, leaderElection::isLeading);
        this.healthServer = LimitedHttpServer.forProbes(vertx, this::serveProbesAndMetrics);
    }

    private boolean hasPodsOnClusterNodeSet(String namespace, String lock) {
        ReconcileLoops loops = currentReconcileLoops;
        return loops != null && loops.hasPodsOnClusterNodeSet(namespace, lock);
    }

    /**
     * Whether the cluster runs OpenShift. Returns false until the reconcile loops have been created. That is harmless,
     * because the replica is not ready then, and so its webhook gets no requests.
     */
    private boolean isOpenShift() {
        ReconcileLoops loops = currentReconcileLoops;
        return loops != null && loops.nodeSetReconciler.isOpenShift();
    }

    private ServingCertificate createServingCertificate(Consumer<ChainAndKey> certificateListener) {
        // The chart gives the Service and the MutatingWebhookConfiguration these names.
        SelfManagedCertificate.WebhookNames location =
                new SelfManagedCertificate.WebhookNames(config.namespace(), "holdfast-webhook", "holdfast");
        return config.webhookCertificateDirectory().isEmpty()
                ? new SelfManagedCertificate(client, location, Clock.systemUTC(), certificateListener)
                : new MountedCertificate(
                        Path.of(config.webhookCertificateDirectory()),
                        location.dnsName(),
                        Clock.systemUTC(),
                        certificateListener);
    }

    private ReconcileLoops createLoops(KubernetesClient shortTimeoutClient) {
        installationRecord.load();
        ReconcileLoops loops = new ReconcileLoops(
                PagedListTimeout.configure(OperatorClient.builder(), shortTimeoutClient.getConfiguration())
                        .withKubernetesSerialization(shortTimeoutClient.getKubernetesSerialization()),
                redisClient,
                config.injectionSettings().enabledNamespaces(),
                new NodeSetSettings(
                        config.namespace(),
                        config.secretPropagationTimeout(),
                        config.clusterNodeSetSpec(),
                        config.clusterName(),
                        config.trustsWallClocks().orElse(!installationRecord.wasUpgradedFromOldVersion()),
                        config.hostNetworkCidrs()),
                config.dedicatedNodeSetSpec(),
                metrics.newReconcileMetrics());
        currentReconcileLoops = loops;
        return loops;
    }

    private Optional<String> findInstallationConflict(ReconcileLoops loops) {
        return loops.conflictWithPreviousInstallation()
                .or(() -> installationRecord.recordUpgradeUnlessInUse(loops::findPodUnlessRecentOperatorHasRun));
    }

    /**
     * Returns the reasons why this replica is not ready to serve the webhook. Not being the leader is not one of them.
     */
    List<String> notReadyReasons() {
        List<String> notReadyReasons = new ArrayList<>();
        if (shuttingDown) {
            notReadyReasons.add("this replica is shutting down");
        }
        webhook.listenFailure().or(certificate::notReadyReason).ifPresent(notReadyReasons::add);
        leaderElection.campaignBlockedReason().ifPresent(notReadyReasons::add);
        // Report not ready until the informer caches have been filled once, so that a broken installation is noticed.
        // Later failures of the reconcile loops do not affect readiness, because the webhook works without them.
        if (!leaderElection.hasEverFilledCaches()) {
            notReadyReasons.add("the operator has not read the locks yet");
        }
        return notReadyReasons;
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
                List<String> notReadyReasons = notReadyReasons();
                response.setStatusCode(notReadyReasons.isEmpty() ? 200 : 503)
                        .end(
                                notReadyReasons.isEmpty()
                                        ? "ok\n"
                                        : "not ready: " + String.join("; ", notReadyReasons) + '\n');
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
            healthServer
                    .listen(config.healthPort(), "0.0.0.0")
                    .toCompletionStage()
                    .toCompletableFuture()
                    .get(LISTEN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalArgumentException(
                    "cannot listen on port " + config.healthPort() + ": " + e
                            + "; set the chart's operator.healthPort (HOLDFAST_HEALTH_PORT) to a free port",
                    e);
        }
        certificate.start();
        leaderElection.start();
    }

    int healthPort() {
        return healthServer.actualPort();
    }

    /** Returns the port on which the webhook listens, or 0 until it has a certificate. */
    int webhookPort() {
        return webhook.port();
    }

    boolean isLeading() {
        return leaderElection.isLeading();
    }

    boolean isLeadingWithoutRedisQuorum() {
        return leaderElection.isLeadingWithoutRedisQuorum();
    }

    /** Begins the shutdown by failing the readiness probe. Everything else keeps running. */
    void beginShutdown() {
        shuttingDown = true;
    }

    @Override
    public void close() {
        beginShutdown();
        leaderElection.close();
        certificate.close();
        webhook.close();
        vertx.close();
    }
}
