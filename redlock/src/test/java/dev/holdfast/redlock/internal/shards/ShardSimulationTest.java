package dev.holdfast.redlock.internal.shards;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.shards.VirtualPod.NotificationMode;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Shards while rosters, nodes and pods fail, in virtual time. {@link ShardSimulation} checks the rules. */
class ShardSimulationTest {

    private static final int FIRST = Integer.getInteger("shards.first", 1);
    private static final int SCHEDULES = Integer.getInteger("shards.schedules", SampleSize.of(8, 20, 250));

    /** A dead pod's lease, the time until its entry lapses, the settling, and the last promise of a shard that moves. */
    private static final Duration RECOVERY = ofSeconds(30);

    /** An entry with another count stays for two more leases. */
    private static final Duration RECOVERY_OF_TWO_COUNTS = RECOVERY.plusSeconds(20);

    /** Waiters watch the records of dead pods only when the nodes vote again. */
    private static final Duration QUARANTINE = ShardSimulation.MAX_LEASE_DURATION.plusSeconds(5);

    @Test
    void rulesHoldAndShardsAreEvenSoonAfterAnyFaults() {
        play(false, RECOVERY);
    }

    @Test
    void noWorkRunsUnderTwoCounts() {
        play(true, RECOVERY_OF_TWO_COUNTS);
    }

    private static void play(boolean hasTwoCounts, Duration recovery) {
        for (int seed = FIRST; seed < FIRST + SCHEDULES; seed++) {
            ShardSimulation run = new ShardSimulation(seed);
            boolean hasOperator = seed % 2 == 0;
            if (hasOperator) {
                run.nodes.operator(ShardSimulation.MAX_LEASE_DURATION, ShardSimulation.LEASE.multipliedBy(2));
            }
            new Schedule(run, hasTwoCounts, hasOperator).play();
            run.nodes.advance(recovery);
            assertThat(run.isBalanced()).as("seed %d: %s", seed, run.running()).isTrue();

            run.resetMeasurements();
            run.nodes.advance(ofSeconds(15));
            assertThat(run.moves())
                    .as("seed %d: moves after the recovery", seed)
                    .isZero();
        }
    }

    @Test
    void podWhoseEntryIsRefusedStopsBeforeAnotherCountCanBegin() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualPod old = run.start("old", 16, NotificationMode.POLLS);
        run.awaitBalanced(ofSeconds(1));
        IntStream.range(0, 3).forEach(node -> run.nodes.setFull(node, true));
        VirtualPod next = run.start("new", 32, NotificationMode.FOLLOWS);
        run.nodes.advance(ofSeconds(8));
        assertThat(old.heldShardCount()).isEqualTo(16);
        run.nodes.advance(ofMinutes(1));

        old.process.loseRosterRequests();
        IntStream.range(0, 3).forEach(node -> run.nodes.setFull(node, false));

        run.await("the new pod has all shards", ofSeconds(5), () -> next.heldShardCount() == 32);
    }

    @Test
    void shardsStayWithTheirOwnersThroughTheQuarantineOfAllNodes() {
        ShardSimulation run = new ShardSimulation(1);
        List<VirtualPod> pods =
                List.of(run.start("a", 16, NotificationMode.FOLLOWS), run.start("b", 16, NotificationMode.POLLS));
        run.awaitBalanced(RECOVERY);
        run.resetMeasurements();

        IntStream.range(0, 3).forEach(node -> run.nodes.restart(node, ofSeconds(4)));

        for (int second = 0; second < 90; second++) {
            run.nodes.advance(ofSeconds(1));
            assertThat(pods).allMatch(pod -> pod.heldShardCount() == 8);
        }
        assertThat(run.moves()).isZero();
    }

    /** The new sidecar cannot know for how long the Redis nodes have been empty. */
    @Test
    void withoutAnOperatorTheQuarantineCountsFromTheStartOfTheOldestSidecar() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualPod old = run.start("old", 16, NotificationMode.FOLLOWS);
        run.awaitBalanced(ofSeconds(1));
        IntStream.range(0, 3).forEach(node -> run.nodes.restart(node, Duration.ZERO));
        run.nodes.advance(ofSeconds(50));
        old.kill();

        run.start("new", 16, NotificationMode.FOLLOWS);

        assertThat(run.awaitBalanced(QUARANTINE.plus(RECOVERY))).isGreaterThan(ShardSimulation.MAX_LEASE_DURATION);
    }

    /** The frozen pod still takes itself for a member, and half of its shards are free. */
    @Test
    void nodeInQuarantineLetsNoPodWithAnotherCountIn() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualPod old = run.start("old", 32, NotificationMode.FOLLOWS);
        run.awaitBalanced(ofSeconds(1));
        old.process.setFrozen(true);
        VirtualPod next = run.start("new", 16, NotificationMode.FOLLOWS);
        run.await("the new pod has all shards", RECOVERY_OF_TWO_COUNTS, () -> next.heldShardCount() == 16);

        IntStream.range(0, 3).forEach(node -> run.nodes.restart(node, Duration.ZERO));
        old.process.setFrozen(false);
        run.nodes.advance(ofSeconds(90));

        assertThat(List.of(old.heldShardCount(), next.heldShardCount())).containsExactly(0, 16);
    }

    /** The old pod renews its shards in the quarantine, but cannot write its entry again. */
    @ParameterizedTest
    @CsvSource({"1, true", "2, false"})
    void quarantineMustOutlastTwoLeasesOfShards(int leases, boolean overlaps) {
        ShardSimulation run = new ShardSimulation(1);
        run.nodes.operator(ShardSimulation.MAX_LEASE_DURATION, ShardSimulation.LEASE.multipliedBy(leases));
        VirtualPod old = run.start("old", 16, NotificationMode.POLLS);
        run.awaitBalanced(ofSeconds(1));
        VirtualPod next = run.start("new", 32, NotificationMode.FOLLOWS);
        run.nodes.advance(ofSeconds(8));
        old.process.loseRosterRequests();

        IntStream.range(0, 3).forEach(node -> run.nodes.restart(node, Duration.ZERO));

        Throwable violation = catchThrowable(() -> run.nodes.advance(ofSeconds(40)));
        if (overlaps) {
            assertThat(violation).hasMessageContaining("beside work under another count");
        } else {
            assertThat(violation).isNull();
            assertThat(next.heldShardCount()).isEqualTo(32);
        }
    }

    @Test
    void podThatPollsTooSeldomTakesNoShardFromOthersAndLearnsWhy() {
        ShardSimulation run = new ShardSimulation(1);
        run.start("healthy", 16, NotificationMode.FOLLOWS);
        VirtualPod slow = run.start("slow", 16, NotificationMode.POLLS);
        slow.setHanging(true);
        for (int poll = 0; poll < 6; poll++) {
            if (poll == 3) {
                run.resetMeasurements();
            }
            run.nodes.advance(ofSeconds(15));
            slow.requestShards(true);
        }

        assertThat(run.moves()).isZero();
        assertThat(slow.shards.obstacle()).contains(Shards.Obstacle.POLLS_TOO_SELDOM);
        slow.setHanging(false);
        run.awaitBalanced(ofSeconds(10));
    }

    /** Each run is one lock of the same pods. */
    @ParameterizedTest
    @CsvSource({"6, 9, 2", "4, 2, 4", "3, 16, 3"})
    void severalLocksGiveEachPodTheSameTotal(int locks, int shards, int pods) {
        int[] totals = new int[pods];
        for (int lock = 0; lock < locks; lock++) {
            ShardSimulation run = new ShardSimulation(lock);
            for (int pod = 0; pod < pods; pod++) {
                run.start("pod-" + pod, shards, NotificationMode.FOLLOWS).shards.spreadAfter(lock * shards);
                run.nodes.advance(run.randomMillis(0, 50));
            }
            run.nodes.advance(ofSeconds(15));
            IntStream.range(0, pods)
                    .forEach(pod -> totals[pod] += run.running().get(pod).heldShardCount());
        }

        assertThat(totals).containsOnly(locks * shards / pods);
    }

    @Test
    void podThatReturnsAfterPodsWithAnotherCountHaveBegunGetsNothing() {
        VirtualPod old = returnAfterAnotherCountHasBegun(new ShardSimulation(1));

        assertThat(old.shards.participation()).isEqualTo(new Participation.OtherCount("new", 16));
    }

    /** The new process has no saved leases, and replaces the entry of the one that made the promises. */
    @Test
    void anotherCountWaitsForThePromisesOfASidecarThatRestartedAndThenStopped() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualPod first = run.start("old", 16, NotificationMode.POLLS);
        run.awaitBalanced(ofSeconds(1));
        first.kill();
        VirtualPod second = run.start(first.localPod, NotificationMode.POLLS);
        run.nodes.advance(ofSeconds(1));
        second.stop();

        run.start("new", 32, NotificationMode.POLLS);

        run.awaitBalanced(RECOVERY_OF_TWO_COUNTS);
    }

    /** A held lease keeps its length. A restarted sidecar knows that length only from its predecessor's entry. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anotherCountWaitsForLeasesFromBeforeTheSettingWasShortened(boolean sidecarRestarts) {
        ShardSimulation run = new ShardSimulation(1);
        run.lease = ofSeconds(60);
        VirtualPod old = run.start("old", 16, NotificationMode.FOLLOWS);
        run.awaitBalanced(ofSeconds(1));
        run.lease = ofSeconds(10);
        old.changeLease(run.lease);
        run.nodes.advance(ofMinutes(5));
        if (sidecarRestarts) {
            old.kill();
            old = run.start(old.localPod, NotificationMode.FOLLOWS);
            run.nodes.advance(ofSeconds(1));
        }

        old.process.setCutOff(true);
        VirtualPod next = run.start("new", 32, NotificationMode.FOLLOWS);

        run.await("the new pod has all shards", ofMinutes(4), () -> next.heldShardCount() == 32);
    }

    @Test
    void noLongerLeaseBeginsBeforeTheRosterKnowsOfIt() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualPod leaving = run.start("leaving", 16, NotificationMode.FOLLOWS);
        VirtualPod standby = run.start("standby", 16, NotificationMode.FOLLOWS);
        run.nodes.advance(ofSeconds(15));
        standby.process.loseRosterRequests();
        standby.changeLease(ofSeconds(60));
        leaving.stop();
        run.nodes.advance(ofSeconds(2));

        standby.process.setCutOff(true);
        VirtualPod next = run.start("new", 32, NotificationMode.FOLLOWS);

        run.await("the new pod has all shards", ofMinutes(4), () -> next.heldShardCount() == 32);
    }

    @Test
    void simulationNoticesAPodThatBeginsByItsOldPlan() {
        ShardSimulation run = new ShardSimulation(1);
        run.skipsBeginCheck = true;

        assertThatThrownBy(() -> returnAfterAnotherCountHasBegun(run)).hasMessageContaining("under another count");
    }

    @ParameterizedTest
    @CsvSource({"RELEASES_BEFORE_LISTENERS_END, beside another owner", "IGNORES_HAND_OVER, all shards are owned"})
    void simulationNoticesAFaultInTheElection(ElectionFault fault, String violation) {
        ShardSimulation run = new ShardSimulation(1);
        run.fault = fault;
        run.start("a", 16, NotificationMode.FOLLOWS);
        run.awaitBalanced(ofSeconds(1));
        run.start("b", 16, NotificationMode.FOLLOWS);

        assertThatThrownBy(() -> run.awaitBalanced(RECOVERY)).hasMessageContaining(violation);
    }

    /** The old pod's shards from 16 on are free when it returns, and its looks at the roster fail at first. */
    private static VirtualPod returnAfterAnotherCountHasBegun(ShardSimulation run) {
        VirtualPod old = run.start("old", 32, NotificationMode.FOLLOWS);
        run.awaitBalanced(ofSeconds(1));
        old.process.setCutOff(true);
        VirtualPod next = run.start("new", 16, NotificationMode.FOLLOWS);
        run.await("the new pod has all shards", ofSeconds(40), () -> next.heldShardCount() == 16);

        run.nodes.setRosterFaultRate(1);
        old.process.setCutOff(false);
        run.nodes.advance(ofSeconds(2));
        run.nodes.setRosterFaultRate(0);
        run.nodes.advance(ofSeconds(5));
        return old;
    }

    /** A minute of random faults, which all have ended afterwards. */
    private static final class Schedule {
        private final ShardSimulation run;
        private final Random random;
        private final boolean hasTwoCounts;
        private final boolean hasOperator;
        private final int count;
        private boolean hasQuarantine;
        private long lastEnd;
        private int names;

        Schedule(ShardSimulation run, boolean hasTwoCounts, boolean hasOperator) {
            this.run = run;
            this.random = run.nodes.random;
            this.hasTwoCounts = hasTwoCounts;
            this.hasOperator = hasOperator;
            this.count = random.nextInt(2, 17);
        }

        void play() {
            IntStream.range(0, random.nextInt(1, 5)).forEach(_ -> start("pod-" + names++));
            while (run.nodes.now() < ofSeconds(60).toNanos()) {
                run.nodes.advance(run.randomMillis(0, random.nextBoolean() ? 300 : 8000));
                List<VirtualPod> pods = run.running();
                strike(pods.get(random.nextInt(pods.size())));
                if (run.running().isEmpty()) {
                    start("pod-" + names++);
                }
            }
            if (hasQuarantine && !hasOperator) {
                // Each sidecar times the quarantine by itself, so the oldest one that still runs ends it.
                lastEnd = Math.max(lastEnd, run.running().getFirst().startedAt + QUARANTINE.toNanos());
            }
            run.nodes.advance(Duration.ofNanos(Math.max(0, lastEnd - run.nodes.now())));
        }

        private void start(String name) {
            int shards = hasTwoCounts && random.nextBoolean() ? 2 * count : count;
            NotificationMode notificationMode =
                    random.nextBoolean() ? NotificationMode.FOLLOWS : NotificationMode.POLLS;
            run.start(new ShardMembership.LocalPod(name, "m" + random.nextInt(3), shards), notificationMode);
        }

        private void strike(VirtualPod pod) {
            int kind = random.nextInt(13);
            log(kind + " strikes " + pod);
            switch (kind) {
                case 0, 1 -> start("pod-" + names++);
                case 2 -> pod.stop();
                case 3 -> pod.kill();
                case 4 -> { // Its sidecar starts again, without saved leases.
                    pod.kill();
                    run.start(pod.localPod, NotificationMode.FOLLOWS);
                }
                case 5 -> forAWhile(pod.process::setFrozen);
                case 6 -> forAWhile(pod.process::setCutOff);
                case 7 -> forAWhile(pod::setHanging);
                case 8 -> forAWhile(isOn -> pod.requestShards(!isOn));
                case 9 -> {
                    double share = random.nextDouble();
                    forAWhile(isOn -> run.nodes.setRosterFaultRate(isOn ? share : 0));
                }
                case 10, 11 -> restartNodes();
                default -> {
                    int nodes = random.nextInt(1, 4);
                    forAWhile(isOn -> IntStream.range(0, nodes).forEach(node -> run.nodes.setFull(node, isOn)));
                }
            }
        }

        private void restartNodes() {
            Duration down = run.randomMillis(0, 8000);
            IntStream.range(0, 3).filter(_ -> random.nextBoolean()).forEach(node -> run.nodes.restart(node, down));
            hasQuarantine = true;
            lastEnd = Math.max(lastEnd, run.nodes.now() + down.plus(QUARANTINE).toNanos());
        }

        private void log(String text) {
            if (Boolean.getBoolean("simulation.log")) {
                System.out.println(run.nodes.now() / 1_000_000 + " ms: " + text);
            }
        }

        private void forAWhile(Consumer<Boolean> fault) {
            long lasts =
                    run.randomMillis(0, random.nextBoolean() ? 5000 : 40_000).toNanos();
            lastEnd = Math.max(lastEnd, run.nodes.now() + lasts);
            log("for " + lasts / 1_000_000 + " ms");
            fault.accept(true);
            run.nodes.schedule(lasts, () -> fault.accept(false));
        }
    }
}
