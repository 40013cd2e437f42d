package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.ContainerStatusBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhook;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicy;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.PodResource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A namespace gets its own nodes by a label, with the chart's webhook and policies, and the operator's real rights. */
@Tag("slice-tenants")
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
class OwnNodesTest {

    private static final String OWN = "holdfast.dev/nodes=own";
    private static final String NO_LABEL = "holdfast.dev/nodes-";
    private static final String LOCK = """
            apiVersion: holdfast.dev/v1alpha1
            kind: DistributedLock
            metadata: {name: payments}
            spec: {leaseDuration: 1s}
            """;
    private static final String POD = """
            apiVersion: v1
            kind: Pod
            metadata:
              name: app
              labels: {holdfast.dev/inject: "true"}
              annotations: {holdfast.dev/locks: payments}
            spec:
              serviceAccountName: default
              containers: [{name: app, image: app}]
            """;
    private static final String SET = """
            apiVersion: holdfast.dev/v1alpha1
            kind: RedisNodeSet
            metadata: {name: old}
            spec: {nodes: 1%s}
            """;
    private static final int TEAMS = 11;

    private final ApiServer server;
    private final Path directory;
    private final List<TestNamespace> served;
    /** Served namespaces that no test has used yet. */
    private final Deque<TestNamespace> unused = new ArrayDeque<>();
    /** A served namespace without the label, which tests change only in dry runs. */
    private final TestNamespace plain;

    private final Chart chart;
    private final KubernetesClient account;
    private final OperatorApp replica;

    OwnNodesTest(ApiServer server, @TempDir Path directory) {
        this.server = server;
        this.directory = directory;
        this.served = Stream.generate(() -> TestNamespace.create(server.client()))
                .limit(TEAMS)
                .toList();
        unused.addAll(served);
        String[] watched = unused.stream().map(TestNamespace::name).toArray(String[]::new);
        this.plain = unused.pop();
        this.chart = Chart.render(watched);
        // An error in an expression must show.
        chart.ofKind(ValidatingAdmissionPolicy.class)
                .forEach(policy -> policy.getSpec().setFailurePolicy("Fail"));
        chart.install(server.client());
        this.account = OperatorClient.builder()
                .withConfig(server.configOf(Account.token(server.client())).build())
                .build();
        this.replica = new OperatorApp(
                OperatorConfig.read(Map.of(
                        "HOLDFAST_NAMESPACE", Chart.NAMESPACE,
                        "HOLDFAST_POD", "holdfast-operator-0",
                        "HOLDFAST_SIDECAR_IMAGE", "sidecar",
                        "HOLDFAST_WEBHOOK_PORT", "0",
                        "HOLDFAST_HEALTH_PORT", "0",
                        "HOLDFAST_WATCH_NAMESPACES", String.join(",", watched),
                        "HOLDFAST_CLUSTER_NODE_SET", "{\"nodes\":1}",
                        "HOLDFAST_OWN_NODE_SET",
                                "{\"nodes\":1,\"image\":\"mirror/valkey\",\"maxLeaseDuration\":\"2s\"}")),
                account,
                new FakeNodes(_ -> ""));
    }

    @BeforeAll
    void start() throws Exception {
        server.client().resource(Webhooks.localService()).serverSideApply();
        replica.start();
        await().atMost(AWAIT_TIMEOUT.multipliedBy(2))
                .until(() -> replica.notReadyReasons().isEmpty() && replica.isLeading());
        editWebhooks(this::pointAtTheReplica);
        // The API server loads webhooks and policies with a delay.
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            assertThatThrownBy(() -> apply(plain, POD, "--dry-run=server")).hasMessageContaining("no DistributedLock");
            assertThatThrownBy(() -> label(plain, "holdfast.dev/nodes=yes", "--dry-run=server"))
                    .hasMessageContaining("does not know");
        });
    }

    @AfterAll
    void stop() {
        replica.close();
        account.close();
        server.client().resource(Webhooks.localService()).delete();
        chart.uninstall(server.client());
        // The operators of other tests would meet a quota here, and Secrets that no garbage collector has deleted.
        served.forEach(TestNamespace::delete);
    }

    @Test
    void anUnchangedLockAndItsPodGetTheNamespacesOwnNodes() throws Exception {
        TestNamespace team = labelled();

        assertThat(apply(team, LOCK + "---\n" + POD)).doesNotContain("Warning");

        assertThat(team.lock("payments").getSpec().nodeSet()).isEqualTo("own");
        assertThat(nodeSetsOfThePod(team)).isEqualTo("payments=own");
        RedisNodeSet set = team.nodeSet("own");
        assertThat(set.getSpec().image()).isEqualTo("mirror/valkey");
        assertThat(set.getSpec().maxLeaseDuration()).isEqualTo(Duration.ofSeconds(2));
        team.bringUpNodes("own", 1);
        team.awaitLock("payments", "Ready", "Ready");
        assertThat(team.configuration("payments"))
                .contains("holdfast-own-0." + team.name() + ".svc")
                .doesNotContain(Chart.NAMESPACE);

        apply(team, LOCK.replace("payments", "named").replace("{lease", "{nodeSet: other, lease"));
        assertThat(team.lock("named").getSpec().nodeSet()).isEqualTo("other");
        apply(team, LOCK.replace("payments", "bare").replaceFirst("spec:.*", ""));
        assertThat(team.lock("bare").getSpec().nodeSet()).isEqualTo("own");
    }

    @Test
    void aLockKeepsItsNodesThroughEveryKindOfUpdateAlsoWithoutTheLabel() throws Exception {
        TestNamespace team = labelled();
        apply(team, LOCK);
        int delay = 0;

        for (boolean hasLabel : List.of(true, false)) {
            if (!hasLabel) {
                assertThat(label(team, NO_LABEL)).contains("locks that exist stay on this namespace's own Redis nodes");
                awaitNewLocksOn(team, "");
            }
            for (String command : List.of("apply", "replace", "apply --server-side --force-conflicts")) {
                kubectl(team, LOCK.replace("{lease", "{lockDelay: " + ++delay + "s, lease"), command.split(" ", -1));

                var lock = team.lock("payments");
                assertThat(lock.getSpec().lockDelay()).as(command).isEqualTo(Duration.ofSeconds(delay));
                assertThat(lock.getSpec().nodeSet()).as(command).isEqualTo("own");
                assertThat(lock.getMetadata().getLabels()).as(command).containsEntry(PodContract.NODES_LABEL, "own");
            }
        }
    }

    /** The creator of a set is also the manager of its defaults, as if its manifest had named them. */
    @ParameterizedTest
    @CsvSource({"apply, Off", "apply --server-side, Disabled"})
    void aSetWithoutTlsKeepsItsSettingInAServerSideApplyButRefusesARequestForTls(String create, String stored)
            throws Exception {
        TestNamespace team = unused.pop();
        kubectl(team, SET.formatted(", tls: '" + stored + "'"), create.split(" ", -1));

        // After a client-side apply, kubectl takes over the old fields first, and reports a refusal only as a warning.
        assertThat(apply(team, SET.formatted(""), "--server-side")).doesNotContain("Warning");
        apply(team, SET.formatted(", pods: 7"), "--server-side");

        assertThat(kubectl(team, SET.formatted(""), "get", "-o=jsonpath={.spec.tls},{.spec.pods}"))
                .isEqualTo(stored + ",7");
        for (String command : List.of("apply", "apply --server-side --force-conflicts", "replace")) {
            assertThatThrownBy(() -> kubectl(team, SET.formatted(", tls: Enabled"), command.split(" ", -1)), command)
                    .hasMessageContaining("tls never changes");
        }
        // Without managedFields, the API server does not record who has sent a value.
        String withoutManagers = "{\"metadata\": {\"managedFields\": [{}]}, \"spec\": {\"tls\": \"Enabled\"}}";
        assertThatThrownBy(() -> kubectl(team, SET.formatted(""), "patch", "--type=merge", "-p", withoutManagers))
                .hasMessageContaining("tls never changes");
    }

    @Test
    void anOlderLockStaysOnTheClustersRedisUntilItsPodsAreGone() throws Exception {
        TestNamespace team = unused.pop();
        apply(team, LOCK + "---\n" + POD);
        runThePod(team);

        assertThat(label(team, OWN)).contains("only new locks get this namespace's own Redis nodes");
        awaitNewLocksOn(team, "own");
        assertThat(kubectl(team, LOCK, "replace")).contains("lock payments stays on the cluster's Redis");

        // As a GitOps tool may do at any time.
        assertThat(kubectl(team, LOCK, "replace", "--force"))
                .contains("stays on the cluster's Redis, because its pods run there");
        assertThat(team.lock("payments").getSpec().nodeSet()).isNull();
        team.awaitLock("payments", "Held", "NotHeld");
        assertThat(team.lockCondition("payments", "Ready").getReason()).isNotEqualTo("NodeSetReplaced");
        assertThat(team.nodeSet("own")).isNull();

        stopThePod(team);
        assertThat(kubectl(team, LOCK, "replace", "--force")).doesNotContain("Warning");
        assertThat(team.lock("payments").getSpec().nodeSet()).isEqualTo("own");
    }

    @Test
    void aLockThatIsRecreatedWithoutTheLabelGetsNoSecondSetOfNodesWhileItsPodRuns() throws Exception {
        TestNamespace team = labelled();
        apply(team, LOCK + "---\n" + POD);
        team.bringUpNodes("own", 1);
        team.awaitLock("payments", "Ready", "Ready");
        runThePod(team);
        label(team, NO_LABEL);
        awaitNewLocksOn(team, "");

        kubectl(team, LOCK, "delete");
        // As the garbage collector does.
        server.kubectl("-n", team.name(), "delete", "secret", "holdfast-payments-lock");
        apply(team, LOCK);

        team.awaitLock("payments", "Ready", "NodeSetReplaced");
        assertThat(team.configuration("payments")).isNull();

        label(team, OWN);
        awaitNewLocksOn(team, "own");
        kubectl(team, LOCK, "replace", "--force");
        team.awaitLock("payments", "Ready", "Ready");
        assertThat(team.configuration("payments")).contains("holdfast-own-0.");
    }

    @Test
    void theTeamsSetStaysAsItIsAndCannotBeDeletedWhilePodsUseIt() throws Exception {
        TestNamespace team = labelled();
        team.createNodeSet("own", "{nodes: 3, image: theirs}");
        String theirs = team.nodeSet("own").getMetadata().getUid();
        apply(team, LOCK + "---\n" + POD);
        runThePod(team);
        assertThat(team.nodeSet("own").getMetadata().getGeneration()).isEqualTo(1);

        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(
                                () -> server.kubectl("-n", team.name(), "delete", "rns", "own", "--dry-run=server"))
                        .hasMessageContaining("pods of lock payments run on RedisNodeSet own"));

        stopThePod(team);
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> server.kubectl("-n", team.name(), "delete", "rns", "own", "--wait=false"));
        RedisNodeSet next = await().atMost(AWAIT_TIMEOUT).until(() -> team.nodeSet("own"), set -> set != null);
        assertThat(next.getMetadata().getUid()).isNotEqualTo(theirs);
        assertThat(next.getSpec().image()).isEqualTo("mirror/valkey");
    }

    @Test
    void aQuotaThatRefusesTheSetShowsInTheLock() throws Exception {
        TestNamespace team = labelled();
        String none = "{\"count/redisnodesets.holdfast.dev\":\"0\"}";
        server.kubectl("-n", team.name(), "create", "quota", "sets", "--hard=count/redisnodesets.holdfast.dev=0");
        // No controller writes the status here.
        server.kubectl(
                "-n",
                team.name(),
                "patch",
                "quota",
                "sets",
                "--subresource=status",
                "--patch={\"status\":{\"hard\":" + none + ",\"used\":" + none + "}}");

        apply(team, LOCK);

        team.awaitLock("payments", "Ready", "ObjectRefused");
        assertThat(team.lockCondition("payments", "Ready").getMessage()).contains("RedisNodeSet", "exceeded quota");
        assertThatThrownBy(() -> apply(team, POD)).hasMessageContaining("kubectl describe dlock payments says why");
    }

    @Test
    void onlyNewLocksOfALabelledNamespaceNeedTheOperator() throws Exception {
        TestNamespace team = labelled();
        apply(team, LOCK);
        try {
            // No such Service exists.
            editWebhooks(webhook -> webhook.getClientConfig().getService().setName("absent"));
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThatThrownBy(() -> nodesOfANewLock(team))
                            .hasMessageContaining("failed calling webhook \"own-nodes.holdfast.dev\""));

            assertThat(nodesOfANewLock(plain)).isEmpty();
            apply(team, LOCK.replace("1s", "2s"));
            apply(team, LOCK.replace("1s", "1500ms"), "--server-side", "--force-conflicts");
            assertThat(team.lock("payments").getSpec().leaseDuration()).isEqualTo(Duration.ofMillis(1500));
        } finally {
            editWebhooks(this::pointAtTheReplica);
            awaitNewLocksOn(team, "own");
        }
    }

    @Test
    void theLabelOnALockGivesNoNodes() {
        String lock = LOCK.replace("{name: payments}", "{name: payments, labels: {holdfast.dev/nodes: own}}")
                .replace("{lease", "{nodeSet: own, lease");

        assertThatThrownBy(() -> apply(plain, lock, "--dry-run=server"))
                .hasMessageContaining("kubectl label namespace " + plain.name() + ' ' + OWN);
    }

    @Test
    void aNamespaceThatIsNotServedGetsAWarningAndNothingElse() throws Exception {
        TestNamespace other = TestNamespace.create(server.client());

        assertThat(label(other, OWN)).contains("add it to watchNamespaces").doesNotContain("only new locks");
        assertThat(nodesOfANewLock(other)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            label    | holdfast.dev/nodes=Own
            label    | holdfast.dev/nodes=true
            label    | holdfast.dev/nodes=
            label    | holdfast.dev/node=own
            label    | holdfast.dev/Nodes=own
            label    | holdfast.io/nodes=own
            label    | holdfats.dev/nodes=own
            annotate | holdfast.dev/nodes=own
            """)
    void aMistakeIsRefusedWithTheRightLine(String command, String line) {
        assertThatThrownBy(() -> server.kubectl(command, "namespace", plain.name(), line, "--dry-run=server"))
                .hasMessageContaining("Holdfast does not")
                .hasMessageContaining("denied request");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            holdfast.dev/nodes=cluster | false
            holdfast.io/notes=mine     | false
            example.com/nodes=own      | false
            holdfast.dev/node-set=own  | true
            holdfast.dev/inject=true   | true
            """)
    void otherLabelsAreAcceptedAndUnknownOnesCauseAWarning(String line, boolean warns) throws Exception {
        String printed = label(plain, line, "--dry-run=server");

        if (warns) {
            assertThat(printed).contains("Holdfast ignores the label " + line);
        } else {
            assertThat(printed).doesNotContain("Warning");
        }
    }

    @Test
    void aNewNamespaceIsCheckedToo() throws Exception {
        String namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: new, labels: {holdfast.dev/nodes: %s}}}";

        assertThat(apply(plain, "---\n" + namespace.formatted("cluster"), "--dry-run=server"))
                .doesNotContain("Warning");
        assertThatThrownBy(() -> apply(plain, "---\n" + namespace.formatted("mine"), "--dry-run=server"))
                .hasMessageContaining("holdfast.dev/nodes=mine; write " + OWN);
    }

    private TestNamespace labelled() throws Exception {
        TestNamespace team = unused.pop();
        label(team, OWN);
        awaitNewLocksOn(team, "own");
        return team;
    }

    private String label(TestNamespace namespace, String... arguments) throws IOException, InterruptedException {
        return server.kubectl(Stream.concat(Stream.of("label", "namespace", namespace.name()), Stream.of(arguments))
                .toArray(String[]::new));
    }

    /** The API server sees labels and webhooks with a delay. */
    private void awaitNewLocksOn(TestNamespace team, String nodeSet) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(nodesOfANewLock(team)).isEqualTo(nodeSet));
    }

    /** Creates nothing. Empty for the cluster's Redis. */
    private String nodesOfANewLock(TestNamespace team) throws IOException, InterruptedException {
        return kubectl(
                team, LOCK.replace("payments", "probe"), "create", "--dry-run=server", "-o=jsonpath={.spec.nodeSet}");
    }

    private String apply(TestNamespace team, String yaml, String... options) throws IOException, InterruptedException {
        return kubectl(
                team,
                yaml,
                Stream.concat(Stream.of("apply"), Stream.of(options)).toArray(String[]::new));
    }

    private String kubectl(TestNamespace team, String yaml, String... command)
            throws IOException, InterruptedException {
        List<String> arguments = new ArrayList<>(List.of(command));
        Path file = Files.writeString(directory.resolve("file.yaml"), yaml);
        arguments.addAll(List.of("-n", team.name(), "-f", file.toString()));
        return server.kubectl(arguments.toArray(String[]::new));
    }

    private PodResource thePod(TestNamespace team) {
        return server.client().pods().inNamespace(team.name()).withName("app");
    }

    private String nodeSetsOfThePod(TestNamespace team) {
        return thePod(team).get().getMetadata().getAnnotations().getOrDefault(PodContract.NODE_SETS_ANNOTATION, "");
    }

    /** Returns when the operator has seen that its sidecar runs. */
    private void runThePod(TestNamespace team) {
        thePod(team).unlock().editStatus((Pod pod) -> {
            pod.getStatus().setPhase("Running");
            pod.getStatus()
                    .setInitContainerStatuses(List.of(new ContainerStatusBuilder()
                            .withName(PodContract.SIDECAR)
                            .withImage("sidecar")
                            .withImageID("")
                            .withReady(true)
                            .withRestartCount(0)
                            .withNewState()
                            .withNewRunning()
                            .endRunning()
                            .endState()
                            .build()));
            return pod;
        });
        awaitCandidates(team, 1);
    }

    private void stopThePod(TestNamespace team) {
        thePod(team).withGracePeriod(0).delete();
        awaitCandidates(team, 0);
    }

    private static void awaitCandidates(TestNamespace team, int candidates) {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> team.status("payments")
                        .filter(status -> status.candidates() == candidates)
                        .isPresent());
    }

    private void pointAtTheReplica(MutatingWebhook webhook) {
        webhook.getClientConfig().getService().setName("holdfast-webhook");
        webhook.getClientConfig().getService().setPort(replica.webhookPort());
    }

    private void editWebhooks(Consumer<MutatingWebhook> edit) {
        server.client()
                .admissionRegistration()
                .v1()
                .mutatingWebhookConfigurations()
                .withName("holdfast")
                .unlock()
                .edit(configuration -> {
                    configuration.getWebhooks().forEach(edit);
                    return configuration;
                });
    }
}
