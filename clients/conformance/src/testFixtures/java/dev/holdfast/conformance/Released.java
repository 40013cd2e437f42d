package dev.holdfast.conformance;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Builds the programs of a released version from git's history. */
final class Released {
    private Released() {}

    /** Returns the options that make a JVM run the sidecar from that version's image. */
    static List<String> sidecar(String commit, Path scratch) throws Exception {
        String folder = Shell.run(Shell.CLIENTS, "../e2e/released " + commit);
        Shell.run(scratch, """
                tar -xf '%s/sidecar.tar'
                for layer in *.tar.gz; do tar -xf $layer app/sidecar.jar 2>/dev/null || true; done
                test -f app/sidecar.jar""".formatted(folder));
        return List.of("-cp", scratch.resolve("app/sidecar.jar").toString());
    }

    /** Like {@link Driver#build}, for that version's clients. */
    static Map<String, List<String>> drivers(String commit, Path scratch) throws Exception {
        Shell.run(
                Shell.CLIENTS,
                "node/build; git archive %s go java node python | tar -x -C '%s'".formatted(commit, scratch));
        Shell.run(scratch, """
                ln -s '%s/node/node_modules' node/
                touch -t 200001010000 node/package-lock.json # So the build takes today's compiler, and installs none.
                node/build
                '%s/bin/javac' -proc:none -cp '%s' -d classes $(find java/src/main -name '*.java')""".formatted(Shell.CLIENTS, System.getProperty("java.home"), Driver.classPath()));
        return Driver.commands(scratch, scratch.resolve("classes") + File.pathSeparator + Driver.classPath());
    }
}
