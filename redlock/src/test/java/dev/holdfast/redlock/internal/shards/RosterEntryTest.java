package dev.holdfast.redlock.internal.shards;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.shards.RosterEntry.MemberState;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RosterEntryTest {

    private static final long SPARE = 20_000;

    private final Random random = new Random(37);

    private RosterEntry any() {
        return new RosterEntry(
                "pod-" + random.nextInt(100),
                Integer.toHexString(random.nextInt()),
                random.nextLong(Long.MAX_VALUE),
                random.nextLong(Long.MAX_VALUE),
                random.nextInt(2, Shards.MAX_SHARDS + 1),
                List.of(MemberState.values()).get(random.nextInt(MemberState.values().length)),
                random.nextLong(),
                random.nextLong(),
                random.nextInt(1_200_000),
                random.nextInt(RosterEntry.NO_ROUND_ROBIN_OFFSET, 4),
                random.nextBoolean());
    }

    private static RosterEntry entry(String pod, long since, long sequence, MemberState memberState) {
        return new RosterEntry(
                pod,
                "m",
                since,
                sequence,
                64,
                memberState,
                1L << 63,
                2,
                SPARE,
                RosterEntry.NO_ROUND_ROBIN_OFFSET,
                false);
    }

    /** Other versions read this text. */
    @Test
    void textHasItsReleasedForm() {
        assertThat(entry("a", 5, 7, MemberState.TAKES).toText()).isEqualTo("a m 5 7 64 TAKES 8000000000000000 2 20000");
    }

    /** Readers find each word by its position, and take the tenth as an offset only if it has only digits. */
    @Test
    void failingPodAppendsAWordAfterTheOffset() {
        RosterEntry failing = new RosterEntry(
                "a", "m", 5, 7, 64, MemberState.FULL, 1, 0, SPARE, RosterEntry.NO_ROUND_ROBIN_OFFSET, true);

        assertThat(failing.toText()).isEqualTo("a m 5 7 64 FULL 1 0 20000 -1 failing");
    }

    @Test
    void everyEntryComesBackFromItsTextAlsoWithWordsOfALaterVersion() {
        for (int i = 0; i < 1000; i++) {
            RosterEntry entry = any();

            assertThat(RosterEntry.parse(entry.toText())).contains(entry);
            assertThat(RosterEntry.parse(entry.toText() + " more words")).contains(entry);
        }
    }

    @Test
    void damagedTextIsNoEntryOrOneThatCanBeWrittenAgain() {
        int refused = 0;
        for (int i = 0; i < 3000; i++) {
            StringBuilder text = new StringBuilder(any().toText());
            int at = random.nextInt(text.length());
            text.replace(
                    at,
                    at + random.nextInt(30),
                    List.of("", " ", "-", "x", "9".repeat(20)).get(random.nextInt(5)));

            RosterEntry entry = RosterEntry.parse(text.toString()).orElse(null);
            if (entry == null) {
                refused++;
            } else {
                assertThat(RosterEntry.parse(entry.toText())).contains(entry);
            }
        }
        assertThat(refused).isBetween(1500, 2999);
    }

    @Test
    void laterJoinCountsAndThenTheLaterChange() {
        RosterEntry restarted = entry("a", 2, 1, MemberState.FULL);
        RosterEntry changed = entry("b", 1, 10, MemberState.GONE);
        long left = SPARE + 1;

        assertThat(RosterEntry.newestPerPod(Map.of(
                        entry("a", 1, 9, MemberState.TAKES).toText(),
                        left,
                        restarted.toText(),
                        left,
                        entry("b", 1, 9, MemberState.TAKES).toText(),
                        left,
                        changed.toText(),
                        left,
                        "no entry",
                        left)))
                .containsExactly(restarted, changed);
    }

    @Test
    void podThatHasNotWrittenInTimeOwnsNothingButKeepsItsCount() {
        RosterEntry lost = RosterEntry.newestPerPod(
                        Map.of(entry("a", 1, 1, MemberState.TAKES).toText(), SPARE))
                .getFirst();

        assertThat(lost)
                .isEqualTo(new RosterEntry(
                        "a", "m", 1, 1, 64, MemberState.LEAVES, 0, 0, SPARE, RosterEntry.NO_ROUND_ROBIN_OFFSET, false));
    }

    @Test
    void eachShardHasItsBitAndOnlyAPodThatTakesAwaitsOne() {
        RosterEntry takes = entry("a", 1, 1, MemberState.TAKES);

        assertThat(IntStream.range(0, 64).filter(takes::ownsShard)).containsExactly(63);
        assertThat(IntStream.range(0, 64).filter(takes::isWaitingForShard)).containsExactly(1);
        assertThat(entry("a", 1, 1, MemberState.FULL).isWaitingForShard(1)).isFalse();
    }
}
