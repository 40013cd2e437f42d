package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Generates a Go client from the served description, with the defaults of OpenAPI Generator, and runs the tests of
 * {@code src/test/go} with it. The test needs Maven Central and the Go module proxy.
 */
@Tag("slice-keys")
@Timeout(300)
class GeneratedClientTest {

    private static final String GENERATOR = "org.openapitools:openapi-generator-cli:7.27.0";
    private static final Path GO_TESTS = Path.of("src", "test", "go", "generated_client_test.go");

    @Test
    void generatedGoClientHoldsKeysAndParsesTheResponses(@TempDir Path directory) throws Exception {
        assumeTrue(Executables.has("go") && Executables.has("mvn"), "needs go and mvn");
        // Long leases, so that no key expires between two calls on a busy machine.
        ApiFixture pods = new ApiFixture(ApiFixture.MAX_WAITING_CALLS, ApiFixture.MAX_KEYS, Duration.ofSeconds(10));
        try {
            Path tests = build(pods.get(pods.portOfA, "/openapi.yaml").body(), directory);
            try (ShardedPod sharded = new ShardedPod(pods, "pod-c", "outbox", 2, Duration.ofSeconds(10))) {
                sharded.await("", state -> !state.getJsonArray("shards").isEmpty());
                pods.makePodALeader();

                String output = CommandLine.of(tests.toString(), "-test.v")
                        .env("HOLDER_URL", ApiFixture.uri(pods.portOfA, "").toString())
                        .env("OTHER_URL", ApiFixture.uri(pods.portOfB, "").toString())
                        .env("SHARDS_URL", ApiFixture.uri(sharded.port, "").toString())
                        .output();

                assertThat(output).contains("--- PASS: TestKeyIsAcquiredRenewedAndReleased");
            }
        } finally {
            pods.close();
        }
    }

    /** Generates the client, and returns the executable of its tests. */
    private static Path build(String description, Path directory) throws Exception {
        Files.writeString(directory.resolve("openapi.yaml"), description);
        CommandLine.of("mvn", "-B", "-q", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy")
                .with("-Dartifact=" + GENERATOR, "-DoutputDirectory=.", "-Dmdep.stripVersion")
                .in(directory)
                .output();
        CommandLine.java("-XX:TieredStopAtLevel=1", "-jar", "openapi-generator-cli.jar", "generate")
                .with("-i", "openapi.yaml", "-g", "go", "-o", "client")
                .in(directory)
                .output();
        Path client = directory.resolve("client");
        Files.copy(GO_TESTS, client.resolve(GO_TESTS.getFileName()));
        // With -trimpath, Go's build cache also works in a new temporary folder.
        CommandLine.of("go", "test", "-mod=mod", "-trimpath", "-c", "-o", "tests", ".")
                .in(client)
                .output();
        return client.resolve("tests");
    }
}
