package dev.holdfast.crds;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.TextNode;
import dev.holdfast.contract.DurationText;
import io.fabric8.crdv2.generator.CRDGenerator;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.api.model.apiextensions.v1.JSONSchemaProps;
import io.fabric8.kubernetes.api.model.apiextensions.v1.ValidationRuleBuilder;
import io.fabric8.kubernetes.client.CustomResource;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Generates the CRDs from the Java types, and adds what the generator does not support. */
final class CrdGenerator {

    private static final String HEADER = "# Made from the types in crds/src/main/java; see CrdsTest.\n";

    /** The longest name of a label, including its prefix. */
    private static final long MAX_LABEL_KEY_LENGTH = 317;

    private static final long MAX_PORT_NAME_LENGTH = 15;

    private static final List<String> COLUMNS =
            List.of("Mode", "Holder", "Token", "Since", "Candidates", "Nodes", "Voting", "Quorum", "Ready", "Age");

    private static final Map<String, Optional<Duration>> DURATIONS = Map.of(
            "leaseDuration",
            Optional.of(DistributedLockSpec.DEFAULT_LEASE),
            "lockDelay",
            Optional.of(Duration.ZERO),
            "handOverTimeout",
            Optional.empty(),
            "shardHandOverTimeout",
            Optional.empty(),
            "maxHold",
            Optional.empty(),
            "maxLeaseDuration",
            Optional.of(RedisNodeSetSpec.DEFAULT_MAX_LEASE));

    private CrdGenerator() {}

    /** The text of each file, by file name. */
    static Map<String, String> generate(Path scratch) throws IOException {
        List<Class<? extends CustomResource<?, ?>>> kinds = List.of(DistributedLock.class, RedisNodeSet.class);
        var generator = new CRDGenerator().inOutputDir(scratch.toFile()).forCRDVersions("v1");
        kinds.forEach(generator::customResourceClasses);
        generator.detailedGenerate();
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> made = Files.list(scratch)) {
            for (Path file : made.toList()) {
                var crd = Serialization.unmarshal(Files.readString(file), CustomResourceDefinition.class);
                crd.getSpec().getVersions().forEach(version -> {
                    completeSchema(version.getSchema().getOpenAPIV3Schema());
                    version.setAdditionalPrinterColumns(version.getAdditionalPrinterColumns().stream()
                            .sorted(Comparator.comparingInt(column -> COLUMNS.indexOf(column.getName())))
                            .toList());
                    // The API server drops a zero, so each server-side apply by another manager would be a conflict.
                    version.getAdditionalPrinterColumns().stream()
                            .filter(column -> Objects.equals(column.getPriority(), 0))
                            .forEach(column -> column.setPriority(null));
                });
                // Not for a node set, because operators count only one without any status as new.
                if (crd.getSpec().getNames().getKind().equals(DistributedLock.KIND)) {
                    crd.getSpec()
                            .getVersions()
                            .forEach(version -> property(version.getSchema().getOpenAPIV3Schema(), "status")
                                    .setDefault(JsonNodeFactory.instance
                                            .objectNode()
                                            .put("observedGeneration", DistributedLock.UNSET_OBSERVED_GENERATION)));
                }
                String name = crd.getMetadata().getName() + "-v1.yml";
                files.put(name, HEADER + Serialization.asYaml(crd));
            }
        }
        return files;
    }

    private static void completeSchema(JSONSchemaProps root) {
        // Without this default, a resource without a spec would get no other defaults.
        JSONSchemaProps spec = property(root, "spec");
        spec.setDefault(JsonNodeFactory.instance.objectNode());
        spec.setDescription("The desired state. Every field has a default.");
        JSONSchemaProps status = property(root, "status");
        status.setDescription("The observed state, written by the operator.");
        JSONSchemaProps conditions = property(status, "conditions");
        conditions.setXKubernetesListType("map");
        conditions.setXKubernetesListMapKeys(List.of("type"));
        conditions
                .getItems()
                .getSchema()
                .setRequired(List.of("type", "status", "lastTransitionTime", "reason", "message"));
        conditions.setMaxItems(32L);
        // As in the conditions of Kubernetes.
        property(conditions.getItems().getSchema(), "message").setMaxLength(32_768L);
        property(conditions.getItems().getSchema(), "reason").setMaxLength(1024L);
        Optional.ofNullable(spec.getProperties().get("podAnnotations"))
                .ifPresent(annotations -> annotations
                        .getAdditionalProperties()
                        .getSchema()
                        .setMaxLength((long) RedisNodeSetSpec.MAX_ANNOTATION_CHARS));
        addSizeLimits(spec);
        addSizeLimits(status);
        DURATIONS.forEach((name, otherwise) -> {
            JSONSchemaProps duration = spec.getProperties().get(name);
            if (duration != null) {
                // That of a lock has no default of its own.
                boolean isOfLock =
                        name.equals("maxLeaseDuration") && spec.getProperties().containsKey("leaseDuration");
                describeDuration(duration, isOfLock ? Optional.empty() : otherwise);
            }
        });
        Optional.ofNullable(spec.getProperties().get("appHealth"))
                .ifPresent(health -> describeDuration(property(health, "startupTimeout"), Optional.empty()));
        describeIntegers(root);
        removeDuplicateRules(root);
    }

    /**
     * Describes a duration, because the generator treats durations as numbers. A rule checks its form, because the API
     * server would refuse with the regular expression of a pattern. The other rules apply only to a duration.
     */
    private static void describeDuration(JSONSchemaProps duration, Optional<Duration> otherwise) {
        String isDuration = "self.matches('" + DurationText.RESOURCE_PATTERN + "')";
        duration.setXKubernetesValidations(Stream.concat(
                        Stream.of(new ValidationRuleBuilder()
                                .withRule(isDuration)
                                .withMessage(DurationField.VALIDATION_MESSAGE)
                                .build()),
                        duration.getXKubernetesValidations().stream()
                                .map(rule -> new ValidationRuleBuilder(rule)
                                        .withRule('!' + isDuration + " || (" + rule.getRule() + ')')
                                        .build()))
                .toList());
        duration.setMaxLength(24L);
        otherwise.ifPresent(value -> duration.setDefault(new TextNode(DurationText.format(value))));
    }

    /** Removes duplicate rules. A record component has its annotations twice, on the field and on the accessor. */
    private static void removeDuplicateRules(JSONSchemaProps schema) {
        if (schema.getXKubernetesValidations() != null) {
            schema.setXKubernetesValidations(List.copyOf(new LinkedHashSet<>(schema.getXKubernetesValidations())));
        }
        if (schema.getProperties() != null) {
            schema.getProperties().values().forEach(CrdGenerator::removeDuplicateRules);
        }
        if (schema.getItems() != null && schema.getItems().getSchema() != null) {
            removeDuplicateRules(schema.getItems().getSchema());
        }
        if (schema.getAdditionalProperties() != null) {
            removeDuplicateRules(schema.getAdditionalProperties().getSchema());
        }
    }

    private static JSONSchemaProps property(JSONSchemaProps schema, String name) {
        return Objects.requireNonNull(schema.getProperties().get(name), name);
    }

    /** The API server refuses rules that may cost too much, and the operator keeps every resource in memory. */
    private static void addSizeLimits(JSONSchemaProps schema) {
        if ("string".equals(schema.getType())
                && schema.getMaxLength() == null
                && schema.getEnum().isEmpty()) {
            schema.setMaxLength(MAX_LABEL_KEY_LENGTH);
        }
        if (Boolean.TRUE.equals(schema.getXKubernetesIntOrString())) {
            schema.setMaxLength(MAX_PORT_NAME_LENGTH);
        }
        if (schema.getAdditionalProperties() != null) {
            schema.setMaxProperties(Objects.requireNonNullElse(schema.getMaxProperties(), 50L));
            addSizeLimits(schema.getAdditionalProperties().getSchema());
            schema.getXKubernetesValidations()
                    .add(new ValidationRuleBuilder()
                            .withRule("self.all(name, size(name) <= " + MAX_LABEL_KEY_LENGTH + ")")
                            .withMessage("a name has at most " + MAX_LABEL_KEY_LENGTH + " characters")
                            .build());
        }
        if (schema.getProperties() != null) {
            schema.getProperties().values().forEach(CrdGenerator::addSizeLimits);
        }
        if (schema.getItems() != null && schema.getItems().getSchema() != null) {
            addSizeLimits(schema.getItems().getSchema());
        }
    }

    private static void describeIntegers(JSONSchemaProps schema) {
        if ("integer".equals(schema.getType()) && schema.getFormat() == null) {
            schema.setFormat("int64");
        }
        if (schema.getProperties() != null) {
            schema.getProperties().values().forEach(CrdGenerator::describeIntegers);
        }
        if (schema.getItems() != null && schema.getItems().getSchema() != null) {
            describeIntegers(schema.getItems().getSchema());
        }
    }
}
