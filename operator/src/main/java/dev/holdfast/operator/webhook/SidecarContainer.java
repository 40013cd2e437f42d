package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ProbePaths;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.contract.Start;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Objects;
import java.util.Optional;

/** Builds the sidecar's container from {@code resources/manifests/sidecar.yaml} and the operator's settings. */
final class SidecarContainer {
    private static final long ROOT_UID = 0;
    private static final long NON_ROOT_UID = 65_532;
    private static final int MIN_ELECTIONS_FOR_LARGER_JVM_PROFILE = 10;

    // This template is shared. Copy it before making changes.
    private static final Container TEMPLATE = Serialization.unmarshal(
            Objects.requireNonNull(SidecarContainer.class.getResourceAsStream("/manifests/sidecar.yaml")),
            Container.class);

    private SidecarContainer() {}

    static Container of(InjectionSettings settings, Start start, PodSpec pod) {
        // Pass the start mode Immediately as Always, because the sidecar behaves the same in both. They differ
        // only in the container's probes.
        Start sidecarStartMode = start == Start.WhenHeld ? start : Start.Always;
        ContainerBuilder sidecar = new ContainerBuilder(TEMPLATE)
                .withImage(settings.sidecarImage())
                .withImagePullPolicy(settings.pullPolicy())
                .withResources(settings.sidecarResources())
                .addToEnv(new EnvVar(SidecarVariables.START, sidecarStartMode.name(), null));
        if (!settings.logLevel().isEmpty()) {
            sidecar.addToEnv(new EnvVar("HOLDFAST_LOG_LEVEL", settings.logLevel(), null));
        }
        if (settings.resumesLeasesAfterRestart()) {
            // Use /dev/shm instead of an emptyDir, because kubectl drain refuses to evict pods that have one.
            sidecar.addToEnv(new EnvVar(SidecarVariables.SHARED_MEMORY, "/dev/shm", null));
        }
        if (start == Start.Immediately) {
            sidecar.withStartupProbe(null)
                    // Without a delay, the first liveness probe would often fail and cause a warning Event.
                    .editLivenessProbe()
                    .withInitialDelaySeconds(TEMPLATE.getLivenessProbe().getPeriodSeconds())
                    .endLivenessProbe();
        }
        if (start == Start.WhenHeld) {
            sidecar.editStartupProbe()
                    // The startup probe is a long poll: the sidecar responds once it holds its locks, or after 25 s.
                    .editHttpGet()
                    .withPath(ProbePaths.STARTUP + "?wait")
                    .endHttpGet()
                    .withTimeoutSeconds(30)
                    // A pod may wait for its lock for days, and a restart would not help.
                    .withFailureThreshold(Integer.MAX_VALUE)
                    .endStartupProbe();
        }
        // If the pod runs as root, give the sidecar a non-root user, or the kubelet would refuse to start it.
        if (pod.getSecurityContext() != null
                && Objects.equals(pod.getSecurityContext().getRunAsUser(), ROOT_UID)) {
            sidecar.editSecurityContext().withRunAsUser(NON_ROOT_UID).endSecurityContext();
        }
        return sidecar.build();
    }

    /**
     * Passes the name of the pod's Kubernetes node to the sidecar, so that a shard can get a standby on a different
     * node.
     */
    static Container withKubernetesNodeName(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .addNewEnv()
                .withName(SidecarVariables.MACHINE)
                .withNewValueFrom()
                .withNewFieldRef("v1", "spec.nodeName")
                .endValueFrom()
                .endEnv()
                .build();
    }

    /**
     * Selects the JVM options for a sidecar that runs only elections, in a pod without Mutex locks. It does so by
     * setting the container's working directory, from which the image chooses its options. The options are not passed in an environment variable, because the JVM would then print a log line
     * that is not JSON.
     */
    static Container withJvmOptionsForElections(Container sidecar, int electionCount) {
        return new ContainerBuilder(sidecar)
                .withWorkingDir("/app/profiles/"
                        + (electionCount < MIN_ELECTIONS_FOR_LARGER_JVM_PROFILE ? "elections" : "many-elections"))
                .build();
    }

    /**
     * Removes the seccomp profile for OpenShift. Security context constraints such as {@code anyuid} reject a container
     * that sets one, and {@code restricted-v2} adds it by itself.
     */
    static Container forOpenShift(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .editSecurityContext()
                .withSeccompProfile(null)
                .endSecurityContext()
                .build();
    }

    /**
     * Returns the pod's existing sidecar. A pod has one if it was copied from an injected pod, or if the webhook is
     * reinvoked.
     */
    static Optional<Container> findIn(PodSpec pod) {
        return pod.getInitContainers().stream()
                .filter(container -> PodContract.SIDECAR.equals(container.getName()))
                .findAny();
    }

    /** Whether a container with the sidecar's name was injected by some version of this webhook. */
    static boolean isInjectedSidecar(Container container) {
        return "Always".equals(container.getRestartPolicy())
                && container.getVolumeMounts().stream()
                        .anyMatch(mount -> PodContract.SIDECAR.equals(mount.getName())
                                && SidecarFiles.DIRECTORY.equals(mount.getMountPath()));
    }
}
