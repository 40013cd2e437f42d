package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** A leader, a key and a hand-over on clusters that differ from the one of all other tests. */
@EnabledIfEnvironmentVariable(named = MachinesE2eTest.COMMAND, matches = ".+", disabledReason = "needs e2e/cluster")
@Tag("slice-images")
class OtherPlatformsE2eTest {

    private static final int MACHINE = 15;

    @Test
    void ipv6() {
        try (SmallCluster cluster = new SmallCluster(MACHINE, "CLUSTER_IP_FAMILY=IPv6")) {
            assertLocksWork(cluster);

            assertThat(cluster.kube.client().pods().inAnyNamespace().list().getItems())
                    .flatMap(pod -> pod.getStatus().getPodIPs())
                    .isNotEmpty()
                    .allMatch(address -> address.getIp().contains(":"));
        }
    }

    @Test
    void oldestKubernetesThatTheChartAllows() {
        String version = Pattern.compile("kubeVersion: \">=(\\d+\\.\\d+)")
                .matcher(Project.read(Project.CHART.resolve("Chart.yaml")))
                .results()
                .findAny()
                .orElseThrow()
                .group(1);
        try (SmallCluster cluster = new SmallCluster(MACHINE, "CLUSTER_VERSION=" + version)) {
            var client = cluster.kube.client();
            assertThat(client.getKubernetesVersion().getGitVersion()).startsWith("v" + version);
            assertThat(client.nodes()
                            .list()
                            .getItems()
                            .getFirst()
                            .getStatus()
                            .getNodeInfo()
                            .getKubeletVersion())
                    .startsWith("v" + version);

            assertLocksWork(cluster);
        }
    }

    private static void assertLocksWork(SmallCluster cluster) {
        cluster.install("clusterNodeSet.image=" + Images.redis().orElseThrow());
        Kube kube = cluster.kube;
        kube.apply(Project.read(Example.named("keyed-mutex").folder().resolve("lock.yaml"))
                .replace("mode: Mutex", "mode: Mutex\n  maxLeaseDuration: 60s"));
        // The example's short lease is for impatient readers. Here it must outlast the start of the other pod.
        Example.named("leader-election")
                .applyTo(
                        kube,
                        yaml -> yaml.replace("locks: payments", "locks: payments,orders")
                                .replace("replicas: 3", "replicas: 2")
                                .replace("leaseDuration: 3s", "leaseDuration: 15s"));
        assertThat(cluster.kubectl()
                        .run("rollout", "status", "deployment/payments", "--timeout=4m")
                        .code())
                .as(() -> state(cluster))
                .isZero();

        JsonNode first = awaitHolder(cluster, 0);
        String holder = first.path("pod").asText();
        long token = first.path("fencingToken").asLong();
        String standby = kube.pods("holdfast.dev/inject", "true").stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(name -> !name.equals(holder))
                .findAny()
                .orElseThrow();

        assertThat(acquireKey(kube, standby, "30s")).contains("\"leaseId\"");
        assertThat(acquireKey(kube, holder, "1s")).contains("the key is held in pod " + standby);

        kube.annotate(holder, "resign.holdfast.dev/payments", token + " " + standby);
        assertThat(awaitHolder(cluster, token).path("pod").asText()).isEqualTo(standby);
    }

    /** Waits until the status and the lock's Service agree on a holder with a greater token. */
    private static JsonNode awaitHolder(SmallCluster cluster, long after) {
        Site.eventually("a holder behind the Service").ignoreExceptions().untilAsserted(() -> {
            JsonNode holder = holder(cluster.kube);
            long token = holder.path("fencingToken").asLong();
            assertThat(token).isGreaterThan(after);
            assertThat(cluster.kube.exec(holder.path("pod").asText(), "app", "curl", "-sSm", "3", "http://payments"))
                    .contains("\"leads\":true,\"fencingToken\":" + token);
        });
        return holder(cluster.kube);
    }

    private static JsonNode holder(Kube kube) {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "payments")
                .at("/status/holder");
    }

    private static String acquireKey(Kube kube, String pod, String wait) {
        String body = "{\"leaseDuration\":\"60s\",\"wait\":\"" + wait + "\"}";
        return kube.exec(
                pod, "app", "sh", "-c", "curl -sS $HOLDFAST_URL/v1/locks/orders/keys/a/acquire -d '" + body + "'");
    }

    private static String state(SmallCluster cluster) {
        return cluster.kubectl()
                .run("get", "pods,dlock,rns,events", "--all-namespaces")
                .output();
    }
}
