package dev.holdfast.e2e;

import java.util.List;
import java.util.function.Function;

/**
 * A change of one value of the chart, and its outcome on a running installation.
 *
 * @param name the path of the value, such as {@code operator.replicas}
 * @param yaml the new value
 * @param observation reads the objects or the behavior that the value affects, with one text for each object
 * @param expected what each text contains after the upgrade, and not each text before it; empty if the chart ignores
 *     the value on purpose
 */
record ValueChange(String name, String yaml, Function<RunningChart, List<String>> observation, String expected) {

    /** A value that changes nothing in a running installation, such as one that is meant for another chart. */
    static ValueChange ignored(String name, String yaml) {
        return new ValueChange(name, yaml, _ -> List.of(), "");
    }

    boolean isIgnored() {
        return expected.isEmpty();
    }

    boolean isShownBy(List<String> observed) {
        return !observed.isEmpty() && observed.stream().allMatch(text -> text.contains(expected));
    }

    /** One {@code helm upgrade}. */
    record Batch(String description, Result result, List<ValueChange> changes) {}

    /** What a batch does to the installation as a whole. */
    enum Result {
        /** The installation is healthy, and later batches keep these values. */
        KEPT,
        /** The operator's rollout completes, and the next batch removes these values again. */
        REVERTED,
        /** The operator's rollout cannot complete, and the next batch removes these values again. */
        STUCK
    }
}
