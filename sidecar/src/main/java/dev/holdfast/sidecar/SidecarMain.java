package dev.holdfast.sidecar;

import static java.util.stream.Collectors.toMap;

import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.LockMode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.config.ClusterIpConnector;
import dev.holdfast.sidecar.config.ConfigWatch;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.config.SidecarConfig;
import dev.holdfast.sidecar.config.SidecarConfig.Cluster;
import dev.holdfast.sidecar.http.ApiServer;
import dev.holdfast.sidecar.http.HealthServer;
import dev.holdfast.sidecar.http.StopOnLossGuard;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.http.server.EventLoopEnvironment;
import dev.holdfast.sidecar.http.server.PreboundSocketTransport;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodConditions;
import dev.holdfast.sidecar.metrics.SidecarMetrics;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.pod.CpuWatch;
import dev.holdfast.sidecar.pod.PodTerminationWatch;
import dev.holdfast.sidecar.pod.PodWatch;
import dev.holdfast.sidecar.pod.ReadinessWatch;
import dev.holdfast.sidecar.pod.StartPolicy;
import dev.holdfast.sidecar.state.SavedState;
import dev.holdfast.sidecar.state.WorkerHistoryStore;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import io.vertx.core.transport.Transport;
import java.net.InetSocketAddress;
import java.security.Security;
import java.time.Clock;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the sidecar, which holds locks for the application in its pod. Exits with 2 for an invalid configuration, 3 for
 * a port that is in use, and 4 for a bug.
 */
public final class SidecarMain {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    private static final int EXIT_BAD_CONFIGURATION = PodContract.EXIT_BAD_CONFIGURATION;
    private static final int EXIT_PORT_IN_USE = 3;
    private static final int EXIT_UNCAUGHT_EXCEPTION = 4;

    /** How often Vert.x checks for a blocked event loop. Its default would wake the process every second. */
    private static final int BLOCKED_THREAD_CHECK_INTERVAL_SECONDS = 10;

    /** Explains why a pod that was copied by {@code kubectl debug} acquires no locks. */
    private static final String KUBECTL_DEBUG_POD_NO_LOCKS_MESSAGE =
            "this pod takes no lock, because it lacks the label holdfast.dev/inject: \"true\","
                    + " as a copy by kubectl debug does; to debug a pod with its locks, run kubectl debug without --copy-to";

    private final SidecarConfig config;
    private final StartPolicy startPolicy;
    private final PreboundSocketTransport sockets;

    /**
     * The engines' clock and scheduler. Callbacks run directly on the engine's threads, because none of the sidecar's
     * callbacks blocks.
     */
    private final Environment environment = new EventLoopEnvironment(new SystemEnvironment(Runnable::run));

    private final Tick createdAt = environment.now();
    private final StartupQuorumGate startupQuorumGate = new StartupQuorumGate(environment);
    private final Map<String, InternalRedlock> enginesByNodeSetUid = new HashMap<>();
    private final ServedLocks locks;
    private final KeyLeaseRegistry keyLeaseRegistry;
    private final SavedState savedState;

    /** Completes when the API is listening. The Redis connections wait for it, because CPU is scarce at startup. */
    private final CompletableFuture<Void> apiListening = new CompletableFuture<>();

    /**
     * Completes when startup has finished. Shutdown waits for it, so that no election starts after shutdown has stopped
     * them all.
     */
    private final CompletableFuture<Void> startupFinished = new CompletableFuture<>();

    private final Vertx vertx;
    private final SidecarMetrics metrics;
    private final Optional<PodConditions> podConditions;
    private final CpuWatch cpuWatch;
    private final PodTerminationWatch podTermination;
    private final PodWatch podWatch;
    private final ConfigWatch configWatch;

    private SidecarMain(SidecarConfig config, PreboundSocketTransport sockets) {
        this.config = config;
        this.startPolicy = StartPolicy.of(config.startMode(), System.getenv());
        this.sockets = sockets;
        this.metrics = new SidecarMetrics(
                config.locks().stream().flatMap(lock -> lock.cluster().stream()).findFirst());
        this.vertx = startVertx(sockets);
        this.savedState = new SavedState(config, Clock.systemUTC());
        this.podConditions = createPodConditions(config.cluster());
        this.cpuWatch = new CpuWatch(environment, this::onCpuStarvationChanged);
        metrics.registerCpuStarvationCounter(cpuWatch::starvedSeconds);
        this.keyLeaseRegistry = new KeyLeaseRegistry(environment, Clock.systemUTC(), metrics::recordKeyLeaseEnded);
        this.locks = new ServedLocks(
                config.locks().stream().map(this::createServedLock).toList(), Map.copyOf(enginesByNodeSetUid));
        podConditions.ifPresent(maintained -> {
            metrics.registerPodConditionFailuresCounter(maintained::failedRequestCount);
            maintained.watchApplication(
                    () -> !keyLeaseRegistry.heldLeases().isEmpty(), this::onApplicationRunningChanged);
        });
        OwnPod pod = podConditions.map(OwnPod.class::cast).orElseGet(OwnPod.Unavailable::new);
        OrphanedKeys orphans = new OrphanedKeys(keyLeaseRegistry, Clock.systemUTC());
        pod.observe(view -> environment.after(0, () -> orphans.onContainerRestarts(view.containerRestarts())));
        metrics.registerOrphanedKeysGauge(
                locks.ofType(ServedMutex.class).map(ServedMutex::name).toList(), orphans::countPossiblyOrphanedKeys);
        locks.ofType(ServedLeader.class).forEach(lock -> pod.observe(lock::onPodUpdate));
        this.podTermination = new PodTerminationWatch(environment, pod, this::onApplicationKillDeadlineKnown);
        new ReadinessWatch(environment, pod, locks::setHasBeenReady, locks::hasAnyIdlePriorityBecausePodWasNeverReady)
                .start();
        this.podWatch = startPolicy.startPodWatch(
                environment,
                pod,
                locks.leaderElections(),
                locks::setPriorityFromContainerState,
                podConditions.flatMap(_ -> savedState.restartRequestMarkerFile()));
        watchForStuckKeys();
        config.locks().forEach(this::confirmSettings);
        this.configWatch =
                new ConfigWatch(config, this::onLockConfigChanged, this::onHandOverRequest, locks::onLabelsChanged);
    }

    public static void main(String[] arguments) throws InterruptedException {
        String version = Objects.toString(SidecarMain.class.getPackage().getImplementationVersion(), "unknown");
        if (List.of(arguments).contains("--version")) {
            IO.println("holdfast-sidecar " + version);
            return;
        }
        Thread.setDefaultUncaughtExceptionHandler(SidecarMain::onUncaughtException);
        shortenDnsCacheTtl();
        try {
            if (List.of(arguments).contains(PodContract.WAIT_ARGUMENT)) {
                WaitForLocksCommand.await(SidecarConfig.healthPort(System.getenv()));
                return;
            }
            // Install the shutdown hook only after the init container's wait above. The hook exits with code 0, which
            // would complete the init container and let the application start without its locks.
            AtomicReference<Runnable> onSignal = installShutdownHook();
            PreboundSocketTransport sockets = PreboundSocketTransport.open(
                    SidecarConfig.apiAddress(System.getenv()), healthAddressToBindEarly(System.getenv()));
            SidecarConfig config = SidecarConfig.read(System.getenv());
            log.atInfo().addKeyValue("version", version).log("the sidecar starts");
            SidecarMain sidecar = new SidecarMain(config, sockets);
            onSignal.set(sidecar::stop);
            sidecar.serve();
            sidecar.startupFinished.complete(null);
        } catch (IllegalArgumentException e) {
            logAndExit(String.valueOf(e.getMessage()), EXIT_BAD_CONFIGURATION);
        }
    }

    /**
     * Installs a shutdown hook that makes the process exit with code 0 on SIGTERM. A short Job may finish before its
     * sidecar has started, and Java's default code 143 would count as an error.
     *
     * @return the holder of the action to run before the exit, which initially does nothing
     */
    private static AtomicReference<Runnable> installShutdownHook() {
        AtomicReference<Runnable> before = new AtomicReference<>(() -> {});
        Runnable exit = () -> {
            before.get().run();
            Runtime.getRuntime().halt(0);
        };
        try {
            Runtime.getRuntime().addShutdownHook(new Thread(exit, "holdfast-stop"));
        } catch (IllegalStateException _) {
            exit.run(); // The JVM is already shutting down.
        }
        return before;
    }

    /**
     * Returns the health server's address if it should be bound before the configuration is read; otherwise empty.
     * Binding early keeps an early call of the {@code preStop} hook from being refused.
     */
    private static Optional<InetSocketAddress> healthAddressToBindEarly(Map<String, String> variables) {
        return variables.containsKey(SidecarVariables.HEALTH_ADDRESS) || !StartPolicy.opensHealthPortEarly(variables)
                ? Optional.empty()
                : Optional.of(new InetSocketAddress(SidecarConfig.healthPort(variables)));
    }

    /**
     * Shortens the JVM's DNS cache to one second. A Redis node gets a new address when it restarts, and by default Java
     * caches the old address, or a failed lookup, for too long.
     */
    private static void shortenDnsCacheTtl() {
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
        // Makes Vert.x use Java's resolver, and so the same cache.
        System.setProperty("vertx.disableDnsResolver", "true");
    }

    /** Starts Vert.x with few threads, which sleep while the sidecar is idle. */
    private static Vertx startVertx(Transport transport) {
        VertxOptions options = new VertxOptions()
                .setEventLoopPoolSize(1)
                .setWorkerPoolSize(1)
                .setInternalBlockingPoolSize(1)
                .setBlockedThreadCheckInterval(BLOCKED_THREAD_CHECK_INTERVAL_SECONDS)
                .setBlockedThreadCheckIntervalUnit(TimeUnit.SECONDS)
                // Disable Vert.x's file cache. It needs a writable directory, and the container has none.
                .setFileSystemOptions(new FileSystemOptions()
                        .setClassPathResolvingEnabled(false)
                        .setFileCachingEnabled(false));
        return Vertx.builder().with(options).withTransport(transport).build();
    }

    private Optional<PodConditions> createPodConditions(Cluster cluster) {
        return switch (cluster) {
            case Cluster.Pod pod -> Optional.of(PodConditions.of(pod, vertx, environment, Clock.systemUTC()));
            case Cluster.None none -> {
                LoggerFactory.getLogger("kubernetes")
                        .atInfo()
                        .addKeyValue("reason", none.reason())
                        .log("pod conditions are disabled");
                yield Optional.empty();
            }
        };
    }

    private ServedLock createServedLock(LockConfig lock) {
        return switch (lock.mode()) {
            case Leader -> createLeaderLock(lock);
            case Mutex -> new ServedMutex(createMutex(lock));
            case Shards -> createShardsLock(lock);
        };
    }

    private ServedLeader createLeaderLock(LockConfig lock) {
        InternalElection election = new InternalElection(engineFor(lock.nodeSet()), lock.lock());
        Priority priority = new Priority(
                election,
                startPolicy,
                environment,
                () -> podConditions.ifPresent(maintained -> maintained.onLockChanged(election.lock())));
        podConditions.ifPresent(maintained -> maintained.maintainCondition(election, priority::podConditionFlags));
        metrics.add(election);
        election.observe(new ElectionEventLogger(election, cpuWatch::isStarved));
        return new ServedLeader(election, priority, lock, startPolicy, () -> podWatch.onApplicationActivity());
    }

    private ServedShards createShardsLock(LockConfig lock) {
        Shards shards = new Shards(
                engineFor(lock.nodeSet()), lock.lock(), lock.shardCount(), config.kubernetesNode(), environment);
        podConditions.ifPresent(maintained -> maintained.maintainCondition(shards));
        metrics.add(shards);
        ShardEventLogger.attachTo(shards);
        shards.setHandOverTimeout(lock.handOverTimeout());
        shards.suspend(lock.suspend());
        IntConsumer confirm =
                next -> podConditions.ifPresent(maintained -> maintained.confirmShardCountChange(shards.lock(), next));
        confirm.accept(lock.pendingShardCount());
        return new ServedShards(shards, confirm);
    }

    private Mutex createMutex(LockConfig lock) {
        metrics.add(lock.lock().name());
        return new Mutex(engineFor(lock.nodeSet()), lock.lock(), keyLeaseRegistry, lock.maxKeyLeaseDuration());
    }

    private void watchForStuckKeys() {
        Map<String, StuckKeyWatch> watches = locks.ofType(ServedMutex.class)
                .collect(toMap(ServedMutex::name, lock -> new StuckKeyWatch(lock.mutex()::waitingKeys)));
        metrics.registerBlockedKeysGauge(
                List.copyOf(watches.keySet()),
                lock -> Objects.requireNonNull(watches.get(lock)).longestBlockedTime());
        podConditions.ifPresent(maintained -> watches.forEach(
                (lock, watch) -> watch.start(environment, report -> maintained.reportMutex(lock, report))));
    }

    private InternalRedlock engineFor(NodeSet set) {
        return enginesByNodeSetUid.computeIfAbsent(set.uid(), _ -> {
            RedlockObserver observer = new FullRedisLogger(
                    set,
                    environment,
                    LoggerFactory.getLogger("redis"),
                    metrics.createObserver(set.name(), set.nodes().size()));
            InternalRedlock opened =
                    ClusterIpConnector.openEngine(set, config.lockFolder(), config.podName(), environment, observer);
            savedState.enableSaving(opened, set.uid());
            apiListening.thenRun(opened::start);
            metrics.add(set.name(), opened);
            return opened;
        });
    }

    private void serve() throws InterruptedException {
        boolean hasSavedLeases = savedState.resume(() -> locks.resumeSavedLeases(metrics));
        ApiServer api = createApiServer().onApplicationRequest(() -> {
            podWatch.onApplicationActivity();
            podConditions.ifPresent(maintained ->
                    maintained.onApplicationRequest(() -> StartupQuorumGate.hasQuorums(enginesByNodeSetUid.values())));
        });
        HealthServer health = createHealthServer()
                .onPreStopHook(podTermination::onPreStopHook)
                .exposeClusterHolderRoute(api);
        // Start the API before the health server, because whichever server starts first gets the socket that was
        // already bound to the API port.
        Future<?> listening = api.listen(config.apiPort(), config.localDevAddress())
                .compose(_ -> {
                    sockets.startAccepting();
                    sockets.useHealthSocketForNextServer();
                    return health.listen(config.healthAddress(), config.healthPort())
                            .onSuccess(_ -> sockets.startAccepting());
                });
        try {
            listening.toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            logAndExit(
                    "cannot listen on 127.0.0.1:" + config.apiPort() + " and " + config.healthAddress() + ":"
                            + config.healthPort() + ": " + cause.getMessage()
                            + "; set HOLDFAST_PORT and HOLDFAST_HEALTH_PORT to free ports",
                    EXIT_PORT_IN_USE);
            return;
        }
        if (config.isDebugCopy()) {
            log.warn(startPolicy.formatNoLocksWarning(KUBECTL_DEBUG_POD_NO_LOCKS_MESSAGE));
            return;
        }
        // The holder of a saved lease must learn at once whether its pod is terminating.
        if (!hasSavedLeases && !doesWorkWaitForPodCondition()) {
            Duration startupTime = Duration.ofNanos(environment.now().leastSince(createdAt));
            podConditions.ifPresent(maintained -> maintained.delayFirstPatch(startupTime));
        }
        apiListening.complete(null);
        configWatch.readInitialLabels();
        startPolicy.enforceLockAcquisitionOrder(locks.leaderElections());
        locks.start();
        podConditions.ifPresent(PodConditions::start);
        podConditions.ifPresent(pod -> locks.watchWhetherPodIsMarkedUnreachable(pod, environment));
        configWatch.start();
        cpuWatch.start();
    }

    /** Whether the application's start, a Service or a readiness gate may depend on the sidecar's report. */
    private boolean doesWorkWaitForPodCondition() {
        return !startPolicy.locksRequiredForStartup(locks.leaderElections()).isEmpty()
                || config.locks().stream()
                        .filter(lock -> lock.mode() == LockMode.Leader)
                        .anyMatch(lock -> !lock.idleUntil().equals(Optional.of(IdleUntil.Asked)));
    }

    private ApiServer createApiServer() {
        return config.isDebugCopy()
                ? ApiServer.withoutLocks(vertx, config.podName(), keyLeaseRegistry, KUBECTL_DEBUG_POD_NO_LOCKS_MESSAGE)
                : new ApiServer(
                        vertx,
                        config.podName(),
                        locks.leaderElections(),
                        locks.ofType(ServedMutex.class).map(ServedMutex::mutex).toList(),
                        locks.ofType(ServedShards.class)
                                .map(ServedShards::shards)
                                .toList(),
                        keyLeaseRegistry,
                        workerSettings());
    }

    private WorkerSettings workerSettings() {
        WorkerHistoryStore seen = savedState.loadWorkerHistory();
        WorkerReportLogger workerReportLogger = new WorkerReportLogger();
        return new WorkerSettings(
                startPolicy.leaderLockKind(),
                seen.workerHistoryByLock(),
                cpuWatch::isStarved,
                locks::appHealthFailureReason,
                (lock, report) -> {
                    seen.put(lock, report.history());
                    workerReportLogger.onReport(lock, report);
                    locks.onWorkerReport(lock, report);
                });
    }

    private HealthServer createHealthServer() {
        Optional<String> whyNoLocks =
                Optional.of(KUBECTL_DEBUG_POD_NO_LOCKS_MESSAGE).filter(_ -> config.isDebugCopy());
        Supplier<Optional<String>> whyNotStart = () -> startPolicy
                .startupBlockReason(
                        whyNoLocks, () -> startupQuorumGate.startupBlockReason(enginesByNodeSetUid.values()))
                .or(podWatch::startupBlockReason);
        HealthServer server = new HealthServer(
                        vertx, startPolicy.locksRequiredForStartup(locks.leaderElections()), metrics::scrape)
                .withProbeChecks(podWatch::livenessFailureReason, whyNotStart);
        return StopOnLossGuard.fromEnvironment(System.getenv(), locks.leaderElections())
                .map(server::withStopOnLossGuard)
                .orElse(server);
    }

    private void onLockConfigChanged(LockConfig before, LockConfig updated) {
        locks.applyConfigChange(before, updated);
        confirmSettings(updated);
    }

    private void confirmSettings(LockConfig lock) {
        podConditions.ifPresent(
                maintained -> maintained.confirmSettings(lock.lock().name(), lock.revision()));
    }

    private void onHandOverRequest(String lock, ResignRequest request) {
        if (startPolicy.mayHandOverOnRequest()) {
            locks.handOver(lock, request);
        } else {
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log("hand-over refused, because this WhenHeld pod lacks on-lost: Stop; delete the pod instead");
        }
    }

    private void onCpuStarvationChanged(boolean isStarved) {
        locks.ofType(ServedLeader.class).forEach(lock -> lock.priority().setCpuStarved(isStarved));
        podConditions.ifPresent(maintained -> maintained.setCpuStarved(isStarved));
    }

    /**
     * Releases the Mutex keys that the sidecar renews automatically ({@code autoRenew}), if no application container is
     * running. Does nothing while one is.
     */
    private void onApplicationRunningChanged(boolean isRunning) {
        if (!isRunning) {
            keyLeaseRegistry.releaseAbandonedAutoRenewKeys();
        }
    }

    /**
     * Prepares for the termination of this pod. From now on, the application is guaranteed no lock beyond the time at
     * which the kubelet will kill it, and the pod acquires no more shards. If the application polls, its locks are also
     * released at that time.
     */
    private void onApplicationKillDeadlineKnown(Duration timeUntilKill) {
        enginesByNodeSetUid.values().forEach(nodes -> nodes.promiseNoMoreThan(timeUntilKill));
        locks.all().forEach(ServedLock::stopAcquiring);
        // Schedule the release only if the application polls, because it then stops working when the time that its last
        // poll guaranteed is over. Any other application may work until it is killed. It keeps its locks until the
        // sidecar gets SIGTERM, which is the only proof that the kubelet is killing it.
        if (!startPolicy.mayApplicationWorkWithoutPolling()) {
            enginesByNodeSetUid.values().forEach(nodes -> nodes.expireAfter(timeUntilKill));
            environment.after(timeUntilKill.toNanos(), () -> {
                locks.stop(InternalElection::stop);
                keyLeaseRegistry.stop();
            });
        }
    }

    private void stop() {
        Tick signal = environment.now();
        startupFinished.join();
        configWatch.close();
        new Shutdown(environment, locks, keyLeaseRegistry, podConditions, podTermination, savedState, startPolicy)
                .run(signal, podWatch.hasRequestedRestart());
    }

    private static void logAndExit(String message, int code) {
        log.error(message);
        Runtime.getRuntime().halt(code);
    }

    /**
     * Halts the process after an uncaught exception, so that its leases expire. With a dead thread, the sidecar would
     * look alive but might never lead again.
     */
    private static void onUncaughtException(Thread thread, Throwable bug) {
        log.atError()
                .setCause(bug)
                .addKeyValue("thread", thread.getName())
                .log("uncaught exception; the sidecar exits");
        Runtime.getRuntime().halt(EXIT_UNCAUGHT_EXCEPTION);
    }
}
