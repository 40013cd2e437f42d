package dev.holdfast.operator.webhook;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.SidecarFiles;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.External;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.KeyToPath;
import io.fabric8.kubernetes.api.model.KeyToPathBuilder;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.Volume;
import io.fabric8.kubernetes.api.model.VolumeBuilder;
import io.fabric8.kubernetes.api.model.VolumeProjection;
import io.fabric8.kubernetes.api.model.VolumeProjectionBuilder;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Builds the sidecar's two projected volumes. One contains the lock files. The other contains the Redis credentials,
 * the API server token and CA, the pod's labels, and hand-over requests.
 *
 * <p>They are separate because the kubelet stops updating a volume when one of its Secrets is deleted. If someone
 * deletes a lock while its pods run, their other locks still need a current token and password.
 */
final class SidecarVolumes {
    private static final long TOKEN_EXPIRATION_SECONDS = 3600;
    /**
     * The mode of the projected files. They are world-readable, because root owns them and the sidecar may run as any
     * user. The kubelet itself tightens the mode of the service account token: only the containers' user can read it if
     * they all run as the same user, and only the pod's {@code fsGroup} if there is one.
     */
    private static final int FILE_MODE = 0444;

    /** The name of the volume with the lock files. */
    static final String LOCKS_VOLUME_NAME = "holdfast-locks";

    private SidecarVolumes() {}

    static List<Volume> of(List<RequestedLock> locks, Collection<CredentialFiles> credentials, Start start) {
        List<VolumeProjection> sources = new ArrayList<>();
        credentials.forEach(wanted -> sources.add(credentialsProjection(wanted)));
        sources.add(serviceAccountTokenProjection());
        sources.add(apiServerCaProjection());
        sources.add(podLabelsProjection());
        locks.stream().filter(lock -> !lock.isMutex()).forEach(lock -> sources.add(resignAnnotationProjection(lock)));
        if (start == Start.WhenHeld) {
            sources.add(projectFileMarkingPodAsStartWhenHeld());
        }
        return List.of(
                volume(PodContract.SIDECAR, sources),
                volume(
                        LOCKS_VOLUME_NAME,
                        locks.stream().map(SidecarVolumes::lockFileProjection).toList()));
    }

    /**
     * Returns the volume for saved leases that {@code HOLDFAST_STATE} names, if this sidecar mounts it. New pods
     * do not get it, but a copy of a stored pod still needs it.
     */
    static Optional<Volume> legacyLeaseStateVolume(Container sidecar) {
        return sidecar.getVolumeMounts().stream()
                .filter(mount -> "/var/run/holdfast".equals(mount.getMountPath()))
                .findAny()
                .map(mount -> new VolumeBuilder()
                        .withName(mount.getName())
                        .withNewEmptyDir()
                        .withMedium("Memory")
                        .withSizeLimit(new Quantity("16Mi"))
                        .endEmptyDir()
                        .build());
    }

    private static Volume volume(String name, List<VolumeProjection> sources) {
        return new VolumeBuilder()
                .withName(name)
                .withNewProjected()
                .withDefaultMode(FILE_MODE)
                .withSources(sources)
                .endProjected()
                .build();
    }

    /**
     * Returns the names of the locks whose files the volume projects. Empty if the webhook did not create the volume.
     */
    static Set<String> locksIn(Volume volume) {
        if (volume.getProjected() == null) {
            return Set.of();
        }
        return volume.getProjected().getSources().stream()
                .map(VolumeProjection::getSecret)
                .filter(Objects::nonNull)
                .flatMap(source -> source.getItems().stream())
                .map(KeyToPath::getPath)
                .filter(path -> path.endsWith(LockFile.SUFFIX))
                .map(path -> path.substring(0, path.length() - LockFile.SUFFIX.length()))
                .collect(Collectors.toUnmodifiableSet());
    }

    private static VolumeProjection lockFileProjection(RequestedLock lock) {
        String key = LockFile.name(lock.name());
        return new VolumeProjectionBuilder()
                .withNewSecret()
                .withName(PodContract.lockObject(lock.name()))
                .withItems(item(key, key))
                .endSecret()
                .build();
    }

    private static VolumeProjection credentialsProjection(CredentialFiles wanted) {
        String folder = SidecarFiles.credentials(wanted.nodeSet()) + "/";
        return new VolumeProjectionBuilder()
                .withNewSecret()
                .withName(wanted.secret())
                .withItems(wanted.files().stream()
                        .map(file -> item(file, folder + file))
                        .toList())
                .withOptional(wanted.isOptional() ? true : null)
                .endSecret()
                .build();
    }

    /** Projects a service account token for the sidecar, because the pod may have disabled automounting. */
    private static VolumeProjection serviceAccountTokenProjection() {
        return new VolumeProjectionBuilder()
                .withNewServiceAccountToken()
                .withExpirationSeconds(TOKEN_EXPIRATION_SECONDS)
                .withPath(SidecarFiles.API_TOKEN)
                .endServiceAccountToken()
                .build();
    }

    private static VolumeProjection apiServerCaProjection() {
        return new VolumeProjectionBuilder()
                .withNewConfigMap()
                .withName("kube-root-ca.crt")
                .withItems(item("ca.crt", SidecarFiles.API_AUTHORITY))
                .endConfigMap()
                .build();
    }

    /**
     * Projects the pod's labels, which {@code prefer} matches against. Every pod gets them, because {@code prefer} may
     * be added to a lock while its pods run.
     */
    private static VolumeProjection podLabelsProjection() {
        return new VolumeProjectionBuilder()
                .withNewDownwardAPI()
                .addNewItem()
                .withPath(SidecarFiles.LABELS)
                .withNewFieldRef("v1", "metadata.labels")
                .endItem()
                .endDownwardAPI()
                .build();
    }

    /** Projects the annotation that requests a hand-over. The kubelet updates the file within about a second. */
    private static VolumeProjection resignAnnotationProjection(RequestedLock lock) {
        return new VolumeProjectionBuilder()
                .withNewDownwardAPI()
                .addNewItem()
                .withPath(SidecarFiles.resignRequest(lock.name()))
                .withNewFieldRef("v1", "metadata.annotations['" + PodContract.resignAnnotation(lock.name()) + "']")
                .endItem()
                .endDownwardAPI()
                .build();
    }

    /**
     * Projects a file that no process reads, but that marks the pod as having the start policy {@code WhenHeld}. A copy
     * made by {@code kubectl debug} may lose its annotations and its sidecar, but keeps its volumes. The admission
     * policy {@code holdfast-pod-mistakes} uses this entry to reject such a copy.
     */
    private static VolumeProjection projectFileMarkingPodAsStartWhenHeld() {
        return new VolumeProjectionBuilder()
                .withNewDownwardAPI()
                .addNewItem()
                .withPath("when-held")
                .withNewFieldRef("v1", "metadata.annotations['" + PodContract.START_ANNOTATION + "']")
                .endItem()
                .endDownwardAPI()
                .build();
    }

    private static KeyToPath item(String key, String path) {
        return new KeyToPathBuilder().withKey(key).withPath(path).build();
    }

    /**
     * The files to project from a node set's credentials Secret.
     *
     * @param isOptional whether the pod may start without the files. The volume's other files are then still updated
     *     after the Secret is deleted
     */
    record CredentialFiles(String nodeSet, String secret, List<String> files, boolean isOptional) {

        private static final List<String> USERNAME_AND_PASSWORD_FILES =
                List.of(SidecarFiles.USERNAME, SidecarFiles.PASSWORD);

        /** The credentials of the cluster-wide node set. The CA is optional, because it exists only with TLS. */
        static final List<CredentialFiles> FOR_CLUSTER_NODE_SET = List.of(
                new CredentialFiles(
                        PodContract.CLUSTER_NODE_SET,
                        PodContract.CLUSTER_CREDENTIALS,
                        USERNAME_AND_PASSWORD_FILES,
                        false),
                new CredentialFiles(
                        PodContract.CLUSTER_NODE_SET,
                        PodContract.CLUSTER_CREDENTIALS,
                        List.of(SidecarFiles.NODE_AUTHORITY),
                        true));

        /** Returns the credentials files for a node set, or empty if its nodes need no credentials. */
        static Optional<CredentialFiles> of(RedisNodeSet nodeSet) {
            String name = nodeSet.getMetadata().getName();
            External external = nodeSet.getSpec().external();
            return external == null
                    ? Optional.of(of(
                            name,
                            PodContract.credentialsSecret(name),
                            nodeSet.getSpec().tls(),
                            // Mark the files as optional. Their Secret is deleted with the node set, and the volume
                            // must still be updated for the pod's other locks.
                            true))
                    : Optional.ofNullable(external.credentialsSecret())
                            .map(secret -> of(name, secret, external.tls(), false));
        }

        private static CredentialFiles of(String nodeSet, String secret, Tls tls, boolean isOptional) {
            List<String> files = tls == Tls.Enabled
                    ? List.of(SidecarFiles.USERNAME, SidecarFiles.PASSWORD, SidecarFiles.NODE_AUTHORITY)
                    : USERNAME_AND_PASSWORD_FILES;
            return new CredentialFiles(nodeSet, secret, files, isOptional);
        }
    }
}
