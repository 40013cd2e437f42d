package dev.holdfast.redlock.internal.election;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How long a failover takes if the Redis nodes are as far away as those of another cluster. Uses virtual time. */
class DistantNodesTest {

    private static final Duration LEASE = ofSeconds(10);
    private static final Duration ROUND_TRIP = ofMillis(80);

    /** docs/guarantees.md gives a standby a second to take a lock that has become free. */
    private static final Duration FAILOVER = ofSeconds(1);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final VirtualProcess processOfLeader = new VirtualProcess(nodes);
    private final InternalElection leader = election("payments-0.fra", processOfLeader);
    private final InternalElection standby = election("payments-0.dub", new VirtualProcess(nodes));

    private InternalElection election(String pod, VirtualProcess process) {
        Lock lock = Lock.named("payments", LEASE);
        return new VirtualElection(nodes.client(pod, LEASE, process), lock, process, ElectionFault.NONE).election;
    }

    @BeforeEach
    void start() {
        nodes.respondAfter(ROUND_TRIP);
        leader.start();
        nodes.advance(LEASE);
        standby.start();
        nodes.advance(LEASE);
    }

    @Test
    void handOverToAClusterEndsSoonAfterTheValidity() {
        ActiveTerm term = leader.term().orElseThrow();
        Duration validFor = term.promise();

        leader.handOver(term.fencingToken(), ".dub");

        assertStandbyBeginsBetween(validFor, validFor.plus(FAILOVER));
    }

    /** The loss comes at different times between two renewals. */
    @ParameterizedTest
    @ValueSource(ints = {0, 500, 1000, 1500, 2000, 2500, 3000})
    void standbyLeadsWithinALeaseAfterTheHolderIsCutOffWithOneNode(int delayMillis) {
        nodes.advance(ofMillis(delayMillis));
        Duration validFor = leader.term().orElseThrow().promise();

        processOfLeader.setCutOff(true);
        nodes.server(0).reachable(false);

        assertStandbyBeginsBetween(validFor, LEASE.plus(FAILOVER));
    }

    private void assertStandbyBeginsBetween(Duration earliest, Duration latest) {
        nodes.advance(earliest);
        assertThat(standby.term()).isEmpty();
        nodes.advance(latest.minus(earliest));
        assertThat(standby.term()).isPresent();
    }
}
