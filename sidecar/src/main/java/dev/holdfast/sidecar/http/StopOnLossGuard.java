package dev.holdfast.sidecar.http;

import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether the containers of a pod with {@code holdfast.dev/on-lost: Stop} may keep running. Their liveness
 * probes query it every second. Thread-safe.
 *
 * <p>The kubelet kills the containers at most {@code containerStopTimeout} after their last successful probe. So a
 * probe succeeds only if every lock is certain to stay held for that long. The containers therefore stop before another
 * pod gets a lock, even if the sidecar dies, and no saved state is needed. The kubelet tolerates a few failed probes,
 * so the application survives a sidecar restart or a late lease renewal.
 */
public final class StopOnLossGuard {

    private static final Logger log = LoggerFactory.getLogger("election");

    /**
     * The sidecar's termination message file. The kubelet copies its text to the container's status when the container
     * exits.
     */
    private static final Path TERMINATION_MESSAGE_PATH = Path.of("/dev/termination-log");

    /**
     * How long this pod stops campaigning after it has given up a lease that is shorter than its containers need to
     * stop. Meanwhile, a pod whose containers stop faster can acquire the lock.
     */
    private static final Duration STAND_DOWN_AFTER_TOO_SHORT_LEASE = Duration.ofSeconds(10);

    private final List<InternalElection> elections;
    private final Duration containerStopTimeout;
    private final Path terminationMessagePath;

    /**
     * Whether a liveness probe has ever succeeded, which shows that the containers have started. Before that, losing a
     * lock is not final, and the pod can wait for it again.
     */
    private boolean hasProbeSucceeded;

    private boolean isSidecarStopping;
    private @Nullable FailedProbe permanentFailure;
    private Optional<FailedProbe> lastReportedFailure = Optional.empty();

    /**
     * The reason why the containers' liveness probe fails.
     *
     * @param isFinal whether all later probes fail too
     */
    record FailedProbe(String reason, boolean isFinal) {}

    StopOnLossGuard(List<InternalElection> elections, Duration containerStopTimeout, Path terminationMessagePath) {
        this.elections = List.copyOf(elections);
        this.containerStopTimeout = containerStopTimeout;
        this.terminationMessagePath = terminationMessagePath;
        elections.forEach(election -> election.observe(event -> onEvent(election, event)));
    }

    /**
     * Creates a guard if {@link SidecarVariables#STOP_WITHIN} is set. Call it before the elections start, so that the
     * guard misses no events.
     *
     * @throws IllegalArgumentException if the variable is invalid; the message says what to set
     */
    public static Optional<StopOnLossGuard> fromEnvironment(
            Map<String, String> environment, List<InternalElection> elections) {
        return Optional.ofNullable(environment.get(SidecarVariables.STOP_WITHIN))
                .map(text -> {
                    if (!text.matches("[1-9]\\d{0,5}s")) {
                        throw new IllegalArgumentException(
                                SidecarVariables.STOP_WITHIN + " is \"" + text + "\"; set whole seconds, such as 15s");
                    }
                    Duration time = Duration.ofSeconds(Long.parseLong(text.substring(0, text.length() - 1)));
                    return new StopOnLossGuard(elections, time, TERMINATION_MESSAGE_PATH);
                });
    }

    /**
     * Whether all locks are valid for long enough to start the containers. It only checks, and does not make a
     * hand-over wait.
     */
    synchronized boolean mayContainersStart() {
        return findProbeFailure(InternalElection::leadership).isEmpty();
    }

    /**
     * Guarantees that no other pod gets the locks while the containers start, and returns whether that succeeded. The
     * guarantee lasts up to twice {@code containerStopTimeout}, the time that the kubelet needs to stop the containers.
     * The time is doubled because only liveness probes extend the guarantee, and the first one comes some time after
     * the start.
     */
    synchronized boolean tryGrantValidityForContainerStart() {
        return tryGrantValidity(containerStopTimeout.multipliedBy(2)).isEmpty();
    }

    /** Handles a liveness probe. Returns empty if the containers may keep running. */
    synchronized Optional<FailedProbe> checkLiveness() {
        Optional<FailedProbe> refusal = tryGrantValidity(containerStopTimeout);
        hasProbeSucceeded |= refusal.isEmpty();
        if (!isSidecarStopping && !refusal.equals(lastReportedFailure)) {
            lastReportedFailure = refusal;
            reportProbeResult(refusal);
        }
        return refusal;
    }

    /**
     * Hands over each lock whose validity is shorter than the time needed to stop the containers. Does nothing once
     * they have started. The lease duration may have been shortened after the admission webhook checked it. This pod
     * would then hold the lock, but could never start its containers.
     */
    synchronized void handOverLeasesShorterThanStopTimeout() {
        for (InternalElection election : elections) {
            if (!hasProbeSucceeded
                    && election.leadership() instanceof Leadership.Leading leading
                    && isValidityTooShort(leading)) {
                log.atWarn()
                        .addKeyValue("lock", election.lock())
                        .addKeyValue("neededLeaseDuration", containerStopTimeout.multipliedBy(2))
                        .log("the lease is too short for holdfast.dev/on-lost: Stop; the containers do not start");
                var _ = election.handOver(Optional.of(STAND_DOWN_AFTER_TOO_SHORT_LEASE));
            }
        }
    }

    /**
     * Guarantees that no other pod gets any of the locks for up to {@code validity}, or returns why the probe must
     * fail. A guarantee delays the lock's hand-over. So all locks are checked first, and a probe that fails for one
     * lock does not delay the hand-over of the others.
     */
    private Optional<FailedProbe> tryGrantValidity(Duration validity) {
        return findProbeFailure(InternalElection::leadership)
                .or(() -> findProbeFailure(election -> election.promise(validity)));
    }

    private Optional<FailedProbe> findProbeFailure(Function<InternalElection, Leadership> leadershipOf) {
        if (permanentFailure != null) {
            return Optional.of(permanentFailure);
        }
        for (InternalElection election : elections) {
            if (!(leadershipOf.apply(election) instanceof Leadership.Leading leading) || leading.handingOver()) {
                return Optional.of(new FailedProbe("this pod does not hold lock " + election.lock(), false));
            }
            if (isValidityTooShort(leading)) {
                return Optional.of(new FailedProbe(
                        "lock " + election.lock() + " is certain for less than " + containerStopTimeout.toSeconds()
                                + "s: its renewals fail, or its maxHold is nearly over",
                        false));
            }
        }
        return Optional.empty();
    }

    private boolean isValidityTooShort(Leadership.Leading leading) {
        return leading.validFor().compareTo(containerStopTimeout) < 0;
    }

    private void onEvent(InternalElection election, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.HandingOver handingOver -> onTermEndingOrEnded(election, handingOver.reason());
            case ElectionEvent.Lost lost -> onTermEndingOrEnded(election, lost.reason());
            default -> {}
        }
    }

    /**
     * Fails all future liveness probes when a term ends, or its hand-over begins, after the containers have started.
     * They must not continue under a later fencing token, because another pod may have held the lock in between.
     */
    private synchronized void onTermEndingOrEnded(InternalElection election, Reason reason) {
        if (!hasProbeSucceeded || permanentFailure != null) {
            return;
        }
        permanentFailure = new FailedProbe("lock " + election.lock() + ' ' + describeReason(reason), true);
        if (reason == Reason.STOPPED) {
            // The sidecar is shutting down, usually because the application has finished, so do not log the failing
            // probes.
            isSidecarStopping = true;
        } else {
            elections.forEach(InternalElection::stop);
        }
    }

    private static String describeReason(Reason reason) {
        return switch (reason) {
            case LOST -> "was lost: its lease was not renewed in time";
            case RESIGNED -> "was given up by the application";
            case HANDED_OVER -> "was handed over on request";
            case MAX_HOLD -> "was held for its maxHold";
            case FEWER_HOLDERS -> "allows fewer holders now";
            case UNHEALTHY -> "was handed over: the application is not healthy";
            case OUT_OF_ORDER -> "was handed over: an earlier lock of this pod has ended";
            case STOPPED -> "was handed over: the sidecar ends";
        };
    }

    /**
     * Logs a changed probe result, and writes it to the termination message. The kubelet's Event shows only the status
     * code of a failed probe, so this is how the reason reaches the pod's status.
     */
    private void reportProbeResult(Optional<FailedProbe> refusal) {
        refusal.ifPresentOrElse(
                why -> log.atWarn()
                        .addKeyValue("reason", why.reason())
                        .log("liveness probes fail; if that lasts, the kubelet ends the containers"),
                () -> log.info("liveness probes succeed again"));
        String text = refusal.map(
                        why -> "holdfast.dev/on-lost: Stop failed the liveness probes, because " + why.reason())
                .orElse("");
        try {
            Files.writeString(
                    terminationMessagePath, text, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING);
        } catch (IOException e) {
            log.atDebug().setCause(e).log("cannot write the termination message");
        }
    }
}
