package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import org.yaml.snakeyaml.Yaml;

/** Builds the last commit as a release, and uses only that folder, on a cluster that has never seen Holdfast. */
@EnabledIfEnvironmentVariable(named = MachinesE2eTest.COMMAND, matches = ".+", disabledReason = "needs e2e/cluster")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-images")
class ReleaseE2eTest {

    private static final String VERSION = "1.2.3";
    private static final int MACHINE = 16;

    private final Path release;

    ReleaseE2eTest(@TempDir Path release) {
        this.release = release;
    }

    @BeforeAll
    void buildTheRelease() {
        build(VERSION, release).orThrow();
    }

    @Test
    void checkoutKeepsItsVersion() {
        assertThat(shell(Project.ROOT + "/holdfast --version")).isEqualTo("holdfast " + Project.VERSION + "\n");
    }

    @Test
    void mistakesChangeNothing(@TempDir Path empty) {
        assertThat(build("v1", empty).output()).contains("such as 0.1.0");
        assertThat(empty).isEmptyDirectory();
        assertThat(build(VERSION, release).output()).contains("is not empty");
    }

    @Test
    void eachFileHasItsChecksumAndEachImageItsSbom() {
        assertThat(shell("sha256sum -c checksums.txt").lines())
                .hasSameElementsAs(shell("ls")
                        .lines()
                        .filter(name -> !name.equals("checksums.txt"))
                        .map(name -> name + ": OK")
                        .toList());
        for (String image : List.of("operator", "sidecar", "local")) {
            assertThat(Kube.json(shell("cat holdfast-" + image + "-*.cdx.json"))
                            .at("/metadata/component/version")
                            .asText())
                    .isEqualTo(VERSION);
        }
    }

    @Test
    void eachClientHasItsPackage() {
        assertThat(shell("ls"))
                .contains(
                        "holdfast-go-" + VERSION + ".tar.gz",
                        "npm-holdfast-client-" + VERSION + ".tgz",
                        "holdfast_client-" + VERSION.replaceAll("-.*", ""));
    }

    @Test
    void supervisorPrintsTheVersion() {
        assertThat(shell("./holdfast-run-*-linux-$(go env GOARCH) --version").strip())
                .isEqualTo("holdfast-run " + VERSION);
    }

    @Test
    void projectGetsTheLibraries(@TempDir Path folder) throws IOException {
        shell("tar -xf holdfast-libraries-*.tar.gz -C " + folder);

        new LibraryUser(folder)
                .assertResolves(
                        VERSION,
                        "<repository><id>holdfast</id><url>"
                                + folder.resolve("holdfast-libraries").toUri() + "</url></repository>");
    }

    @Test
    void installationElectsAHolderAndEachProgramPrintsTheVersion(@TempDir Path programs) {
        shell("tar -xf kubectl-holdfast-*-linux-$(go env GOARCH).tar.gz -C " + programs);
        try (SmallCluster cluster = new SmallCluster(MACHINE)) {
            String login = "export KUBECONFIG=" + cluster.kubeconfig + " PATH=" + programs + ":$PATH; ";
            cluster.script("load", shell("realpath *.tar").lines().toArray(String[]::new));
            shell(login + "helm install holdfast holdfast-*.tgz --namespace holdfast-system --create-namespace --wait"
                    + " --set clusterNodeSet.image=" + Images.redis().orElseThrow());
            cluster.kube.apply("""
                    apiVersion: holdfast.dev/v1alpha1
                    kind: DistributedLock
                    metadata: {name: payments}
                    spec: {mode: Leader}
                    """);
            Site.eventually("the webhook admits a pod")
                    .ignoreExceptions()
                    .untilAsserted(() -> shell(login
                            + "kubectl run first --labels holdfast.dev/inject=true --annotations holdfast.dev/locks=payments --image "
                            + Images.app() + " -- sleep infinity"));

            shell(login + "kubectl wait dlock payments --for condition=Held --timeout 3m");

            assertThat(shell(login + "kubectl holdfast status payments")).contains("first");
            assertThat(shell(login + "kubectl holdfast version")).isEqualTo("kubectl-holdfast " + VERSION + "\n");
            assertThat(List.of("first -c holdfast", "-n holdfast-system deployment/holdfast-operator"))
                    .allSatisfy(pod -> assertThat(shell(login + "kubectl logs " + pod))
                            .contains("\"version\":\"" + VERSION + '"'));

            assertLocalImageServesItsNeighbor(cluster.kube, login);
        }
    }

    /**
     * A pod stands in for Compose, with the command and the health check of that file. The tests' base image has a Redis
     * server, which the public one lacks, so the pod hides it.
     */
    private void assertLocalImageServesItsNeighbor(Kube kube, String login) {
        JsonNode service = compose().at("/services/holdfast");
        ArrayNode check = service.at("/healthcheck/test").deepCopy();
        check.remove(0);
        String[] volume = service.at("/volumes/0").asText().split(":", 3);
        shell(login + "kubectl create configmap locks --from-literal none= --from-file locks="
                + Project.ROOT.resolve("local/" + volume[0]));
        kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata: {name: laptop}
                spec:
                  containers:
                    - name: local
                      image: %s
                      args: %s
                      readinessProbe: {exec: {command: %s}, periodSeconds: 2}
                      volumeMounts:
                        - {name: locks, subPath: locks, mountPath: %s}
                        - {name: locks, subPath: none, mountPath: /usr/bin/redis-server}
                    - {name: app, image: "%s", command: [sleep, infinity]}
                  volumes: [{name: locks, configMap: {name: locks}}]
                """.formatted(
                        service.path("image").asText().replace(Project.VERSION, VERSION),
                        service.path("command"),
                        check,
                        volume[1],
                        Images.app()));
        shell(login + "kubectl wait pod laptop --for condition=Ready --timeout 3m");

        String acquire =
                "curl -s -o /dev/null -w '%%{http_code} ' 127.0.0.1:%d/v1/locks/orders/keys/a/acquire -d '%s';";
        assertThat(kube.exec(
                        "laptop",
                        "app",
                        "sh",
                        "-c",
                        acquire.formatted(4040, "{\"wait\":\"30s\",\"autoRenew\":true}")
                                + acquire.formatted(4050, "{}")))
                .contains("201 409");
        assertThat(shell(login + "kubectl logs laptop -c local")).contains("of version 6.2");
    }

    private static JsonNode compose() {
        return new ObjectMapper()
                .valueToTree(new Yaml().load(Project.read(Project.ROOT.resolve("local/compose.yaml"))));
    }

    private static CommandResult build(String version, Path folder) {
        return CommandLine.of(
                        "env", // Each further platform takes minutes. The plugin's own test checks the archives of all.
                        "PLUGIN_PLATFORMS=linux/"
                                + CommandLine.of("go", "env", "GOARCH").output().strip(),
                        Project.ROOT.resolve(".github/build-release").toString(),
                        version,
                        folder.toString(),
                        "-Djib.from.image=" + System.getenv("HOLDFAST_E2E_BASE_IMAGE"))
                .timeout(Duration.ofMinutes(20))
                .run();
    }

    private String shell(String command) {
        return CommandLine.of("sh", "-c", "cd \"$0\"; " + command, release.toString())
                .output();
    }
}
