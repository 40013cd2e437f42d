package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.Leaders.Leader;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Makes mistakes with the endpoints of external nodes, while pods work under a lock on them. */
@OnCluster
@Tag("slice-external-nodes")
class ExternalNodesE2eTest extends NamespacePerExample {

    ExternalNodesE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void namesThatMoveOrLeadToSeveralServersNeverGiveTwoHolders() {
        createNamespace("moved-names");
        ExternalRedis redis = new ExternalRedis(kube);
        Workers workers = new Workers(NodeShell.start(kube, Images.app()), "billing");
        redis.apply(5);
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: billing}
                spec: {nodeSet: yours}
                """);
        workers.apply(1);
        Leader before = workers.holder();
        redis.awaitReason("AllVote");
        Instant began = Instant.now();

        // The old servers go on running, and only the second pod begins on the new ones.
        redis.routeToServer(0, 3);
        redis.routeToServer(1, 4);
        workers.apply(2);

        await("the new servers vote")
                .atMost(Duration.ofMinutes(2))
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> redis.hasLock(3, "billing") && redis.hasLock(4, "billing"));
        workers.awaitCandidates(2);
        Leader after = workers.holder();
        assertThat(after.token()).isGreaterThan(before.token());
        measurements.add(
                "two names move, time without work",
                workers.awaitWork("billing").since(began).longestGap());

        redis.leadToAllServers(2);

        assertThat(redis.awaitReason("SeveralServers")).contains("node-2." + kube.namespace() + ".svc:6379");
        assertThat(workers.holder()).isEqualTo(after);
    }
}
