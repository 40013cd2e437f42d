package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandResult;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists the public API of a built source tree: the names that programs may depend on, one per line. Metrics, conditions
 * and routes come from their reference pages, which other tests compare with the code.
 */
record PublicNames(Path root) {

    private static final List<String> LIBRARIES =
            List.of("redlock", "crds", "clients/java", "clients/jdbc", "clients/shedlock", "clients/spring");

    /** The keys of a schema whose own keys or elements are names. */
    private static final Set<String> KEYS_CONTAINING_NAMES =
            Set.of("paths", "parameters", "responses", "properties", "enum");

    SortedSet<String> all() {
        return Stream.of(
                        find("alert", "helm/holdfast/files/alerts.yaml", "(?<=alert: )\\w+"),
                        find("condition-or-reason", "docs/troubleshooting.md", "(?<=`)([A-Z][a-z]+)+(?=`)"),
                        find("launcher", "holdfast", "(?m)(?<=^  )--?[a-z-]+|HOLDFAST_\\w+"),
                        find("operator", "helm/holdfast/templates/operator/deployment.yaml", "HOLDFAST_\\w+"),
                        metrics(),
                        schema("http", "sidecar/src/main/resources/dev/holdfast/sidecar/http/openapi.yaml", ""),
                        schema(
                                "DistributedLock",
                                "crds/distributedlocks.holdfast.dev-v1.yml",
                                "/spec/versions/0/schema/openAPIV3Schema"),
                        schema(
                                "RedisNodeSet",
                                "crds/redisnodesets.holdfast.dev-v1.yml",
                                "/spec/versions/0/schema/openAPIV3Schema"),
                        LIBRARIES.stream().flatMap(this::members))
                .flatMap(names -> names)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** What a release records. An internal name that an earlier release has recorded stays in that release's file. */
    List<String> guaranteedNames() {
        InternalNames internal = new InternalNames(root);
        return all().stream().filter(name -> !internal.contains(name)).toList();
    }

    private Stream<String> find(String kind, String file, String pattern) {
        return matches(Project.read(root.resolve(file)), pattern).map(name -> kind + " " + name);
    }

    private static Stream<String> matches(String text, String pattern) {
        return Pattern.compile(pattern).matcher(text).results().map(found -> found.group());
    }

    /** Each metric with its type and its labels, and each label with its values. */
    private Stream<String> metrics() {
        return Project.read(root.resolve("docs/metrics.md"))
                .lines()
                .filter(line -> line.startsWith("| `"))
                .map(line -> line.replace("`", "").split(" *\\| *", -1))
                .flatMap(cells -> Stream.of(cells[3].split(", ", -1))
                        .map(each -> String.join(" ", "metric", cells[1], cells[2], each)
                                .strip()));
    }

    private Stream<String> schema(String kind, String file, String pointer) {
        return names(
                kind,
                "",
                Manifests.read(Project.read(root.resolve(file))).getFirst().at(pointer));
    }

    private static Stream<String> names(String path, String key, JsonNode node) {
        Map<String, JsonNode> children = new HashMap<>();
        node.forEachEntry(children::put);
        if (node.isArray()) {
            for (int i = 0; i < node.size(); i++) {
                JsonNode element = node.get(i);
                // Values and parameters may change their order.
                children.put(
                        element.isValueNode()
                                ? element.asText()
                                : element.path("name")
                                        .asText(element.path("$ref").asText(Integer.toString(i))),
                        element);
            }
        }
        return children.entrySet().stream().flatMap(child -> {
            String name = child.getKey().equals("properties") ? path : path + " " + child.getKey();
            return Stream.concat(
                    Stream.of(name).filter(_ -> KEYS_CONTAINING_NAMES.contains(key)),
                    names(name, child.getKey(), child.getValue()));
        });
    }

    /** The public types of a library, with their public and protected members. */
    private Stream<String> members(String module) {
        StringWriter listing = new StringWriter();
        PrintWriter output = new PrintWriter(listing);
        Stream<String> classes = Project.files(root.resolve(module).resolve("target/classes"), ".*\\.class").stream()
                .map(Path::toString);
        int code = ToolProvider.findFirst("javap")
                .orElseThrow()
                .run(
                        output,
                        output,
                        Stream.concat(Stream.of("-protected", "-constants"), classes)
                                .toArray(String[]::new));
        String text = new CommandResult(code, listing.toString()).orThrow();
        List<String> hidden = matches(text, "(?m)^(?!public)[a-z ]*(class|interface) [\\w.$]+")
                .map(line -> line.replaceAll(".* ", "") + "$")
                .toList();
        return Pattern.compile("(?ms)^public [a-z ]*(?:class|interface) ([\\w.$]+).*?\\{(.*?)^}")
                .matcher(text)
                .results()
                .filter(type -> hidden.stream().noneMatch(type.group(1)::startsWith))
                .flatMap(type -> type.group(2)
                        .lines()
                        .filter(member -> !member.matches(".* (toString|hashCode|equals)\\(.*"))
                        .map(member -> ("java " + type.group(1) + " "
                                        + member.strip()
                                                .replaceAll("\\b(public|final|synchronized) |java\\.([a-z]+\\.)+", ""))
                                .strip()));
    }
}
