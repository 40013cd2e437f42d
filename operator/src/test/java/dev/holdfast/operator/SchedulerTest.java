package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.opentest4j.TestAbortedException;

/** Where the real scheduler puts the pods of Redis nodes. */
@Tag("slice-redis-nodes")
@ExtendWith(RealApiServer.class)
class SchedulerTest {

    /** Under this name, the scheduler leaves the pods of other tests alone. */
    private static final String SCHEDULER = "holdfast-test";

    private static final String NONE = "none";

    @Test
    void requiredNeverSharesAMachineAndPreferredOnlyIfItMust(ApiServer server, @TempDir Path folder) throws Exception {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestKubernetesNodes machines = new TestKubernetesNodes(namespace);
                TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            // Without zones. By its free room alone, the large machine would get every pod.
            machines.add("large", 64, "{}");
            machines.add("small", 1, "{}");
            namespace.createNodeSet("required", "{scheduling: {spread: Required}}");
            namespace.createNodeSet("preferred", "{}");
            Process scheduler = startScheduler(server, folder);
            try {
                assertThat(schedule(machines, "required")).containsExactlyInAnyOrder("large", "small", NONE);
                assertThat(schedule(machines, "preferred")).containsOnly("large", "small");
            } finally {
                scheduler.destroyForcibly().waitFor();
            }
            await().atMost(AWAIT_TIMEOUT)
                    .until(
                            () -> namespace
                                    .nodeSetCondition("required", "NodesSpread")
                                    .getMessage(),
                            "holdfast-required-2 has no Kubernetes node yet; spread: Required needs a Kubernetes node for each Redis node"
                                    ::equals);
        }
    }

    /** The machine of each node. */
    private static List<String> schedule(TestKubernetesNodes machines, String set) {
        return IntStream.range(0, 3)
                .mapToObj(slot -> {
                    String node = "holdfast-" + set + '-' + slot;
                    Pod pod = machines.newPod(node);
                    pod.getSpec().setSchedulerName(SCHEDULER);
                    machines.namespace().client().resource(pod).create();
                    // Its first condition is PodScheduled, True or False.
                    Pod decided = await().atMost(AWAIT_TIMEOUT)
                            .until(
                                    () -> machines.pod(node),
                                    it -> !it.getStatus().getConditions().isEmpty());
                    return Objects.requireNonNullElse(decided.getSpec().getNodeName(), NONE);
                })
                .toList();
    }

    private static Process startScheduler(ApiServer server, Path folder) throws IOException {
        Path program = Executables.find("kube-scheduler")
                .orElseThrow(() -> new TestAbortedException("install kube-scheduler to run this test"));
        Path configuration = Files.writeString(folder.resolve("scheduler.yaml"), """
                apiVersion: kubescheduler.config.k8s.io/v1
                kind: KubeSchedulerConfiguration
                clientConnection: {kubeconfig: %s}
                leaderElection: {leaderElect: false}
                profiles: [{schedulerName: %s}]
                """.formatted(
                        Files.writeString(folder.resolve("kubeconfig"), server.kubeconfig()), SCHEDULER));
        return CommandLine.of(program.toString(), "--config=" + configuration, "--secure-port=0")
                .start(Path.of("target", "kube-scheduler.log"));
    }
}
