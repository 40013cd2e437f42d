package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** Checks that pages show the current text of files, and that their links lead to files. */
class DocumentsTest {
    private static final Path ROOT = Path.of("..");
    private static final Path DOCS = ROOT.resolve("docs");
    private static final Pattern INCLUDED =
            Pattern.compile("<!-- the text of (\\S+) -->\n(?:\n```\\w*\n.*?\n```\n)?", Pattern.DOTALL);
    private static final Pattern LINK = Pattern.compile("\\]\\(([^)#\\s]*)(#[^)\\s]*)?\\)");

    private static final Pattern MANUAL_LINK = Pattern.compile("(docs/[a-z-]+\\.md)(#[a-z0-9-]+)?");

    /** The files in {@code compatibility} are what old releases wrote. */
    private static final String SOURCE_FILE =
            "(?!\\.\\./compatibility/).*(/holdfast|\\.(java|go|py|ts|js|ya?ml|tpl|txt))";

    /** Inline code, which may look like a link. */
    private static final Pattern CODE = Pattern.compile("`[^`\\n]+`");

    /** To update the pages, run {@code mvn -pl local -am test -Dtest=DocumentsTest -Ddocs.update}. */
    @Test
    void pagesShowTheCurrentFiles() throws IOException {
        var including = new ArrayList<Path>();
        for (var page : pages()) {
            var text = Files.readString(page);
            var included =
                    INCLUDED.matcher(text).replaceAll(found -> Matcher.quoteReplacement(include(found.group(1))));
            if (INCLUDED.matcher(text).find()) {
                including.add(page);
            }
            if (System.getProperty("docs.update") != null && !included.equals(text)) {
                Files.writeString(page, included);
            }
            assertThat(Files.readString(page)).as(page.toString()).isEqualTo(included);
        }
        assertThat(including).isNotEmpty();
    }

    private static String include(String file) {
        try {
            var language = file.substring(file.lastIndexOf('.') + 1)
                    .replace("py", "python")
                    .replace("mjs", "js");
            return "<!-- the text of %s -->\n\n```%s\n%s```\n"
                    .formatted(file, language, Files.readString(ROOT.resolve(file)));
        } catch (IOException e) {
            throw new AssertionError(file, e);
        }
    }

    @Test
    void linksLeadToFiles() throws IOException {
        var broken = new ArrayList<String>();
        int links = 0;
        for (var page : pages()) {
            var matcher = LINK.matcher(CODE.matcher(Files.readString(page)).replaceAll(""));
            while (matcher.find()) {
                var target = matcher.group(1);
                if (!target.contains(":")) {
                    links++;
                    if (!exists(target.isEmpty() ? page : page.resolveSibling(target), matcher.group(2))) {
                        broken.add(page + ": " + matcher.group());
                    }
                }
            }
        }
        assertThat(broken).isEmpty();
        assertThat(links).isPositive();
    }

    /** Derives the anchors of a page as GitHub does. */
    private static boolean exists(Path file, @Nullable String anchor) throws IOException {
        if (anchor == null || !Files.exists(file)) {
            return Files.exists(file);
        }
        return Files.readAllLines(Files.isDirectory(file) ? file.resolve("README.md") : file).stream()
                .filter(line -> line.startsWith("#"))
                .map(line -> "#"
                        + line.toLowerCase(Locale.ROOT)
                                .replaceAll("[^\\w -]", "")
                                .strip()
                                .replace(' ', '-'))
                .anyMatch(anchor::equals);
    }

    @ParameterizedTest
    @CsvFileSource(resources = "/released-links.txt", delimiter = ' ')
    void linkThatAReleasePrintsLeadsToItsSection(String link) throws IOException {
        var parts = MANUAL_LINK.matcher(link);

        assertThat(parts.matches()).isTrue();
        assertThat(exists(ROOT.resolve(parts.group(1)), parts.group(2))).isTrue();
    }

    /** Covers the links that alerts and messages print, and those in comments. */
    @Test
    void linksInTheCodeLeadToTheirSections() throws IOException {
        var broken = new ArrayList<String>();
        int links = 0;
        for (var file : files(SOURCE_FILE)) {
            var matcher = MANUAL_LINK.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
            while (matcher.find()) {
                links++;
                if (!exists(ROOT.resolve(matcher.group(1)), matcher.group(2))) {
                    broken.add(file + ": " + matcher.group());
                }
            }
        }
        assertThat(broken).isEmpty();
        assertThat(links).isPositive();
    }

    @Test
    void manualNamesNoCommitsAndNoTests() throws IOException {
        for (var page : pages()) {
            if (page.startsWith(DOCS)) {
                assertThat(Files.readString(page).replaceAll("<!--.*-->", ""))
                        .as(page.toString())
                        .doesNotContainPattern("`[0-9a-f]{7,8}`|[a-z2]Test\\b");
            }
        }
    }

    @Test
    void indexListsEveryPageForUsers() throws IOException {
        var index = DOCS.resolve("README.md");
        var listed = LINK.matcher(Files.readString(index))
                .results()
                .map(link -> index.resolveSibling(link.group(1)).normalize())
                .collect(Collectors.toSet());

        assertThat(pages())
                .filteredOn(page -> page.startsWith(DOCS) && !page.equals(index))
                .hasSizeGreaterThan(20)
                .allMatch(page -> listed.contains(page.normalize()), "is in docs/README.md");
    }

    private static List<Path> pages() throws IOException {
        return files(".*\\.md");
    }

    private static List<Path> files(String pathPattern) throws IOException {
        try (Stream<Path> files = Files.walk(ROOT)) {
            return files.filter(file -> file.toString().matches(pathPattern) && Files.isRegularFile(file))
                    .filter(file -> !file.toString().contains("/target/"))
                    .filter(file -> !file.toString().contains("/.git/"))
                    .filter(file -> !file.toString().contains("/node_modules/"))
                    .sorted()
                    .toList();
        }
    }
}
