package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Nodes with TLS, and a user that has only the rights in the README of the scripts. */
@Timeout(60)
public class SecureNodesTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final String PASSWORD = "correct horse battery staple".replace(' ', '-');

    /** Keep this the same as the list in the README beside the scripts. */
    public static final List<String> RULES = List.of(
            "on",
            ">" + PASSWORD,
            "~holdfast:*",
            "resetchannels",
            "&holdfast:*",
            "-@all",
            "+info +eval +evalsha +script|load +client|setname".replace(" +", "\n+"),
            "+get +mget +set +del +pexpire +time +publish +subscribe +unsubscribe".replace(" +", "\n+"),
            "+zadd +zrem +zrange +zremrangebyscore".replace(" +", "\n+"));

    static java.util.stream.Stream<Path> servers() throws Exception {
        return RedisProcess.executables();
    }

    @ParameterizedTest
    @MethodSource("servers")
    void locksWorkOverTlsWithMinimalRights(Path executable) throws Exception {
        TestCertificates tls = TestCertificates.make();
        int tlsPort = FreePorts.pair();
        java.util.ArrayList<String> options = new java.util.ArrayList<>(List.of(
                "--tls-port",
                Integer.toString(tlsPort),
                "--tls-cert-file",
                tls.certificate().toString(),
                "--tls-key-file",
                tls.key().toString(),
                "--tls-ca-cert-file",
                tls.certificate().toString(),
                "--tls-auth-clients",
                "no",
                "--user",
                "default",
                "off",
                "--user",
                "holdfast"));
        RULES.forEach(rule -> options.addAll(List.of(rule.split("\n", -1))));
        try (RedisProcess _ = new RedisProcess(executable, options.toArray(String[]::new))) {
            byte[] authority = Files.readAllBytes(tls.certificate());
            NodeSet set = set(tlsPort, PASSWORD, authority);
            NodeSetAdmin.create(set);
            Lock lock = Lock.key("payments", LEASE);
            try (Redlock a = set.open("a");
                    Redlock b = set.open("b")) {
                Lease first = acquired(acquireAsync(a, lock, Duration.ofSeconds(5)));
                CompletableFuture<Acquisition> waiting = acquireAsync(b, lock, Duration.ofSeconds(10));
                Thread.sleep(500);
                first.release();
                assertThat(acquired(waiting).fencingToken()).isGreaterThan(first.fencingToken());
            }
            assertThatThrownBy(() -> NodeSetAdmin.create(set(tlsPort, "wrong", authority)))
                    .isInstanceOf(UnusableNodeException.class)
                    .hasMessageContaining("refused the user")
                    .hasMessageNotContaining("wrong");
            byte[] another = Files.readAllBytes(TestCertificates.make().certificate());
            assertThatThrownBy(() -> NodeSetAdmin.create(set(tlsPort, PASSWORD, another)))
                    .isInstanceOf(UnusableNodeException.class)
                    .hasMessageContaining("certificate is not trusted");

            assertThat(status(set, new Endpoint("127.0.0.1", tlsPort), another).toString())
                    .contains("certificate is not trusted");
            // The certificate has only the address.
            assertThat(status(set, new Endpoint("localhost", tlsPort), authority)
                            .toString())
                    .contains("certificate is not trusted");
            recordsArriveInHalves(set, authority);
        }
    }

    private static void recordsArriveInHalves(NodeSet set, byte[] authority) throws Exception {
        try (FaultProxy proxy = new FaultProxy(set.nodes().getFirst())) {
            proxy.fragmentData();
            assertThat(status(set, proxy.endpoint(), authority)).isInstanceOf(Reply.Admitted.class);
        }
    }

    /** Requests the status on a connection for locks, which a reader thread reads. */
    private static Reply status(NodeSet of, Endpoint at, byte[] authority) throws Exception {
        Security security = new Security(of.security().credentials(), Optional.of(() -> authority));
        NodeSet set = NodeSet.managed(of.name(), of.uid(), List.of(at), LEASE, false, security);
        try (RedisLockNode node = new RedisLockNode(set, 0, new SystemEnvironment())) {
            while (true) {
                CompletableFuture<Reply> reply = new CompletableFuture<>();
                node.send(new Request.Status("nonce"), reply::complete);
                node.flush();
                // On a busy machine the handshake may take longer than a request waits.
                if (!reply.get().equals(new Reply.Unreachable("no connection in time"))) {
                    return reply.get();
                }
            }
        }
    }

    /** Such a waiter receives no notifications, but still polls. */
    @Test
    void userWithoutSubscribeRightsAcquiresLocksAndKeepsItsConnection() throws Exception {
        try (RedisProcess server = RedisProcess.startAny()) {
            server.command("ACL SETUSER default -subscribe");
            NodeSet set = NodeSet.managed(
                    "plain", UUID.randomUUID().toString(), List.of(server.endpoint()), LEASE, false, Security.none());
            NodeSetAdmin.create(set);
            Lock lock = Lock.key("payments", LEASE);
            try (Redlock a = set.open("a");
                    Redlock b = set.open("b")) {
                Lease first = acquired(acquireAsync(a, lock, Duration.ofSeconds(5)));
                CompletableFuture<Acquisition> waiting = acquireAsync(b, lock, Duration.ofSeconds(10));
                Thread.sleep(500);
                long connections = nextClientId(server);
                first.release();

                assertThat(acquired(waiting).isHeld()).isTrue();
                assertThat(nextClientId(server)).isEqualTo(connections + 1);
            }
        }
    }

    /** The id of the next connection. Each call opens a connection, which gets an id as well. */
    private static long nextClientId(RedisProcess server) throws IOException {
        return Long.parseLong(server.command("CLIENT ID").substring(1));
    }

    private static NodeSet set(int port, String password, byte[] authority) {
        Security security = new Security(
                () -> Optional.of(new NodeSet.Credentials("holdfast", password)), Optional.of(() -> authority));
        Endpoint endpoint = new Endpoint("127.0.0.1", port);
        return NodeSet.managed("secure", UUID.randomUUID().toString(), List.of(endpoint), LEASE, false, security);
    }
}
