package dev.holdfast.e2e;

import static dev.holdfast.e2e.Figure.BEYOND;
import static dev.holdfast.e2e.Figure.GAP;
import static dev.holdfast.e2e.Figure.SERVICE;
import static dev.holdfast.e2e.Figure.UNANSWERED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.e2e.Timeline.Answer;
import dev.holdfast.e2e.Timeline.Sign;
import dev.holdfast.e2e.TrialApp.Revision;
import dev.holdfast.e2e.TrialApp.Trait;
import dev.holdfast.e2e.WorkLog.Step;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** The incidents of the fault campaign that are injected only into Holdfast, without a comparison to client-go. */
final class Incidents {

    static final Incident MISSING_IMAGE = Incident.of(
                    "missing-image",
                    "a release has no image, then the holder's pod is deleted",
                    Incidents::deleteHolder)
            .after(trial -> trial.releaseBadly(Revision.WITHOUT_IMAGE))
            .within(GapBounds.EXITED)
            .aiming(GAP.atMost(1));

    static final Incident DEAF = Incident.of(
                    "deaf", "the holder's pod is deleted, and its application ignores SIGTERM", Incidents::deleteHolder)
            .with(Trait.DEAF)
            .within(GapBounds.KILLED)
            .checking(Incidents::nextBeginsAfterTheKill);

    static final Incident SIDECAR_KILLED = Incident.of("sidecar-killed", "the holder's sidecar is killed", trial -> {
                killSidecar(trial);
                trial.watch(Workers.LEASE); // Only renewals of the next process keep the lock for so long.
            })
            // The promise is that the holder stays. How soon a container and a JVM start depends on the processor.
            .aiming(GAP.atMost(1), UNANSWERED.atMost(2.5))
            .checking(Incidents::holderStays);

    private Incidents() {}

    static Incident deafWithGrace(int seconds) {
        return Incident.of(
                        "grace-" + seconds,
                        "the holder ignores SIGTERM, and has a grace period of " + seconds + " s",
                        Incidents::deleteHolder)
                .with(Trait.DEAF, Trait.valueOf("GRACE_" + seconds))
                .within(GapBounds.killedAfter(seconds))
                .aiming(BEYOND.atMost(1))
                .checking(Incidents::nextBeginsAfterTheKill);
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
                deafWithGrace(1),
                deafWithGrace(2),
                deafWithGrace(5),
                deafWithGrace(30),
                Incident.of(
                                "applied-again",
                                "lock and workload are deleted and applied again, with a grace period of 2 s",
                                trial -> {
                                    trial.applyAgain();
                                    trial.awaitNextHolder();
                                })
                        .with(Trait.DEAF, Trait.GRACE_2)
                        .within(GapBounds.killedAfter(2))
                        .aiming(BEYOND.atMost(1)),
                MISSING_IMAGE,
                Incident.of("crashing", "a release crashes, then the holder's pod is deleted", Incidents::deleteHolder)
                        .after(trial -> trial.releaseBadly(Revision.CRASHING))
                        .within(GapBounds.EXITED)
                        .aiming(GAP.atMost(1)),
                DEAF,
                Incident.of(
                                "slow-prestop",
                                "the same, with a preStop hook that outlasts the grace period",
                                Incidents::deleteHolder)
                        .with(Trait.DEAF, Trait.SLOW_PRE_STOP)
                        .within(GapBounds.KILLED),
                Incident.of("all-deleted", "the application's pods are deleted", Incidents::deleteAll)
                        .within(GapBounds.EXITED_AND_REPLACED)
                        .aiming(GAP.atMost(5)),
                Incident.of("exit", "the application's process exits", trial -> endApplication(trial, "TERM"))
                        .within(GapBounds.RESTARTED)
                        .aiming(BEYOND.atMost(0.5)),
                Incident.of("memory", "the application is OOM-killed", Incidents::useUpMemory)
                        .with(Trait.LIMITS)
                        .within(GapBounds.RESTARTED)
                        .aiming(BEYOND.atMost(0.5)),
                SIDECAR_KILLED,
                Incident.of("stranger", "another pod calls the holder's `/ending`", Incidents::callEnding)
                        .with(Trait.SHORT_GRACE)
                        .within(GapBounds.UNDISTURBED)
                        .aiming(GAP.atMost(0.5))
                        .checking(Incidents::holderStays));
    }

    /** Timers decide these gaps, and they last seconds. So the start of another event's pod does not distort them. */
    private static List<Incident> slowOnesOfPods() {
        return List.of(
                Incident.of("forced", "the holder's pod is deleted by force, and ignores SIGTERM", trial -> {
                            trial.kube().deleteAtOnce(trial.first().pod());
                            trial.awaitNextHolder();
                        })
                        .with(Trait.DEAF)
                        .within(GapBounds.EXPIRED_AFTER_KILL),
                Incident.of("hang", "the application hangs; `appHealth` checks once a second", Incidents::freeze)
                        .with(Trait.HEALTH_CHECK)
                        .within(GapBounds.UNHEALTHY),
                Incident.of("disk", "the holder's pod fills its share of the disk, and is evicted", Incidents::fillDisk)
                        .with(Trait.LIMITS)
                        .within(GapBounds.EXPIRED_AFTER_KILL),
                Incident.of("sidecar-killed-twice", "the holder's sidecar is killed twice", Incidents::killSidecarTwice)
                        .within(GapBounds.EXPIRED),
                Incident.of(
                                "when-held",
                                "with `WhenHeld`, a release has no image, and its pod gets the lock",
                                Incidents::releaseWithoutImageAndProvideIt)
                        .with(Trait.WHEN_HELD)
                        // The manual promises no time. A minute of failed probes and two starts of a JVM are part of
                        // it.
                        .aiming(GAP.atMost(100))
                        .checking(Incidents::badPodNeverStarts));
    }

    private static List<Incident> ofHoldfast() {
        return List.of(
                Incident.of(
                                "operator",
                                "the operator is rolled out",
                                trial -> trial.site().restartOperator())
                        .within(GapBounds.UNDISTURBED)
                        .aiming(GAP.atMost(0.5))
                        .checking(Incidents::holderStays),
                Incident.of("redis-node", "one Redis node is deleted", trial -> {
                            trial.site().deleteRedisNode();
                            trial.watch(Workers.LEASE);
                        })
                        .within(GapBounds.UNDISTURBED)
                        .aiming(GAP.atMost(0.5))
                        .checking(Incidents::holderStays));
    }

    /** One machine has the holders of both locks. */
    private static List<Incident> ofALostMachine() {
        return List.of(
                lostMachine(
                                "missing-image-machine-lost",
                                "a release has no image, then the holder's Kubernetes node is lost")
                        .after(trial -> trial.releaseBadly(Revision.WITHOUT_IMAGE)),
                lostMachine("crashing-machine-lost", "a release crashes, then the holder's Kubernetes node is lost")
                        .after(trial -> trial.releaseBadly(Revision.CRASHING)));
    }

    private static List<Incident> ofMachines() {
        return List.of(
                lostMachine("leader-lost", "the holder's Kubernetes node is lost, with the operator's leader")
                        .on(Site::machineWithOperatorLeader),
                Incident.of("paused", "the holder's Kubernetes node is paused, and goes on", Incidents::pause)
                        .on(Site::machineWithoutOperatorLeader)
                        .within(GapBounds.EXPIRED),
                Incident.of(
                                "deaf-drain",
                                "the holder's Kubernetes node is drained, and its application ignores SIGTERM",
                                trial -> {
                                    trial.site().drain(trial.victim());
                                    trial.awaitNextHolder();
                                })
                        .with(Trait.DEAF)
                        .on(Site::machineWithoutOperatorLeader)
                        .within(GapBounds.KILLED)
                        .checking(Incidents::nextBeginsAfterTheKill),
                Incident.of("pool", "two Kubernetes nodes are drained and replaced, one by one", Incidents::replacePool)
                        .on(site -> site.breakable().getFirst())
                        .within(GapBounds.EXITED_AND_REPLACED));
    }

    private static Incident lostMachine(String id, String description) {
        return Incident.of(id, description, Incidents::loseMachine)
                .on(Site::machineWithoutOperatorLeader)
                .within(GapBounds.EXPIRED, GapBounds.SERVICE_FOLLOWS)
                .aiming(SERVICE.atMost(1));
    }

    static void loseMachine(Trial trial) {
        trial.site().inflict("lose", trial.victim());
        trial.awaitNextHolder();
    }

    static void freeze(Trial trial) {
        trial.site().shell().signal("STOP", trial.firstPod(), "app");
        trial.awaitNextHolder();
    }

    static void rollOut(Trial trial) {
        trial.release(Revision.NEXT);
        Site.soon("the end of the old pods")
                .until(() -> trial.pods(Revision.FIRST).isEmpty());
    }

    static void deleteHolder(Trial trial) {
        trial.kube().deleteWithGrace(trial.first().pod());
        awaitWorkOfAnotherPod(trial, List.of(trial.first().pod()));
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
                log -> !old.contains(log.work().steps().getLast().by().pod()));
    }

    /** Signals the first process of the holder's application. */
    static void endApplication(Trial trial, String signal) {
        NodeShell shell = trial.site().shell();
        Pod pod = trial.firstPod();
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
        endApplication(trial, "USR1");
        assertThat(oomKills(trial)).as("the kernel's count of OOM kills").isGreaterThan(before);
    }

    private static long oomKills(Trial trial) {
        String count = trial.site().shell().run(trial.firstPod(), "sed -n 's/^oom_kill //p' /proc/vmstat");
        return Long.parseLong(count.strip());
    }

    /** All machines share this computer's disk. A kubelet evicts a pod above its limit as it does when a disk is full. */
    private static void fillDisk(Trial trial) {
        trial.kube().exec(trial.first().pod(), "app", "sh", "-c", "head -c 8M /dev/zero >/tmp/filling");
        trial.awaitNextHolder();
    }

    private static void killSidecar(Trial trial) {
        trial.site().shell().signal("KILL", trial.firstPod(), "holdfast");
    }

    /** The kubelet delays the second restart for longer than the lease lasts. */
    private static void killSidecarTwice(Trial trial) {
        killSidecar(trial);
        Instant killed = Instant.now();
        trial.awaitLog(
                "an answer of the next sidecar",
                log -> log.signsOf(trial.first().pod()).stream()
                        .anyMatch(sign -> sign.at().isAfter(killed) && sign.answer() != Answer.UNANSWERED));
        Site.soon("the id of the next sidecar")
                .until(() -> trial.firstPod().getStatus().getInitContainerStatuses().stream()
                        .anyMatch(sidecar -> sidecar.getRestartCount() > 0
                                && sidecar.getState().getRunning() != null));
        killSidecar(trial);
        trial.awaitNextHolder();
    }

    private static void callEnding(Trial trial) {
        String other = trial.pods().stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(pod -> !pod.equals(trial.first().pod()))
                .findFirst()
                .orElseThrow();
        String url = "http://" + trial.firstPod().getStatus().getPodIP() + ":4041/ending";
        trial.kube().exec(other, "app", "curl", "-sSf", url);
        trial.watch(Workers.LEASE.plusSeconds(1)); // Beyond the grace period, and beyond all earlier promises.
    }

    /** The operator hands the lock over to the new pod, because that cannot start without it. */
    private static void releaseWithoutImageAndProvideIt(Trial trial) {
        trial.release(Revision.WITHOUT_IMAGE);
        trial.awaitNextHolder();
        Kube kube = trial.kube();
        kube.client()
                .resource(trial.pods(Revision.WITHOUT_IMAGE).getFirst())
                .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), """
                        {"spec":{"containers":[{"name":"app","image":"%s"}]}}""".formatted(Images.app()));
        trial.watch(Duration.ofSeconds(5));
    }

    private static void pause(Trial trial) {
        trial.site().inflict("pause", trial.victim());
        trial.awaitNextHolder();
        trial.site().repair();
        trial.awaitLog(
                "a refusal to the old holder",
                log -> log.signsOf(trial.first().pod()).getLast().answer() == Answer.REFUSED);
    }

    private static void replacePool(Trial trial) {
        for (String machine : trial.site().breakable()) {
            trial.site().awaitWell();
            trial.site().replace(machine);
        }
    }

    private static void holderStays(Trial trial, Timeline timeline) {
        assertThat(timeline.work().leaders().inOrder()).as("the holders").containsExactly(trial.first());
        assertThat(timeline.signsOf(trial.first().pod()))
                .as("refusals to the holder")
                .noneMatch(sign -> sign.at().isAfter(trial.began()) && sign.answer() == Answer.REFUSED);
    }

    private static void nextBeginsAfterTheKill(Trial trial, Timeline timeline) {
        List<Step> steps = timeline.work().steps();
        Step next = steps.stream()
                .filter(step -> !step.by().equals(trial.first()))
                .findFirst()
                .orElseThrow();
        assertThat(next.at()).as("the first step of the next holder").isAfter(timeline.endOfProcess(steps.getFirst()));
    }

    private static void badPodNeverStarts(Trial trial, Timeline timeline) {
        String bad = trial.pods(Revision.WITHOUT_IMAGE).getFirst().getMetadata().getName();
        assertThat(timeline.signs())
                .as("applications that ran, although the image came after the lock had left")
                .extracting(Sign::pod)
                .doesNotContain(bad);
    }
}
