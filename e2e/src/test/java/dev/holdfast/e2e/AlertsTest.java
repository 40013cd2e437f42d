package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that alerts use only documented metrics, and that each one has a description and a runbook section. */
class AlertsTest {

    private static final String RUNBOOKS = "docs/runbook.md";
    private static final Pattern LABEL = Pattern.compile("\\$labels\\.(\\w+)");
    private static final Pattern SOUGHT = Pattern.compile("kubectl .* logs .* grep (?:-E )?'([^'\"]+)'");
    private static final Pattern NOT_PROVOKED_ROW = Pattern.compile("(?m)^\\| `(Holdfast\\w+)` \\| \\w");
    private static final Pattern HEADING = Pattern.compile("(?m)^### (\\w+)$");

    @Test
    void usesOnlyDocumentedMetrics() throws IOException {
        var reference = MetricsReference.read();

        assertThat(Alert.all()).hasSizeGreaterThan(10).allSatisfy(alert -> {
            assertThat(alert.query().series()).as(alert.name()).isNotEmpty();
            assertThat(alert.query().findUnknownNames(reference))
                    .as(alert.name())
                    .isEmpty();
        });
    }

    @Test
    void hasSummaryDescriptionAndRunbook() throws IOException {
        assertThat(Alert.all()).allSatisfy(alert -> {
            assertThat(alert.name()).startsWith("Holdfast");
            assertThat(alert.severity()).as(alert.name()).isIn("critical", "warning");
            assertThat(alert.annotation("summary")).as(alert.name()).isNotBlank();
            assertThat(alert.annotation("description")).as(alert.name()).hasSizeGreaterThan(100);
            assertThat(alert.annotation("runbook_url"))
                    .endsWith('/' + RUNBOOKS + '#' + alert.name().toLowerCase(Locale.ROOT));
        });
        assertThat(Alert.all()).extracting(Alert::name).doesNotHaveDuplicates();
    }

    /** Series that we write ourselves do not show that a rule matches its real failure. {@link AlertsE2eTest} does. */
    @Test
    void eachAlertIsProvokedOnAClusterOrListedWithItsReason() throws IOException {
        var provoked = AlertScenarios.all().stream()
                .flatMap(scenario -> scenario.alerts().stream())
                .distinct();

        assertThat(Stream.concat(provoked, AlertScenarios.ALERTS_WITHOUT_SCENARIO.stream()))
                .as("add a scenario to AlertScenarios for each new alert")
                .containsExactlyInAnyOrderElementsOf(
                        Alert.all().stream().map(Alert::name).toList());
        assertThat(NOT_PROVOKED_ROW
                        .matcher(Project.read(Project.ROOT.resolve("e2e/README.md")))
                        .results()
                        .map(row -> row.group(1)))
                .containsExactlyElementsOf(AlertScenarios.ALERTS_WITHOUT_SCENARIO);
    }

    /** If the query drops a label that the text uses, the text has a gap. */
    @Test
    void textUsesOnlyLabelsThatTheQueryKeeps() throws IOException {
        for (var alert : Alert.all()) {
            var text = alert.annotation("summary") + alert.annotation("description");
            var left = alert.query().groupings();
            if (!alert.query().text().contains(" by ")) {
                // A query without aggregation keeps all labels of its series.
                alert.query().series().forEach(series -> left.addAll(List.of("namespace", "pod", "kind")));
            }
            assertThat(LABEL.matcher(text).results().map(label -> label.group(1)))
                    .as(alert.name())
                    .allSatisfy(label -> assertThat(left).contains(label));
        }
    }

    @Test
    void runbookHasOneSectionForEachAlert() throws IOException {
        var page = Files.readString(Project.ROOT.resolve(RUNBOOKS));
        var headings =
                HEADING.matcher(page).results().map(heading -> heading.group(1)).toList();

        assertThat(headings)
                .containsExactlyElementsOf(Alert.all().stream().map(Alert::name).toList());
        for (var part : page.split("(?m)^### ", -1)) {
            var name = part.lines().findFirst().orElseThrow();
            if (headings.contains(name)) {
                assertThat(part).as(name).contains("**Cause:**", "**Impact:**", "**Check:**", "**Fix:**");
            }
        }
    }

    /** The table shows the severity of each alert, and how long its condition must last. */
    @Test
    void runbookTableListsEachAlert() throws IOException {
        var page = Files.readString(Project.ROOT.resolve(RUNBOOKS));

        assertThat(Alert.all())
                .allSatisfy(alert -> assertThat(page)
                        .contains("| [`%s`](#%s) | %s | %s |"
                                .formatted(
                                        alert.name(),
                                        alert.name().toLowerCase(Locale.ROOT),
                                        alert.severity(),
                                        alert.rule().path("for").asText("at once"))));
    }

    /** The runbook searches the logs for these texts, so the code must contain them. */
    @Test
    void runbookSearchesForLogLinesThatExist() throws IOException {
        var code = new StringBuilder();
        for (var module : List.of("sidecar", "operator")) {
            try (var files = Files.walk(Project.ROOT.resolve(module).resolve("src/main/java"))) {
                for (var file :
                        files.filter(it -> it.toString().endsWith(".java")).toList()) {
                    code.append(Files.readString(file));
                }
            }
        }
        var sought = SOUGHT.matcher(Files.readString(Project.ROOT.resolve(RUNBOOKS)))
                .results()
                .flatMap(line -> Stream.of(line.group(1).split("\\|", -1)))
                .toList();

        assertThat(sought)
                .hasSizeGreaterThan(4)
                .allSatisfy(text -> assertThat(code).containsPattern("log\\(\"[^\"]*" + Pattern.quote(text)));
    }
}
