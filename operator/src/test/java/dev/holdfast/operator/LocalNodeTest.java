package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.certificates.OpensslAuthority;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The objects of the node that a cluster runs for a shared set, on a real API server. Nothing connects to the nodes. */
@Tag("slice-clusters")
@ExtendWith(RealApiServer.class)
class LocalNodeTest {

    private static final String NODE = "holdfast-eu-2";

    private final ApiServer server;
    private final TestNamespace namespace;
    private final LoginSecret login;
    private final OpensslAuthority authority;
    private final FakeNodes nodes = new FakeNodes(_ -> "");
    private TestReconcileLoops loops;

    LocalNodeTest(ApiServer server, @TempDir Path scratch) throws Exception {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        this.login = new LoginSecret(namespace);
        this.authority = OpensslAuthority.create(scratch, OpensslAuthority.EC_KEY_COMMAND, "");
        this.loops = TestReconcileLoops.start(server, namespace, nodes, "waw");
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    /** @param witness the entry of this cluster's node */
    private void createSet(String witness) {
        namespace.createNodeSet("eu", """
                {image: 'redis:7.2', storage: {size: 1024Mi}, external: {clusters: [fra, dub], credentialsSecret: login, tls: Enabled,
                  nodes: {waw: %s, fra: {address: 'fra.invalid:1', run: true}, dub: {address: 'dub.invalid:1', run: true}}}}\
                """.formatted(witness));
    }

    private StatefulSet node() {
        return namespace.list(StatefulSet.class).getFirst();
    }

    private String mounted(String file) {
        return new String(login.mountedFiles(node()).getOrDefault(file, new byte[0]), UTF_8);
    }

    @Test
    void aWitnessRunsOnlyItsOwnNodeAndWritesNothingAgain() {
        login.write(authority, Map.of());
        createSet("{address: 'waw.invalid:7000', run: true, serviceAnnotations: {example.com/hostname: waw.invalid}}");
        namespace.awaitNodeSet("eu", "LocalNodeReady", "NodeAnswers");
        namespace.makeReady(NODE);
        namespace.awaitNodeSet("eu", "UpToDate", "AllReplaced");

        assertThat(namespace.list(StatefulSet.class)).singleElement().satisfies(node -> {
            assertThat(node.getMetadata().getName()).isEqualTo(NODE);
            assertThat(node.getSpec()
                            .getTemplate()
                            .getSpec()
                            .getContainers()
                            .getFirst()
                            .getImage())
                    .isEqualTo("redis:7.2");
            assertThat(node.getSpec().getVolumeClaimTemplates()).hasSize(1);
        });
        assertThat(namespace.list(Service.class)).singleElement().satisfies(service -> {
            assertThat(service.getMetadata().getAnnotations()).containsEntry("example.com/hostname", "waw.invalid");
            assertThat(service.getSpec().getType()).isEqualTo("LoadBalancer");
            assertThat(service.getSpec().getPorts().getFirst().getPort()).isEqualTo(7000);
            assertThat(service.getSpec().getPublishNotReadyAddresses()).isTrue();
            assertThat(node().getSpec().getTemplate().getMetadata().getLabels())
                    .containsAllEntriesOf(service.getSpec().getSelector());
        });
        assertThat(namespace.list(NetworkPolicy.class).getFirst().getSpec().getIngress())
                .singleElement()
                .satisfies(rule -> {
                    assertThat(rule.getFrom()).isEmpty();
                    assertThat(rule.getPorts()).hasSize(1);
                });
        assertThat(namespace.list(PodDisruptionBudget.class)).hasSize(1);
        assertThat(login.mountedFiles(node()))
                .containsOnlyKeys("redis.conf", "users.acl", "ca.crt", "tls.crt", "tls.key");
        assertThat(namespace.list(Secret.class))
                .filteredOn(secret -> secret.getData().containsKey("ca.key"))
                .extracting(secret -> secret.getMetadata().getName())
                .containsExactly("login");
        assertThat(NodeUser.parse(mounted("users.acl")))
                .containsExactly(new NodeUser(
                        "holdfast",
                        NodeUser.Rights.SCRIPTS,
                        "shared." + namespace.name() + ".eu",
                        List.of(NodeUser.hash("first"))));
        assertThat(namespace.nodeSetCondition("eu", "Ready").getReason()).isEqualTo("Ready");
        assertThat(namespace.nodeSetCondition("eu", "ClustersAgree").getReason())
                .isEmpty();
        assertThat(NodeSetResolution.of(namespace.nodeSet("eu"), "waw"))
                .isInstanceOfSatisfying(
                        NodeSetResolution.Waiting.class,
                        it -> assertThat(it.reason()).isEqualTo("ClusterNameMissing"));
        assertThat(NodeSetResolution.of(namespace.nodeSet("eu"), "fra"))
                .isInstanceOfSatisfying(
                        NodeSetResolution.Ready.class,
                        it -> assertThat(it.nodes().durable()).isTrue());

        loops.close();
        loops = TestReconcileLoops.start(server, namespace, nodes, "waw");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> loops.calls().stream()
                        .anyMatch(call ->
                                call.resource().equals("secrets") && call.verb().equals("get")));
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .untilAsserted(() ->
                        assertThat(loops.calls()).filteredOn(ApiCall::isWrite).isEmpty());
    }

    @Test
    void theConditionSaysWhatIsWrongWithTheCredentials() {
        createSet("{address: '192.0.2.1:30379', run: true, serviceType: NodePort}");
        awaitDefect("Secret login does not exist");
        assertThat(namespace
                        .list(Service.class)
                        .getFirst()
                        .getSpec()
                        .getPorts()
                        .getFirst()
                        .getNodePort())
                .isEqualTo(30379);

        login.write(authority, Map.of("username", "default"));
        awaitDefect("the user default is switched off");
        login.write(authority, Map.of("password", "\n"));
        awaitDefect("the password is empty");
        login.write(authority, Map.of("ca.key", ""));
        awaitDefect("in Secret login, ca.key is missing");
        assertThat(namespace.list(StatefulSet.class)).isEmpty();

        login.write(authority, Map.of());
        namespace.awaitNodeSet("eu", "LocalNodeReady", "NodeAnswers");
        assertThat(namespace.list(StatefulSet.class)).hasSize(1);
    }

    private void awaitDefect(String text) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace
                                .nodeSetCondition("eu", "LocalNodeReady")
                                .getMessage())
                        .contains(text));
    }

    @Test
    void aSecondPasswordChangesTheTemplateButSwappingThemDoesNot() {
        login.write(authority, Map.of());
        createSet("{address: 'waw.invalid:7000', run: true}");
        namespace.awaitNodeSet("eu", "LocalNodeReady", "NodeAnswers");

        login.write(authority, Map.of("second-password", "next"));
        await().atMost(AWAIT_TIMEOUT).until(() -> node().getMetadata().getGeneration() == 2);
        assertThat(mounted("users.acl")).contains(NodeUser.hash("first"), NodeUser.hash("next"));

        login.write(authority, Map.of("password", "next", "second-password", "first"));
        await().during(Duration.ofSeconds(1))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> node().getMetadata().getGeneration() == 2);

        login.write(authority, Map.of("password", "next"));
        await().atMost(AWAIT_TIMEOUT).until(() -> node().getMetadata().getGeneration() == 3);
        assertThat(mounted("users.acl")).doesNotContain(NodeUser.hash("first"));
    }

    @Test
    void aNodeThatSomebodyElseRunsGetsNoObjectsAndIsNotDurable() {
        login.write(authority, Map.of());
        createSet("{address: 'waw.invalid:7000'}");

        namespace.awaitNodeSet("eu", "Ready", "Ready");

        assertThat(namespace.list(StatefulSet.class)).isEmpty();
        assertThat(namespace.list(Service.class)).isEmpty();
        assertThat(NodeSetResolution.of(namespace.nodeSet("eu"), "fra"))
                .isInstanceOfSatisfying(
                        NodeSetResolution.Ready.class,
                        it -> assertThat(it.nodes().durable()).isFalse());
    }

    @Test
    void anEventWarnsOfACaThatExpiresWithinThirtyDays(@TempDir Path folder) throws Exception {
        login.write(OpensslAuthority.create(folder, OpensslAuthority.EC_KEY_COMMAND, "-days 31"), Map.of());
        createSet("{address: 'waw.invalid:7000', run: true}");
        namespace.awaitNodeSet("eu", "LocalNodeReady", "NodeAnswers");
        assertThat(namespace.list(Event.class)).extracting(Event::getReason).doesNotContain("AuthorityExpiring");

        login.write(OpensslAuthority.create(folder, OpensslAuthority.EC_KEY_COMMAND, "-days 29"), Map.of());

        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace.list(Event.class))
                        .extracting(Event::getReason)
                        .contains("AuthorityExpiring"));
    }
}
