package dev.holdfast.benchmarks;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/** Finds and runs programs. */
final class Executables {
    private Executables() {}

    static Optional<Path> find(String program) {
        var path = Optional.ofNullable(System.getenv("PATH")).orElse("");
        return Arrays.stream(path.split(File.pathSeparator))
                .map(folder -> Path.of(folder, program))
                .filter(Files::isExecutable)
                .findFirst();
    }

    /** Names the first of these programs that is not installed. */
    static Optional<String> missing(String... programs) {
        return Arrays.stream(programs)
                .filter(program -> find(program).isEmpty())
                .findFirst()
                .map(program -> "no " + program + " on the PATH");
    }

    /** Returns the standard output of a command of bash, or throws an {@link IOException} if it fails. */
    static String shell(Path folder, String command) throws IOException, InterruptedException {
        var process = new ProcessBuilder("bash", "-c", command)
                .directory(folder.toFile())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException("this command has failed: " + command + System.lineSeparator() + output);
        }
        return output;
    }
}
