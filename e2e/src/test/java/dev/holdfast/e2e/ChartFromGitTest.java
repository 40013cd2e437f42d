package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Gets the chart as Argo CD and Flux do, with the folders and the values of their manifests in the install page. */
class ChartFromGitTest {

    private final Path folder;
    private final RenderedChart page = new RenderedChart(Pattern.compile("(?s)```yaml\\n(apiVersion:.*?)```")
            .matcher(Project.read(Project.ROOT.resolve("docs/install.md")))
            .results()
            .flatMap(block -> Manifests.read(block.group(1)).stream())
            .toList());

    ChartFromGitTest(@TempDir Path folder) {
        this.folder = folder;
    }

    @Test
    void argoCdRendersTheFolderOfAClone() throws IOException {
        JsonNode source = page.manifest("Application", "holdfast").at("/spec/source");
        Path values = values(source.at("/helm/valuesObject"));

        RenderedChart cloned = render(cloneOnly(source.at("/path").asText()), values);

        assertThat(cloned).isEqualTo(RenderedChart.chart(values)).isNotEqualTo(RenderedChart.chart());
        assertThat(cloned.names("CustomResourceDefinition")).hasSize(2);
    }

    /** Flux packages the folder, with the commit in the chart's version. */
    @Test
    void fluxPackagesTheFolderOfAClone() throws IOException {
        JsonNode release = page.manifest("HelmRelease", "holdfast").at("/spec");
        Path values = values(release.at("/values"));
        Path chart = cloneOnly(release.at("/chart/spec/chart").asText());
        String version = Project.VERSION + "+0123456789ab";
        Path metadata = chart.resolve("Chart.yaml");
        Files.writeString(metadata, Project.read(metadata).replaceFirst("(?m)^version: .*", "version: " + version));
        new Helm(chart).packageIt().withDestination(folder).call();

        RenderedChart packaged = render(folder.resolve("holdfast-" + version + ".tgz"), values);

        // The value of a label must not have a plus.
        assertThat(packaged.toString().replace("_0123456789ab", ""))
                .isEqualTo(RenderedChart.chart(values).toString());
    }

    private Path values(JsonNode values) throws IOException {
        return Files.writeString(folder.resolve("values.yaml"), values.toString());
    }

    private static RenderedChart render(Path chart, Path values) {
        return new RenderedChart(
                Manifests.read(RenderedChart.text(new Helm(chart).template().withValuesFile(values))));
    }

    /**
     * Commits the chart to a new repository, so that changes count before they are committed, and ignored files do not.
     * Returns one folder of a clone, away from all other files.
     */
    private Path cloneOnly(String path) throws IOException {
        assumeTrue(Executables.has("git"), "needs the program git");
        Path origin = folder.resolve("origin.git");
        Path clone = folder.resolve("clone");
        git("init", "--bare", origin.toString());
        String repository = "--git-dir=" + origin;
        String files = "--work-tree=" + Project.ROOT;
        git(repository, files, "add", Project.CHART.toString());
        git(repository, files, "commit", "--no-verify", "--no-gpg-sign", "--message=The chart");
        git("clone", "--depth=1", "file://" + origin, clone.toString());
        return Files.move(clone.resolve(path), folder.resolve("alone"));
    }

    private static void git(String... arguments) {
        CommandLine.of("git", "-c", "user.name=test", "-c", "user.email=test@example.com")
                .with(arguments)
                .output();
    }
}
