package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SkippedSummaryTest {

    private static final Instant BUILD = Instant.parse("2026-01-01T00:00:00Z");

    @TempDir
    Path root;

    @Test
    void countsEachReasonOverAllModules() throws Exception {
        report("sidecar", BUILD, "<skipped message=\"install curl\"/>");
        report("clients/java", BUILD, """
                <skipped>org.opentest4j.TestAbortedException: Assumption failed: install curl
                  at somewhere</skipped>""");
        report("e2e", BUILD, """
                <skipped>org.opentest4j.TestAbortedException:
                assumption was not met due to: [install promtool]
                Expecting Optional to contain a value</skipped>""");

        assertThat(SkippedSummary.of(root, BUILD)).contains(":\n    2  install curl\n    1  install promtool\n");
    }

    @Test
    void isEmptyIfOnlyAnEarlierBuildSkippedTests() throws Exception {
        report("sidecar", BUILD.minusSeconds(1), "<skipped message=\"install curl\"/>");
        report("operator", BUILD, "");

        assertThat(SkippedSummary.of(root, BUILD)).isEmpty();
    }

    private void report(String module, Instant written, String result) throws IOException {
        Path file = Files.createDirectories(root.resolve(module + "/target/surefire-reports"))
                .resolve("TEST-a.xml");
        Files.writeString(file, "<testsuite><testcase>" + result + "</testcase></testsuite>");
        Files.setLastModifiedTime(file, FileTime.from(written));
    }
}
