package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Sidecars resume from {@code /dev/shm}, whatever the application does with that directory. Each pod has its own lock. */
@OnCluster
@Tag("slice-sidecar")
class SharedMemoryE2eTest extends NamespacePerExample {

    SharedMemoryE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void killedSidecarResumesUnlessTheApplicationHasChangedItsFile() {
        createNamespace("shared-memory");
        apply("host", "hostIPC: true", "");
        kube.client().namespaces().withName(kube.namespace()).patch(PatchContext.of(PatchType.JSON_MERGE), """
                        {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}""");
        apply("full", "", "");
        apply("truncated", "", "");
        apply(
                "mounted",
                "volumes: [{name: shm, emptyDir: {medium: Memory}}]",
                "volumeMounts: [{name: shm, mountPath: /dev/shm}]");
        List<String> pods = List.of("host", "full", "mounted", "truncated");
        Map<String, Long> tokens = pods.stream().collect(Collectors.toMap(pod -> pod, this::awaitToken));

        assertThat(run("full", "cat /dev/zero 2>&1 >/dev/shm/data; true")).contains("No space left");
        assertThat(run("mounted", "ls -A /dev/shm")).isEmpty();
        run("truncated", "truncate --no-create --size=0 /dev/shm/.holdfast-*");
        assertThat(awaitToken("truncated")).isEqualTo(tokens.get("truncated"));
        pods.forEach(pod -> run(pod, "kill -KILL $(grep -lx java /proc/[0-9]*/comm | cut -d/ -f3)"));

        for (String pod : pods) {
            Site.eventually("the restart in " + pod).until(() -> sidecarRestarts(pod) == 1);
            JsonNode first = Site.eventually("the next sidecar in " + pod)
                    .ignoreExceptions()
                    .until(() -> state(pod), _ -> true);
            assertThat(first.path("fencingToken").asLong())
                    .as("the token in %s", pod)
                    .isEqualTo(pod.equals("truncated") ? Long.valueOf(0) : tokens.get(pod));
        }
    }

    private void apply(String name, String ofPod, String ofContainer) {
        // The namespace gets its ServiceAccount a moment after its creation.
        Site.eventually("the pod " + name)
                .ignoreExceptions()
                .untilAsserted(() -> kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %1$s}
                spec: {leaseDuration: 1m}
                ---
                apiVersion: v1
                kind: Pod
                metadata:
                  name: %1$s
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: %1$s}
                spec:
                  %2$s
                  # With both, the application can kill its sidecar and change its files.
                  shareProcessNamespace: true
                  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
                  containers:
                    - name: app
                      image: %4$s
                      imagePullPolicy: IfNotPresent
                      command: [sleep, infinity]
                      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
                      %3$s
                """.formatted(name, ofPod, ofContainer, Images.app())));
    }

    private long awaitToken(String pod) {
        return Site.eventually(pod + " holds")
                .ignoreExceptions()
                .until(() -> state(pod).path("fencingToken").asLong(), token -> token > 0);
    }

    private JsonNode state(String pod) {
        return Kube.json(run(pod, "curl -sSf $HOLDFAST_URL/v1/locks/" + pod));
    }

    private int sidecarRestarts(String pod) {
        return kube.resource("v1", "Pod", pod)
                .at("/status/initContainerStatuses/0/restartCount")
                .asInt();
    }

    private String run(String pod, String script) {
        return kube.exec(pod, "app", "sh", "-c", script);
    }
}
