package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A staging directory with the file layout of the image. The JVM accepts the AOT cache only if the jar has the same
 * path and modification time as in the training run.
 *
 * @param root the directory that stands for {@code /} in the container
 */
record StagedImage(Path root) {

    /** The modification time that Jib sets on every file of an image. */
    private static final FileTime JIB_MODIFICATION_TIME = FileTime.fromMillis(1000);

    private static final String JAR_PATH = "app/sidecar.jar";
    static final String JVM_ARGS_PATH = "app/java.args";
    static final String AOT_CACHE_PATH = "app/sidecar.aot";

    void stageJar(Path jar) throws IOException {
        Path staged = root.resolve(JAR_PATH);
        Files.createDirectories(staged.getParent());
        Files.copy(jar, staged, StandardCopyOption.REPLACE_EXISTING);
        Files.setLastModifiedTime(staged, JIB_MODIFICATION_TIME);
    }

    void stageProfiles(Path profiles) throws IOException {
        try (Stream<Path> folders = Files.list(profiles)) {
            for (Path folder : folders.toList()) {
                Path staged =
                        Files.createDirectories(root.resolve("app/profiles").resolve(folder.getFileName()));
                Files.copy(
                        folder.resolve("profile.args"),
                        staged.resolve("profile.args"),
                        StandardCopyOption.REPLACE_EXISTING);
            }
        }
    }

    /**
     * Returns the JVM options from the file, followed by the classpath. {@code prefix} is prepended to the jar's path:
     * it is empty inside the container, and the staging directory outside of it.
     */
    List<String> jvmArguments(Path options, String prefix) throws IOException {
        List<String> arguments = new ArrayList<>();
        for (String line : Files.readAllLines(options)) {
            if (!line.isBlank() && !line.startsWith("#")) {
                arguments.add(line.strip());
            }
        }
        arguments.add("-cp");
        arguments.add(prefix + "/" + JAR_PATH);
        return arguments;
    }
}
