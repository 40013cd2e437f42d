package dev.holdfast.kit;

import java.nio.file.Path;

/** The sidecar's image of a released version, which {@code e2e/released} builds from git's history. */
public final class ReleasedImage {
    /** Where {@link #unpackSidecar} puts the jar, below its folder. */
    public static final String JAR = "app/sidecar.jar";

    private ReleasedImage() {}

    /** Unpacks the sidecar's jar into a folder. The root is that of the repository. */
    public static void unpackSidecar(Path root, String commit, Path folder) {
        String built = CommandLine.bash(root, "e2e/released " + commit).output().strip();
        CommandLine.bash(folder, """
                tar -xf '%1$s/sidecar.tar'
                for layer in *.tar.gz; do tar -xf $layer %2$s 2>/dev/null || true; done
                test -f %2$s""".formatted(built, JAR)).output();
    }
}
