package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Predicate;

/** The chart and the images of one version of Holdfast. */
record Version(Path chart, ImageTar operator, ImageTar sidecar) {

    static Version ofThisBuild() {
        return new Version(
                Project.CHART, new ImageTar(Project.imageTar("operator")), new ImageTar(Project.imageTar("sidecar")));
    }

    /** Builds a released version, unless an earlier run has. Its images have the commit as their tag. */
    static Version released(String commit, Path scratch) throws IOException {
        String output = CommandLine.of(Project.ROOT.resolve("e2e/released").toString(), commit)
                .timeout(Duration.ofMinutes(20))
                .output();
        Path built = Path.of(output.lines().toList().getLast());
        return new Version(
                built.resolve("chart"),
                new ImageTar(built.resolve("operator.tar"))
                        .copyWithTag(commit, Files.createDirectory(scratch.resolve("operator"))),
                new ImageTar(built.resolve("sidecar.tar"))
                        .copyWithTag(commit, Files.createDirectory(scratch.resolve("sidecar"))));
    }

    void loadInto(Installation installation) {
        installation.load(operator.file());
        installation.load(sidecar.file());
    }

    /** Returns the chart's values that select these images, as for {@code --set-string}. */
    String imageValues() {
        return "operator.image.tag=" + operator.tag() + ",sidecar.image.tag=" + sidecar.tag();
    }

    Predicate<Pod> runsIn() {
        String image = sidecar.name();
        return pod -> pod.getSpec().getInitContainers().getFirst().getImage().equals(image);
    }
}
