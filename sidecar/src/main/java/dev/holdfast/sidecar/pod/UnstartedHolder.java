package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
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
 * Hands over the locks of a {@code WhenHeld} pod whose containers cannot be created. Thread-safe.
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
final class UnstartedHolder implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    private static final String WHY = "no container of this pod can be created, so it lets another pod hold its locks";
    private static final Duration READ_EVERY = Duration.ofSeconds(4);

    /**
     * The time within which the kubelet acts on the last failed liveness probe. A later SIGTERM is not the requested
     * restart, and may mean that a Job has finished.
     */
    private static final Duration LAST_PROBE = Duration.ofSeconds(10);

    /**
     * How long a restarted sidecar must have run before it requests another restart. With less uptime, the kubelet
     * would apply its crash loop backoff, and the leases would expire meanwhile.
     */
    private static final Duration BACK_OFF_ENDS = Duration.ofMinutes(10).plusSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final PodLocks locks;
    private final Path note;
    private final Tick startedAt;
    private final boolean startedBlocked;

    /**
     * The sidecar's restart count at the time when the previous process requested a restart. Empty if it requested
     * none, or once this process has decided whether to hand over.
     */
    private OptionalInt askedAt;

    private volatile boolean holdsBackStart;
    private volatile boolean wantsRestart;
    private volatile boolean hasAsked;
    private boolean isCreated;
    private @Nullable Tick failingSince;
    private Environment.Timer nextRead = () -> {};

    /** The operations on all Leader locks of this pod. No method blocks. */
    interface PodLocks {
        boolean isAnyHeld();

        /** Whether all locks are held, and none is being handed over. */
        boolean areAllHeld();

        /** Whether a pod whose priority is above failing is waiting for any of the locks. */
        CompletableFuture<Boolean> isBetterWaiting();

        /**
         * Hands over all locks, and lowers this pod's priority from now on. Completes when the hand-overs have begun.
         */
        CompletableFuture<?> giveBack();
    }

    /**
     * Implements {@link PodLocks} with the elections of the Leader locks.
     *
     * @param onPriority sets the pod's priority for all of the locks
     */
    record Elections(List<Election> all, Consumer<Standing> onPriority) implements PodLocks {

        @Override
        public boolean isAnyHeld() {
            return all.stream().anyMatch(election -> election.leadership() instanceof Leadership.Leading);
        }

        @Override
        public boolean areAllHeld() {
            return all.stream()
                    .allMatch(election ->
                            election.leadership() instanceof Leadership.Leading leading && !leading.handingOver());
        }

        @Override
        public CompletableFuture<Boolean> isBetterWaiting() {
            return all.stream()
                    .map(election -> election.isBetterWaiting(Standing.FAILING))
                    .reduce(CompletableFuture.completedFuture(false), (a, b) -> a.thenCombine(b, Boolean::logicalOr));
        }

        @Override
        public CompletableFuture<?> giveBack() {
            onPriority.accept(Standing.FAILING);
            return CompletableFuture.allOf(all.stream()
                    .map(election -> election.handOver(Optional.empty()))
                    .toArray(CompletableFuture[]::new));
        }
    }

    /**
     * Reads the previous process's marker file, if any, and starts observing the pod.
     *
     * @param note the path of the marker file, which survives a sidecar restart
     * @param startedBlocked whether {@code holdfast.dev/may-start} was empty when the kubelet created this container
     */
    UnstartedHolder(Environment environment, OwnPod pod, PodLocks locks, Path note, boolean startedBlocked) {
        this.startedBlocked = startedBlocked;
        this.environment = environment;
        this.pod = pod;
        this.locks = locks;
        this.note = note;
        this.startedAt = environment.now();
        this.askedAt = readNote(note);
        this.holdsBackStart = askedAt.isPresent();
        pod.observe(view -> environment.after(0, () -> onPod(view)));
    }

    private static OptionalInt readNote(Path note) {
        try {
            return OptionalInt.of(Integer.parseInt(Files.readString(note)));
        } catch (IOException | NumberFormatException _) {
            return OptionalInt.empty();
        }
    }

    @Override
    public boolean hasAskedForRestart() {
        return hasAsked;
    }

    @Override
    public Optional<String> whyRestart() {
        return wantsRestart ? Optional.of(WHY) : Optional.empty();
    }

    @Override
    public Optional<String> whyNotStart() {
        return holdsBackStart ? Optional.of(WHY) : Optional.empty();
    }

    private synchronized void onPod(PodView view) {
        nextRead.cancel();
        isCreated |= view.hasCreatedContainer();
        if (askedAt.isPresent() && (isCreated || view.sidecarRestartCount() > askedAt.getAsInt())) {
            decide(view.creationGate());
        } else if (isCreated) {
            // The marker file may stay, because a later process will also see that a container was created.
            if (wantsRestart) {
                wantsRestart = false;
                environment.after(LAST_PROBE.toNanos(), () -> hasAsked = false);
            }
        } else if (askedAt.isEmpty() && view.creationGate() != ContainerCreationGate.UNSTOPPABLE) {
            watch(view);
        }
        if (view.creationGate() == ContainerCreationGate.BLOCKED
                && (isCreated || (!wantsRestart && !holdsBackStart && locks.areAllHeld()))) {
            pod.setStartAllowed(true);
        }
        if (!isCreated && (askedAt.isPresent() || locks.isAnyHeld())) {
            nextRead = environment.after(READ_EVERY.toNanos(), pod::read);
        }
    }

    /**
     * Completes the previous process's restart request: hands over if no container can start any more, and otherwise
     * lets the pod start. It hands over only if the marker file could be deleted, because with that old restart count a
     * later process would trust a stale pod status.
     */
    private void decide(ContainerCreationGate containerCreationGate) {
        askedAt = OptionalInt.empty();
        boolean isStopped = containerCreationGate == ContainerCreationGate.FOLLOWS_PROBE || (containerCreationGate == ContainerCreationGate.BLOCKED && startedBlocked);
        if (!note.toFile().delete() || isCreated || !isStopped) {
            holdsBackStart = false;
        } else {
            log.warn("{}; handing over", WHY);
            locks.giveBack().thenRun(() -> holdsBackStart = false);
        }
    }

    private void watch(PodView view) {
        Tick now = environment.now();
        if (view.containers() != ContainersPhase.FAILING || !locks.isAnyHeld()) {
            failingSince = null;
            return;
        }
        failingSince = failingSince == null ? now : failingSince;
        boolean restartsAtOnce = view.sidecarRestartCount() == 0 || now.leastSince(startedAt) > BACK_OFF_ENDS.toNanos();
        if (!wantsRestart && restartsAtOnce && now.leastSince(failingSince) >= ContainersPhase.MIN_UPTIME.toNanos()) {
            locks.isBetterWaiting().thenAccept(isWaiting -> {
                if (isWaiting) {
                    environment.after(0, () -> askForRestart(view));
                }
            });
        }
    }

    private synchronized void askForRestart(PodView view) {
        try {
            Files.writeString(note, Integer.toString(view.sidecarRestartCount()));
            if (!isCreated && view.creationGate() != ContainerCreationGate.FOLLOWS_PROBE) {
                pod.setStartAllowed(false);
            }
            hasAsked |= !isCreated;
            wantsRestart = !isCreated;
            log.warn("{}; failing the liveness probe, so that the kubelet restarts this sidecar", WHY);
        } catch (IOException e) {
            log.atWarn().addKeyValue("reason", e.toString()).log("cannot write {}, so this pod keeps its locks", note);
        }
    }
}
