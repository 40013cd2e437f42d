package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ProbePaths;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import dev.holdfast.operator.webhook.Injection.Addition;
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
 * Implements {@code holdfast.dev/on-lost: Stop}. Each container gets a liveness probe that asks the sidecar. So the
 * kubelet ends the work, and needs neither the API server nor the operator for it. The sidecar learns how long that
 * takes, and lets a probe succeed only while its locks are certain for that long.
 */
final class StopOnLoss {
    private static final String STOP = "Stop";
    private static final String CONTINUE = "Continue";

    /** The work survives five seconds without answers, in which a sidecar restarts. */
    private static final int FAILURES = 6;

    /** From the last successful probe until the kubelet acts: the failures, the last one's timeout, and a margin. */
    private static final long NOTICE_SECONDS = FAILURES + 1 + 2;

    /** The kubelet waits at least this long after SIGTERM, also if a preStop hook has used up the grace period. */
    private static final long LEAST_GRACE_SECONDS = 2;

    private static final long DEFAULT_GRACE_SECONDS = 30;

    /** Longer than any lease, and too short for an overflow. */
    private static final long LONGEST_GRACE_SECONDS = 86_400;

    private final PodSpec pod;
    private final Probe probe;

    private StopOnLoss(PodSpec pod, SidecarPorts ports) {
        this.pod = pod;
        this.probe = probe(ports);
    }

    /**
     * It has every field that the API server fills in, so a second call recognizes it. It has no grace period of its
     * own: when the kubelet ends the last container of a pod that restarts none, it uses the pod's.
     */
    private static Probe probe(SidecarPorts ports) {
        return new ProbeBuilder()
                .withNewHttpGet()
                .withPath(ProbePaths.HELD)
                .withPort(new IntOrString(ports.health()))
                .withScheme("HTTP")
                .endHttpGet()
                .withPeriodSeconds(1)
                .withTimeoutSeconds(1)
                .withSuccessThreshold(1)
                .withFailureThreshold(FAILURES)
                .build();
    }

    /** Empty if the pod does not ask for it. */
    static Optional<StopOnLoss> of(Pod pod, SidecarPorts ports) {
        return asked(pod).equals(STOP) ? Optional.of(new StopOnLoss(pod.getSpec(), ports)) : Optional.empty();
    }

    /** Refuses an unknown value, and a pod whose work the kubelet would not end in time. */
    static void check(Pod pod, Start start, SidecarPorts ports, List<WantedLock> locks) throws Refusal {
        String asked = asked(pod);
        Optional<String> problem = switch (asked) {
            case CONTINUE -> Optional.empty();
            case STOP ->
                new StopOnLoss(pod.getSpec(), ports).obstacle(start, locks).map(why -> "Stop, but " + why);
            default -> Optional.of('"' + asked + "\"; write Stop or Continue, or leave it out");
        };
        if (problem.isPresent()) {
            throw Refusals.badOnLost(problem.get());
        }
    }

    private static String asked(Pod pod) {
        return pod.getMetadata().getAnnotations().getOrDefault(PodContract.ON_LOST_ANNOTATION, CONTINUE);
    }

    private Optional<String> obstacle(Start start, List<WantedLock> locks) {
        if (start != Start.WhenHeld) {
            return Optional.of("the containers would start without the lock; also set holdfast.dev/start: WhenHeld");
        }
        if (!"Never".equals(pod.getRestartPolicy())) {
            return Optional.of("the kubelet would restart the containers without the lock; set restartPolicy: Never,"
                    + " which Jobs and single pods allow");
        }
        if (sidecarIndex().isPresent() && variableIndex().isEmpty()) {
            return Optional.of(
                    "the pod is a copy of one without that annotation; remove the init container \"holdfast\" from the copy");
        }
        return pod.getInitContainers().stream()
                // Other webhooks may put theirs before the sidecar, where they do not run under the lock.
                .skip(sidecarIndex().orElse(0))
                .filter(container -> !"Always".equals(container.getRestartPolicy()) && !WaitContainer.isOurs(container))
                .findFirst()
                .map(container -> "no probe can end the init container \"" + container.getName()
                        + "\"; do its work in a regular container")
                .or(() -> pod.getContainers().stream()
                        .flatMap(container -> obstacleIn(container).stream()
                                .map(why -> "container \"" + container.getName() + "\" has " + why))
                        .findFirst())
                .or(() -> locks.stream()
                        .flatMap(lock -> obstacleIn(lock).stream())
                        .findFirst());
    }

    private Optional<String> obstacleIn(Container container) {
        if (container.getLivenessProbe() != null
                && !probe.equals(container.getLivenessProbe())
                && !(variableIndex().isPresent() && Istio.isRedirected(probe, container))) {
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

    /** Just before a renewal, a little more than half of a lease is certain. */
    private Optional<String> obstacleIn(WantedLock lock) {
        Duration needed = Duration.ofSeconds(2 * seconds());
        String field = isShorter(lock.spec().leaseDuration(), needed)
                ? "leaseDuration"
                : isShorter(lock.spec().maxHold(), needed) ? "maxHold" : "";
        if (field.isEmpty()) {
            return Optional.empty();
        }
        String otherwise = grace() > LEAST_GRACE_SECONDS
                ? ", or lower the pod's terminationGracePeriodSeconds from " + grace() + " (with " + LEAST_GRACE_SECONDS
                        + ", " + 2 * seconds(LEAST_GRACE_SECONDS) + "s is enough)"
                : "";
        return Optional.of("the kubelet needs up to " + seconds() + "s to end this pod, and lock \"" + lock.name()
                + "\" could move sooner; set its " + field + " to at least " + needed.toSeconds() + 's' + otherwise);
    }

    private static boolean isShorter(@Nullable Duration time, Duration needed) {
        return time != null && time.compareTo(needed) < 0;
    }

    /** How long the containers may run after their last successful probe. */
    private long seconds() {
        return seconds(Math.min(grace(), LONGEST_GRACE_SECONDS));
    }

    /** The kubelet may end the containers one after the other, and needs a second to notice each end. */
    private long seconds(long grace) {
        return NOTICE_SECONDS
                + pod.getContainers().stream()
                        .mapToLong(container -> 1 + grace + (hasPreStop(container) ? LEAST_GRACE_SECONDS : 0))
                        .sum();
    }

    private long grace() {
        return Math.max(
                LEAST_GRACE_SECONDS,
                Objects.requireNonNullElse(pod.getTerminationGracePeriodSeconds(), DEFAULT_GRACE_SECONDS));
    }

    private static boolean hasPreStop(Container container) {
        return container.getLifecycle() != null && container.getLifecycle().getPreStop() != null;
    }

    /** The sidecar, with the time that it must promise. */
    Container tell(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .addToEnv(new EnvVar(SidecarVariables.STOP_WITHIN, seconds() + "s", null))
                .build();
    }

    /** Adds the missing probes. Corrects the time of a sidecar that is there, because the pod may have changed since. */
    List<Addition> additions() {
        List<Addition> patch = new ArrayList<>();
        for (int i = 0; i < pod.getContainers().size(); i++) {
            if (pod.getContainers().get(i).getLivenessProbe() == null) {
                patch.add(new Addition("/spec/containers/" + i + "/livenessProbe", probe));
            }
        }
        variableIndex().ifPresent(variable -> {
            int sidecar = sidecarIndex().orElseThrow();
            String time = seconds() + "s";
            if (!time.equals(environmentOfSidecar().get(variable).getValue())) {
                patch.add(new Addition("/spec/initContainers/" + sidecar + "/env/" + variable + "/value", time));
            }
        });
        return patch;
    }

    private OptionalInt sidecarIndex() {
        List<Container> containers = pod.getInitContainers();
        return IntStream.range(0, containers.size())
                .filter(i -> PodContract.SIDECAR.equals(containers.get(i).getName()))
                .findFirst();
    }

    private List<EnvVar> environmentOfSidecar() {
        OptionalInt index = sidecarIndex();
        return index.isPresent() ? pod.getInitContainers().get(index.getAsInt()).getEnv() : List.of();
    }

    private OptionalInt variableIndex() {
        List<EnvVar> environment = environmentOfSidecar();
        return IntStream.range(0, environment.size())
                .filter(i ->
                        SidecarVariables.STOP_WITHIN.equals(environment.get(i).getName()))
                .findFirst();
    }
}
