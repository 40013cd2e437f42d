package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.ConditionBuilder;
import java.time.Clock;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Builds the next status conditions of a resource. A condition keeps its transition time unless its status changes. */
public final class Conditions {

    private final List<Condition> previousConditions;
    private final long generation;
    private final Clock wallClock;
    private final List<Condition> newConditions = new ArrayList<>();

    public Conditions(List<Condition> previousConditions, long generation, Clock wallClock) {
        this.previousConditions = previousConditions;
        this.generation = generation;
        this.wallClock = wallClock;
    }

    public Conditions set(String type, boolean status, String reason, String message) {
        return add(type, status ? "True" : "False", reason, message);
    }

    /** Adds a condition with status {@code Unknown}. */
    public Conditions setUnknown(String type, String reason, String message) {
        return add(type, "Unknown", reason, message);
    }

    private Conditions add(String type, String status, String reason, String message) {
        String since = find(previousConditions, type)
                .filter(condition -> condition.getStatus().equals(status))
                .map(Condition::getLastTransitionTime)
                .orElseGet(() ->
                        wallClock.instant().truncatedTo(ChronoUnit.SECONDS).toString());
        newConditions.add(new ConditionBuilder()
                .withType(type)
                .withStatus(status)
                .withReason(reason)
                .withMessage(message)
                .withObservedGeneration(generation)
                .withLastTransitionTime(since)
                .build());
        return this;
    }

    public List<Condition> list() {
        return List.copyOf(newConditions);
    }

    public static Optional<Condition> find(List<Condition> conditions, String type) {
        return conditions.stream()
                .filter(condition -> condition.getType().equals(type))
                .findAny();
    }
}
