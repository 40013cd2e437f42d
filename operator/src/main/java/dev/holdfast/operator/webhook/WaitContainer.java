package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.operator.webhook.Injection.Addition;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.EnvVarBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.Volume;
import io.fabric8.kubernetes.api.model.VolumeBuilder;
import io.fabric8.kubernetes.api.model.VolumeMount;
import io.fabric8.kubernetes.api.model.VolumeMountBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.stream.IntStream;

/**
 * Keeps a {@code WhenHeld} pod from starting if the kubelet skips the sidecar's startup probe. An ordinary init container
 * follows the sidecar, and exits when the pod holds its locks.
 *
 * <p>After that exit, the kubelet no longer waits for the probe. A holder whose containers cannot be created could then
 * never hand over. So each container also mounts an empty directory that is named by {@code holdfast.dev/may-start}. While
 * the sidecar empties that annotation, the kubelet creates no container. See decision 62.
 */
final class WaitContainer {
    private static final String VOLUME = "holdfast-start";

    private WaitContainer() {}

    /** Builds the container from the pod's new sidecar. */
    static Container of(Container sidecar, SidecarPorts ports, ResourceRequirements resources) {
        Container wait = new ContainerBuilder()
                .withName(PodContract.WAIT_CONTAINER)
                .withImage(sidecar.getImage())
                .withImagePullPolicy(sidecar.getImagePullPolicy())
                .withArgs(PodContract.WAIT_ARGUMENT)
                .withEnv(new EnvVar(SidecarVariables.HEALTH_PORT, Integer.toString(ports.health()), null))
                .withResources(resources)
                .withSecurityContext(sidecar.getSecurityContext())
                .withTerminationMessagePolicy(sidecar.getTerminationMessagePolicy())
                .build();
        return SidecarContainer.forElections(wait, 0);
    }

    static boolean isOurs(Container container) {
        return PodContract.WAIT_CONTAINER.equals(container.getName())
                && container.getArgs().contains(PodContract.WAIT_ARGUMENT);
    }

    /** Its place among the init containers of a pod that has one already, as a copy or in a second review. */
    static OptionalInt in(PodSpec pod) {
        List<Container> containers = pod.getInitContainers();
        return IntStream.range(0, containers.size())
                .filter(i -> isOurs(containers.get(i)))
                .findFirst();
    }

    /** The sidecar, with the variable that shows it what the kubelet knew of the annotation. */
    static Container tell(Container sidecar) {
        return new ContainerBuilder(sidecar).addToEnv(variable()).build();
    }

    /** Inserts the container, or replaces that of a copy. Apply it after the sidecar is inserted as the first one. */
    static Addition insertion(PodSpec pod, Container wait) {
        OptionalInt present = in(pod);
        return present.isPresent()
                ? new Addition("replace", "/spec/initContainers/" + (present.getAsInt() + 1), wait)
                : new Addition("/spec/initContainers/1", wait);
    }

    /** It has no files, because the application can choose the mounted path. */
    static Volume volume() {
        return new VolumeBuilder()
                .withName(VOLUME)
                .withNewDownwardAPI()
                .endDownwardAPI()
                .build();
    }

    /** Adds the annotation, and the missing mounts. Apply them after {@link Environments}, which gives each container a variable. */
    static List<Addition> additions(Pod pod) {
        List<Addition> patch = new ArrayList<>();
        if (!"true".equals(pod.getMetadata().getAnnotations().get(PodContract.MAY_START_ANNOTATION))) {
            patch.add(Addition.ofAnnotation(PodContract.MAY_START_ANNOTATION, "true"));
        }
        List<Container> containers = pod.getSpec().getContainers();
        for (int i = 0; i < containers.size(); i++) {
            List<VolumeMount> mounts = containers.get(i).getVolumeMounts();
            if (mounts.stream().noneMatch(mount -> VOLUME.equals(mount.getName()))) {
                String path = "/spec/containers/" + i;
                patch.add(new Addition(path + "/env/0", variable()));
                patch.add(
                        mounts.isEmpty()
                                ? new Addition(path + "/volumeMounts", List.of(mount()))
                                : new Addition(path + "/volumeMounts/0", mount()));
            }
        }
        return patch;
    }

    private static EnvVar variable() {
        return new EnvVarBuilder()
                .withName(SidecarVariables.MAY_START)
                .withNewValueFrom()
                .withNewFieldRef("v1", "metadata.annotations['" + PodContract.MAY_START_ANNOTATION + "']")
                .endValueFrom()
                .build();
    }

    /** In /dev, because that is neither part of the image nor read-only. */
    private static VolumeMount mount() {
        return new VolumeMountBuilder()
                .withName(VOLUME)
                .withMountPath("/dev/" + VOLUME)
                .withSubPathExpr("$(" + SidecarVariables.MAY_START + ")")
                .withReadOnly(true)
                .build();
    }
}
