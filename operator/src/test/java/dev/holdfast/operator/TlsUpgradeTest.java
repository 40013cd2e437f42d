package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A node set keeps its TLS setting while the CRD of the last release and the current one replace each other, although
 * their defaults differ. A changed setting would cut off every sidecar.
 */
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("thorough")
class TlsUpgradeTest {

    private static final Path RELEASED_CRD =
            Released.version("c9a72772").folder().resolve("redisnodesets-crd.yaml");
    private static final Path CURRENT_CRD = Path.of("../crds/redisnodesets.holdfast.dev-v1.yml");

    private static final String SHARED_SPEC =
            "{external: {clusters: [fra], credentialsSecret: login, nodes: {fra: {address: 'a:1', run: true}}}}";

    private ApiServer server;
    private TestNamespace namespace;
    private Path directory;

    @BeforeAll
    void startServer() {
        server = RealApiServer.startSecondServer();
    }

    @AfterAll
    void stopServer() {
        server.close();
    }

    @BeforeEach
    void installTheRelease(@TempDir Path given) throws IOException {
        directory = given;
        namespace = TestNamespace.create(server.client());
        install(RELEASED_CRD);
    }

    @ParameterizedTest
    @CsvSource({
        "apply, apply",
        "apply --server-side, apply --server-side",
        "create, apply",
        "create, apply --server-side --force-conflicts"
    })
    void aSetKeepsItsSettingWhenAManifestWithoutTlsIsAppliedAgain(String create, String apply) throws IOException {
        send(create, "old", "{}");

        install(CURRENT_CRD);
        assertThat(usesTls("old")).isFalse();
        send(apply, "old", "{pods: 7}");
        send(create, "new", "{}");

        assertThat(usesTls("old")).isFalse();
        assertThat(usesTls("new")).isTrue();

        install(RELEASED_CRD);
        assertThat(usesTls("new")).isTrue();
        send(apply, "old", "{pods: 8}");
        send(apply, "new", "{pods: 8}");

        assertThat(usesTls("old")).isFalse();
        assertThat(usesTls("new")).isTrue();
    }

    /**
     * A server-side apply after a client-side one also resets the fields that the manifest lacks. This API server has no
     * webhook, which would put the setting back; see {@link OwnNodesTest}.
     */
    @ParameterizedTest
    @CsvSource({"create, replace", "apply, apply --server-side"})
    void aCommandThatResetsFieldsIsRefusedUntilTheManifestNamesTheSetting(String create, String command)
            throws IOException {
        send(create, "old", "{}");
        send(create, "external", "{external: {endpoints: ['a:1']}}");

        install(CURRENT_CRD);
        send(create, "new", "{}");

        assertThatThrownBy(() -> sendTwice(command, "old", "{}")).hasMessageContaining("such as tls: Disabled");
        send(command, "old", "{tls: Disabled}");
        send(command, "external", "{external: {endpoints: ['a:1']}}");
        assertThat(usesTls("old")).isFalse();
        assertThat(usesTls("external")).isFalse();

        install(RELEASED_CRD);

        assertThatThrownBy(() -> sendTwice(command, "new", "{}")).hasMessageContaining("tls never changes");
        send(command, "new", "{tls: Enabled}");
        assertThat(usesTls("new")).isTrue();
    }

    @Test
    void aBackupKeepsTheSettingInBothDirections() throws IOException {
        send("apply", "old", "{}");
        install(CURRENT_CRD);
        send("apply", "new", "{}");

        restore("old", "old-copy");
        install(RELEASED_CRD);
        restore("new", "new-copy");

        assertThat(usesTls("old-copy")).isFalse();
        assertThat(usesTls("new-copy")).isTrue();
    }

    /** A refused value makes the operator the owner of all stored fields, which the next apply would reset. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theClustersRedisKeepsItsSettingWithValuesThatLackIt(boolean hadRefusedValue) throws IOException {
        applyValuesLikeTheRelease("{}");
        if (hadRefusedValue) {
            applyValuesLikeTheRelease("{tls: 'Off'}");
        }

        install(CURRENT_CRD);
        applyValues(Map.of("pods", 7));

        assertThat(usesTls("cluster")).isFalse();

        install(RELEASED_CRD);
        applyValuesLikeTheRelease("{pods: 8}");

        assertThat(usesTls("cluster")).isFalse();
    }

    @Test
    void aNewClustersRedisHasTlsAndKeepsItInARollback() throws IOException {
        install(CURRENT_CRD);
        applyValues(Map.of());
        applyValues(Map.of("pods", 7));

        install(RELEASED_CRD);
        applyValuesLikeTheRelease("{pods: 8}");

        assertThat(usesTls("cluster")).isTrue();
    }

    /** Applies the chart's {@code clusterNodeSet} with the current operator, and checks that nothing was refused. */
    private void applyValues(Map<String, Object> values) {
        try (ReconcileLoops leader = new ReconcileLoops(
                OperatorClient.builder().withConfig(server.config().build()),
                new FakeNodes(_ -> ""),
                Set.of(namespace.name()),
                new NodeSetSettings(namespace.name(), Duration.ofSeconds(1), Optional.of(values), "", false),
                Map.of(),
                Metrics.NOOP)) {
            leader.applyClusterNodeSet();
        }
        assertThat(namespace.nodeSet("cluster").getSpec().pods())
                .isEqualTo(values.getOrDefault("pods", RedisNodeSetSpec.PODS));
        assertThat(namespace.list(Event.class)).extracting(Event::getReason).doesNotContain("ConfigurationRefused");
    }

    /** Sends the request of the last release's operator, which has the same field manager as the current one. */
    private void applyValuesLikeTheRelease(String spec) throws IOException {
        send("apply --server-side --force-conflicts --field-manager=fabric8", "cluster", spec);
    }

    @ParameterizedTest
    @ValueSource(strings = {"apply", "apply --server-side", "replace"})
    void aSharedSetAcceptsItsOldManifestThatANewSetMayNotHave(String command) throws IOException {
        String create = command.equals("replace") ? "create" : command;
        send(create, "old", SHARED_SPEC);

        install(CURRENT_CRD);
        send(command, "old", SHARED_SPEC);

        assertThat(usesTls("old")).isFalse();
        assertThatThrownBy(() -> send(command, "old", SHARED_SPEC.replace("clusters:", "tls: Enabled, clusters:")))
                .hasMessageContaining("tls never changes");
        assertThatThrownBy(() -> send(create, "new", SHARED_SPEC)).hasMessageContaining("set external.tls: Enabled");

        install(RELEASED_CRD);
        if (command.equals("replace")) {
            // The release also guards the field spec.tls of an external set, which ignores it.
            assertThatThrownBy(() -> send(command, "old", SHARED_SPEC)).hasMessageContaining("spec.tls");
        } else {
            send(command, "old", SHARED_SPEC);
        }

        assertThat(usesTls("old")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"apply", "apply --server-side", "replace"})
    void aSharedSetDoesNotLoseTlsWithTheField(String command) throws IOException {
        install(CURRENT_CRD);
        send(
                command.equals("replace") ? "create" : command,
                "new",
                SHARED_SPEC.replace("clusters:", "tls: Enabled, clusters:"));

        assertThatThrownBy(() -> send(command, "new", SHARED_SPEC)).hasMessageContaining("tls never changes");
    }

    @Test
    void aSharedSetWithoutTlsCanBeRestored() throws IOException {
        send("apply", "old", SHARED_SPEC);
        install(CURRENT_CRD);

        restore("old", "from-backup");
        send("apply", "from-manifest", SHARED_SPEC.replace("clusters:", "tls: Disabled, clusters:"));

        assertThat(usesTls("from-backup")).isFalse();
        assertThat(usesTls("from-manifest")).isFalse();
    }

    /** Replaces the CRD, and waits until the API server uses it. Only the release has a default for external.tls. */
    private void install(Path crd) throws IOException {
        kubectl("apply --server-side --force-conflicts -f " + crd);
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptions()
                .until(() -> send(
                                        "create --dry-run=server -o jsonpath={.spec.external.tls}",
                                        "probe",
                                        "{external: {endpoints: ['a:1']}}")
                                .isBlank()
                        == crd.equals(CURRENT_CRD));
    }

    /** Creates a set from the stored form of another, as a backup tool does. */
    private void restore(String original, String copy) throws IOException {
        var set = Serialization.unmarshal(kubectl("get rns -o json " + original), GenericKubernetesResource.class);
        set.setMetadata(new ObjectMetaBuilder().withName(copy).build());
        server.client().resource(set).inNamespace(namespace.name()).create();
    }

    private boolean usesTls(String name) {
        return NodeSetNames.usesTls(namespace.nodeSet(name));
    }

    private String send(String command, String name, String spec) throws IOException {
        Path manifest = Files.writeString(directory.resolve("manifest.yaml"), """
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: %s}
                spec: %s
                """.formatted(name, spec));
        return kubectl(command + " -f " + manifest);
    }

    /** At the first server-side apply after a client-side one, kubectl reports a refusal only as a warning. */
    private void sendTwice(String command, String name, String spec) throws IOException {
        send(command, name, spec);
        send(command, name, spec);
    }

    private String kubectl(String arguments) throws IOException {
        return server.kubectl(Stream.concat(Stream.of("-n", namespace.name()), Stream.of(arguments.split(" ")))
                .toArray(String[]::new));
    }
}
