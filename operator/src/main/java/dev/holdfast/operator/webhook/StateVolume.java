package dev.holdfast.operator.webhook;

import dev.holdfast.contract.SidecarVariables;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.ContainerBuilder;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.Volume;
import io.fabric8.kubernetes.api.model.VolumeBuilder;
import io.fabric8.kubernetes.api.model.VolumeMount;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The volume in which the sidecar saves its leases, so that it can resume them after a restart. It is in memory, because
 * the saved times mean nothing after a reboot.
 */
record StateVolume(String name) {
    private static final String USUAL_NAME = "holdfast-state";
    private static final String MOUNT_PATH = "/var/run/holdfast";

    /** A pod that has its sidecar already gets the volume only if that sidecar mounts it. */
    static Optional<StateVolume> of(PodSpec pod, InjectionSettings settings) {
        Optional<Container> sidecar = SidecarContainer.in(pod);
        if (sidecar.isPresent()) {
            return sidecar.get().getVolumeMounts().stream()
                    .filter(mount -> MOUNT_PATH.equals(mount.getMountPath()))
                    .findAny()
                    .map(mount -> new StateVolume(mount.getName()));
        }
        return settings.sidecarsResume() ? Optional.of(withFreeName(pod)) : Optional.empty();
    }

    /**
     * Older webhooks accepted pods with their own volume of the usual name, so this one does too. A volume that an
     * earlier injection has left in a copy is used again.
     */
    private static StateVolume withFreeName(PodSpec pod) {
        Set<String> taken = new HashSet<>();
        Stream.concat(pod.getInitContainers().stream(), pod.getContainers().stream())
                .flatMap(container -> container.getVolumeMounts().stream())
                .map(VolumeMount::getName)
                .forEach(taken::add);
        pod.getVolumes().stream()
                .filter(volume -> !volume.equals(new StateVolume(volume.getName()).volume()))
                .map(Volume::getName)
                .forEach(taken::add);
        String name = USUAL_NAME;
        for (int number = 2; taken.contains(name); number++) {
            name = USUAL_NAME + '-' + number;
        }
        return new StateVolume(name);
    }

    Volume volume() {
        return new VolumeBuilder()
                .withName(name)
                .withNewEmptyDir()
                .withMedium("Memory")
                .withSizeLimit(new Quantity("16Mi"))
                .endEmptyDir()
                .build();
    }

    Container mountIn(Container sidecar) {
        return new ContainerBuilder(sidecar)
                .addToEnv(new EnvVar(SidecarVariables.STATE, MOUNT_PATH, null))
                .addNewVolumeMount()
                .withName(name)
                .withMountPath(MOUNT_PATH)
                .endVolumeMount()
                .build();
    }
}
