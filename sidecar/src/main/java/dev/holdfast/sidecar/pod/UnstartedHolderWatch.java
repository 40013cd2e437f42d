package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.ContainerCreationGate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands over the locks of a pod whose containers cannot be created. It applies to the start policy {@code WhenHeld},
 * under which containers start only once the pod holds its locks. Thread-safe.
 *
 * <p>Once the pod has held its locks, the kubelet may start a container at any time. So the pod must keep them until
 * the kubelet has certainly stopped trying. A restart of the sidecar proves that, because the kubelet handles a pod's
 * containers sequentially.
 *
 * <ol>
 *   <li>The first sidecar process writes a marker file, clears the annotation {@code holdfast.dev/may-start}, and fails
 *       its liveness probe. It exits on SIGTERM without releasing its leases.
 *   <li>The next process resumes the leases, and fails the startup probe until the pod's status shows the restart. Its
 *       own environment variables show whether the kubelet had seen the cleared annotation.
 *   <li>If that status shows no created container, none can start any more, and the process hands over. Otherwise it
 *       keeps the locks.
 *   <li>When the pod holds its locks again, the process restores the annotation.
 * </ol>
 *
 * <p>Pods without the init container {@code holdfast-wait} lack the annotation, and rely on the startup probe alone.
 */
final class UnstartedHolderWatch implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    private static final String CANNOT_START_MESSAGE =
            "no container of this pod can be created, so it lets another pod hold its locks";
    private static final Duration POD_POLL_INTERVAL = Duration.ofSeconds(4);

    /**
     * How long after the last failed liveness probe a SIGTERM still counts as the restart that this sidecar requested.
     * A later SIGTERM has another cause, such as a finished Job.
     */
    private static final Duration MAX_SIGTERM_DELAY_AFTER_RESTART_REQUEST = Duration.ofSeconds(10);

    /**
     * How long a restarted sidecar must have run before it requests another restart. With less uptime, the kubelet
     * would apply its crash loop backoff, and the leases would expire meanwhile.
     */
    private static final Duration MIN_UPTIME_BETWEEN_RESTARTS =
            Duration.ofMinutes(10).plusSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final PodLocks locks;
    private final Path restartRequestMarkerFile;
    private final Tick startedAt;
    private final boolean wasApplicationStartBlockedAtSidecarLaunch;

    /**
     * The sidecar's restart count at the time when the previous process requested a restart. Empty if it requested
     * none, or once this process has decided whether to hand over.
     */
    private OptionalInt sidecarRestartCountWhenRestartWasRequested;

    private volatile boolean isFailingStartupProbe;
    private volatile boolean isFailingLivenessProbe;
    private volatile boolean hasRequestedRestart;
    private boolean wasApplicationContainerCreated;
    private @Nullable Tick containersFailingSince;
    private Environment.Timer podReadTimer = () -> {};

    /** The operations on all Leader locks of this pod. No method blocks. */
    interface PodLocks {
        boolean isAnyHeld();

        /** Whether all locks are held, and none is being handed over. */
        boolean areAllHeld();

        /** Whether another pod is waiting for any of the locks, and has a higher priority than {@code FAILING}. */
        CompletableFuture<Boolean> isNonFailingPodWaitingForAnyLock();

        /**
         * Hands over all locks, and lowers this pod's priority from now on. Completes when the hand-overs have begun.
         */
        CompletableFuture<?> handOverAll();
    }

    /**
     * Implements {@link PodLocks} with the elections of the Leader locks.
     *
     * @param onPriority sets the pod's priority for all of the locks
     */
    record ElectionPodLocks(List<InternalElection> elections, Consumer<CandidatePriority> onPriority)
            implements PodLocks {

        @Override
        public boolean isAnyHeld() {
            return elections.stream().anyMatch(election -> election.leadership() instanceof Leadership.Leading);
        }

        @Override
        public boolean areAllHeld() {
            return elections.stream()
                    .allMatch(election ->
                            election.leadership() instanceof Leadership.Leading leading && !leading.handingOver());
        }

        @Override
        public CompletableFuture<Boolean> isNonFailingPodWaitingForAnyLock() {
            return elections.stream()
                    .map(election -> election.isBetterWaiting(CandidatePriority.FAILING))
                    .reduce(CompletableFuture.completedFuture(false), (a, b) -> a.thenCombine(b, Boolean::logicalOr));
        }

        @Override
        public CompletableFuture<?> handOverAll() {
            onPriority.accept(CandidatePriority.FAILING);
            return CompletableFuture.allOf(elections.stream()
                    .map(election -> election.handOver(Optional.empty()))
                    .toArray(CompletableFuture[]::new));
        }
    }

    /**
     * Reads the previous process's marker file, if any, and starts observing the pod.
     *
     * @param restartRequestMarkerFile the path of the marker file, which survives a sidecar restart
     * @param wasApplicationStartBlockedAtSidecarLaunch whether {@code holdfast.dev/may-start} was empty when the kubelet created this container
     */
    UnstartedHolderWatch(
            Environment environment,
            OwnPod pod,
            PodLocks locks,
            Path restartRequestMarkerFile,
            boolean wasApplicationStartBlockedAtSidecarLaunch) {
        this.wasApplicationStartBlockedAtSidecarLaunch = wasApplicationStartBlockedAtSidecarLaunch;
        this.environment = environment;
        this.pod = pod;
        this.locks = locks;
        this.restartRequestMarkerFile = restartRequestMarkerFile;
        this.startedAt = environment.now();
        this.sidecarRestartCountWhenRestartWasRequested = readRestartCountFromMarkerFile(restartRequestMarkerFile);
        this.isFailingStartupProbe = sidecarRestartCountWhenRestartWasRequested.isPresent();
        pod.observe(view -> environment.after(0, () -> onPodUpdate(view)));
    }

    private static OptionalInt readRestartCountFromMarkerFile(Path restartRequestMarkerFile) {
        try {
            return OptionalInt.of(Integer.parseInt(Files.readString(restartRequestMarkerFile)));
        } catch (IOException | NumberFormatException _) {
            return OptionalInt.empty();
        }
    }

    @Override
    public boolean hasRequestedRestart() {
        return hasRequestedRestart;
    }

    @Override
    public Optional<String> livenessFailureReason() {
        return isFailingLivenessProbe ? Optional.of(CANNOT_START_MESSAGE) : Optional.empty();
    }

    @Override
    public Optional<String> startupBlockReason() {
        return isFailingStartupProbe ? Optional.of(CANNOT_START_MESSAGE) : Optional.empty();
    }

    private synchronized void onPodUpdate(PodView view) {
        podReadTimer.cancel();
        wasApplicationContainerCreated |= view.hasCreatedContainer();
        if (sidecarRestartCountWhenRestartWasRequested.isPresent()
                && (wasApplicationContainerCreated
                        || view.sidecarRestartCount() > sidecarRestartCountWhenRestartWasRequested.getAsInt())) {
            handOverOrAllowStartAfterRequestedRestart(view.creationGate());
        } else if (wasApplicationContainerCreated) {
            // An application container has been created after all, so withdraw any request for a sidecar restart. The
            // file that records the request need not be deleted, because a later sidecar process will also see that a
            // container was created.
            if (isFailingLivenessProbe) {
                isFailingLivenessProbe = false;
                environment.after(MAX_SIGTERM_DELAY_AFTER_RESTART_REQUEST.toNanos(), () -> hasRequestedRestart = false);
            }
        } else if (sidecarRestartCountWhenRestartWasRequested.isEmpty()
                && view.creationGate() != ContainerCreationGate.UNSTOPPABLE) {
            requestRestartIfStuck(view);
        }
        if (view.creationGate() == ContainerCreationGate.BLOCKED
                && (wasApplicationContainerCreated
                        || (!isFailingLivenessProbe && !isFailingStartupProbe && locks.areAllHeld()))) {
            pod.setStartAllowed(true);
        }
        if (!wasApplicationContainerCreated
                && (sidecarRestartCountWhenRestartWasRequested.isPresent() || locks.isAnyHeld())) {
            podReadTimer = environment.after(POD_POLL_INTERVAL.toNanos(), pod::read);
        }
    }

    /**
     * Decides what happens to the locks after the sidecar restart that the previous process requested. If the kubelet
     * can no longer start any application container, it hands the locks over. Otherwise it keeps them, and lets the pod
     * start.
     *
     * <p>It also keeps the locks if the marker file of the restart request cannot be deleted. A later sidecar process
     * would read the old restart count from that file, and mistake a stale pod status for a current one.
     */
    private void handOverOrAllowStartAfterRequestedRestart(ContainerCreationGate containerCreationGate) {
        sidecarRestartCountWhenRestartWasRequested = OptionalInt.empty();
        boolean isStopped = containerCreationGate == ContainerCreationGate.WAITS_FOR_STARTUP_PROBE
                || (containerCreationGate == ContainerCreationGate.BLOCKED
                        && wasApplicationStartBlockedAtSidecarLaunch);
        if (!restartRequestMarkerFile.toFile().delete() || wasApplicationContainerCreated || !isStopped) {
            isFailingStartupProbe = false;
        } else {
            log.warn("{}; handing over", CANNOT_START_MESSAGE);
            locks.handOverAll().thenRun(() -> isFailingStartupProbe = false);
        }
    }

    private void requestRestartIfStuck(PodView view) {
        Tick now = environment.now();
        if (view.containersPhase() != ContainersPhase.FAILING || !locks.isAnyHeld()) {
            containersFailingSince = null;
            return;
        }
        containersFailingSince = containersFailingSince == null ? now : containersFailingSince;
        boolean restartsAtOnce =
                view.sidecarRestartCount() == 0 || now.leastSince(startedAt) > MIN_UPTIME_BETWEEN_RESTARTS.toNanos();
        if (!isFailingLivenessProbe
                && restartsAtOnce
                && now.leastSince(containersFailingSince) >= ContainersPhase.MIN_UPTIME_TO_COUNT_AS_STABLE.toNanos()) {
            locks.isNonFailingPodWaitingForAnyLock().thenAccept(isWaiting -> {
                if (isWaiting) {
                    environment.after(0, () -> requestRestart(view));
                }
            });
        }
    }

    private synchronized void requestRestart(PodView view) {
        try {
            Files.writeString(restartRequestMarkerFile, Integer.toString(view.sidecarRestartCount()));
            if (!wasApplicationContainerCreated
                    && view.creationGate() != ContainerCreationGate.WAITS_FOR_STARTUP_PROBE) {
                pod.setStartAllowed(false);
            }
            hasRequestedRestart |= !wasApplicationContainerCreated;
            isFailingLivenessProbe = !wasApplicationContainerCreated;
            log.warn("{}; failing the liveness probe, so that the kubelet restarts this sidecar", CANNOT_START_MESSAGE);
        } catch (IOException e) {
            log.atWarn()
                    .addKeyValue("reason", e.toString())
                    .log("cannot write {}, so this pod keeps its locks", restartRequestMarkerFile);
        }
    }
}
