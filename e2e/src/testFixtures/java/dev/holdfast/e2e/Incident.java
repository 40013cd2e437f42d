package dev.holdfast.e2e;

import dev.holdfast.e2e.Figure.Bound;
import dev.holdfast.e2e.TrialApp.Trait;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A kind of event, and what must hold after it.
 *
 * @param id names it in properties and results
 * @param competitors each has a trial of its own, and the event hits them at the same time
 * @param bounds apply only to Holdfast
 * @param victim chooses the machine of the first holder, if that matters
 * @param prepare is not measured
 * @param inflict returns when the event is over
 * @param check asserts more than the bounds, and than that two pods never work at once
 */
record Incident(
        String id,
        String description,
        List<Competitor> competitors,
        List<Bound> bounds,
        Set<Trait> traits,
        Function<Site, Optional<String>> victim,
        Consumer<Trial> prepare,
        Consumer<Trial> inflict,
        BiConsumer<Trial, Timeline> check) {

    static Incident of(String id, String description, Consumer<Trial> inflict) {
        return new Incident(
                id,
                description,
                List.of(Competitor.SCRIPT),
                List.of(),
                Set.of(),
                _ -> Optional.empty(),
                _ -> {},
                inflict,
                (_, _) -> {});
    }

    Incident named(String otherId, String words) {
        return new Incident(otherId, words, competitors, bounds, traits, victim, prepare, inflict, check);
    }

    Incident among(List<Competitor> others) {
        return new Incident(id, description, others, bounds, traits, victim, prepare, inflict, check);
    }

    Incident within(Bound... limits) {
        return new Incident(id, description, competitors, List.of(limits), traits, victim, prepare, inflict, check);
    }

    Incident with(Trait... ofApp) {
        return new Incident(id, description, competitors, bounds, Set.of(ofApp), victim, prepare, inflict, check);
    }

    Incident on(Function<Site, String> machine) {
        return new Incident(
                id, description, competitors, bounds, traits, machine.andThen(Optional::of), prepare, inflict, check);
    }

    Incident after(Consumer<Trial> preparation) {
        return new Incident(id, description, competitors, bounds, traits, victim, preparation, inflict, check);
    }

    Incident checking(BiConsumer<Trial, Timeline> more) {
        return new Incident(
                id, description, competitors, bounds, traits, victim, prepare, inflict, check.andThen(more));
    }

    @Override
    public String toString() {
        return id;
    }
}
