package dev.holdfast.operator;

import dev.holdfast.operator.leader.Faults.FaultyResource;
import dev.holdfast.operator.leader.ReconcileLoops;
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
    private final List<FaultGauge> faultGauges = new ArrayList<>();

    OperatorMetrics() {
        Runtime runtime = Runtime.getRuntime();
        registerHeapGauge("jvm.memory.used", "Heap in use", runtime, it -> it.totalMemory() - it.freeMemory());
        registerHeapGauge("jvm.memory.max", "Maximum heap size", runtime, Runtime::maxMemory);
        ProcessHandle.current()
                .info()
                .startInstant()
                .ifPresent(start -> Gauge.builder("process.start.time", () -> start.toEpochMilli() / 1e3)
                        .baseUnit("seconds")
                        .description("When this process started, since 1970")
                        .register(registry));
    }

    private void registerHeapGauge(String name, String description, Runtime runtime, ToDoubleFunction<Runtime> bytes) {
        Gauge.builder(name, runtime, bytes)
                .baseUnit("bytes")
                .tag("area", "heap")
                .description(description)
                .register(registry);
    }

    /**
     * Counts one admission request of the webhook. Both labels come from small fixed sets, which limits cardinality.
     */
    void countWebhookAdmission(String decision, String reason) {
        registry.counter("holdfast.admissions", "decision", decision, "reason", reason)
                .increment();
    }

    /**
     * Registers a counter of how often a restarted Redis node left quarantine without learning the latest fencing
     * tokens from enough other nodes. New tokens then exceed the old ones only if the wall clocks are right. The
     * counter has no labels, so that its series exists from the start. Otherwise Prometheus would miss the first
     * increment.
     */
    void registerCounterOfQuarantinesEndedByWallClock(NodeClient nodes) {
        FunctionCounter.builder(
                        "holdfast.operator.clock.recoveries", nodes, NodeClient::countQuarantinesEndedByWallClock)
                .description("How often this replica ended a quarantine while too few other Redis nodes could be read")
                .register(registry);
    }

    void registerLeaderGauge(BooleanSupplier leading) {
        Gauge.builder("holdfast.operator.leading", leading, it -> it.getAsBoolean() ? 1 : 0)
                .description("1 if this replica reconciles")
                .strongReference(true)
                .register(registry);
    }

    /**
     * Registers the gauges that are computed from the reconcile loops and their caches.
     *
     * @param currentLoops supplies the current loops, or null before the first ones exist
     */
    void registerReconcileLoopGauges(Supplier<@Nullable ReconcileLoops> currentLoops, BooleanSupplier isLeading) {
        // Some gauges are reported by the leader only, because a former leader keeps its stale caches until it reaches
        // the API server again.
        Supplier<@Nullable ReconcileLoops> leaderLoops = () -> isLeading.getAsBoolean() ? currentLoops.get() : null;
        registerCountGauge(
                "holdfast.operator.caches.current",
                "1 if all watches of this replica have responded within the last six seconds",
                currentLoops,
                loops -> loops.areAllCachesCurrent() ? 1 : 0);
        registerCountGauge(
                "holdfast.crowded.node.sets",
                "Node sets with a majority of their Redis nodes on one Kubernetes node",
                leaderLoops,
                loops -> loops.nodeSetReconciler.countColocatedMajoritySets());
        registerCountGauge(
                "holdfast.exhausted.node.sets",
                "Node sets whose memory or connections are used up",
                leaderLoops,
                loops -> loops.nodeSetReconciler.countCapacityExhaustedSets());
        registerCountGauge(
                "holdfast.locks.without.worker",
                "Locks with a holder whose workers have all ended or are silent",
                currentLoops,
                loops -> loops.areAllCachesCurrent() ? loops.lockReconciler.countLocksWhoseHolderHasNoLiveWorker() : 0);
        registerCountGauge(
                "holdfast.pods.without.sidecar",
                "Pods that name locks, and run while their sidecar is missing or down",
                currentLoops,
                loops -> loops.areAllCachesCurrent() ? loops.lockReconciler.countPodsWithoutSidecar() : 0);
        registerFaultGauge(
                "holdfast.lock.not.ready",
                "1 for a lock that is not Ready",
                "lock",
                leaderLoops,
                ReconcileLoops::locksNotReady);
        registerFaultGauge(
                "holdfast.lock.pods.pending",
                "1 for a lock that has pods, none of which starts",
                "lock",
                leaderLoops,
                ReconcileLoops::locksWithOnlyPendingPods);
        registerFaultGauge(
                "holdfast.node.set.not.ready",
                "1 for a node set that is not Ready",
                "node_set",
                leaderLoops,
                ReconcileLoops::setsNotReady);
        registerFaultGauge(
                "holdfast.node.set.configuration.refused",
                "1 for a node set that has refused a value of the chart, or whose objects are refused",
                "node_set",
                leaderLoops,
                ReconcileLoops::setsWithRefusedConfiguration);
        registerFaultGauge(
                "holdfast.workload.pods.refused",
                "1 for a workload with locks whose new pods are refused",
                "workload",
                leaderLoops,
                ReconcileLoops::refusedWorkloads);
    }

    private synchronized void registerFaultGauge(
            String name,
            String description,
            String nameLabel,
            Supplier<@Nullable ReconcileLoops> leaderLoops,
            Function<ReconcileLoops, Stream<FaultyResource>> faultyResources) {
        faultGauges.add(new FaultGauge(
                registry,
                name,
                description,
                nameLabel,
                () -> Stream.ofNullable(leaderLoops.get()).flatMap(faultyResources)));
    }

    private void registerCountGauge(
            String name,
            String description,
            Supplier<@Nullable ReconcileLoops> currentLoops,
            ToIntFunction<ReconcileLoops> count) {
        Gauge.builder(name, () -> {
                    ReconcileLoops loops = currentLoops.get();
                    return loops == null ? 0 : count.applyAsInt(loops);
                })
                .description(description)
                .register(registry);
    }

    Metrics newReconcileMetrics() {
        return new ReconcileMetrics(registry);
    }

    /** Returns all metrics in the Prometheus text format. */
    synchronized String scrape() {
        faultGauges.forEach(FaultGauge::refresh);
        return registry.scrape();
    }
}
