package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.redis.NodeSet;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A waiter learns of a lock's changes, even if a load balancer has silently dropped its connection. */
@Timeout(60)
class NotificationsTest {

    private static final Duration PATIENCE = Duration.ofSeconds(20);

    /** So long that a waiter that only polls would notice a release too late. */
    private static final Duration LEASE = Duration.ofMinutes(10);

    private RedisCluster cluster;
    private FaultProxy proxy;
    private NodeSet set;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(1, LEASE);
        proxy = new FaultProxy(cluster.server(0).endpoint());
        set = NodeSet.managed(
                "test", cluster.set().uid(), List.of(proxy.endpoint()), LEASE, false, NodeSet.Security.none());
    }

    @AfterEach
    void stop() throws Exception {
        proxy.close();
        cluster.close();
    }

    @Test
    void waiterLearnsOfTheReleaseAfterItsConnectionWasDropped() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        Lease held = acquired(acquireAsync(cluster.client("a"), lock, Duration.ZERO));
        try (Redlock waiter = set.open("b")) {
            CompletableFuture<Acquisition> waiting = acquireAsync(waiter, lock, PATIENCE.multipliedBy(2));
            // The answer is an array of the channels that have subscribers.
            String subscribed = "PUBSUB CHANNELS " + NodeKeys.of(set).entryKey("payments");
            await().atMost(PATIENCE)
                    .until(() -> cluster.server(0).command(subscribed).equals("*1"));
            proxy.blackholeOpenConnections();

            held.release();

            assertThat(acquired(waiting).isHeld()).isTrue();
        }
    }

    @Test
    void unconfirmedSubscriptionMovesToANewConnection() {
        AtomicInteger first = new AtomicInteger();
        AtomicInteger second = new AtomicInteger();
        try (RedisLockNode node = new RedisLockNode(set, 0, new SystemEnvironment())) {
            node.subscribe("a", first::incrementAndGet, _ -> {});
            node.flush();
            await().atMost(PATIENCE).until(() -> first.get() == 1);

            proxy.blackholeOpenConnections();
            node.subscribe("b", second::incrementAndGet, _ -> {});
            node.flush();

            await().atMost(PATIENCE).until(() -> second.get() == 1 && first.get() == 2);
        }
    }

    /** No message reports the changes before the confirmation, so the observer must poll. */
    @Test
    void messageOfAnEarlierSubscriptionDoesNotConfirmTheNext() throws Exception {
        AtomicInteger polls = new AtomicInteger();
        BlockingQueue<Reply.Observed> changes = new LinkedBlockingQueue<>();
        RedisProcess server = cluster.server(0);
        try (RedisLockNode node = new RedisLockNode(cluster.set(), 0, new SystemEnvironment());
                Socket publisher =
                        new Socket(server.endpoint().host(), server.endpoint().port())) {
            LockNode.Subscription earlier = node.subscribe("a", polls::incrementAndGet, _ -> {});
            node.flush();
            await().atMost(PATIENCE).until(() -> polls.getAndSet(0) == 1);
            publisher.getOutputStream().write("PING\r\n".getBytes(US_ASCII));
            assertThat(publisher.getInputStream().read()).isEqualTo('+');

            // The server executes these commands in this order: a message, the end of one subscription, the next
            // subscription.
            server.freeze();
            String message = "PUBLISH " + NodeKeys.of(cluster.set()).entryKey("a")
                    + " '0000000000000007 b@pod 1 2000 0 b@pod'\r\n";
            publisher.getOutputStream().write(message.getBytes(US_ASCII));
            earlier.cancel();
            node.subscribe("a", polls::incrementAndGet, changes::add);
            node.flush();
            server.thaw();

            assertThat(changes.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isNotNull();
            await().atMost(PATIENCE).until(() -> polls.get() == 1);
        }
    }

    /** Every client that may acquire locks may also publish there, including later versions of this library. */
    @ParameterizedTest
    @ValueSource(strings = {"hello", "''", "'1 a 1'", "'1  1 1 0 a'", "'1 a b c 0 a'", "'1 a -1 1 0 a'"})
    void unreadableMessageMakesObserversPoll(String message) throws Exception {
        AtomicInteger pollRequests = new AtomicInteger();
        BlockingQueue<Reply.Observed> changes = new LinkedBlockingQueue<>();
        try (RedisLockNode node = new RedisLockNode(set, 0, new SystemEnvironment())) {
            node.subscribe("a", pollRequests::incrementAndGet, changes::add);
            node.flush();
            await().atMost(PATIENCE).until(() -> pollRequests.get() == 1);

            cluster.server(0).command("PUBLISH " + NodeKeys.of(set).entryKey("a") + " " + message);
            await().atMost(PATIENCE).until(() -> pollRequests.get() == 2);
            cluster.server(0)
                    .command("PUBLISH " + NodeKeys.of(set).entryKey("a") + " '0000000000000007 b@pod 1 2000 0 b@pod'");

            assertThat(changes.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS))
                    .isEqualTo(new Reply.Observed(new LockRecord("b@pod", 1, 2000), 7, 0));
            assertThat(pollRequests).hasValue(2);
        }
    }
}
