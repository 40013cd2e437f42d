package dev.holdfast.operator.lock.pods;

import static dev.holdfast.operator.lock.pods.PodStates.hasSidecarPassedStartupProbe;
import static dev.holdfast.operator.lock.pods.PodStates.isSidecarRunning;
import static java.util.stream.Collectors.toSet;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Reads what one pod says about its locks, in its conditions, annotations and readiness gates. */
public final class PodReports {

    private PodReports() {}

    /** The comma-separated values of an annotation. */
    static Stream<String> annotationValues(Pod pod, String name) {
        String values = pod.getMetadata().getAnnotations().getOrDefault(name, "");
        return Arrays.stream(values.split(",", -1)).map(String::strip).filter(value -> !value.isEmpty());
    }

    /**
     * The names of the locks in the pod's annotation. The webhook's limit on their number is applied again, because a
     * user may have edited the annotation since admission.
     */
    public static Set<String> locksOf(Pod pod) {
        return annotationValues(pod, PodContract.LOCKS_ANNOTATION)
                .limit(PodContract.MAX_LOCKS)
                .collect(toSet());
    }

    public static Optional<PodCondition> lockConditionOf(String lock, Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> condition.getType().equals(PodContract.conditionType(lock)))
                .findAny();
    }

    /** The parsed message of the pod's condition for this lock, or an empty message if it has no such condition. */
    public static ConditionMessage conditionMessage(String lock, Pod pod) {
        return ConditionMessage.parse(
                lockConditionOf(lock, pod).map(PodCondition::getMessage).orElse(""));
    }

    /** The cause that the pod's condition gives for not holding the lock. */
    public static Optional<Cause> notHeldCause(String lock, Pod pod) {
        return lockConditionOf(lock, pod)
                .flatMap(it -> ConditionMessage.parse(it.getMessage()).cause(it.getReason()));
    }

    /** Whether the pod's program runs under holdfast-run, and so only while the pod holds the lock. */
    public static boolean runsUnderHoldfastRun(String lock, Pod pod) {
        return conditionMessage(lock, pod).has(Flag.SUPERVISED);
    }

    /**
     * Whether the pod reports that all workers of its application have exited or stopped polling the sidecar. A holder
     * does not report this while its sidecar is still looking for a standby to take the lock over.
     */
    public static boolean reportsNoLiveWorker(String lock, Pod pod) {
        return conditionMessage(lock, pod).has(Flag.WITHOUT_WORKER);
    }

    /** Whether the pod has this lock's readiness gate, so that it is Ready only while it holds the lock. */
    public static boolean hasReadinessGate(String lock, Pod pod) {
        return pod.getSpec().getReadinessGates().stream()
                .anyMatch(gate -> PodContract.conditionType(lock).equals(gate.getConditionType()));
    }

    /**
     * Whether the pod has the start policy {@code WhenHeld}, and its running sidecar has not yet let the application
     * start.
     */
    public static boolean isWaitingForLocksBeforeStart(Pod pod) {
        return annotationValues(pod, PodContract.START_ANNOTATION).anyMatch(Start.WhenHeld.name()::equals)
                && isSidecarRunning(pod)
                && !hasSidecarPassedStartupProbe(pod);
    }
}
