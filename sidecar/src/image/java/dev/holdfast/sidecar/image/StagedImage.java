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
 * The files of the image, in a folder that replaces {@code /} of the container. Java accepts the archive of classes
 * only if the jar has the same path and the same modification time.
 *
 * @param root the folder that replaces {@code /}
 */
record StagedImage(Path root) {

    /** Jib sets this modification time for every file. */
    private static final FileTime JIBS_TIME = FileTime.fromMillis(1000);

    private static final String JAR = "app/sidecar.jar";
    static final String ARGUMENTS = "app/java.args";
    static final String ARCHIVE = "app/sidecar.aot";

    void stage(Path jar) throws IOException {
        Path staged = root.resolve(JAR);
        Files.createDirectories(staged.getParent());
        Files.copy(jar, staged, StandardCopyOption.REPLACE_EXISTING);
        Files.setLastModifiedTime(staged, JIBS_TIME);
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
     * The Java options, with {@code prefix} before the path of the jar. The prefix is empty in the container, and the
     * root folder outside of it.
     */
    List<String> arguments(Path options, String prefix) throws IOException {
        List<String> arguments = new ArrayList<>();
        for (String line : Files.readAllLines(options)) {
            if (!line.isBlank() && !line.startsWith("#")) {
                arguments.add(line.strip());
            }
        }
        arguments.add("-cp");
        arguments.add(prefix + "/" + JAR);
        return arguments;
    }
}
