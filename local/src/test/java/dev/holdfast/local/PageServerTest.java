package dev.holdfast.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Proxy;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class PageServerTest {
    private static final Path PAGE = Path.of("../clients/kubectl/internal/ui/page");

    private final ObjectFeed pods = new ObjectFeed();
    private PageServer server;
    private int port;

    @BeforeEach
    void start() throws Exception {
        server = new PageServer(new Ports().free(), new ObjectFeed(), pods, List::of);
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
        "GET /api/v1/pods, 127.0.0.1.example:4049, 403",
        "DELETE /api/v1/pods, localhost, 405",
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
        try (var second = new PageServer(port, pods, pods, List::of)) {
            assertThat(second.url()).isNotEqualTo(server.url());
            assertThat(URI.create(second.url())
                            .toURL()
                            .openConnection(Proxy.NO_PROXY)
                            .getContentType())
                    .startsWith("text/html");
        }
    }

    @Test
    void watchContinuesAListWithTheChangesOfItsNamespace() throws IOException {
        pods.put(pod("shop", "first"));
        pods.put(pod("billing", "first"));
        assertThat(ask("GET /api/v1/namespaces/shop/pods", "localhost"))
                .contains("{\"metadata\":{\"resourceVersion\":\"2\"}", "shop")
                .doesNotContain("billing");
        var watch = URI.create(server.url() + "api/v1/namespaces/shop/pods?watch=true&resourceVersion=2");

        try (var events = new BufferedReader(new InputStreamReader(
                watch.toURL().openConnection(Proxy.NO_PROXY).getInputStream(), UTF_8))) {
            pods.put(pod("shop", "first"));
            pods.put(pod("billing", "second"));
            pods.put(pod("shop", "second"));

            assertThat(events.lines()
                            .filter(line -> !line.contains("BOOKMARK"))
                            .findFirst()
                            .orElseThrow())
                    .contains("MODIFIED", "shop", "second", "\"resourceVersion\":\"4\"");
        }
    }

    private static ObjectNode pod(String namespace, String state) {
        var pod = JsonNodeFactory.instance.objectNode().put("state", state);
        pod.putObject("metadata").put("uid", namespace).put("namespace", namespace);
        return pod;
    }

    private String ask(String request, String host) throws IOException {
        try (var socket = new Socket(Ports.LOOPBACK, port)) {
            socket.getOutputStream().write((request + " HTTP/1.0\r\nHost: " + host + "\r\n\r\n").getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }
}
