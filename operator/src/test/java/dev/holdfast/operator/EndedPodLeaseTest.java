package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** The operator releases a lease on real nodes when the kubelet, which this test plays, reports the end of its pod. */
@Tag("slice-failovers")
@Timeout(120)
@ExtendWith(RealApiServer.class)
class EndedPodLeaseTest {

    private static final Lock LOCK =
            new Lock("web", Duration.ofSeconds(30), Duration.ofSeconds(3), Optional.empty(), true);

    private static final String ENDED = """
            {"status": {"phase": "Failed",
              "initContainerStatuses": [{"name": "holdfast",
                "state": {"running": null, "terminated": {"exitCode": 0, "finishedAt": "2026-01-01T12:00:00Z"}}}],
              "containerStatuses": [{"name": "app", "state": {"terminated": {"exitCode": 137}}}]}}
            """;

    /** The sidecar has said that it stops, but a query of the killed application may still rely on its validity. */
    @Test
    void nextHolderWaitsForLockDelayButNotForTheLease(ApiServer server) throws Exception {
        try (SharedInstallation cluster = new SharedInstallation(server, "{}")) {
            cluster.install();
            Tenant team = cluster.a;
            TestPods pods = team.asAdmin.pods();
            team.asTeam.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
            team.createReadyLock("web", "{leaseDuration: 30s, lockDelay: 3s}");
            team.runPod("web-1", "web", "10.1.1.1");
            pods.runSidecar("web-1");
            try (Redlock holder = team.nodes("web").open("web-1");
                    Redlock next = team.nodes("web").open("web-2")) {
                long token =
                        ((Acquired) holder.acquire(LOCK, AWAIT_TIMEOUT)).lease().fencingToken();
                pods.reportAcquired("web-1", "web", token);
                team.asTeam.awaitHolder("web", "web-1:" + token);
                pods.report("web-1", "web", "NotHeld", "stopping");
                long ended = System.nanoTime();

                team.asAdmin
                        .client()
                        .pods()
                        .inNamespace(team.name())
                        .withName("web-1")
                        .subresource("status")
                        .patch(PatchContext.of(PatchType.JSON_MERGE), ENDED);

                assertThat(next.acquire(LOCK, Duration.ofSeconds(20))).isInstanceOf(Acquired.class);
                assertThat(Duration.ofNanos(System.nanoTime() - ended)).isGreaterThan(LOCK.lockDelay());
            }
        }
    }
}
