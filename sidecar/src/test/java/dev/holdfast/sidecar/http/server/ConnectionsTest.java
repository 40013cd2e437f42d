package dev.holdfast.sidecar.http.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.sidecar.http.server.Connections.Limits;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ConnectionsTest {

    private static final Duration PATIENCE = Duration.ofSeconds(2);

    /** More than the kernel buffers for a client that does not read. */
    private static final int LARGE = 50_000_000;

    private static final int PAGE = 500_000;

    /** The server's {@code 100 Continue} shows that it has read the headers. */
    private static final String POST =
            "POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 1000\r\n";

    private final AtomicInteger pages = new AtomicInteger();
    private final Vertx vertx = Vertx.vertx();
    private final BlockingQueue<Call> waiting = new LinkedBlockingQueue<>();

    /** Closes idle connections after two minutes, as in production. No test takes that long. */
    private HttpServer server;

    private HttpServer impatient;

    @BeforeEach
    void start() throws Exception {
        server = serve(new Limits(2, 2, Long.MAX_VALUE, Limits.DEFAULT_IDLE_TIMEOUT, Limits.DEFAULT_IDLE_TIMEOUT));
        impatient = serve(new Limits(2, 2, Long.MAX_VALUE, PATIENCE, Limits.DEFAULT_IDLE_TIMEOUT));
    }

    private HttpServer serve(Limits limits) throws Exception {
        return new Routes(vertx, new Connections(vertx, limits), _ -> Optional.empty())
                .get("/", call -> call.response().end("ok"))
                .get("/receipt", call -> {
                    UnreadResponseDetector.install(call, () -> {});
                    call.response().end("ok");
                })
                .get("/large", call -> call.response().end(Buffer.buffer(new byte[LARGE])))
                .get("/wait", waiting::add)
                .get("/page", call -> {
                    pages.incrementAndGet();
                    call.response().end(Buffer.buffer(new byte[PAGE]));
                })
                .post("/", call -> call.response().end("ok"))
                .listen("127.0.0.1", 0)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);
    }

    @AfterEach
    void stop() throws Exception {
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
    }

    private static Socket connect(HttpServer to) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), to.actualPort());
        socket.setSoTimeout(20_000);
        return socket;
    }

    private static void send(Socket socket, String path) throws IOException {
        socket.getOutputStream()
                .write(("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
    }

    /** Reads an answer up to {@code ok}. Returns an empty text if the server closed the connection. */
    private static String answer(Socket socket) throws IOException {
        StringBuilder answer = new StringBuilder();
        for (int c = socket.getInputStream().read();
                c != -1;
                c = socket.getInputStream().read()) {
            answer.append((char) c);
            if (answer.toString().endsWith("\r\n\r\nok")) {
                return "ok";
            }
        }
        return answer.toString();
    }

    private static void sayOk(Call call) {
        call.runOnEventLoop(() -> call.response().end("ok"));
    }

    private static String ask(Socket socket) throws IOException {
        try {
            send(socket, "/");
            return answer(socket);
        } catch (SocketException _) {
            return "";
        }
    }

    @Test
    void newConnectionReplacesTheOneThatIsIdleLongest() throws Exception {
        try (Socket first = connect(server);
                Socket second = connect(server)) {
            assertThat(ask(second)).isEqualTo("ok");
            assertThat(ask(first)).isEqualTo("ok");
            try (Socket third = connect(server)) {
                assertThat(ask(third)).isEqualTo("ok");
                assertThat(answer(second)).isEmpty();
                assertThat(ask(first)).isEqualTo("ok");
            }
        }
    }

    /** Such a connection stays open for some seconds, in case the answer was not read. */
    @Test
    void connectionThatItsCallerHasEndedIsReplacedFirst() throws Exception {
        try (Socket pooled = connect(server);
                Socket ended = connect(server)) {
            assertThat(ask(pooled)).isEqualTo("ok");
            send(ended, "/receipt");
            assertThat(answer(ended)).isEqualTo("ok");
            ended.shutdownOutput();
            await().pollDelay(Duration.ofMillis(500)).until(() -> true);
            try (Socket third = connect(server)) {
                assertThat(ask(third)).isEqualTo("ok");
                assertThat(ask(pooled)).isEqualTo("ok");
            }
        }
    }

    @Test
    void newConnectionIsClosedIfAllOthersHaveACallUnderWay() throws Exception {
        try (Socket first = connect(server);
                Socket second = connect(server)) {
            send(first, "/wait");
            Call ofFirst = waiting.take();
            try (Socket third = connect(server)) {
                assertThat(ask(third)).isEqualTo("ok");
                assertThat(answer(second)).isEmpty();
                send(third, "/wait");
                Call ofThird = waiting.take();
                try (Socket fourth = connect(server)) {
                    assertThat(ask(fourth)).isEmpty();
                }
                sayOk(ofFirst);
                sayOk(ofThird);
                assertThat(List.of(answer(first), answer(third))).containsExactly("ok", "ok");
            }
        }
    }

    /** Otherwise the server would wait forever for a client that does not read, and keep the answer in memory. */
    @Test
    void replacedConnectionSendsNoMoreData() throws Exception {
        try (Socket unread = connect(server);
                Socket second = connect(server)) {
            send(unread, "/large");
            // The server has answered this call first, so this connection has been idle longer.
            assertThat(unread.getInputStream().read()).isPositive();
            assertThat(ask(second)).isEqualTo("ok");
            try (Socket third = connect(server)) {
                assertThat(ask(third)).isEqualTo("ok");
                long read = 0;
                try {
                    read = unread.getInputStream().transferTo(OutputStream.nullOutputStream());
                } catch (SocketException _) {
                    // The connection was reset, because the server had more to send.
                }
                assertThat(read).isLessThan(LARGE);
            }
        }
    }

    private static void write(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    }

    /** Sends a request without its body. */
    private static Socket begin(HttpServer to, String headers) throws IOException {
        Socket socket = connect(to);
        write(socket, POST + headers + "\r\n");
        String goOn = "HTTP/1.1 100 Continue\r\n\r\n";
        assertThat(socket.getInputStream().readNBytes(goOn.length())).asString().isEqualTo(goOn);
        return socket;
    }

    private static String finish(Socket socket) throws IOException {
        write(socket, " ".repeat(1000));
        return answer(socket);
    }

    @Test
    void oldestUnfinishedRequestGivesWayToANewConnection() throws Exception {
        try (Socket first = begin(server, "");
                Socket second = begin(server, "");
                Socket third = connect(server)) {
            assertThat(ask(third)).isEqualTo("ok");
            assertThat(answer(first)).startsWith("HTTP/1.1 503").contains("2 connections are open");
            assertThat(finish(second)).isEqualTo("ok");
        }
    }

    /** These headers have 900 bytes, but take thirty times as many in memory. */
    @Test
    void oldestUnfinishedRequestGivesWayWhenMemoryIsShort() throws Exception {
        HttpServer small = serve(new Limits(10, 2, 100_000, Limits.DEFAULT_IDLE_TIMEOUT, Limits.DEFAULT_IDLE_TIMEOUT));
        String headers = "ab:\r\n".repeat(300);
        try (Socket idle = connect(small);
                Socket first = begin(small, headers);
                Socket second = begin(small, headers);
                Socket third = begin(small, headers)) {
            assertThat(answer(first)).startsWith("HTTP/1.1 503").contains("too many requests are unfinished");
            assertThat(List.of(finish(second), finish(third), ask(idle))).containsOnly("ok");
        }
    }

    @Test
    void unfinishedRequestEndsAtItsDeadlineAndOtherConnectionsStay() throws Exception {
        HttpServer strict = serve(new Limits(10, 2, Long.MAX_VALUE, Limits.DEFAULT_IDLE_TIMEOUT, PATIENCE));
        try (Socket idle = begin(strict, "");
                Socket waiter = connect(strict);
                Socket head = connect(strict)) {
            write(idle, " ".repeat(1000) + "\r\n");
            assertThat(answer(idle)).isEqualTo("ok");
            send(waiter, "/wait");
            write(head, POST);
            try (Socket body = begin(strict, "");
                    Socket dripping = begin(strict, "")) {
                await().atMost(Duration.ofSeconds(20)).until(() -> {
                    write(dripping, " ");
                    return dripping.getInputStream().available() > 0;
                });
                assertThat(answer(body)).startsWith("HTTP/1.1 408").contains("within 2 seconds");
            }
            assertThat(answer(head)).isEmpty();
            sayOk(waiting.take());
            assertThat(List.of(answer(waiter), ask(idle))).containsOnly("ok");
        }
    }

    @Test
    void requestsBehindAWaitingCallAreAnsweredAfterIt() throws Exception {
        try (Socket caller = connect(server)) {
            send(caller, "/wait");
            write(caller, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(500));
            sayOk(waiting.take());
            for (int i = 0; i <= 500; i++) {
                assertThat(answer(caller)).isEqualTo("ok");
            }
        }
    }

    @Test
    void callerGetsNoFurtherAnswersUntilItReads() throws Exception {
        try (Socket caller = connect(server);
                Socket other = connect(server)) {
            write(caller, "GET /page HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(5));
            await().until(() -> pages.get() > 0);
            assertThat(ask(other)).isEqualTo("ok");
            assertThat(pages).hasValueLessThan(3);

            caller.getInputStream().skipNBytes(5L * PAGE);
            assertThat(pages).hasValue(5);
        }
    }

    @Test
    void oldestUnreadAnswerGivesWayWhenMemoryIsShort() throws Exception {
        HttpServer small = serve(new Limits(10, 2, 100_000, Limits.DEFAULT_IDLE_TIMEOUT, Limits.DEFAULT_IDLE_TIMEOUT));
        try (Socket first = connect(small);
                Socket second = connect(small)) {
            send(first, "/page");
            assertThat(first.getInputStream().read()).isPositive();
            send(second, "/page");
            assertThat(second.getInputStream().read()).isPositive();

            assertThat(first.getInputStream().transferTo(OutputStream.nullOutputStream()))
                    .isLessThan(PAGE);
            second.getInputStream().skipNBytes(PAGE);
        }
    }

    @Test
    void idleConnectionIsClosed() throws Exception {
        try (Socket silent = connect(impatient);
                Socket half = connect(impatient)) {
            half.getOutputStream().write("GET / HT".getBytes(StandardCharsets.US_ASCII));
            assertThat(answer(silent)).isEmpty();
            assertThat(answer(half)).isEmpty();
            try (Socket later = connect(impatient)) {
                assertThat(ask(later)).isEqualTo("ok");
                // This connection is idle after its answer.
                assertThat(answer(later)).isEmpty();
            }
        }
    }

    @Test
    void connectionWithAWaitingCallOrRegularRequestsStaysOpen() throws Exception {
        try (Socket waiter = connect(impatient);
                Socket asking = connect(impatient)) {
            send(waiter, "/wait");
            Call call = waiting.take();
            for (int i = 0; i < 20; i++) {
                assertThat(ask(asking)).isEqualTo("ok");
                await().pollDelay(PATIENCE.dividedBy(10)).until(() -> true);
            }
            sayOk(call);
            assertThat(answer(waiter)).isEqualTo("ok");
        }
    }
}
