package dev.holdfast.operator;

import dev.holdfast.operator.Faults.Subject;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The operator's Prometheus metrics. Only {@link FaultGauge} has series for individual resources. Thread-safe. */
final class OperatorMetrics {

    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final List<FaultGauge> faults = new ArrayList<>();

    OperatorMetrics() {
        Runtime runtime = Runtime.getRuntime();
        heap("jvm.memory.used", "Heap in use", runtime, it -> it.totalMemory() - it.freeMemory());
        heap("jvm.memory.max", "Maximum heap size", runtime, Runtime::maxMemory);
        ProcessHandle.current()
                .info()
                .startInstant()
                .ifPresent(start -> Gauge.builder("process.start.time", () -> start.toEpochMilli() / 1e3)
                        .baseUnit("seconds")
                        .description("When this process started, since 1970")
                        .register(registry));
    }

    private void heap(String name, String description, Runtime runtime, ToDoubleFunction<Runtime> bytes) {
        Gauge.builder(name, runtime, bytes)
                .baseUnit("bytes")
                .tag("area", "heap")
                .description(description)
                .register(registry);
    }

    /**
     * Counts one admission request of the webhook. Both labels come from small fixed sets, which limits cardinality.
     */
    void countAdmission(String decision, String reason) {
        registry.counter("holdfast.admissions", "decision", decision, "reason", reason)
                .increment();
    }

    /**
     * Registers the counter of quarantines that were ended by relying on wall clocks. It has no labels, so that its
     * series exists before the first increment, which Prometheus would otherwise miss.
     */
    void showClockRecoveries(NodeClient nodes) {
        FunctionCounter.builder("holdfast.operator.clock.recoveries", nodes, NodeClient::clockRecoveries)
                .description("How often this replica ended a quarantine while too few other Redis nodes could be read")
                .register(registry);
    }

    void showLeading(BooleanSupplier leading) {
        Gauge.builder("holdfast.operator.leading", leading, it -> it.getAsBoolean() ? 1 : 0)
                .description("1 if this replica reconciles")
                .strongReference(true)
                .register(registry);
    }

    /**
     * Registers the gauges that are computed from the reconcile loops and their caches.
     *
     * @param newest supplies the current loops, or null before the first ones exist
     */
    void showLoops(Supplier<@Nullable Reconciliation> newest, BooleanSupplier isLeading) {
        // Some gauges are reported by the leader only, because a former leader keeps its stale caches until it reaches
        // the API server again.
        Supplier<@Nullable Reconciliation> leading = () -> isLeading.getAsBoolean() ? newest.get() : null;
        count(
                "holdfast.operator.caches.current",
                "1 if all watches of this replica have responded within the last six seconds",
                newest,
                loops -> loops.hasCurrentCaches() ? 1 : 0);
        count(
                "holdfast.crowded.node.sets",
                "Node sets with a majority of their Redis nodes on one Kubernetes node",
                leading,
                loops -> loops.setReconciler.crowdedSets());
        count(
                "holdfast.exhausted.node.sets",
                "Node sets whose memory or connections are used up",
                leading,
                loops -> loops.setReconciler.exhaustedSets());
        count(
                "holdfast.locks.without.worker",
                "Locks with a holder whose workers have all ended or are silent",
                newest,
                loops -> loops.hasCurrentCaches() ? loops.lockReconciler.locksWithoutWorker() : 0);
        count(
                "holdfast.locks.with.unguarded.pods",
                "Locks with a WhenHeld pod that runs without holding them",
                newest,
                loops -> loops.hasCurrentCaches() ? loops.lockReconciler.locksWithUnguardedPods() : 0);
        count(
                "holdfast.pods.without.sidecar",
                "Pods that name locks, and run while their sidecar is missing or down",
                newest,
                loops -> loops.hasCurrentCaches() ? loops.lockReconciler.podsWithoutSidecar() : 0);
        list(
                "holdfast.lock.not.ready",
                "1 for a lock that is not Ready",
                "lock",
                leading,
                Reconciliation::locksNotReady);
        list(
                "holdfast.lock.pods.pending",
                "1 for a lock that has pods, none of which starts",
                "lock",
                leading,
                Reconciliation::locksWithOnlyPendingPods);
        list(
                "holdfast.node.set.not.ready",
                "1 for a node set that is not Ready",
                "node_set",
                leading,
                Reconciliation::setsNotReady);
        list(
                "holdfast.node.set.configuration.refused",
                "1 for a node set that has refused a value of the chart, or whose objects are refused",
                "node_set",
                leading,
                Reconciliation::setsWithRefusedConfiguration);
        list(
                "holdfast.workload.pods.refused",
                "1 for a workload with locks whose new pods are refused",
                "workload",
                leading,
                Reconciliation::refusedWorkloads);
    }

    private synchronized void list(
            String name,
            String description,
            String label,
            Supplier<@Nullable Reconciliation> leading,
            Function<Reconciliation, Stream<Subject>> subjects) {
        faults.add(new FaultGauge(
                registry,
                name,
                description,
                label,
                () -> Stream.ofNullable(leading.get()).flatMap(subjects)));
    }

    private void count(
            String name,
            String description,
            Supplier<@Nullable Reconciliation> newest,
            ToIntFunction<Reconciliation> count) {
        Gauge.builder(name, () -> {
                    Reconciliation loops = newest.get();
                    return loops == null ? 0 : count.applyAsInt(loops);
                })
                .description(description)
                .register(registry);
    }

    Metrics forNewLoops() {
        return new ReconcileMetrics(registry);
    }

    /** Returns all metrics in the Prometheus text format. */
    synchronized String scrape() {
        faults.forEach(FaultGauge::refresh);
        return registry.scrape();
    }
}
