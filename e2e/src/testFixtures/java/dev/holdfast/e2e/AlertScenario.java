package dev.holdfast.e2e;

import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * A real failure, and the alerts that must report it.
 *
 * @param name the end of the name of its namespace
 * @param sideEffects other alerts that may fire about its namespace, because they are true too
 * @param setUp runs before Prometheus starts
 * @param cause runs when its phase begins
 */
record AlertScenario(
        String name,
        Phase phase,
        List<String> alerts,
        List<String> sideEffects,
        Consumer<AlertNamespace> setUp,
        BiConsumer<AlertNamespace, PrometheusPod> cause) {

    /** The failures of a phase happen at the same time. They would hide those of earlier phases. */
    enum Phase {
        INDEPENDENT,
        CLUSTER_WIDE,
        NO_OPERATOR
    }

    static AlertScenario of(String name, String... alerts) {
        return new AlertScenario(name, Phase.INDEPENDENT, List.of(alerts), List.of(), _ -> {}, (_, _) -> {});
    }

    AlertScenario in(Phase phase) {
        return new AlertScenario(name, phase, alerts, sideEffects, setUp, cause);
    }

    AlertScenario withSideEffects(String... sideEffects) {
        return new AlertScenario(name, phase, alerts, List.of(sideEffects), setUp, cause);
    }

    AlertScenario given(Consumer<AlertNamespace> setUp) {
        return new AlertScenario(name, phase, alerts, sideEffects, setUp, cause);
    }

    AlertScenario when(BiConsumer<AlertNamespace, PrometheusPod> cause) {
        return new AlertScenario(name, phase, alerts, sideEffects, setUp, cause);
    }
}
