package dev.holdfast.sidecar.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import org.junit.jupiter.api.Test;

/**
 * Builds and tests the parts of the image, which are a Java runtime with the needed modules, the Java options, and an
 * archive of the classes that a sidecar loads in a pod. The Maven profile {@code images} runs it after the jar is
 * built.
 */
class ImageParts {

    private static final String PUBLIC_AUTHORITIES = "cacerts";

    private final Path parts = Path.of(System.getProperty("image.parts", "")).toAbsolutePath();
    private final Path options = Path.of(System.getProperty("image.options", ""));
    private final StagedImage image = new StagedImage(parts.resolve("root"));

    @Test
    void sidecarStartsFromItsArchive() throws Exception {
        Path jar = Path.of(System.getProperty("image.jar", ""));
        image.stage(jar);
        Path java = runtime().resolve("bin/java");
        Path archive = image.root().resolve(StagedImage.ARCHIVE);
        Duration serving;
        try (TrainingCluster cluster = new TrainingCluster()) {
            List<String> trial = image.arguments(options, image.root().toString());
            cluster.run(java, trial, "-XX:AOTCacheOutput=" + archive);
            assertThat(archive).as("archive of the training run").exists();
            // With this mode, Java does not start without the archive. In the container, it does.
            serving = cluster.run(java, trial, "-XX:AOTCache=" + archive, "-XX:AOTMode=on");
        }
        System.out.printf(
                "archive of classes: %d MB; the sidecar serves %d ms after its start%n",
                Files.size(archive) >> 20, serving.toMillis());
        StagedImage layer = new StagedImage(parts.resolve("layer"));
        layer.stage(jar);
        Files.copy(archive, layer.root().resolve(StagedImage.ARCHIVE), StandardCopyOption.REPLACE_EXISTING);
        Files.write(
                layer.root().resolve(StagedImage.ARGUMENTS),
                with(image.arguments(options, ""), "-XX:AOTCache=/" + StagedImage.ARCHIVE));
    }

    private Path runtime() throws IOException {
        Path runtime = parts.resolve("java");
        ToolProvider jlink = ToolProvider.findFirst("jlink").orElseThrow();
        PrintStream said = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        int code = jlink.run(
                said,
                said,
                "--add-modules",
                System.getProperty("image.modules", ""),
                "--strip-debug",
                "--no-header-files",
                "--no-man-pages",
                // The sidecar trusts only the authorities in its configuration, but Java would load these as well.
                "--exclude-files",
                "**" + PUBLIC_AUTHORITIES,
                "--output",
                runtime.toString());
        assertThat(code).as("jlink").isZero();
        assertThat(runtime.resolve("lib/security").resolve(PUBLIC_AUTHORITIES)).doesNotExist();
        return runtime;
    }

    private static List<String> with(List<String> arguments, String... more) {
        List<String> all = new ArrayList<>(List.of(more));
        all.addAll(arguments);
        return all;
    }
}
