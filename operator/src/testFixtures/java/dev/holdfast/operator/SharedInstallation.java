package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfiguration;
import io.fabric8.kubernetes.api.model.rbac.ClusterRole;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A multi-tenant installation: the chart's roles, policies and webhook, an operator with only its own permissions, and
 * three real Redis nodes. Each tenant has the role {@code edit} and the role for locks from the chart's README.
 */
final class SharedInstallation implements AutoCloseable {

    static final List<String> NODES = List.of("holdfast-cluster-0", "holdfast-cluster-1", "holdfast-cluster-2");
    /** The Secret with the users of all namespaces. */
    static final String USERS_SECRET = "holdfast-cluster-nodes";

    private static final Pattern ROLE_MANIFEST_PATTERN =
            Pattern.compile("(?s)```yaml\n([^`]*name: holdfast-locks[^`]*)```");

    /** The API server reaches this machine under the name in the certificate. */
    private static final String WEBHOOK_SERVICE = """
            apiVersion: v1
            kind: Service
            metadata: {name: holdfast-webhook}
            spec: {type: ExternalName, externalName: localhost}
            """;

    final Tenant a;
    final Tenant b;
    /** Has no lock at first, and so no user on the nodes. */
    final Tenant tenantWithoutLocks;

    final TestNamespace operatorNamespace;
    final ClusterRedis redis;

    private final ApiServer server;
    private final Chart chart;
    private final ClusterRole roleForLocks;
    private final OperatorConfig config;
    /** What the running operator consists of, in the order of its start. */
    private final List<Runnable> operatorStopActions = new ArrayList<>();

    /** @param clusterNodeSet the spec of the cluster's Redis, as JSON */
    SharedInstallation(ApiServer server, String clusterNodeSet) throws IOException {
        this.server = server;
        this.operatorNamespace = new TestNamespace(server.client(), Chart.NAMESPACE);
        this.redis = new ClusterRedis(server.client(), Chart.NAMESPACE);
        this.a = new Tenant(server, "team-a", redis);
        this.b = new Tenant(server, "team-b", redis);
        this.tenantWithoutLocks = new Tenant(server, "team-c", redis);
        // An operator for all namespaces would also work on what other tests have left.
        this.chart = Chart.render(a.name(), b.name(), tenantWithoutLocks.name());
        this.roleForLocks = Serialization.unmarshal(
                ROLE_MANIFEST_PATTERN
                        .matcher(Files.readString(Path.of("../helm/holdfast/README.md")))
                        .results()
                        .findFirst()
                        .orElseThrow()
                        .group(1),
                ClusterRole.class);
        this.config = OperatorConfig.read(Map.of(
                "HOLDFAST_NAMESPACE",
                Chart.NAMESPACE,
                "HOLDFAST_POD",
                "holdfast-operator-0",
                "HOLDFAST_SIDECAR_IMAGE",
                "sidecar",
                "HOLDFAST_WATCH_NAMESPACES",
                tenants().stream().map(Tenant::name).collect(Collectors.joining(",")),
                "HOLDFAST_CLUSTER_NODE_SET",
                clusterNodeSet,
                "HOLDFAST_WEBHOOK_PORT",
                Integer.toString(FreePorts.pair()),
                "HOLDFAST_HEALTH_PORT",
                "0",
                "HOLDFAST_SECRET_PROPAGATION_TIMEOUT",
                "1s"));
    }

    private List<Tenant> tenants() {
        return List.of(a, b, tenantWithoutLocks);
    }

    /** Returns when the nodes vote and the API server asks the webhook. */
    void install() throws IOException, InterruptedException {
        chart.ofKind(MutatingWebhookConfiguration.class).stream()
                .flatMap(configuration -> configuration.getWebhooks().stream())
                .forEach(webhook -> webhook.getClientConfig().getService().setPort(config.webhookPort()));
        chart.install(server.client());
        operatorNamespace.apply(WEBHOOK_SERVICE);
        server.client().resource(roleForLocks).serverSideApply();
        tenants().forEach(Tenant::grantEdit);
        startOperator();
        await().atMost(AWAIT_TIMEOUT).until(() -> operatorNamespace.exists(Secret.class, USERS_SECRET));
        for (String node : NODES) {
            redis.start(node);
        }
        operatorNamespace.bringUpNodes("cluster", NODES.size());
        operatorNamespace.awaitNodeSet("cluster", "AllNodesVoting", "AllVote");
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(() -> b.dryRunCreate(b.pod("probe", "")))
                        .hasMessageContaining("names no lock"));
    }

    void startOperator() throws InterruptedException {
        Account account = new Account(server);
        RedisNodeClient nodes = redis.nodes();
        OperatorApp replica = new OperatorApp(config, account.client(), nodes);
        operatorStopActions.addAll(List.of(account::close, nodes::close, replica::close));
        replica.start();
        await().atMost(AWAIT_TIMEOUT).until(() -> replica.notReadyReasons().isEmpty() && replica.isLeading());
    }

    /** Afterwards no replica runs. */
    void stopOperator() {
        operatorStopActions.reversed().forEach(Runnable::run);
        operatorStopActions.clear();
    }

    /** Makes the operator inspect the nodes now. Otherwise it does every 30 seconds while they are well. */
    void inspectNodes() {
        // Each change of a namespace's login starts the loop of the cluster's Redis, which removes this key again.
        b.mergePatch(Secret.class, Tenant.CREDENTIALS_SECRET, "{\"data\":{\"inspect\":\"eA==\"}}");
    }

    /** The file with the users of the nodes. */
    String users() {
        return SecretStore.decodedValue(Objects.requireNonNull(operatorNamespace.secret(USERS_SECRET)), "users.acl");
    }

    @Override
    public void close() {
        stopOperator();
        redis.close();
        chart.uninstall(server.client());
        server.client().resource(roleForLocks).delete();
        tenants().forEach(Tenant::close);
    }
}
