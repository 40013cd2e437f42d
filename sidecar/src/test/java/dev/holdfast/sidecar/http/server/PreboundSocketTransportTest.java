package dev.holdfast.sidecar.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.FreePorts;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Optional;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class PreboundSocketTransportTest {

    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    /** It repeats, because a call is lost only if the acceptor's thread wins a race. */
    @RepeatedTest(40)
    void callsThatWaitBeforeTheServersStartGetResponses() throws IOException {
        int port = FreePorts.pair();
        PreboundSocketTransport sockets = PreboundSocketTransport.open(
                new InetSocketAddress(LOOPBACK, port), Optional.of(new InetSocketAddress(LOOPBACK, port + 1)));
        Vertx vertx = Vertx.builder().withTransport(sockets).build();
        try (Socket api = call(port);
                Socket health = call(port + 1)) {
            listen(vertx, port).await();
            sockets.startAccepting();
            sockets.useHealthSocketForNextServer();
            listen(vertx, port + 1).await();
            sockets.startAccepting();

            assertThat(api.getInputStream()).asString(US_ASCII).startsWith("HTTP/1.1 200");
            assertThat(health.getInputStream()).asString(US_ASCII).startsWith("HTTP/1.1 200");
        } finally {
            vertx.close().await();
        }
    }

    private static Socket call(int port) throws IOException {
        Socket socket = new Socket(LOOPBACK, port);
        socket.getOutputStream().write("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".getBytes(US_ASCII));
        return socket;
    }

    private static Future<?> listen(Vertx vertx, int port) {
        return vertx.createHttpServer()
                .requestHandler(request -> request.response().end())
                .listen(port, LOOPBACK.getHostAddress());
    }
}
