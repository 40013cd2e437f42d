package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pages that promise something name the tests that keep it. A promise must not outlive its test. */
class NamedTestsTest {
    private static final Path ROOT = Path.of("..");
    private static final Pattern NAMED = Pattern.compile("`([A-Z]\\w+Test)`");

    @ParameterizedTest
    @ValueSource(strings = {"SECURITY.md", "e2e/README.md"})
    void everyNamedTestExists(String page) throws IOException {
        var named = NAMED.matcher(Files.readString(ROOT.resolve(page)))
                .results()
                .map(found -> found.group(1) + ".java")
                .toList();

        assertThat(named).isNotEmpty().isSubsetOf(testFiles());
    }

    @Test
    void everyClaimAboutSecurityNamesATest() throws IOException {
        var rows = Files.readString(ROOT.resolve("SECURITY.md"))
                .replaceAll(".*\\R\\|---.*", "") // The headers of the tables claim nothing.
                .lines()
                .filter(line -> line.startsWith("| "))
                .toList();

        assertThat(rows).isNotEmpty().allMatch(row -> NAMED.matcher(row).find(), "names a test");
    }

    private static List<String> testFiles() throws IOException {
        try (Stream<Path> files = Files.walk(ROOT)) {
            return files.filter(file -> file.toString().contains("/src/test/java/"))
                    .map(file -> String.valueOf(file.getFileName()))
                    .toList();
        }
    }
}
