package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.client.dsl.PodResource;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The sidecar of 6b8e1d52 can run in today's pods, but does not know shards. */
@OnCluster
@Tag("slice-older-formats")
class SidecarOfFormat1E2eTest extends NamespacePerExample {

    SidecarOfFormat1E2eTest(Installation installation) {
        super(installation);
    }

    /** One that took the lock for a Leader lock would lead beside the owners of the shards. */
    @Test
    void refusesShards(@TempDir Path scratch) throws IOException {
        createNamespace("format-1");
        ImageTar sidecar = Version.released("6b8e1d52", scratch).sidecar();
        installation.load(sidecar.file());
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: parts}
                spec: {mode: Shards, shards: 4}
                ---
                apiVersion: v1
                kind: Pod
                metadata:
                  name: parts
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: parts}
                spec:
                  containers: [{name: app, image: %s, imagePullPolicy: IfNotPresent, command: [sleep, infinity]}]
                """.formatted(Images.app()));
        PodResource pod = kube.client().pods().inNamespace(kube.namespace()).withName("parts");

        pod.patch(PatchContext.of(PatchType.STRATEGIC_MERGE), """
                {"spec": {"initContainers": [{"name": "holdfast", "image": "%s"}]}}""".formatted(sidecar.name()));

        Site.eventually("the sidecar ends, and says why")
                .untilAsserted(() -> assertThat(kube.resource("v1", "Pod", "parts")
                                .at("/status/initContainerStatuses/0/lastState/terminated/message")
                                .asText())
                        .contains("Shards", "use Leader or Mutex"));
        kube.forceDelete("parts");
    }
}
