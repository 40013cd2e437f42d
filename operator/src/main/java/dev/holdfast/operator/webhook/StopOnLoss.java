package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ProbePaths;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.IntOrString;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Probe;
import io.fabric8.kubernetes.api.model.ProbeBuilder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code holdfast.dev/on-lost: Stop}, which terminates a pod's containers before its lock can be lost.
 * Every pod with the start policy {@code WhenHeld} needs that annotation. It is not implied, because the last release,
 * after a rollback, would let a pod without it keep running.
 *
 * <p>Each container gets a liveness probe that calls the sidecar, so the kubelet stops it without needing the API
 * server or the operator. The sidecar is told how long stopping can take, and passes the probe only while its locks
 * remain valid for that long.
 */
final class StopOnLoss {
    /**
     * The liveness probe's failure threshold. It tolerates five seconds without responses, enough for a sidecar
     * restart.
     */
    private static final int PROBE_FAILURE_THRESHOLD = 6;

    /**
     * The longest time from the last successful probe until the kubelet acts: the failed probes, the last one's
     * timeout, and a margin.
     */
    private static final long MAX_SECONDS_TO_DETECT_PROBE_FAILURE = PROBE_FAILURE_THRESHOLD + 1 + 2;

    /** The kubelet waits at least this long after SIGTERM, also if a preStop hook has used up the grace period. */
    private static final long MIN_TERMINATION_GRACE_SECONDS = 2;

    private static final long DEFAULT_TERMINATION_GRACE_SECONDS = 30;

    /** Caps the grace period in calculations. It is longer than any lease, and prevents an overflow. */
    private static final long MAX_TERMINATION_GRACE_SECONDS = 86_400;

    private final PodSpec pod;
    private final Probe livenessProbe;

    private StopOnLoss(PodSpec pod, SidecarPorts ports) {
        this.pod = pod;
        this.livenessProbe = buildLivenessProbe(ports);
    }

    /**
     * Builds the liveness probe for the application's containers. It sets every field that the API server would
     * default, so that the webhook recognizes its own probe when it is reinvoked.
     *
     * <p>It does not set the probe's {@code terminationGracePeriodSeconds}, because the kubelet does not always honor
     * it. When the kubelet stops the last container of a pod that never restarts, it uses the pod's value instead.
     */
    private static Probe buildLivenessProbe(SidecarPorts ports) {
        return new ProbeBuilder()
                .withNewHttpGet()
                .withPath(ProbePaths.HELD)
                .withPort(new IntOrString(ports.healthPort()))
                .withScheme("HTTP")
                .endHttpGet()
                .withPeriodSeconds(1)
                .withTimeoutSeconds(1)
                .withSuccessThreshold(1)
                .withFailureThreshold(PROBE_FAILURE_THRESHOLD)
                .build();
    }

    /** Returns an instance if the pod has {@code holdfast.dev/on-lost: Stop}, and otherwise empty. */
    static Optional<StopOnLoss> of(Pod pod, SidecarPorts ports) {
        return PodContract.STOP_ON_LOSS.equals(onLostValue(pod))
                ? Optional.of(new StopOnLoss(pod.getSpec(), ports))
                : Optional.empty();
    }

    /**
     * Rejects a {@code WhenHeld} pod without {@code holdfast.dev/on-lost: Stop}, a pod with any other value, and a pod
     * whose containers the kubelet could not stop in time.
     */
    static void check(Pod pod, Start start, SidecarPorts ports, List<RequestedLock> locks) throws PodRejectedException {
        String remedy =
                start == Start.WhenHeld ? "set it to Stop, which needs restartPolicy: Never, as in a Job" : "remove it";
        Optional<String> problem = switch (onLostValue(pod)) {
            case null ->
                start == Start.WhenHeld
                        ? Optional.of(
                                "missing, so this WhenHeld pod would keep running after losing its lock; " + remedy)
                        : Optional.empty();
            case PodContract.STOP_ON_LOSS ->
                new StopOnLoss(pod.getSpec(), ports)
                        .findIncompatibility(start, locks)
                        .map(why -> "Stop, but " + why);
            case "Continue" ->
                Optional.of("Continue, which is no longer supported, because it let a pod work without its lock; "
                        + remedy);
            case String other -> Optional.of('"' + other + "\", but its only value is Stop; " + remedy);
        };
        if (problem.isPresent()) {
            throw PodRejections.badOnLostAnnotation(
                    problem.get(), locks.getFirst().name());
        }
    }

    private static @Nullable String onLostValue(Pod pod) {
        return pod.getMetadata().getAnnotations().get(PodContract.ON_LOST_ANNOTATION);
    }

    private Optional<String> findIncompatibility(Start start, List<RequestedLock> locks) {
        if (start != Start.WhenHeld) {
            return Optional.of("the containers would start without the lock; also set holdfast.dev/start: WhenHeld");
        }
        if (!"Never".equals(pod.getRestartPolicy())) {
            return Optional.of("the kubelet would restart the containers without the lock; set restartPolicy: Never,"
                    + " which Jobs and single pods allow");
        }
        if (existingSidecarIndex().isPresent()
                && indexOfEnvVarForTimeToStopContainers().isEmpty()) {
            return Optional.of(
                    "the pod is a copy of one without that annotation; remove the init container \"holdfast\" from the copy");
        }
        return pod.getInitContainers().stream()
                // Skip init containers that other webhooks have put before the sidecar, because they do not run under
                // the lock.
                .skip(existingSidecarIndex().orElse(0))
                .filter(container ->
                        !"Always".equals(container.getRestartPolicy()) && !WaitContainer.isWaitContainer(container))
                .findFirst()
                .map(container -> "no probe can end the init container \"" + container.getName()
                        + "\"; do its work in a regular container")
                .or(() -> pod.getContainers().stream()
                        .flatMap(container -> findIncompatibilityIn(container).stream()
                                .map(why -> "container \"" + container.getName() + "\" has " + why))
                        .findFirst())
                .or(() -> locks.stream()
                        .flatMap(lock -> findIncompatibilityIn(lock).stream())
                        .findFirst());
    }

    private Optional<String> findIncompatibilityIn(Container container) {
        if (container.getLivenessProbe() != null
                && !livenessProbe.equals(container.getLivenessProbe())
                && !(indexOfEnvVarForTimeToStopContainers().isPresent()
                        && IstioCompatibility.isRewrittenProbe(livenessProbe, container))) {
            return Optional.of(
                    "a livenessProbe, and Holdfast needs that place for its own; use appHealth of the lock instead");
        }
        if (container.getStartupProbe() != null) {
            return Optional.of("a startupProbe, and the kubelet would not ask the sidecar until it passes; remove it");
        }
        if (container.getLifecycle() != null && container.getLifecycle().getPostStart() != null) {
            return Optional.of("a postStart hook, and the kubelet ends no container while that runs; remove it");
        }
        if (!Objects.requireNonNullElse(container.getRestartPolicy(), "Never").equals("Never")
                || !container.getRestartPolicyRules().isEmpty()) {
            return Optional.of("its own restartPolicy, so the kubelet could restart it without the lock; remove that");
        }
        return Optional.empty();
    }

    /**
     * Returns an error if the lock's lease or {@code maxHold} is shorter than twice the time that stopping the pod can
     * take. The factor of two is needed because, just before a renewal, only a little more than half of a lease is
     * still valid.
     */
    private Optional<String> findIncompatibilityIn(RequestedLock lock) {
        Duration needed = Duration.ofSeconds(2 * maxSecondsToStopContainers());
        String field = isShorter(lock.spec().leaseDuration(), needed)
                ? "leaseDuration"
                : isShorter(lock.spec().maxHold(), needed) ? "maxHold" : "";
        if (field.isEmpty()) {
            return Optional.empty();
        }
        String otherwise = gracePeriodSeconds() > MIN_TERMINATION_GRACE_SECONDS
                ? ", or lower the pod's terminationGracePeriodSeconds from " + gracePeriodSeconds() + " (with "
                        + MIN_TERMINATION_GRACE_SECONDS + ", "
                        + 2 * maxSecondsToStopContainers(MIN_TERMINATION_GRACE_SECONDS)
                        + "s is enough)"
                : "";
        return Optional.of("the kubelet needs up to " + maxSecondsToStopContainers() + "s to end this pod, and lock \""
                + lock.name() + "\" could move sooner; set its " + field + " to at least " + needed.toSeconds() + 's'
                + otherwise);
    }

    private static boolean isShorter(@Nullable Duration time, Duration needed) {
        return time != null && time.compareTo(needed) < 0;
    }

    /** Returns how long the containers may keep running after their last successful probe. */
    private long maxSecondsToStopContainers() {
        return maxSecondsToStopContainers(Math.min(gracePeriodSeconds(), MAX_TERMINATION_GRACE_SECONDS));
    }

    /**
     * Returns the worst-case stop time for a grace period. The kubelet may stop the containers one after another, and
     * takes a second to notice each exit.
     */
    private long maxSecondsToStopContainers(long gracePeriodSeconds) {
        return MAX_SECONDS_TO_DETECT_PROBE_FAILURE
                + pod.getContainers().stream()
                        .mapToLong(container ->
                                1 + gracePeriodSeconds + (hasPreStop(container) ? MIN_TERMINATION_GRACE_SECONDS : 0))
                        .sum();
    }

    private long gracePeriodSeconds() {
        return Math.max(
                MIN_TERMINATION_GRACE_SECONDS,
                Objects.requireNonNullElse(pod.getTerminationGracePeriodSeconds(), DEFAULT_TERMINATION_GRACE_SECONDS));
    }

    private static boolean hasPreStop(Container container) {
        return container.getLifecycle() != null && container.getLifecycle().getPreStop() != null;
    }

    /**
     * Returns the sidecar with an environment variable that says how long stopping the pod's containers can take. The
     * sidecar passes their liveness probes only while its locks remain valid for at least that long.
     */
    Container withEnvVarForTimeToStopContainers(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .addToEnv(new EnvVar(SidecarVariables.STOP_WITHIN, maxSecondsToStopContainers() + "s", null))
                .build();
    }

    /**
     * Returns a patch that adds the missing probes. It also updates an existing sidecar's variable for how long
     * stopping the pod can take, because the pod may have changed since injection.
     */
    List<PatchOperation> buildPatch() {
        List<PatchOperation> patch = new ArrayList<>();
        for (int i = 0; i < pod.getContainers().size(); i++) {
            if (pod.getContainers().get(i).getLivenessProbe() == null) {
                patch.add(new PatchOperation("/spec/containers/" + i + "/livenessProbe", livenessProbe));
            }
        }
        indexOfEnvVarForTimeToStopContainers().ifPresent(variable -> {
            int sidecar = existingSidecarIndex().orElseThrow();
            String time = maxSecondsToStopContainers() + "s";
            if (!time.equals(existingSidecarEnv().get(variable).getValue())) {
                patch.add(new PatchOperation("/spec/initContainers/" + sidecar + "/env/" + variable + "/value", time));
            }
        });
        return patch;
    }

    private OptionalInt existingSidecarIndex() {
        List<Container> containers = pod.getInitContainers();
        return IntStream.range(0, containers.size())
                .filter(i -> PodContract.SIDECAR.equals(containers.get(i).getName()))
                .findFirst();
    }

    private List<EnvVar> existingSidecarEnv() {
        OptionalInt index = existingSidecarIndex();
        return index.isPresent() ? pod.getInitContainers().get(index.getAsInt()).getEnv() : List.of();
    }

    private OptionalInt indexOfEnvVarForTimeToStopContainers() {
        List<EnvVar> environment = existingSidecarEnv();
        return IntStream.range(0, environment.size())
                .filter(i ->
                        SidecarVariables.STOP_WITHIN.equals(environment.get(i).getName()))
                .findFirst();
    }
}
