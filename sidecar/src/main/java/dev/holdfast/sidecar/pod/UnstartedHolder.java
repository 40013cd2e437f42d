package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.kubernetes.Containers;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.Creation;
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
 * Gives back the locks of a {@code WhenHeld} pod whose containers cannot be created. Thread-safe.
 *
 * <p>Once the pod has held its locks, the kubelet may start a container at any time. So the pod must keep them until the
 * kubelet has certainly stopped trying. A restart of the sidecar shows that, because the kubelet does one thing at a time.
 *
 * <ol>
 *   <li>The first process leaves a note, empties {@code holdfast.dev/may-start}, and lets its liveness probe fail. It exits
 *       at SIGTERM, and keeps its leases.
 *   <li>The next process resumes them, and holds back the startup probe until the pod's status shows the restart. Its own
 *       environment shows whether the kubelet knew the empty annotation.
 *   <li>If that status shows no container, none can start any more, and it hands over. Otherwise it goes on.
 *   <li>When the pod holds its locks again, the process sets the annotation again.
 * </ol>
 *
 * <p>Pods without the init container {@code holdfast-wait} lack the annotation. There, the startup probe must do.
 */
final class UnstartedHolder implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    private static final String WHY = "no container of this pod can be created, so it lets another pod hold its locks";
    private static final Duration READ_EVERY = Duration.ofSeconds(4);

    /** After this time, the kubelet has acted on the last failure of the probe. Then SIGTERM may mean the end of a Job. */
    private static final Duration LAST_PROBE = Duration.ofSeconds(10);

    /** A kubelet delays the next restart of a container that has run for less. The leases would expire meanwhile. */
    private static final Duration BACK_OFF_ENDS = Duration.ofMinutes(10).plusSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final PodLocks locks;
    private final Path note;
    private final Tick startedAt;
    private final boolean startedBlocked;

    /** The count of restarts when the last process asked for one. Empty after this process has decided. */
    private OptionalInt askedAt;

    private volatile boolean holdsBackStart;
    private volatile boolean wantsRestart;
    private volatile boolean hasAsked;
    private boolean isCreated;
    private @Nullable Tick failingSince;
    private Environment.Timer nextRead = () -> {};

    /** The locks of this pod. No method blocks. */
    interface PodLocks {
        boolean isAnyHeld();

        /** False during a hand-over. */
        boolean areAllHeld();

        /** Whether a pod waits that has not failed in this way. */
        CompletableFuture<Boolean> isBetterWaiting();

        /** Hands over, and lets others go first from now on. Completes when the hand-overs have begun. */
        CompletableFuture<?> giveBack();
    }

    /**
     * The locks of these elections.
     *
     * @param onPriority sets the pod's priority for all of them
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
     * @param note a file that outlives this process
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
        isCreated |= view.isCreated();
        if (askedAt.isPresent() && (isCreated || view.sidecarRestarts() > askedAt.getAsInt())) {
            decide(view.creation());
        } else if (isCreated) {
            // A later process sees the container too, so the note may stay.
            if (wantsRestart) {
                wantsRestart = false;
                environment.after(LAST_PROBE.toNanos(), () -> hasAsked = false);
            }
        } else if (askedAt.isEmpty() && view.creation() != Creation.UNSTOPPABLE) {
            watch(view);
        }
        if (view.creation() == Creation.BLOCKED
                && (isCreated || (!wantsRestart && !holdsBackStart && locks.areAllHeld()))) {
            pod.allowStart(true);
        }
        if (!isCreated && (askedAt.isPresent() || locks.isAnyHeld())) {
            nextRead = environment.after(READ_EVERY.toNanos(), pod::read);
        }
    }

    /** Gives back only if the note is gone. With the old count, a later process would trust an outdated status. */
    private void decide(Creation creation) {
        askedAt = OptionalInt.empty();
        boolean isStopped = creation == Creation.FOLLOWS_PROBE || (creation == Creation.BLOCKED && startedBlocked);
        if (!note.toFile().delete() || isCreated || !isStopped) {
            holdsBackStart = false;
        } else {
            log.warn("{}; handing over", WHY);
            locks.giveBack().thenRun(() -> holdsBackStart = false);
        }
    }

    private void watch(PodView view) {
        Tick now = environment.now();
        if (view.containers() != Containers.FAILING || !locks.isAnyHeld()) {
            failingSince = null;
            return;
        }
        failingSince = failingSince == null ? now : failingSince;
        boolean restartsAtOnce = view.sidecarRestarts() == 0 || now.leastSince(startedAt) > BACK_OFF_ENDS.toNanos();
        if (!wantsRestart && restartsAtOnce && now.leastSince(failingSince) >= Containers.PROOF.toNanos()) {
            locks.isBetterWaiting().thenAccept(isWaiting -> {
                if (isWaiting) {
                    environment.after(0, () -> askForRestart(view));
                }
            });
        }
    }

    private synchronized void askForRestart(PodView view) {
        try {
            Files.writeString(note, Integer.toString(view.sidecarRestarts()));
            if (!isCreated && view.creation() != Creation.FOLLOWS_PROBE) {
                pod.allowStart(false);
            }
            hasAsked |= !isCreated;
            wantsRestart = !isCreated;
            log.warn("{}; failing the liveness probe, so that the kubelet restarts this sidecar", WHY);
        } catch (IOException e) {
            log.atWarn().addKeyValue("reason", e.toString()).log("cannot write {}, so this pod keeps its locks", note);
        }
    }
}
