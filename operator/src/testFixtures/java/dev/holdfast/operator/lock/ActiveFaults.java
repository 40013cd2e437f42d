package dev.holdfast.operator.lock;

import dev.holdfast.operator.lock.FaultSchedule.Fault;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import java.util.ArrayList;
import java.util.List;

/**
 * The simulated faults that have started and not yet healed, with the pods or operator replicas that they affect. Each
 * pod runs on a Kubernetes node with the pod's name.
 */
final class ActiveFaults {

    private record ActiveFault(Fault fault, List<String> victims) {}

    private final List<ActiveFault> active = new ArrayList<>();

    void begin(Fault fault, List<String> victims) {
        active.add(new ActiveFault(fault, victims));
    }

    void heal(Fault fault) {
        active.removeIf(activeFault -> activeFault.fault.equals(fault));
    }

    boolean has(String victim, Kind kind) {
        return has(victim, kind, "");
    }

    /** @param resource empty for any */
    boolean has(String victim, Kind kind, String resource) {
        for (ActiveFault activeFault : active) {
            if (activeFault.fault.kind() == kind
                    && activeFault.victims.contains(victim)
                    && (resource.isEmpty() || activeFault.fault.resources().contains(resource))) {
                return true;
            }
        }
        return false;
    }

    boolean isRunning(String pod) {
        return !has(pod, Kind.CRASHED_POD) && !has(pod, Kind.DEAD_NODE);
    }

    boolean areContainersReady(String pod) {
        return isRunning(pod) && !has(pod, Kind.UNREADY_POD);
    }

    boolean isKubeletConnected(String pod) {
        return !has(pod, Kind.CUT_OFF_NODE) && !has(pod, Kind.DEAD_NODE);
    }

    boolean canReport(String pod) {
        return isRunning(pod) && isKubeletConnected(pod) && !has(pod, Kind.POD_WITHOUT_API_SERVER);
    }
}
