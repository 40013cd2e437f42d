package dev.holdfast.operator;

import dev.holdfast.operator.leader.Faults.FaultyResource;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.util.Comparator;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Prometheus gauge with one series of value 1 for each faulty resource. The resource's namespace is in the label
 * {@code resource_namespace}, because scrape jobs set {@code namespace} to that of the operator. Not thread-safe.
 */
final class FaultGauge {

    /** Limits the series of one namespace, so that it cannot use up all series and hide the faults of the others. */
    private static final int MAX_SERIES_PER_NAMESPACE = 20;

    private static final int MAX_SERIES = 500;

    private final MultiGauge gauge;
    private final String nameLabel;
    private final Supplier<Stream<FaultyResource>> faultyResources;

    /**
     * Registers the gauge, without any series until the first {@link #refresh}.
     *
     * @param nameLabel the name of the metric label that holds the resource's name
     */
    FaultGauge(
            MeterRegistry registry,
            String name,
            String description,
            String nameLabel,
            Supplier<Stream<FaultyResource>> faultyResources) {
        this.gauge = MultiGauge.builder(name).description(description).register(registry);
        this.nameLabel = nameLabel;
        this.faultyResources = faultyResources;
    }

    /**
     * Replaces all series with those of the currently faulty resources. Above the limits it keeps the first ones by
     * name, so that the selection is stable and a series lasts long enough for its alert to fire.
     */
    void refresh() {
        var byNamespace = faultyResources
                .get()
                .distinct()
                .sorted(Comparator.comparing(FaultyResource::name))
                .collect(Collectors.groupingBy(FaultyResource::namespace, TreeMap::new, Collectors.toList()));
        gauge.register(byNamespace.values().stream()
                .flatMap(inNamespace -> inNamespace.stream().limit(MAX_SERIES_PER_NAMESPACE))
                .limit(MAX_SERIES)
                .<MultiGauge.Row<?>>map(
                        it -> MultiGauge.Row.of(Tags.of("resource_namespace", it.namespace(), nameLabel, it.name()), 1))
                .toList());
    }
}
