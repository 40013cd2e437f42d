package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.get;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The reason for a refusal if one node shows a holder, one does not answer, and one answers late. */
@Timeout(60)
class RefusalReasonTest {

    /** Longer than the tests, so that a node that lost its memory gets no vote. */
    private static final Duration LONGEST = Duration.ofSeconds(60);

    private static final Lock LOCK = Lock.named("payments", Duration.ofSeconds(10));

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LONGEST);
        acquired(acquireAsync(cluster.client("holder"), LOCK, Duration.ofSeconds(5)));
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    /** A client that receives the reply of node 2 last. */
    private Redlock client() {
        Environment environment = new SystemEnvironment();
        List<LockNode> nodes = RedisEngines.connect(cluster.set(), Optional.empty(), environment);
        Order order = new Order();
        nodes = List.of(
                new Ordered(nodes.get(0), order, false),
                new Ordered(nodes.get(1), order, false),
                new Ordered(nodes.get(2), order, true));
        return new InternalRedlock(nodes, "client", LONGEST, environment, RedlockObserver.NONE).start();
    }

    private static void awaitState(Redlock client, int slot, NodeStatus.State wanted) throws InterruptedException {
        while (client.nodeStatus().get(slot).state() != wanted) {
            Thread.sleep(10);
        }
    }

    @Test
    void refusalIsNoQuorumIfTheLastNodeHasNoVote() throws Exception {
        cluster.server(1).kill();
        cluster.server(2).command("FLUSHALL");
        try (Redlock client = client()) {
            awaitState(client, 0, NodeStatus.State.VOTING);
            awaitState(client, 2, NodeStatus.State.QUARANTINED);

            Acquisition refused = get(acquireAsync(client, LOCK, Duration.ZERO));

            assertThat(refused).isInstanceOfSatisfying(Acquisition.NoQuorum.class, none -> {
                assertThat(none.votes()).isEqualTo(1);
                assertThat(none.faults()).extracting(NodeFault::node).containsExactly(address(1), address(2));
                assertThat(none.faults().getLast().reason()).isEqualTo(Handshake.QUARANTINED_MESSAGE);
            });
        }
    }

    @Test
    void refusalNamesTheHolderIfTheLastNodeShowsIt() throws Exception {
        cluster.server(1).kill();
        try (Redlock client = client()) {
            awaitState(client, 0, NodeStatus.State.VOTING);
            awaitState(client, 2, NodeStatus.State.VOTING);

            Acquisition refused = get(acquireAsync(client, LOCK, Duration.ZERO));

            assertThat(refused)
                    .isInstanceOfSatisfying(
                            Acquisition.HeldByAnother.class,
                            held -> assertThat(held.holder().pod()).isEqualTo("holder"));
        }
    }

    private String address(int slot) {
        return cluster.server(slot).endpoint().toString();
    }

    /** Holds back the replies of one node until the two others have replied. */
    private static final class Order {
        private final List<Runnable> kept = new ArrayList<>();
        private int heard;

        void first(Runnable reply) {
            reply.run();
            List<Runnable> next = List.of();
            synchronized (this) {
                if (++heard >= 2) {
                    next = List.copyOf(kept);
                    kept.clear();
                }
            }
            next.forEach(Runnable::run);
        }

        void last(Runnable reply) {
            synchronized (this) {
                if (heard < 2) {
                    kept.add(reply);
                    return;
                }
            }
            reply.run();
        }
    }

    /** A real node whose replies to acquisitions arrive in a fixed order. */
    private record Ordered(LockNode node, Order order, boolean isLast) implements LockNode {
        @Override
        public String address() {
            return node.address();
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            node.send(request, answer -> {
                if (!(request instanceof Request.Acquire)) {
                    reply.accept(answer);
                } else if (isLast) {
                    order.last(() -> reply.accept(answer));
                } else {
                    order.first(() -> reply.accept(answer));
                }
            });
        }

        @Override
        public void flush() {
            node.flush();
        }

        @Override
        public Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
            return node.subscribe(lock, active, observer);
        }

        @Override
        public void observe(Runnable lost) {
            node.observe(lost);
        }

        @Override
        public void close() {
            node.close();
        }
    }
}
