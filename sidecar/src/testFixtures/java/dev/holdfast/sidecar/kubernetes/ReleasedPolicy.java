package dev.holdfast.sidecar.kubernetes;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.LabelSelectorBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MatchResourcesBuilder;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicyBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** The policy of a released chart that says which conditions a sidecar may change, in the namespace of one pod. */
final class ReleasedPolicy implements AutoCloseable {

    private static final String NAME = "holdfast-own-condition";

    private final List<HasMetadata> objects;

    private ReleasedPolicy(List<HasMetadata> objects) {
        this.objects = objects;
    }

    /** Creates the policy. The API server learns of it some moments later. */
    static ReleasedPolicy apply(String version, TestPod pod) throws IOException {
        KubernetesClient admin = TestApiServer.running().client();
        List<HasMetadata> objects;
        try (InputStream chart = Files.newInputStream(Path.of("..", "compatibility", version, "chart.yaml"))) {
            objects = admin.load(chart).items().stream()
                    .filter(object -> object.getMetadata().getName().equals(NAME))
                    .toList();
        }
        // Since format 1, the policy recognizes a sidecar by this right.
        admin.rbac()
                .roles()
                .inNamespace(pod.namespace())
                .withName("sidecar")
                .edit(role -> role.edit()
                        .addNewRule()
                        .withApiGroups("holdfast.dev")
                        .withResources("podconditions")
                        .withVerbs("report")
                        .endRule()
                        .build());
        for (HasMetadata object : objects) {
            if (object instanceof ValidatingAdmissionPolicyBinding binding) {
                binding.getSpec()
                        .setMatchResources(new MatchResourcesBuilder()
                                .withNamespaceSelector(new LabelSelectorBuilder()
                                        .withMatchLabels(Map.of("kubernetes.io/metadata.name", pod.namespace()))
                                        .build())
                                .build());
            }
            admin.resource(object).create();
        }
        return new ReleasedPolicy(objects);
    }

    @Override
    public void close() {
        objects.forEach(
                object -> TestApiServer.running().client().resource(object).delete());
    }
}
