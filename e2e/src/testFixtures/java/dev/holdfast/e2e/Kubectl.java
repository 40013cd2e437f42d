package dev.holdfast.e2e;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Runs kubectl, to test what only kubectl shows. */
record Kubectl(Path program, Path kubeconfig, String namespace) {

    /** Finds kubectl in {@code $KUBE_BIN} or on the {@code PATH}. */
    static Optional<Kubectl> find(Path kubeconfig, String namespace) {
        return Stream.of("KUBE_BIN", "PATH")
                .flatMap(variable -> Stream.ofNullable(System.getenv(variable)))
                .flatMap(folders -> Stream.of(folders.split(":")))
                .map(folder -> Path.of(folder, "kubectl"))
                .filter(Files::isExecutable)
                .findFirst()
                .map(program -> new Kubectl(program, kubeconfig, namespace));
    }

    ProgramRun run(String... arguments) {
        List<String> command = new ArrayList<>(
                List.of(program.toString(), "--kubeconfig", kubeconfig.toString(), "--namespace", namespace));
        command.addAll(List.of(arguments));
        return ProgramRun.of(command.toArray(String[]::new));
    }
}
