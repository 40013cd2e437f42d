package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.admin.LockSnapshot.ObservedLease;
import dev.holdfast.redlock.internal.admin.LockSnapshot.StoredLockState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Properties of a census, for seeded random contents of nodes. */
class LockSnapshotTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final long LEVEL = 1_000_000_000_000_000L;
    private static final int CASES = 2000;

    /** Free, reserved, kept, barred with a displaced lease, and garbage. */
    private static final List<String> NO_LEASES = List.of(
            "",
            "0000000000000007 - 0 0 0 -",
            "0000000000000007 ~1800000000000000.p.1@a.dub 3 1000 0 -",
            "0000000000000007 ! 1800000000000 5000 0 -",
            "0000000000000007 ! 4102444800000 315360000000 0 p.1@a.fra,3,2000",
            "0000000000000007 p.1@a.fra " + "9".repeat(19) + " 2000 0 -",
            "7 p.1@a.fra 3 2000 0 -",
            "\0 @ \ufffd");

    private final Random random = new Random(36);

    private static StoredLockState entry(String text) {
        return new StoredLockState(text, List.of(), Set.of(), NOW);
    }

    private static StoredLockState held(String attempt, long number, long sequenceNumber) {
        return entry("%016d %s %d 2000 0 %s".formatted(number, attempt, sequenceNumber, attempt));
    }

    private int anyQuorum() {
        return 1 + random.nextInt(5);
    }

    @Test
    void leaseIsShownOnlyIfAQuorumHasItsAttempt() {
        for (int i = 0; i < CASES; i++) {
            int quorum = anyQuorum();
            List<Integer> numbers =
                    random.ints(random.nextInt(2 * quorum), 5, 9).boxed().toList();
            List<StoredLockState> nodes = new ArrayList<>();
            numbers.forEach(number -> nodes.add(held("p.1@a.b.fra", number, 10L + number)));
            int earlier = Math.min(random.nextInt(quorum), 2 * quorum - 1 - nodes.size());
            nodes.addAll(Collections.nCopies(earlier, held("p.0@a.b.fra", 99, 99)));
            nodes.addAll(Collections.nCopies(
                    2 * quorum - 1 - nodes.size(), entry(NO_LEASES.get(random.nextInt(NO_LEASES.size())))));
            Collections.shuffle(nodes, random);

            Optional<ObservedLease> lease = LockSnapshot.of(nodes, quorum).lease();

            assertThat(lease.isPresent()).as("%s", nodes).isEqualTo(numbers.size() >= quorum);
            lease.ifPresent(shown -> {
                long token = shown.holder().token();
                assertThat(shown.holder().pod()).isEqualTo("a.b.fra");
                assertThat(numbers.stream().filter(number -> number >= token)).hasSizeGreaterThanOrEqualTo(quorum);
                assertThat(numbers.stream().filter(number -> number > token)).hasSizeLessThan(quorum);
                assertThat(shown.sequenceNumber()).isEqualTo(10L + Collections.max(numbers));
                assertThat(shown.length()).isEqualTo(Duration.ofSeconds(2));
            });
        }
    }

    /** The levels are those of working, starting, failing and leaving waiters. Their clocks may be a day off. */
    @Test
    void onlyNamedWaitersThatWorkOrStartCount() {
        for (int i = 0; i < CASES; i++) {
            Set<String> expected = new HashSet<>();
            List<StoredLockState> nodes = new ArrayList<>();
            for (int node = 0; node < 3; node++) {
                int level = List.of(0, 4, 6, 7).get(random.nextInt(4));
                long place = (NOW + random.nextInt(-86_400_000, 86_400_000)) * 1000 + level * LEVEL;
                String name = "pod-" + node + ".dub";
                if (level <= 4) {
                    expected.add(name);
                }
                List<String> queue = List.of(
                        place + ".p.1@" + name, place + ".p", "9".repeat(16) + ".p.eu", "0".repeat(16) + "@pause", "");
                nodes.add(new StoredLockState("", queue, Set.of(), NOW));
            }

            assertThat(LockSnapshot.of(nodes, 2).waiters()).as("%s", nodes).isEqualTo(expected);
        }
    }

    @Test
    void clusterPausesIfAQuorumSaysSoAndEachBarIsShown() {
        for (int i = 0; i < CASES; i++) {
            int quorum = anyQuorum();
            int fra = random.nextInt(2 * quorum);
            int dub = random.nextInt(2 * quorum);
            List<Set<String>> bars = IntStream.range(0, 2 * quorum - 1)
                    .mapToObj(node -> Stream.of("fra", "dub")
                            .filter(cluster -> cluster.equals("fra") ? node < fra : node >= 2 * quorum - 1 - dub)
                            .collect(Collectors.toSet()))
                    .toList();

            LockSnapshot census = LockSnapshot.of(
                    bars.stream()
                            .map(by -> new StoredLockState("", List.of(), by, NOW))
                            .toList(),
                    quorum);

            assertThat(census.pausing().contains("fra")).isEqualTo(fra >= quorum);
            assertThat(census.pausing().contains("dub")).isEqualTo(dub >= quorum);
            assertThat(census.bars())
                    .isEqualTo(bars.stream().filter(by -> !by.isEmpty()).collect(Collectors.toSet()));
        }
    }

    private String damaged(String text) {
        String letters = " @~.-9999\n\0\u0663";
        StringBuilder changed = new StringBuilder(text);
        int at = random.nextInt(text.length());
        changed.delete(at, at + random.nextInt(4));
        random.ints(random.nextInt(25), 0, letters.length())
                .forEach(letter -> changed.insert(at, letters.charAt(letter)));
        return changed.toString();
    }

    @Test
    void garbageOnAMinorityChangesNoLeaseAndOnAllNodesGivesNoBadName() {
        StoredLockState good = held("p.1@a.fra", 7, 3);
        for (int i = 0; i < CASES; i++) {
            StoredLockState bad =
                    new StoredLockState(damaged(good.entry()), List.of(damaged(NOW + "000.p.1@b.dub")), Set.of(), NOW);

            assertThat(LockSnapshot.of(List.of(bad, good, good), 2).lease().map(ObservedLease::holder))
                    .as("%s", bad)
                    .isEqualTo(LockSnapshot.of(List.of(good), 1).lease().map(ObservedLease::holder))
                    .isPresent();
            LockSnapshot census = LockSnapshot.of(List.of(bad, bad, bad), 2);
            assertThat(Stream.concat(
                            census.waiters().stream(),
                            census.lease().stream().map(lease -> lease.holder().pod())))
                    .allMatch(name -> name.matches("\\S+"));
        }
    }
}
