package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;

/** Checks the chart's notes, and its annotations for Artifact Hub. */
class ChartWordsTest {

    private static final Pattern LINK = Pattern.compile("/blob/main/([^\\s#]+)");
    private static final Pattern LOCK = Pattern.compile("(?s)<<EOF\n(.*?)\nEOF\n");

    @Test
    void notesLinkToPagesThatExist() throws IOException {
        List<String> pages =
                LINK.matcher(notes()).results().map(found -> found.group(1)).toList();

        assertThat(pages)
                .isNotEmpty()
                .allSatisfy(page -> assertThat(Project.ROOT.resolve(page)).isRegularFile());
    }

    @Test
    void notesCreateALock() throws IOException {
        var lock = LOCK.matcher(notes());
        assertThat(lock.find()).isTrue();

        var created = Manifests.read(lock.group(1)).getFirst();
        var example = Manifests.read(Files.readString(Project.ROOT.resolve("examples/leader-election/lock.yaml")))
                .getFirst();
        assertThat(created.at("/apiVersion")).isEqualTo(example.at("/apiVersion"));
        assertThat(created.at("/kind")).isEqualTo(example.at("/kind"));
    }

    @Test
    void annotationListsTheCrds() throws IOException {
        JsonNode listed = annotation("crds");

        assertThat(listed).hasSize(2);
        for (JsonNode crd : listed) {
            Path file = Project.CRDS.resolve(crd.at("/name").asText() + "-v1.yml");
            JsonNode spec = Manifests.read(Files.readString(file)).getFirst().at("/spec");
            assertThat(crd.at("/kind").asText())
                    .isEqualTo(spec.at("/names/kind").asText());
            assertThat(crd.at("/version").asText())
                    .isEqualTo(spec.at("/versions/0/name").asText());
        }
    }

    @Test
    void annotationHasTheLeaderElectionExample() throws IOException {
        var ours = Manifests.read(Files.readString(Project.ROOT.resolve("examples/leader-election/lock.yaml")));

        assertThat(annotation("crdsExamples")).containsExactlyElementsOf(ours);
    }

    @Test
    void annotationListsAllDefaultImages() throws IOException {
        var values = Manifests.read(Files.readString(Project.CHART.resolve("values.yaml")))
                .getFirst();

        var images = StreamSupport.stream(annotation("images").spliterator(), false)
                .map(image -> image.at("/image").asText())
                .toList();

        String redis = RenderedChart.chart()
                .manifest("CustomResourceDefinition", "redisnodesets.holdfast.dev")
                .at("/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/image/default")
                .asText();

        assertThat(images)
                .containsExactly(
                        values.at("/operator/image/repository").asText() + ':' + Project.VERSION,
                        values.at("/sidecar/image/repository").asText() + ':' + Project.VERSION,
                        redis);
    }

    @Test
    void manualsCommandPrintsTheImagesForAMirror() throws IOException {
        assumeTrue(Executables.has("helm"), "needs helm on the PATH");
        String command = ManualSection.of("install.md", "Install without public registries")
                .text()
                .lines()
                .filter(line -> line.startsWith("    helm show chart"))
                .findAny()
                .orElseThrow();

        String output = CommandLine.of("sh", "-c", "cd \"$0\" && " + command, Project.ROOT.toString())
                .output();

        assertThat(output.lines())
                .containsExactlyElementsOf(annotation("images").findValuesAsText("image"));
    }

    private static String notes() throws IOException {
        return Files.readString(Project.CHART.resolve("templates/NOTES.txt"));
    }

    private static JsonNode annotation(String name) throws IOException {
        JsonNode chart = Manifests.read(Files.readString(Project.CHART.resolve("Chart.yaml")))
                .getFirst();
        String text = chart.at("/annotations").path("artifacthub.io/" + name).asText();
        // Wraps the list in a mapping, because Manifests reads only mappings.
        return Manifests.read("it:\n" + text.indent(2)).getFirst().at("/it");
    }
}
