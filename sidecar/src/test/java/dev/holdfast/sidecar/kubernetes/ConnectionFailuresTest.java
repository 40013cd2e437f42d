package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.internal.redis.TestCertificates;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Timeout(60)
class ConnectionFailuresTest {

    @Test
    void conditionSaysWhatTheEngineHasSeen() throws Exception {
        try (RedisProcess server = RedisProcess.startAny("--requirepass", "right")) {
            awaitFailure(new Endpoint("[no name]", 6379), "no such name");
            awaitFailure(server.endpoint(), "password refused");
            server.freeze();
            awaitFailure(server.endpoint(), "timeout");
            server.kill();
            awaitFailure(server.endpoint(), "connection refused");
        }
    }

    @Test
    void serverWithoutTlsIsAFailureOfTls() throws Exception {
        byte[] authority = Files.readAllBytes(TestCertificates.make().certificate());
        Vertx vertx = Vertx.vertx();
        try {
            int port = vertx.createNetServer()
                    .connectHandler(socket -> socket.handler(_ -> socket.write("-ERR Protocol error\r\n")))
                    .listen(0, "127.0.0.1")
                    .await()
                    .actualPort();

            awaitFailure(
                    new Endpoint("127.0.0.1", port),
                    new Security(Optional::empty, Optional.of(() -> authority)),
                    "TLS failed");
        } finally {
            vertx.close().await();
        }
    }

    private static void awaitFailure(Endpoint node, String failure) {
        awaitFailure(
                node, new Security(() -> Optional.of(new Credentials("default", "wrong")), Optional.empty()), failure);
    }

    private static void awaitFailure(Endpoint node, Security login, String failure) {
        Duration lease = Duration.ofSeconds(1);
        awaitFailure(NodeSet.managed("set", "uid", List.of(node), lease, false, login), failure);
        // The status of an external node comes over another connection.
        awaitFailure(new NodeSet("set", "uid", List.of(node), lease, false, login), failure);
    }

    private static void awaitFailure(NodeSet set, String failure) {
        Duration lease = set.maxLease();
        try (InternalRedlock redlock = (InternalRedlock) set.open("pod");
                InternalElection election = new InternalElection(
                        redlock, new Lock("payments", lease, Duration.ZERO, Optional.empty(), 1, true))) {
            election.start();
            Awaitility.await()
                    .untilAsserted(() -> assertThat(
                                    PodCondition.of(election, Set.of()).message())
                            .isEqualTo("format 8, no quorum: 0 of 1 Redis nodes vote, 1 needed (" + failure + ")"));
        }
    }

    @Test
    void mostCommonFailureCounts() {
        assertThat(of(FailureCause.TIMEOUT, FailureCause.TIMEOUT, FailureCause.NO_DNS_RESPONSE))
                .contains(ConnectionFailure.TIMEOUT);
        assertThat(of(FailureCause.TIMEOUT, FailureCause.NO_DNS_RESPONSE)).contains(ConnectionFailure.NO_DNS_RESPONSE);
        assertThat(of()).isEmpty();
    }

    private static Optional<ConnectionFailure> of(FailureCause... causes) {
        return ConnectionFailures.mostCommon(List.of(causes));
    }

    @ParameterizedTest
    @EnumSource
    void operatorReadsTheFailureAndTheCause(ConnectionFailure failure) {
        CandidateReport report = failure.addTo(CandidateReport.noQuorum(0, 3, 2));

        ConditionMessage read = ConditionMessage.parse(
                PodCondition.of("payments", report, Set.of()).message());
        assertThat(read.connectionFailure()).contains(failure);
        assertThat(read.cause(report.reason())).contains(Cause.NO_QUORUM);
    }
}
