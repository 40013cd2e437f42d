package dev.holdfast.operator;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.webhook.ApiServerLookup;
import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.URI;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A replica on a cluster that is large or busy. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class SlowApiServerTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private final ApiServer server;
    private final Chart chart = Chart.render();
    private final TestNamespace namespace;

    SlowApiServerTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        chart.install(server.client());
    }

    @AfterEach
    void uninstall() {
        chart.uninstall(server.client());
    }

    @Test
    void aReplicaBecomesReadyAndFindsRefusedPodsAlthoughEachListOfPodsOrEventsTakesFiveSeconds() throws Exception {
        RefusedWorkload.create(namespace, "ReplicaSet", "refused");

        try (SlowApiServer slow = new SlowApiServer(
                        server, line -> Duration.ofSeconds(line.matches(".*/(pods|events)\\?.*limit=.*") ? 5 : 0));
                OperatorApp replica = start(slow)) {
            URI metrics = URI.create("http://127.0.0.1:" + replica.healthPort() + "/metrics");

            await().atMost(TIMEOUT)
                    .untilAsserted(() -> assertThat(metrics.toURL().openStream())
                            .asString(UTF_8)
                            .contains("workload=\"ReplicaSet/refused\""));
        }
    }

    @Test
    void otherRequestsKeepTheirShortTimeout() throws Exception {
        try (SlowApiServer slow = new SlowApiServer(server, _ -> Duration.ofSeconds(2));
                KubernetesClient client = PagedListTimeout.configure(
                                OperatorClient.builder(),
                                new ConfigBuilder(slow.operatorConfig())
                                        .withRequestTimeout(300)
                                        .withRequestRetryBackoffLimit(0)
                                        .build())
                        .build()) {
            var pods = client.pods().inNamespace(namespace.name());

            assertThat(pods.list(new ListOptionsBuilder().withLimit(10L).build())
                            .getItems())
                    .isEmpty();
            for (Runnable request : List.<Runnable>of(
                    pods.withName("app")::get,
                    () -> pods.list(new ListOptionsBuilder().withLimit(1L).build()))) {
                assertThatThrownBy(request::run)
                        .isInstanceOf(KubernetesClientException.class)
                        .hasRootCauseInstanceOf(HttpTimeoutException.class);
            }
        }
    }

    @Test
    void theWebhookSendsNoMoreRequestsForManyLocksThanForOne() throws Exception {
        List<String> locks = IntStream.range(0, 64).mapToObj(i -> "lock-" + i).toList();
        namespace.createNodeSet("nodes", "{nodes: 1}");
        locks.forEach(lock -> namespace.createLock(lock, "{nodeSet: nodes}"));
        List<String> requests = new CopyOnWriteArrayList<>();

        // Without the Lease, the replica reads nothing but what its webhook needs.
        try (SlowApiServer slow = new SlowApiServer(server, line -> {
                    if (line.contains('/' + namespace.name() + '/')) {
                        requests.add(line);
                    }
                    return Duration.ofMillis(line.contains("/leases/") ? 5000 : 100);
                });
                OperatorApp replica = newReplica(slow)) {
            replica.start();
            await().atMost(TIMEOUT).until(() -> replica.webhookPort() != 0);
            assertThat(review(replica, "lock-0")).contains("inject opted-in");
            int requestsForOneLock = requests.size();
            requests.clear();

            assertThat(review(replica, String.join(",", locks))).contains("inject opted-in");
            assertThat(requests).hasSize(requestsForOneLock);

            namespace.client().resource(namespace.lock("lock-63")).delete();
            assertThat(review(replica, String.join(",", locks))).contains("deny unknown-lock", "lock-63");

            namespace.createLock("lock-63", "{nodeSet: nodes}");
            namespace.apply("""
                    apiVersion: v1
                    kind: Secret
                    metadata:
                      name: %s
                      labels:
                        app.kubernetes.io/managed-by: holdfast
                        app.kubernetes.io/name: holdfast-lock
                        app.kubernetes.io/instance: lock-40
                    """.formatted(PodContract.lockObject("lock-40")));
            assertThat(review(replica, String.join(",", locks))).contains("deny restored-lock", "lock-40");
        }
    }

    @Test
    void theWebhookFindsLocksInANamespaceThatIsTooLargeToList() {
        List<String> locks =
                IntStream.range(100, 330).mapToObj(i -> "lock-" + i).toList();
        locks.forEach(lock -> namespace.createLock(lock, "{}"));
        List<String> existing = locks.subList(190, 230);

        var found = new ApiServerLookup(server.operatorClient(), (_, _) -> false, () -> false)
                .findAll(
                        DistributedLock.class,
                        namespace.name(),
                        Stream.concat(existing.stream(), Stream.of("missing")).toList(),
                        "");

        assertThat(found).containsOnlyKeys(existing);
    }

    private String review(OperatorApp replica, String locks) throws Exception {
        return new HttpsClient(
                        replica.webhookPort(),
                        "holdfast-webhook." + Chart.NAMESPACE + ".svc",
                        Webhooks.caBundle(server))
                .post("/mutate", "application/json", Webhooks.review(namespace.name(), locks))
                .body();
    }

    private OperatorApp newReplica(SlowApiServer slow) {
        return new OperatorApp(
                Replicas.config(Set.of(namespace.name())),
                OperatorClient.builder().withConfig(slow.operatorConfig()).build(),
                new FakeNodes(_ -> ""));
    }

    private OperatorApp start(SlowApiServer slow) throws InterruptedException {
        OperatorApp replica = newReplica(slow);
        replica.start();
        await().atMost(TIMEOUT).until(replica::notReadyReasons, List::isEmpty);
        return replica;
    }
}
