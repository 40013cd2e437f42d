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
 * <p>The init container alone leaves a gap. Once it has exited, the kubelet starts the application's containers as soon
 * as it can, without waiting for the probe. If they are delayed, the pod cannot safely hand its lock over, because they
 * might still start afterwards.
 *
 * <p>A volume mount closes that gap. Each application container mounts an empty volume, with the value of the
 * {@code holdfast.dev/may-start} annotation as the subpath. The kubelet cannot create a container whose subpath expands
 * to an empty value, so the sidecar blocks the start by emptying the annotation. See decision 62 in DECISIONS.md.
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
     * Builds the empty volume with which the sidecar can block the start of the application's containers. Each
     * container mounts it with the value of the {@code holdfast.dev/may-start} annotation as the subpath, and the
     * kubelet cannot create the container while that value is empty. The volume has no files, because the application
     * can edit the annotation and could otherwise expose one.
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
