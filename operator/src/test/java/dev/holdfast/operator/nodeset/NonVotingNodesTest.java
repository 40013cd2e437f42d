package dev.holdfast.operator.nodeset;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The conditions of a set name each node that does not vote, and the mistake behind it. */
class NonVotingNodesTest {

    private static final Node VOTES = new Node("0", "a:6379", State.Voting, null, null);

    private final RedisNodeSet set = Serialization.unmarshal("""
            apiVersion: holdfast.dev/v1alpha1
            kind: RedisNodeSet
            metadata: {name: shared, namespace: shop, generation: 1}
            spec: {external: {endpoints: ['a:6379', 'b:6379', 'c:6379']}}
            """, RedisNodeSet.class);

    private RedisNodeSetStatus status(Clock clock, Node... seen) {
        return new NodeSetStatusBuilder(set, Progress.succeeded(), List.of(seen)).build(clock);
    }

    private Condition condition(String type, Node... seen) {
        return Conditions.find(status(Clock.systemUTC(), seen).conditions(), type)
                .orElseThrow();
    }

    @ParameterizedTest
    @CsvSource({"Ready", "QuorumAvailable", "AllNodesVoting"})
    void theMessageNamesEachNodeWithItsAddressAndReason(String type) {
        Node second = new Node("1", "b:6379", State.Quarantined, "it has replicas; remove them", null);
        Node third = new Node("2", "c:6379", State.Unreachable, "no answer in time", null);

        assertThat(condition(type, VOTES, VOTES, VOTES).getMessage()).isEqualTo("3 of 3 Redis nodes vote, 2 needed");
        assertThat(condition(type, VOTES, VOTES, third).getMessage())
                .isEqualTo(
                        "2 of 3 Redis nodes vote, 2 needed; Redis node 2 at c:6379 does not vote: no answer in time");
        assertThat(condition(type, VOTES, second, third).getMessage())
                .isEqualTo(
                        "1 of 3 Redis nodes vote, 2 needed; Redis node 1 at b:6379 does not vote: it has replicas; remove them;"
                                + " Redis node 2 at c:6379 does not vote: no answer in time");
    }

    @ParameterizedTest
    @CsvSource({
        "SEVERAL_SERVERS, SeveralServers",
        "REPLACED, Replaced",
        "IN_USE, InUse",
        "REPLICATION, Replication",
        "CONNECTION_REFUSED, SomeDoNotVote",
    })
    void aMistakeHasAReasonOfItsOwn(FailureCause cause, String reason) {
        List<Node> seen = List.of(
                VOTES,
                new Node("1", "b:6379", State.Unreachable, "no answer in time", null),
                new Node("2", "c:6379", State.Quarantined, "any words", null));
        NodeSetStatusBuilder status = new NodeSetStatusBuilder(set, Progress.succeeded(), seen);
        status.failureCausesByNode = Map.of("1", FailureCause.TIMEOUT, "2", cause);

        assertThat(status.build(Clock.systemUTC()).conditions())
                .extracting(Condition::getType, Condition::getReason)
                .contains(tuple("AllNodesVoting", reason));
    }

    @Test
    void longTextsAreCutBetweenCharacters() {
        String smiley = Character.toString(0x1F600);
        Node talkative = new Node("2", "c".repeat(50_000), State.Unreachable, "!" + smiley.repeat(50_000), null);

        assertThat(condition("Ready", VOTES, VOTES, talkative).getMessage())
                .hasSizeLessThan(1_000)
                .endsWith(smiley + "…");
    }

    @Test
    void theSameNodesGiveTheSameStatusLater() {
        Node silent = new Node("2", "c:6379", State.Unreachable, "no answer in time", null);
        set.setStatus(status(Clock.systemUTC(), VOTES, VOTES, silent));

        assertThat(status(Clock.offset(Clock.systemUTC(), Duration.ofHours(1)), VOTES, VOTES, silent))
                .isEqualTo(set.getStatus());
    }
}
