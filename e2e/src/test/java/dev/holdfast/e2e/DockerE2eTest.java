package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the manual's Docker commands as they are printed, on a real daemon. The base images are the stand-ins of {@code e2e/docker}. */
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs root on Linux; run e2e/gate as root")
@Tag("slice-images")
class DockerE2eTest {

    private static final String SCRIPT = Project.ROOT.resolve("e2e/docker").toString();
    private static final Duration BUILD = Duration.ofMinutes(15);
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final String COMPOSE = "docker compose -f local/compose.yaml ";

    @BeforeAll
    static void start() {
        // The builds in Docker get their libraries from this computer's repository, and this fetches those of local.
        CommandLine.of("mvn", "-B", "-q", "--file=" + Project.ROOT, "-DskipTests", "-pl", "local", "-am", "package")
                .timeout(BUILD)
                .output();
        CommandLine.of("env", "MAVEN_REPOSITORY=" + Project.mavenRepository(), SCRIPT, "start")
                .timeout(BUILD)
                .output();
    }

    @AfterAll
    static void stop() {
        CommandLine.of(SCRIPT, "stop").output();
    }

    private static CommandResult attempt(String script) {
        return CommandLine.of(SCRIPT, "run", script).timeout(BUILD).run();
    }

    private static String run(String script) {
        return attempt(script).orThrow().strip();
    }

    /** Returns the only indented command of a page that contains this text. */
    private static String printed(String page, String text) {
        List<String> commands = Project.read(Project.ROOT.resolve(page))
                .lines()
                .filter(line -> line.startsWith("    ") && line.contains(text))
                .map(String::strip)
                .toList();
        assertThat(commands).as("commands with %s in %s", text, page).hasSize(1);
        return commands.getFirst();
    }

    /** Runs a command that does not end by itself. Closing it is like Ctrl-C. */
    private record Running(Process process, Path log) implements AutoCloseable {
        static Running start(String command, Path folder) throws IOException {
            Path log = folder.resolve("log");
            return new Running(CommandLine.of(SCRIPT, "run", "exec " + command).start(log), log);
        }

        String awaitOutput(String text) {
            await(text)
                    .atMost(BUILD)
                    .until(() -> !process.isAlive()
                            || Project.read(log).contains(text)
                            || Project.read(log).contains("exited with code"));
            assertThat(Project.read(log)).contains(text);
            return Project.read(log);
        }

        @Override
        public void close() {
            process.destroy();
            process.onExit().join();
        }
    }

    /** With that mode, the sidecar starts only if its archive of classes fits the copied jar. */
    @ParameterizedTest
    @CsvSource({"operator, auto", "sidecar, on"})
    void imageIsLikeThatOfMavenAndPrintsItsVersion(String module, String aotMode) {
        run(printed("docs/install.md", "docker build -f " + module));

        ImageTar ofMaven = new ImageTar(Project.imageTar(module));
        JsonNode config =
                Kube.json(run("docker image inspect " + ofMaven.name())).at("/0/Config");
        assertThat(List.of("Entrypoint", "User", "ExposedPorts"))
                .allSatisfy(field ->
                        assertThat(config.get(field)).isEqualTo(ofMaven.config().path(field)));
        assertThat(run("docker run --rm --env JAVA_TOOL_OPTIONS=-XX:AOTMode=%s %s --version"
                        .formatted(aotMode, ofMaven.name())))
                .contains("holdfast-" + module + " " + Project.VERSION);
    }

    @Test
    void celeryImageHasItsSupervisor() {
        run(printed("docs/run.md", "docker load"));
        run(printed("examples/celery-beat/README.md", "docker build"));

        assertThat(run("docker run --rm --entrypoint holdfast-run celery-beat --version"))
                .contains(Project.VERSION);
    }

    @Test
    void standbyTakesOverUnderCompose(@TempDir Path folder) throws IOException {
        try (Running compose = Running.start(printed("docs/install.md", "compose.yaml up"), folder)) {
            compose.awaitOutput("report with token");
            boolean appLeads = !tokens("app").isEmpty();
            String leader = appLeads ? "app" : "standby";
            String standby = appLeads ? "standby" : "app";
            await("more work").atMost(PATIENCE).until(() -> tokens(leader).size() >= 5);
            assertThat(tokens(standby)).isEmpty();

            run(COMPOSE + "kill " + leader);

            await("work of the standby")
                    .atMost(PATIENCE)
                    .until(() -> !tokens(standby).isEmpty());
            assertThat(tokens(standby).getFirst()).isGreaterThan(tokens(leader).getLast());
        }
    }

    private static List<Long> tokens(String service) {
        return Pattern.compile("report with token (\\d+)")
                .matcher(run(COMPOSE + "logs " + service))
                .results()
                .map(line -> Long.valueOf(line.group(1)))
                .toList();
    }

    @Test
    void containerOnTheBridgeReachesLocal(@TempDir Path folder) throws IOException {
        try (Running local = Running.start(printed("docs/install.md", "--listen"), folder)) {
            local.awaitOutput("state=Leading");

            assertThat(run(printed("docs/install.md", "docker run"))).contains("\"lock\":\"payments\"");
        }
    }

    /** Maven on a Mac lets Docker make the parts of the sidecar's image. */
    @Test
    void anotherSystemGetsAJavaForLinux(@TempDir Path parts) {
        run("""
                cd sidecar
                redis=(%s/com/github/codemonstur/embedded-redis/*/*.jar)
                %s/bin/java -Dos.name='Mac OS X' --class-path=target/image/sidecar.jar:${redis[-1]} \\
                    src/image/java/dev/holdfast/sidecar/image/ImageParts.java %s src/image/java.args unused
                """.formatted(Project.mavenRepository(), System.getProperty("java.home"), parts));

        assertThat(parts.resolve("training")).doesNotExist();
        assertThat(run("""
                docker run --rm --volume %1$s/java:/opt/holdfast/java --volume %1$s/layer/app:/app eclipse-temurin:25-jre \\
                    /opt/holdfast/java/bin/java @/app/java.args dev.holdfast.sidecar.SidecarMain --version
                """.formatted(parts))).contains("holdfast-sidecar " + Project.VERSION);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "DOCKER_HOST=unix:///missing | need Docker, which does not respond",
                "| need the image rancher/k3s:"
            })
    void buildForK3sEndsAtOnceAndSaysWhatIsMissing(String variable, String message) {
        String verify = printed("e2e/README.md", "    mvn -B -Pimages verify");

        CommandResult build = attempt(
                "env -u HOLDFAST_E2E_KUBECONFIG %s %s --offline".formatted(variable == null ? "" : variable, verify));

        assertThat(build.succeeded()).isFalse();
        assertThat(build.output()).contains(message).doesNotContain("Building Holdfast: ");
    }

    @ParameterizedTest
    @CsvSource({"sidecar", "examples/nightly-report", "examples/spring-orders"})
    void mavenOnArm64TakesItsBaseImage(String module) {
        CommandResult profiles = CommandLine.of(
                        "env",
                        "MAVEN_OPTS=-Dos.arch=aarch64",
                        "mvn",
                        "-B",
                        "-q",
                        "--file=" + Project.ROOT.resolve(module),
                        "help:evaluate",
                        "-Dexpression=jib.from.platforms",
                        "-DforceStdout")
                .run();

        assertThat(profiles.orThrow()).contains("linux/arm64");
    }
}
