package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Properties of a report's text, for seeded random reports. */
class ClusterReportTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final int CASES = 2000;

    private final Random random = new Random(36);

    private String word(String letters, int longest) {
        StringBuilder word = new StringBuilder();
        random.ints(1 + random.nextInt(longest), 0, letters.length()).forEach(at -> word.append(letters.charAt(at)));
        return word.toString();
    }

    private ClusterReport anyReport() {
        Map<String, String> notes = new HashMap<>();
        for (int note = random.nextInt(4); note > 0; note--) {
            notes.put(word("ab.-0", 20), random.nextInt(4) == 0 ? "" : word("ab,:/0", 20));
        }
        return new ClusterReport(
                word("af09-", 64),
                Duration.ofMillis(random.nextInt(1_000_000_000)),
                Stream.generate(() -> random.nextBoolean() ? ClusterReport.NO_SERVER : word("af09", 12))
                        .limit(1 + random.nextInt(9))
                        .toList(),
                notes,
                Duration.ofMillis(random.nextInt(1_000_000)));
    }

    /** Operators of other versions read it. */
    @Test
    void textKeepsItsForm() {
        ClusterReport report = new ClusterReport(
                "id", Duration.ofSeconds(15), List.of("a1", "?", "c3"), Map.of("y", "2", "x", ""), Duration.ZERO);

        assertThat(report.toText(NOW)).isEqualTo("id 1800000000000 15000 a1,?,c3 x= y=2");
    }

    @Test
    void reportIsReadAsItWasWrittenAlsoWithTheWordsOfLaterVersions() {
        for (int i = 0; i < CASES; i++) {
            ClusterReport report = anyReport();
            String text = report.toText(NOW);

            assertThat(ClusterReport.parse(text, NOW)).as(text).contains(report);
            assertThat(ClusterReport.parse(text + ' ' + word("ab1, ", 9), NOW))
                    .as(text)
                    .contains(report);
        }
    }

    @Test
    void ageFollowsTheNodesClockAndIsNeverNegative() {
        for (int i = 0; i < CASES; i++) {
            ClusterReport report = anyReport();
            long later = random.nextLong(-2_000_000, 2_000_000);

            assertThat(ClusterReport.parse(report.toText(NOW), NOW + later).map(ClusterReport::age))
                    .contains(Duration.ofMillis(Math.max(0, report.age().toMillis() + later)));
        }
    }

    @Test
    void damagedTextIsNoReportOrOneThatCanBeWrittenAgain() {
        int refused = 0;
        for (int i = 0; i < CASES; i++) {
            StringBuilder text = new StringBuilder(anyReport().toText(NOW));
            int at = random.nextInt(text.length());
            text.replace(at, at + random.nextInt(30), word(" =,-+9999\n\0\u0663\ufffd", 25));

            Optional<ClusterReport> read = ClusterReport.parse(text.toString(), NOW);

            refused += read.isEmpty() ? 1 : 0;
            read.ifPresent(report -> assertThat(ClusterReport.parse(report.toText(NOW), NOW))
                    .as("%s", text)
                    .contains(report));
        }
        assertThat(refused).isBetween(CASES / 10, CASES * 9 / 10);
        assertThat(List.of("", "id 1 2", " 1 2 a", "id -1 2 a", "id 1 " + "9".repeat(20) + " a", "id; 1 2 a"))
                .allMatch(text -> ClusterReport.parse(text, NOW).isEmpty());
    }
}
