package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.Kubectl;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;

/** The plugin {@code kubectl holdfast}, built from this tree. */
record Plugin(Path folder, Kubectl kubectl) {

    static boolean canBeBuilt() {
        return Executables.has("go");
    }

    /** Builds the plugin into a folder. Its calls go to this namespace. */
    static Plugin build(Path folder, Installation installation, Kube kube) {
        return build(
                folder,
                Kubectl.find(installation.kubeconfig(), kube.namespace()).orElseThrow());
    }

    static Plugin build(Path folder, Kubectl kubectl) {
        String source = Project.ROOT.resolve("clients/kubectl").toString();
        CommandLine.of(
                        "env",
                        "CGO_ENABLED=0",
                        "go",
                        "build",
                        "-C",
                        source,
                        "-trimpath",
                        "-buildvcs=false",
                        "-o",
                        folder + "/")
                .timeout(Duration.ofMinutes(15))
                .output();
        return new Plugin(folder, kubectl);
    }

    /** Lets kubectl find the plugin on the {@code PATH}, as it does for a user. */
    CommandResult run(String... arguments) {
        CommandResult run = CommandLine.of(
                        "env",
                        "PATH=" + folder + ":" + kubectl.program().getParent() + ":" + System.getenv("PATH"),
                        "kubectl",
                        "holdfast",
                        "--kubeconfig=" + kubectl.kubeconfig(),
                        "--namespace=" + kubectl.namespace())
                .with(arguments)
                .run();
        System.out.printf("$ kubectl holdfast %s%n%s", String.join(" ", arguments), run.output());
        return run;
    }

    /** Pauses and resumes the lock of these workers. None may do a step between the two commands. */
    void assertPauseStopsTheWork(Workers workers) {
        Instant began = Instant.now();
        Leaders.Leader before = workers.holder();
        Duration pause;
        try {
            assertThat(run("pause", workers.name()).orThrow()).contains(workers.name() + " is paused");
            Instant paused = Instant.now();
            // A free lock finds a holder within two seconds.
            await("a lock that stays paused")
                    .during(Duration.ofSeconds(3))
                    .atMost(Duration.ofSeconds(30))
                    .pollInterval(Duration.ofSeconds(1))
                    .untilAsserted(
                            () -> assertThat(run("status", workers.name()).orThrow())
                                    .contains("nobody holds it", "-- paused for"));
            pause = Duration.between(paused, Instant.now());
        } finally {
            run("resume", workers.name()).orThrow();
        }

        assertThat(workers.awaitWork(workers.name()).since(began).longestGap())
                .as("%s: work during a pause", Leaders.VIOLATION_LABEL)
                .isGreaterThan(pause);
        assertThat(workers.holder().token()).isGreaterThan(before.token());
    }
}
