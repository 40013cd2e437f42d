package dev.holdfast.e2e;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.holdfast.e2e.Figure.Limit;
import dev.holdfast.e2e.TrialApp.Trait;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A disruption that the fault campaign injects, such as a rollout or a crash, and the limits that must hold for it.
 *
 * @param id names it in properties and results
 * @param competitors each has a trial of its own, and the event hits them at the same time
 * @param bounds come from {@link GapBounds}, and a run of Holdfast fails if it misses one
 * @param aims are what Holdfast reaches on a fast and quiet computer, and are only reported
 * @param victim chooses the machine of the first holder, if that matters
 * @param prepare is not measured
 * @param inject returns when the event is over
 * @param check asserts more than the bounds, and than that two pods never work at once
 */
record Incident(
        String id,
        String description,
        List<Competitor> competitors,
        List<Limit> bounds,
        List<Limit> aims,
        Set<Trait> traits,
        Function<Site, Optional<String>> victim,
        Consumer<Trial> prepare,
        Consumer<Trial> inject,
        BiConsumer<Trial, Timeline> check) {

    static Incident of(String id, String description, Consumer<Trial> inflict) {
        return new Incident(
                id,
                description,
                List.of(Competitor.SCRIPT),
                List.of(),
                List.of(),
                Set.of(),
                _ -> Optional.empty(),
                _ -> {},
                inflict,
                (_, _) -> {});
    }

    Incident named(String otherId, String words) {
        return new Incident(otherId, words, competitors, bounds, aims, traits, victim, prepare, inject, check);
    }

    Incident withCompetitors(List<Competitor> others) {
        return new Incident(id, description, others, bounds, aims, traits, victim, prepare, inject, check);
    }

    Incident withBounds(Limit... limits) {
        return new Incident(
                id, description, competitors, List.of(limits), aims, traits, victim, prepare, inject, check);
    }

    Incident withAims(Limit... limits) {
        return new Incident(
                id, description, competitors, bounds, List.of(limits), traits, victim, prepare, inject, check);
    }

    Incident withTraits(Trait... more) {
        Set<Trait> all = Stream.concat(traits.stream(), Stream.of(more)).collect(toUnmodifiableSet());
        return new Incident(id, description, competitors, bounds, aims, all, victim, prepare, inject, check);
    }

    Incident withVictim(Function<Site, String> machine) {
        return new Incident(
                id,
                description,
                competitors,
                bounds,
                aims,
                traits,
                machine.andThen(Optional::of),
                prepare,
                inject,
                check);
    }

    Incident withPreparation(Consumer<Trial> preparation) {
        return new Incident(id, description, competitors, bounds, aims, traits, victim, preparation, inject, check);
    }

    Incident withCheck(BiConsumer<Trial, Timeline> more) {
        return new Incident(
                id, description, competitors, bounds, aims, traits, victim, prepare, inject, check.andThen(more));
    }

    @Override
    public String toString() {
        return id;
    }
}
