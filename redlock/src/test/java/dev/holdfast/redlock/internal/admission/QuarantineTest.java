package dev.holdfast.redlock.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.LockNodeContract;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** How often the engine polls the status of its nodes, and what triggers an immediate poll. */
class QuarantineTest {

    private static final Reply VOTES = new Reply.Admitted("run", "generation", 1);
    private static final Reply NO_VOTE = new Reply.NoVote("not admitted");

    private final VirtualNodes time = VirtualNodes.withFixedLatency();
    private final List<FakeNode> nodes = Stream.generate(FakeNode::new).limit(3).toList();
    private final InternalRedlock redlock = open(nodes).start();

    private InternalRedlock open(List<FakeNode> set) {
        return new InternalRedlock(
                List.copyOf(set), "pod-0", Duration.ofSeconds(60), new VirtualProcess(time), RedlockObserver.NONE);
    }

    @Test
    void votingNodesArePolledRarely() {
        time.advance(Duration.ofSeconds(10));
        nodes.forEach(node -> node.statusRequests = 0);

        time.advance(Duration.ofSeconds(40));

        assertThat(nodes).allSatisfy(node -> assertThat(node.statusRequests).isBetween(8, 12));
    }

    @Test
    void onlyNodesWithoutAVoteArePolledEverySecond() {
        nodes.get(2).status = NO_VOTE;
        time.advance(Duration.ofSeconds(10));
        nodes.forEach(node -> node.statusRequests = 0);

        time.advance(Duration.ofSeconds(40));

        assertThat(nodes.get(2).statusRequests).isBetween(35, 46);
        assertThat(nodes.subList(0, 2))
                .allSatisfy(node -> assertThat(node.statusRequests).isBetween(8, 12));
    }

    @Test
    void replyWithoutAVoteTriggersAPoll() {
        time.advance(Duration.ofSeconds(10));
        FakeNode node = nodes.get(1);
        node.status = NO_VOTE;
        node.onLock = NO_VOTE;

        redlock.inspect(Lock.named("payments", Duration.ofSeconds(10)), 0);

        assertThat(redlock.nodeStatus().get(1).state()).isEqualTo(State.QUARANTINED);
        assertThat(redlock.nodeStatus().getFirst().state()).isEqualTo(State.VOTING);
    }

    @Test
    void lostConnectionTriggersPollsUntilTheNodeVotes() {
        time.advance(Duration.ofSeconds(10));
        FakeNode node = nodes.get(1);
        node.status = new Reply.Unreachable("connection refused");

        node.lost.run();
        assertThat(redlock.nodeStatus().get(1).state()).isEqualTo(State.UNREACHABLE);

        node.status = VOTES;
        time.advance(Duration.ofMillis(1200));
        assertThat(redlock.nodeStatus().get(1).state()).isEqualTo(State.VOTING);
    }

    @Test
    void noNodeIsPolledBeforeTheEngineStarts() {
        List<FakeNode> others = Stream.generate(FakeNode::new).limit(3).toList();
        InternalRedlock later = open(others);
        time.advance(Duration.ofSeconds(10));
        assertThat(others).allSatisfy(node -> assertThat(node.statusRequests).isZero());
        assertThat(later.nodeStatus())
                .allSatisfy(status -> assertThat(status.state()).isEqualTo(State.UNREACHABLE));

        later.start();

        assertThat(later.nodeStatus())
                .allSatisfy(status -> assertThat(status.state()).isEqualTo(State.VOTING));
    }

    @Test
    void closedEngineStopsPolling() {
        redlock.close();
        nodes.forEach(node -> node.statusRequests = 0);

        nodes.getFirst().lost.run();
        time.advance(Duration.ofSeconds(10));

        assertThat(nodes).allSatisfy(node -> assertThat(node.statusRequests).isZero());
    }

    /** A node with answers that the test sets. */
    private static final class FakeNode implements LockNode {
        private Reply status = VOTES;
        private Reply onLock = new Reply.Observed(LockNodeContract.NOT_HELD, 1, 0);
        private Runnable lost = () -> {};
        private int statusRequests;
        private final List<Runnable> answers = new ArrayList<>();

        @Override
        public String address() {
            return "fake";
        }

        @Override
        public void send(Request request, Consumer<Reply> reply) {
            if (request instanceof Request.Status) {
                statusRequests++;
            }
            answers.add(() -> reply.accept(request instanceof Request.OnLock ? onLock : status));
        }

        @Override
        public void flush() {
            while (!answers.isEmpty()) {
                answers.removeFirst().run();
            }
        }

        @Override
        public Subscription subscribe(String lock, Runnable active, Consumer<Reply.Observed> observer) {
            return () -> {};
        }

        @Override
        public void observe(Runnable onLoss) {
            lost = onLoss;
        }

        @Override
        public void close() {}
    }
}
