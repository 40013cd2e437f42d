package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Runs commands as a user types them, in a folder with a kubeconfig whose current namespace is the test's. */
record UserShell(Path folder) {

    static UserShell in(Path folder, Installation installation, Kube kube) throws IOException {
        Files.copy(installation.kubeconfig(), folder.resolve("kubeconfig"));
        var shell = new UserShell(folder);
        shell.run("kubectl config set-context --current --namespace " + kube.namespace());
        return shell;
    }

    void write(String path, String text) throws IOException {
        Path file = folder.resolve(path);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }

    /** Returns the output, or throws at the first command that fails. */
    String run(String commands) {
        return CommandLine.bash(folder, "PATH=${KUBE_BIN:+$KUBE_BIN:}$PATH\n" + commands)
                .env("KUBECONFIG", folder.resolve("kubeconfig").toString())
                .timeout(Duration.ofMinutes(4))
                .output();
    }
}
