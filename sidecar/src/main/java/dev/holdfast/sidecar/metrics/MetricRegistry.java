package dev.holdfast.sidecar.metrics;

import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.CounterWithCallback;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.Labels;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Registers this process's Prometheus metrics, and renders them for each scrape. Metrics with a callback are computed
 * at scrape time. Thread-safe.
 */
final class MetricRegistry {

    private final PrometheusRegistry registry = new PrometheusRegistry();
    private final PrometheusTextFormatWriter writer = PrometheusTextFormatWriter.create();
    private final Labels constantLabels;

    /**
     * Creates an empty registry.
     *
     * @param cluster the value of the label {@code cluster} on every series; empty to omit that label
     */
    MetricRegistry(Optional<String> cluster) {
        this.constantLabels = cluster.map(name -> Labels.of("cluster", name)).orElse(Labels.EMPTY);
    }

    Gauge gauge(String name, String help, String... labels) {
        return Gauge.builder()
                .name(name)
                .help(help)
                .constLabels(constantLabels)
                .labelNames(labels)
                .register(registry);
    }

    void gauge(String name, String help, Consumer<GaugeWithCallback.Callback> callback, String... labels) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .constLabels(constantLabels)
                .labelNames(labels)
                .callback(callback)
                .register(registry);
    }

    Counter counter(String name, String help, String... labels) {
        return Counter.builder()
                .name(name)
                .help(help)
                .constLabels(constantLabels)
                .labelNames(labels)
                .withoutExemplars()
                .register(registry);
    }

    void counter(String name, String help, Consumer<CounterWithCallback.Callback> callback, String... labels) {
        CounterWithCallback.builder()
                .name(name)
                .help(help)
                .constLabels(constantLabels)
                .labelNames(labels)
                .callback(callback)
                .register(registry);
    }

    /**
     * Registers a classic histogram.
     *
     * @param bounds the upper bounds of the buckets, in seconds. Use few, because each bucket is a time series
     */
    Histogram histogram(String name, String help, double[] bounds, String... labels) {
        return Histogram.builder()
                .name(name)
                .help(help)
                .constLabels(constantLabels)
                .labelNames(labels)
                .classicOnly()
                .classicUpperBounds(bounds)
                .withoutExemplars()
                .register(registry);
    }

    /** The current values of all metrics, in the Prometheus text format. */
    String scrape() {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        try {
            writer.write(text, registry.scrape());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString(StandardCharsets.UTF_8);
    }
}
