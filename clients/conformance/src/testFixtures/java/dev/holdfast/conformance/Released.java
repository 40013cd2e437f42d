package dev.holdfast.conformance;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.ReleasedImage;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Builds the programs of a released version from git's history. */
final class Released {
    private Released() {}

    /** Returns the options that make a JVM run the sidecar from that version's image. */
    static List<String> sidecar(String commit, Path scratch) throws Exception {
        ReleasedImage.unpackSidecar(Driver.CLIENTS_FOLDER.resolve(".."), commit, scratch);
        return List.of("-cp", scratch.resolve(ReleasedImage.JAR).toString());
    }

    /** Like {@link Driver#build}, for that version's clients. */
    static Map<String, List<String>> drivers(String commit, Path scratch) throws Exception {
        CommandLine.bash(
                        Driver.CLIENTS_FOLDER,
                        "node/build; git archive %s go java node python | tar -x -C '%s'".formatted(commit, scratch))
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
