package dev.holdfast.crds;

import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceColumnDefinition;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinitionNames;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinitionVersion;
import io.fabric8.kubernetes.api.model.apiextensions.v1.JSONSchemaProps;
import io.fabric8.kubernetes.api.model.apiextensions.v1.ValidationRule;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the reference page from the definitions of the resources. */
final class ResourcesPage {

    private static final String HEADER = """
            <!-- The tables of fields are made from crds/*.yml; see ResourcesPageTest. -->
            # Resources and modes

            This page lists every field of Holdfast's two custom resources. The API server refuses an invalid value and says why. Write durations as in Go: `10s`, `1.5s`, `1m30s` or `500ms`.
            Fractions of a millisecond are ignored. Conditions and tolerations have the usual fields of Kubernetes. Entries of `status.holders` have the fields of `status.holder`.
            See also [the glossary](guarantees.md#glossary), [what works in each mode](#what-works-in-each-mode), and [what each condition means](runbook.md#conditions-of-a-distributedlock).
            """;

    /** Lists whose entries the header describes. */
    private static final Set<String> LISTS_DESCRIBED_IN_HEADER = Set.of("conditions", "tolerations", "holders");

    /** Values that the API server accepts only because stored resources and their manifests have them. */
    private static final Set<String> UNDOCUMENTED_SPELLINGS = Set.of("On", "Off");

    /** The part of a rule's message that describes valid values. */
    private static final Pattern CONSTRAINT_PATTERN = Pattern.compile("(?<=must be )[^;]+|never changes");

    private final StringBuilder page = new StringBuilder();

    private ResourcesPage() {}

    static String of(List<CustomResourceDefinition> definitions) {
        ResourcesPage page = new ResourcesPage();
        page.page.append(HEADER);
        definitions.forEach(page::write);
        return page.page.toString();
    }

    private void write(CustomResourceDefinition definition) {
        CustomResourceDefinitionNames names = definition.getSpec().getNames();
        CustomResourceDefinitionVersion version =
                definition.getSpec().getVersions().getFirst();
        JSONSchemaProps root = version.getSchema().getOpenAPIV3Schema();
        line("");
        line("## " + names.getKind());
        line("");
        line("`apiVersion: " + definition.getSpec().getGroup() + '/' + version.getName() + "`, `kind: "
                + names.getKind()
                + "`, namespaced. In kubectl, use `" + names.getPlural() + "` or the short name `"
                + String.join("`, `", names.getShortNames()) + "`. Columns: "
                + version.getAdditionalPrinterColumns().stream()
                        .map(CustomResourceColumnDefinition::getName)
                        .collect(Collectors.joining(", "))
                + '.');
        rules("The API server refuses an invalid name with this explanation", root);
        table("Spec", property(root, "spec"), "spec");
        table("Status", property(root, "status"), "status");
    }

    private void table(String title, JSONSchemaProps schema, String path) {
        line("");
        line("### " + title);
        line("");
        line("| field | type | default | meaning |");
        line("|---|---|---|---|");
        rows(schema, path);
    }

    private void rows(JSONSchemaProps schema, String path) {
        Map<String, JSONSchemaProps> properties = Objects.requireNonNullElse(schema.getProperties(), Map.of());
        List<String> required = Objects.requireNonNullElse(schema.getRequired(), List.of());
        properties.forEach((name, field) -> {
            String full = path + '.' + name;
            // The path without the leading spec or status.
            String shown = full.substring(full.indexOf('.') + 1);
            line("| `" + shown + "` | " + type(field) + " | " + defaultValueText(field, required.contains(name)) + " | "
                    + description(field) + " |");
            if (!LISTS_DESCRIBED_IN_HEADER.contains(name)) {
                rows(field, full);
                items(field).ifPresent(item -> rows(item, full + "[]"));
                if (field.getAdditionalProperties() != null) {
                    rows(field.getAdditionalProperties().getSchema(), full + ".<name>");
                }
            }
        });
    }

    private static Optional<JSONSchemaProps> items(JSONSchemaProps field) {
        return Optional.ofNullable(field.getItems()).map(items -> items.getSchema());
    }

    private static String type(JSONSchemaProps field) {
        if (Boolean.TRUE.equals(field.getXKubernetesIntOrString())) {
            return "number or name";
        }
        if (messages(field).anyMatch(DurationField.VALIDATION_MESSAGE::equals)) {
            return "duration";
        }
        if (field.getEnum() != null && !field.getEnum().isEmpty()) {
            return field.getEnum().stream()
                    .filter(value -> !UNDOCUMENTED_SPELLINGS.contains(value.asText()))
                    .map(value -> '`' + value.asText() + '`')
                    .collect(Collectors.joining(", "));
        }
        if (field.getAdditionalProperties() != null) {
            return "map of " + field.getAdditionalProperties().getSchema().getType() + 's';
        }
        return switch (field.getType()) {
            case "array" ->
                "list of "
                        + items(field)
                                .map(item -> item.getType().equals("object") ? "objects" : item.getType() + 's')
                                .orElse("objects");
            case "integer" -> "number";
            case String other -> other;
        };
    }

    private static String defaultValueText(JSONSchemaProps field, boolean required) {
        if (field.getDefault() != null) {
            return '`' + field.getDefault().asText() + '`';
        }
        return required ? "required" : "";
    }

    private static String description(JSONSchemaProps field) {
        return Stream.of(Stream.ofNullable(field.getDescription()), bounds(field), constraints(field))
                .flatMap(parts -> parts)
                .collect(Collectors.joining(" "))
                .replace("|", "\\|");
    }

    private static Stream<String> bounds(JSONSchemaProps field) {
        List<String> bounds = new ArrayList<>();
        if (field.getMinimum() != null && field.getMaximum() != null) {
            bounds.add("From " + plain(field.getMinimum()) + " to " + plain(field.getMaximum()) + '.');
        }
        if (field.getMaxItems() != null) {
            bounds.add(entries(field));
        }
        return bounds.stream();
    }

    private static String entries(JSONSchemaProps field) {
        return (field.getMinItems() == null ? "At most " : field.getMinItems() + " to ") + field.getMaxItems()
                + " entries.";
    }

    private static String plain(Number number) {
        return Long.toString(number.longValue());
    }

    /** The facts from the rules that the description does not mention. */
    private static Stream<String> constraints(JSONSchemaProps field) {
        return messages(field)
                .map(CONSTRAINT_PATTERN::matcher)
                .filter(Matcher::find)
                .map(Matcher::group)
                .distinct()
                .filter(fact -> !field.getDescription().toLowerCase(Locale.ROOT).contains(fact))
                .map(fact -> fact.substring(0, 1).toUpperCase(Locale.ROOT) + fact.substring(1) + '.');
    }

    private static Stream<String> messages(JSONSchemaProps field) {
        return Objects.requireNonNullElse(field.getXKubernetesValidations(), List.<ValidationRule>of()).stream()
                .map(ValidationRule::getMessage)
                .distinct();
    }

    private void rules(String about, JSONSchemaProps schema) {
        List<String> messages = messages(schema).toList();
        if (!messages.isEmpty()) {
            line("");
            line(about + ": "
                    + messages.stream().map(message -> '"' + message + '"').collect(Collectors.joining("; ")) + '.');
        }
    }

    private static JSONSchemaProps property(JSONSchemaProps schema, String name) {
        return Objects.requireNonNull(schema.getProperties().get(name), name);
    }

    private void line(String text) {
        page.append(text).append('\n');
    }
}
