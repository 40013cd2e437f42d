package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonObject;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** All limits of a sidecar at once, within the memory that the image's options allow. Beyond it, the process ends. */
@Tag("slice-keys")
@Timeout(180)
class FullLoadTest {

    private static final Duration LEASE = Duration.ofSeconds(60);
    private static final String LARGE_HEADER = "X-Large: " + "x".repeat(3900) + "\r\n";
    private static final String SHORT_HEADERS = "a:\r\n".repeat(1900);

    private final List<Socket> open = new ArrayList<>();

    @AfterEach
    void close() throws IOException {
        for (Socket socket : open) {
            socket.close();
        }
    }

    @Test
    void sidecarAnswersAndKeepsItsLocks() throws Exception {
        List<String> options = List.of("@" + Path.of("src/image/java.args").toAbsolutePath());
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                SidecarProcess sidecar = new SidecarProcess(
                        "pod-a", "payments", LEASE, cluster.set(), cluster.set().nodes(), Map.of(), options)) {
            long token = sidecar.await(Duration.ofSeconds(40), state -> state.getBoolean("held"))
                    .getLong("fencingToken");
            int port = URI.create(sidecar.baseUrl()).getPort();
            try {
                rememberRequestIds(port);
                List<String> leases = holdKeys(port);
                List<Socket> streams = openStreams(port);
                fillConnections(port);

                assertThat(sidecar.probe("/livez").statusCode()).isEqualTo(200);
                assertThat(sidecar.metrics()).contains("holdfast_node_state");
                Caller application = new Caller(connect(port, ""));
                assertThat(application.ask("GET", "/v1/locks/payments", "").getLong("fencingToken"))
                        .isEqualTo(token);
                for (String lease : leases) {
                    assertThat(application
                                    .ask("POST", "/v1/leases/" + lease + "/renew", "")
                                    .getBoolean("held"))
                            .isTrue();
                }
                // Each stream has kept its place, and all get an event at once.
                application.ask("POST", "/v1/locks/payments/resign", "{\"fencingToken\":" + token + "}");
                for (Socket stream : streams) {
                    readUntil(new BufferedInputStream(stream.getInputStream()), "event: lost");
                }
            } finally {
                assertThat(sidecar.log()).doesNotContain("OutOf", "ERROR");
            }
        }
    }

    @Test
    void keysWithTheMostHoldersFitToo(@TempDir Path directory) throws Exception {
        int fullKeys = 60; // More than a sidecar watches all slots of.
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalRedlock other = cluster.client("pod-b")) {
            Files.writeString(
                    Files.createDirectory(directory.resolve("locks")).resolve("orders.json"),
                    SidecarProcess.config(
                                    "orders",
                                    "Mutex",
                                    LEASE,
                                    cluster.set(),
                                    cluster.set().nodes())
                            .put("holders", Lock.MOST_HOLDERS)
                            .encode());
            List<Lease> leasesOfOther = new ArrayList<>();
            for (int i = 0; i < fullKeys * Lock.MOST_HOLDERS; i++) {
                Lock key =
                        Lock.key("orders/%0256d".formatted(i % fullKeys), LEASE).withHolders(Lock.MOST_HOLDERS);
                leasesOfOther.add(((Acquisition.Acquired) other.acquire(key, LEASE)).lease());
            }
            try (SidecarProcess sidecar = new SidecarProcess(
                    "pod-a",
                    "payments",
                    LEASE,
                    cluster.set(),
                    cluster.set().nodes(),
                    Map.of("HOLDFAST_CONFIG", directory.toString()),
                    List.of("@" + Path.of("src/image/java.args").toAbsolutePath()))) {
                sidecar.await(Duration.ofSeconds(40), state -> state.getBoolean("held"));
                int port = URI.create(sidecar.baseUrl()).getPort();
                try {
                    List<Caller> waiting = new ArrayList<>();
                    for (int i = 0; i < 1000; i++) {
                        waiting.add(new Caller(connect(port, "")));
                        waiting.getLast().send("POST", acquire(i % fullKeys), "{\"wait\":\"5m\",\"autoRenew\":true}");
                    }
                    Caller observer = new Caller(connect(port, ""));
                    await().atMost(LEASE)
                            .until(() -> observer.ask("GET", "/v1/leases", "").getJsonArray("waiting").stream()
                                            .mapToInt(key -> ((JsonObject) key).getInteger("calls"))
                                            .sum()
                                    == waiting.size());

                    leasesOfOther.forEach(Lease::release);

                    for (Caller caller : waiting) {
                        assertThat(caller.answer().getInteger("slot")).isNotNull();
                    }
                } finally {
                    assertThat(sidecar.log()).doesNotContain("OutOf", "ERROR");
                }
            }
        }
    }

    /** Ten callers at once, for speed. */
    private void rememberRequestIds(int port) throws IOException {
        List<Caller> callers = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            callers.add(new Caller(connect(port, "")));
        }
        for (int id = 0; id < 10_010; ) {
            for (Caller caller : callers) {
                caller.send("POST", acquire(id), withId(id));
                id++;
            }
            for (Caller caller : callers) {
                caller.send("DELETE", "/v1/leases/" + caller.answer().getString("leaseId"), "");
            }
            for (Caller caller : callers) {
                assertThat(readUntil(caller.in(), "\r\n\r\n")).startsWith("HTTP/1.1 204");
            }
        }
        // The latest id is remembered, and the oldest has given way.
        callers.getLast().send("POST", acquire(10_009), withId(10_009));
        readUntil(callers.getLast().in(), "the lease of this requestId has ended");
        Caller first = callers.getFirst();
        first.send(
                "DELETE",
                "/v1/leases/" + first.ask("POST", acquire(0), withId(0)).getString("leaseId"),
                "");
        assertThat(readUntil(first.in(), "\r\n\r\n")).startsWith("HTTP/1.1 204");
    }

    private static String withId(int id) {
        return "{\"requestId\":\"%064d\"}".formatted(id);
    }

    private List<String> holdKeys(int port) throws IOException {
        Caller caller = new Caller(connect(port, ""));
        List<String> leases = new ArrayList<>();
        for (int i = 0; i < 1000; i++) {
            String body = "{\"autoRenew\":true,\"requestId\":\"h%063d\"}".formatted(i);
            leases.add(caller.ask("POST", acquire(i), body).getString("leaseId"));
        }
        return leases;
    }

    private List<Socket> openStreams(int port) throws IOException {
        List<Socket> streams = new ArrayList<>();
        for (int i = 0; i < 1000; i++) {
            streams.add(connect(port, request("GET", "/v1/locks/payments/events", LARGE_HEADER, "")));
            readUntil(streams.getLast().getInputStream(), "HTTP/1.1 200");
        }
        return streams;
    }

    /** Each kind alone is more than its port takes. */
    private void fillConnections(int port) throws IOException {
        String resign = request("POST", "/v1/locks/payments/resign", LARGE_HEADER, " ".repeat(4096));
        for (int i = 0; i < 1000; i++) {
            readUntil(
                    connect(port, request("GET", "/v1/locks", LARGE_HEADER, "")).getInputStream(), "HTTP/1.1 200");
        }
        for (int i = 0; i < 600; i++) {
            connect(port + 1, "GET /livez HTTP/1.1\r\n" + SHORT_HEADERS);
            connect(port, "GET /v1/locks HTTP/1.1\r\n" + SHORT_HEADERS);
        }
        for (int i = 0; i < 200; i++) {
            connect(port + 1, request("GET", "/metrics", "", "").repeat(100));
            connect(port, request("GET", "/openapi.yaml", "", "").repeat(100));
        }
        for (int i = 0; i < 2500; i++) {
            connect(port, resign.substring(0, resign.length() - 1));
        }
        for (int i = 0; i < 600; i++) {
            connect(port + 1, "GET /livez HTTP/1.1\r\n" + LARGE_HEADER);
        }
    }

    /** The key has the greatest length. */
    private static String acquire(int key) {
        return "/v1/locks/orders/keys/%0256d/acquire".formatted(key);
    }

    private static String request(String method, String path, String headers, String body) {
        return method + " " + path + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "Content-Length: " + body.length()
                + "\r\n\r\n" + body;
    }

    private Socket connect(int port, String text) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        open.add(socket);
        socket.setSoTimeout(30_000);
        try {
            socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
        } catch (SocketException _) {
            // It has given way already.
        }
        return socket;
    }

    private static String readUntil(InputStream in, String end) throws IOException {
        StringBuilder text = new StringBuilder();
        while (text.indexOf(end, text.length() - end.length()) < 0) {
            int next = in.read();
            if (next < 0) {
                throw new EOFException("no \"" + end + "\" in " + text);
            }
            text.append((char) next);
        }
        return text.toString();
    }

    private record Caller(Socket socket, InputStream in) {

        Caller(Socket socket) throws IOException {
            this(socket, new BufferedInputStream(socket.getInputStream()));
        }

        void send(String method, String path, String body) throws IOException {
            socket.getOutputStream().write(request(method, path, "", body).getBytes(StandardCharsets.US_ASCII));
        }

        JsonObject answer() throws IOException {
            String head = readUntil(in, "\r\n\r\n");
            int length = Integer.parseInt(head.split("content-length: ", 2)[1].split("\r", 2)[0]);
            String body = new String(in.readNBytes(length), StandardCharsets.UTF_8);
            assertThat(head).as(body).startsWith("HTTP/1.1 20");
            return new JsonObject(body);
        }

        JsonObject ask(String method, String path, String body) throws IOException {
            send(method, path, body);
            return answer();
        }
    }
}
