package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplicationAotProcessor;

/** Builds an application with Spring AOT, as the goal {@code process-aot} does, and starts it. */
@Tag("slice-java-libraries")
class AotTest {

    private static final String APPLICATION = AotApplication.class.getName();
    private static final String LIBRARIES = Jdk.classPath();

    @TempDir
    Path folder;

    @Test
    void applicationThatWasBuiltWithoutSettingsUsesThoseOfItsPod() throws Exception {
        build();

        assertThat(start(Map.of("HOLDFAST_LEADER", "reports", "HOLDFAST_LOCK", "orders")))
                .contains("has started with []");
        Duration lease = Duration.ofSeconds(10);
        try (RedisCluster cluster = new RedisCluster(3, lease);
                SidecarProcess sidecar = new SidecarProcess(
                        "pod-a", "reports", lease, cluster.set(), cluster.set().nodes(), Map.of(), List.of())) {
            assertThat(start(Map.of(
                            "HOLDFAST_URL", sidecar.baseUrl(),
                            "HOLDFAST_LEADER", "reports",
                            "SPRING_MAIN_LAZYINITIALIZATION", "true")))
                    .contains("leads reports");
            assertThat(start(Map.of("HOLDFAST_URL", sidecar.baseUrl(), "HOLDFAST_LOCK", "orders")))
                    .contains(
                            "has started with [holdfast, holdfastLockRegistry, holdfastHealthIndicator]",
                            "pays under orders/7");
        }
    }

    private void build() throws Exception {
        Path sources = folder.resolve("sources");
        String output = java(
                Map.of(),
                SpringApplicationAotProcessor.class.getName(),
                APPLICATION,
                sources.toString(),
                folder.resolve("resources").toString(),
                folder.resolve("classes").toString(),
                "dev.holdfast",
                "test");
        assertThat(sources).as(output).isDirectory();

        List<String> arguments = new ArrayList<>(List.of(
                "-proc:none", "-cp", LIBRARIES, "-d", folder.resolve("classes").toString()));
        try (Stream<Path> files = Files.walk(sources)) {
            files.filter(Files::isRegularFile).forEach(file -> arguments.add(file.toString()));
        }
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments.toArray(String[]::new)))
                .isZero();
    }

    private String start(Map<String, String> environment) throws Exception {
        return java(environment, "-Dspring.aot.enabled=true", APPLICATION);
    }

    /** Runs a program to its end, and returns its output. */
    private String java(Map<String, String> environment, String... arguments) {
        return CommandLine.java(
                        "-XX:TieredStopAtLevel=1", "-cp", folder.resolve("classes") + File.pathSeparator + LIBRARIES)
                .with(arguments)
                .unsetEnvMatching("HOLDFAST_URL|KUBERNETES_.*")
                .env(environment)
                .timeout(Duration.ofSeconds(60))
                .run()
                .output();
    }
}
