package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Builds the Dockerfiles with Buildah. The tests' base image stands in for each public one, and the build stage gets
 * this machine's JDK and Maven as volumes.
 */
@EnabledIf(value = "canBuild", disabledReason = "needs buildah, and the base image of e2e/cluster")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-7")
class DockerfilesE2eTest {

    private static final String BASE = System.getenv().getOrDefault("HOLDFAST_E2E_BASE_IMAGE", "");

    private final Path folder;

    DockerfilesE2eTest(@TempDir Path folder) {
        this.folder = folder;
    }

    static boolean canBuild() {
        return BASE.startsWith("tar://") && Project.program("buildah").isPresent();
    }

    @BeforeAll
    void createStandIns() throws IOException {
        // A distribution's Maven consists of links to other folders.
        Path maven = Project.program("mvn").orElseThrow().toRealPath().resolveSibling("..");
        ProgramRun.of("cp", "-rL", maven.normalize().toString(), folder + "/maven")
                .orThrow();

        buildah("from", "--name=base", BASE.replace("tar://", "docker-archive:"));
        buildah("commit", "base", "gcr.io/distroless/cc-debian13:nonroot");
        buildah("commit", "base", "docker.io/library/eclipse-temurin:25-jre");
        buildah(
                "config",
                "--env=JAVA_HOME=/jdk",
                "--env=PATH=/maven/bin:/usr/bin:/bin",
                "--env=MAVEN_OPTS=-XX:TieredStopAtLevel=1",
                "base");
        buildah("commit", "base", "docker.io/library/maven:3.9-eclipse-temurin-25");
    }

    @AfterAll
    void removeContainersAndImages() {
        buildah("rm", "--all");
        buildah("rmi", "--all", "--force");
    }

    /** With that mode, the sidecar starts only if its archive of classes fits the copied jar. */
    @ParameterizedTest
    @CsvSource({"operator, auto", "sidecar, on"})
    void imagePrintsItsVersion(String module, String aotMode) {
        JsonNode config = build(module);
        JsonNode ofMaven = new ImageTar(Project.imageTar(module)).config();
        assertThat(List.of("Entrypoint", "User", "ExposedPorts"))
                .allSatisfy(field -> assertThat(config.get(field)).isEqualTo(ofMaven.path(field)));

        List<String> run = new ArrayList<>(
                List.of("run", "--isolation=chroot", "--env=JAVA_TOOL_OPTIONS=-XX:AOTMode=" + aotMode, module, "--"));
        config.path("Entrypoint").forEach(word -> run.add(word.asText()));
        run.add("--version");
        assertThat(buildah(run.toArray(String[]::new))).contains("holdfast-" + module + " " + Project.VERSION + "\n");
    }

    @Test
    void localImageElectsALeaderWithoutAFile() {
        String script = """
                "$@" --pods 1 --nodes 1 --port 24040 >/tmp/out 2>&1 &
                for _ in $(seq 120); do grep -q Leading /tmp/out || sleep 0.5; done
                kill $!; wait; cat /tmp/out""";
        List<String> run =
                new ArrayList<>(List.of("run", "--isolation=chroot", "local", "--", "bash", "-c", script, "bash"));
        build("local").path("Entrypoint").forEach(word -> run.add(word.asText()));

        assertThat(buildah(run.toArray(String[]::new))).contains("Leading", "everything is stopped");
    }

    /** Builds the image and a container of it, and returns its configuration. */
    private JsonNode build(String module) {
        buildah(
                "build",
                "--isolation=chroot",
                "--pull-never",
                "--omit-history", // The stand-ins have none, and Buildah refuses an incomplete one.
                "--tag=" + module,
                "--volume=" + System.getProperty("java.home") + ":/jdk:ro",
                "--volume=/etc/ssl/certs:/etc/ssl/certs:ro",
                "--volume=" + folder + "/maven:/maven:ro",
                "--volume=" + Project.mavenRepository() + ":/root/.m2/repository",
                "--file=" + Project.ROOT.resolve(module + "/src/image/Dockerfile"),
                Project.ROOT.toString());
        buildah("from", "--pull-never", "--name=" + module, module);
        return Kube.json(buildah("inspect", "--type=image", module)).at("/OCIv1/config");
    }

    private String buildah(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "buildah",
                "--root=" + folder + "/storage",
                "--runroot=" + folder + "/run",
                "--storage-driver=overlay",
                "--storage-opt=overlay.skip_mount_home=true"));
        command.addAll(List.of(arguments));
        return ProgramRun.of(Duration.ofMinutes(15), command.toArray(String[]::new))
                .orThrow();
    }
}
