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

/** The policy of the last release's chart that says which conditions a sidecar may change, in the namespace of one pod. */
final class ReleasedPolicy implements AutoCloseable {

    private final List<HasMetadata> objects;

    private ReleasedPolicy(List<HasMetadata> objects) {
        this.objects = objects;
    }

    /** Creates the policy. The API server learns of it some moments later. */
    static ReleasedPolicy apply(TestPod pod) throws IOException {
        KubernetesClient admin = TestApiServer.running().client();
        List<HasMetadata> objects;
        Path folder = Path.of("../compatibility");
        Path file = folder.resolve(Files.readString(folder.resolve("latest")).strip(), "own-condition-policy.yaml");
        try (InputStream manifests = Files.newInputStream(file)) {
            objects = admin.load(manifests).items();
        }
        // The policy recognizes a sidecar by this right.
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
