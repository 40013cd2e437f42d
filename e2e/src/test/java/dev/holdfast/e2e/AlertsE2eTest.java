package dev.holdfast.e2e;

import static dev.holdfast.e2e.Installation.OPERATOR_NAMESPACE;
import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.AlertScenario.Phase;
import dev.holdfast.e2e.PrometheusPod.ActiveAlert;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Causes the failures of {@link AlertScenarios} under a real Prometheus, and checks that their alerts report them. */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Order(Order.DEFAULT + 2)
@Tag("slice-alerts")
class AlertsE2eTest {

    /** An alert with a longer {@code for} need not fire. It must be pending for {@link #MIN_PENDING} without a break. */
    private static final Duration MAX_AWAITED_FOR = Duration.ofMinutes(2);

    private static final Duration MIN_PENDING = Duration.ofMinutes(1);
    private static final Duration PHASE_TIMEOUT = Duration.ofMinutes(5);

    private final Installation installation;
    private final List<Alert> rules = Alert.all();
    private final Map<AlertScenario, AlertNamespace> namespaces = new ConcurrentHashMap<>();
    private final SoftAssertions softly = new SoftAssertions();

    AlertsE2eTest(Installation installation) throws IOException {
        this.installation = installation;
    }

    @AfterEach
    void cleanUp() {
        repairMachines();
        inParallel(namespaces.values(), AlertNamespace::close);
        installation.uninstall();
    }

    @Test
    void eachFailureRaisesItsAlerts() {
        installation.reinstall(AlertScenarios.CHART_VALUES);
        try (Kube operator = installation.operator()) {
            new RedisPods(operator, "cluster").awaitHealthy();
        }
        installation.install(AlertScenarios.refusedValues());
        inParallel(AlertScenarios.all(), scenario -> {
            AlertNamespace namespace = AlertNamespace.create(installation, scenario.name());
            namespaces.put(scenario, namespace);
            scenario.setUp().accept(namespace);
        });

        try (var prometheus = PrometheusPod.start(installation.namespace("alerts"))) {
            provoke(Phase.INDEPENDENT, prometheus);
            checkThatNoOtherAlertFired(prometheus);
            repairMachines();
            provoke(Phase.CLUSTER_WIDE, prometheus);
            repairMachines();
            provoke(Phase.NO_OPERATOR, prometheus);

            softly.assertThat(prometheus.alerts())
                    .as("alerts about replicas of the operator that are gone")
                    .extracting(ActiveAlert::name)
                    .doesNotContain("HoldfastReconciliationsPileUp", "HoldfastOperatorCachesStale");
            softly.assertThat(prometheus.ruleErrors()).isEmpty();
        }
        softly.assertAll();
    }

    /** Causes the failures of a phase, and waits for their alerts. */
    private void provoke(Phase phase, PrometheusPod prometheus) {
        List<AlertScenario> scenarios = namespaces.keySet().stream()
                .filter(scenario -> scenario.phase() == phase)
                .toList();
        Instant start = Instant.now();
        inParallel(scenarios, scenario -> scenario.cause().accept(namespaceOf(scenario), prometheus));

        record Expected(String alert, String namespace) {}
        var missing = new ArrayList<Expected>();
        for (AlertScenario scenario : scenarios) {
            scenario.alerts()
                    .forEach(alert -> missing.add(
                            new Expected(alert, namespaceOf(scenario).name())));
        }
        Instant deadline = Instant.now().plus(PHASE_TIMEOUT);
        await().forever().pollInterval(Duration.ofSeconds(2)).until(() -> {
            for (ActiveAlert alert : prometheus.alerts()) {
                if (isRaised(alert) && missing.removeIf(it -> matches(alert, it.alert(), it.namespace()))) {
                    System.out.printf(
                            "%s after %d s: %s %s: %s%n",
                            phase,
                            Duration.between(start, Instant.now()).toSeconds(),
                            alert.name(),
                            alert.isFiring() ? "fires" : "is pending",
                            alert.summary());
                }
            }
            return missing.isEmpty() || Instant.now().isAfter(deadline);
        });
        softly.assertThat(missing).as("alerts that missed their failure").isEmpty();
    }

    /** Alerts about the operator or the cluster's Redis do not name the namespace of their scenario. */
    private static boolean matches(ActiveAlert alert, String name, String namespace) {
        return alert.name().equals(name)
                && List.of(namespace, OPERATOR_NAMESPACE, "").contains(alert.namespace());
    }

    private boolean isRaised(ActiveAlert alert) {
        boolean mustFire = rules.stream()
                .filter(rule -> rule.name().equals(alert.name()))
                .allMatch(rule -> rule.pendingTime().compareTo(MAX_AWAITED_FOR) <= 0);
        return alert.isFiring() || (!mustFire && alert.since().plus(MIN_PENDING).isBefore(Instant.now()));
    }

    private void checkThatNoOtherAlertFired(PrometheusPod prometheus) {
        var fired = prometheus.firedAlerts();
        for (AlertScenario scenario : namespaces.keySet()) {
            var allowed = new ArrayList<>(scenario.sideEffects());
            if (scenario.phase() == Phase.INDEPENDENT) {
                allowed.addAll(scenario.alerts());
            }
            softly.assertThat(fired)
                    .as("false alerts in the scenario %s", scenario.name())
                    .filteredOn(labels -> labels.path("namespace")
                            .asText()
                            .equals(namespaceOf(scenario).name()))
                    .allMatch(
                            labels -> allowed.contains(labels.path("alertname").asText()));
        }
    }

    private AlertNamespace namespaceOf(AlertScenario scenario) {
        return requireNonNull(namespaces.get(scenario));
    }

    private static void repairMachines() {
        inParallel(List.of("node1", "node2", "node3"), machine -> AlertNamespace.runMachineScript("start", machine));
    }

    private static <T> void inParallel(Collection<T> items, Consumer<T> action) {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            items.stream()
                    .map(item -> CompletableFuture.runAsync(() -> action.accept(item), threads))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }
}
