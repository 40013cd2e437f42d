package dev.holdfast.crds;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.api.model.apiextensions.v1.JSONSchemaProps;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CrdsTest {

    private static final Path DIRECTORY = Path.of(".");
    private static final Path CHART = Path.of("../helm/holdfast/files/crds");

    /** To update the files, run {@code mvn -pl crds test -Dcrds.update}, and review the difference. */
    @Test
    void crdsMatchTheTypes(@TempDir Path scratch) throws IOException {
        Map<String, String> generated = CrdGenerator.generate(scratch);
        if (System.getProperty("crds.update") != null) {
            for (var file : generated.entrySet()) {
                Files.writeString(DIRECTORY.resolve(file.getKey()), file.getValue());
                Files.writeString(CHART.resolve(file.getKey()), file.getValue());
            }
        }
        assertThat(checkedIn()).isEqualTo(generated);
    }

    /** The operator keeps every resource in memory. */
    @Test
    void everyTextListAndMapHasALimit() throws IOException {
        Map<String, JSONSchemaProps> fields = new TreeMap<>();
        for (String file : checkedIn().values()) {
            var crd = Serialization.unmarshal(file, CustomResourceDefinition.class)
                    .getSpec();
            crd.getVersions()
                    .forEach(version -> collect(
                            crd.getNames().getKind(), version.getSchema().getOpenAPIV3Schema(), fields));
        }

        assertThat(fields)
                .containsKeys(
                        "DistributedLock.spec.exposure.service.ports[].targetPort",
                        "RedisNodeSet.spec.scheduling.nodeSelector.*",
                        "RedisNodeSet.status.conditions[].message");
        assertThat(fields.keySet())
                .filteredOn(path -> !hasLimit(fields.get(path)))
                .isEmpty();
    }

    private static void collect(String path, JSONSchemaProps schema, Map<String, JSONSchemaProps> fields) {
        fields.put(path, schema);
        schema.getProperties().forEach((name, field) -> collect(path + '.' + name, field, fields));
        if (schema.getItems() != null) {
            collect(path + "[]", schema.getItems().getSchema(), fields);
        }
        if (schema.getAdditionalProperties() != null) {
            collect(path + ".*", schema.getAdditionalProperties().getSchema(), fields);
        }
    }

    private static boolean hasLimit(@Nullable JSONSchemaProps schema) {
        if (schema == null || Boolean.TRUE.equals(schema.getXKubernetesPreserveUnknownFields())) {
            return false;
        }
        return switch (String.valueOf(schema.getType())) {
            case "integer", "number", "boolean" -> true;
            case "array" -> schema.getMaxItems() != null;
            case "object" ->
                schema.getAdditionalProperties() == null
                        || (schema.getMaxProperties() != null
                                && schema.getXKubernetesValidations().stream()
                                        .anyMatch(rule -> rule.getRule().contains("size(name) <=")));
            default -> schema.getMaxLength() != null || !schema.getEnum().isEmpty();
        };
    }

    private static Map<String, String> checkedIn() throws IOException {
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> found = Files.list(DIRECTORY)) {
            for (Path file :
                    found.filter(path -> path.toString().endsWith(".yml")).toList()) {
                files.put(file.getFileName().toString(), Files.readString(file));
            }
        }
        return files;
    }
}
