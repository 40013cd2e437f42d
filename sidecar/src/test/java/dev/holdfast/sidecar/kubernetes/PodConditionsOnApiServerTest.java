package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.TestCertificates;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
import io.fabric8.kubernetes.api.model.Pod;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.PemKeyCertOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Pod conditions on a real API server, with the rights of a sidecar, over a connection that can be cut. */
@NeedsApiServer
@Timeout(90)
@Tag("thorough")
class PodConditionsOnApiServerTest {

    private static final PodCondition FOLLOWS =
            PodCondition.of("payments", CandidateReport.campaigning(Optional.of("b")), Set.of());

    private final Vertx vertx = Vertx.vertx();
    private final SystemEnvironment system = new SystemEnvironment();
    private FaultProxy line;
    private TestPod pod;
    private PodConditions conditions;
    private volatile PodCondition condition =
            PodCondition.of("payments", CandidateReport.campaigning(Optional.empty()), Set.of());

    @BeforeEach
    void prepare() throws IOException {
        TestApiServer server = TestApiServer.running();
        line = new FaultProxy(new Endpoint(server.host(), server.port()));
        pod = new TestPod(server);
        conditions =
                PodConditions.of(pod.seenFrom("127.0.0.1", line.endpoint().port()), vertx, system, Clock.systemUTC());
        conditions.maintainCondition("payments", () -> condition);
    }

    @AfterEach
    void stop() throws Exception {
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
        line.close();
    }

    private static PodCondition holds(long token) {
        return PodCondition.held("payments", new HoldReport(token, 0), Set.of());
    }

    private void become(PodCondition next) {
        condition = next;
        conditions.sendOrSchedulePatch();
    }

    private void awaitCondition(String expected) {
        await().atMost(Duration.ofSeconds(30))
                .pollInterval(Duration.ofMillis(20))
                .untilAsserted(() -> assertThat(pod.condition("payments")).isEqualTo(expected));
    }

    @Test
    void conditionFollowsTheLockAndNothingElseChanges() {
        Pod before = pod.resource().get();
        Instant start = Instant.now().minusSeconds(1);
        conditions.start();
        awaitCondition("False/Campaigning/format 8, no pod holds it");
        Instant since = Instant.parse(pod.find("payments").orElseThrow().getLastTransitionTime());
        become(holds(7));
        awaitCondition("True/Held/format 8, holds payments with fencing token 7");
        assertThat(pod.resource().get().getMetadata().getAnnotations())
                .containsEntry("fencing-token.holdfast.dev/payments", "7");
        become(FOLLOWS);
        awaitCondition("False/Campaigning/follows pod b");

        Pod after = pod.resource().get();
        assertThat(since).isBetween(start, Instant.now());
        assertThat(after.getStatus().getConditions())
                .containsAll(before.getStatus().getConditions());
        assertThat(after.getStatus().getConditions())
                .hasSize(before.getStatus().getConditions().size() + 1);
        assertThat(after.getMetadata().getLabels())
                .isEqualTo(before.getMetadata().getLabels());
        assertThat(after.getMetadata().getAnnotations())
                .isEqualTo(before.getMetadata().getAnnotations());
        assertThat(conditions.failedRequestCount()).isZero();
    }

    @Test
    void patchIsRepeatedOnANewConnectionIfTheOldOneIsSilent() {
        conditions.start();
        awaitCondition("False/Campaigning/format 8, no pod holds it");

        line.blackholeOpenConnections();
        become(holds(7));

        awaitCondition("True/Held/format 8, holds payments with fencing token 7");
    }

    /** After {@code helm rollback}, that policy judges the sidecars that still run today's code. */
    @Test
    void policyOfTheLastReleaseAcceptsTheTokenAndTheShards() throws Exception {
        ShardReport shards = new ShardReport(4, List.of(new ShardReport.OwnedShard(1, 9, Instant.EPOCH)));
        try (ReleasedPolicy _ = ReleasedPolicy.apply(pod)) {
            awaitPolicy();
            conditions.start();
            become(holds(7));
            awaitCondition("True/Held/format 8, holds payments with fencing token 7");
            assertThat(pod.resource().get().getMetadata().getAnnotations())
                    .containsEntry("fencing-token.holdfast.dev/payments", "7");

            become(PodCondition.held("payments", shards, Set.of(), 0));

            awaitCondition("True/Held/format 8, holds 1 of 4 shards of payments");
            assertThat(pod.resource().get().getMetadata().getAnnotations().get("shards.holdfast.dev/payments"))
                    .isEqualTo(shards.annotation());
            assertThat(conditions.failedRequestCount()).isZero();
        }
    }

    /** The API server learns of a policy some moments after its creation. It denies this annotation. */
    private void awaitPolicy() {
        PodStatusClient status =
                new PodStatusClient(pod.seenFrom("127.0.0.1", line.endpoint().port()), vertx);
        await().until(() -> status.patch(new JsonArray(), new JsonObject().put("tried", "" + System.nanoTime()))
                        .get()
                instanceof PatchResult.Failed);
    }

    @Test
    void onlyTheLatestStateIsSentAfterAnOutage() throws Exception {
        conditions.start();
        awaitCondition("False/Campaigning/format 8, no pod holds it");
        try (TestPod.History history = pod.history("payments")) {
            line.stop();
            become(holds(7));
            become(FOLLOWS);
            become(holds(9));
            await().until(() -> conditions.failedRequestCount() > 0);
            line.start();
            awaitCondition("True/Held/format 8, holds payments with fencing token 9");
            await().until(() -> !history.entries().isEmpty());
            assertThat(history.entries()).containsOnly("True/Held/format 8, holds payments with fencing token 9");
        }
    }

    @Test
    void lossDoesNotWaitForAnAnswerThatNeverComes() throws Exception {
        PodStatusClient status =
                new PodStatusClient(pod.seenFrom("127.0.0.1", line.endpoint().port()), vertx);
        BlockingQueue<CompletableFuture<PatchResult>> answers = new LinkedBlockingQueue<>();
        conditions = new PodConditions(
                (changes, annotations) -> {
                    CompletableFuture<PatchResult> answer = status.patch(changes, annotations);
                    answers.add(answer);
                    return answer;
                },
                system,
                Clock.systemUTC());
        conditions.maintainCondition("payments", () -> condition);
        conditions.start();
        assertThat(answers.take().get(20, TimeUnit.SECONDS)).isInstanceOf(PatchResult.Patched.class);

        CompletableFuture<?> isSilent = new CompletableFuture<>();
        CompletableFuture<byte[]> never = new CompletableFuture<>();
        line.rewriteResponses(_ -> {
            isSilent.complete(null);
            return never.join();
        });
        become(holds(7));
        isSilent.get(20, TimeUnit.SECONDS);
        line.rewriteResponses(real -> real); // On new connections. The other one stays silent.
        become(FOLLOWS);

        awaitCondition("False/Campaigning/follows pod b");
        assertThat(answers.take()).isCompletedWithValue(new PatchResult.Abandoned());
    }

    @Test
    void anotherPodWithTheSameNameIsNotChanged() throws Exception {
        pod.writeToken(pod.unboundToken());
        Pod other = pod.replace();
        conditions.start();
        await().until(() -> conditions.stop().isDone());
        Pod after = pod.resource().get();
        assertThat(after.getMetadata().getUid()).isEqualTo(other.getMetadata().getUid());
        assertThat(after.getMetadata().getResourceVersion())
                .isEqualTo(other.getMetadata().getResourceVersion());
        assertThat(pod.condition("payments")).isEmpty();
        assertThat(conditions.failedRequestCount()).isZero();
    }

    @Test
    void tokenOfADeletedPodIsRefused() {
        Pod other = pod.replace();
        conditions.start();
        await().until(() -> conditions.failedRequestCount() >= 2);
        assertThat(pod.resource().get().getMetadata().getResourceVersion())
                .isEqualTo(other.getMetadata().getResourceVersion());
    }

    @Test
    void updatesStopAfterThePodWasReplaced() throws Exception {
        pod.writeToken(pod.unboundToken());
        conditions.start();
        awaitCondition("False/Campaigning/format 8, no pod holds it");
        pod.replace();
        become(holds(7));
        await().until(() -> conditions.stop().isDone());
        assertThat(pod.condition("payments")).isEmpty();
    }

    @Test
    void updatesStopAfterThePodWasDeleted() throws Exception {
        pod.writeToken(pod.unboundToken());
        pod.delete();
        conditions.start();
        await().until(() -> conditions.stop().isDone());
        assertThat(pod.resource().get()).isNull();
    }

    @Test
    void conditionIsSentOnceTheRoleBindingExists() {
        pod.revokePermissions();
        conditions.start();
        await().until(() -> conditions.failedRequestCount() >= 2);
        List<io.fabric8.kubernetes.api.model.PodCondition> meanwhile = pod.conditions();
        pod.grantPermissions();
        awaitCondition("False/Campaigning/format 8, no pod holds it");
        assertThat(meanwhile).extracting(one -> one.getType()).doesNotContain("holdfast.dev/payments");
    }

    @Test
    void tokenIsReadForEachRequest() throws Exception {
        pod.writeToken("expired");
        conditions.start();
        await().until(() -> conditions.failedRequestCount() > 0);
        pod.writeToken(pod.token());
        awaitCondition("False/Campaigning/format 8, no pod holds it");
    }

    @Test
    void apiServerWithAnUntrustedCertificateIsNotUsed() throws Exception {
        String right = TestApiServer.running().caCertificate();
        pod.writeAuthority(Files.readString(TestCertificates.make().certificate()));
        conditions.start();
        await().until(() -> conditions.failedRequestCount() >= 2);
        assertThat(pod.condition("payments")).isEmpty();
        pod.writeAuthority(right);
        awaitCondition("False/Campaigning/format 8, no pod holds it");
    }

    @Test
    void apiServerWithAnotherNameDoesNotReceiveTheToken() throws Exception {
        // The certificate of this server is valid for 127.0.0.1 only.
        TestCertificates certificates = TestCertificates.make();
        pod.writeAuthority(Files.readString(certificates.certificate()));
        List<String> requests = new CopyOnWriteArrayList<>();
        int port = vertx.createHttpServer(new HttpServerOptions()
                        .setSsl(true)
                        .setKeyCertOptions(new PemKeyCertOptions()
                                .addCertPath(certificates.certificate().toString())
                                .addKeyPath(certificates.key().toString())))
                .requestHandler(request -> {
                    requests.add(String.valueOf(request.getHeader("Authorization")));
                    request.response().end("{}");
                })
                .listen(0)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS)
                .actualPort();

        // Under another name, the server must receive no request.
        PodConditions elsewhere = PodConditions.of(pod.seenFrom("localhost", port), vertx, system, Clock.systemUTC());
        elsewhere.maintainCondition("payments", () -> condition);
        elsewhere.start();
        await().until(() -> elsewhere.failedRequestCount() >= 2);

        assertThat(requests).isEmpty();

        // Under its own name, it receives the request. So only the name caused the failures above.
        PodConditions here = PodConditions.of(pod.seenFrom("127.0.0.1", port), vertx, system, Clock.systemUTC());
        here.maintainCondition("payments", () -> condition);
        here.start();
        await().untilAsserted(() -> assertThat(requests)
                .containsExactly("Bearer " + Files.readString(pod.directory().resolve("kubernetes/token"))));
    }
}
