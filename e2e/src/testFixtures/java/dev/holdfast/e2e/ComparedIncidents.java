package dev.holdfast.e2e;

import static dev.holdfast.e2e.Competitor.CLIENT_GO;
import static dev.holdfast.e2e.Competitor.CLIENT_GO_EQUAL;
import static dev.holdfast.e2e.Competitor.HOLDFAST;
import static dev.holdfast.e2e.Figure.GAP;
import static dev.holdfast.e2e.Workers.LEASE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.e2e.TrialApp.Revision;
import dev.holdfast.e2e.TrialApp.Trait;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The incidents of the fault campaign that are injected into Holdfast and client-go at the same time, to compare the
 * two.
 */
final class ComparedIncidents {

    private static final Duration OUTAGE_DURATION = Duration.ofMinutes(1);
    private static final Duration APART = Duration.ofSeconds(20);

    /** By then, deleted Redis pods vote again for a lease of ten seconds. */
    private static final Duration AFTER_SHORT_QUARANTINE = Duration.ofSeconds(25);

    /** By then, a sidecar no longer counts a silent application as starting. */
    private static final Duration AFTER_START = Duration.ofSeconds(15);

    /** In the first minute of its term, an unready holder may be warming up, and keeps the lock. */
    private static final Duration AFTER_WARM_UP = Duration.ofSeconds(65);

    static final Incident ROLLOUT = of("rollout", "a rollout", Incidents::rollOut)
            .withBounds(GapBounds.RESIGNED)
            .withAims(GAP.atMost(0.5));

    private ComparedIncidents() {}

    /** Those of one list happen at the same time. */
    static List<List<Incident>> all() {
        return Stream.of(ofOneFailure().map(List::of), ofRestarts(), ofOutages().map(List::of), ofBusyCores())
                .flatMap(lists -> lists)
                .toList();
    }

    private static Stream<Incident> ofOneFailure() {
        return Stream.of(
                ROLLOUT,
                of("crash", "the application crashes", ComparedIncidents::crash).withBounds(GapBounds.WORKER_FAILED),
                of("second-crash", "the application crashes again", ComparedIncidents::crash)
                        .withPreparation(trial -> {
                            trial.startMeasurement();
                            crash(trial);
                            trial.findHolder();
                        })
                        .withBounds(GapBounds.WORKER_FAILED),
                of("freeze", "the application freezes", Incidents::freeze).withBounds(GapBounds.WORKER_FAILED),
                of(
                                "hanging",
                                "a release hangs before it campaigns, then the holder's pod is deleted",
                                Incidents::deleteHolder)
                        .withPreparation(trial -> {
                            trial.startStuckRollout(Revision.HANGING);
                            trial.observeFor(AFTER_START);
                        })
                        // As in a rollout, which deletes the holder without such a pod.
                        .withBounds(GapBounds.RESIGNED)
                        .withAims(GAP.atMost(0.5))
                        .withCheck(ComparedIncidents::workMovesOnce),
                of(
                                "unready",
                                "the holder fails its readiness probe (the gap of its Service)",
                                ComparedIncidents::turnUnready)
                        .withCompetitors(List.of(HOLDFAST))
                        .withTraits(Trait.SERVES_TRAFFIC)
                        .withPreparation(trial -> trial.observeFor(AFTER_WARM_UP))
                        .withBounds(GapBounds.UNREADY)
                        .withAims(GAP.atMost(20))
                        .withCheck(ComparedIncidents::workMovesOnce),
                of("drain", "the holder's Kubernetes node is drained", trial -> {
                            trial.site().injectSharedFault(site -> site.drain(trial.victim()));
                            trial.awaitNextHolder();
                        })
                        .withVictim(Site::anyBreakableMachine)
                        .withBounds(GapBounds.RESIGNED),
                of("machine-lost", "the holder's Kubernetes node is lost", Incidents::loseMachine)
                        .withVictim(Site::anyBreakableMachine)
                        .withBounds(GapBounds.EXPIRED),
                ofSite(
                                "no-api-server",
                                "a minute without the API server",
                                OUTAGE_DURATION,
                                site -> site.shell().freezeApiServer(OUTAGE_DURATION))
                        .withBounds(GapBounds.UNDISTURBED)
                        .withAims(GAP.atMost(0.5)),
                ofSite(
                                "silent",
                                "the pods' connections to the API server go silent",
                                APART,
                                Site::blackholeApiServerConnections)
                        .withBounds(GapBounds.UNDISTURBED)
                        .withAims(GAP.atMost(0.5)),
                of("silent-service", "the same, and the holder is deleted (the gap of its Service)", trial -> {
                            trial.site().injectSharedFault(Site::blackholeApiServerConnections);
                            Incidents.deleteHolder(trial);
                        })
                        .withCompetitors(List.of(HOLDFAST))
                        .withTraits(Trait.SERVES_TRAFFIC)
                        .withBounds(GapBounds.SILENT_SERVICE));
    }

    /** These and the following events have no bound, because their gaps depend on how soon machines and pods start. */
    private static Stream<List<Incident>> ofRestarts() {
        Incident rebootAndLoss = of(
                        "reboot-and-loss",
                        "one Kubernetes node reboots, then the holder's is lost",
                        ComparedIncidents::rebootAndLose)
                .withVictim(Site::anyBreakableMachine);
        return Stream.of(
                List.of(ofSite("two-redis-pods", "two Redis pods are deleted, 20 s apart", LEASE, site -> {
                    site.deleteRedisPods(pods -> pods.subList(0, 1));
                    Site.sleep(APART);
                    site.deleteRedisPods(pods -> pods.subList(1, 2));
                })),
                List.of(ofSite(
                        "all-redis-pods",
                        "all Redis pods are deleted",
                        LEASE,
                        site -> site.deleteRedisPods(all -> all))),
                alsoWithWholeQuarantine(
                        ofSite("two-reboots", "two Kubernetes nodes reboot", LEASE, ComparedIncidents::rebootTwo)),
                alsoWithWholeQuarantine(rebootAndLoss));
    }

    private static Stream<Incident> ofOutages() {
        return Stream.of(
                ofSite("three-reboots", "all three Kubernetes nodes reboot", LEASE, ComparedIncidents::rebootAll),
                ofSite("all-pods", "all pods of the cluster are deleted", LEASE, Site::deleteAllPods),
                of("no-dns", "the application's pods are deleted while DNS is frozen", trial -> {
                    trial.site().injectSharedFault(site -> {
                        site.shell().signalDns("STOP");
                        site.onRepair(() -> site.shell().signalDns("CONT"));
                    });
                    Incidents.deleteAll(trial);
                }),
                ofSite(
                        "redis-and-two-reboots",
                        "all Redis pods are deleted, and two Kubernetes nodes reboot 25 s later",
                        LEASE,
                        afterRedisPods(ComparedIncidents::rebootTwo)),
                ofSite(
                        "redis-and-three-reboots",
                        "all Redis pods are deleted, and all three Kubernetes nodes reboot 25 s later",
                        LEASE,
                        afterRedisPods(ComparedIncidents::rebootAll)));
    }

    /** These events have no bound, because the manual promises nothing to a sidecar that lacks CPU. */
    private static Stream<List<Incident>> ofBusyCores() {
        Incident busy = ofSite("busy", "the application uses all CPU", BusyLoops.MAX_BUSY_TIME, BusyLoops::start);
        Incident busyDeleted = of(
                "busy-deleted",
                "the application uses all CPU, and the holder is deleted",
                whileBusy(_ -> {}, Incidents::deleteHolder));
        Stream<Incident> ofNeighbors = Stream.of(
                of(
                        "neighbors-deleted",
                        "other pods use all CPU, and the holder is deleted",
                        whileBusy(BusyLoops::addNeighbors, Incidents::deleteHolder)),
                of(
                        "neighbors-replaced",
                        "other pods use all CPU, and the application's pods are replaced",
                        whileBusy(BusyLoops::addNeighbors, Incidents::deleteAll)));
        return Stream.concat(
                Stream.of(busy, busyDeleted).flatMap(ComparedIncidents::inPairs), ofNeighbors.map(List::of));
    }

    /** Only two applications with 800m fit on a machine with two cores. */
    private static Stream<List<Incident>> inPairs(Incident incident) {
        Incident busy = incident.withTraits(Trait.BUSY);
        Incident small = busy.named(incident.id() + "-10m", "the same, with a CPU request of 10m for the sidecar")
                .withTraits(Trait.SMALL_SIDECAR_CPU_REQUEST);
        return Stream.of(
                List.of(busy.withCompetitors(List.of(HOLDFAST, CLIENT_GO))),
                List.of(busy.withCompetitors(List.of(CLIENT_GO_EQUAL)), small.withCompetitors(List.of(HOLDFAST))));
    }

    private static List<Incident> alsoWithWholeQuarantine(Incident incident) {
        return List.of(
                incident,
                incident.named(incident.id() + "-whole", "the same, in a namespace that keeps the whole quarantine")
                        .withTraits(Trait.FULL_QUARANTINE)
                        .withCompetitors(List.of(HOLDFAST)));
    }

    private static Incident of(String id, String description, Consumer<Trial> inflict) {
        return Incident.of(id, description, inflict).withCompetitors(Competitor.COMPARED);
    }

    /** @param watch a holder that still works so long after the fault has outlasted it */
    private static Incident ofSite(String id, String description, Duration watch, Consumer<Site> fault) {
        return of(id, description, trial -> {
            trial.site().injectSharedFault(fault);
            trial.observeFor(watch);
        });
    }

    private static Consumer<Trial> whileBusy(Consumer<Site> prepare, Consumer<Trial> event) {
        return trial -> {
            trial.site()
                    .injectSharedFault(
                            prepare.andThen(BusyLoops::start).andThen(_ -> Site.sleep(Duration.ofSeconds(7))));
            event.accept(trial);
        };
    }

    private static Consumer<Site> afterRedisPods(Consumer<Site> fault) {
        return site -> {
            site.deleteRedisPods(all -> all);
            Site.sleep(AFTER_SHORT_QUARANTINE);
            fault.accept(site);
        };
    }

    private static void crash(Trial trial) {
        Incidents.signalApplication(trial, "KILL");
    }

    private static void turnUnready(Trial trial) {
        trial.kube().exec(trial.initialHolder().pod(), "app", "touch", "/tmp/unready");
        trial.awaitNextHolder();
    }

    /** If the lock had moved during the preparation, the event would hit a standby, and show no gap. */
    private static void workMovesOnce(Trial trial, Timeline timeline) {
        assertThat(timeline.work().leaders().inOrder())
                .as("the holders")
                .hasSize(2)
                .startsWith(trial.initialHolder());
    }

    private static void rebootTwo(Site site) {
        site.reboot(site.breakableMachines());
    }

    private static void rebootAll(Site site) {
        site.reboot(site.shell().machines());
    }

    private static void rebootAndLose(Trial trial) {
        trial.site().injectSharedFault(site -> {
            Instant later = Instant.now().plus(APART);
            site.reboot(site.breakableMachines().stream()
                    .filter(machine -> !machine.equals(trial.victim()))
                    .toList());
            Site.sleep(Duration.between(Instant.now(), later));
        });
        Incidents.loseMachine(trial);
    }
}
