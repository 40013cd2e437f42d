package dev.holdfast.redlock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.SystemEnvironment;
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

    @Test
    void requestDoesNotTimeOutWhileItsReplyWaitsForTheReader() throws Exception {
        ReplyReader reader = new ReplyReader();
        try (RedisCluster redis = new RedisCluster(1, Duration.ofSeconds(4));
                RedisLockNode node = new RedisLockNode(redis.set(), 0, new SystemEnvironment(), reader);
                ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                SocketChannel other = SocketChannel.open(server.getLocalSocketAddress());
                Socket otherNode = server.accept()) {
            await().until(() -> status(node).get() instanceof Reply.Admitted);
            CompletableFuture<Boolean> stopped = new CompletableFuture<>();
            CompletableFuture<Boolean> resumed = new CompletableFuture<>();
            other.configureBlocking(false);
            reader.watch(other, () -> {
                stopped.complete(true);
                resumed.join();
            });
            otherNode.getOutputStream().write('+');
            stopped.get();

            CompletableFuture<Reply> reply = status(node);
            Thread.sleep(1000); // This is twice the timeout.
            resumed.complete(true);

            assertThat(reply.get()).isInstanceOf(Reply.Admitted.class);
        }
    }

    private static CompletableFuture<Reply> status(RedisLockNode node) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        node.send(new Request.Status("nonce"), reply::complete);
        node.flush();
        return reply;
    }
}
