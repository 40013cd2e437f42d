package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/**
 * How soon a waiter acquires the lock once a quorum of nodes votes again. The lease is long, so the waiter polls
 * rarely.
 */
class OutageTest {

    private static final Duration LEASE = Duration.ofMinutes(10);
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    @Test
    void waiterAcquiresWithinASecondOnceAQuorumIsReachable() {
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);
        CompletableFuture<Acquisition> waiting = acquireAsync(nodes.client("a", LEASE), LOCK, Contender.FOREVER);
        nodes.advance(Duration.ofSeconds(90));
        assertThat(waiting).isNotDone();

        nodes.server(0).reachable(true);
        nodes.advance(SECOND);

        assertThat(waiting).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    /** A request that is queued already must not take releases to the nodes. */
    @Test
    void leaseOfAClosedEngineBlocksTheLock() {
        InternalRedlock closed = nodes.client("a", LEASE);
        acquireAsync(closed, LOCK, Duration.ZERO);
        nodes.advance(SECOND);

        Engine engine = closed.contenderContext().engine;
        engine.run(() -> {
            engine.send(0, new Request.Observe(LOCK.name(), "", 0), _ -> {});
            closed.close();
        });
        nodes.advance(SECOND);
        CompletableFuture<Acquisition> next = acquireAsync(nodes.client("b", LEASE), LOCK, Duration.ZERO);
        nodes.advance(SECOND);

        assertThat(next).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
    }

    /** An earlier lease may still be valid, so the waiter must wait for the whole quarantine. */
    @Test
    void waiterAcquiresWithinASecondAfterTheQuarantine() {
        for (int slot = 0; slot < 3; slot++) {
            nodes.server(slot)
                    .write(new Request.Acquire(
                            LOCK.name(),
                            "x.1@crashed",
                            1,
                            LEASE.toMillis(),
                            0,
                            Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                            "",
                            5));
        }
        InternalRedlock client = nodes.client("a", LEASE);
        CompletableFuture<Acquisition> waiting = acquireAsync(client, LOCK, Contender.FOREVER);
        nodes.advance(SECOND);
        for (int slot = 0; slot < 3; slot++) {
            nodes.server(slot).forgetAll();
        }
        while (client.nodeStatus().stream().anyMatch(node -> node.state() == NodeStatus.State.VOTING)) {
            nodes.advance(Duration.ofMillis(100));
        }
        Duration quarantine = LEASE.multipliedBy(105).dividedBy(100);

        nodes.advance(quarantine.minusMillis(200));
        assertThat(waiting).isNotDone();
        nodes.advance(SECOND);

        assertThat(waiting).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void quorumThatGrantsTooLateIsNotReportedAsAnotherHolder() {
        VirtualNodes world = new VirtualNodes(1);
        VirtualProcess process = new VirtualProcess(world);
        Duration lease = Duration.ofSeconds(2);
        var result = AsyncAcquire.acquireAsync(world.client("a", lease, process), Lock.key("k", lease), Duration.ZERO);

        process.setFrozen(true);
        world.advance(Duration.ofMillis(1200));
        process.setFrozen(false);

        assertThat(result.resultNow())
                .isInstanceOf(Acquisition.NoQuorum.class)
                .asString()
                .contains("1200 ms");
    }

    @Test
    void preferredWaiterGetsTheLockAlthoughItReachesTheNodesLaterAfterAnOutage() {
        VirtualNodes world = new VirtualNodes(1);
        Duration lease = Duration.ofSeconds(10);
        List<Integer> holders = new ArrayList<>();
        List<VirtualProcess> byRank = List.of(new VirtualProcess(world), new VirtualProcess(world));
        for (VirtualProcess process : byRank) {
            int rank = byRank.indexOf(process);
            process.setCutOff(true);
            InternalContender contender = world.client("p" + rank, lease, process)
                    .contend(Lock.named("l", lease), Contender.FOREVER, _ -> holders.add(rank));
            contender.setPriority(CandidatePriority.WORKS, rank);
            contender.start();
        }
        world.advance(lease);

        for (VirtualProcess process : byRank.reversed()) {
            process.setCutOff(false);
            world.advance(Duration.ofSeconds(1));
        }

        assertThat(holders).containsExactly(0);
    }
}
