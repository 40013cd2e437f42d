package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** How .ci/slice chooses the slow tests for a change. */
@EnabledOnOs(OS.LINUX)
class SlicesTest {

    private static final String WORKERS = "sidecar/src/main/java/dev/holdfast/sidecar/workers/WorkerCoordinator.java";
    private static final String JAVA_CLIENT = "clients/java/src/main/java/dev/holdfast/client/";

    /** What users run. Pages, tests, test data and the tools of a build are not part of it. */
    private static final Pattern PRODUCT =
            Pattern.compile("(?!benchmarks/|e2e/)(?!.*([.]md|_test[.]go|/package-info[.]java)$)"
                    + "(?!.*/(tests?|testdata)/)(holdfast|crds/[^/]*[.]yml|(helm|examples|.*/src/(main|image)"
                    + "|clients/(go|python|node|kubectl|controller-runtime))/.*)");

    private static CommandLine slice(String... arguments) {
        return CommandLine.of(Project.ROOT.resolve(".ci/slice").toString()).with(arguments);
    }

    private static List<String> chosen(int rotation, String... paths) {
        String output = slice("--choose", Integer.toString(rotation))
                .input(String.join("\n", paths))
                .output();
        return List.of(output.strip().lines().toList().getLast().split(",", -1));
    }

    /** The lines that the lookup in .ci/slice-map prints for these paths. */
    private static List<String> lookUp(List<String> paths, String... options) {
        return CommandLine.of("awk")
                .with(options)
                .with("-f", Project.ROOT + "/.ci/slice-map.awk", Project.ROOT + "/.ci/slice-map", "-")
                .input(String.join("\n", paths))
                .output()
                .lines()
                .toList();
    }

    private static List<String> withoutSlices(List<String> paths) {
        List<String> missing = new ArrayList<>(paths);
        lookUp(paths).forEach(line -> missing.remove(line.substring(0, line.indexOf('\t'))));
        return missing;
    }

    /** The files of the project, including those that are not committed yet. */
    private static List<String> files() {
        assumeTrue(Files.exists(Project.ROOT.resolve(".git")), "needs a Git checkout");
        return CommandLine.of("git", "-C", Project.ROOT.toString(), "ls-files", "-co", "--exclude-standard")
                .output()
                .lines()
                .toList();
    }

    @Test
    void mostSpecificSliceComesFirstWhateverTheCommit() {
        for (int rotation : List.of(0, 7, 19)) {
            assertThat(chosen(rotation, WORKERS)).first().isEqualTo("workers");
            assertThat(chosen(rotation, JAVA_CLIENT + "KeyQueues.java")).first().isEqualTo("keys");
        }
    }

    @Test
    void firstChoiceOfOneFileComesBeforeTheSecondChoiceOfMany() {
        assertThat(chosen(0, JAVA_CLIENT + "KeyQueues.java", JAVA_CLIENT + "KeyCall.java", WORKERS))
                .containsExactly("keys", "workers");
    }

    @Test
    void touchedSlicesFillTheTimeBeforeAnyOthers() {
        for (int rotation : List.of(0, 7, 19)) {
            assertThat(chosen(rotation, "clients/controller-runtime/manager.go"))
                    .startsWith("controllers", "migration");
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
        assertThat(slice("--choose", "0").input(WORKERS).run().output())
                .contains("also run HOLDFAST_CI_SLICE=shards,sidecar .ci/run --slices-only");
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
    void everyFileOfTheProductHasSlices() {
        List<String> product =
                files().stream().filter(PRODUCT.asMatchPredicate()).toList();

        assertThat(product).contains(WORKERS, "clients/go/queue.go", "helm/holdfast/values.yaml");
        assertThat(withoutSlices(product))
                .as("files without slices; add them to .ci/slice-map")
                .isEmpty();
    }

    @Test
    void newFileInAFolderWithSeveralFeaturesHasNoSlices() {
        List<String> added = List.of(
                JAVA_CLIENT + "Added.java",
                "clients/go/added.go",
                "redlock/src/main/java/dev/holdfast/redlock/Added.java",
                "sidecar/src/main/java/dev/holdfast/sidecar/added/Added.java");

        assertThat(withoutSlices(added)).isEqualTo(added);
    }

    @Test
    void everyPatternAppliesToAFileAndEverySliceTestsOne() {
        List<String> files = files();

        assertThat(lookUp(files, "-v", "unused=1"))
                .as("patterns in .ci/slice-map that apply to no file")
                .isEmpty();
        assertThat(lookUp(files).stream()
                        .flatMap(line ->
                                Stream.of(line.substring(line.indexOf('\t') + 1).split(",")))
                        .distinct())
                .hasSameElementsAs(Slice.all().stream().map(Slice::name).toList());
    }

    @Test
    void campaignRunsOnlyIfItIsSelected() {
        assertThat(slice("none").output().strip().split("\\|"))
                .hasSize(Slice.all().size() + 2);
        assertThat(slice("all").output()).contains("campaign");
        assertThat(slice("campaign").output()).doesNotContain("campaign").contains("slice-keys");
    }

    @Test
    void unknownSliceIsRefusedWithTheKnownOnes() {
        CommandResult run = slice("shards,7").run();

        assertThat(run.succeeded()).isFalse();
        assertThat(run.output()).contains("no slice \"7\"", "webhook");
    }
}
