package dev.holdfast.operator.webhook;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** A lookup for webhook tests that serves the resources of a YAML file, in every namespace. */
record YamlLockLookup(List<HasMetadata> resources) implements ClusterLookup {
    private static final KubernetesSerialization YAML = new KubernetesSerialization();

    static YamlLockLookup parse(String yaml) {
        return new YamlLockLookup(Stream.of(yaml.split("(?m)^---$"))
                .filter(document -> !document.isBlank())
                .map(YamlLockLookup::resource)
                .toList());
    }

    private static HasMetadata resource(String document) {
        return switch (YAML.unmarshal(document, GenericKubernetesResource.class).getKind()) {
            case DistributedLock.KIND -> YAML.unmarshal(document, DistributedLock.class);
            case RedisNodeSet.KIND -> YAML.unmarshal(document, RedisNodeSet.class);
            default -> throw new IllegalArgumentException("neither lock nor node set: " + document);
        };
    }

    @Override
    public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
        return resources.stream()
                .filter(resource -> resource.getMetadata().getName().equals(name))
                .filter(kind::isInstance)
                .map(kind::cast)
                .findFirst();
    }
}
