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
    private static final long ROOT = 0;
    private static final long USER = 65_532;
    private static final int MANY_ELECTIONS = 10;

    // Change only copies of it.
    private static final Container SIDECAR = Serialization.unmarshal(
            Objects.requireNonNull(SidecarContainer.class.getResourceAsStream("/manifests/sidecar.yaml")),
            Container.class);

    private SidecarContainer() {}

    static Container of(InjectionSettings settings, Start start, PodSpec pod) {
        // Older images know only these two values, and the others concern only the kubelet.
        Start told = start == Start.WhenHeld ? start : Start.Always;
        ContainerBuilder sidecar = new ContainerBuilder(SIDECAR)
                .withImage(settings.sidecarImage())
                .withImagePullPolicy(settings.pullPolicy())
                .withResources(settings.resources())
                .addToEnv(new EnvVar(SidecarVariables.START, told.name(), null));
        if (!settings.logLevel().isEmpty()) {
            sidecar.addToEnv(new EnvVar("HOLDFAST_LOG_LEVEL", settings.logLevel(), null));
        }
        if (settings.sidecarsResume()) {
            // Not an emptyDir, because kubectl drain refuses pods that have one.
            sidecar.addToEnv(new EnvVar(SidecarVariables.SHARED_MEMORY, "/dev/shm", null));
        }
        if (start == Start.Immediately) {
            sidecar.withStartupProbe(null)
                    // Otherwise the first probe would often fail, with a warning among the pod's Events.
                    .editLivenessProbe()
                    .withInitialDelaySeconds(SIDECAR.getLivenessProbe().getPeriodSeconds())
                    .endLivenessProbe();
        }
        if (start == Start.WhenHeld) {
            sidecar.editStartupProbe()
                    // The sidecar answers as soon as it holds its locks, or after 25 s.
                    .editHttpGet()
                    .withPath(ProbePaths.STARTUP + "?wait")
                    .endHttpGet()
                    .withTimeoutSeconds(30)
                    // A pod may wait for its lock for days, and a restart would not help.
                    .withFailureThreshold(Integer.MAX_VALUE)
                    .endStartupProbe();
        }
        // The kubelet would not start the sidecar as root.
        if (pod.getSecurityContext() != null
                && Objects.equals(pod.getSecurityContext().getRunAsUser(), ROOT)) {
            sidecar.editSecurityContext().withRunAsUser(USER).endSecurityContext();
        }
        return sidecar.build();
    }

    /** A sidecar that knows its machine, so that a shard can get a standby on another one. */
    static Container withMachine(Container sidecar) {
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
     * A sidecar with the Java options for a pod without keys. The working directory selects them, because older images ignore
     * that, and Java would announce a variable with a line in the log that is not JSON.
     */
    static Container forElections(Container sidecar, int elections) {
        return new ContainerBuilder(sidecar)
                .withWorkingDir("/app/profiles/" + (elections < MANY_ELECTIONS ? "elections" : "many-elections"))
                .build();
    }

    /** Constraints such as anyuid refuse a container that names a seccomp profile, and restricted-v2 fills it in. */
    static Container forOpenShift(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .editSecurityContext()
                .withSeccompProfile(null)
                .endSecurityContext()
                .build();
    }

    /** The sidecar of a pod that has one already, as a copy or in a second review. */
    static Optional<Container> in(PodSpec pod) {
        return pod.getInitContainers().stream()
                .filter(container -> PodContract.SIDECAR.equals(container.getName()))
                .findAny();
    }

    /** Whether any version of this webhook added the container. The container must have the sidecar's name. */
    static boolean isOurs(Container container) {
        return "Always".equals(container.getRestartPolicy())
                && container.getVolumeMounts().stream()
                        .anyMatch(mount -> PodContract.SIDECAR.equals(mount.getName())
                                && SidecarFiles.DIRECTORY.equals(mount.getMountPath()));
    }
}
