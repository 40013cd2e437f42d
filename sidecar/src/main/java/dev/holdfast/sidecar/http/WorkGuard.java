package dev.holdfast.sidecar.http;

import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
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
 * Decides whether the containers of a pod with {@code holdfast.dev/on-lost: Stop} may go on. Their liveness probes ask
 * every second. Thread-safe.
 *
 * <p>The kubelet has ended the containers at most {@code stopWithin} after their last successful probe. So a probe
 * succeeds only if every lock can be promised for that long. This needs no saved state, and also holds if this process
 * dies. A few failed probes do no harm, so the work survives a restart of the sidecar or a late renewal.
 */
public final class WorkGuard {

    private static final Logger log = LoggerFactory.getLogger("election");

    /** The kubelet shows this file's text in the state of the sidecar's container, when that has ended. */
    private static final Path TERMINATION_MESSAGE = Path.of("/dev/termination-log");

    /** Lets pods go first for which the lease is long enough. */
    private static final Duration STAND_DOWN = Duration.ofSeconds(10);

    private final List<Election> elections;
    private final Duration stopWithin;
    private final Path terminationMessage;

    /** Whether a probe has succeeded. Before that, the pod may lose its locks and wait for them again. */
    private boolean hasBegun;

    private boolean isStopping;
    private @Nullable FailedProbe end;
    private Optional<FailedProbe> reported = Optional.empty();

    /**
     * Why the containers may not go on.
     *
     * @param isFinal whether all later probes fail too
     */
    record FailedProbe(String reason, boolean isFinal) {}

    WorkGuard(List<Election> elections, Duration stopWithin, Path terminationMessage) {
        this.elections = List.copyOf(elections);
        this.stopWithin = stopWithin;
        this.terminationMessage = terminationMessage;
        elections.forEach(election -> election.observe(event -> onEvent(election, event)));
    }

    /**
     * The guard that the environment asks for, if any. Call it before the elections start, or the guard misses events.
     *
     * @throws IllegalArgumentException if the variable is invalid; the message says what to set
     */
    public static Optional<WorkGuard> of(Map<String, String> environment, List<Election> elections) {
        return Optional.ofNullable(environment.get(SidecarVariables.STOP_WITHIN))
                .map(text -> {
                    if (!text.matches("[1-9]\\d{0,5}s")) {
                        throw new IllegalArgumentException(
                                SidecarVariables.STOP_WITHIN + " is \"" + text + "\"; set whole seconds, such as 15s");
                    }
                    Duration time = Duration.ofSeconds(Long.parseLong(text.substring(0, text.length() - 1)));
                    return new WorkGuard(elections, time, TERMINATION_MESSAGE);
                });
    }

    /** Whether the locks last long enough for the containers to start. Promises nothing. */
    synchronized boolean mayStart() {
        return refusal(Election::leadership).isEmpty();
    }

    /** Promises the locks to containers that start now. They need some time until their first probe. */
    synchronized boolean start() {
        return promise(stopWithin.multipliedBy(2)).isEmpty();
    }

    /** Answers a liveness probe. Empty if the containers may go on. */
    synchronized Optional<FailedProbe> probe() {
        Optional<FailedProbe> refusal = promise(stopWithin);
        hasBegun |= refusal.isEmpty();
        if (!isStopping && !refusal.equals(reported)) {
            reported = refusal;
            report(refusal);
        }
        return refusal;
    }

    /**
     * Hands over the locks whose leases are too short, if the containers still wait. Somebody may have shortened a
     * lease after the webhook checked it, and this pod would keep that lock for nothing.
     */
    synchronized void giveBackShortLeases() {
        for (Election election : elections) {
            if (!hasBegun && election.leadership() instanceof Leadership.Leading leading && isShort(leading)) {
                log.atWarn()
                        .addKeyValue("lock", election.lock())
                        .addKeyValue("neededLeaseDuration", stopWithin.multipliedBy(2))
                        .log("the lease is too short for holdfast.dev/on-lost: Stop; the containers do not start");
                var _ = election.handOver(Optional.of(STAND_DOWN));
            }
        }
    }

    /** Looks first, so that a refusal does not delay the hand-over of the other locks. */
    private Optional<FailedProbe> promise(Duration time) {
        return refusal(Election::leadership).or(() -> refusal(election -> election.promise(time)));
    }

    private Optional<FailedProbe> refusal(Function<Election, Leadership> state) {
        if (end != null) {
            return Optional.of(end);
        }
        for (Election election : elections) {
            if (!(state.apply(election) instanceof Leadership.Leading leading) || leading.handingOver()) {
                return Optional.of(new FailedProbe("this pod does not hold lock " + election.lock(), false));
            }
            if (isShort(leading)) {
                return Optional.of(new FailedProbe(
                        "lock " + election.lock() + " is certain for less than " + stopWithin.toSeconds()
                                + "s: its renewals fail, or its maxHold is nearly over",
                        false));
            }
        }
        return Optional.empty();
    }

    private boolean isShort(Leadership.Leading leading) {
        return leading.validFor().compareTo(stopWithin) < 0;
    }

    private void onEvent(Election election, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.HandingOver handingOver -> onEnd(election, handingOver.reason());
            case ElectionEvent.Lost lost -> onEnd(election, lost.reason());
            default -> {}
        }
    }

    /** Work that has begun must not go on under a later token, because another pod may have worked in between. */
    private synchronized void onEnd(Election election, Reason reason) {
        if (!hasBegun || end != null) {
            return;
        }
        end = new FailedProbe("lock " + election.lock() + ' ' + words(reason), true);
        if (reason == Reason.STOPPED) {
            // The sidecar ends, usually because the work is done. That needs no explanation.
            isStopping = true;
        } else {
            elections.forEach(Election::stop);
        }
    }

    private static String words(Reason reason) {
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

    /** The kubelet's Event shows only the status code of a failed probe, so the reason goes into the pod's status. */
    private void report(Optional<FailedProbe> refusal) {
        refusal.ifPresentOrElse(
                why -> log.atWarn()
                        .addKeyValue("reason", why.reason())
                        .log("liveness probes fail; if that lasts, the kubelet ends the containers"),
                () -> log.info("liveness probes succeed again"));
        String text = refusal.map(
                        why -> "holdfast.dev/on-lost: Stop failed the liveness probes, because " + why.reason())
                .orElse("");
        try {
            Files.writeString(terminationMessage, text, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING);
        } catch (IOException e) {
            log.atDebug().setCause(e).log("cannot write the termination message");
        }
    }
}
