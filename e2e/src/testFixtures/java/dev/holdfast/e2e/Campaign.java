package dev.holdfast.e2e;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.stream.Gatherers;

/**
 * Runs the fault campaign: injects incidents, such as a rollout or a lost Kubernetes node, and measures their effect. A
 * failed trial leaves the environment ready for the next one.
 */
record Campaign(Site site) {

    /** A trial, and how far it has come. */
    private static final class Run {
        private final Incident incident;
        private final Trial trial;
        private final List<Throwable> failures = new ArrayList<>();
        private Map<Figure, Duration> figures = Map.of();

        Run(Incident incident, Trial trial) {
            this.incident = incident;
            this.trial = trial;
        }

        Run attempt(Consumer<Run> step) {
            try {
                step.accept(this);
            } catch (RuntimeException | AssertionError e) {
                // The report has only the message, which some exceptions lack.
                e.printStackTrace();
                failures.add(e);
            }
            return this;
        }

        void measure() {
            // Also after a failure, because that may hide two holders.
            Timeline timeline = trial.timeline();
            if (failures.isEmpty()) {
                figures = trial.figures(timeline);
                incident.check().accept(trial, timeline);
            }
        }
    }

    /** Lets these events happen at the same time. The first one chooses the machine that breaks. */
    List<Outcome> run(List<Incident> incidents) {
        Optional<String> victim = incidents.getFirst().victim().apply(site);
        List<Run> runs = incidents.stream()
                .flatMap(incident -> incident.competitors().stream()
                        .map(competitor -> new Run(incident, new Trial(site, competitor, incident.traits(), victim))))
                .toList();
        Instant began = Instant.now();
        try {
            runStepInParallel(runs, run -> {
                run.trial.start();
                run.incident.prepare().accept(run.trial);
            });
            awaitCleanup(runs);
            // A gap depends on the time since the last renewal.
            Site.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextLong(1000, 4333)));
            runStepInParallel(runs, run -> run.trial.startMeasurement());
            runStepInParallel(runs, run -> {
                run.incident.inject().accept(run.trial);
                run.trial.endMeasurement();
            });
            site.repair();
            CampaignLogs.save(site, incidents.getFirst().id(), began);
            return runs.stream()
                    .map(run -> run.attempt(Run::measure))
                    .map(run ->
                            new Outcome(run.incident, run.trial.competitor(), run.figures, List.copyOf(run.failures)))
                    .toList();
        } finally {
            runs.forEach(run -> run.trial.close());
            endPodsExcept(List.of());
            site.repair();
        }
    }

    /** Does a step of all trials that have not failed, and waits for all of them. */
    private static void runStepInParallel(List<Run> runs, Consumer<Run> step) {
        runs.stream()
                .filter(run -> run.failures.isEmpty())
                .gather(Gatherers.mapConcurrent(runs.size(), run -> run.attempt(step)))
                .forEach(_ -> {});
    }

    /** Waits until nothing is left of earlier trials. */
    private void awaitCleanup(List<Run> runs) {
        List<String> names = runs.stream().map(run -> run.trial.name()).toList();
        Site.eventually("the end of earlier trials' pods").until(() -> endPodsExcept(names));
        site.awaitHealthy();
    }

    /** Shortens the grace period of all other trials' pods. Returns whether they were gone already. */
    private boolean endPodsExcept(List<String> trials) {
        Kube kube = site.kube();
        var others = kube.client().pods().inAnyNamespace().withLabel(TrialApp.LABEL).list().getItems().stream()
                .filter(pod -> !trials.contains(pod.getMetadata().getLabels().get(TrialApp.LABEL)))
                .toList();
        others.stream()
                .filter(pod -> !Long.valueOf(1).equals(pod.getMetadata().getDeletionGracePeriodSeconds()))
                .forEach(pod -> kube.client().resource(pod).withGracePeriod(1).delete());
        return others.isEmpty();
    }
}
