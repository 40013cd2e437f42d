package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What a pod says about its shards. Uses a real Redis node, and a fake API server. */
@Timeout(120)
class ShardConditionsTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration SOON = Duration.ofSeconds(30);
    private static final String ANNOTATION = "shards.holdfast.dev/orders";

    @Test
    void conditionAndAnnotationFollowTheShards() throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE);
                Shards four = shards(cluster, "a", 4);
                Shards eight = shards(cluster, "b", 8)) {
            ShownPod a = new ShownPod(four);
            ShownPod b = new ShownPod(eight);
            a.shows("False NotHeld format 8, not-polling: its application does not ask for shards");

            four.follow();
            a.shows("True Held format 8, holds 4 of 4 shards of orders");
            ShardReport report = ShardReport.inAnnotation(a.annotations.getString(ANNOTATION))
                    .orElseThrow();
            assertThat(report.shards()).extracting(OwnedShard::shard).containsExactly(0, 1, 2, 3);
            assertThat(report.shards().getLast().token())
                    .isEqualTo(((Leadership.Leading) four.elections().getLast().leadership()).fencingToken());

            four.setHandOverTimeout(Optional.of(Duration.ofMinutes(5)));
            a.shows("True Held with handOverTimeout, format 8, holds 4 of 4 shards of orders");

            eight.follow();
            b.shows("False NotHeld format 8, other-shard-count: pod a has 4 shards and this pod has 8");

            four.handOver(Optional.of(Duration.ofHours(1)));
            a.shows("False NotHeld format 8, not-polling: its application does not ask for shards, or has resigned");
            assertThat(a.annotations).isEqualTo(new JsonObject().putNull(ANNOTATION));
        }
    }

    @Test
    void podReportsAHandOverThatWaitsForItsWorker() throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE);
                Shards shards = shards(cluster, "a", 2)) {
            ShownPod a = new ShownPod(shards);
            shards.follow();
            a.shows("True Held format 8, holds 2 of 2");
            var term = shards.elections().getFirst().term().orElseThrow();
            term.assign("w1");
            term.promise();

            shards.suspend(true);

            a.shows("True Held handing over, format 8, holds 1 of 2");
        }
    }

    @Test
    void podWithoutAShardSaysWhy() throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE);
                Shards shards = shards(cluster, "a", 4)) {
            ShownPod a = new ShownPod(shards);

            shards.asked(false);
            shards.follow();
            a.shows("False Campaigning format 8, takes part, and has none of 4 shards");

            cluster.server(0).kill();
            a.shows("False NoQuorum format 8, no quorum: 0 of 1 Redis nodes vote, 1 needed");
        }
    }

    private static Shards shards(RedisCluster cluster, String pod, int count) {
        return new Shards(cluster.client(pod), Lock.named("orders", LEASE), count, "", new SystemEnvironment());
    }

    /** Starts the shards, and keeps the last patch of their pod. */
    private static final class ShownPod {
        private volatile JsonObject annotations = new JsonObject();
        private volatile String condition = "";

        ShownPod(Shards shards) {
            PodConditions conditions = new PodConditions(this::patch, new SystemEnvironment(), Clock.systemUTC());
            conditions.maintainCondition(shards);
            shards.start();
            conditions.start();
        }

        private CompletableFuture<PatchResult> patch(JsonArray conditions, JsonObject changed) {
            JsonObject json = conditions.getJsonObject(0);
            annotations = changed;
            condition = json.getString("status") + ' ' + json.getString("reason") + ' ' + json.getString("message");
            return CompletableFuture.completedFuture(new PatchResult.Patched(
                    new ApplicationState(false, false, false), PodView.of(new JsonObject(), Optional.empty())));
        }

        void shows(String start) {
            await().atMost(SOON).untilAsserted(() -> assertThat(condition).startsWith(start));
        }
    }
}
