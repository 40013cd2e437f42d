package dev.holdfast.conformance;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.ReleasedImage;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Builds the programs of the last release, which {@code compatibility/latest} names, from git's history. */
final class Released {
    private static final Path ROOT = Driver.CLIENTS_FOLDER.resolve("..");

    private Released() {}

    private static String commit() throws IOException {
        return Files.readString(ROOT.resolve("compatibility/latest")).strip();
    }

    /** Returns the options that make a JVM run the sidecar from that release's image. */
    static List<String> sidecar(Path scratch) throws Exception {
        ReleasedImage.unpackSidecar(ROOT, commit(), scratch);
        return List.of("-cp", scratch.resolve(ReleasedImage.JAR).toString());
    }

    /** Like {@link Driver#build}, for that release's clients. */
    static Map<String, List<String>> drivers(Path scratch) throws Exception {
        CommandLine.bash(
                        Driver.CLIENTS_FOLDER,
                        "node/build; git archive %s go java node python | tar -x -C '%s'".formatted(commit(), scratch))
                .output();
        CommandLine.bash(
                        scratch, """
                ln -s '%s/node/node_modules' node/
                touch -t 200001010000 node/package-lock.json # So the build takes today's compiler, and installs none.
                node/build
                '%s/bin/javac' -proc:none -cp '%s' -d classes $(find java/src/main -name '*.java' ! -name module-info.java)""".formatted(Driver.CLIENTS_FOLDER, System.getProperty("java.home"), Jdk.classPath()))
                .output();
        return Driver.commands(scratch, scratch.resolve("classes") + File.pathSeparator + Jdk.classPath());
    }
}
