package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The rules for names and places that span modules. Each module's {@code ArchitectureTest} has its own. */
class LayoutTest {

    private static final List<String> MODULES = find("(?<=<module>)(?!examples)[^<]+", Project.ROOT.resolve("pom.xml"))
            .toList();

    /** Two public types of the libraries have each of these names. */
    private static final Set<String> RELEASED_TWICE = Set.of("Leadership", "Lease", "Work");

    /** A nested type is read with its outer one, so two of those may share a name. */
    @Test
    void nameOfAFileMeansOneThing() {
        List<Path> files = Project.sources(MODULES, "main");
        Map<String, Long> declared = files.stream()
                .flatMap(file -> find("(?m)^ *([a-z-]+ )*(class|record|@?interface|enum) [A-Z]\\w*", file))
                .collect(Collectors.groupingBy(line -> line.replaceAll(".* ", ""), Collectors.counting()));

        assertThat(files.stream().map(LayoutTest::name).distinct().filter(name -> declared.getOrDefault(name, 0L) != 1))
                .containsExactlyInAnyOrderElementsOf(RELEASED_TWICE);
    }

    @Test
    void architectureNamesEachModuleAndOnlyClassesThatExist() {
        Path page = Project.ROOT.resolve("ARCHITECTURE.md");
        Set<String> classes = Stream.of("main", "test", "testFixtures")
                .flatMap(kind -> Project.sources(MODULES, kind).stream())
                .map(LayoutTest::name)
                .collect(Collectors.toSet());

        assertThat(find("(?<=`)[A-Z]\\w+(?=`)", page)).isNotEmpty().allMatch(classes::contains, "is a class");
        assertThat(find("(?m)(?<=^\\| `)\\w+(?=/`)", page))
                .containsAll(MODULES.stream()
                        .map(module -> module.replaceFirst("/.*", ""))
                        .toList());
    }

    @Test
    void fixturesLiveApartFromTests() {
        assertThat(Project.sources(MODULES, "test"))
                .as("move a class without tests to src/testFixtures")
                .isNotEmpty()
                .allMatch(LayoutTest::hasTests);
        assertThat(Project.sources(MODULES, "testFixtures")).isNotEmpty().noneMatch(LayoutTest::hasTests);
    }

    private static boolean hasTests(Path file) {
        return name(file).endsWith("Test")
                || find("(?m)^ +@(Parameterized)?Test\\b", file).findAny().isPresent();
    }

    @Test
    void operatorAndSidecarRepeatNoNameOfTheContract() {
        List<String> names = Project.sources(List.of("contract"), "main").stream()
                .flatMap(file ->
                        find("\"(HOLDFAST_|[a-z.-]*holdfast\\.dev/|kubernetes/|/startupz|/heldz)[^\" ]*\"", file))
                .toList();

        assertThat(names).hasSizeGreaterThan(25);
        assertThat(Project.sources(List.of("sidecar", "operator", "local"), "main"))
                // The operator's own settings share some names with those of the sidecar.
                .filteredOn(file -> !name(file).equals("OperatorConfig"))
                .allSatisfy(file -> assertThat(names.stream().filter(Project.read(file)::contains))
                        .as("use the constants of contract/ in %s", name(file))
                        .isEmpty());
    }

    @Test
    void contractUsesOnlyJavaBase() {
        StringWriter listing = new StringWriter();
        PrintWriter output = new PrintWriter(listing);
        String classes = Project.ROOT.resolve("contract/target/classes").toString();

        ToolProvider.findFirst("jdeps").orElseThrow().run(output, output, classes);

        assertThat(listing.toString().lines().filter(line -> line.startsWith(" ") && !line.contains("jspecify")))
                .isNotEmpty()
                .allMatch(line -> line.endsWith(" java.base"));
    }

    private static Stream<String> find(String pattern, Path file) {
        return Pattern.compile(pattern).matcher(Project.read(file)).results().map(MatchResult::group);
    }

    private static String name(Path file) {
        return file.getFileName().toString().replace(".java", "");
    }
}
