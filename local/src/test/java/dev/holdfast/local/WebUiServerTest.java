package dev.holdfast.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.local.TermLog.ObservedTerm;
import dev.holdfast.local.WebUiLock.LockVerdict;
import dev.holdfast.local.WebUiLock.WebUiNodeSet;
import dev.holdfast.local.WebUiLock.WebUiTerm;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Proxy;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class WebUiServerTest {
    private static final Path PAGE = Path.of("../clients/kubectl/internal/ui/page");

    private volatile List<WebUiLock> locks = List.of();
    private WebUiServer server;
    private int port;

    @BeforeEach
    void start() throws Exception {
        server = new WebUiServer(new Ports().allocate(), () -> locks);
        port = URI.create(server.url()).getPort();
    }

    @AfterEach
    void stop() {
        server.close();
    }

    @Test
    void servesEveryFileOfThePlugin() throws IOException {
        try (var files = Files.list(PAGE)) {
            assertThat(files.toList())
                    .hasSizeGreaterThan(5)
                    .allSatisfy(file -> assertThat(ask("GET /" + file.getFileName(), "localhost"))
                            .endsWith(Files.readString(file)));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "GET /, 127.0.0.1:4049, 200",
        "GET /, localhost.example, 403",
        "GET /pictures, 127.0.0.1.example:4049, 403",
        "DELETE /pictures, localhost, 405",
        "HEAD /, localhost, 405",
        "GET /api/v1/secrets, localhost, 404",
        "GET /missing.js, localhost, 404",
        "GET /../page/index.html, localhost, 404",
        "GET /..%2Fpage%2Findex.html, localhost, 404"
    })
    void answersOnlyReadsOfThePageUnderALocalName(String request, String host, int code) throws IOException {
        assertThat(ask(request, host)).startsWith("HTTP/1.1 " + code);
    }

    @Test
    void takesAnotherPortIfItsOwnIsTaken() throws IOException {
        try (var second = new WebUiServer(port, List::of)) {
            assertThat(second.url()).isNotEqualTo(server.url());
            assertThat(URI.create(second.url())
                            .toURL()
                            .openConnection(Proxy.NO_PROXY)
                            .getContentType())
                    .startsWith("text/html");
        }
    }

    @Test
    void streamHasTheLocksOfItsNamespaceAndFollowsThem() throws IOException {
        locks = List.of(lock("shop", "first"), lock("billing", "first"));
        var stream = URI.create(server.url() + "pictures?namespace=shop");

        try (var pictures = new BufferedReader(new InputStreamReader(
                stream.toURL().openConnection(Proxy.NO_PROXY).getInputStream(), UTF_8))) {
            var first = new ObjectMapper().readTree(pictures.readLine());
            assertThat(Instant.parse(first.path("now").asText())).isAfter(Instant.EPOCH);
            assertThat(first.path("locks").fieldNames()).toIterable().containsExactly("shop/pay");
            assertThat(first.at("/locks/shop~1pay/why").asText()).isEqualTo("first");
            assertThat(first.at("/locks/shop~1pay/turns/0"))
                    .hasToString(
                            "{\"pod\":\"a\",\"fencingToken\":7,\"since\":\"1970-01-01T00:00:00Z\",\"gapSeconds\":3}");

            locks = List.of(lock("shop", "second"));

            assertThat(pictures.lines()
                            .limit(100)
                            .filter(line -> line.contains("second"))
                            .findFirst())
                    .isPresent();
        }
    }

    private static WebUiLock lock(String namespace, String why) {
        var turn = new ObservedTerm("a", null, 7, Instant.EPOCH, null, null);
        return new WebUiLock(
                namespace,
                "pay",
                Instant.EPOCH,
                "Leader",
                1,
                "10s",
                "0s",
                false,
                new LockVerdict(WebUiLock.Group.FINE, why),
                0,
                List.of(),
                null,
                List.of(turn),
                Instant.EPOCH,
                null,
                List.of(new WebUiTerm(turn, 3L)),
                1,
                null,
                new WebUiNodeSet(null, "", 2, List.of()));
    }

    private String ask(String request, String host) throws IOException {
        try (var socket = new Socket(Ports.LOOPBACK, port)) {
            socket.getOutputStream().write((request + " HTTP/1.0\r\nHost: " + host + "\r\n\r\n").getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }
}
