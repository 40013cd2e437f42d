package dev.holdfast.redlock.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeLoad;
import dev.holdfast.redlock.internal.admin.SharedQuarantine;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.redis.NodeSet;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The connections that stay open beside those for locks, behind a proxy that forgets them. */
@Timeout(60)
class ForgottenConnectionsTest {

    private static final Duration LEASE = Duration.ofMillis(500);

    private final ExternalServers servers = new ExternalServers(1, LEASE);
    private final FaultProxy proxy = servers.address(0);
    private final NodeSet managed = servers.set(servers.set().nodes(), LEASE, false);

    ForgottenConnectionsTest() throws IOException {}

    @AfterEach
    void stop() throws IOException {
        servers.close();
    }

    @Test
    void onlyOneCheckOfTheLoadFails() {
        try (NodeLoad load = new NodeLoad()) {
            assertThat(load.check(managed)).hasSize(1);
            proxy.blackholeOpenConnections();
            assertThat(load.check(managed)).isEmpty();
            assertThat(load.check(managed)).hasSize(1);
        }
    }

    @Test
    void onlyOnePollOfAnExternalNodeFails() {
        try (ExternalNodeProbe externalNodeProbe = new ExternalNodeProbe(servers.set(), 0, new SystemEnvironment())) {
            assertThat(poll(externalNodeProbe, true)).isInstanceOf(Reply.PossibleDataLoss.class);
            proxy.blackholeOpenConnections();
            assertThat(poll(externalNodeProbe, false)).isInstanceOf(Reply.Unreachable.class);
            assertThat(poll(externalNodeProbe, true)).isInstanceOf(Reply.PossibleDataLoss.class);
        }
    }

    private static Reply poll(ExternalNodeProbe externalNodeProbe, boolean connects) {
        return externalNodeProbe
                .probe(new Probe("nonce", connects, List.of(Probe.NOBODY), 1000, "", List.of()))
                .status();
    }

    @Test
    void quarantinesStillEnd() {
        try (SharedQuarantine quarantine = new SharedQuarantine(managed)) {
            for (Set<String> uids : List.of(Set.of("before"), Set.of("after"))) {
                quarantine.watch(uids);
                await().atMost(ExternalServers.AWAIT_TIMEOUT)
                        .until(() ->
                                new MultiTenantNodes(managed).voting(uids).equals(List.of(new Outcome.Done<>(uids))));
                proxy.blackholeOpenConnections();
            }
        }
    }
}
