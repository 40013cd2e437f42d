package dev.holdfast.sidecar.pod;

import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.workers.Workers;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** When the application's containers start, and what follows from that for the pod's Leader locks. Immutable. */
public sealed interface StartPolicy permits StartAlways, StartWhenHeld {

    /** Chooses the policy of this process, whose environment has these variables. */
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
     * Whether the health port opens before the configuration is read, to catch an early {@code preStop} hook. With {@code
     * WhenHeld}, no application ends before the first sidecar has started, and the probes of a running application must
     * not wait while a sidecar restarts.
     */
    static boolean opensHealthPortEarly(Map<String, String> variables) {
        return !Start.WhenHeld.name().equals(variables.get(SidecarVariables.START));
    }

    /**
     * Begins to watch whether the application can work. Call it before the elections start.
     *
     * @param leaders the elections of all Leader locks
     * @param onPriority sets the pod's priority for all of those locks
     * @param note a file that outlives this process; empty if there is none, or if the pod cannot be read
     */
    PodWatch watch(
            Environment environment,
            OwnPod pod,
            List<Election> leaders,
            Consumer<Standing> onPriority,
            Optional<Path> note);

    /** Sets the order in which the pod acquires its Leader locks, if it needs one. Call it before the elections start. */
    void orderLocks(List<Election> leaders);

    /** The locks that the pod must hold before its startup probe passes. */
    List<Election> awaitedLocks(List<Election> leaders);

    /**
     * Why the startup probe fails whatever the pod holds; empty if there is no such reason.
     *
     * @param whyNoLocks present if this pod never takes a lock
     * @param whyNoQuorum present while the sidecar waits for its first quorum of Redis nodes
     */
    Optional<String> whyNotStart(Optional<String> whyNoLocks, Supplier<Optional<String>> whyNoQuorum);

    /** The warning of a pod that never takes a lock for this reason. */
    String warningWithoutLocks(String reason);

    /** Whether the pod campaigns before the first success of its {@code appHealth}. */
    boolean isHealthyBeforeFirstProbe();

    /** Whether this failure of {@code appHealth} means that a container starts. Then no failure counts until the next success. */
    boolean meansStarting(Exception probeFailure);

    /** What becomes of a term whose worker has gone. */
    Workers.Kind workerKind();

    /** Whether a hand-over that the operator requests must wait until the application shows that it would notice the loss. */
    boolean delaysHandOvers();

    /** Whether the application may work without polling, so that only the kubelet's kill stops it for certain. */
    boolean mayWorkWithoutPolling();
}
