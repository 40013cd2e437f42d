package dev.holdfast.e2e;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The names that the manual of a source tree shows. A name is a word that a page prints as code, and that also occurs
 * in the source of the part of the product which the page describes. Each is written as {@code <part> <word>}.
 *
 * <p>This compares words, and needs no build. So it notices a name that is gone from a whole part, but not a changed
 * signature, or a common word that the part still uses for something else.
 */
record DocumentedNames(Path root) {

    /** @param pages a regular expression for paths below the root */
    private record Part(String name, String pages, List<String> sources) {}

    private static final List<Part> PARTS = List.of(
            new Part(
                    "resources",
                    "docs/resources.md",
                    List.of("crds/distributedlocks.holdfast.dev-v1.yml", "crds/redisnodesets.holdfast.dev-v1.yml")),
            new Part("http", "docs/http-api.md", List.of("sidecar/src/main/resources/dev/holdfast/sidecar/http")),
            new Part("metrics", "docs/monitoring.md", List.of("sidecar/src/main/java", "operator/src/main/java")),
            new Part("chart", "helm/holdfast/README.md", List.of("helm/holdfast")),
            new Part("redlock", "redlock/README.md", List.of("redlock/src/main/java")),
            client("controller-runtime", ""),
            client("go", ""),
            client("java", "src/main"),
            client("jdbc", "src/main"),
            client("kubectl", ""),
            client("node", "src"),
            client("python", "src"),
            client("shedlock", "src/main"),
            client("spring", "src/main"));

    /** The guides describe all parts. */
    private static final Part GUIDES = new Part(
            "guides",
            "README.md|docs/(?!resources|http-api)[\\w-]+\\.md",
            Stream.concat(
                            PARTS.stream().flatMap(part -> part.sources().stream()),
                            Stream.of("contract/src/main", "crds/src/main", "local/src/main", "holdfast"))
                    .distinct()
                    .toList());

    private static final String SOURCE_FILE = "holdfast|(?!.*_test\\.go).*\\.(java|go|py|ts|ya?ml|tpl|json)";
    private static final Pattern COMMENT_LINE = Pattern.compile("(?m)^\\s*(//|/\\*|\\*|#).*");

    /** A label or annotation, a route, or an identifier, which may have hyphens as options and headers do. */
    private static final Pattern WORD =
            Pattern.compile("([a-z-]+\\.)?holdfast\\.dev/[a-z-]*|/v1[\\w/{}.-]*[\\w}]|[A-Za-z]\\w{2,}(-\\w+)*");

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```|^ {4}[^\\n]*");
    private static final Pattern CODE_SPAN = Pattern.compile("`[^`\\n]+`");

    /** Members, calls, options and YAML keys. Most other words of a sample are its own variables and comments. */
    private static final Pattern NAME_IN_SAMPLE = Pattern.compile("(?<=[.@]|--)\\w[\\w-]*|[\\w./-]+(?=[(:])");

    private static Part client(String name, String sources) {
        return new Part(name, "clients/" + name + "/README.md", List.of("clients/" + name + "/" + sources));
    }

    /** The names that the manual shows, sorted. */
    List<String> inManual() {
        Set<String> inSource = inSource();
        return parts().flatMap(part -> pages(part)
                        .flatMap(page -> wordsInCode(Project.read(page)))
                        .map(word -> part.name() + " " + word))
                .filter(inSource::contains)
                .distinct()
                .sorted()
                .toList();
    }

    /** Each word of each part's source, except in comments and in the descriptions of schemas. */
    Set<String> inSource() {
        return parts().flatMap(part -> part.sources().stream()
                        .flatMap(source -> Project.files(root.resolve(source), SOURCE_FILE).stream())
                        .filter(file -> !root.relativize(file).toString().matches(".*/(test|testdata|node_modules)/.*"))
                        .flatMap(file -> matches(WORD, code(file)))
                        .distinct()
                        .map(word -> part.name() + " " + word))
                .collect(Collectors.toSet());
    }

    /** The words that Markdown prints as code. */
    static Stream<String> wordsInCode(String markdown) {
        return Stream.concat(
                        matches(CODE_SPAN, markdown),
                        matches(CODE_BLOCK, markdown).flatMap(sample -> matches(NAME_IN_SAMPLE, sample)))
                .flatMap(code -> matches(WORD, code));
    }

    private static Stream<Part> parts() {
        return Stream.concat(PARTS.stream(), Stream.of(GUIDES));
    }

    private Stream<Path> pages(Part part) {
        return Project.files(root, ".*\\.md").stream()
                .filter(page -> root.relativize(page).toString().matches(part.pages()));
    }

    private static String code(Path file) {
        String text = Project.read(file);
        if (!file.getFileName().toString().matches("openapi\\.yaml|.*\\.holdfast\\.dev-v1\\.yml")) {
            return COMMENT_LINE.matcher(text).replaceAll("");
        }
        List<JsonNode> schemas = Manifests.read(text);
        schemas.forEach(DocumentedNames::removeDescriptions);
        return schemas.stream().map(JsonNode::toString).collect(joining());
    }

    private static void removeDescriptions(JsonNode node) {
        if (node instanceof ObjectNode object) {
            object.remove(List.of("description", "summary", "example", "examples"));
        }
        node.forEach(DocumentedNames::removeDescriptions);
    }

    private static Stream<String> matches(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(MatchResult::group);
    }
}
