package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs a copy of {@code ./holdfast images} with a Maven that only prints, because the real one needs minutes. */
@EnabledOnOs(OS.LINUX)
@Timeout(60)
class ImagesCommandTest {

    @TempDir
    Path home;

    /** Maven 3.8 prints the long name of a plugin, and 3.9 the short one. */
    @Test
    void showsEachLongStep() throws Exception {
        var output = images(0, """
                [INFO] --- jib-maven-plugin:3.5.2:buildTar (image) @ holdfast-crds ---
                [INFO] --- maven-compiler-plugin:3.15.0:compile (default-compile) @ holdfast-redlock ---
                [INFO] --- compiler:3.15.0:compile (default-compile) @ holdfast-sidecar ---
                [INFO] --- surefire:3.5.6:test (default-test) @ holdfast-sidecar ---
                [INFO] --- exec:3.6.4:exec (parts-of-the-image) @ holdfast-sidecar ---
                [INFO] --- jib:3.5.2:buildTar (image) @ holdfast-sidecar ---
                """);

        assertThat(output.lines().filter(line -> line.matches("\\d+:\\d\\d .*")).map(line -> line.split(" ", 2)[1]))
                .containsExactly(
                        "starting Maven",
                        "compiling redlock",
                        "compiling sidecar",
                        "making the Java runtime of the sidecar, with a training run",
                        "packing the image of the sidecar, with its base image",
                        "loading the image of the operator",
                        "loading the image of the sidecar");
        assertThat(home.resolve("target/images.log")).content().contains("-Pimages -Dmaven.test.skip=true ");
    }

    @Test
    void failureShowsItsErrorsAndLoadsNothing() throws Exception {
        assertThat(images(1, "[INFO] much else\n[ERROR] no such base image\n"))
                .contains("no such base image", "the whole log is in ")
                .doesNotContain("much else", "loading");
    }

    private String images(int exitCode, String log) throws Exception {
        var script = Files.copy(Path.of("..", "holdfast"), home.resolve("holdfast"));
        var maven = Files.writeString(
                home.resolve("mvn"), "#!/bin/sh\necho \"$*\"\ncat <<'LOG'\n" + log + "LOG\nexit " + exitCode + "\n");
        Files.setPosixFilePermissions(maven, PosixFilePermissions.fromString("rwx------"));
        var result = CommandLine.of("bash", script.toString(), "images", "--load", "true")
                .env("PATH", home + File.pathSeparator + System.getenv("PATH"))
                .env("HOLDFAST_JAVA_HOME", System.getProperty("java.home"))
                .run();

        assertThat(result.code()).as(result.output()).isEqualTo(exitCode);
        return result.output();
    }
}
