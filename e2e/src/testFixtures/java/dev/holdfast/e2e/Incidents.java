package dev.holdfast.e2e;

import static dev.holdfast.e2e.Figure.BEYOND;
import static dev.holdfast.e2e.Figure.GAP;
import static dev.holdfast.e2e.Figure.SERVICE;
import static dev.holdfast.e2e.Figure.UNANSWERED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.e2e.Timeline.PollResult;
import dev.holdfast.e2e.TrialApp.Revision;
import dev.holdfast.e2e.TrialApp.Trait;
import dev.holdfast.e2e.WorkLog.Step;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** The incidents of the fault campaign that are injected only into Holdfast, without a comparison to client-go. */
final class Incidents {

    static final Incident MISSING_IMAGE = Incident.of(
                    "missing-image",
                    "a release has no image, then the holder's pod is deleted",
                    Incidents::deleteHolder)
            .withPreparation(trial -> trial.startStuckRollout(Revision.WITHOUT_IMAGE))
            .withBounds(GapBounds.EXITED)
            .withAims(GAP.atMost(1));

    static final Incident IGNORES_SIGTERM = Incident.of(
                    "deaf", "the holder's pod is deleted, and its application ignores SIGTERM", Incidents::deleteHolder)
            .withTraits(Trait.IGNORES_SIGTERM)
            .withBounds(GapBounds.KILLED)
            .withCheck(Incidents::nextBeginsAfterTheKill);

    static final Incident SIDECAR_KILLED = Incident.of("sidecar-killed", "the holder's sidecar is killed", trial -> {
                killSidecar(trial);
                trial.observeFor(Workers.LEASE); // Only renewals of the next process keep the lock for so long.
            })
            // The promise is that the holder stays. How soon a container and a JVM start depends on the processor.
            .withAims(GAP.atMost(1), UNANSWERED.atMost(2.5))
            .withCheck(Incidents::assertHolderStays);

    private Incidents() {}

    static Incident ignoresSigtermWithGrace(int seconds) {
        return Incident.of(
                        "grace-" + seconds,
                        "the holder ignores SIGTERM, and has a grace period of " + seconds + " s",
                        Incidents::deleteHolder)
                .withTraits(Trait.IGNORES_SIGTERM, Trait.valueOf("GRACE_" + seconds))
                .withBounds(GapBounds.killedAfter(seconds))
                .withAims(BEYOND.atMost(1))
                .withCheck(Incidents::nextBeginsAfterTheKill);
    }

    /** All events. Those of one list happen at the same time, each to a lock of its own. */
    static List<List<Incident>> all() {
        return Stream.of(
                        ofPods().stream().map(List::of),
                        Stream.of(slowOnesOfPods()),
                        ofHoldfast().stream().map(List::of),
                        Stream.of(ofALostMachine()),
                        ofMachines().stream().map(List::of))
                .flatMap(lists -> lists)
                .toList();
    }

    private static List<Incident> ofPods() {
        return List.of(
                ignoresSigtermWithGrace(1),
                ignoresSigtermWithGrace(2),
                ignoresSigtermWithGrace(5),
                ignoresSigtermWithGrace(30),
                Incident.of(
                                "applied-again",
                                "lock and workload are deleted and applied again, with a grace period of 2 s",
                                trial -> {
                                    trial.recreate();
                                    trial.awaitNextHolder();
                                })
                        .withTraits(Trait.IGNORES_SIGTERM, Trait.GRACE_2)
                        .withBounds(GapBounds.killedAfter(2))
                        .withAims(BEYOND.atMost(1)),
                MISSING_IMAGE,
                Incident.of("crashing", "a release crashes, then the holder's pod is deleted", Incidents::deleteHolder)
                        .withPreparation(trial -> trial.startStuckRollout(Revision.CRASHING))
                        .withBounds(GapBounds.EXITED)
                        .withAims(GAP.atMost(1)),
                IGNORES_SIGTERM,
                Incident.of(
                                "slow-prestop",
                                "the same, with a preStop hook that outlasts the grace period",
                                Incidents::deleteHolder)
                        .withTraits(Trait.IGNORES_SIGTERM, Trait.SLOW_PRE_STOP)
                        .withBounds(GapBounds.KILLED),
                Incident.of("all-deleted", "the application's pods are deleted", Incidents::deleteAll)
                        .withBounds(GapBounds.EXITED_AND_REPLACED)
                        .withAims(GAP.atMost(5)),
                Incident.of("exit", "the application's process exits", trial -> signalApplication(trial, "TERM"))
                        .withBounds(GapBounds.RESTARTED)
                        .withAims(BEYOND.atMost(0.5)),
                Incident.of("memory", "the application is OOM-killed", Incidents::useUpMemory)
                        .withTraits(Trait.RESOURCE_LIMITS)
                        .withBounds(GapBounds.RESTARTED)
                        .withAims(BEYOND.atMost(0.5)),
                SIDECAR_KILLED,
                Incident.of("stranger", "another pod calls the holder's `/ending`", Incidents::callEnding)
                        .withTraits(Trait.SHORT_GRACE)
                        .withBounds(GapBounds.UNDISTURBED)
                        .withAims(GAP.atMost(0.5))
                        .withCheck(Incidents::assertHolderStays));
    }

    /** Timers decide these gaps, and they last seconds. So the start of another event's pod does not distort them. */
    private static List<Incident> slowOnesOfPods() {
        return List.of(
                Incident.of("forced", "the holder's pod is deleted by force, and ignores SIGTERM", trial -> {
                            trial.kube().forceDelete(trial.initialHolder().pod());
                            trial.awaitNextHolder();
                        })
                        .withTraits(Trait.IGNORES_SIGTERM)
                        .withBounds(GapBounds.EXPIRED_AFTER_KILL),
                Incident.of("hang", "the application hangs; `appHealth` checks once a second", Incidents::freeze)
                        .withTraits(Trait.HEALTH_CHECK)
                        .withBounds(GapBounds.UNHEALTHY),
                Incident.of("disk", "the holder's pod fills its share of the disk, and is evicted", Incidents::fillDisk)
                        .withTraits(Trait.RESOURCE_LIMITS)
                        .withBounds(GapBounds.EXPIRED_AFTER_KILL),
                Incident.of("sidecar-killed-twice", "the holder's sidecar is killed twice", Incidents::killSidecarTwice)
                        .withBounds(GapBounds.EXPIRED));
    }

    private static List<Incident> ofHoldfast() {
        return List.of(
                Incident.of(
                                "operator",
                                "the operator is rolled out",
                                trial -> trial.site().restartOperator())
                        .withBounds(GapBounds.UNDISTURBED)
                        .withAims(GAP.atMost(0.5))
                        .withCheck(Incidents::assertHolderStays),
                Incident.of("redis-node", "one Redis node is deleted", trial -> {
                            trial.site().deleteRedisNode();
                            trial.observeFor(Workers.LEASE);
                        })
                        .withBounds(GapBounds.UNDISTURBED)
                        .withAims(GAP.atMost(0.5))
                        .withCheck(Incidents::assertHolderStays));
    }

    /** One machine has the holders of both locks. */
    private static List<Incident> ofALostMachine() {
        return List.of(
                lostMachine(
                                "missing-image-machine-lost",
                                "a release has no image, then the holder's Kubernetes node is lost")
                        .withPreparation(trial -> trial.startStuckRollout(Revision.WITHOUT_IMAGE)),
                lostMachine("crashing-machine-lost", "a release crashes, then the holder's Kubernetes node is lost")
                        .withPreparation(trial -> trial.startStuckRollout(Revision.CRASHING)));
    }

    private static List<Incident> ofMachines() {
        return List.of(
                lostMachine("leader-lost", "the holder's Kubernetes node is lost, with the operator's leader")
                        .withVictim(Site::machineWithOperatorLeader),
                Incident.of("paused", "the holder's Kubernetes node is paused, and goes on", Incidents::pause)
                        .withVictim(Site::machineWithoutOperatorLeader)
                        .withBounds(GapBounds.EXPIRED),
                Incident.of(
                                "deaf-drain",
                                "the holder's Kubernetes node is drained, and its application ignores SIGTERM",
                                trial -> {
                                    trial.site().drain(trial.victim());
                                    trial.awaitNextHolder();
                                })
                        .withTraits(Trait.IGNORES_SIGTERM)
                        .withVictim(Site::machineWithoutOperatorLeader)
                        .withBounds(GapBounds.KILLED)
                        .withCheck(Incidents::nextBeginsAfterTheKill),
                // Evicted operators use all cores while they start, and the bound is for a pod that gets CPU.
                Incident.of(
                                "pool",
                                "two Kubernetes nodes are drained and replaced, one by one; the application requests 100m",
                                Incidents::replacePool)
                        .withTraits(Trait.CPU_REQUEST)
                        .withVictim(site -> site.breakableMachines().getFirst())
                        .withBounds(GapBounds.EXITED_AND_REPLACED));
    }

    private static Incident lostMachine(String id, String description) {
        return Incident.of(id, description, Incidents::loseMachine)
                .withVictim(Site::machineWithoutOperatorLeader)
                .withBounds(GapBounds.EXPIRED, GapBounds.SERVICE_FOLLOWS)
                .withAims(SERVICE.atMost(1));
    }

    static void loseMachine(Trial trial) {
        trial.site().injectFault("lose", trial.victim());
        trial.awaitNextHolder();
    }

    static void freeze(Trial trial) {
        trial.site().shell().signal("STOP", trial.initialHolderPod(), "app");
        trial.awaitNextHolder();
    }

    static void rollOut(Trial trial) {
        trial.rollOut(Revision.NEXT);
        Site.eventually("the end of the old pods")
                .until(() -> trial.pods(Revision.FIRST).isEmpty());
    }

    static void deleteHolder(Trial trial) {
        trial.kube().deleteWithGrace(trial.initialHolder().pod());
        awaitWorkOfAnotherPod(trial, List.of(trial.initialHolder().pod()));
    }

    static void deleteAll(Trial trial) {
        Kube kube = trial.kube();
        List<String> old =
                trial.pods().stream().map(pod -> pod.getMetadata().getName()).toList();
        kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withLabel(TrialApp.LABEL, trial.name())
                .delete();
        awaitWorkOfAnotherPod(trial, old);
    }

    private static void awaitWorkOfAnotherPod(Trial trial, List<String> old) {
        trial.awaitLog(
                "work of another pod",
                log -> !old.contains(log.work().steps().getLast().leader().pod()));
    }

    /** Signals the first process of the holder's application. */
    static void signalApplication(Trial trial, String signal) {
        NodeShell shell = trial.site().shell();
        Pod pod = trial.initialHolderPod();
        long process = Stream.of(shell.processes(pod, "app").split(" ", -1))
                .mapToLong(Long::parseLong)
                .min()
                .orElseThrow();
        shell.run(pod, "kill -" + signal + " " + process);
        trial.awaitRestart();
    }

    /**
     * The kernel's count proves the fault. The pod's status does not, because containerd can miss the reason OOMKilled:
     * https://github.com/containerd/containerd/issues/12260
     */
    private static void useUpMemory(Trial trial) {
        long before = oomKills(trial);
        signalApplication(trial, "USR1");
        assertThat(oomKills(trial)).as("the kernel's count of OOM kills").isGreaterThan(before);
    }

    private static long oomKills(Trial trial) {
        String count = trial.site().shell().run(trial.initialHolderPod(), "sed -n 's/^oom_kill //p' /proc/vmstat");
        return Long.parseLong(count.strip());
    }

    /** All machines share this computer's disk. A kubelet evicts a pod above its limit as it does when a disk is full. */
    private static void fillDisk(Trial trial) {
        trial.kube().exec(trial.initialHolder().pod(), "app", "sh", "-c", "head -c 8M /dev/zero >/tmp/filling");
        trial.awaitNextHolder();
    }

    private static void killSidecar(Trial trial) {
        trial.site().shell().signal("KILL", trial.initialHolderPod(), "holdfast");
    }

    /** The kubelet delays the second restart for longer than the lease lasts. */
    private static void killSidecarTwice(Trial trial) {
        killSidecar(trial);
        Instant killed = Instant.now();
        trial.awaitLog(
                "an answer of the next sidecar",
                log -> log.heartbeatsOf(trial.initialHolder().pod()).stream()
                        .anyMatch(heartbeat ->
                                heartbeat.at().isAfter(killed) && heartbeat.answer() != PollResult.UNANSWERED));
        Site.eventually("the id of the next sidecar")
                .until(() -> trial.initialHolderPod().getStatus().getInitContainerStatuses().stream()
                        .anyMatch(sidecar -> sidecar.getRestartCount() > 0
                                && sidecar.getState().getRunning() != null));
        killSidecar(trial);
        trial.awaitNextHolder();
    }

    private static void callEnding(Trial trial) {
        String other = trial.pods().stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(pod -> !pod.equals(trial.initialHolder().pod()))
                .findFirst()
                .orElseThrow();
        String url = "http://" + trial.initialHolderPod().getStatus().getPodIP() + ":4041/ending";
        trial.kube().exec(other, "app", "curl", "-sSf", url);
        trial.observeFor(Workers.LEASE.plusSeconds(1)); // Beyond the grace period, and beyond all earlier promises.
    }

    private static void pause(Trial trial) {
        trial.site().injectFault("pause", trial.victim());
        trial.awaitNextHolder();
        trial.site().repair();
        trial.awaitLog(
                "a refusal to the old holder",
                log -> log.heartbeatsOf(trial.initialHolder().pod()).getLast().answer() == PollResult.REFUSED);
    }

    private static void replacePool(Trial trial) {
        for (String machine : trial.site().breakableMachines()) {
            trial.site().awaitHealthy();
            trial.site().replaceMachine(machine);
        }
    }

    private static void assertHolderStays(Trial trial, Timeline timeline) {
        assertThat(timeline.work().leaders().inOrder()).as("the holders").containsExactly(trial.initialHolder());
        assertThat(timeline.heartbeatsOf(trial.initialHolder().pod()))
                .as("refusals to the holder")
                .noneMatch(
                        heartbeat -> heartbeat.at().isAfter(trial.began()) && heartbeat.answer() == PollResult.REFUSED);
    }

    private static void nextBeginsAfterTheKill(Trial trial, Timeline timeline) {
        List<Step> steps = timeline.work().steps();
        Step next = steps.stream()
                .filter(step -> !step.leader().equals(trial.initialHolder()))
                .findFirst()
                .orElseThrow();
        assertThat(next.at()).as("the first step of the next holder").isAfter(timeline.endOfProcess(steps.getFirst()));
    }
}
