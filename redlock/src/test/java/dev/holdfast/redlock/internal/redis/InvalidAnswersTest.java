package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/** Three nodes. The third one sends answers that no Redis sends. */
@Tag("slice-engine")
@Timeout(120)
class InvalidAnswersTest {

    private static final Duration LEASE = Duration.ofSeconds(6);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Set<InvalidResponse> TOO_LARGE = EnumSet.of(
            InvalidResponse.TWO_GIGABYTES,
            InvalidResponse.TWO_BILLION_ELEMENTS,
            InvalidResponse.ENDLESS_LINE,
            InvalidResponse.A_MILLION_ERRORS);

    private RedisCluster cluster;
    private FaultProxy faulty;
    private NodeSet set;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        faulty = new FaultProxy(cluster.server(2).endpoint());
        List<Endpoint> nodes = new ArrayList<>(cluster.set().nodes());
        nodes.set(2, faulty.endpoint());
        set = NodeSet.managed("test", cluster.set().uid(), nodes, LEASE, false, Security.none());
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
        faulty.close();
    }

    private static NodeStatus awaitThird(Redlock client, State wanted) {
        return await().atMost(PATIENCE).until(() -> client.nodeStatus().get(2), status -> status.state() == wanted);
    }

    @Test
    void nodeWithInvalidAnswersIsUnreachableAndNoLeaseIsLost() throws Exception {
        Lock lock = Lock.named("payments", LEASE);
        Redlock holder = cluster.client(set, "a");
        Redlock waiter = cluster.client(set, "b");
        awaitThird(holder, State.VOTING);
        Lease lease = acquired(acquireAsync(holder, lock, Duration.ZERO));
        CompletableFuture<Acquisition> waiting = acquireAsync(waiter, lock, Contender.FOREVER);

        for (InvalidResponse answer : InvalidResponse.values()) {
            awaitThird(waiter, State.VOTING);
            faulty.rewriteResponses(answer);
            assertThat(awaitThird(holder, State.UNREACHABLE).reason())
                    .as(answer.name())
                    .isNotEmpty();
            awaitThird(waiter, State.UNREACHABLE);
            faulty.rewriteResponses(UnaryOperator.identity());
            awaitThird(holder, State.VOTING);
            assertThat(lease.isHeld()).as(answer.name()).isTrue();
        }

        lease.release();
        assertThat(acquired(waiting).fencingToken()).isGreaterThan(lease.fencingToken());
    }

    @Test
    void unfinishedAnswerDoesNotDelayTheOtherNodes() throws Exception {
        Redlock client = cluster.client(set, "a");
        awaitThird(client, State.VOTING);
        faulty.rewriteResponses(_ -> "$100000\r\n".getBytes(US_ASCII));

        for (int i = 0; i < 20; i++) {
            assertThat(acquired(acquireAsync(client, Lock.key("k" + i, LEASE), Duration.ZERO))
                            .release()
                            .get())
                    .isTrue();
        }
    }

    @ParameterizedTest
    @EnumSource(mode = Mode.EXCLUDE, names = "MORE_THAN_REQUESTED")
    void operatorSeesTheReasonAndDoesNotAdmitTheNode(InvalidResponse answer) {
        String reason = answer == InvalidResponse.NOTHING
                ? "it closed the connection"
                : TOO_LARGE.contains(answer) ? "its reply is too large for a Redis node" : Failures.NOT_REDIS_MESSAGE;
        NodeSet fresh = NodeSet.managed("new", "fresh", List.of(faulty.endpoint()), LEASE, false, Security.none());
        faulty.rewriteResponses(answer);

        List<NodeStatus> seen = NodeSetAdmin.inspect(set);
        assertThat(seen).extracting(NodeStatus::state).containsExactly(State.VOTING, State.VOTING, State.UNREACHABLE);
        assertThat(seen.getLast().reason()).isEqualTo(reason);
        assertThatThrownBy(() -> NodeSetAdmin.create(fresh))
                .isInstanceOf(UnusableNodeException.class)
                .hasMessage("Redis node 0 of the new set new at " + faulty.endpoint() + ": " + reason);
    }

    /** Such an answer could take days, and would block the operator's work on the set. */
    @Test
    void answerThatArrivesByteByByteTimesOut() throws Exception {
        try (ServerSocket slow = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofVirtual().start(() -> {
                try (Socket client = slow.accept()) {
                    client.getOutputStream().write('+');
                    while (true) {
                        client.getOutputStream().write('a');
                        Thread.sleep(50);
                    }
                } catch (IOException | InterruptedException _) {
                    // The client closed the connection.
                }
            });
            Endpoint node = new Endpoint("127.0.0.1", slow.getLocalPort());

            assertThat(NodeSetAdmin.inspect(
                            NodeSet.managed("slow", "slow", List.of(node), LEASE, false, Security.none())))
                    .extracting(NodeStatus::reason)
                    .containsExactly("no answer in time");
        }
    }

    /** Otherwise a bug in the engine would look like an unreachable node. */
    @Test
    void exceptionInAReplyHandlerIsReportedAsABug() throws Exception {
        CompletableFuture<Throwable> uncaught = new CompletableFuture<>();
        Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();
        Thread.setDefaultUncaughtExceptionHandler((_, bug) -> uncaught.complete(bug));
        IllegalStateException bug = new IllegalStateException("a bug");
        try (RedisLockNode node = new RedisLockNode(set, 0, new SystemEnvironment())) {
            node.send(new Request.Status("nonce"), _ -> {
                throw bug;
            });
            node.flush();

            assertThat(uncaught.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isSameAs(bug);
        } finally {
            Thread.setDefaultUncaughtExceptionHandler(before);
        }
    }
}
