package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A real browser beside a sidecar, as with {@code ./holdfast local} or {@code kubectl port-forward}. */
@Tag("slice-keys")
@Timeout(120)
class BrowserTest {

    @ParameterizedTest
    @CsvSource({"localhost, true", "foreign.test, false"})
    void onlyALocalPageCanAcquireAKey(String host, boolean acquires, @TempDir Path profile) throws Exception {
        assumeTrue(Executables.has("chromium"), "needs chromium");
        ApiFixture pods = new ApiFixture(ApiFixture.MAX_WAITING_CALLS, ApiFixture.MAX_KEYS, Duration.ofMinutes(1));
        try {
            CountDownLatch answered = new CountDownLatch(1);
            // A browser sends this request without asking the server first.
            String page =
                    "<script>fetch('%s', {method: 'POST', mode: 'no-cors'}).then(() => fetch('/answered'))</script>"
                            .formatted(ApiFixture.uri(pods.portOfA, "/v1/locks/orders/keys/order-7/acquire"));
            int port = pods.vertx
                    .createHttpServer()
                    .requestHandler(request -> {
                        if ("/answered".equals(request.path())) {
                            answered.countDown();
                        }
                        request.response()
                                .putHeader("Content-Type", "text/html")
                                .end(page);
                    })
                    .listen(0, "127.0.0.1")
                    .await()
                    .actualPort();

            Process browser = open("http://" + host + ":" + port, profile);
            try {
                answered.await();
            } finally {
                kill(browser);
            }

            assertThat(pods.held().isPresent()).isEqualTo(acquires);
        } finally {
            pods.close();
        }
    }

    private static Process open(String url, Path profile) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "chromium",
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--no-first-run",
                "--no-proxy-server",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--host-resolver-rules=MAP foreign.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
                "--user-data-dir=" + profile,
                url));
        if (System.getProperty("user.name").equals("root")) {
            command.add("--no-sandbox"); // Otherwise Chromium refuses to run as root.
        }
        ProcessBuilder browser =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD);
        // A killed Chromium does not delete the folder of its socket.
        browser.environment().put("TMPDIR", profile.toString());
        return browser.start();
    }

    /** Kills its helpers too, because they write to the profile. */
    private static void kill(Process browser) throws InterruptedException {
        List<ProcessHandle> helpers = browser.descendants().toList();
        browser.destroyForcibly();
        helpers.forEach(ProcessHandle::destroyForcibly);
        browser.waitFor();
    }
}
