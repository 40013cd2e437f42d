package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Up to format 7, the CRDs stored {@code "Off"} as the default of {@code tls} and {@code readinessGate}. They have the
 * same values and rules as today's, so this test changes only the defaults to upgrade and to roll back.
 * {@link TlsUpgradeTest} has the cases that the API server refuses.
 */
@ExtendWith(RealApiServer.class)
@Tag("slice-redis-nodes")
class StoredOffTest {

    private static final String MANIFEST = """
            apiVersion: holdfast.dev/v1alpha1
            kind: RedisNodeSet
            metadata: {name: default}
            spec: {%1$s}
            ---
            apiVersion: holdfast.dev/v1alpha1
            kind: DistributedLock
            metadata: {name: payments}
            spec: {nodeSet: default, exposure: {%2$s}}
            """;

    private ApiServer server;
    private TestNamespace namespace;
    private TestReconcileLoops loops;
    private Path manifest;

    @BeforeEach
    void start(ApiServer given, @TempDir Path directory) {
        server = given;
        namespace = TestNamespace.create(server.client());
        loops = TestReconcileLoops.start(server, namespace);
        manifest = directory.resolve("manifest.yaml");
    }

    @AfterEach
    void stop() throws IOException {
        loops.close();
        setDefaults("Enabled", "Disabled");
    }

    @ParameterizedTest
    @CsvSource({
        "apply, false",
        "apply --server-side, false",
        "apply, true",
        "apply --server-side, true",
        "replace, true"
    })
    void oldManifestChangesNeitherRedisPodsNorTheLocksFile(String command, boolean spellsOff) throws IOException {
        setDefaults("Off", "Off");
        Files.writeString(
                manifest,
                spellsOff ? MANIFEST.formatted("tls: 'Off'", "readinessGate: 'Off'") : MANIFEST.formatted("", ""));
        send(command.equals("replace") ? "create" : command);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.list(StatefulSet.class).size() == 3);
        List.of(0, 1, 2).forEach(slot -> namespace.makeReady("holdfast-default-" + slot));
        namespace.awaitLock("payments", "Ready", "Ready");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> LockFile.ofJson(Json.parseObject(file()))
                                .nodeSet()
                                .clusterIps()
                                .size()
                        == 3);
        List<Object> before = redisNodesAndFile();
        assertThat(storedSpellings()).containsExactly("Off", "Off");

        setDefaults("Enabled", "Disabled");
        send(command);

        assertThat(storedSpellings()).containsExactly("Off", "Off");
        awaitReconciliation();
        assertThat(redisNodesAndFile()).isEqualTo(before);

        setDefaults("Off", "Off");
        send(command);

        assertThat(storedSpellings()).containsExactly("Off", "Off");
        awaitReconciliation();
        assertThat(redisNodesAndFile()).isEqualTo(before);
    }

    /** Retries, because {@code kubectl replace} conflicts with a concurrent write of the status. */
    private void send(String command) {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> kubectl(command + " -f " + manifest));
    }

    private String kubectl(String arguments) throws IOException {
        return server.kubectl(Stream.concat(Stream.of("-n", namespace.name()), Stream.of(arguments.split(" ")))
                .toArray(String[]::new));
    }

    private List<String> storedSpellings() throws IOException {
        return List.of(
                kubectl("get redisnodeset default -o jsonpath={.spec.tls}").strip(),
                kubectl("get distributedlock payments -o jsonpath={.spec.exposure.readinessGate}")
                        .strip());
    }

    private void awaitReconciliation() {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            RedisNodeSet set = namespace.nodeSet("default");
            DistributedLock lock = namespace.lock("payments");
            assertThat(set.getStatus().observedGeneration())
                    .isEqualTo(set.getMetadata().getGeneration());
            assertThat(lock.getStatus().observedGeneration())
                    .isEqualTo(lock.getMetadata().getGeneration());
        });
    }

    private String file() {
        return requireNonNull(namespace.configuration("payments"));
    }

    private List<Object> redisNodesAndFile() {
        return List.of(
                namespace.list(StatefulSet.class).stream()
                        .map(StatefulSet::getSpec)
                        .toList(),
                file());
    }

    private void setDefaults(String tls, String readinessGate) throws IOException {
        setDefault("redisnodesets", "tls", tls);
        setDefault("distributedlocks", "exposure/properties/readinessGate", readinessGate);
        Path probe = Files.writeString(
                manifest.resolveSibling("probe.yaml"),
                MANIFEST.formatted("", "").replace("{name: ", "{name: probe-"));
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(kubectl("create --dry-run=server -o jsonpath={.spec} -f " + probe))
                        .contains("\"tls\":\"" + tls + '"', "\"readinessGate\":\"" + readinessGate + '"'));
    }

    private void setDefault(String plural, String field, String value) {
        server.client()
                .apiextensions()
                .v1()
                .customResourceDefinitions()
                .withName(plural + ".holdfast.dev")
                .patch(PatchContext.of(PatchType.JSON), """
                        [{"op": "replace", "value": "%s",
                          "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/%s/default"}]
                        """.formatted(value, field));
    }
}
