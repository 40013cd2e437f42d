package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.operator.api.Trimmed;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Optional;

/**
 * Decides whether a Mutex lock's file {@linkplain LockFile.LeaseLimit#isRequired requires} its {@code maxLeaseDuration}. Only
 * then does the limit shorten the quarantine, because older sidecars refuse such a file instead of ignoring the limit. So a
 * wrong decision never costs exclusion, and these rules only keep older sidecars working.
 *
 * @param isLimitRequired whether no sidecar of the lock seems to be older
 * @param older the image of a sidecar that has refused the file, while pods have it or would get it
 */
record SidecarVersions(boolean isLimitRequired, Optional<String> older) {

    /** For a lock whose limit cannot shorten a quarantine. */
    static final SidecarVersions ANY = new SidecarVersions(false, Optional.empty());

    /**
     * The decision for the next file.
     *
     * @param injected the image that new pods get
     */
    SidecarVersions next(String injected, List<Pod> living) {
        List<String> images = living.stream().map(SidecarVersions::imageOf).toList();
        Optional<String> refusing = older.filter(image -> image.equals(name(injected)) || images.contains(image))
                .or(() -> living.stream()
                        .filter(pod -> isLimitRequired && LockHolders.hasRefusedConfiguration(pod))
                        .map(SidecarVersions::imageOf)
                        .findAny());
        boolean areAllCurrent = images.stream().allMatch(name(injected)::equals);
        return new SidecarVersions(refusing.isEmpty() && (isLimitRequired || areAllCurrent), refusing);
    }

    private static String imageOf(Pod pod) {
        return name(pod.getMetadata().getAnnotations().getOrDefault(Trimmed.SIDECAR_IMAGE, ""));
    }

    /** Without the registry, which another webhook may change. */
    private static String name(String image) {
        return image.substring(image.lastIndexOf('/') + 1);
    }
}
