package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.get;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Nodes that hang, lose their memory and return. */
@Tag("slice-engine")
@Timeout(60)
class NodeFaultsTest {

    private static final Duration LEASE = Duration.ofSeconds(4);

    private RedisCluster cluster;
    private Redlock client;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        client = cluster.client("a");
        awaitState(0, State.VOTING);
        awaitState(1, State.VOTING);
        awaitState(2, State.VOTING);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private NodeStatus awaitState(int slot, State wanted) throws InterruptedException {
        while (true) {
            NodeStatus status = client.nodeStatus().get(slot);
            if (status.state() == wanted) {
                return status;
            }
            Thread.sleep(10);
        }
    }

    private void pairs(int count) throws Exception {
        for (int i = 0; i < count; i++) {
            acquired(acquireAsync(client, Lock.key("k" + i, LEASE), Duration.ZERO))
                    .release()
                    .get(5, TimeUnit.SECONDS);
        }
    }

    /** Its answer arrives later, and must not be matched to another request. */
    @Test
    void timeoutOfOneRequestDoesNotFailOthers() throws Exception {
        FaultProxy slow = new FaultProxy(cluster.server(0).endpoint());
        NodeSet set = NodeSet.managed(
                "test", cluster.set().uid(), List.of(slow.endpoint()), LEASE, false, NodeSet.Security.none());
        AtomicInteger connections = new AtomicInteger();
        BlockingQueue<Reply> replies = new LinkedBlockingQueue<>();
        try (RedisLockNode node = new RedisLockNode(set, 0, new SystemEnvironment())) {
            node.observe(connections::incrementAndGet);
            node.send(new Request.Status("first"), replies::add);
            node.flush();
            assertThat(replies.poll(20, TimeUnit.SECONDS)).isInstanceOf(Reply.Admitted.class);
            slow.delay(250);

            // The timeout of this request is a tenth of its lease.
            node.send(
                    new Request.Acquire("a", "x@a", 1, 100, 0, new Request.ExpiryEvidence("", 0, 0), "", 7),
                    replies::add);
            node.flush();
            node.send(new Request.Status("second"), replies::add);
            node.flush();

            assertThat(replies.poll(20, TimeUnit.SECONDS)).isEqualTo(new Reply.Unreachable("no answer in time"));
            slow.delay(0); // Otherwise the second request might time out as well.
            assertThat(replies.poll(20, TimeUnit.SECONDS)).isInstanceOf(Reply.Admitted.class);
            assertThat(connections).hasValue(1);
        } finally {
            slow.close();
        }
    }

    /** While the connections' clock is stopped, no request times out. So a wait for the hung node would never end. */
    @Test
    void hungNodeDoesNotSlowTheQuorum() throws Exception {
        Environment system = new SystemEnvironment();
        AtomicReference<@Nullable Tick> stoppedAt = new AtomicReference<>();
        Environment stoppable = (Environment) Proxy.newProxyInstance(
                Environment.class.getClassLoader(), new Class<?>[] {Environment.class}, (_, method, arguments) -> {
                    Tick stopped = stoppedAt.get();
                    return stopped != null && method.getName().equals("now")
                            ? stopped
                            : method.invoke(system, arguments);
                });
        try (Redlock redlock = new InternalRedlock(
                RedisEngines.connect(cluster.set(), Optional.empty(), stoppable),
                "b",
                LEASE,
                system,
                RedlockObserver.NONE)) {
            client = redlock.start();
            for (int slot = 0; slot < 3; slot++) {
                awaitState(slot, State.VOTING);
            }
            stoppedAt.set(system.now());
            cluster.server(2).freeze();

            pairs(200);

            assertThat(client.nodeStatus().get(2).state())
                    .as("no request has timed out")
                    .isEqualTo(State.VOTING);
            stoppedAt.set(null);
            awaitState(2, State.UNREACHABLE);
            cluster.server(2).thaw();
            awaitState(2, State.VOTING);
        }
    }

    @Test
    void restartedNodeHasNoVoteUntilItsQuarantineIsOver() throws Exception {
        Lease lease = acquired(acquireAsync(client, Lock.named("payments", LEASE), Duration.ZERO));
        long before = System.nanoTime();
        cluster.server(0).restart();
        awaitState(0, State.QUARANTINED);
        awaitState(0, State.VOTING);
        assertThat(Duration.ofNanos(System.nanoTime() - before)).isGreaterThan(LEASE);
        assertThat(lease.isHeld()).isTrue();
        while (lease.acknowledgedBy() < 3) {
            Thread.sleep(10);
        }
        // The renewal wrote the lease to this node. So later tokens are larger even if the other two nodes lose their
        // memory.
        String key = NodeKeys.of(cluster.set()).entryKey("payments");
        String entry = cluster.server(0).command("EVAL \"return {ok=redis.call('GET',KEYS[1])}\" 1 " + key);
        assertThat(cluster.server(0).heldBy("a")).containsExactly(key);
        assertThat(Long.parseLong(entry.substring(1, entry.indexOf(' ')))).isGreaterThanOrEqualTo(lease.fencingToken());
    }

    @Test
    void leaseOutlastsTheRestartOfAllNodes() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        Lease lease = acquired(acquireAsync(client, lock, Duration.ZERO));

        for (int slot = 0; slot < 3; slot++) {
            cluster.server(slot).restart();
        }
        for (State state : List.of(State.QUARANTINED, State.VOTING)) {
            for (int slot = 0; slot < 3; slot++) {
                awaitState(slot, state);
            }
        }

        assertThat(lease.isHeld()).isTrue();
        assertThat(get(acquireAsync(cluster.client("b"), lock, Duration.ofSeconds(1))))
                .isInstanceOf(Acquisition.HeldByAnother.class);
    }

    /** Such a node answers, but it can neither grant nor renew. */
    @Test
    void fullNodeHasNoVoteUntilItHasMemoryAgain() throws Exception {
        Lease lease = acquired(acquireAsync(client, Lock.named("payments", LEASE), Duration.ZERO));
        cluster.server(0).command("CONFIG SET maxmemory 100kb");

        NodeStatus full = awaitState(0, State.QUARANTINED);
        NodeStatus inspected = NodeSetAdmin.inspect(cluster.set()).getFirst();
        cluster.server(0).command("CONFIG SET maxmemory 0");

        assertThat(full.reason()).contains("it refuses to write: ", "OOM");
        assertThat(inspected.state()).isEqualTo(State.UNREACHABLE);
        assertThat(inspected.reason()).contains("OOM");
        awaitState(0, State.VOTING);
        assertThat(lease.isHeld()).isTrue();
    }

    @Test
    void flushedNodeIsQuarantinedWithoutARestart() throws Exception {
        cluster.server(0).command("FLUSHALL");
        long before = System.nanoTime();
        awaitState(0, State.QUARANTINED);
        cluster.server(0).command("FLUSHALL");
        awaitState(0, State.VOTING);
        assertThat(Duration.ofNanos(System.nanoTime() - before)).isGreaterThan(LEASE);
    }

    @Test
    void tokensRiseWhileEachNodeLosesItsMemoryInTurn() throws Exception {
        long last = 0;
        for (int slot = 0; slot < 3; slot++) {
            Lease lease = acquired(acquireAsync(client, Lock.named("payments", LEASE), Duration.ofSeconds(20)));
            assertThat(lease.fencingToken()).isGreaterThan(last);
            last = lease.fencingToken();
            lease.release().get(5, TimeUnit.SECONDS);
            cluster.server(slot).restart();
            awaitState(slot, State.QUARANTINED);
            awaitState(slot, State.VOTING);
        }
        Lease lease = acquired(acquireAsync(client, Lock.named("payments", LEASE), Duration.ofSeconds(20)));
        assertThat(lease.fencingToken()).isGreaterThan(last);
    }

    @Test
    void refusalWithoutAQuorumNamesTheUnreachableNodes() throws Exception {
        cluster.server(0).kill();
        cluster.server(1).kill();
        Acquisition refused = get(acquireAsync(client, Lock.named("payments", LEASE), Duration.ZERO));
        assertThat(refused).isInstanceOfSatisfying(Acquisition.NoQuorum.class, none -> {
            assertThat(none.needed()).isEqualTo(2);
            assertThat(none.faults())
                    .extracting("node")
                    .containsExactlyInAnyOrder(
                            cluster.server(0).endpoint().toString(),
                            cluster.server(1).endpoint().toString());
        });
    }

    @Test
    void scriptsAreSentAgainAfterScriptFlush() throws Exception {
        pairs(10);
        for (int slot = 0; slot < 3; slot++) {
            cluster.server(slot).command("SCRIPT FLUSH");
        }
        pairs(10);
    }
}
