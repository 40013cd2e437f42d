package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.leader.RedisIsolationDetector;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class IsolatedLeaderTest {

    private static final String NODE = "holdfast-cluster-0";
    private static final Endpoint CLOSED = new Endpoint("127.0.0.1", 1);

    @Test
    @Timeout(300)
    void standbyTakesOverFromALeaderThatCannotReachRedis(ApiServer server) throws Exception {
        KubernetesClient admin = server.client();
        Chart chart = Chart.render();
        chart.install(admin);
        AtomicBoolean isCutOff = new AtomicBoolean();
        try (Account account = new Account(server);
                ClusterRedis redis = new ClusterRedis(admin, Chart.NAMESPACE);
                RedisNodeClient cut =
                        new RedisNodeClient(address -> isCutOff.get() ? CLOSED : redis.endpoint(address));
                RedisNodeClient whole = redis.nodes();
                OperatorApp first = new OperatorApp(Replicas.withClusterRedis(Set.of()), account.client(), cut);
                OperatorApp second = new OperatorApp(Replicas.withClusterRedis(Set.of()), account.client(), whole)) {
            first.start();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> admin.apps()
                                    .statefulSets()
                                    .inNamespace(Chart.NAMESPACE)
                                    .withName(NODE)
                                    .get()
                            != null);
            redis.start(NODE);
            createReadyPod(admin);
            await().atMost(AWAIT_TIMEOUT).ignoreExceptions().until(() -> voting(admin) == 1);
            second.start();

            isCutOff.set(true);

            await().atMost(AWAIT_TIMEOUT.multipliedBy(2)).until(() -> voting(admin) == 0);
            await().atMost(RedisIsolationDetector.ISOLATION_TIME_BEFORE_RESIGNING.plus(AWAIT_TIMEOUT))
                    .until(second::isLeading);
            await().atMost(AWAIT_TIMEOUT).until(() -> voting(admin) == 1);
            assertThat(first.isLeading()).isFalse();
        } finally {
            admin.pods()
                    .inNamespace(Chart.NAMESPACE)
                    .withName(NODE + "-0")
                    .withGracePeriod(0)
                    .delete();
            chart.uninstall(admin);
        }
    }

    private static int voting(KubernetesClient admin) {
        return admin.resources(RedisNodeSet.class)
                .inNamespace(Chart.NAMESPACE)
                .withName("cluster")
                .require()
                .getStatus()
                .voting();
    }

    private static void createReadyPod(KubernetesClient admin) {
        Pod pod = admin.resource(new PodBuilder()
                        .withNewMetadata()
                        .withNamespace(Chart.NAMESPACE)
                        .withName(NODE + "-0")
                        .withLabels(Labels.ofNode("cluster", 0))
                        .endMetadata()
                        .withNewSpec()
                        .addNewContainer()
                        .withName("redis")
                        .withImage("redis")
                        .endContainer()
                        .endSpec()
                        .build())
                .create();
        admin.resource(pod)
                .unlock()
                .editStatus(created -> created.edit()
                        .editStatus()
                        .withPhase("Running")
                        .addNewCondition()
                        .withType("Ready")
                        .withStatus("True")
                        .endCondition()
                        .endStatus()
                        .build());
    }
}
