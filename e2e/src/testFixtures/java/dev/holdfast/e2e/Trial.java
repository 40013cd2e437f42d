package dev.holdfast.e2e;

import static dev.holdfast.e2e.Site.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.e2e.TrialApp.Revision;
import dev.holdfast.e2e.TrialApp.Trait;
import dev.holdfast.e2e.WorkLog.Step;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One run of one incident in the fault campaign. It has its own lock and pods, because a kubelet delays the restart of
 * a container that crashed in an earlier run. Only one thread at a time may use it.
 */
final class Trial implements AutoCloseable {

    /** Each look at the log starts processes on all machines, which takes cores from what is measured. */
    private static final Duration LOG_POLL_INTERVAL = Duration.ofSeconds(2);

    private final Site site;
    private final Kube kube;
    private final Competitor competitor;
    private final TrialApp app;
    private final Optional<String> victim;
    private final Optional<ServiceHistory> service;
    private Optional<ServiceCaller> caller = Optional.empty();
    private Optional<CallLog> calls = Optional.empty();
    private @Nullable Leader initialHolder;
    private Instant began = Instant.MAX;
    private Instant ended = Instant.MAX;

    /** @param victim the machine of the first holder, if that matters */
    Trial(Site site, Competitor competitor, Set<Trait> traits, Optional<String> victim) {
        this.site = site;
        this.kube = traits.contains(Trait.FULL_QUARANTINE) ? site.secondNamespace() : site.kube();
        this.competitor = competitor;
        this.app = competitor.app("work-" + UUID.randomUUID().toString().substring(0, 8), traits);
        this.victim = victim;
        this.service = app instanceof ScriptApp ? Optional.of(new ServiceHistory(kube, app.name())) : Optional.empty();
    }

    Kube kube() {
        return kube;
    }

    Competitor competitor() {
        return competitor;
    }

    Site site() {
        return site;
    }

    String name() {
        return app.name();
    }

    String victim() {
        return victim.orElseThrow();
    }

    /** Returns when one pod works and the others wait. */
    void start() {
        kube.apply(app.prerequisites());
        if (competitor.hasSidecar()) {
            eventually("the lock " + name())
                    .until(() -> kube.resource("holdfast.dev/v1alpha1", "DistributedLock", name())
                            .at("/status/conditions")
                            .findValuesAsText("reason")
                            .contains("Ready"));
        }
        if (victim.isPresent()) {
            kube.apply(app.deployment(Revision.FIRST, 1, victim));
            awaitLog("the first holder", log -> log.work().goesOnAfter(Instant.EPOCH), Duration.ZERO);
        }
        rollOut(Revision.FIRST);
        findHolder();
    }

    /** Waits until all pods take part, and makes the one that works the holder before the event. */
    void findHolder() {
        awaitCandidates(app.replicas());
        Instant now = Instant.now();
        initialHolder = awaitLog("work", log -> log.work().goesOnAfter(now), Duration.ZERO)
                .work()
                .steps()
                .getLast()
                .leader();
    }

    void rollOut(Revision revision) {
        kube.apply(app.deployment(revision, app.replicas(), victim));
    }

    /** As {@code kubectl delete -f} and {@code kubectl apply -f} do. */
    void recreate() {
        delete();
        kube.apply(app.prerequisites());
        rollOut(Revision.NEXT);
    }

    /** Begins a rollout that gets stuck, and replaces the pods that wait. So the new pod has waited longest. */
    void startStuckRollout(Revision revision) {
        rollOut(revision);
        awaitCandidates(app.replicas() + 1);
        pods(Revision.FIRST).stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(pod -> !pod.equals(initialHolder().pod()))
                .forEach(kube::deleteWithGrace);
        awaitCandidates(app.replicas() + 1);
    }

    /** Waits until there are this many pods, all take part, and the applications that can start have asked. */
    void awaitCandidates(int count) {
        eventually(count + " candidates for " + name())
                .until(
                        this::pods,
                        pods -> pods.size() == count
                                && pods.stream().allMatch(this::isCandidate)
                                && (!competitor.hasSidecar() || pods.stream().anyMatch(this::holds)));
        List<String> good = pods().stream()
                .filter(pod -> revision(pod).canStart())
                .map(pod -> pod.getMetadata().getName())
                .toList();
        awaitLog(
                "signs of " + good,
                log -> good.stream().noneMatch(pod -> log.heartbeatsOf(pod).isEmpty()),
                Duration.ZERO);
    }

    private boolean holds(Pod pod) {
        return Payments.condition(pod, "holdfast.dev/" + name()).equals("True");
    }

    private boolean isCandidate(Pod pod) {
        if (pod.getMetadata().getDeletionTimestamp() != null) {
            return false;
        }
        if (!competitor.hasSidecar()) {
            return Payments.condition(pod, "Ready").equals("True");
        }
        return pod.getStatus().getConditions().stream()
                .filter(condition -> condition.getType().equals("holdfast.dev/" + name()))
                .anyMatch(condition -> Set.of("Held", "Campaigning").contains(condition.getReason()));
    }

    List<Pod> pods() {
        return kube.pods(TrialApp.LABEL, name());
    }

    List<Pod> pods(Revision revision) {
        return pods().stream().filter(pod -> revision(pod) == revision).toList();
    }

    private static Revision revision(Pod pod) {
        return Revision.valueOf(requireNonNull(pod.getMetadata().getLabels().get(TrialApp.RELEASE_LABEL)));
    }

    /** The holder before the event. */
    Leader initialHolder() {
        return requireNonNull(initialHolder);
    }

    Pod initialHolderPod() {
        return kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(initialHolder().pod())
                .require();
    }

    /** Starts the measurement. */
    void startMeasurement() {
        eventually("the Service of " + name() + " before the event")
                .until(() -> isBehindService(initialHolder().pod()));
        victim.ifPresent(
                machine -> assertThat(Site.machineOf(initialHolderPod())).isEqualTo(machine));
        if (app.traits().contains(Trait.SERVES_TRAFFIC)) {
            caller = Optional.of(ServiceCaller.of(kube, name()));
        }
        began = Instant.now();
    }

    private boolean isBehindService(String pod) {
        return service.map(history -> history.listsPod(pod)).orElse(true);
    }

    Instant began() {
        return began;
    }

    /** Waits until work goes on with another token. */
    void awaitNextHolder() {
        awaitLog(
                "the next holder",
                log -> log.work().steps().stream()
                        .anyMatch(
                                step -> step.leader().token() > initialHolder().token()));
    }

    /** Waits until the first holder's application has started again, and work goes on. */
    void awaitRestart() {
        awaitLog(
                "work after a restart",
                log -> log.heartbeatsOf(initialHolder().pod()).stream()
                        .anyMatch(heartbeat ->
                                heartbeat.started().isAfter(began) && log.work().goesOnAfter(heartbeat.at())));
    }

    /** Lets time pass, in which something could go wrong, and waits for work after it. */
    void observeFor(Duration time) {
        Instant until = Instant.now().plus(time);
        awaitLog("work after " + time, log -> log.work().goesOnAfter(until), time.plusMillis(300));
    }

    Timeline awaitLog(String what, Predicate<Timeline> isReached) {
        return awaitLog(what, isReached, LOG_POLL_INTERVAL);
    }

    private Timeline awaitLog(String what, Predicate<Timeline> isReached, Duration initialDelay) {
        return eventually(what + " of " + name())
                .atMost(Duration.ofMinutes(3)) // Two quarantines can follow each other.
                .ignoreExceptionsInstanceOf(IllegalStateException.class) // A shell restarts after its machine.
                .pollDelay(initialDelay)
                .pollInterval(initialDelay.isZero() ? Duration.ofMillis(500) : LOG_POLL_INTERVAL)
                .until(() -> Timeline.parse(app.lines(site), name()), isReached);
    }

    /** Ends the measurement, when work goes on and the Service leads to it. */
    void endMeasurement() {
        calls = caller.map(ServiceCaller::awaitLeader);
        Instant now = Instant.now();
        ended = awaitLog(
                        "the Service after the event",
                        log -> log.work().goesOnAfter(now)
                                && isBehindService(
                                        log.work().steps().getLast().leader().pod()),
                        Duration.ofMillis(500))
                .work()
                .steps()
                .getLast()
                .at();
    }

    /** Reads the logs, when all machines are back. Fails if two pods have ever worked at once, unless client-go elects. */
    Timeline timeline() {
        Timeline all = awaitLog("the log", _ -> true, Duration.ZERO);
        if (competitor.hasSidecar()) {
            assertThat(all.work().leaders().violations())
                    .as("%s of %s", Leaders.VIOLATION_LABEL, name())
                    .isEmpty();
        }
        return all.during(began, ended);
    }

    Map<Figure, Duration> figures(Timeline timeline) {
        if (calls.isPresent()) {
            return Map.of(Figure.GAP, calls.get().longestGap());
        }
        if (app instanceof ElectorApp) {
            return Map.of(Figure.GAP, timeline.work().longestGap(), Figure.TOTAL, timeline.totalDowntime());
        }
        Leader last = timeline.work().steps().getLast().leader();
        Step since = timeline.work().steps().stream()
                .filter(step -> step.leader().equals(last))
                .findFirst()
                .orElseThrow();
        return Map.of(
                Figure.GAP, timeline.work().longestGap(),
                Figure.BEYOND, timeline.longestGapBeyondTheEvent(),
                Figure.TOTAL, timeline.totalDowntime(),
                Figure.UNANSWERED, timeline.longestSidecarOutage(initialHolder().pod(), began, ended),
                Figure.SERVICE, service.orElseThrow().timeWithout(last.pod(), since.at(), ended));
    }

    /** Does not wait until the pods are gone. */
    @Override
    public void close() {
        service.ifPresent(ServiceHistory::close);
        caller.ifPresent(ServiceCaller::close);
        delete();
    }

    private void delete() {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(name())
                .delete();
        kube.client()
                .genericKubernetesResources("holdfast.dev/v1alpha1", "DistributedLock")
                .inNamespace(kube.namespace())
                .withLabel(TrialApp.LABEL, name())
                .delete();
    }
}
