package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.e2e.ValueChange.Batch;
import dev.holdfast.e2e.ValueChange.Result;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Changes each value of the chart on a running installation. The value must take effect, or {@code kubectl holdfast
 * check} must fail and name it. {@link ValueChanges} has the table.
 */
@OnCluster
@Order(Order.DEFAULT + 5)
@Tag("slice-chart-values")
class ChartChangesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private final Installation installation;
    private ObjectNode keptValues = JsonNodeFactory.instance.objectNode();

    ChartChangesE2eTest(Installation installation) {
        this.installation = installation;
    }

    @TestFactory
    Stream<DynamicTest> eachValueTakesEffectOrIsReported(@TempDir Path folder) {
        assumeTrue(
                Plugin.canBeBuilt() && Executables.has("helm") && Executables.has("openssl"),
                "needs go, helm and openssl");
        var chart = new RunningChart(installation, folder);
        return Stream.of(
                        Stream.of(
                                dynamicTest("the installation", () -> install(chart)),
                                dynamicTest("check causes no warning", () -> assertCheckCausesNoWarning(chart))),
                        ValueChanges.batches().stream()
                                .map(batch -> dynamicTest(batch.description(), () -> upgrade(chart, batch))),
                        Stream.of(dynamicTest("a new set of a namespace", () -> assertOwnSetHasLastValues(chart))))
                .flatMap(tests -> tests)
                .onClose(chart::close);
    }

    private void install(RunningChart chart) {
        // The older names leave both spellings free for a change.
        keptValues.withObject("/defaultNodeSet").put("maxLeaseDuration", "5s");
        Images.redis()
                .ifPresent(image -> keptValues.withObject("/defaultNodeSet").put("image", image));
        chart.install(keptValues);
        eventually("a new pod").until(() -> chart.createHolder().succeeded());
        assertHealthy(chart);
    }

    private static void assertCheckCausesNoWarning(RunningChart chart) {
        assertThat(chart.operatorLog()).contains("holdfast-check-").doesNotContain("QoS class");
    }

    private void upgrade(RunningChart chart, Batch batch) {
        List<ValueChange> pending = new ArrayList<>(batch.changes());
        pending.removeIf(ValueChange::isIgnored);
        assertThat(pending.stream()
                        .filter(change -> change.isShownBy(change.observation().apply(chart)))
                        .map(ValueChange::name))
                .as("outcomes that show before their change, and so prove nothing")
                .isEmpty();

        ObjectNode values = with(batch);
        // The operator has written caBundle, so Helm 4 reports a conflict when the chart sets it.
        boolean isForced =
                chart.hasHelm4() && values.at("/webhook/certificate/secret").has("caBundle");
        chart.upgrade(values, isForced ? new String[] {"--force-conflicts"} : new String[0]);
        if (batch.result() == Result.KEPT) {
            keptValues = values;
        }
        if (batch.result() != Result.STUCK) {
            eventually("the operator's rollout").until(chart::isRolledOut);
        }

        eventually("the outcomes").untilAsserted(() -> {
            List<String> missing = new ArrayList<>();
            for (ValueChange change : List.copyOf(pending)) {
                List<String> observed = change.observation().apply(chart);
                if (change.isShownBy(observed)) {
                    pending.remove(change);
                } else {
                    missing.add("%s: expected %s in %s".formatted(change.name(), change.expected(), observed));
                }
            }
            missing.forEach(line -> System.out.printf("waiting for %.500s%n", line));
            assertThat(missing).isEmpty();
        });
        if (batch.result() == Result.KEPT) {
            assertHealthy(chart);
        }
        // The next batch may disable the cluster's Redis, which would then keep the broken image of an earlier one.
        if (batch.changes().stream().noneMatch(change -> change.name().endsWith("NodeSet.image"))) {
            eventually("Redis pods with a working image")
                    .untilAsserted(() -> assertThat(chart.redisImages()).noneMatch(it -> it.contains("invalid/")));
        }
    }

    /** The cluster's Redis has refused most of these values. */
    private void assertOwnSetHasLastValues(RunningChart chart) {
        JsonNode wanted = with(ValueChanges.batches().getLast()).path("clusterNodeSet");
        JsonNode spec = eventually("the set own").ignoreExceptions().until(chart::ownNodeSet, JsonNode::isObject);

        assertThat(spec.path("tls").asText()).isEqualTo("Disabled");
        for (String field : List.of(
                "/image",
                "/nodes",
                "/maxLeaseDuration",
                "/storage",
                "/scheduling/spread",
                "/scheduling/priorityClassName",
                "/podLabels",
                "/podAnnotations",
                "/podDisruptionBudget")) {
            assertThat(spec.at(field)).as(field).isEqualTo(wanted.at(field));
        }
    }

    /** On two Kubernetes nodes, one of them has most of the Redis nodes, and {@code check} reports that. */
    private static void assertHealthy(RunningChart chart) {
        eventually("a holder").until(chart::isHeld);
        eventually("no fault")
                .untilAsserted(() -> assertThat(chart.checkProblems())
                        .allMatch(fault -> fault.contains("the loss of one Kubernetes node stops all locks")));
    }

    private ObjectNode with(Batch batch) {
        ObjectNode values = keptValues.deepCopy();
        for (ValueChange change : batch.changes()) {
            List<String> path = List.of(change.name().split("\\.", -1));
            ObjectNode parent = values;
            for (String key : path.subList(0, path.size() - 1)) {
                parent = parent.withObjectProperty(key);
            }
            parent.set(
                    path.getLast(),
                    Manifests.read("value: " + change.yaml()).getFirst().get("value"));
        }
        return values;
    }

    private static ConditionFactory eventually(String what) {
        return await(what).atMost(PATIENCE).pollDelay(Duration.ZERO).pollInterval(Duration.ofSeconds(2));
    }
}
