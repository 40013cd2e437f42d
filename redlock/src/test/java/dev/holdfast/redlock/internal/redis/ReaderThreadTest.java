package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The thread that reads the replies of one Redis node. */
@Timeout(60)
class ReaderThreadTest {
    private RedisCluster redis;
    private RedisLockNode node;

    @BeforeEach
    void connect() throws Exception {
        redis = new RedisCluster(1, Duration.ofSeconds(4));
        node = new RedisLockNode(redis.set(), 0, new SystemEnvironment());
        await().until(() -> status().get() instanceof Reply.Admitted);
    }

    @AfterEach
    void close() throws Exception {
        node.close();
        redis.close();
    }

    /** Otherwise the operator would keep threads for each node set that it has closed. */
    @Test
    void exitsWhenTheNodeIsClosed() throws Exception {
        Thread reader = runOnReader(() -> {});

        node.close();

        assertThat(reader.join(Duration.ofSeconds(20))).isTrue();
    }

    @Test
    void requestDoesNotTimeOutWhileItsReplyWaitsForTheReader() throws Exception {
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        runOnReader(resumed::join);

        CompletableFuture<Reply> reply = status();
        Thread.sleep(1000); // This is twice the timeout.
        assertThat(reply).isNotDone();
        resumed.complete(true);

        assertThat(reply.get()).isInstanceOf(Reply.Admitted.class);
    }

    @Test
    void interruptFromACallbackDoesNotCloseTheConnection() throws Exception {
        Thread reader = runOnReader(() -> Thread.currentThread().interrupt());

        assertThat(runOnReader(() -> {})).isSameAs(reader);
    }

    /** Starts the action in a reply's callback on the reader thread, and returns that thread. */
    private Thread runOnReader(Runnable action) throws Exception {
        while (true) {
            CompletableFuture<Thread> thread = new CompletableFuture<>();
            node.send(new Request.Status("nonce"), _ -> {
                thread.complete(Thread.currentThread());
                if (isReader(Thread.currentThread())) {
                    action.run();
                }
            });
            node.flush();
            // Any thread that is running the node's tasks may deliver the reply.
            if (isReader(thread.get())) {
                return thread.get();
            }
        }
    }

    private static boolean isReader(Thread thread) {
        return thread.getName().equals("holdfast-replies-0");
    }

    private CompletableFuture<Reply> status() {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        node.send(new Request.Status("nonce"), reply::complete);
        node.flush();
        return reply;
    }
}
