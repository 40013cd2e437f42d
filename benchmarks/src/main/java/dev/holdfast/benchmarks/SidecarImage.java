package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The parts of the sidecar's image in the output of the build. Benchmarks start the sidecar from there, like a
 * container.
 *
 * @param buildOutput the folder of the build's output
 */
record SidecarImage(Path buildOutput) {
    private static final String BUILD_COMMAND = "mvn -q -Pimages -DskipTests -Djib.skip=true -pl sidecar -am package";

    /** @param home the folder of the benchmarks */
    static SidecarImage builtBeside(Path home) {
        return new SidecarImage(
                home.resolve("../sidecar/target/image").toAbsolutePath().normalize());
    }

    /** Why it cannot be started; empty if it can. */
    Optional<String> unavailableReason() {
        return Files.isReadable(javaArgsFile()) && Files.isExecutable(java())
                ? Optional.empty()
                : Optional.of("the parts of the image are not built; run: " + BUILD_COMMAND);
    }

    private Path java() {
        return buildOutput.resolve("java/bin/java");
    }

    private Path javaArgsFile() {
        return buildOutput.resolve("layer/app/java.args");
    }

    /**
     * The command of the container, with the folder that replaces {@code /} before every path. It uses the copies that
     * go into the image, because the kernel may map a file that Java has just written in larger pages than a copy.
     */
    List<String> command(String profile) throws IOException {
        var command = new ArrayList<>(List.of(java().toString()));
        for (var argument : Files.readAllLines(javaArgsFile())) {
            command.add(argument.replace("/app/", buildOutput.resolve("layer/app") + "/"));
        }
        command.add("@" + buildOutput.resolve("layer/app/profiles/" + profile + "/profile.args"));
        command.add("dev.holdfast.sidecar.SidecarMain");
        return command;
    }

    /** The options of each paragraph of {@code java.args} that follows the comment "Tuning". */
    List<List<String>> tuningOptionGroups() throws IOException {
        var source = Files.readString(
                buildOutput.resolve("../../src/image/java.args").normalize());
        return Stream.of(source.substring(source.indexOf("# Tuning")).split("\n\n", -1))
                .map(paragraph ->
                        paragraph.lines().filter(line -> line.startsWith("-")).toList())
                .filter(options -> !options.isEmpty())
                .toList();
    }
}
