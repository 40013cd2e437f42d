package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The page of threads has those that the code starts. */
class ThreadsPageTest {

    private static final List<String> MODULES = List.of(
            "redlock",
            "logging",
            "sidecar",
            "operator",
            "clients/java",
            "clients/jdbc",
            "clients/shedlock",
            "clients/spring");

    /** The first text after the creation of a thread is its name, or the beginning of its name. */
    private static final Pattern NAME =
            Pattern.compile("(?:Thread\\.of\\w+|new Thread|new Poller)\\([^\";]*\"([^\"]+)\"");

    private static final Pattern NAMELESS =
            Pattern.compile("startVirtualThread|newVirtualThreadPerTaskExecutor|Thread\\.of\\w+\\(\\)\\s*\\.start");

    private final String code =
            Project.sources(MODULES, "main").stream().map(Project::read).collect(Collectors.joining());

    @Test
    void everyThreadHasAName() {
        assertThat(NAMELESS.matcher(code).results().map(found -> found.group())).isEmpty();
    }

    @Test
    void pageNamesEveryThreadAndNoOther() {
        Set<String> started = names(NAME, code);
        Set<String> described = names(
                Pattern.compile("(?m)(?:^\\| |`, )`(?!vert\\.x|main)([a-z-]+)"),
                Project.read(Project.ROOT.resolve("THREADS.md"))
                        .lines()
                        .filter(line -> line.startsWith("| `"))
                        .map(line -> line.substring(0, line.indexOf('|', 1)))
                        .collect(Collectors.joining("\n")));

        assertThat(described).hasSizeGreaterThan(20).containsExactlyInAnyOrderElementsOf(started);
    }

    private static Set<String> names(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(found -> found.group(1)).collect(Collectors.toSet());
    }
}
