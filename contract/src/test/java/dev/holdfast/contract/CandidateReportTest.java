package dev.holdfast.contract;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.CandidateReport.Cause;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CandidateReportTest {

    /** One report of each kind. Those that name a lock or another pod use {@code name}. */
    static List<CandidateReport> reportsOfEachKind(String name, Optional<String> holder) {
        return List.of(
                CandidateReport.campaigning(holder),
                CandidateReport.withoutShard(16),
                CandidateReport.suspended(),
                CandidateReport.starting(),
                CandidateReport.noQuorum(1, 3, 2),
                CandidateReport.stopping(),
                CandidateReport.unhealthy().handingOver(),
                CandidateReport.unhealthy().watching(holder),
                CandidateReport.lacksEarlierLock().handingOver(),
                CandidateReport.lacksEarlierLock().watching(holder),
                CandidateReport.notAsking(name),
                CandidateReport.askingTooSeldom(Duration.ofSeconds(10)),
                CandidateReport.otherShardCount(name, 16, 32),
                CandidateReport.onDemand(),
                CandidateReport.keyStuck(holder));
    }

    private static Optional<Cause> cause(@Nullable String reason, @Nullable String message) {
        return ConditionMessage.parse(message).cause(reason);
    }

    /** Users choose the names of pods and locks, so a name may be one of the words that show a cause. */
    @Test
    void eachCauseIsReadBackWhateverTheNamesAre() {
        List<String> parts = List.of("starting", "stopping", "not", "ask", "healthy", "-", ".", "0");
        Random random = new Random(1);
        for (int i = 0; i < 500; i++) {
            String name = random.ints(random.nextInt(1, 4), 0, parts.size())
                    .mapToObj(parts::get)
                    .collect(Collectors.joining());
            Optional<String> holder = Optional.of(name).filter(_ -> random.nextBoolean());
            String marks = (random.nextBoolean() ? "ready for 8 shards; " : "")
                    + (random.nextBoolean() ? "short of CPU, " : "");
            List<CandidateReport> reports = reportsOfEachKind(name, holder);

            assertThat(reports)
                    .allSatisfy(report -> assertThat(cause(report.reason(), marks + report.conditionMessage()))
                            .contains(report.cause()))
                    .map(CandidateReport::cause)
                    .contains(Cause.values());
        }
    }

    @Test
    void theCodeDecidesWhateverTheWordsAre() {
        assertThat(cause("NotHeld", "earlier-lock: it is not healthy")).contains(Cause.LACKS_EARLIER_LOCK);
        assertThat(cause("NotHeld", "a-later-code: it is not healthy")).isEmpty();
    }

    @Test
    void anUnknownReportHasNoCause() {
        assertThat(cause(null, null)).isEmpty();
        assertThat(cause("NotHeld", "it rests")).isEmpty();
        assertThat(cause("NotHeld", "its application is not healthy")).isEmpty();
    }

    /** The plugin's rules are tested with those examples. */
    @Test
    void eachCauseHasAnExampleForThePluginAndItsPage() throws IOException {
        Pattern condition =
                Pattern.compile("\"type\": \"holdfast.dev/[^}]*\"reason\": \"(\\w+)\", \"message\": \"([^\"]*)\"");

        assertThat(condition
                        .matcher(Files.readString(Path.of("../clients/kubectl/testdata/examples.json")))
                        .results()
                        .flatMap(found -> cause(found.group(1), found.group(2)).stream())
                        .distinct())
                .as("add a pod to examples.json, and a rule to the plugin")
                .contains(Cause.values());
    }
}
