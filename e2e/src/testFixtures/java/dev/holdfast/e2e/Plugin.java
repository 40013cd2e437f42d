package dev.holdfast.e2e;

import java.nio.file.Path;
import java.util.stream.Stream;

/** The plugin {@code kubectl holdfast}, built from this tree. */
record Plugin(Path folder, Kubectl kubectl) {

    static boolean canBeBuilt() {
        return Project.program("go").isPresent();
    }

    /** Builds the plugin into a folder. Its calls go to this namespace. */
    static Plugin build(Path folder, Installation installation, Kube kube) {
        String source = Project.ROOT.resolve("clients/kubectl").toString();
        ProgramRun.of("env", "CGO_ENABLED=0", "go", "build", "-C", source, "-buildvcs=false", "-o", folder + "/")
                .orThrow();
        return new Plugin(
                folder,
                Kubectl.find(installation.kubeconfig(), kube.namespace()).orElseThrow());
    }

    /** Lets kubectl find the plugin on the {@code PATH}, as it does for a user. */
    ProgramRun run(String... arguments) {
        Stream<String> program = Stream.of(
                "env",
                "PATH=" + folder + ":" + kubectl.program().getParent() + ":" + System.getenv("PATH"),
                "kubectl",
                "holdfast",
                "--kubeconfig=" + kubectl.kubeconfig(),
                "--namespace=" + kubectl.namespace());
        ProgramRun run =
                ProgramRun.of(Stream.concat(program, Stream.of(arguments)).toArray(String[]::new));
        System.out.printf("$ kubectl holdfast %s%n%s", String.join(" ", arguments), run.output());
        return run;
    }
}
