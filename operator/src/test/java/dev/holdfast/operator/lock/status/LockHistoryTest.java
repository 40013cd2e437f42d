package dev.holdfast.operator.lock.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodConditionBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LockHistoryTest {

    private final Map<String, Pod> pods = new HashMap<>();
    private DistributedLockSpec spec = spec("{maxHold: 1h}");
    private Instant now = Instant.parse("2026-12-23T02:00:00Z");
    private List<TermRecord> history = List.of();
    private List<Holder> known = List.of();
    private long contradicted = -1;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            10   | Campaigning | no pod holds it            |                      | Released   |
            3600 | Campaigning | no pod holds it            |                      | Released   | maxHold was over
            10   | NotHeld     | stopping                   |                      | Released   | its pod or its sidecar ended
            10   | NotHeld     | unhealthy: its application |                      | Unhealthy  | its application was not healthy or did not run
            10   | NoQuorum    | no quorum: 1 of 3 Redis nodes    |                      | LostQuorum | too few Redis nodes renewed the lock
            10   | NoQuorum    | starting: no quorum        |                      | Vanished   | its sidecar ended without a release
            10   | Superseded  | the sidecar has ended      |                      | Vanished   | it reported no release
            10   | Campaigning | follows pod b              | 100 b                | HandedOver | on request
            10   | Campaigning | follows pod b              | 99 b                 | Released   |
            10   | Campaigning | no pod holds it            | 100 holdfast-suspend | Suspended  |
            """)
    void thePodTellsWhyItsTurnEnded(int seconds, String reason, String said, String resign, String ended, String why) {
        String since = now.toString();
        hold("a", 100, 0);
        fold();
        now = now.plusSeconds(seconds);
        report("a", "False", reason, said);
        annotate("a", "resign", Objects.requireNonNullElse(resign, ""));

        assertThat(fold()).containsExactly(new TermRecord("a", null, 100, since, now.toString(), ended, why));
    }

    @ParameterizedTest
    @CsvSource({"'asking, holds', HandedOver, its application had never asked for the lock", "holds, Released,"})
    void aPodThatNeverAskedHasYieldedIfAnotherOneAsks(String ofSuccessor, String ended, String why) {
        hold("a", 100, 0);
        fold();
        report("a", "False", "Campaigning", "never asked, no pod holds it");
        hold("b", 200, 0);
        report("b", "True", "Held", ofSuccessor);

        assertThat(fold().getFirst())
                .extracting(TermRecord::ended, TermRecord::message)
                .containsExactly(ended, why);
    }

    @Test
    void aHandOverOfTheOperatorIsARollout() {
        hold("a", 100, 0);
        fold();
        annotate("a", "resign", "100 b");
        annotate("a", "rollout", "100");
        hold("b", 200, 0);

        assertThat(fold().getFirst().message()).isEqualTo("in a rollout");
    }

    @ParameterizedTest
    @CsvSource({"0, Released", "5, Vanished"})
    void onlyAPromptReportShowsThatTheOldHolderHadReleased(int secondsLater, String ended) {
        hold("a", 100, 0);
        fold();
        now = now.plusSeconds(30);
        hold("b", 200, 0);
        assertThat(fold().getFirst().ended()).isEqualTo("Vanished");

        now = now.plusSeconds(secondsLater);
        report("a", "False", "Campaigning", "follows pod b");

        assertThat(fold().getFirst().ended()).isEqualTo(ended);
    }

    @Test
    void aResumedLeaseIsTheSameTurn() {
        hold("a", 100, 0);
        List<TermRecord> before = fold();
        now = now.plusSeconds(30);
        report("a", "False", "Superseded", "the sidecar has ended");
        assertThat(fold()).isNotEqualTo(before);

        hold("a", 100, 0);

        assertThat(fold()).isEqualTo(before);
    }

    @Test
    void anOutdatedConditionIsNoNewTurn() {
        hold("a", 100, 0);
        fold();
        hold("b", 200, 0);
        fold();
        pods.remove("b");

        assertThat(fold()).extracting(TermRecord::ended).containsExactly("Vanished", "PodDeleted");
    }

    @Test
    void theHolderInTheStatusOfAnOlderOperatorIsTheFirstTurn() {
        known = List.of(new Holder("a", "a", null, 100, "2026-12-22T00:00:00Z", null));
        hold("b", 200, 0);

        assertThat(fold())
                .containsExactly(
                        new TermRecord("a", null, 100, "2026-12-22T00:00:00Z", now.toString(), "PodDeleted", null),
                        new TermRecord("b", null, 200, now.toString(), null, null, null));
    }

    @Test
    void anOperatorThatWasAwayDoesNotGuess() {
        hold("a", 100, 0);
        fold();
        now = now.plusSeconds(30);
        String moved = now.toString();
        pods.remove("a");
        hold("b", 200, 0);
        now = now.plusSeconds(600);

        assertThat(fold().getFirst())
                .extracting(TermRecord::until, TermRecord::ended)
                .containsExactly(moved, "Unknown");
    }

    /** Pods acquire, release and vanish at random, and their clocks differ. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3, 15, 50})
    void theHistoryHasEveryRunningTurnAndTheLatestOthersInOrder(int slots) {
        spec = spec("{holders: " + slots + '}');
        Random random = new Random(slots);
        List<Long> seen = new ArrayList<>();
        for (long token = 1; token <= 400; token++) {
            now = now.plusSeconds(random.nextInt(-2, 90));
            String pod = "p" + random.nextInt(2 * slots + 1);
            switch (random.nextInt(6)) {
                case 0 -> pods.remove(pod);
                case 1 -> report(pod, "False", "Campaigning", "follows");
                default -> {
                    hold(pod, token, random.nextInt(slots));
                    seen.add(token);
                }
            }
            List<TermRecord> turns = fold();
            LockHolders.of("books", List.copyOf(pods.values()))
                    .staleClaimants()
                    .forEach(claim -> report(claim.getMetadata().getName(), "False", "Superseded", ""));

            assertThat(turns.stream()
                            .filter(turn -> turn.ended() == null)
                            .map(TermRecord::fencingToken)
                            .sorted())
                    .containsExactlyElementsOf(
                            known.stream().map(Holder::fencingToken).sorted().toList());
            assertThat(turns).hasSize(Math.min(seen.size(), Math.max(20, known.size() + 10)));
            assertThat(turns.stream().map(TermRecord::fencingToken).toList())
                    .isSorted()
                    .isSubsetOf(seen);
            if (slots == 1 && !seen.isEmpty()) {
                assertThat(seen)
                        .endsWith(turns.stream().map(TermRecord::fencingToken).toArray(Long[]::new));
            }
            assertNoOverlap(turns);
            now = now.plusSeconds(3);
            assertThat(fold()).as("nothing has changed").isEqualTo(turns);
        }
    }

    private static void assertNoOverlap(List<TermRecord> turns) {
        Map<Integer, List<String>> times = new HashMap<>();
        for (TermRecord turn : turns) {
            times.computeIfAbsent(LockHistory.slotOrZero(turn.slot()), _ -> new ArrayList<>())
                    .addAll(List.of(turn.since(), Objects.requireNonNullElse(turn.until(), "9999")));
        }
        times.values().forEach(ofSlot -> assertThat(ofSlot).isSorted());
    }

    @Test
    void aContradictedTurnStaysForAsLongAsItsPodClaimsIt() {
        spec = spec("{holders: 2}");
        hold("stale", 100, 1);
        fold();
        contradicted = 100;
        for (int token = 1; token < 50; token++) {
            now = now.plusSeconds(10);
            hold("busy", token, 0);
            fold();
        }

        assertThat(history)
                .filteredOn(turn -> turn.pod().equals("stale"))
                .extracting(TermRecord::message)
                .containsExactly("Redis showed the end, which the pod did not report");
    }

    private List<TermRecord> fold() {
        LockHolders present = LockHolders.of("books", List.copyOf(pods.values()))
                .withRedisCheckResults(heldLease -> heldLease.token() == contradicted, Set.of(), Set.of());
        List<Holder> holders = present.leases().stream()
                .map(heldLease -> new Holder(
                        heldLease.pod().getMetadata().getName(),
                        heldLease.pod().getMetadata().getUid(),
                        spec.holders() > 1 ? heldLease.slot() : null,
                        heldLease.token(),
                        heldLease.acquiredAt(),
                        null))
                .toList();
        history = LockHistory.nextHistory(history, known, holders, new TermEndReasons(spec, present, now));
        known = holders;
        return history;
    }

    private void hold(String pod, long token, int slot) {
        report(pod, "True", "Held", "holds");
        annotate(pod, "fencing-token", token + " " + slot);
    }

    private void report(String pod, String status, String reason, String message) {
        pod(pod).getStatus()
                .setConditions(List.of(new PodConditionBuilder()
                        .withType("holdfast.dev/books")
                        .withStatus(status)
                        .withReason(reason)
                        .withMessage(message)
                        .withLastTransitionTime(now.toString())
                        .build()));
    }

    private void annotate(String pod, String kind, String value) {
        pod(pod).getMetadata().getAnnotations().put(kind + ".holdfast.dev/books", value);
    }

    private Pod pod(String name) {
        return pods.computeIfAbsent(
                name,
                _ -> new PodBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .withUid(name)
                        .addToAnnotations("holdfast.dev/locks", "books")
                        .endMetadata()
                        .withNewStatus()
                        .endStatus()
                        .build());
    }

    private static DistributedLockSpec spec(String yaml) {
        return Serialization.unmarshal("---\n" + yaml, DistributedLockSpec.class);
    }

    @ParameterizedTest
    @CsvSource({"Campaigning, follows pod b", "NotHeld, stopping"})
    void aCrashIsNoReleaseAlthoughTheOperatorSeesOnlyTheLaterReport(String reason, String said) {
        hold("a", 100, 0);
        fold();
        now = now.plusSeconds(30);
        hold("b", 200, 0);
        now = now.plusSeconds(15);
        report("a", "False", reason, said);

        assertThat(fold().getFirst().ended()).isEqualTo("Vanished");
    }
}
