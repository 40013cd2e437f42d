package dev.holdfast.kit;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/** Runs kubectl in one namespace of one cluster. */
public record Kubectl(Path program, Path kubeconfig, String namespace, Duration timeout) {

    /** Finds kubectl in {@code $KUBE_BIN} or on the {@code PATH}. */
    public static Optional<Kubectl> find(Path kubeconfig, String namespace) {
        return Executables.findAll("KUBE_BIN", "kubectl")
                .findFirst()
                .or(() -> Executables.find("kubectl"))
                .map(program -> new Kubectl(program, kubeconfig, namespace, CommandLine.DEFAULT_TIMEOUT));
    }

    public CommandResult run(String... arguments) {
        return command(arguments).run();
    }

    /** Returns what kubectl printed, or throws if it fails. */
    public String output(String... arguments) {
        return command(arguments).output();
    }

    public void create(String manifest) {
        command("create", "--validate=false", "-f", "-").input(manifest).output();
    }

    private CommandLine command(String... arguments) {
        return CommandLine.of(program.toString(), "--kubeconfig=" + kubeconfig, "--namespace=" + namespace)
                .with(arguments)
                .timeout(timeout);
    }
}
