package dev.holdfast.e2e;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.awaitility.core.ConditionFactory;

/** Inspects and controls the example outbox, through its database and its lock's status. */
record Outbox(Kube kube) {

    static final String APP = "outbox-sender";
    static final String SENDER = "sender";

    static ConditionFactory eventually(String what) {
        return await(what).atMost(Duration.ofMinutes(3)).pollInterval(Duration.ofSeconds(1));
    }

    List<Pod> senders() {
        return new ExamplePods(kube, APP, SENDER).all();
    }

    List<String> names() {
        return senders().stream().map(pod -> pod.getMetadata().getName()).toList();
    }

    JsonNode status() {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "orders")
                .path("status");
    }

    /** Returns how many shards each pod has, by the lock's status. */
    Map<String, Long> shardCountByPod() {
        return status().path("holders").findValuesAsText("pod").stream().collect(groupingBy(pod -> pod, counting()));
    }

    /** Waits until there are this many senders, and all shards are spread evenly over them. */
    void awaitBalanced(int pods, int shards) {
        eventually(shards + " shards on " + pods + " pods").untilAsserted(() -> {
            Map<String, Long> loads = shardCountByPod();
            assertThat(kube.pods("app", APP)).hasSize(pods);
            assertThat(loads).hasSize(pods).containsOnlyKeys(names());
            assertThat(loads.values().stream().mapToLong(Long::longValue).sum()).isEqualTo(shards);
            assertThat(Collections.max(loads.values()) - Collections.min(loads.values()))
                    .as("%s", loads)
                    .isLessThan(2);
        });
    }

    /** Waits until all messages that exist now are sent. Fails if the example's verify.sql finds an error. */
    void awaitSent() {
        long newest = eventually("a message")
                .ignoreException(IllegalStateException.class)
                .until(this::newestMessage, id -> id > 0);
        eventually("messages up to " + newest + " are sent")
                .until(() -> queryNumber("SELECT count(*) FROM outbox WHERE id <= " + newest) == 0);
        String verify = Manifests.read(Project.read(Project.ROOT.resolve("examples/outbox/sql.yaml")))
                .getFirst()
                .at("/data")
                .path("verify.sql")
                .asText();
        assertThat(sql(verify)).as(Leaders.VIOLATION_LABEL).isEmpty();
    }

    long newestMessage() {
        return queryNumber(
                "SELECT coalesce(max(id), 0) FROM (SELECT id FROM outbox UNION ALL SELECT id FROM sent) AS known");
    }

    /** Returns how many owners the shards have had. The status may miss a short turn, and so may the database. */
    long termCount() {
        return Math.max(
                status().path("transitions").asLong(), queryNumber("SELECT count(DISTINCT (shard, token)) FROM sent"));
    }

    /** Returns how long a message after this one has waited at most, by the database's clock. */
    Duration longestWaitAfter(long message) {
        return Duration.ofMillis(queryNumber(
                "SELECT (extract(epoch FROM max(at - written)) * 1000)::bigint FROM sent WHERE id > " + message));
    }

    List<String> sendersAfter(long message) {
        return sql("SELECT DISTINCT pod FROM sent WHERE id > " + message);
    }

    /** Applies a strategic merge patch to the senders' Deployment. */
    void patch(String json) {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(APP)
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), json);
    }

    void scale(int replicas) {
        patch("{\"spec\":{\"replicas\":" + replicas + "}}");
    }

    long queryNumber(String statement) {
        return Long.parseLong(sql(statement).getFirst());
    }

    private List<String> sql(String statement) {
        return new Psql(kube, "outbox-database-0").rows(statement);
    }
}
