package dev.holdfast.redlock.internal.shards;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.shards.RosterEntry.MemberState;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** For which shards a pod waits. */
class ShardPlanExecutorTest {
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration LINGER = Duration.ofSeconds(5);
    private static final int SHARDS = 8;

    private static RosterEntry member(String pod, long since, long owns) {
        return new RosterEntry(
                pod,
                "node-" + pod,
                since,
                0,
                SHARDS,
                MemberState.TAKES,
                owns,
                0,
                0,
                RosterEntry.NO_ROUND_ROBIN_OFFSET,
                false);
    }

    /** Among four pods, the youngest is the standby of shards 0 to 2, and levelling gives it shards 2 and 3. */
    @Test
    void formerStandbyKeepsWaitingOnlyForTheShardsThatLevellingWillGiveIt() {
        VirtualNodes nodes = new VirtualNodes(1);
        VirtualProcess process = new VirtualProcess(nodes);
        InternalRedlock redlock = nodes.client("d", LEASE, process);
        ShardPlanExecutor moves = new ShardPlanExecutor(IntStream.range(0, SHARDS)
                .mapToObj(Lock.named("orders", LEASE)::shard)
                .map(shard -> new VirtualElection(redlock, shard, process, ElectionFault.NONE).election)
                .toList());
        RosterEntry owner = member("a", 1, 0b1111_1111);
        RosterEntry own = member("d", 4, 0);
        moves.applyPlan(own, List.of(owner), false, process.now(), LINGER.toNanos());
        assertThat(moves.awaitedShardMask()).isEqualTo(0b1111_1111);

        nodes.advance(LINGER.multipliedBy(2));
        moves.applyPlan(
                own, List.of(owner, member("b", 2, 0), member("c", 3, 0)), false, process.now(), LINGER.toNanos());

        assertThat(moves.awaitedShardMask()).isEqualTo(0b0000_1111);
    }
}
