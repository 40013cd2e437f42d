package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;

/**
 * The build step that creates the contents of the sidecar's image: a minimal Java runtime, the JVM options, and an AOT
 * cache of the classes that a sidecar loads in a pod. The Maven profile {@code images} runs it as a source-file
 * program.
 */
final class ImageParts {

    private ImageParts() {}

    /**
     * Builds the image contents. The arguments are the output directory, which already contains {@code sidecar.jar},
     * the file with the JVM options, and the list of Java modules.
     */
    static void main(String[] arguments) throws Exception {
        Path parts = Path.of(arguments[0]).toAbsolutePath();
        Path options = Path.of(arguments[1]);
        if (!System.getProperty("os.name").equals("Linux")) {
            buildInDocker(options.resolveSibling("Dockerfile"), parts);
            return;
        }
        Path jar = parts.resolve("sidecar.jar");
        Path java = createRuntime(arguments[2], parts.resolve("java"));

        StagedImage image = new StagedImage(parts.resolve("root"));
        image.stageJar(jar);
        Path archive = image.root().resolve(StagedImage.AOT_CACHE_PATH);
        try (TrainingRun training = new TrainingRun(parts.resolve("training"))) {
            List<String> staged = image.jvmArguments(options, image.root().toString());
            training.run(java, staged, "-XX:AOTCacheOutput=" + archive);
            // Verify the cache: with AOTMode=on, the JVM fails to start if it cannot use it. The container does
            // not set this mode.
            training.run(java, staged, "-XX:AOTCache=" + archive, "-XX:AOTMode=on");
        }

        StagedImage layer = new StagedImage(parts.resolve("layer"));
        layer.stageJar(jar);
        layer.stageProfiles(options.resolveSibling("profiles"));
        Files.copy(archive, layer.root().resolve(StagedImage.AOT_CACHE_PATH));
        List<String> inContainer = new ArrayList<>(image.jvmArguments(options, ""));
        inContainer.addFirst("-XX:AOTCache=/" + StagedImage.AOT_CACHE_PATH);
        Files.write(layer.root().resolve(StagedImage.JVM_ARGS_PATH), inContainer);
    }

    /**
     * Runs this build step in Docker, for hosts other than Linux. The output includes the Java runtime that builds it,
     * which must be a Linux one.
     */
    private static void buildInDocker(Path dockerfile, Path parts) throws IOException, InterruptedException {
        String architecture = System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64";
        String advice = "on " + System.getProperty("os.name") + ", the sidecar's image needs Docker with Buildx; ";
        ProcessBuilder build = new ProcessBuilder(
                "docker",
                "build",
                "--file=" + dockerfile,
                "--target=parts",
                "--platform=linux/" + architecture,
                "--output=" + parts,
                "..");
        Process docker;
        try {
            docker = build.inheritIO().start();
        } catch (IOException e) {
            throw new IOException(advice + "install it", e);
        }
        if (docker.waitFor() != 0) {
            throw new IOException(advice + "its build has failed with the output above");
        }
    }

    /** Creates a Java runtime with these modules using jlink, and returns the path of its {@code java} launcher. */
    private static Path createRuntime(String modules, Path runtime) throws IOException {
        String[] options = {
            "--add-modules=" + modules,
            // The option --strip-debug would need binutils.
            "--strip-java-debug-attributes",
            "--no-header-files",
            "--no-man-pages",
            // Omit the public CA certificates. The sidecar trusts only the CAs in its configuration, but Java would
            // load these too.
            "--exclude-files=**cacerts",
            "--output=" + runtime
        };
        int exitCode = ToolProvider.findFirst("jlink")
                .map(jlink -> jlink.run(System.out, System.err, options))
                .orElse(1);
        if (exitCode != 0) {
            throw new IOException("jlink does not work in " + System.getProperty("java.home")
                    + "; build with Temurin 25 (https://adoptium.net)");
        }
        return runtime.resolve("bin/java");
    }
}
