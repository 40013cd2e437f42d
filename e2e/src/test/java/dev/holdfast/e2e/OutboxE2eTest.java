package dev.holdfast.e2e;

import static dev.holdfast.e2e.Outbox.SENDER;
import static dev.holdfast.e2e.Outbox.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;

/** Runs the example outbox. Each message must be sent once and in order, whatever happens to the owners of the shards. */
@OnCluster
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class OutboxE2eTest {

    private static final int SHARDS = 16;
    private static final Duration LEASE = Duration.ofSeconds(10);

    /** A sender that has this file stops as the clients do. */
    private static final String STOP_LIKE_A_CLIENT = "/tmp/stop-like-a-client";

    private final Measurements waits = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final NodeShell shell;
    private final Outbox outbox;

    OutboxE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("outbox");
        shell = NodeShell.start(kube, Images.app());
        outbox = new Outbox(kube);
    }

    @BeforeAll
    void install() {
        installation.install();
        Example.named("outbox").applyTo(kube, OutboxE2eTest::withStopLikeAClient);
        outbox.awaitBalanced(3, SHARDS);
        outbox.awaitSent();
    }

    /** The example hands all shards over in one request. A client resigns each shard when its round ends, and then leaves. */
    private static String withStopLikeAClient(String yaml) {
        if (!yaml.contains("sender.sh: |")) {
            return yaml;
        }
        String endOfLoop = "\n    done\n";
        assertThat(yaml).containsOnlyOnce(endOfLoop);
        String resignEachShard = """
                if [[ -e %s ]]; then
                    for shard in $(wget -qO- "$lock?more=false" | grep -oE '"shard":[0-9]+,"fencingToken":[0-9]+'); do
                        wget -qO /dev/null --post-data "{$shard}" "$lock/resign"
                    done
                fi
                """.formatted(STOP_LIKE_A_CLIENT);
        return yaml.replace(endOfLoop, endOfLoop + resignEachShard.indent(4));
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nlongest wait of a message; lease %s%n%s%n", LEASE, waits);
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void statusShowsEachShardWithItsOwner() {
        JsonNode status = outbox.status();

        assertThat(status.path("heldBy").asText()).matches("(outbox-sender-\\S+ \\([56]\\)(, )?){3}");
        assertThat(status.path("holders").findValuesAsText("slot"))
                .hasSize(SHARDS)
                .doesNotHaveDuplicates();
        assertThat(outbox.queryNumber("SELECT count(DISTINCT shard) FROM sent")).isEqualTo(SHARDS);
        assertThat(outbox.queryNumber("SELECT count(*) FROM sent WHERE hashtext(customer) < 0"))
                .isPositive();
    }

    /** This rollout meets both conditions of docs/who-holds.md: a new pod joins, and an old one stops right after. */
    @Test
    @Order(2)
    void rolloutMovesEachShardAboutOnce() {
        List<String> old = outbox.names();
        long turns = outbox.termCount();
        old.stream().skip(1).forEach(pod -> kube.exec(pod, SENDER, "touch", STOP_LIKE_A_CLIENT));

        try (ShardGaps followed = new ShardGaps(kube, old)) {
            longestWait("rollout of three pods", 3, () -> {
                outbox.patch("{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"revision\":\"2\"}}}}}");
                eventually("only new pods")
                        .untilAsserted(() -> assertThat(outbox.names()).doesNotContainAnyElementsOf(old));
            });

            long moves = outbox.termCount() - turns;
            List<Long> gaps = followed.millis(outbox.names());
            System.out.printf("moves of %d shards in a rollout: %d; ms without an owner: %s%n", SHARDS, moves, gaps);
            assertThat(moves).isBetween((long) SHARDS, (long) (1.2 * SHARDS));
            assertThat(gaps).isNotEmpty();
        }
    }

    /** Unlike in a rollout, no pod starts meanwhile and takes the cores. */
    @Test
    @Order(3)
    @Tag("slice-shards")
    void onlyTheShardsOfAPodThatEndsMove() {
        try (ShardGaps followed = new ShardGaps(kube, outbox.names())) {
            longestWait("scaling from 3 to 2 pods", 2, () -> outbox.scale(2));

            List<Long> gaps = followed.millis(outbox.names());
            System.out.printf("from 3 pods to 2, ms without an owner: %s%n", gaps);
            assertThat(gaps).hasSizeBetween(SHARDS / 3, SHARDS / 3 + 1);
        }
        outbox.scale(3);
        outbox.awaitBalanced(3, SHARDS);
    }

    @Test
    @Order(4)
    void shardsOfAKilledPodHaveNewOwners() {
        Pod killed = outbox.senders().getFirst();
        List<Long> tokens = tokensOf(killed);

        longestWait("kill -9 of a sender and its sidecar", 3, () -> {
            shell.killSidecarWithoutResume(killed);
            shell.signal("KILL", killed, SENDER);
            outbox.awaitSent();
        });

        eventually("the pod's old terms are over")
                .untilAsserted(() -> assertThat(tokensOf(killed)).isNotEmpty().doesNotContainAnyElementsOf(tokens));
    }

    @Test
    @Order(5)
    @Tag("slice-shards")
    void frozenPodLosesItsShardsWithoutOperatorAndApiServer() throws InterruptedException {
        Pod frozen = outbox.senders().getFirst();
        String processes = shell.processes(frozen, SENDER) + ' ' + shell.processes(frozen, "holdfast");
        Duration outage = LEASE.multipliedBy(4);
        try (Kube system = installation.operator()) {
            new Operator(system).scale(0);
            long before = outbox.newestMessage();

            shell.freezeApiServer(outage, frozen, "kill -STOP " + processes);
            Thread.sleep(outage);
            outbox.awaitSent();
            shell.run(frozen, "kill -CONT " + processes + " || true");
            new Operator(system).scale(2);

            // If the takeover needed the operator or the API server, a message would wait for the whole outage.
            assertThat(settled("a pod freezes while operator and API server are down", 3, before))
                    .isBetween(LEASE.dividedBy(2), outage.minus(LEASE));
        }
    }

    @Test
    @Order(6)
    @Tag("slice-shards")
    void podThatIsCutOffLosesItsShards() {
        Pod cut = outbox.senders().getFirst();

        longestWait("a pod is cut off", 3, () -> {
            shell.setNetworkConnected(cut, SENDER, false);
            awaitOwnersBeside(cut);
            shell.setNetworkConnected(cut, SENDER, true);
        });
    }

    /** Its sidecar runs, and could renew the leases for ever. */
    @Test
    @Order(7)
    @Tag("slice-shards")
    void applicationThatHangsLosesItsShardsAfterTenSeconds() {
        Pod hanging = outbox.senders().getFirst();

        assertThat(longestWait("an application hangs", 3, () -> {
                    shell.signal("STOP", hanging, SENDER);
                    awaitOwnersBeside(hanging);
                    shell.signal("CONT", hanging, SENDER);
                }))
                .isGreaterThanOrEqualTo(Duration.ofSeconds(8));
    }

    @Test
    @Order(8)
    @Tag("slice-shards")
    void eightPodsGetTwoShardsEach() {
        longestWait("scaling from 3 to 8 pods", 8, () -> outbox.scale(8));
        long before = outbox.newestMessage();

        eventually("each pod sends")
                .untilAsserted(() -> assertThat(outbox.sendersAfter(before)).hasSize(8));
        outbox.awaitSent();
    }

    @Test
    @Order(9)
    @Tag("slice-shards")
    void podGetsNoShardWhileItsContainerStarts() {
        longestWait("scaling from 8 to 2 pods", 2, () -> outbox.scale(2));
        Map<String, Long> loads = outbox.shardCountByPod();

        outbox.patch("""
                {"spec": {"template": {"spec": {"containers": [
                  {"name": "sender", "command": ["bash", "-c", "sleep 30; exec bash /app/sender.sh"]}]}}}}""");

        eventually("the sidecar of a third pod")
                .until(() -> outbox.status().path("candidates").asInt() == 3);
        eventually("the old pods keep their shards")
                .during(Duration.ofSeconds(15))
                .atMost(Duration.ofSeconds(25))
                .untilAsserted(() -> assertThat(outbox.shardCountByPod()).isEqualTo(loads));
        outbox.patch("""
                {"spec": {"template": {"spec": {"containers": [{"name": "sender", "command": ["bash", "/app/sender.sh"]}]}}}}""");
        outbox.awaitBalanced(2, SHARDS);
    }

    @Test
    @Order(10)
    @Tag("slice-shards")
    void anotherNumberOfShardsIsOneApplyAndRestartsNothing() {
        outbox.scale(2);
        outbox.awaitBalanced(2, SHARDS);
        List<String> pods = outbox.names();
        List<String> containers = containers();
        long before = outbox.newestMessage();

        kube.apply(
                Project.read(Project.ROOT.resolve("examples/outbox/lock.yaml")).replace("shards: 16", "shards: 32"));

        outbox.awaitBalanced(2, 32);
        outbox.awaitSent();
        System.out.println("longest wait of a message, from 16 shards to 32: " + outbox.longestWaitAfter(before));
        assertThat(outbox.names()).isEqualTo(pods);
        assertThat(containers()).isNotEmpty().hasSameElementsAs(containers);
        assertThat(reasons()).doesNotContain("ShardCountChanging");
    }

    /** Each restart gives a new id. A count would include the restarts of earlier tests. */
    private List<String> containers() {
        return outbox.senders().stream()
                .flatMap(pod -> pod.getStatus().getContainerStatuses().stream())
                .map(container -> container.getContainerID())
                .toList();
    }

    /** Each pod ends before its replacement starts, so its shards stay with the others for a while. */
    @Test
    @Order(11)
    @Tag("slice-shards")
    void rolloutOfAStatefulSetMovesEachShardTwiceAtMost() {
        int shards = outbox.status().path("shards").asInt();
        String statefulSet = Images.substituteImages(Project.read(Project.ROOT.resolve("examples/outbox/sender.yaml")))
                .replace("kind: Deployment", "kind: StatefulSet");
        outbox.scale(0);
        kube.apply(statefulSet);
        outbox.awaitBalanced(3, shards);
        outbox.awaitSent();
        long turns = outbox.termCount();

        kube.apply(statefulSet.replace("      annotations:\n", "      annotations:\n        revision: '2'\n"));
        eventually("three new pods")
                .untilAsserted(() -> assertThat(outbox.senders())
                        .hasSize(3)
                        .allMatch(pod -> pod.getMetadata().getAnnotations().containsKey("revision")));
        outbox.awaitBalanced(3, shards);
        outbox.awaitSent();

        long moves = outbox.termCount() - turns;
        System.out.printf("moves of %d shards in a rollout of a StatefulSet: %d%n", shards, moves);
        assertThat(moves).isBetween((long) shards, 2L * shards);
    }

    private List<String> reasons() {
        return outbox.status().path("conditions").findValuesAsText("reason");
    }

    private List<Long> tokensOf(Pod pod) {
        return outbox.status().path("holders").findParents("pod").stream()
                .filter(owner ->
                        owner.path("pod").asText().equals(pod.getMetadata().getName()))
                .map(owner -> owner.path("fencingToken").asLong())
                .toList();
    }

    private void awaitOwnersBeside(Pod pod) {
        String name = pod.getMetadata().getName();
        eventually("all shards have other owners")
                .untilAsserted(() -> assertThat(outbox.status().path("holders").findValuesAsText("pod"))
                        .hasSize(SHARDS)
                        .doesNotContain(name));
    }

    /** Returns how long a message has waited at most, until the shards were even again. */
    private Duration longestWait(String what, int pods, Runnable event) {
        long before = outbox.newestMessage();
        event.run();
        return settled(what, pods, before);
    }

    private Duration settled(String what, int pods, long before) {
        outbox.awaitBalanced(pods, SHARDS);
        outbox.awaitSent();
        Duration longest = outbox.longestWaitAfter(before);
        waits.add(what, longest);
        return longest;
    }
}
