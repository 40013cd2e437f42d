package dev.holdfast.redlock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A process or a node that lacks CPU must not get more work because of that. */
@Timeout(60)
class OverloadTest {
    private final SkippingClock clock = new SkippingClock();
    private final AtomicInteger changes = new AtomicInteger();
    private RedisCluster redis;
    private RedisLockNode node;

    @BeforeEach
    void connect() throws Exception {
        redis = new RedisCluster(1, Duration.ofSeconds(10));
        node = new RedisLockNode(redis.set(), 0, clock, new ReplyReader());
        node.observe(changes::incrementAndGet);
        awaitConnection();
    }

    @AfterEach
    void close() {
        node.close();
        redis.close();
    }

    private void awaitConnection() {
        await().until(() -> send(new Request.Status("nonce")).get() instanceof Reply.Admitted);
        changes.set(0);
    }

    private CompletableFuture<Reply> send(Request request) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        node.send(request, reply::complete);
        node.flush();
        return reply;
    }

    /** Returns how long a request waits for a node that does not respond. */
    private Duration timeout() throws Exception {
        redis.server(0).freeze();
        long begin = System.nanoTime();
        assertThat(send(new Request.Status("nonce")).get()).isEqualTo(new Reply.Unreachable("no answer in time"));
        Duration waited = Duration.ofNanos(System.nanoTime() - begin);
        await().until(() -> changes.get() > 0);
        redis.server(0).thaw();
        awaitConnection();
        return waited;
    }

    @Test
    void eachReconnectionToASilentNodeDoublesItsTimeout() throws Exception {
        assertThat(timeout()).isGreaterThanOrEqualTo(Duration.ofMillis(500));
        assertThat(timeout()).isGreaterThanOrEqualTo(Duration.ofSeconds(1));
        assertThat(timeout()).isGreaterThanOrEqualTo(Duration.ofSeconds(2));
    }

    @Test
    void timeInWhichThisProcessCannotRunIsNotTheFaultOfTheNode() throws Exception {
        redis.server(0).freeze();
        long begin = System.nanoTime();
        CompletableFuture<Reply> reply = send(new Request.Status("nonce"));

        clock.skip(Duration.ofSeconds(20));

        assertThat(reply.get()).isInstanceOf(Reply.Unreachable.class);
        assertThat(Duration.ofNanos(System.nanoTime() - begin)).isGreaterThan(Duration.ofMillis(400));
    }

    @Test
    void renewalOvertakesAllQueuedRequests() throws Exception {
        List<String> order = new CopyOnWriteArrayList<>();
        List<CompletableFuture<?>> replies = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            replies.add(queue(new Request.Observe("key-" + i, "", 0), order));
        }
        Request.Witness nothing = new Request.Witness("", 0, 0);
        replies.add(queue(new Request.Renew("leader", "x@a", 1, 10_000, 0, nothing, 7), order));

        node.flush();

        replies.forEach(CompletableFuture::join);
        assertThat(order).first().isEqualTo("leader");
    }

    private CompletableFuture<Boolean> queue(Request.OnLock request, List<String> order) {
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        node.send(request, _ -> done.complete(order.add(request.lock())));
        return done;
    }
}
