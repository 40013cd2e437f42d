package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.sidecar.FakeTime;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Which conditions are sent, and when. Uses a fake API server and a fake clock. */
class PodConditionsTest {

    private static final PodCondition NO_HOLDER =
            PodCondition.of("payments", CandidateReport.campaigning(Optional.empty()), Set.of());
    private static final PodCondition FOLLOWS =
            PodCondition.of("payments", CandidateReport.campaigning(Optional.of("b")), Set.of());
    private static final PodCondition STOPPING = PodCondition.stopping("payments");
    private static final PodView VIEW = PodView.of(new JsonObject(), Optional.empty());
    private static final PatchResult PATCHED = patched(new ApplicationState(false, false, false));
    private static final PatchResult DOWN = patched(new ApplicationState(false, true, false));
    private static final PatchResult UNREACHABLE =
            new PatchResult.Failed(PatchResult.NO_HTTP_STATUS, "Connection refused", false);
    private static final PatchResult DENIED = new PatchResult.Failed(
            403,
            "pods \"shop-0\" is forbidden: ValidatingAdmissionPolicy 'holdfast-own-condition' with binding"
                    + " 'holdfast-own-condition' denied request: a workload may not change its pod's metadata",
            false);
    private static final PatchResult NO_ANSWER =
            new PatchResult.Failed(PatchResult.NO_HTTP_STATUS, "no answer within 5 s", true);

    private final FakeTime time = new FakeTime();
    private final FakePodStatus pod = new FakePodStatus();
    private final PodConditions conditions = new PodConditions(pod::patch, time, time.clock());
    private PodCondition condition = NO_HOLDER;

    private static PatchResult patched(ApplicationState applicationState) {
        return new PatchResult.Patched(applicationState, VIEW);
    }

    private static PodCondition holds(long token) {
        return PodCondition.held("payments", new HoldReport(token, 0), Set.of());
    }

    private void start() {
        conditions.maintainCondition("payments", () -> condition);
        conditions.start();
    }

    private void become(PodCondition next) {
        condition = next;
        conditions.onLockChanged("payments");
    }

    @Test
    void startReplacesAnEarlierCondition() {
        start();
        assertThat(pod.onlyPatch().json().getJsonObject(0))
                .isEqualTo(new JsonObject()
                        .put("type", "holdfast.dev/payments")
                        .put("status", "False")
                        .put("reason", "Campaigning")
                        .put("message", "format 8, no pod holds it")
                        .put("lastTransitionTime", "2026-11-23T12:00:00Z"));
    }

    @Test
    void delayedFirstPatchCarriesTheStateAtItsTime() {
        conditions.delayFirstPatch(Duration.ofMillis(100));
        start();
        become(holds(7));
        time.advance(Duration.ofMillis(499));
        assertThat(pod.patches).isEmpty();
        time.advance(Duration.ofMillis(2));
        assertThat(pod.patches).hasSize(1);
        assertThat(pod.last()).isEqualTo(holds(7));
    }

    @Test
    void firstPatchComesInLimitedTimeAlsoIfNoLeaseEverDoes() {
        conditions.delayFirstPatch(Duration.ofHours(1));
        start();
        time.advance(PodConditions.MAX_FIRST_PATCH_DELAY.plusMillis(1));
        assertThat(pod.patches).hasSize(1);
        assertThat(pod.last()).isEqualTo(NO_HOLDER);
    }

    @Test
    void readEndsTheDelayOfTheFirstPatchForGood() {
        conditions.delayFirstPatch(Duration.ofHours(1));
        start();
        CompletableFuture<PodView> view = conditions.read();
        pod.answer(PATCHED);
        assertThat(view).isCompletedWithValue(VIEW);
        become(holds(7));
        assertThat(pod.last()).isEqualTo(holds(7));
    }

    @Test
    void firstCallThatRedisCanServeEndsTheDelayOfTheFirstPatch() {
        conditions.delayFirstPatch(Duration.ofHours(1));
        start();
        become(holds(7));
        conditions.onApplicationRequest(() -> false);
        assertThat(pod.patches).isEmpty();
        conditions.onApplicationRequest(() -> true);
        assertThat(pod.last()).isEqualTo(holds(7));
    }

    @Test
    void readBeforeTheStartIsNotDelayed() {
        CompletableFuture<PodView> view = conditions.read();
        conditions.delayFirstPatch(Duration.ofHours(1));
        start();
        pod.answer(PATCHED);
        assertThat(view).isCompletedWithValue(VIEW);
    }

    @Test
    void shutdownEndsTheDelayOfTheFirstPatch() {
        conditions.delayFirstPatch(Duration.ofHours(1));
        start();
        CompletableFuture<Boolean> stopped = conditions.stop();
        assertThat(pod.last()).isEqualTo(STOPPING);
        pod.answer(PATCHED);
        assertThat(stopped).isCompleted();
    }

    @Test
    void mutexLockCostsOnePatchForEachChangeAndIsNeverTrue() {
        conditions.reportMutex("payments", CandidateReport.onDemand());
        conditions.confirmSettings("payments", Optional.of("0000000a"));
        conditions.start();
        assertThat(pod.last().reason()).isEqualTo("OnDemand");
        assertThat(pod.last().message()).isEqualTo("settings 0000000a, format 8, acquires keys on demand");
        pod.answer(PATCHED);

        conditions.reportMutex("payments", CandidateReport.keyStuck(Optional.of("b")));
        conditions.confirmSettings("payments", Optional.of("0000000b"));
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));
        assertThat(pod.last())
                .returns(false, PodCondition::held)
                .returns("KeyStuck", PodCondition::reason)
                .returns(
                        "settings 0000000b, format 8, its calls have waited over a minute for a key that pod b holds",
                        PodCondition::message);
        pod.answer(PATCHED);

        conditions.reportMutex("payments", CandidateReport.keyStuck(Optional.of("b")));
        time.advance(Duration.ofMinutes(10));
        assertThat(pod.patches).hasSize(2);
    }

    @Test
    void standbySendsAnUnchangedConditionWhenItReportsAgain() {
        start();
        JsonObject first = pod.onlyPatch().json().getJsonObject(0);
        pod.answer(PATCHED);

        var _ = conditions.resendAll();

        assertThat(pod.patches.getLast().json()).containsExactly(first);
        assertThat(pod.patches).hasSize(2);
    }

    @Test
    void holderWithoutAWorkerIsMarkedAndStaysTheHolder() {
        VirtualNodes nodes = new VirtualNodes(1);
        InternalElection election = electionOn(nodes);
        Set<Flag> flags = EnumSet.noneOf(Flag.class);
        conditions.maintainCondition(election, () -> flags);
        election.start();
        election.supervise();
        nodes.advance(Duration.ofSeconds(1));
        conditions.start();
        PodCondition plain = pod.last();
        pod.answer(PATCHED);

        flags.add(Flag.WITHOUT_WORKER);
        conditions.onLockChanged("payments");
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));

        assertThat(pod.last().held()).isTrue();
        assertThat(pod.last().reason()).isEqualTo(plain.reason());
        ConditionMessage message = ConditionMessage.parse(pod.last().message());
        assertThat(message.flags()).containsOnly(Flag.SUPERVISED, Flag.WITHOUT_WORKER);
        assertThat(message.hold()).contains(new HoldReport(plain.fencingToken(), 0));

        pod.answer(PATCHED);
        flags.clear();
        conditions.onLockChanged("payments");
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));

        assertThat(pod.last()).isEqualTo(plain);
    }

    @Test
    void podThatStandsDownDoesNotSayThatItAsks() {
        VirtualNodes nodes = new VirtualNodes(1);
        InternalElection election = electionOn(nodes);
        conditions.maintainCondition(election, () -> Set.of(Flag.ASKING));
        election.start();
        nodes.advance(Duration.ofSeconds(1));

        var _ = election.handOver(Optional.of(Duration.ofMinutes(1)));
        nodes.advance(Duration.ofSeconds(1));
        conditions.start();
        assertThat(pod.last().message()).isEqualTo("format 8, no pod holds it");

        pod.answer(PATCHED);
        nodes.advance(Duration.ofMinutes(2));
        assertThat(pod.last().message()).startsWith("asking, format 8, holds");
    }

    /** The clock of the conditions stands still, so the patch has waited for no timer. */
    @Test
    void lossOfTheLeaseIsPatchedAtOnce() {
        VirtualNodes nodes = new VirtualNodes(1);
        InternalElection election = electionOn(nodes);
        conditions.maintainCondition(election, Set::of);
        election.start();
        nodes.advance(Duration.ofSeconds(1));
        conditions.start();
        assertThat(pod.last().held()).isTrue();
        pod.answer(PATCHED);

        nodes.restart(0, Duration.ofMinutes(1));
        nodes.restart(1, Duration.ofMinutes(1));
        for (int i = 0; i < 10_000 && election.term().isPresent(); i++) {
            nodes.advance(Duration.ofMillis(1));
        }

        assertThat(pod.last().held()).isFalse();
    }

    private static InternalElection electionOn(VirtualNodes nodes) {
        VirtualProcess process = new VirtualProcess(nodes);
        Lock lock = Lock.named("payments", Duration.ofSeconds(10));
        InternalRedlock redlock = nodes.client("pod-a", lock.leaseDuration(), process);
        return new VirtualElection(redlock, lock, process, ElectionFault.NONE).election;
    }

    @Test
    void markOfStarvationLeavesEachMessageReadable() {
        Set<Flag> flags = Set.of(Flag.SHORT_OF_CPU);
        String marked =
                PodCondition.held("payments", new HoldReport(7, 0), flags).message();
        assertThat(marked).isEqualTo("short of CPU, format 8, holds payments with fencing token 7");
        assertThat(ConditionMessage.parse(marked).hold()).contains(new HoldReport(7, 0));

        for (CandidateReport report : List.of(
                CandidateReport.starting(),
                CandidateReport.stopping(),
                CandidateReport.noQuorum(1, 3, 2),
                CandidateReport.unhealthy().handingOver())) {
            PodCondition starved = PodCondition.of("payments", report, flags);
            assertThat(ConditionMessage.parse(starved.message()).cause(starved.reason()))
                    .contains(report.cause());
        }
    }

    @Test
    void markOfStarvationGivesWayToTheToken() {
        VirtualNodes nodes = new VirtualNodes(1);
        VirtualProcess process = new VirtualProcess(nodes);
        Lock lock = Lock.named("x".repeat(63), Duration.ofSeconds(10)).withHolders(Lock.MOST_HOLDERS);
        InternalRedlock redlock = nodes.client("pod-a", lock.leaseDuration(), process);
        InternalElection election = new VirtualElection(redlock, lock, process, ElectionFault.NONE).election;
        election.start();
        nodes.advance(Duration.ofSeconds(1));

        assertThat(PodCondition.of(election, Set.of(Flag.SUPERVISED, Flag.SHORT_OF_CPU))
                        .message())
                .contains("short of CPU");
        assertThat(PodCondition.of(election, Set.of(Flag.values())).message())
                .contains("without a worker", "fencing token")
                .doesNotContain("short of CPU")
                .hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
    }

    @Test
    void starvedSidecarKeepsItsConnectionAndReportsOnlyTheLastOfManyChanges() {
        condition = holds(1);
        start();
        conditions.setCpuStarved(true);

        become(FOLLOWS);
        assertThat(pod.last()).isEqualTo(holds(1));
        pod.answer(PATCHED);
        for (int token = 2; token <= 10; token++) {
            become(FOLLOWS);
            become(holds(token));
        }
        assertThat(pod.patches).hasSize(1);
        time.advance(PodConditions.MIN_PATCH_INTERVAL_WHILE_CPU_STARVED);

        assertThat(pod.last()).isEqualTo(holds(10));
    }

    @Test
    void starvedSidecarReadsItsPodAtOnce() {
        start();
        conditions.setCpuStarved(true);
        pod.answer(PATCHED);

        CompletableFuture<PodView> view = conditions.read();
        pod.answer(PATCHED);

        assertThat(view).isDone();
    }

    @Test
    void changeOfAllLocksReadsEachTwiceAndSendsOneRequest() {
        List<String> locks = IntStream.range(0, 50).mapToObj(i -> "lock-" + i).toList();
        AtomicInteger token = new AtomicInteger(1);
        AtomicInteger reads = new AtomicInteger();
        for (String lock : locks) {
            conditions.maintainCondition(lock, () -> {
                reads.incrementAndGet();
                return PodCondition.held(lock, new HoldReport(token.get(), 0), Set.of());
            });
        }
        conditions.start();
        pod.answer(PATCHED);
        reads.set(0);

        token.set(2);
        locks.forEach(conditions::onLockChanged);

        assertThat(reads).hasValue(2 * locks.size());
        assertThat(pod.onlyPatch().json()).hasSameSizeAs(locks);
    }

    @Test
    void onlyChangesAreSent() {
        start();
        pod.answer(PATCHED);
        conditions.sendOrSchedulePatch();
        assertThat(pod.patches).hasSize(1);
        become(holds(7));
        assertThat(pod.last()).isEqualTo(holds(7));
        pod.answer(PATCHED);
        become(holds(9));
        assertThat(pod.last()).isEqualTo(holds(9));
    }

    @Test
    void transitionTimeChangesOnlyWithTheStatus() {
        start();
        pod.answer(PATCHED);
        time.advance(Duration.ofSeconds(10));
        become(FOLLOWS);
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));
        String other = pod.onlyPatch().transitionTime();
        pod.answer(PATCHED);
        time.advance(Duration.ofSeconds(8));
        become(holds(7));
        assertThat(other).isEqualTo("2026-11-23T12:00:00Z");
        assertThat(pod.onlyPatch().transitionTime()).isEqualTo("2026-11-23T12:00:20Z");
    }

    @Test
    void nextRequestContainsOnlyTheLatestState() {
        start();
        become(holds(7));
        become(holds(8));
        assertThat(pod.patches).hasSize(1);
        pod.answer(PATCHED);
        assertThat(pod.last()).isEqualTo(holds(8));
        pod.answer(PATCHED);
        assertThat(pod.patches).hasSize(2);
    }

    @Test
    void changeOfTheMessageWaitsButAChangeOfTheHolderDoesNot() {
        start();
        pod.answer(PATCHED);
        become(FOLLOWS);
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.minusMillis(1));
        assertThat(pod.patches).hasSize(1);
        become(holds(7));
        assertThat(pod.patches).hasSize(2);
        assertThat(pod.last()).isEqualTo(holds(7));
        pod.answer(PATCHED);
        become(FOLLOWS);
        assertThat(pod.patches).hasSize(3);
        pod.answer(PATCHED);
        become(NO_HOLDER);
        become(FOLLOWS);
        time.advance(Duration.ofMinutes(1));
        assertThat(pod.patches).hasSize(3);
    }

    @Test
    void messageThatChangesDuringARequestWaitsAsWell() {
        start();
        become(FOLLOWS);
        pod.answer(PATCHED);
        assertThat(pod.patches).hasSize(1);
        time.advance(PodConditions.PATCH_DELAY_IF_ONLY_MESSAGE_CHANGED.multipliedBy(2));
        assertThat(pod.patches).hasSize(2);
        assertThat(pod.last()).isEqualTo(FOLLOWS);
    }

    @Test
    void oneRequestContainsAllChangedLocks() {
        conditions.maintainCondition(
                "reports", () -> PodCondition.of("reports", CandidateReport.campaigning(Optional.empty()), Set.of()));
        start();
        assertThat(pod.onlyPatch().conditions()).extracting(PodCondition::lock).containsExactly("payments", "reports");
        pod.answer(PATCHED);
        become(holds(7));
        assertThat(pod.onlyPatch().conditions()).extracting(PodCondition::lock).containsExactly("payments");
    }

    private Duration untilNextPatch() {
        int sent = pod.patches.size();
        Duration pause = Duration.ZERO;
        while (pod.patches.size() == sent) {
            Duration step = time.untilNextTimer();
            time.advance(step);
            pause = pause.plus(step);
        }
        return pause;
    }

    @Test
    void backoffGrowsFromAQuarterOfASecondToFifteenSeconds() {
        start();
        List<Duration> pauses = new ArrayList<>();
        for (int i = 0; i < 9; i++) {
            pod.answer(i % 2 == 0 ? UNREACHABLE : new PatchResult.Failed(503, "busy", false));
            pauses.add(untilNextPatch());
        }
        long full = 250;
        for (Duration pause : pauses) {
            assertThat(pause.toMillis()).isBetween(full / 2, full);
            full = Math.min(2 * full, 15_000);
        }
        assertThat(conditions.failedRequestCount()).isEqualTo(9);
        pod.answer(PATCHED);
        become(holds(7));
        pod.answer(UNREACHABLE);
        assertThat(time.untilNextTimer()).isLessThanOrEqualTo(Duration.ofMillis(250));
    }

    @Test
    void retrySendsTheCurrentState() {
        start();
        pod.answer(PATCHED);
        become(holds(7));
        pod.answer(UNREACHABLE);
        // Simulates a frozen process, which has not received the event of the loss yet.
        condition = FOLLOWS;
        time.advance(Duration.ofMillis(250));
        assertThat(pod.last()).isEqualTo(FOLLOWS);
    }

    @Test
    void changeOfTheHolderSkipsTheBackoffButAChangeOfTheMessageDoesNot() {
        start();
        pod.answer(UNREACHABLE);
        become(FOLLOWS);
        assertThat(pod.patches).hasSize(1);
        become(holds(7));
        assertThat(pod.patches).hasSize(2);
        assertThat(pod.last()).isEqualTo(holds(7));
        pod.answer(PATCHED);
        time.advance(PodConditions.RESYNC_INTERVAL.minusSeconds(1));
        assertThat(pod.patches).hasSize(2);
    }

    @Test
    void heldConditionIsSentRepeatedly() {
        start();
        pod.answer(PATCHED);
        time.advance(PodConditions.RESYNC_INTERVAL.multipliedBy(3));
        assertThat(pod.patches).as("a follower repeats nothing").hasSize(1);
        become(holds(7));
        pod.answer(PATCHED);
        time.advance(PodConditions.RESYNC_INTERVAL);
        assertThat(pod.patches).hasSize(3);
        assertThat(pod.last()).isEqualTo(holds(7));
    }

    @Test
    void applicationIsDownIfTwoAnswersOneRepetitionApartShowIt() {
        List<Boolean> running = new ArrayList<>();
        conditions.watchApplication(() -> false, running::add);
        start();
        become(holds(7));
        pod.answer(DOWN);
        pod.answer(DOWN);
        time.advance(PodConditions.RESYNC_INTERVAL.minusSeconds(10));
        assertThat(running).as("a container may be restarting").isEmpty();
        time.advance(PodConditions.RESYNC_INTERVAL);
        pod.answer(DOWN);
        time.advance(Duration.ZERO);
        assertThat(running).containsExactly(false);
        time.advance(PodConditions.RESYNC_INTERVAL);
        pod.answer(DOWN);
        time.advance(Duration.ZERO);
        assertThat(running)
                .as("a container may have acquired a key and ended again")
                .containsExactly(false, false);
        time.advance(PodConditions.RESYNC_INTERVAL);
        pod.answer(PATCHED);
        time.advance(Duration.ZERO);
        assertThat(running).containsExactly(false, false, true);
    }

    @Test
    void applicationIsDownAtOnceIfItsRestartIsDelayed() {
        List<Boolean> running = new ArrayList<>();
        conditions.watchApplication(() -> false, running::add);
        start();
        become(holds(7));
        pod.answer(patched(new ApplicationState(false, true, true)));
        time.advance(Duration.ZERO);
        assertThat(running).containsExactly(false);
        pod.answer(patched(new ApplicationState(false, true, true)));
        pod.patches.clear();
        time.advance(PodConditions.APPLICATION_RESTART_CHECK_DELAY);
        assertThat(pod.patches).hasSize(1);
        pod.answer(PATCHED);
        time.advance(Duration.ZERO);
        assertThat(running).endsWith(false, true);
    }

    /** A container that has crashed again does not wait for its restart at first. */
    @Test
    void applicationStaysDownWhileItCrashes() {
        List<Boolean> running = new ArrayList<>();
        conditions.watchApplication(() -> false, running::add);
        start();
        become(holds(7));
        pod.answer(patched(new ApplicationState(false, true, true)));
        time.advance(PodConditions.APPLICATION_RESTART_CHECK_DELAY);
        pod.answer(DOWN);
        time.advance(Duration.ZERO);
        assertThat(running).doesNotContain(true);
    }

    /** Otherwise no pod might lead until the API server answers again. */
    @Test
    void applicationCountsAsRunningDuringAnOutageOfTheApiServer() {
        List<Boolean> running = new ArrayList<>();
        conditions.watchApplication(() -> false, running::add);
        start();
        become(holds(7));
        pod.answer(patched(new ApplicationState(false, true, true)));
        PatchResult failed = new PatchResult.Failed(PatchResult.NO_HTTP_STATUS, "no answer", false);
        time.advance(PodConditions.RESYNC_INTERVAL.plusSeconds(5));
        pod.answer(failed);
        time.advance(Duration.ZERO);
        assertThat(running).as("one failed request is no outage").containsExactly(false);
        time.advance(PodConditions.RESYNC_INTERVAL);
        pod.answer(failed);
        time.advance(Duration.ZERO);
        assertThat(running).containsExactly(false, true);
    }

    @Test
    void applicationIsWatchedWhileThePodHoldsKeys() {
        boolean[] holdsKeys = {false};
        conditions.watchApplication(() -> holdsKeys[0], _ -> {});
        conditions.start();
        time.advance(PodConditions.RESYNC_INTERVAL);
        assertThat(pod.patches).isEmpty();
        holdsKeys[0] = true;
        time.advance(PodConditions.RESYNC_INTERVAL);
        assertThat(pod.onlyPatch().conditions()).isEmpty();
    }

    /** The answer to an earlier request may be older than the deletion of the pod. */
    @Test
    void onlyARequestAfterTheSignalShowsTheEndOfTheApplication() {
        start();
        become(holds(7));
        CompletableFuture<Boolean> stopped = conditions.stop();
        pod.answer(patched(new ApplicationState(false, false, false)));
        assertThat(stopped).isNotDone();
        pod.answer(patched(new ApplicationState(true, false, false)));
        assertThat(stopped).isCompletedWithValue(true);
    }

    @Test
    void readerGetsOnlyTheAnswerToALaterRequestEvenIfTheFirstOneFails() {
        List<PodView> seen = new ArrayList<>();
        conditions.observe(seen::add);
        start();
        CompletableFuture<PodView> view = conditions.read();
        pod.answer(PATCHED);
        assertThat(seen).containsExactly(VIEW);
        pod.answer(UNREACHABLE);
        assertThat(view).isNotDone();
        time.advance(Duration.ofMillis(250));
        pod.answer(new PatchResult.PodGone(404, "not found"));

        assertThat(view).isCompletedWithValue(PodView.GONE);
        assertThat(conditions.read()).isCompletedWithValue(PodView.GONE);
    }

    @Test
    void lossIsSentAtOnceAndAgainLater() {
        start();
        pod.answer(PATCHED);
        become(holds(7));
        become(FOLLOWS);
        assertThat(pod.patches).hasSize(3);
        assertThat(pod.last()).isEqualTo(FOLLOWS);
        assertThat(conditions.failedRequestCount()).isZero();
        pod.answer(PATCHED);
        assertThat(pod.patches).hasSize(3);
        // The API server may have applied the abandoned request after this one.
        time.advance(PodConditions.RESEND_AFTER_TIMEOUT_DELAY);
        assertThat(pod.patches).hasSize(4);
        assertThat(pod.last()).isEqualTo(FOLLOWS);
        pod.answer(PATCHED);
        time.advance(Duration.ofMinutes(1));
        assertThat(pod.patches).hasSize(4);
    }

    @Test
    void deniedPatchCountsAsFailedAndIsRepeatedWhole() {
        start();
        pod.answer(PATCHED);
        become(holds(7));
        pod.answer(DENIED);
        assertThat(pod.patches).hasSize(2);
        assertThat(conditions.failedRequestCount()).isOne();

        time.advance(Duration.ofMillis(250));
        assertThat(pod.patches).hasSize(3);
        assertThat(pod.last()).isEqualTo(holds(7));
    }

    @Test
    void acquisitionWaitsForTheLastAnswer() {
        start();
        become(holds(7));
        assertThat(pod.patches).hasSize(1);
    }

    @Test
    void conditionIsSentAgainAfterARequestWithoutAnAnswer() {
        start();
        pod.answer(PATCHED);
        become(holds(7));
        pod.answer(NO_ANSWER);
        condition = NO_HOLDER;
        time.advance(Duration.ofMillis(250));
        assertThat(pod.last()).isEqualTo(NO_HOLDER);
    }

    @Test
    void noRequestFollowsWhenThePodIsGone() {
        start();
        pod.answer(new PatchResult.PodGone(409, "uid"));
        become(holds(7));
        time.advance(Duration.ofMinutes(1));
        assertThat(pod.patches).hasSize(1);
        assertThat(conditions.stop()).isDone();
        assertThat(pod.patches).hasSize(1);
    }

    @Test
    void stoppingIsSentAtOnce() {
        start();
        pod.answer(PATCHED);
        become(holds(7));
        CompletableFuture<Boolean> stopped = conditions.stop();
        assertThat(pod.last()).isEqualTo(STOPPING);
        assertThat(stopped).isNotDone();
        pod.answer(PATCHED);
        assertThat(stopped).isDone();
    }

    @Test
    void stoppingSkipsTheBackoff() {
        start();
        pod.answer(UNREACHABLE);
        CompletableFuture<Boolean> stopped = conditions.stop();
        assertThat(pod.last()).isEqualTo(STOPPING);
        become(holds(8));
        pod.answer(PATCHED);
        assertThat(stopped).isDone();
        assertThat(pod.patches).hasSize(2);
    }

    private static PodCondition owns(int count) {
        List<OwnedShard> shards = IntStream.range(0, count)
                .mapToObj(shard -> new OwnedShard(shard, 100L + shard, Instant.ofEpochSecond(5)))
                .toList();
        return PodCondition.held("payments", new ShardReport(64, shards), Set.of(), 0);
    }

    @Test
    void burstOfShardsIsOnePatch() {
        condition = owns(1).forShutdown();
        start();
        pod.answer(PATCHED);
        for (int count = 1; count <= 64; count++) {
            become(owns(count));
            time.advance(Duration.ofMillis(5));
        }
        assertThat(pod.patches).hasSize(1);
        time.advance(PodConditions.PATCH_DELAY_TO_BATCH_SHARD_CHANGES.minusMillis(64 * 5L));
        assertThat(pod.last().message()).isEqualTo("format 8, holds 64 of 64 shards of payments");
        assertThat(pod.onlyPatch().annotations().getMap()).containsOnlyKeys("shards.holdfast.dev/payments");
        assertThat(pod.onlyPatch().annotations().getString("shards.holdfast.dev/payments"))
                .startsWith("64 0:100:5 1:101:5 ")
                .endsWith(" 63:163:5");
        pod.answer(PATCHED);
        time.advance(Duration.ofSeconds(5));
        assertThat(pod.patches).hasSize(2);
    }

    @Test
    void stoppingRemovesTheShardsAtOnce() {
        condition = owns(3);
        start();
        pod.answer(PATCHED);
        assertThat(conditions.stop()).isNotDone();
        assertThat(pod.last()).isEqualTo(STOPPING);
        assertThat(pod.onlyPatch().annotations()).isEqualTo(new JsonObject().putNull("shards.holdfast.dev/payments"));
    }

    /** Allows one request at a time, and fails the test if there is a second one. */
    private static final class FakePodStatus {
        private final List<Patch> patches = new ArrayList<>();

        CompletableFuture<PatchResult> patch(JsonArray conditions, JsonObject annotations) {
            assertThat(patches).allMatch(patch -> patch.answer().isDone());
            patches.add(new Patch(conditions, annotations, new CompletableFuture<>()));
            return patches.getLast().answer();
        }

        Patch onlyPatch() {
            Patch patch = patches.getLast();
            assertThat(patch.answer()).isNotDone();
            return patch;
        }

        PodCondition last() {
            return onlyPatch().conditions().getFirst();
        }

        void answer(PatchResult patchResult) {
            onlyPatch().answer().complete(patchResult);
        }
    }

    private record Patch(JsonArray json, JsonObject annotations, CompletableFuture<PatchResult> answer) {

        List<PodCondition> conditions() {
            return json.stream()
                    .map(JsonObject.class::cast)
                    .map(condition -> new PodCondition(
                            condition.getString("type").replace("holdfast.dev/", ""),
                            condition.getString("status").equals("True"),
                            condition.getString("reason"),
                            condition.getString("message"),
                            token(condition.getString("type")),
                            0))
                    .toList();
        }

        private long token(String type) {
            return Long.parseLong(Objects.requireNonNullElse(annotations.getString("fencing-token." + type), "0"));
        }

        String transitionTime() {
            return json.getJsonObject(0).getString("lastTransitionTime");
        }
    }
}
