package dev.holdfast.redlock.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.FakeExternalNodes;
import dev.holdfast.redlock.internal.FakeExternalNodes.Client;
import dev.holdfast.redlock.internal.NodeRules;
import dev.holdfast.redlock.internal.NodeState;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Locks on external nodes stay available. The mutants show that they stay exclusive. */
class MembershipTest {

    private static final List<String> FRA = List.of("fra", "dub");
    private static final List<String> DUB = List.of("dub", "fra");

    private final FakeExternalNodes nodes = new FakeExternalNodes(SafetyRules.DEFAULT, NodeRules.DEFAULT);

    @Test
    void newSetStartsAfterTwoLongestLeases() {
        Client client = nodes.client("a", nodes.emptyServer(), nodes.emptyServer(), nodes.emptyServer());

        nodes.advanceLeases(2);
        assertThat(client.holds()).isFalse();

        nodes.advanceLeases(0.25);
        assertThat(client.holds()).isTrue();
    }

    @Test
    void holderKeepsItsLeaseWhileEachNodeRestartsInTurn() {
        NodeState[] servers = votingServers(3);
        Client holder = nodes.client("a", servers);
        nodes.advanceLeases(0.1);

        for (NodeState server : servers) {
            server.wipe();
            nodes.advanceLeases(1.5);
            assertThat(server.isAdmitted()).isTrue();
        }

        assertThat(holder.holds()).isTrue();
        assertThat(holder.ends).isZero();
    }

    @Test
    void holderLearnsAtOnceThatAReplacedServerNoLongerGivesItAQuorum() {
        NodeState[] servers = votingServers(3);
        Client holder = nodes.client("a", servers);
        holder.cutOff.add(servers[1]);
        nodes.advanceLeases(0.1);

        nodes.client("b", servers[0], servers[1], nodes.emptyServer());
        nodes.advanceLeases(0.4);

        assertThat(holder.holds()).isFalse();
        assertThat(holder.ends).isOne();
    }

    @Test
    void nodeThatMissedAReplacementRecordsItLater() {
        NodeState[] servers = fiveEmptyServers();
        Client holder = clientWhoseLastNodeMissedAReplacementOfTheFirst(servers);

        holder.cutOff.clear();
        nodes.advanceLeases(0.5);
        holder.cutOff.addAll(List.of(servers[1], servers[2]));
        nodes.advanceLeases(2);

        assertThat(holder.holds()).isTrue();
        assertThat(holder.ends).isZero();
    }

    @Test
    void setStartsAgainIfOneOfFiveNodesMissedAReplacementAndTwoOthersLoseTheirMemory() {
        NodeState[] servers = fiveEmptyServers();
        Client client = clientWhoseLastNodeMissedAReplacementOfTheFirst(servers);

        servers[1].wipe();
        servers[2].wipe();
        nodes.advanceLeases(0.1);
        client.cutOff.clear();
        nodes.advanceLeases(1.5);
        assertThat(client.holds()).isFalse();

        nodes.advanceLeases(3);
        assertThat(client.holds()).isTrue();
        assertThat(servers).allMatch(NodeState::isAdmitted);
    }

    @Test
    void serverIsNotExpelledWhileANodeThatRecordsItRestartsWithItsData() {
        NodeState[] servers = fiveEmptyServers();
        Client holder = clientWhoseLastNodeMissedAReplacementOfTheFirst(servers);
        String generation = servers[0].generation();

        servers[1].beginGeneration(servers[1].generation(), true);
        servers[1].restart("restarted");
        // Requests to readmit this node go astray, until shortly after the node that missed the admission has returned.
        holder.voteTargets[1] = nodes.emptyServer();
        nodes.advanceLeases(0.1);
        holder.cutOff.clear();
        nodes.advanceLeases(0.01);
        holder.voteTargets[1] = servers[1];
        nodes.advanceLeases(0.5);

        assertThat(servers).allMatch(NodeState::isAdmitted);
        assertThat(servers[0].generation()).isEqualTo(generation);
    }

    /** Otherwise waiters would wake each other through that node without end. */
    @Test
    void changesOnANodeWithoutAVoteAreIgnored() {
        Client client = nodes.client("a", nodes.emptyServer(), nodes.votingServer(), nodes.votingServer());
        nodes.advanceLeases(0.1);
        AtomicInteger changes = new AtomicInteger();
        client.watch(changes::incrementAndGet);
        nodes.advanceLeases(0.01);

        client.publish(0);
        nodes.advanceLeases(0.01);
        assertThat(changes).hasValue(0);

        client.publish(1);
        nodes.advanceLeases(0.01);
        assertThat(changes).hasValue(1);
    }

    @Test
    void setWaitsForEveryClusterUntilTheMissingOneIsRemoved() {
        Client fra = nodes.client("a.fra", FRA, emptyServers());
        nodes.advanceLeases(5);
        assertThat(fra.holds()).isFalse();

        fra.shareWith("fra");
        nodes.advanceLeases(2);
        assertThat(fra.holds()).isFalse();
        nodes.advanceLeases(0.25);
        assertThat(fra.holds()).isTrue();
    }

    @Test
    void removalOfAClusterThatHasAgreedDoesNotDelayTheStart() {
        NodeState[] servers = emptyServers();
        Client fra = nodes.client("a.fra", FRA, servers);
        Client dub = nodes.client("a.dub", DUB, servers);
        nodes.advanceLeases(1.5);
        dub.crash();

        fra.shareWith("fra");
        nodes.advanceLeases(0.75);

        assertThat(fra.holds()).isTrue();
    }

    @Test
    void holderKeepsItsLeaseAndNodesReturnWhileAnAddedClusterIsMissing() {
        NodeState[] servers = emptyServers();
        Client fra = nodes.client("a.fra", List.of("fra"), servers);
        nodes.advanceLeases(2.25);

        fra.shareWith("fra", "dub");
        servers[0].wipe();
        nodes.advanceLeases(1.5);

        assertThat(servers[0].isAdmitted()).isTrue();
        assertThat(fra.holds()).isTrue();
        assertThat(fra.ends).isZero();
    }

    @Test
    void otherClusterTakesOverFromOneThatIsCutOffWithItsNodeAndKeepsTheLock() {
        NodeState[] servers = emptyServers();
        Client fra = nodes.client("a.fra", FRA, servers);
        Client dub = nodes.client("a.dub", DUB, servers);
        nodes.advanceLeases(2.5);
        Client lost = fra.holds() ? fra : dub;
        Client standby = fra.holds() ? dub : fra;
        assertThat(lost.holds()).isTrue();

        lost.cutOff.addAll(List.of(servers[1], servers[2]));
        standby.cutOff.add(servers[0]);
        nodes.advanceLeases(1.5);
        assertThat(standby.holds()).isTrue();

        List.of(lost, standby).forEach(client -> client.cutOff.clear());
        nodes.advanceLeases(2);
        assertThat(standby.holds()).isTrue();
        assertThat(standby.ends).isZero();
        assertThat(nodes.exclusionViolation()).isEmpty();
    }

    /** The client holds the lock, and is still cut off from that node. */
    private Client clientWhoseLastNodeMissedAReplacementOfTheFirst(NodeState[] servers) {
        Client client = nodes.client("a", servers);
        nodes.advanceLeases(2.5);
        client.cutOff.add(servers[servers.length - 1]);
        servers[0].wipe();
        nodes.advanceLeases(1.5);
        return client;
    }

    private NodeState[] fiveEmptyServers() {
        return Stream.generate(nodes::emptyServer).limit(5).toArray(NodeState[]::new);
    }

    private NodeState[] emptyServers() {
        return Stream.generate(nodes::emptyServer).limit(3).toArray(NodeState[]::new);
    }

    private NodeState[] votingServers(int count) {
        return Stream.generate(nodes::votingServer).limit(count).toArray(NodeState[]::new);
    }
}
