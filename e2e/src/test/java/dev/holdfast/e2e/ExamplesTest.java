package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that every example is tested and listed. Needs no cluster. */
class ExamplesTest {

    private static final Path EXAMPLES = Project.ROOT.resolve("examples");
    private static final Path TESTS = Project.ROOT.resolve("e2e/src/test/java/dev/holdfast/e2e");
    private static final Pattern NAMED = Pattern.compile("Example\\.named\\(\"([^\"]+)\"\\)");
    private static final Pattern ROW = Pattern.compile("(?m)^\\|.*\\| \\[`([^`]+)`]\\(([^)]+)\\) \\|");

    @Test
    void endToEndTestsApplyEveryExample() throws IOException {
        Set<String> applied = new TreeSet<>();
        for (Path test : in(TESTS, file -> file.toString().endsWith("E2eTest.java"))) {
            NAMED.matcher(Files.readString(test)).results().forEach(found -> applied.add(found.group(1)));
        }

        assertThat(applied)
                .isEqualTo(folders(
                        folder -> !manifests(folder).isEmpty() || Files.isDirectory(folder.resolve("manifests"))));
    }

    @Test
    void readmeListsEveryExample() throws IOException {
        Set<String> named = new TreeSet<>();
        ROW.matcher(Files.readString(EXAMPLES.resolve("README.md"))).results().forEach(row -> {
            assertThat(row.group(2)).isEqualTo(row.group(1));
            named.add(row.group(1));
        });

        assertThat(named).isEqualTo(folders(_ -> true));
    }

    /** Examples must use public images, so that they run unchanged. The tests can replace these images. */
    @Test
    void examplesUseOnlyKnownImages() throws IOException {
        Set<String> images = new TreeSet<>();
        for (String folder : folders(_ -> true)) {
            for (Path manifest : manifests(EXAMPLES.resolve(folder))) {
                Pattern.compile("(?m)^ +image: (.+)$")
                        .matcher(Files.readString(manifest))
                        .results()
                        .forEach(found -> images.add(found.group(1)));
            }
        }

        assertThat(images).isEqualTo(new TreeSet<>(Images.exampleImages()));
    }

    private static Set<String> folders(Predicate<Path> matches) throws IOException {
        Set<String> names = new TreeSet<>();
        in(EXAMPLES, folder -> Files.isDirectory(folder) && matches.test(folder))
                .forEach(folder -> names.add(folder.getFileName().toString()));
        assertThat(names).isNotEmpty();
        return names;
    }

    private static List<Path> manifests(Path folder) {
        try {
            return in(folder, file -> file.toString().endsWith(".yaml"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Path> in(Path folder, Predicate<Path> matches) throws IOException {
        try (Stream<Path> found = Files.list(folder)) {
            return found.filter(matches).toList();
        }
    }
}
