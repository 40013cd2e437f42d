package dev.holdfast.sidecar.http.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServer;
import io.vertx.core.json.JsonObject;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Streams whose reader is slow, or does not read at all. */
@Timeout(60)
class EventStreamTest {

    private static final String PADDING = "x".repeat(1000);

    private final Vertx vertx = Vertx.vertx();
    private final AtomicInteger eventCount = new AtomicInteger();
    private final CompletableFuture<?> ended = new CompletableFuture<>();
    private volatile Duration patience = EventStream.DEFAULT_STALL_TIMEOUT;
    private HttpServer server;

    /** Starts a server that writes events as fast as the reader takes them. */
    @BeforeEach
    void start() throws Exception {
        Connections connections = new Connections(vertx, new Connections.Limits(10, 10, 1 << 20));
        server = new Routes(vertx, connections, _ -> Optional.empty())
                .get("/", call -> {
                    EventStream stream = new EventStream(call, new Counter(), patience);
                    long poker = call.vertx().setPeriodic(1, _ -> stream.sendIfChanged());
                    call.onCompletion(() -> {
                        call.vertx().cancelTimer(poker);
                        ended.complete(null);
                    });
                    stream.start();
                })
                .listen("127.0.0.1", 0)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);
    }

    @AfterEach
    void stop() throws Exception {
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
    }

    private Socket reader() throws Exception {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(4096);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), server.actualPort()));
        socket.getOutputStream().write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    /** Waits until no more events are created, and returns their number. */
    private int awaitStall() {
        await().during(Duration.ofMillis(300)).until(eventCount::get, new Unchanged()::test);
        return eventCount.get();
    }

    @Test
    void slowReaderGetsTheLatestStateAndNoBacklog() throws Exception {
        try (Socket socket = reader()) {
            int stalledAt = awaitStall();
            assertThat(stalledAt).isBetween(1, 500);
            InputStream in = socket.getInputStream();
            Buffer read = Buffer.buffer();
            while (!read.toString().contains("event: n" + (stalledAt + 1) + "\n")) {
                read.appendBytes(in.readNBytes(1000));
            }
            assertThat(ended).isNotDone();
        }
        ended.get(10, TimeUnit.SECONDS);
    }

    @Test
    void streamEndsIfItsReaderStopsReading() throws Exception {
        patience = Duration.ofMillis(500);
        try (Socket socket = reader()) {
            ended.get(20, TimeUnit.SECONDS);
            // The server has closed the connection, so this reads what had been sent, and does not wait for more.
            socket.setSoTimeout(5000);
            assertThat(socket.getInputStream().readAllBytes()).isNotEmpty();
        }
    }

    /** A state that changes each time. */
    private final class Counter implements EventStream.Source {
        @Override
        public EventStream.State state(boolean isSent) {
            int number = isSent ? eventCount.incrementAndGet() : eventCount.get() + 1;
            return new EventStream.State(new JsonObject().put("number", number).put("padding", PADDING), false);
        }

        @Override
        public Optional<String> eventName(EventStream.@Nullable State before, EventStream.State now) {
            return Optional.of("n" + now.json().getInteger("number"));
        }
    }

    /** Whether a number is the same as in the last call. */
    private static final class Unchanged {
        private int last = -1;

        boolean test(int now) {
            boolean same = now == last;
            last = now;
            return same && now > 0;
        }
    }
}
