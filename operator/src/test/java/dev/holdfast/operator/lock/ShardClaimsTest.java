package dev.holdfast.operator.lock;

import static dev.holdfast.operator.lock.ShardedPods.AFTER_LOCK_CREATION;
import static dev.holdfast.operator.lock.ShardedPods.owning;
import static dev.holdfast.operator.lock.ShardedPods.running;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.ShardClaims;
import dev.holdfast.operator.lock.status.LockHistory;
import dev.holdfast.operator.lock.status.TermEndReasons;
import io.fabric8.kubernetes.api.model.ContainerStateBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShardClaimsTest {

    private static final Instant START = Instant.parse(AFTER_LOCK_CREATION);

    private DistributedLock lock = ShardedPods.lock("{mode: Shards, shards: 64}");

    private List<TermRecord> history = List.of();
    private List<Holder> known = List.of();

    @Test
    void eachShardHasTheGreatestTokenInAnyOrderOfPods() {
        for (int seed = 0; seed < 100; seed++) {
            Random random = new Random(seed);
            Map<Integer, Long> greatest = new TreeMap<>();
            List<Pod> pods = new ArrayList<>();
            for (int i = random.nextInt(1, 12); i > 0; i--) {
                List<OwnedShard> claimed = random.ints(random.nextInt(1, 9), 0, 12)
                        .distinct()
                        .mapToObj(shard -> new OwnedShard(shard, random.nextInt(1, 6), START))
                        .toList();
                claimed.forEach(owned -> greatest.merge(owned.shard(), owned.token(), Math::max));
                pods.add(owning(running("pod-" + i, AFTER_LOCK_CREATION, ""), new ShardReport(64, claimed)));
            }

            LockHolders owners = ShardClaims.of(lock, 64, pods);

            assertThat(owners.leases().stream().map(heldLease -> Map.entry(heldLease.slot(), heldLease.token())))
                    .as("seed %d", seed)
                    .containsExactlyElementsOf(greatest.entrySet());
            assertThat(owners.staleClaimants())
                    .containsExactlyElementsOf(pods.stream()
                            .filter(pod -> !owners.holderPods().contains(pod))
                            .toList());
            Collections.shuffle(pods, random);
            assertThat(ShardClaims.of(lock, 64, pods).leases()).isEqualTo(owners.leases());
        }
    }

    @Test
    void aPodWithAnotherNumberNeitherOwnsNorIsCorrected() {
        LockHolders owners = ShardClaims.of(lock, 16, List.of(pod("a", 1, 0, 3)));

        assertThat(owners.leases()).isEmpty();
        assertThat(owners.staleClaimants()).isEmpty();
    }

    @Test
    void aCopiedAnnotationCountsForNothing() {
        Pod copy = pod("a", 1, 0, 3);
        copy.getStatus().setConditions(List.of());

        assertThat(ShardClaims.of(lock, 64, List.of(copy)).leases()).isEmpty();
    }

    @Test
    void aRestartedSidecarOwnsOnlyWhatItHasReportedSince() {
        Pod stale = restarted(pod("a", 1, 0, 3));
        Pod fresh = restarted(pod("b", 1, 20, 4));

        LockHolders owners = ShardClaims.of(lock, 64, List.of(stale, fresh));

        assertThat(owners.leases()).extracting(HeldLease::slot).containsExactly(4);
        assertThat(owners.staleClaimants()).containsExactly(stale);
    }

    @Test
    void aShardThatMovesIsReleasedWhoeverReportsFirst() {
        see(0, pod("a", 1, 0, 0, 1, 2, 63));
        see(10, pod("a", 1, 0, 0, 1, 2), pod("b", 2, 10, 63));
        see(20, pod("a", 1, 0, 0, 1, 2), pod("b", 2, 10, 63), pod("c", 3, 20, 2));
        see(22, pod("a", 1, 0, 0, 1), pod("b", 2, 10, 63), pod("c", 3, 20, 2));
        // Pod a freezes, and reports much later.
        see(30, pod("a", 1, 0, 0, 1), pod("d", 4, 30, 1), pod("b", 2, 10, 63), pod("c", 3, 20, 2));
        see(50, pod("a", 1, 0, 0), pod("d", 4, 30, 1), pod("b", 2, 10, 63), pod("c", 3, 20, 2));

        assertThat(history)
                .filteredOn(turn -> turn.pod().equals("a"))
                .extracting(turn -> turn.slot() + " " + turn.ended())
                .containsExactly("0 null", "1 Vanished", "2 Released", "63 Released");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            shards: 64, suspend: true | ''                      | Suspended
            shards: 32                | 'ready for 32 shards; ' | Suspended
            shards: 32                | ''                      | Released
            """)
    void aShardThatIsReleasedInAPauseEndsAsSuspended(String fields, String message, String ended) {
        see(0, pod("a", 1, 0, 0, 1));
        lock = ShardedPods.lock("{mode: Shards, " + fields + '}');
        Pod releasing = pod("a", 1, 0, 0);
        releasing.getStatus().getConditions().getFirst().setMessage(message + "holds 1 of 64 shards of orders");

        see(10, releasing);

        assertThat(history).extracting(TermRecord::ended).containsExactly(null, ended);
    }

    @Test
    void aPodReportsAPauseThatIsAlreadyOver() {
        see(0, pod("a", 1, 0, 0, 1));
        Pod paused = pod("a", 1, 10);
        paused.getStatus().getConditions().getFirst().setStatus("False");
        paused.getStatus().getConditions().getFirst().setReason("Suspended");

        see(10, paused);

        assertThat(history).extracting(TermRecord::ended).containsExactly("Suspended", "Suspended");
    }

    @Test
    void aLongTurnThatHasJustEndedStaysInAFullHistory() {
        Pod steady = pod("steady", 1, 0, 0);
        for (int turn = 1; turn <= 40; turn++) {
            see(turn, steady, pod("pod-" + turn, turn, turn, 1));
        }

        see(50, pod("pod-40", 40, 40, 1));

        assertThat(history)
                .hasSize(33)
                .first()
                .returns("PodDeleted", TermRecord::ended)
                .returns("steady", TermRecord::pod);
    }

    private void see(int second, Pod... pods) {
        LockHolders owners = ShardClaims.of(lock, 64, List.of(pods));
        List<Holder> holders = owners.leases().stream()
                .map(heldLease -> new Holder(
                        heldLease.pod().getMetadata().getName(),
                        heldLease.pod().getMetadata().getUid(),
                        heldLease.slot(),
                        heldLease.token(),
                        heldLease.acquiredAt(),
                        null))
                .toList();
        history = LockHistory.nextHistory(
                history, known, holders, new TermEndReasons(lock.getSpec(), owners, START.plusSeconds(second)));
        known = holders;
    }

    private static Pod pod(String name, long token, int second, int... shards) {
        List<OwnedShard> owned = IntStream.of(shards)
                .mapToObj(shard -> new OwnedShard(shard, token, START.plusSeconds(second)))
                .toList();
        return owning(running(name, AFTER_LOCK_CREATION, ""), new ShardReport(64, owned));
    }

    private static Pod restarted(Pod pod) {
        pod.getStatus()
                .getInitContainerStatuses()
                .getFirst()
                .setState(new ContainerStateBuilder()
                        .withNewRunning(START.plusSeconds(10).toString())
                        .build());
        return pod;
    }
}
