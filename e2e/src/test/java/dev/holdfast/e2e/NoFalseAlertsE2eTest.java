package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/**
 * Rolls out, scales, drains and upgrades under a real Prometheus. No alert may fire. Most alerts wait longer than the test
 * takes, so none may stay pending after an event either, because it would fire later.
 */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Order(Order.DEFAULT + 2)
@Tag("slice-false-alerts")
class NoFalseAlertsE2eTest {

    /** How long an alert may stay pending after an event. */
    private static final Duration SETTLING_TIMEOUT = Duration.ofMinutes(3);

    private static final int SHARDS = 4;

    /** Uses a lock of each mode. */
    private static final String WORK = """
            while sleep 1; do
              curl -so /dev/null $LOCKS/leader -o /dev/null "$LOCKS/shards?finished=true"
              curl -sNo /dev/null --max-time 0.5 $LOCKS/keys/keys/one/hold
            done
            """;

    private final Installation installation;
    private final AlertNamespace team;
    private final RedisPods redis;
    private final PrometheusPod prometheus;

    NoFalseAlertsE2eTest(Installation installation) {
        this.installation = installation;
        installation.reinstall(AlertScenarios.CHART_VALUES);
        redis = new RedisPods(installation.operator(), "cluster");
        redis.awaitHealthy();
        team = AlertNamespace.create(installation, "team");
        prometheus = PrometheusPod.start(installation.namespace("false-alerts"));
    }

    @AfterEach
    void cleanUp() {
        team.kube().setSchedulable(true);
        team.close();
        prometheus.close();
        redis.kube().close();
        installation.uninstall();
    }

    @Test
    void ordinaryOperationRaisesNoAlert() throws IOException {
        team.applyLock("leader", "exposure: {service: {ports: [{port: 80}]}}");
        team.applyLock("shards", "mode: Shards, shards: " + SHARDS);
        team.applyLock("keys", "mode: Mutex");
        team.applyApp("app", "leader,shards,keys", WORK);
        scale(3);
        assertQuietAfter("the first deployment", 3);
        assertThatTheHeapRuleSeesAllProcesses();

        team.kubectl("rollout restart deployment");
        assertQuietAfter("a rollout", 3);

        scale(2);
        assertQuietAfter("scaling down", 2);

        drainTheMachineOfAHolder();
        assertQuietAfter("a drain", 2);

        upgrade();
        assertQuietAfter("an upgrade", 2);

        team.kubectl("scale deployment --all --replicas=0");
        prometheus.awaitMatch("absent(" + team.seriesSelector("up") + ")");
        assertNoAlertAfter("scaling to zero");
        assertThat(prometheus.ruleErrors()).isEmpty();
    }

    private void scale(int replicas) {
        team.kubectl("scale deployment app --replicas=" + replicas);
    }

    /** Spares the first machine, which runs Prometheus. */
    private void drainTheMachineOfAHolder() {
        String holder = team.kubectl("get dlock leader -ojsonpath={.status.holder.pod}");
        String machine = team.kubectl("get pod " + holder + " -ojsonpath={.spec.nodeName}")
                .replace("node1", "node2");
        team.kubectl("drain " + machine + " --delete-emptydir-data --ignore-daemonsets --force");
        redis.awaitHealthy();
        team.kubectl("uncordon " + machine);
    }

    /** Replaces the pods of the operator and of Redis. */
    private void upgrade() {
        var values = new HashMap<>(AlertScenarios.CHART_VALUES);
        values.put("clusterNodeSet.resources.limits.memory", "160Mi");
        installation.install(values);
        await("new Redis pods")
                .atMost(Duration.ofMinutes(5))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> assertThat(redis.pods())
                        .extracting(pod -> String.valueOf(pod.getSpec()
                                .getContainers()
                                .getFirst()
                                .getResources()
                                .getLimits()
                                .get("memory")))
                        .containsExactly("160Mi", "160Mi", "160Mi"));
        redis.awaitHealthy();
    }

    /** First waits until Prometheus sees all pods at work, because a Prometheus without data raises no alert either. */
    private void assertQuietAfter(String event, int replicas) {
        team.kubectl("rollout status deployment");
        prometheus.awaitScrapes();
        prometheus.awaitMatch("count(%s) == %d and sum(%s) == 1 and sum(%s) == %d"
                .formatted(
                        team.seriesSelector("holdfast_lock_held"),
                        replicas,
                        team.seriesSelector("holdfast_lock_held"),
                        team.seriesSelector("holdfast_shard_held"),
                        SHARDS));
        assertNoAlertAfter(event);
    }

    private void assertNoAlertAfter(String event) {
        await("no pending alert after " + event)
                .during(PrometheusPod.EVALUATION_INTERVAL.multipliedBy(2))
                .atMost(SETTLING_TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .failFast(() -> assertThat(prometheus.firedAlerts())
                        .as("alerts that fired until the end of %s", event)
                        .isEmpty())
                .untilAsserted(() -> assertThat(prometheus.alerts()).isEmpty());
        System.out.printf(
                "pending at some time until the end of %s: %s%n",
                event, prometheus.query("count by (alertname) (max_over_time(ALERTS[1h]))"));
    }

    /** No scenario fills a heap. With a threshold of zero, the rule must at least match the real series. */
    private void assertThatTheHeapRuleSeesAllProcesses() throws IOException {
        String rule = Alert.all().stream()
                .filter(alert -> alert.name().equals("HoldfastHeapNearlyFull"))
                .findAny()
                .orElseThrow()
                .query()
                .text();
        assertThat(prometheus.query(rule.replace("> 0.9", "> 0")))
                .extracting(labels -> labels.path("job").asText())
                .contains("holdfast-sidecars", "holdfast-operator");
    }
}
