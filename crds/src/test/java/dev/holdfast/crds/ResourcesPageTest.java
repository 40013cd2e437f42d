package dev.holdfast.crds;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The reference page matches the checked-in definitions. */
class ResourcesPageTest {

    private static final Path PAGE = Path.of("..", "docs", "resources.md");

    /** The generated part of the page ends here. */
    private static final String MODES_HEADING = "\n## What works in each mode\n";

    /** To update the page, run {@code mvn -pl crds test -Dtest=ResourcesPageTest -Ddocs.update}. */
    @Test
    void pageMatchesTheDefinitions() throws IOException {
        List<CustomResourceDefinition> definitions = new ArrayList<>();
        for (String name : List.of("distributedlocks", "redisnodesets")) {
            definitions.add(Serialization.unmarshal(
                    Files.readString(Path.of(name + ".holdfast.dev-v1.yml")), CustomResourceDefinition.class));
        }
        String generated = ResourcesPage.of(definitions);
        if (System.getProperty("docs.update") != null) {
            String page = Files.readString(PAGE);
            Files.writeString(PAGE, generated + page.substring(page.indexOf(MODES_HEADING)));
        }
        assertThat(generatedPart()).isEqualTo(generated);
    }

    @Test
    void everyFieldHasAMeaning() throws IOException {
        assertThat(generatedPart().lines().filter(line -> line.startsWith("| `")))
                .isNotEmpty()
                .allSatisfy(row ->
                        assertThat(row.split("\\|", -1)[4].strip()).as(row).isNotEmpty());
    }

    private static String generatedPart() throws IOException {
        String page = Files.readString(PAGE);
        return page.substring(0, page.indexOf(MODES_HEADING));
    }
}
