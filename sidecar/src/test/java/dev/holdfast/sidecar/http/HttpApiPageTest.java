package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The reference page matches the served description, and its curl commands work. */
@Timeout(90)
class HttpApiPageTest {

    private static final Path PAGE = Path.of("..", "docs", "http-api.md");
    private static final String SERVER = "http://127.0.0.1:4040";
    private static final String LEASE = "/v1/leases/";

    private ApiFixture pods;
    private int orders = 7;

    @BeforeEach
    void start() throws Exception {
        pods = new ApiFixture();
        pods.makePodALeader();
    }

    @AfterEach
    void stop() throws Exception {
        pods.close();
    }

    /** To update the page, run {@code mvn -pl sidecar -am test -Dtest=HttpApiPageTest -Ddocs.update}. */
    @Test
    void pageMatchesTheDescription() throws Exception {
        String generated =
                HttpApiPage.of(pods.get(pods.portOfA, "/openapi.yaml").body());
        if (System.getProperty("docs.update") != null) {
            Files.writeString(PAGE, generated);
        }
        assertThat(Files.readString(PAGE)).isEqualTo(generated);
    }

    @Test
    void everyCurlCommandWorks() throws Exception {
        assumeTrue(Executables.has("curl"), "needs curl");
        List<String> lines = Files.readString(PAGE)
                .lines()
                .filter(line -> line.startsWith("    curl "))
                .toList();
        assertThat(lines).hasSameSizeAs(pods.api.routeSignatures());
        for (String line : lines) {
            releaseAll();
            assertThat(run(adapt(line))).as(line).startsWith("2");
        }
    }

    /** Adapts a command to this pod's port, to a key that is held, and to the longest lease of these nodes. */
    private String adapt(String line) throws Exception {
        String here = line.replace(SERVER, "http://127.0.0.1:" + pods.portOfA)
                .replace("\"leaseDuration\":\"30s\"", "\"leaseDuration\":\"2s\"");
        if (here.contains("/revoke")) {
            long token = pods.acquireKey(pods.portOfA, "order-7", "").getLong("fencingToken");
            return here.replaceAll("\\d{16}", Long.toString(token));
        }
        if (!here.contains(LEASE)) {
            return here;
        }
        // Uses a new key each time, because an earlier command may have kept its key.
        String id = pods.acquireKey(pods.portOfA, "order-" + ++orders, "").getString("leaseId");
        return here.replaceAll(LEASE + "[A-Za-z0-9_-]+", LEASE + id);
    }

    private void releaseAll() throws Exception {
        while (pods.held().isPresent()) {
            pods.delete(pods.portOfA, LEASE + pods.held().orElseThrow().id());
        }
    }

    /** Runs a command, and returns the status. Ends a stream after a second. */
    private static String run(String line) {
        return CommandLine.of("sh", "-c", line + " -m 1 -o /dev/null -w '%{http_code}'")
                .redirectErrors(ProcessBuilder.Redirect.DISCARD)
                .run()
                .output();
    }
}
