package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** How .ci/slice chooses the slow tests for a change. */
@EnabledOnOs(OS.LINUX)
class SlicesTest {

    private static final String SHARDS = "redlock/src/main/java/dev/holdfast/redlock/election/ShardMembership.java";

    private static CommandLine slice(String... arguments) {
        return CommandLine.of(Project.ROOT.resolve(".ci/slice").toString()).with(arguments);
    }

    private static List<String> chosen(int rotation, String... paths) {
        String output = slice("--choose", Integer.toString(rotation))
                .input(String.join("\n", paths))
                .output();
        return List.of(output.strip().lines().toList().getLast().split(",", -1));
    }

    @Test
    void sliceThatMostPathsTouchComesFirstWhateverTheCommit() {
        for (int rotation : List.of(0, 7, 19)) {
            assertThat(chosen(rotation, SHARDS, "docs/shards.md")).first().isEqualTo("shards");
        }
    }

    @Test
    void changedTestTouchesItsOwnSlice() {
        assertThat(chosen(0, "e2e/src/test/java/dev/holdfast/e2e/ControllerE2eTest.java"))
                .first()
                .isEqualTo("controllers");
    }

    @Test
    void touchedSlicesThatDoNotFitAreNamed() {
        assertThat(slice("--choose", "0").input("contract/pom.xml").run().output())
                .containsPattern(
                        "also run HOLDFAST_CI_SLICE=format-4,format-5,last-release,older-formats,sidecar .*\nformat-3\n");
    }

    @Test
    void rotationReachesEverySliceWithinTheTimeOfARun() {
        List<Slice> all = Slice.all();
        List<List<String>> runs = IntStream.range(0, all.size())
                .parallel()
                .mapToObj(rotation -> chosen(rotation, "LICENSE"))
                .toList();

        assertThat(runs.stream().flatMap(List::stream))
                .containsAll(all.stream().map(Slice::name).toList());
        assertThat(runs)
                .allSatisfy(run -> assertThat(all.stream()
                                .filter(slice -> run.contains(slice.name()))
                                .mapToInt(Slice::minutes)
                                .sum())
                        .isBetween(10, 13));
    }

    @Test
    void everyPatternMatchesAFileAndAllCodeOfTheProductTouchesASlice() {
        List<String> files = Project.files(Project.ROOT, ".*").stream()
                .map(file -> Project.ROOT.relativize(file).toString())
                .filter(file -> !file.matches("(.*/)?(target|node_modules|\\.git)/.*"))
                .toList();
        List<Pattern> patterns = Slice.all().stream()
                .flatMap(slice -> slice.paths().stream())
                .map(pattern -> Pattern.compile(pattern, Pattern.CASE_INSENSITIVE))
                .toList();

        assertThat(patterns).allMatch(pattern -> files.stream().anyMatch(pattern.asPredicate()));
        assertThat(files)
                .filteredOn(file -> file.matches("(?!benchmarks/|e2e/)(.*/src/main|clients/[^/]+|helm)/.*"))
                .allMatch(file -> patterns.stream()
                        .anyMatch(pattern -> pattern.matcher(file).find()));
    }

    @Test
    void unknownSliceIsRefusedWithTheKnownOnes() {
        CommandResult run = slice("shards,7").run();

        assertThat(run.succeeded()).isFalse();
        assertThat(run.output()).contains("no slice \"7\"", "webhook");
    }
}
