package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.time.Duration;

/** Changes the installed version with the program helm, because the library of {@link HelmRelease} has no rollback. */
record HelmProgram(Installation installation) {

    /** Installs or upgrades. All versions get the same values, in which short times keep the tests short. */
    CommandResult install(Version version) {
        String values = String.join(
                ",",
                version.imageValues(),
                "operator.secretPropagationTimeout=5s",
                "clusterNodeSet.maxLeaseDuration=10s",
                Images.redis().map(image -> "clusterNodeSet.image=" + image).orElse(""));
        return run(
                "upgrade",
                "holdfast",
                version.chart().toString(),
                "--install",
                "--create-namespace",
                "--wait",
                "--set-string",
                values);
    }

    void uninstall() {
        run("uninstall", "holdfast", "--ignore-not-found").orThrow();
    }

    CommandResult run(String... arguments) {
        return CommandLine.of(
                        "helm",
                        "--kubeconfig=" + installation.kubeconfig(),
                        "--namespace=" + Installation.OPERATOR_NAMESPACE)
                .with(arguments)
                .run();
    }

    /** Waits until only this version runs, and has led for a while. Before that, each status is that of the other one. */
    void awaitOperator(Version version) {
        String image = version.operator().name();
        try (Kube operator = installation.operator()) {
            await("the operator " + image)
                    .during(Duration.ofSeconds(5))
                    .atMost(Duration.ofMinutes(3))
                    .pollInterval(Duration.ofMillis(500))
                    .untilAsserted(() -> {
                        String leader = operator.resource("coordination.k8s.io/v1", "Lease", "holdfast-operator")
                                .at("/spec/holderIdentity")
                                .asText();
                        assertThat(operator.pods("app.kubernetes.io/component", "operator"))
                                .allMatch(pod -> pod.getSpec()
                                        .getContainers()
                                        .getFirst()
                                        .getImage()
                                        .equals(image))
                                .anyMatch(pod ->
                                        leader.startsWith(pod.getMetadata().getName()));
                    });
        }
    }
}
