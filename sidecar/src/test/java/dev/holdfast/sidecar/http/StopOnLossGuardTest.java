package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.Vertx;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Asks a health server as a kubelet does, with a real Redis node. */
@Timeout(90)
class StopOnLossGuardTest {

    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration STOP_WITHIN = LEASE.dividedBy(2);

    private final Vertx vertx = Vertx.vertx();
    private final HttpClient client = HttpClient.newHttpClient();
    private final RedisCluster cluster;
    private final List<InternalElection> elections = new ArrayList<>();
    private Path message = Path.of("");
    private int port;

    StopOnLossGuardTest() throws Exception {
        cluster = new RedisCluster(1, Duration.ofMinutes(1));
    }

    @BeforeEach
    void createMessage(@TempDir Path folder) throws Exception {
        message = Files.createFile(folder.resolve("termination-log"));
    }

    @AfterEach
    void stop() throws Exception {
        elections.forEach(InternalElection::close);
        cluster.close();
        client.close();
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
    }

    @Test
    void probesFailWhileTheLeaseIsStillLongEnoughToEndTheWork() throws Exception {
        InternalElection election = election("payments", LEASE);
        begin(STOP_WITHIN);

        cluster.server(0).freeze();
        await().pollInterval(Duration.ofMillis(20)).until(() -> status("/heldz") != 200);

        assertThat(election.leadership()).isInstanceOf(Leadership.Leading.class);
        assertThat(message).content().contains("lock payments is certain for less than 2s");
        await().until(() -> status("/heldz") == 410);
        assertThat(message).content().contains("lock payments was lost");
        cluster.server(0).thaw();
    }

    @Test
    void theWorkGoesOnIfRenewalsSucceedAgainInTime() throws Exception {
        election("payments", Duration.ofSeconds(9));
        // The rest of the lease falls below this before each renewal.
        serve(Duration.ofSeconds(7));
        await().pollInterval(Duration.ofMillis(20)).until(() -> status("/heldz") == 200);

        await().pollInterval(Duration.ofMillis(20)).until(() -> status("/heldz") == 503);
        await().pollInterval(Duration.ofMillis(20)).until(() -> status("/heldz") == 200);

        assertThat(message).isEmptyFile();
    }

    @Test
    void aHandOverWaitsUntilTheKubeletHasEndedTheWork() throws Exception {
        InternalElection election = election("payments", Duration.ofMinutes(1));
        CompletableFuture<Duration> promised = promiseAtHandOver(election);
        serve(Duration.ofSeconds(30));
        await().until(() -> status("/heldz") == 200);

        election.handOver(Optional.empty()).get();

        assertThat(promised.get()).isGreaterThan(Duration.ofSeconds(20));
        assertThat(status("/heldz")).isEqualTo(410);
    }

    /** The application's resignation releases at once, so the pod could hold the lock again before the kubelet acts. */
    @Test
    void workThatHasLostOneLockGivesUpAllAndNeverCampaignsAgain() throws Exception {
        InternalElection payments = election("payments", LEASE);
        InternalElection reports = election("reports", LEASE);
        begin(STOP_WITHIN);

        resign(payments);

        await().until(() -> reports.leadership() instanceof Leadership.Stopping);
        assertThat(payments.leadership()).isInstanceOf(Leadership.Stopping.class);
        assertThat(status("/heldz")).isEqualTo(410);
        assertThat(status("/startupz")).isEqualTo(503);
        assertThat(message).content().endsWith("lock payments was given up by the application");
    }

    /** Its image may still be on the way. Any pod can call the probe, which must not end a pod that only waits. */
    @Test
    void aPodWhoseWorkHasNotBegunCampaignsAgain() throws Exception {
        InternalElection election = election("payments", LEASE);
        election.allow(Election.Condition.IN_ORDER, false);
        serve(STOP_WITHIN);
        assertThat(status("/heldz")).isEqualTo(503);
        election.allow(Election.Condition.IN_ORDER, true);
        assertThat(status("/startupz?wait")).isEqualTo(200);

        resign(election);

        await().until(() -> status("/heldz") == 200);
    }

    @Test
    void anOrdinaryEndLeavesNoMessage() throws Exception {
        InternalElection election = election("payments", LEASE);
        begin(STOP_WITHIN);

        election.close();

        assertThat(status("/heldz")).isEqualTo(410);
        assertThat(message).isEmptyFile();
    }

    @Test
    void aLeaseThatIsTooShortStartsNoWorkAndIsGivenBack() throws Exception {
        InternalElection election = election("payments", LEASE);
        CompletableFuture<Duration> promised = promiseAtHandOver(election);
        StopOnLossGuard guard = serve(LEASE);
        await().until(() -> election.leadership() instanceof Leadership.Leading);

        assertThat(status("/startupz")).isEqualTo(503);
        guard.handOverLeasesShorterThanStopTimeout();

        assertThat(promised.get()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "15", "0s", "1m"})
    void anInvalidTimeSaysWhatToSet(String time) {
        assertThatThrownBy(() -> StopOnLossGuard.fromEnvironment(Map.of("HOLDFAST_STOP_WITHIN", time), List.of()))
                .hasMessageContaining("set whole seconds");
    }

    private InternalElection election(String lock, Duration lease) {
        InternalElection election = new InternalElection(cluster.client("pod-a"), Lock.named(lock, lease));
        elections.add(election);
        return election;
    }

    private StopOnLossGuard serve(Duration stopWithin) throws Exception {
        StopOnLossGuard guard = new StopOnLossGuard(elections, stopWithin, message);
        port = new HealthServer(vertx, elections, () -> "")
                .withStopOnLossGuard(guard)
                .listen("127.0.0.1", 0)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS)
                .actualPort();
        elections.forEach(InternalElection::start);
        return guard;
    }

    private void begin(Duration stopWithin) throws Exception {
        serve(stopWithin);
        assertThat(status("/startupz?wait")).isEqualTo(200);
        await().until(() -> status("/heldz") == 200);
    }

    private static CompletableFuture<Duration> promiseAtHandOver(InternalElection election) {
        CompletableFuture<Duration> promised = new CompletableFuture<>();
        election.observe(event -> {
            if (event instanceof ElectionEvent.HandingOver handingOver) {
                promised.complete(handingOver.promised());
            }
        });
        return promised;
    }

    private static void resign(InternalElection election) throws Exception {
        long token = ((Leadership.Leading) election.leadership()).fencingToken();
        assertThat(election.resign(token, Optional.of(Duration.ZERO)).get()).isTrue();
    }

    private int status(String path) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .build();
        return client.send(request, BodyHandlers.discarding()).statusCode();
    }
}
