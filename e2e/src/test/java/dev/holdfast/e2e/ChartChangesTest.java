package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Keeps the table of {@link ChartChangesE2eTest} complete. */
class ChartChangesTest {

    private final JsonNode schema = Kube.json(Project.read(Project.CHART.resolve("values.schema.json")));

    @Test
    void eachValueOfTheSchemaHasARow() {
        assertThat(ValueChanges.batches().stream()
                        .flatMap(batch -> batch.changes().stream())
                        .map(ValueChange::name))
                .as("the rows of ValueChanges")
                .hasSameElementsAs(leaves("", schema).toList());
    }

    /** A list is one value, and so is a map with free keys. */
    private Stream<String> leaves(String path, JsonNode node) {
        if (node.has("$ref")) {
            return leaves(path, schema.at(node.get("$ref").asText().substring(1)));
        }
        return node.has("properties")
                ? node.get("properties")
                        .propertyStream()
                        .flatMap(field -> leaves(path + '.' + field.getKey(), field.getValue()))
                : Stream.of(path.substring(1));
    }
}
