package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** The script .ci/run runs each test, always or in a slice. It fails by itself if one of them is skipped. */
@EnabledOnOs(OS.LINUX)
@TestInstance(Lifecycle.PER_CLASS)
class EveryTestRunsTest {

    private static final List<String> CAMPAIGNS_AND_BENCHMARKS =
            List.of("GapCampaignE2eTest", "OperatorGrowth", "OperatorScale", "SharedRedisScale");

    private static final Pattern TEST = Pattern.compile("(?m)^ *@(\\w*Test|TestFactory|TestTemplate)\\b");
    private static final Pattern TAG = Pattern.compile("@(?:[\\w.]+\\.)?Tag\\(\"?([^\")]*)");

    private record Source(Path file, String text) {

        String name() {
            return file.getFileName().toString().replace(".java", "");
        }

        Set<String> tags() {
            return TAG.matcher(text).results().map(tag -> tag.group(1)).collect(Collectors.toSet());
        }

        boolean isAbstract() {
            return has("(abstract class|interface) " + name());
        }

        boolean has(String words) {
            return Pattern.compile(words + "\\b").matcher(text).find();
        }
    }

    private final List<Source> sources = Project.files(Project.ROOT, ".*\\.java").stream()
            .filter(file -> Project.ROOT.relativize(file).toString().contains("/src/test"))
            .map(file -> new Source(file, Project.read(file)))
            .toList();

    /** The tags that each slice leaves out. */
    private final List<Set<String>> slices = Slice.all().stream()
            .map(slice -> CommandLine.of(Project.ROOT.resolve(".ci/slice").toString(), slice.name())
                    .output())
            .map(tags -> Set.of(tags.strip().split("\\|")))
            .toList();

    @Test
    void onlyTheCampaignsAndBenchmarksRunInNoSlice() {
        assertThat(sources.stream()
                        .filter(source -> TEST.matcher(source.text()).find()
                                || source.name().endsWith("Test"))
                        .filter(source -> !runs(source))
                        .map(Source::name))
                .as("classes that no slice runs whole; end the name with Test, and use one slice in a file")
                .containsExactlyInAnyOrderElementsOf(CAMPAIGNS_AND_BENCHMARKS);
    }

    @Test
    void everyTagIsKnownAndEverySliceHasTests() {
        assertThat(sources.stream().flatMap(source -> source.tags().stream()).distinct())
                .hasSameElementsAs(
                        Stream.concat(Stream.of("thorough"), slices.stream().flatMap(Set::stream))
                                .toList());
    }

    /** A test with the tags of two slices would run in neither. */
    @Test
    void noTagIsInheritedFromAnotherFile() {
        assertThat(sources.stream()
                        .filter(source -> !source.tags().isEmpty())
                        .filter(source -> source.isAbstract()
                                || subclasses(source).findAny().isPresent())
                        .map(Source::name))
                .isEmpty();
    }

    private boolean runs(Source source) {
        if (source.isAbstract()) {
            return subclasses(source).anyMatch(this::runs);
        }
        boolean isInASlice = slices.stream().anyMatch(excluded -> Collections.disjoint(excluded, source.tags()));
        return (isInASlice && isFoundByMaven(source)) || isStartedByName(source.name());
    }

    private Stream<Source> subclasses(Source base) {
        return sources.stream()
                .filter(other ->
                        !other.file().equals(base.file()) && other.text().contains(base.name()))
                .filter(other -> other.has("(extends|implements) " + base.name()));
    }

    private static boolean isFoundByMaven(Source source) {
        return source.name().endsWith("Test");
    }

    private static boolean isStartedByName(String name) {
        return Project.read(Project.ROOT.resolve(".ci/run")).contains("-Dtest=" + name + '\n');
    }
}
