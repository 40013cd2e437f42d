package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.marcnuri.helm.DryRun;
import com.marcnuri.helm.Helm;
import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.api.model.apps.Deployment;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.nio.file.Path;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import java.util.Set;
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
 * Helm, the operator and the rollback policy refuse to run this version beside one before the last release. The checks
 * look at the whole cluster, so this class has an API server of its own.
 */
@Tag("thorough")
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class OlderVersionsTest {
    private static final String FORMAT_3 = "fe749976";
    private static final String FORMAT_6 = "822b3278";
    private static final String FORMAT_7 = "c9a72772";

    /** The sidecar's image in the pods of {@link TestPods}. */
    private static final String IMAGE = "sidecar";

    private ApiServer server;
    private KubernetesClient client;
    private TestNamespace team;

    @TempDir
    private static Path scratch;

    @BeforeAll
    void createALock() {
        server = RealApiServer.startSecondServer();
        client = server.client();
        TestNamespace.create(client, Chart.NAMESPACE);
        team = TestNamespace.create(client, "team");
        team.createLockOnCluster("web", "{}");
    }

    @BeforeEach
    void startPod() {
        team.pods().create("app-1", "10.1.1.1", "web");
    }

    @AfterEach
    void cleanUp() {
        client.admissionRegistration().v1().validatingAdmissionPolicyBindings().delete();
        client.admissionRegistration().v1().validatingAdmissionPolicies().delete();
        stopPods();
        client.apps().deployments().inNamespace(Chart.NAMESPACE).delete();
        client.leases().inNamespace(Chart.NAMESPACE).delete();
        client.resources(RedisNodeSet.class).inNamespace(Chart.NAMESPACE).delete();
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Test
    void helmRefusesAnOlderInstallationUntilItsPodsHaveEnded() {
        install(FORMAT_6, IMAGE);

        assertThatThrownBy(() -> helm(Map.of("sidecar.compatibleImages[0]", IMAGE)))
                .hasMessageContaining("older than the last release, c9a72772, and pod team/app-1 uses it")
                .hasMessageContaining("or stop all pods that use locks");

        client.pods()
                .inNamespace("team")
                .withName("app-1")
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":{\"phase\":\"Succeeded\"}}");

        assertHelmAccepts(Map.of());
    }

    @Test
    void helmRefusesThePodsThatAnUninstalledOlderVersionHasLeft() {
        install(FORMAT_6, IMAGE);
        client.apps().deployments().inNamespace(Chart.NAMESPACE).delete();

        assertThatThrownBy(() -> helm(Map.of())).hasMessageContaining("pod team/app-1 uses it");
    }

    @Test
    void helmAcceptsTheSidecarsOfTheLastReleaseAlsoAfterItsUninstall() {
        install(FORMAT_7, IMAGE);
        assertHelmAccepts(Map.of());

        client.apps().deployments().inNamespace(Chart.NAMESPACE).delete();
        assertHelmAccepts(Map.of());
    }

    @Test
    void helmRefusesAnUnknownImageUntilItIsListedOrAPodReportsItsFormat() {
        install(FORMAT_7, "sidecar:7");

        assertThatThrownBy(() -> helm(Map.of()))
                .hasMessageContaining("pod team/app-1 runs the sidecar sidecar instead of the installed sidecar:7")
                .hasMessageContaining("list it in sidecar.compatibleImages");
        assertHelmAccepts(Map.of("sidecar.compatibleImages[0]", IMAGE));

        team.pods().create("app-2", "10.1.1.2", "web");
        team.pods()
                .report(
                        "app-2",
                        "web",
                        "NotHeld",
                        ConditionMessage.of(CandidateReport.starting(), Set.of())
                                .text());
        assertHelmAccepts(Map.of());
    }

    /** After an upgrade, the pods of the last release have neither the installed image nor the new one. */
    @Test
    void helmAcceptsEveryImageOnceThisVersionIsInstalled() {
        install(FORMAT_7, "sidecar:7");
        Deployment operator = Chart.deployment();
        applyAsHelm(operator);

        assertThat(operator.getMetadata().getAnnotations())
                .containsEntry("holdfast-format", Integer.toString(PodContract.FORMAT));
        assertHelmAccepts(Map.of());
    }

    @Test
    void operatorWaitsUntilNoPodUsesAVersionWithoutARecord() throws Exception {
        install(FORMAT_7, IMAGE);
        leaveElectionLease();
        try (OperatorApp operator = operator()) {
            operator.start();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> operator.notReadyReasons().toString(), it -> it.contains("pod team/app-1 uses it"));
            assertThat(operator.isLeading()).isFalse();
            assertThat(installationRecord())
                    .as("a record would let the next replica start")
                    .isNull();

            stopPods();

            await().atMost(AWAIT_TIMEOUT).until(operator::isLeading);
            assertThat(installationRecord().getMetadata().getAnnotations())
                    .containsEntry("holdfast.dev/upgraded", "true");
        }
    }

    @Test
    void operatorStartsIfSomebodyHasDeletedTheRecord() throws Exception {
        install(FORMAT_7, IMAGE);
        leaveElectionLease();
        new TestNamespace(client, Chart.NAMESPACE).createNodeSet("cluster", "{}");
        client.resources(RedisNodeSet.class)
                .inNamespace(Chart.NAMESPACE)
                .withName("cluster")
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), """
                        {"status": {"conditions": [{"type": "Configured", "status": "True", "reason": "Applied",
                          "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}""");
        try (OperatorApp operator = operator()) {
            operator.start();

            await().atMost(AWAIT_TIMEOUT).until(operator::isLeading);
        }
    }

    @Test
    void policyAllowsARollbackOnlyToTheLastRelease() {
        install(FORMAT_7, IMAGE);
        Chart.render().objects().stream()
                .filter(object -> object.getMetadata().getName().equals("holdfast-rollback"))
                .forEach(object -> client.resource(object).serverSideApply());

        for (HasMetadata older : List.of(lockDefinition(FORMAT_6), deployment(FORMAT_3, IMAGE))) {
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThatThrownBy(() -> dryRun(older))
                            .hasMessageContaining("rolls back only to the last release"));
        }
        for (HasMetadata last : List.of(lockDefinition(FORMAT_7), deployment(FORMAT_7, "sidecar:7"))) {
            assertThatCode(() -> dryRun(last)).doesNotThrowAnyException();
        }
    }

    private void dryRun(HasMetadata object) {
        client.resource(object).dryRun().forceConflicts().serverSideApply();
    }

    /** Applies the objects of a release that the checks read. */
    private void install(String commit, String sidecarImage) {
        // The policy of an earlier test may still be in effect.
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptions()
                .until(() -> client.resource(lockDefinition(commit)).unlock().update() != null);
        applyAsHelm(deployment(commit, sidecarImage));
    }

    private void applyAsHelm(Deployment operator) {
        Map<String, String> annotations = operator.getMetadata().getAnnotations();
        annotations.put("meta.helm.sh/release-name", "holdfast");
        annotations.put("meta.helm.sh/release-namespace", Chart.NAMESPACE);
        client.resource(operator).serverSideApply();
    }

    private CustomResourceDefinition lockDefinition(String commit) {
        return client.getKubernetesSerialization()
                .unmarshal(CommandLine.of("git", "show", commit + ":crds/distributedlocks.holdfast.dev-v1.yml")
                        .output());
    }

    private Deployment deployment(String commit, String sidecarImage) {
        String extract = "mkdir -p \"$1\" && git -C .. archive \"$0\" helm/holdfast | tar -x -C \"$1\"";
        Path release = scratch.resolve(commit);
        CommandLine.of("sh", "-c", extract, commit, release.toString()).output();
        Deployment operator = Chart.deployment(release.resolve("helm/holdfast"));
        operator.getSpec().getTemplate().getSpec().getContainers().getFirst().getEnv().stream()
                .filter(variable -> variable.getName().equals("HOLDFAST_SIDECAR_IMAGE"))
                .forEach(variable -> variable.setValue(sidecarImage));
        return operator;
    }

    private void stopPods() {
        client.pods().inNamespace("team").withGracePeriod(0).delete();
    }

    private void leaveElectionLease() {
        client.resource(new LeaseBuilder()
                        .withNewMetadata()
                        .withNamespace(Chart.NAMESPACE)
                        .withName(LeaderElection.LEASE_NAME)
                        .endMetadata()
                        .withNewSpec()
                        .withHolderIdentity("older")
                        .withLeaseDurationSeconds(LeaderElection.RELEASED_LEASE_DURATION_SECONDS)
                        .withAcquireTime(ZonedDateTime.now(ZoneOffset.UTC))
                        .withRenewTime(ZonedDateTime.now(ZoneOffset.UTC))
                        .endSpec()
                        .build())
                .create();
    }

    private Lease installationRecord() {
        return client.leases()
                .inNamespace(Chart.NAMESPACE)
                .withName("holdfast-installation")
                .get();
    }

    private OperatorApp operator() {
        return new OperatorApp(Replicas.config(Set.of(), scratch.toString()), client, new FakeNodes(_ -> ""));
    }

    private void assertHelmAccepts(Map<String, String> values) {
        assertThat(helm(values)).isEqualTo("pending-install");
    }

    /** The check is the same for an installation and an upgrade. */
    private String helm(Map<String, String> values) {
        var install = new Helm(Path.of("../helm/holdfast"))
                .install()
                .withKubeConfigContents(server.kubeconfig())
                .withName("holdfast")
                .withNamespace(Chart.NAMESPACE)
                .set("crds.enabled", false)
                .dryRun()
                .withDryRunOption(DryRun.SERVER);
        values.forEach(install::set);
        return install.call().getStatus();
    }
}
