package dev.holdfast.redlock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ReplyReaderTest {

    /** Otherwise the operator would keep a thread for each node set that it has closed. */
    @Test
    void threadEndsWithTheLastConnectionAndTheNextOneStartsAnother() throws Exception {
        ReplyReader reader = new ReplyReader();
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            for (int i = 0; i < 2; i++) {
                CompletableFuture<Thread> thread = new CompletableFuture<>();
                try (SocketChannel channel = SocketChannel.open(server.getLocalSocketAddress());
                        Socket node = server.accept()) {
                    channel.configureBlocking(false);
                    reader.watch(channel, () -> thread.complete(Thread.currentThread()));
                    node.getOutputStream().write('+');
                    assertThat(thread.get().isAlive()).isTrue();
                }
                reader.onClosed();

                assertThat(thread.get().join(Duration.ofSeconds(20))).isTrue();
            }
        }
    }
}
