package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the rendered chart with snapshots for three sets of values, so that a review shows every change. */
class ChartSnapshotsTest {

    private static final Path FOLDER = Path.of("src/test/resources/dev/holdfast/e2e/chart");

    /** With {@code -Dgolden.update}, the test writes the snapshots instead of comparing them. Review the difference. */
    private static final boolean UPDATE = System.getProperty("golden.update") != null;

    @ParameterizedTest
    @ValueSource(strings = {"default", "minimal", "production"})
    void rendersTheSnapshot(String name) throws IOException {
        Path golden = FOLDER.resolve(name + ".manifests.yaml");

        String made = withoutDefinitions(RenderedChart.text(FOLDER.resolve(name + ".values.yaml")));
        if (UPDATE) {
            Files.writeString(golden, made);
        }

        assertThat(made).contains("kind: Deployment");
        assertThat(golden).hasContent(made);
    }

    /**
     * Leaves out the CRDs and the dashboard, which are copies of files and have their own tests. Also leaves out the
     * version, or each release would change every snapshot.
     */
    private static String withoutDefinitions(String yaml) {
        return Stream.of(yaml.split("(?m)^---$", -1))
                        .filter(document -> document.contains("kind:"))
                        .filter(document -> !document.contains("\nkind: CustomResourceDefinition\n"))
                        .map(document -> document.replaceFirst("(?s)(\n  holdfast\\.json:).*", "$1"))
                        .map(document -> document.strip().replace(Project.VERSION, "VERSION"))
                        .collect(Collectors.joining("\n---\n"))
                + "\n";
    }
}
