package dev.holdfast.benchmarks.gaps;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** The manual shows the figures of the last campaign. With {@code -Ddocs.update}, this test writes them. */
class GapsPageTest {

    private static final Path PAGE = Path.of("../docs/measurements.md");

    @Test
    void pageShowsTheFiguresOfTheResultFile() throws IOException {
        Gaps gaps = Gaps.parse(Files.readString(Path.of("reports/gaps.tsv")));
        String page = fill(Files.readString(PAGE), "gaps", gaps.table());
        if (System.getProperty("docs.update") != null) {
            Files.writeString(PAGE, page);
        }

        assertThat(Files.readString(PAGE))
                .as("write it again: mvn -pl benchmarks -am test -Dtest=GapsPageTest -Ddocs.update")
                .isEqualTo(page);
    }

    private static String fill(String page, String part, String text) {
        String start = "<!-- " + part + ", from benchmarks/reports/gaps.tsv -->\n";
        String end = "<!-- end of " + part + " -->\n";
        assertThat(page).containsSubsequence(start, end);
        return page.substring(0, page.indexOf(start)) + start + '\n' + text + '\n' + page.substring(page.indexOf(end));
    }
}
