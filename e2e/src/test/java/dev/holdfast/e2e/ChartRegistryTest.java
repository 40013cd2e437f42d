package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.marcnuri.helm.Helm;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Packages the chart, pushes it to a registry, and renders it from there, as for a release. */
class ChartRegistryTest {

    @Test
    void chartFromARegistryRendersLikeItsFolder(@TempDir Path folder) throws Exception {
        var program = Executables.find("docker-registry");
        assumeTrue(program.isPresent(), "needs the program docker-registry (Debian: docker-registry)");
        int port = FreePorts.pair();
        Path settings =
                Files.writeString(folder.resolve("registry.yaml"), """
                version: 0.1
                storage: {filesystem: {rootdirectory: %s}}
                http: {addr: "127.0.0.1:%d"}
                """.formatted(folder.resolve("registry"), port));
        Process registry = CommandLine.of(program.get().toString(), "serve", settings.toString())
                .start(folder.resolve("registry.log"));
        try {
            await().ignoreExceptions().until(() -> {
                new Socket(InetAddress.getLoopbackAddress(), port).close();
                return true;
            });
            String charts = "oci://127.0.0.1:" + port + "/charts";
            new Helm(Project.CHART).packageIt().withDestination(folder).call();
            Path archive = folder.resolve("holdfast-" + Project.VERSION + ".tgz");
            Helm.push()
                    .withChart(archive)
                    .withRemote(URI.create(charts))
                    .plainHttp()
                    .call();

            String pulled = RenderedChart.text(Helm.template(charts + "/holdfast")
                    .withVersion(Project.VERSION)
                    .plainHttp());

            assertThat(Manifests.read(pulled)).isEqualTo(RenderedChart.chart().manifests());
        } finally {
            registry.destroyForcibly().waitFor();
        }
    }
}
