package dev.holdfast.operator;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Publishes whether features are in use that an older operator would break: multi-cluster node sets and paused locks.
 * Paused locks of mode Shards are also reported separately, because some versions can pause only the other modes. The
 * chart's admission policy {@code holdfast-rollback} needs this to check a rollback, but cannot read other namespaces.
 * So this task names one example of each feature in the annotations of an empty Secret in the operator's namespace. Not
 * thread-safe.
 */
final class RollbackGuard implements Runnable {
    private static final String SECRET_NAME = "holdfast-rollback";

    private final KubernetesClient client;
    private final String namespace;
    private final Supplier<Stream<DistributedLock>> locks;
    private final Supplier<Stream<RedisNodeSet>> sets;
    private @Nullable Map<String, String> lastWrittenAnnotations;

    RollbackGuard(
            KubernetesClient client,
            String namespace,
            Supplier<Stream<DistributedLock>> locks,
            Supplier<Stream<RedisNodeSet>> sets) {
        this.client = client;
        this.namespace = namespace;
        this.locks = locks;
        this.sets = sets;
    }

    @Override
    public void run() {
        Map<String, String> wanted = new TreeMap<>();
        alphabeticallyFirstQualifiedName(sets.get()
                        .filter(set -> !NodeSetNames.sharingClusterNames(set).isEmpty()))
                .ifPresent(set -> wanted.put("holdfast.dev/shared-set", set));
        alphabeticallyFirstQualifiedName(pausedLocks()).ifPresent(lock -> wanted.put("holdfast.dev/paused-lock", lock));
        alphabeticallyFirstQualifiedName(
                        pausedLocks().filter(lock -> lock.getSpec().mode() == DistributedLockSpec.Mode.Shards))
                .ifPresent(lock -> wanted.put("holdfast.dev/paused-shards", lock));
        if (!wanted.equals(lastWrittenAnnotations)) {
            writeAnnotations(wanted);
            lastWrittenAnnotations = wanted;
        }
    }

    private Stream<DistributedLock> pausedLocks() {
        return locks.get()
                .filter(lock -> lock.getSpec().suspends()
                        || (lock.getStatus() != null
                                && Boolean.TRUE.equals(lock.getStatus().barred())));
    }

    private static Optional<String> alphabeticallyFirstQualifiedName(Stream<? extends HasMetadata> resources) {
        return resources
                .map(it ->
                        it.getMetadata().getNamespace() + '/' + it.getMetadata().getName())
                .min(Comparator.naturalOrder());
    }

    private void writeAnnotations(Map<String, String> annotations) {
        Secret found =
                client.secrets().inNamespace(namespace).withName(SECRET_NAME).get();
        if (found == null && !annotations.isEmpty()) {
            client.resource(new SecretBuilder()
                            .withNewMetadata()
                            .withNamespace(namespace)
                            .withName(SECRET_NAME)
                            .withAnnotations(annotations)
                            .endMetadata()
                            .build())
                    .create();
        } else if (found != null && !found.getMetadata().getAnnotations().equals(annotations)) {
            found.getMetadata().setAnnotations(annotations);
            client.resource(found).update();
        }
    }
}
