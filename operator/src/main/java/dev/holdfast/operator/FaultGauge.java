package dev.holdfast.operator;

import dev.holdfast.operator.Faults.Subject;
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
    private final String label;
    private final Supplier<Stream<Subject>> subjects;

    /**
     * Registers the gauge, without any series until the first {@link #refresh}.
     *
     * @param label the name of the metric label that holds the resource's name
     */
    FaultGauge(
            MeterRegistry registry, String name, String description, String label, Supplier<Stream<Subject>> subjects) {
        this.gauge = MultiGauge.builder(name).description(description).register(registry);
        this.label = label;
        this.subjects = subjects;
    }

    /**
     * Replaces all series with those of the currently faulty resources. Above the limits it keeps the first ones by
     * name, so that the selection is stable and a series lasts long enough for its alert to fire.
     */
    void refresh() {
        var byNamespace = subjects.get()
                .distinct()
                .sorted(Comparator.comparing(Subject::name))
                .collect(Collectors.groupingBy(Subject::namespace, TreeMap::new, Collectors.toList()));
        gauge.register(byNamespace.values().stream()
                .flatMap(inNamespace -> inNamespace.stream().limit(MAX_SERIES_PER_NAMESPACE))
                .limit(MAX_SERIES)
                .<MultiGauge.Row<?>>map(
                        it -> MultiGauge.Row.of(Tags.of("resource_namespace", it.namespace(), label, it.name()), 1))
                .toList());
    }
}
