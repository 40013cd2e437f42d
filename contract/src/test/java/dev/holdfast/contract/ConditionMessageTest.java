package dev.holdfast.contract;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ShardReport.OwnedShard;
import java.time.Instant;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConditionMessageTest {

    private static final int ROUNDS = 2000;

    /** Users choose the names of pods and locks, so a name may be one of the words that a message has. */
    private static final List<String> PARTS_OF_NAMES =
            List.of("starting", "stopping", "holdfast-run", "worker", "shards", "token", "-", ".", "0");

    private final Random random = new Random(7);

    /** The texts are those of the last release. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            holds payments with fencing token 1798013608249712                          | 1798013608249712 | 0 |
            holds workers in slot 1 with fencing token 1798797422215867                 | 1798797422215867 | 1 |
            without a worker, holds solo with fencing token 1798797426460837            | 1798797426460837 | 0 | WITHOUT_WORKER
            with holdfast-run, holds orders with fencing token 7                        | 7 | 0 | SUPERVISED
            short of CPU, holds orders with fencing token 7                             | 7 | 0 | SHORT_OF_CPU
            with holdfast-run, without a worker, holds orders in slot 2 with fencing token 7 | 7 | 2 | SUPERVISED WITHOUT_WORKER
            with holdfast-run, without a worker, short of CPU, holds orders with fencing token 7 | 7 | 0 | SUPERVISED WITHOUT_WORKER SHORT_OF_CPU
            """)
    void releasedMessageOfAHolderIsRead(String text, long token, int slot, @Nullable String flags) {
        ConditionMessage message = ConditionMessage.parse(text);

        assertThat(message.hold()).contains(new HoldReport(token, slot));
        assertThat(message.flags()).isEqualTo(flags(flags));
        assertThat(message.cause("Held")).isEmpty();
        assertThat(message.text()).isEqualTo(text);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Held        | holds 2 of 4 shards of parts                                  | | 0 |
            Held        | ready for 8 shards; short of CPU, holds 4 of 4 shards of jobs | | 8 | SHORT_OF_CPU
            Campaigning | no pod holds it                                               | CAMPAIGNING | 0 |
            Campaigning | with holdfast-run, without a worker, follows pod web-1        | CAMPAIGNING | 0 | SUPERVISED WITHOUT_WORKER
            Campaigning | ready for 16 shards; takes part, and has none of 8 shards     | CAMPAIGNING | 16 |
            Suspended   | the lock is suspended, so it does not campaign                | SUSPENDED | 0 |
            NoQuorum    | ready for 8 shards; starting: no quorum of nodes has answered yet | STARTING | 8 |
            NoQuorum    | short of CPU, no quorum: 1 of 3 nodes, 2 needed               | NO_QUORUM | 0 | SHORT_OF_CPU
            NotHeld     | stopping                                                      | STOPPING | 0 |
            NotHeld     | short of CPU, unhealthy: hands over: its application is not healthy or does not run | UNHEALTHY | 0 | SHORT_OF_CPU
            NotHeld     | earlier-lock: it does not hold an earlier lock, so it does not campaign; no pod holds it | LACKS_EARLIER_LOCK | 0 |
            NotHeld     | not-polling: its application does not ask for shards, or has resigned; it takes part after GET /v1/locks/jobs | NOT_ASKING | 0 |
            NotHeld     | other-shard-count: pod web-1 has 4 shards and this pod has 8, so it takes none until all pods with 4 have ended | OTHER_SHARD_COUNT | 0 |
            """)
    void releasedMessageWithoutATokenIsRead(
            String reason, String text, @Nullable Cause cause, int nextShards, @Nullable String flags) {
        ConditionMessage message = ConditionMessage.parse(text);

        assertThat(message.cause(reason)).isEqualTo(Optional.ofNullable(cause));
        assertThat(message.nextShards()).isEqualTo(nextShards);
        assertThat(message.flags()).isEqualTo(flags(flags));
        assertThat(message.hold()).isEmpty();
        assertThat(message.connectionFailure()).isEmpty();
        assertThat(message.text()).isEqualTo(text);
    }

    @Test
    void holderAddsTheFormatNumberIfItFitsAfterTheFlags() {
        int shortened = 0;
        for (int i = 0; i < ROUNDS; i++) {
            String lock = name();
            HoldReport hold = new HoldReport(random.nextLong(1L << random.nextInt(1, 53)), random.nextInt(50));
            Set<Flag> flags = anyOf(Flag.SUPERVISED, Flag.WITHOUT_WORKER, Flag.SHORT_OF_CPU);
            String report = "holds " + lock + (hold.slot() == 0 ? "" : " in slot " + hold.slot())
                    + " with fencing token " + hold.token();
            String expected = workerFlags(flags) + cpuFlag(flags) + "format 8, " + report;
            if (expected.length() > 160) {
                expected = workerFlags(flags) + cpuFlag(flags) + report;
            }
            if (expected.length() > 160) {
                expected = workerFlags(flags) + report;
                shortened++;
            }

            assertThat(readBack(ConditionMessage.of(lock, hold, flags), expected)
                            .hold())
                    .contains(hold);
            assertThat(expected).hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
        }
        assertThat(shortened).isPositive();
    }

    @Test
    void holderOfShardsAddsTheFormatNumberAfterTheFlags() {
        for (int i = 0; i < ROUNDS; i++) {
            String lock = name();
            int next = anyNextShards();
            Set<Flag> flags = anyOf(Flag.SHORT_OF_CPU);
            var shards = new ShardReport(random.nextInt(2, 65), List.of(new OwnedShard(1, 7, Instant.EPOCH)));
            String expected =
                    confirmation(next) + cpuFlag(flags) + "format 8, holds 1 of " + shards.of() + " shards of " + lock;

            ConditionMessage read =
                    readBack(ConditionMessage.of(lock, shards, flags).readyFor(next), expected);

            assertThat(read.nextShards()).isEqualTo(next);
            assertThat(read.hold()).isEmpty();
        }
    }

    @Test
    void candidateAddsTheFormatNumberUnlessItFollowsAPod() {
        Set<Cause> seen = EnumSet.noneOf(Cause.class);
        for (int i = 0; i < ROUNDS; i++) {
            // Only a lock of mode Shards has a next number, and only a Leader lock has the flags about workers.
            int next = anyNextShards();
            Set<Flag> flags = next == 0
                    ? anyOf(Flag.SUPERVISED, Flag.WITHOUT_WORKER, Flag.SHORT_OF_CPU)
                    : anyOf(Flag.SHORT_OF_CPU);
            CandidateReport report = anyReport();
            String text = report.conditionMessage();
            String expected = confirmation(next)
                    + (report.reason().equals("Campaigning") ? workerFlags(flags) : "")
                    + (text.startsWith("starting") || text.startsWith("stopping") ? "" : cpuFlag(flags))
                    + (text.startsWith("follows pod ") ? "" : "format 8, ")
                    + text;

            ConditionMessage read = readBack(ConditionMessage.of(report, flags).readyFor(next), expected);

            assertThat(read.cause(report.reason())).contains(report.cause());
            assertThat(read.hold()).isEmpty();
            seen.add(report.cause());
        }
        assertThat(seen).containsOnly(Cause.values());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "it rests", "ready for 0 shards; ", "ready for 99999999999 shards; ", "short of CPU"})
    void otherTextsMeanNothing(String text) {
        assertThat(ConditionMessage.parse(text)).isEqualTo(new ConditionMessage(0, Set.of(), text));
    }

    @Test
    void flagsOfThePriorityHideNeitherTokenNorCause() {
        for (int i = 0; i < ROUNDS; i++) {
            Set<Flag> flags = new HashSet<>(anyOf(Flag.SUPERVISED, Flag.SHORT_OF_CPU, Flag.FAILING));
            Flag ofApplication =
                    List.of(Flag.WITHOUT_WORKER, Flag.NEVER_ASKED, Flag.ASKING).get(random.nextInt(3));
            flags.add(ofApplication);
            HoldReport hold = new HoldReport((1L << 52) - 1, random.nextInt(50));
            CandidateReport report = anyReport();

            String ofHolder = ConditionMessage.of(name(), hold, flags).text();
            ConditionMessage ofStandby = ConditionMessage.of(report, flags);

            assertThat(ofHolder).hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
            assertThat(ConditionMessage.parse(ofHolder).flags()).contains(ofApplication);
            assertThat(HoldReport.parseFromMessage(ofHolder)).contains(hold);
            assertThat(ConditionMessage.parse(ofStandby.text())).isEqualTo(ofStandby);
            assertThat(Cause.of(report.reason(), ofStandby.text())).contains(report.cause());
        }
    }

    @Test
    void flagsOfAHandOverFitIntoTheLongestMessageOfAHolder() {
        HoldReport hold = new HoldReport((1L << 52) - 1, 49);
        Set<Flag> flags = Set.of(Flag.SUPERVISED, Flag.SHORT_OF_CPU, Flag.ASKING, Flag.AWAITING_WORK, Flag.OVERDUE);

        String text = ConditionMessage.of("x".repeat(63), hold, flags).text();

        assertThat(text).hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
        assertThat(ConditionMessage.parse(text).flags()).contains(Flag.AWAITING_WORK, Flag.OVERDUE);
        assertThat(ConditionMessage.parse(text).hold()).contains(hold);
    }

    @Test
    void revisionIsReadBackAndHidesNothing() {
        int omitted = 0;
        for (int i = 0; i < ROUNDS; i++) {
            Optional<String> revision = Optional.of("%08x".formatted(random.nextInt()));
            Set<Flag> flags = anyOf(Flag.SUPERVISED, Flag.SHORT_OF_CPU, Flag.ASKING, Flag.HAND_OVER_TIMEOUT);
            CandidateReport report = anyReport();
            ConditionMessage plain = random.nextBoolean()
                    ? ConditionMessage.of(name(), new HoldReport((1L << 52) - 1, random.nextInt(50)), flags)
                    : ConditionMessage.of(report, flags).readyFor(anyNextShards());

            ConditionMessage read =
                    ConditionMessage.parse(plain.withRevision(revision).text());

            boolean fits = plain.text().length() + "settings 0123abcd, ".length() <= ConditionMessage.MAX_LENGTH;
            omitted += fits ? 0 : 1;
            assertThat(read.revision()).isEqualTo(revision.filter(_ -> fits));
            assertThat(read)
                    .returns(plain.flags(), ConditionMessage::flags)
                    .returns(plain.nextShards(), ConditionMessage::nextShards)
                    .returns(plain.hold(), ConditionMessage::hold)
                    .returns(plain.stuckKeyHolder(), ConditionMessage::stuckKeyHolder)
                    .returns(plain.cause(report.reason()), it -> it.cause(report.reason()));
            assertThat(plain.withRevision(Optional.empty())).isEqualTo(plain);
        }
        assertThat(omitted).isBetween(1, ROUNDS / 2);
    }

    @Test
    void standbyWithARevisionStillFollowsItsHolder() {
        ConditionMessage message = ConditionMessage.of(CandidateReport.campaigning(Optional.of("web-1")), Set.of())
                .withRevision(Optional.of("0123abcd"));

        assertThat(message.text()).isEqualTo("settings 0123abcd, follows pod web-1");
        assertThat(message.follows("web-1")).isTrue();
    }

    @Test
    void holderOfAStuckKeyIsReadBack() {
        for (int i = 0; i < ROUNDS; i++) {
            Optional<String> holder = Optional.of(name()).filter(_ -> random.nextBoolean());
            String text = ConditionMessage.of(CandidateReport.keyStuck(holder), Set.of())
                    .withRevision(Optional.of("0123abcd"))
                    .text();

            assertThat(text).hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
            assertThat(ConditionMessage.parse(text).stuckKeyHolder()).isEqualTo(holder);
            assertThat(ConditionMessage.parse(text).revision()).contains("0123abcd");
        }
    }

    @Test
    void flagOfALaterVersionHidesNothing() {
        assertThat(ConditionMessage.parse("without a worker, with a new flag, holds orders with fencing token 7"))
                .matches(message -> message.has(Flag.WITHOUT_WORKER))
                .returns(Optional.of(new HoldReport(7, 0)), ConditionMessage::hold);
        assertThat(ConditionMessage.parse("short of CPU, with a new flag, unhealthy: it rests")
                        .cause("NotHeld"))
                .contains(Cause.UNHEALTHY);
        assertThat(ConditionMessage.parse("asking, with a new flag, format 9, follows pod web-1"))
                .matches(message -> message.follows("web-1"))
                .matches(message -> !message.follows("web") && !message.follows("1"));
    }

    /** The operator of format 7 compares the whole report, to find a standby that reaches the API server. */
    @Test
    void standbyWritesNothingBetweenItsFlagsAndTheHolder() {
        ConditionMessage message =
                ConditionMessage.of(CandidateReport.campaigning(Optional.of("web-1")), Set.of(Flag.values()));

        assertThat(ConditionMessage.parse(message.text()).report()).isEqualTo("follows pod web-1");
    }

    @ParameterizedTest
    @EnumSource
    void connectionFailureStaysWithinWhatOperatorsRead(ConnectionFailure failure) {
        String text = ConditionMessage.of(failure.addTo(CandidateReport.noQuorum(4, 9, 5)), Set.of(Flag.values()))
                .readyFor(64)
                .text();

        assertThat(text).contains("format 8").hasSizeLessThanOrEqualTo(ConditionMessage.MAX_LENGTH);
        assertThat(ConditionMessage.parse(text).connectionFailure()).contains(failure);
    }

    /** Checks the text, and that the parser finds the same flags in it as the searches of the kubectl plugin do. */
    private static ConditionMessage readBack(ConditionMessage written, String expected) {
        assertThat(written.text()).isEqualTo(expected);
        ConditionMessage read = ConditionMessage.parse(expected);
        assertThat(read).isEqualTo(written);
        assertThat(read.has(Flag.SUPERVISED)).isEqualTo(expected.startsWith("with holdfast-run, "));
        assertThat(read.has(Flag.WITHOUT_WORKER)).isEqualTo(expected.contains("without a worker, "));
        assertThat(read.has(Flag.SHORT_OF_CPU)).isEqualTo(expected.contains("short of CPU, "));
        return read;
    }

    private static String confirmation(int nextShards) {
        return nextShards == 0 ? "" : "ready for " + nextShards + " shards; ";
    }

    private static String workerFlags(Set<Flag> flags) {
        return (flags.contains(Flag.SUPERVISED) ? "with holdfast-run, " : "")
                + (flags.contains(Flag.WITHOUT_WORKER) ? "without a worker, " : "");
    }

    private static String cpuFlag(Set<Flag> flags) {
        return flags.contains(Flag.SHORT_OF_CPU) ? "short of CPU, " : "";
    }

    private CandidateReport anyReport() {
        Optional<String> holder = Optional.of(name()).filter(_ -> random.nextBoolean());
        List<CandidateReport> reports = CandidateReportTest.reportsOfEachKind(name(), holder);
        return reports.get(random.nextInt(reports.size()));
    }

    /** Has up to 63 characters, like the name of a lock. */
    private String name() {
        String name = random.ints(random.nextInt(1, 20), 0, PARTS_OF_NAMES.size())
                .mapToObj(PARTS_OF_NAMES::get)
                .collect(joining());
        return name.substring(0, Math.min(name.length(), 63));
    }

    private int anyNextShards() {
        return random.nextBoolean() ? 0 : random.nextInt(2, 65);
    }

    private Set<Flag> anyOf(Flag... flags) {
        return Stream.of(flags).filter(_ -> random.nextBoolean()).collect(toSet());
    }

    private static Set<Flag> flags(@Nullable String names) {
        return names == null
                ? Set.of()
                : Stream.of(names.split(" ", -1)).map(Flag::valueOf).collect(toSet());
    }
}
