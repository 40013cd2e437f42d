package dev.holdfast.sidecar.http.leader;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.http.ApiFixture;
import dev.holdfast.sidecar.http.server.Connections;
import dev.holdfast.sidecar.http.server.Routes;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** {@code /here} on locks of one cluster. {@code TwoClustersTest} has the shared ones. */
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ClusterHolderRoutesTest {

    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private ApiFixture pods;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture();
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    @Test
    void anyHolderIsHereAndNoAnswerNamesACluster() throws Exception {
        pods.makePodALeader();
        var answer = pods.get(pods.portOfB, "/v1/locks/payments/here");

        assertThat(answer.statusCode()).isEqualTo(200);
        assertThat(answer.headers().firstValue("cache-control")).hasValue("no-store");
        assertThat(answer.body()).contains("\"here\":true", "\"pod\":\"pod-a\"").doesNotContain("cluster");
        assertThat(pods.get(pods.portOfB, "/v1/locks").body()).doesNotContain("cluster");
    }

    @Test
    void holderOfALaterSlotIsHere() throws Exception {
        await().atMost(PATIENCE)
                .until(() -> pods.teams.stream().allMatch(team -> team.leadership() instanceof Leadership.Leading));
        int first = ((Leadership.Leading) pods.teams.getFirst().leadership()).slot() == 0 ? 0 : 1;
        long token = ((Leadership.Leading) pods.teams.get(first).leadership()).fencingToken();
        assertThat(pods.teams
                        .get(first)
                        .resign(token, Optional.of(Duration.ofHours(1)))
                        .get())
                .isTrue();

        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(
                                pods.get(first == 0 ? pods.portOfA : pods.portOfB, "/v1/locks/teams/here")
                                        .body())
                        .contains("\"here\":true", first == 0 ? "pod-b" : "pod-a"));
    }

    @Test
    void callsShareAnInspectionOnlyWhileItIsUnderWay() throws Exception {
        List<CompletableFuture<Inspection>> begun = new CopyOnWriteArrayList<>();
        InspectionCoalescer inspectionCoalescer = new InspectionCoalescer(() -> {
            begun.add(new CompletableFuture<>());
            return begun.getLast();
        });
        AtomicInteger calls = new AtomicInteger();
        int port = FreePorts.pair();
        new Routes(
                        pods.vertx,
                        new Connections(pods.vertx, new Connections.Limits(10, 10, 1 << 20)),
                        _ -> Optional.empty())
                .get("/", call -> {
                    inspectionCoalescer.whenInspected(call, _ -> call.respond(200, new JsonObject()));
                    calls.incrementAndGet();
                })
                .listen("127.0.0.1", port)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);

        var answers = Stream.generate(() -> pods.getAsync(port, "/")).limit(3).toList();
        await().atMost(PATIENCE).until(() -> calls.get() == 3);
        assertThat(begun).hasSize(1);
        begun.getFirst().complete(new Inspection.Free());
        for (var answer : answers) {
            assertThat(answer.get().statusCode()).isEqualTo(200);
        }

        var later = pods.getAsync(port, "/");
        await().atMost(PATIENCE).until(() -> calls.get() == 4);
        assertThat(begun).hasSize(2);
        assertThat(later).isNotDone();
    }
}
