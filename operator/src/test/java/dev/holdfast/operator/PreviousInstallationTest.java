package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.marcnuri.helm.DryRun;
import com.marcnuri.helm.Helm;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.CapacityCondition;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.dsl.Deletable;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Holdfast was uninstalled from {@code holdfast-system}, where a pod still uses its Redis nodes, and is installed again. The checks
 * look at the whole cluster, so this class has an API server of its own.
 */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PreviousInstallationTest {
    private ApiServer server;
    private TestNamespace team;

    @TempDir
    private Path noCertificate;

    @BeforeAll
    void leaveRedisNodesAndALock() {
        server = RealApiServer.startSecondServer();
        TestNamespace.create(server.client(), Chart.NAMESPACE).createNodeSet("cluster", "{}");
        team = TestNamespace.create(server.client(), "team");
        team.createLockOnCluster("web", "{}");
        Secret configuration = Released.version("822b3278").object(Secret.class, "holdfast-web-lock");
        server.client()
                .resource(new SecretBuilder(configuration)
                        .withNewMetadata()
                        .withNamespace("team")
                        .withName("holdfast-web-lock")
                        .endMetadata()
                        .build())
                .create();
    }

    @BeforeEach
    void startPod() {
        team.pods().create("app-1", "10.1.1.1", "web");
        team.pods().annotateNodeSets("app-1", "web=cluster");
    }

    @AfterEach
    void deleteOtherSets() {
        server.client()
                .resources(RedisNodeSet.class)
                .inAnyNamespace()
                .withoutField("metadata.namespace", Chart.NAMESPACE)
                .resources()
                .forEach(Deletable::delete);
    }

    @AfterEach
    void deletePod() {
        server.client().pods().inNamespace("team").withGracePeriod(0).delete();
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Test
    void helmRefusesAnotherNamespaceUntilNoPodUsesTheOldNodes() {
        assertThatThrownBy(() -> helmInstall("elsewhere"))
                .hasMessageContaining("pod team/app-1 still uses the Redis nodes")
                .hasMessageContaining("install Holdfast in namespace holdfast-system");

        team.pods().annotateNodeSets("app-1", "web=own");

        assertThat(helmInstall("elsewhere")).isEqualTo("pending-install");
    }

    @Test
    void helmAcceptsTheOldNamespaceAlthoughAnotherOneHasASetNamedCluster() {
        TestNamespace unused = TestNamespace.create(server.client());
        unused.createNodeSet("cluster", "{}");

        assertThat(helmInstall(Chart.NAMESPACE)).isEqualTo("pending-install");
    }

    /** The operator's namespace still has the set of an even earlier installation, as after a revert in Git. */
    @Test
    void operatorWaitsUntilNoPodUsesTheOldNodes() throws Exception {
        TestNamespace.create(server.client(), "moved").createNodeSet("cluster", "{}");
        RedisNodeSet old = server.client()
                .resources(RedisNodeSet.class)
                .inNamespace(Chart.NAMESPACE)
                .withName("cluster")
                .get();
        old.setStatus(Released.version("eaf571bc")
                .object(RedisNodeSet.class, "cluster")
                .getStatus());
        server.client().resource(old).updateStatus();
        try (OperatorApp operator = operatorIn("moved")) {
            operator.start();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> operator.notReadyReasons().toString(), it -> it.contains("pod team/app-1"));
            assertThat(operator.isLeading()).isFalse();

            deletePod();

            await().atMost(AWAIT_TIMEOUT).until(operator::isLeading);
            assertThat(operator.notReadyReasons().toString()).doesNotContain("team/app-1");
            // From now on, the old set stops no replica.
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !CapacityCondition.isPresentIn(
                            server.client().resource(old).get()));
        }
    }

    @Test
    void operatorIgnoresASetThatIsOnlyNamedCluster() throws Exception {
        TestNamespace.create(server.client()).createNodeSet("cluster", "{}");
        TestNamespace.create(server.client(), "new");
        try (OperatorApp operator = operatorIn("new")) {
            operator.start();

            await().atMost(AWAIT_TIMEOUT).until(operator::isLeading);
        }
    }

    private String helmInstall(String namespace) {
        return new Helm(Path.of("../helm/holdfast"))
                .install()
                .withKubeConfigContents(server.kubeconfig())
                .withName("holdfast")
                .withNamespace(namespace)
                .set("crds.enabled", false)
                .dryRun()
                .withDryRunOption(DryRun.SERVER)
                .call()
                .getStatus();
    }

    private OperatorApp operatorIn(String namespace) {
        OperatorConfig config = OperatorConfig.read(Map.of(
                "HOLDFAST_NAMESPACE", namespace,
                "HOLDFAST_POD", "holdfast-operator-0",
                "HOLDFAST_SIDECAR_IMAGE", "sidecar",
                "HOLDFAST_WEBHOOK_CERTIFICATE", noCertificate.toString(),
                "HOLDFAST_HEALTH_PORT", "0"));
        return new OperatorApp(config, server.client(), new FakeNodes(_ -> ""));
    }
}
