package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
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
    private FaultProxy proxy;
    private RedisLockNode node;

    @BeforeEach
    void connect() throws Exception {
        redis = new RedisCluster(1, Duration.ofSeconds(10));
        proxy = new FaultProxy(redis.server(0).endpoint());
        NodeSet set = NodeSet.managed(
                "test",
                redis.set().uid(),
                List.of(proxy.endpoint()),
                redis.set().maxLease(),
                false,
                NodeSet.Security.none());
        node = new RedisLockNode(set, 0, clock);
        node.observe(changes::incrementAndGet);
        awaitConnection();
    }

    @AfterEach
    void close() throws Exception {
        node.close();
        proxy.close();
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

    @Test
    void slowNodeKeepsItsConnectionAndGetsMoreTime() throws Exception {
        proxy.delay(400);

        assertThat(send(new Request.Status("nonce")).get()).isEqualTo(new Reply.Unreachable("no answer in time"));

        await().until(() -> send(new Request.Status("nonce")).get() instanceof Reply.Admitted);
        assertThat(changes).hasValue(0);
    }

    @Test
    void silentConnectionIsReplacedWithoutAnOutage() throws Exception {
        proxy.blackholeOpenConnections();

        assertThat(send(new Request.Status("nonce")).get()).isEqualTo(new Reply.Unreachable("no answer in time"));

        await().until(() -> send(new Request.Status("nonce")).get() instanceof Reply.Admitted);
        assertThat(changes).hasValue(1);
    }

    @Test
    void requestThatFailsWithoutAConnectionCountsAsUnsent() throws Exception {
        Tick connected = clock.now();
        redis.server(0).freeze();
        send(new Request.Status("nonce")).get();
        assertThat(node.hasSentSince(connected)).isTrue();
        await().atMost(Duration.ofSeconds(30)).until(() -> changes.get() > 0);

        Tick disconnected = clock.now();
        assertThat(send(new Request.Status("nonce")).get()).isInstanceOf(Reply.Unreachable.class);
        assertThat(node.hasSentSince(disconnected)).isFalse();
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
        Request.ExpiryEvidence nothing = new Request.ExpiryEvidence("", 0, 0);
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
