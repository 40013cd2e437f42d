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
import dev.holdfast.operator.leader.LeaderElection;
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
import java.util.ArrayList;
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
 * Helm, the operator and the rollback policy refuse to run this version beside one before the last release, and
 * Helm refuses to leave workloads without pods. The checks look at the whole cluster, so this class has an API server of
 * its own.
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

    private static final String WHEN_HELD = "holdfast.dev/start: WhenHeld";

    private final List<HasMetadata> workloads = new ArrayList<>();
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
        workloads.forEach(
                workload -> client.resource(workload).withGracePeriod(0).delete());
        workloads.clear();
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
    void helmNamesEachWorkloadWhosePodsWouldBeRefused() {
        install(FORMAT_7, IMAGE);
        for (String kind : List.of("Deployment", "StatefulSet", "ReplicaSet")) {
            createWorkload("apps/v1", kind, "name: idle", "replicas: 0, " + selectedTemplate(WHEN_HELD));
        }
        createWorkload("apps/v1", "DaemonSet", "name: agent", selectedTemplate("holdfast.dev/on-lost: Continue"));
        createWorkload(
                "batch/v1",
                "CronJob",
                "name: nightly",
                "schedule: '@daily', suspend: true, jobTemplate: {spec: {" + template(WHEN_HELD, "Never") + "}}");
        createWorkload(
                "batch/v1", "Job", "name: once", template(WHEN_HELD + ", holdfast.dev/on-lost: Continue", "Never"));
        createWorkload(
                "apps/v1",
                "ReplicaSet",
                "name: canary-1, " + controller("argoproj.io/v1alpha1", "Rollout", "canary"),
                selectedTemplate(WHEN_HELD));
        createWhenHeldPod("db-0", controller("apps.kruise.io/v1beta1", "StatefulSet", "db"));
        createWhenHeldPod("db-1", controller("apps.kruise.io/v1beta1", "StatefulSet", "db"));

        assertThatThrownBy(() -> helm(Map.of()))
                .hasMessageContaining(
                        ": CronJob team/nightly, DaemonSet team/agent, Deployment team/idle, Job team/once,"
                                + " ReplicaSet team/idle, Rollout team/canary, StatefulSet team/db, StatefulSet team/idle;")
                .hasMessageContaining("holdfast-run LOCK -- COMMAND");
        assertHelmAccepts(Map.of("watchNamespaces[0]", "other"));

        applyAsHelm(Chart.deployment());
        assertHelmAccepts(Map.of());
    }

    @Test
    void helmNamesTheWhenHeldPodsThatARolloutHasLeft() {
        install(FORMAT_7, IMAGE);
        createWorkload("apps/v1", "StatefulSet", "name: fixed", selectedTemplate(""));
        createWhenHeldPod("fixed-0", controller("apps/v1", "StatefulSet", "fixed"));
        createWhenHeldPod("web-1-a", controller("apps/v1", "ReplicaSet", "web-1"));

        assertThatThrownBy(() -> helm(Map.of())).hasMessageContaining(": team/fixed-0, team/web-1-a; wait for");
    }

    @Test
    void helmAcceptsWhatCreatesNoRefusedPod() {
        install(FORMAT_7, IMAGE);
        createWorkload("batch/v1", "Job", "name: stops", template(WHEN_HELD + ", holdfast.dev/on-lost: Stop", "Never"));
        client.resource(createWorkload("batch/v1", "Job", "name: done", template(WHEN_HELD, "Never")))
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), """
                        {"status": {"startTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:01:00Z",
                          "conditions": [{"type": "SuccessCriteriaMet", "status": "True"}, {"type": "Complete", "status": "True"}]}}""");
        createWorkload(
                "apps/v1",
                "Deployment",
                "name: opted-out",
                selectedTemplate(WHEN_HELD).replace("'true'", "'false'"));
        createWorkload("apps/v1", "Deployment", "name: fixed", selectedTemplate(""));
        createWorkload(
                "apps/v1",
                "ReplicaSet",
                "name: fixed-1, " + controller("apps/v1", "Deployment", "fixed"),
                selectedTemplate(WHEN_HELD));
        createWorkload(
                "apps/v1",
                "ReplicaSet",
                "name: canary-1, " + controller("argoproj.io/v1alpha1", "Rollout", "canary"),
                "replicas: 0, " + selectedTemplate(WHEN_HELD));
        createWhenHeldPod("bare", "");
        client.resource(createWhenHeldPod("step", controller("argoproj.io/v1alpha1", "Workflow", "ended")))
                .subresource("status")
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":{\"phase\":\"Succeeded\"}}");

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

    /** The last two arguments are fields in YAML's flow style. */
    private HasMetadata createWorkload(String apiVersion, String kind, String metadata, String spec) {
        HasMetadata workload =
                client.resource("""
                        apiVersion: %s
                        kind: %s
                        metadata: {namespace: team, %s}
                        spec: {%s}
                        """.formatted(apiVersion, kind, metadata, spec)).create();
        workloads.add(workload);
        return workload;
    }

    private HasMetadata createWhenHeldPod(String name, String controller) {
        return createWorkload(
                "v1",
                "Pod",
                "name: " + name + ", " + podMetadata(WHEN_HELD) + ", " + controller,
                "containers: [{name: app, image: app}]");
    }

    private static String selectedTemplate(String annotations) {
        return "selector: {matchLabels: {app: a}}, " + template(annotations, "Always");
    }

    private static String template(String annotations, String restartPolicy) {
        return "template: {metadata: {%s}, spec: {restartPolicy: %s, containers: [{name: app, image: app}]}}"
                .formatted(podMetadata(annotations), restartPolicy);
    }

    private static String podMetadata(String annotations) {
        return "labels: {app: a, holdfast.dev/inject: 'true'}, annotations: {holdfast.dev/locks: web, %s}"
                .formatted(annotations);
    }

    private static String controller(String apiVersion, String kind, String name) {
        return "ownerReferences: [{apiVersion: %s, kind: %s, name: %s, uid: u, controller: true}]"
                .formatted(apiVersion, kind, name);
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
