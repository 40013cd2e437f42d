package dev.holdfast.operator.webhook;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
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
 * Builds the init container that keeps a pod with the start policy {@code WhenHeld} from starting without its locks,
 * even if the kubelet skips the sidecar's startup probe. It runs after the sidecar, and exits once the pod holds its
 * locks.
 *
 * <p>Once this container has exited, the kubelet starts the application without waiting for the probe. If the kubelet
 * cannot create the containers yet, the pod could then never hand the lock over safely, because they might start later
 * without it. Each container therefore also mounts an empty directory whose subpath is the value of the {@code
 * holdfast.dev/may-start} annotation. While the sidecar keeps that annotation empty, the kubelet cannot create a
 * container. See decision 62 in docs/decisions.md.
 */
final class WaitContainer {
    private static final String START_GATE_VOLUME = "holdfast-start";

    private WaitContainer() {}

    /** Builds the wait container, with the image and security context of the pod's new sidecar. */
    static Container of(Container sidecar, SidecarPorts ports, ResourceRequirements resources) {
        Container wait = new ContainerBuilder()
                .withName(PodContract.WAIT_CONTAINER)
                .withImage(sidecar.getImage())
                .withImagePullPolicy(sidecar.getImagePullPolicy())
                .withArgs(PodContract.WAIT_ARGUMENT)
                .withEnv(new EnvVar(SidecarVariables.HEALTH_PORT, Integer.toString(ports.healthPort()), null))
                .withResources(resources)
                .withSecurityContext(sidecar.getSecurityContext())
                .withTerminationMessagePolicy(sidecar.getTerminationMessagePolicy())
                .build();
        return SidecarContainer.withJvmOptionsForElections(wait, 0);
    }

    static boolean isWaitContainer(Container container) {
        return PodContract.WAIT_CONTAINER.equals(container.getName())
                && container.getArgs().contains(PodContract.WAIT_ARGUMENT);
    }

    /**
     * Returns the index of an existing wait container among the init containers. A pod has one if it was copied from an
     * injected pod, or if the webhook is reinvoked.
     */
    static OptionalInt existingIndexIn(PodSpec pod) {
        List<Container> containers = pod.getInitContainers();
        return IntStream.range(0, containers.size())
                .filter(i -> isWaitContainer(containers.get(i)))
                .findFirst();
    }

    /**
     * Returns the sidecar with a variable that holds the {@code holdfast.dev/may-start} value that the kubelet saw when
     * it started the sidecar.
     */
    static Container withMayStartAnnotationAsEnvVar(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .addToEnv(envVarFromMayStartAnnotation())
                .build();
    }

    /**
     * Returns a patch operation that inserts the wait container, or replaces the one in a copied pod. Apply it after
     * the sidecar is inserted at index 0.
     */
    static PatchOperation insertOperation(PodSpec pod, Container wait) {
        OptionalInt present = existingIndexIn(pod);
        return present.isPresent()
                ? new PatchOperation("replace", "/spec/initContainers/" + (present.getAsInt() + 1), wait)
                : new PatchOperation("/spec/initContainers/1", wait);
    }

    /**
     * Builds the volume whose mounts keep the kubelet from creating containers while the {@code holdfast.dev/may-start}
     * annotation is empty. The annotation's value is the mounted subpath, and the application can edit it. The volume
     * is therefore empty, so that no subpath exposes a file.
     */
    static Volume startGateVolume() {
        return new VolumeBuilder()
                .withName(START_GATE_VOLUME)
                .withNewDownwardAPI()
                .endDownwardAPI()
                .build();
    }

    /**
     * Returns a patch that adds the {@code holdfast.dev/may-start} annotation and the missing mounts. Apply it after
     * the patch of {@link EnvVarInjector}, which ensures that each container has an {@code env} list.
     */
    static List<PatchOperation> startGatePatch(Pod pod) {
        List<PatchOperation> patch = new ArrayList<>();
        if (!"true".equals(pod.getMetadata().getAnnotations().get(PodContract.MAY_START_ANNOTATION))) {
            patch.add(PatchOperation.ofAnnotation(PodContract.MAY_START_ANNOTATION, "true"));
        }
        List<Container> containers = pod.getSpec().getContainers();
        for (int i = 0; i < containers.size(); i++) {
            List<VolumeMount> mounts = containers.get(i).getVolumeMounts();
            if (mounts.stream().noneMatch(mount -> START_GATE_VOLUME.equals(mount.getName()))) {
                String path = "/spec/containers/" + i;
                patch.add(new PatchOperation(path + "/env/0", envVarFromMayStartAnnotation()));
                patch.add(
                        mounts.isEmpty()
                                ? new PatchOperation(path + "/volumeMounts", List.of(startGateMount()))
                                : new PatchOperation(path + "/volumeMounts/0", startGateMount()));
            }
        }
        return patch;
    }

    private static EnvVar envVarFromMayStartAnnotation() {
        return new EnvVarBuilder()
                .withName(SidecarVariables.MAY_START)
                .withNewValueFrom()
                .withNewFieldRef("v1", "metadata.annotations['" + PodContract.MAY_START_ANNOTATION + "']")
                .endValueFrom()
                .build();
    }

    /**
     * Builds the mount that keeps the kubelet from creating the container while the {@code holdfast.dev/may-start}
     * annotation is empty. It is under {@code /dev}, which is neither part of the image nor read-only.
     */
    private static VolumeMount startGateMount() {
        return new VolumeMountBuilder()
                .withName(START_GATE_VOLUME)
                .withMountPath("/dev/" + START_GATE_VOLUME)
                .withSubPathExpr("$(" + SidecarVariables.MAY_START + ")")
                .withReadOnly(true)
                .build();
    }
}
