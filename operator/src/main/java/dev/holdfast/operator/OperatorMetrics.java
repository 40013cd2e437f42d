package dev.holdfast.operator;

import dev.holdfast.operator.lock.LockReconciler;
import dev.holdfast.operator.nodeset.NodeSetReconciler;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.distribution.DistributionStatisticConfig;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** The operator's metrics, for Prometheus. No series belongs to a single resource. Thread-safe. */
final class OperatorMetrics {

    /** The metrics of the operator SDK. */
    private static final String LOOPS = "operator.sdk.";

    /** The loops report these gauges through the SDK. Their descriptions, by their names. */
    private static final Map<String, String> OF_LOOPS = Map.of(
            "holdfast." + NodeSetReconciler.CROWDED_METRIC,
            "Node sets with a majority on one machine",
            "holdfast." + NodeSetReconciler.EXHAUSTED_METRIC,
            "Node sets whose memory or connections are used up",
            "holdfast." + LockReconciler.WITHOUT_WORKER_METRIC,
            "Locks with a holder whose workers have all ended or are silent");

    /** Retries never end, so each number would be a new series. */
    private static final String[] UNBOUNDED_OR_CONSTANT = {
        "reconciliations.retries.number",
        "reconciliations.retries.last",
        "scope",
        "group",
        "version",
        "resource.scope",
        "resource.group",
        "resource.version",
        "resource.kind"
    };

    private static final double[] BUCKETS = Stream.of(5L, 20L, 100L, 500L, 1_000L, 5_000L, 30_000L)
            .mapToDouble(millis -> Duration.ofMillis(millis).toNanos())
            .toArray();

    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);

    OperatorMetrics() {
        registry.config()
                .meterFilter(MeterFilter.ignoreTags(UNBOUNDED_OR_CONSTANT))
                .meterFilter(new OwnName())
                .meterFilter(new FewBuckets());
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

    /** Both texts come from small fixed sets. */
    void countAdmission(String decision, String reason) {
        registry.counter("holdfast.admissions", "decision", decision, "reason", reason)
                .increment();
    }

    void showLeading(BooleanSupplier leading) {
        Gauge.builder("holdfast.operator.leading", leading, it -> it.getAsBoolean() ? 1 : 0)
                .description("1 if this replica reconciles")
                .strongReference(true)
                .register(registry);
    }

    /** Removes the gauges of earlier loops, which would keep their last values. */
    MeterRegistry forNewLoops() {
        List<Meter> gauges = registry.getMeters().stream()
                .filter(meter -> meter instanceof Gauge)
                .filter(meter -> meter.getId().getName().startsWith(LOOPS)
                        || OF_LOOPS.containsKey(meter.getId().getName()))
                .toList();
        gauges.forEach(registry::remove);
        return registry;
    }

    /** In Prometheus's text format. */
    String scrape() {
        return registry.scrape();
    }

    /** A released name must not depend on the SDK. */
    private static final class OwnName implements MeterFilter {
        @Override
        public Meter.Id map(Meter.Id id) {
            String own = id.getName().replace(LOOPS, "holdfast.").replace(".size", "");
            return OF_LOOPS.containsKey(own)
                    ? new Meter.Id(own, Tags.empty(), null, OF_LOOPS.get(own), id.getType())
                    : id;
        }
    }

    /** The SDK would create about 70 buckets for each kind and outcome. */
    private static final class FewBuckets implements MeterFilter {
        @Override
        public DistributionStatisticConfig configure(Meter.Id id, DistributionStatisticConfig config) {
            return id.getName().startsWith(LOOPS)
                    ? DistributionStatisticConfig.builder()
                            .percentilesHistogram(false)
                            .serviceLevelObjectives(BUCKETS)
                            .build()
                            .merge(config)
                    : config;
        }
    }
}
