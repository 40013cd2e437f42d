package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.operator.api.TrimAnnotations;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Optional;

/**
 * Decides whether the sidecar configuration file of a Mutex lock marks its {@code maxLeaseDuration} as
 * {@linkplain LockFile.LeaseLimit#isRequired required}. Older sidecars do not enforce that limit: they reject the file
 * if it is required, and silently ignore it if it is optional.
 *
 * <p>A restarted Redis node stays out of the quorum (in quarantine) until all earlier leases have expired. Only a
 * required limit shortens that wait, because only then does every running sidecar obey it. A wrong decision here never
 * breaks mutual exclusion; it can only keep older sidecars from working.
 *
 * @param isLeaseLimitRequired whether the limit is marked as required, because no sidecar of the lock seems too old for
 *     it
 * @param incompatibleImage the image of a sidecar that has rejected the file. It is remembered as long as any pod has
 *     that image or new pods would get it
 */
record SidecarCompatibility(boolean isLeaseLimitRequired, Optional<String> incompatibleImage) {

    /**
     * The state in which {@code maxLeaseDuration} is optional, so that sidecars of any version accept the lock's file.
     * It is used if the lock has no such limit or does not use the cluster-wide node set.
     */
    static final SidecarCompatibility ANY_VERSION = new SidecarCompatibility(false, Optional.empty());

    /**
     * Computes the state for the next version of the lock's file.
     *
     * @param injectedImage the sidecar image that new pods get
     */
    SidecarCompatibility updatedForCurrentSidecars(String injectedImage, List<Pod> livePods) {
        List<String> images =
                livePods.stream().map(SidecarCompatibility::sidecarImageOf).toList();
        Optional<String> refusing = incompatibleImage
                .filter(image -> image.equals(withoutRegistry(injectedImage)) || images.contains(image))
                .or(() -> livePods.stream()
                        .filter(pod -> isLeaseLimitRequired && LockHolders.hasSidecarRejectedConfiguration(pod))
                        .map(SidecarCompatibility::sidecarImageOf)
                        .findAny());
        boolean areAllCurrent = images.stream().allMatch(withoutRegistry(injectedImage)::equals);
        return new SidecarCompatibility(refusing.isEmpty() && (isLeaseLimitRequired || areAllCurrent), refusing);
    }

    private static String sidecarImageOf(Pod pod) {
        return withoutRegistry(pod.getMetadata().getAnnotations().getOrDefault(TrimAnnotations.SIDECAR_IMAGE, ""));
    }

    /** Returns the image's name and tag without its registry and path, which another webhook may rewrite. */
    private static String withoutRegistry(String image) {
        return image.substring(image.lastIndexOf('/') + 1);
    }
}
