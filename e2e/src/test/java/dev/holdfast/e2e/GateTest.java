package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the script e2e/gate with a stand-in for Maven, which writes the reports that each test chooses. */
@EnabledOnOs(OS.LINUX)
class GateTest {

    private static final String MAVEN = """
            #!/usr/bin/env bash
            [[ $* =~ -De2e.reports=(.*) ]] || exit 0
            reports=${BASH_REMATCH[1]}
            echo "mvn $*"
            mkdir -p "$reports"
            cp "${reports##*/}"/* "$reports" && ! grep -rq '<failure' "$reports"
            """;
    private static final String PASSED = "<testcase/>";
    private static final String FAILED = "  <failure message=\"too slow\">";

    @TempDir
    Path root;

    @Test
    void onlyTheFailedClassRunsAgainAndIsListedAtTheEnd() throws IOException {
        report("first", "Steady", PASSED);
        report("first", "Unlucky", FAILED);
        report("second", "Unlucky", PASSED);

        assertThat(gate().orThrow()).contains("-Dtest=*E2eTest,!Steady -D").endsWith("mend it:\n    Unlucky\n");
    }

    @Test
    void nothingRunsAgainIfAllPass() throws IOException {
        report("first", "Steady", PASSED);

        assertThat(gate().orThrow()).containsOnlyOnce("mvn ").doesNotContain("second");
    }

    @Test
    void secondFailureCounts() throws IOException {
        report("first", "Wrong", FAILED);
        report("second", "Wrong", FAILED);

        assertThatThrownBy(gate()::orThrow).hasMessageContaining("tests failed twice");
    }

    @Test
    void brokenGuaranteeCountsAtOnce() throws IOException {
        report("first", "TwoHolders", FAILED + Leaders.BROKEN);
        report("second", "TwoHolders", PASSED);

        assertThatThrownBy(gate()::orThrow).hasMessageContaining("a guarantee was broken");
    }

    private void report(String run, String testClass, String text) throws IOException {
        write(run + "/TEST-dev.holdfast.e2e." + testClass + ".xml", text);
    }

    private ProgramRun gate() throws IOException {
        for (String script : List.of("e2e/gate", ".ci/lib.sh")) {
            write(script, Project.read(Project.ROOT.resolve(script)));
        }
        write("bin/mvn", MAVEN);

        return ProgramRun.of(
                "env", "HOLDFAST_TEST_CACHE=" + root, "HOLDFAST_E2E_KUBECONFIG=unused", root + "/e2e/gate");
    }

    private void write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        assertThat(Files.writeString(file, text).toFile().setExecutable(true)).isTrue();
    }
}
