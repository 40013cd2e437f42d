package dev.holdfast.sidecar.pod;

import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Determines when the application's containers start, and what that implies for the pod's Leader locks. Immutable. */
public sealed interface StartPolicy permits StartAlways, StartWhenHeld {

    /** Returns the policy for the configured start mode and this process's environment variables. */
    static StartPolicy of(Start start, Map<String, String> variables) {
        return switch (start) {
            case Always, WhenServing, Immediately -> new StartAlways();
            case WhenHeld ->
                new StartWhenHeld(
                        variables.containsKey(SidecarVariables.STOP_WITHIN),
                        "".equals(variables.get(SidecarVariables.MAY_START)));
        };
    }

    /**
     * Whether the health port is bound before the configuration is read. That keeps the kubelet's call of the
     * {@code preStop} hook from being refused if the application exits before the sidecar has started.
     *
     * <p>False with the start policy {@code WhenHeld}, whose application starts only after the sidecar and so cannot
     * exit that early. There, an early bind would only make probes hang while the sidecar restarts.
     */
    static boolean opensHealthPortEarly(Map<String, String> variables) {
        return !Start.WhenHeld.name().equals(variables.get(SidecarVariables.START));
    }

    /**
     * Starts monitoring whether the application can work. Call it before the elections start.
     *
     * @param leaders the elections of all Leader locks
     * @param onPriority sets the pod's priority for all of those locks
     * @param restartRequestMarkerFile the path of a marker file that survives a sidecar restart; empty if there is none, or if the pod
     *     cannot be read from the API server
     */
    PodWatch startPodWatch(
            Environment environment,
            OwnPod pod,
            List<InternalElection> leaders,
            Consumer<CandidatePriority> onPriority,
            Optional<Path> restartRequestMarkerFile);

    /** Sets the order in which the pod acquires its Leader locks, if it needs one. Call it before the elections start. */
    void enforceLockAcquisitionOrder(List<InternalElection> leaders);

    /** The locks that the pod must hold before its startup probe passes. */
    List<InternalElection> locksRequiredForStartup(List<InternalElection> leaders);

    /**
     * Returns why the startup probe must fail regardless of the locks that the pod holds; empty if there is no such
     * reason.
     *
     * @param noLocksReason present if this pod never acquires a lock
     * @param noQuorumReason supplies a reason while the sidecar waits for its first quorum of Redis nodes
     */
    Optional<String> startupBlockReason(Optional<String> noLocksReason, Supplier<Optional<String>> noQuorumReason);

    /** Builds the warning to log when this pod will never acquire a lock, from the given reason. */
    String formatNoLocksWarning(String reason);

    /** Whether the pod competes for a lock before the lock's {@code appHealth} check has passed for the first time. */
    boolean isPresumedHealthyBeforeFirstProbe();

    /**
     * Whether this failure of the {@code appHealth} check indicates that a container is starting. If so, failures are
     * ignored until the next success.
     */
    boolean isStartupFailure(Exception probeFailure);

    /**
     * The rules by which this pod assigns the terms of its Leader locks to workers, {@code LEADER} or
     * {@code WHEN_HELD}. They determine whether a term ends or continues when its worker is gone.
     */
    WorkerCoordinator.LockKind leaderLockKind();

    /**
     * Whether the sidecar follows hand-over requests. False if the containers would keep running without the lock, as
     * in a {@code WhenHeld} pod without {@code holdfast.dev/on-lost: Stop}, which only the last release admits.
     */
    boolean mayHandOverOnRequest();

    /**
     * Whether the application may work without polling the sidecar. If so, it is only certain to have stopped once the
     * kubelet has killed it.
     */
    boolean mayApplicationWorkWithoutPolling();
}
