package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.acquire.LocalWaitQueue;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Many keys and waiters must not overload a node or this process. */
@Tag("slice-keys")
class ManyKeysTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Duration SECOND = Duration.ofSeconds(1);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    private static List<Lock> keys(int count) {
        return IntStream.range(0, count)
                .mapToObj(key -> Lock.named("orders/" + key, LEASE))
                .toList();
    }

    private int requestsIn(Duration time) {
        List<Request> sent = new ArrayList<>();
        nodes.server(2).onCall(sent::addAll);
        nodes.advance(time);
        return sent.size();
    }

    @Test
    void unreachableNodeDoesNotKeepOthersFromGettingReleasesAgain() {
        InternalRedlock client = nodes.client("a", LEASE);
        List<Lock> keys = keys(3000);
        List<Lease> leases = acquired(client, keys);
        nodes.server(2).reachable(false);
        leases.subList(0, 2900).forEach(Lease::release);
        nodes.advance(VirtualNodes.ROUND_TRIP);
        nodes.server(1).reachable(false);
        leases.subList(2900, 3000).forEach(Lease::release);
        nodes.advance(VirtualNodes.ROUND_TRIP);
        nodes.server(1).reachable(true);
        nodes.advance(SECOND);

        assertThat(acquired(nodes.client("b", LEASE), keys.subList(2900, 3000))).hasSize(100);
    }

    private List<Lease> acquired(InternalRedlock client, List<Lock> keys) {
        List<CompletableFuture<Acquisition>> asked = keys.stream()
                .map(key -> acquireAsync(client, key, Duration.ZERO))
                .toList();
        nodes.advance(SECOND);
        return asked.stream()
                .map(CompletableFuture::join)
                .filter(Acquisition.Acquired.class::isInstance)
                .map(it -> ((Acquisition.Acquired) it).lease())
                .toList();
    }

    /** Nodes do not say when other waiters give up, and a late waiter polls rarely. */
    @Test
    void lateWaiterAcquiresSoonAfterTheOthersHaveGivenUp() {
        Lock lock = Lock.named("payments", Duration.ofSeconds(10));
        CompletableFuture<Acquisition> held = acquireAsync(nodes.client("holder", LEASE), lock, Duration.ZERO);
        queueUp(clients(100), lock, Duration.ofSeconds(5));
        nodes.advance(SECOND);
        CompletableFuture<Acquisition> late = acquireAsync(nodes.client("late", LEASE), lock, Contender.FOREVER);
        nodes.advance(Duration.ofSeconds(5));
        ((Acquisition.Acquired) held.join()).lease().release();
        nodes.advance(Duration.ofMillis(300));

        assertThat(late).isCompleted();
    }

    @Test
    void callerThatTriesManyKeysInTurnAcquiresThoseOfACrashedHolder() {
        List<Lock> keys = keys(2000);
        for (Lock key : keys) {
            for (int slot = 0; slot < 3; slot++) {
                nodes.server(slot)
                        .write(new Request.Acquire(
                                key.name(),
                                "x.1@crashed",
                                1,
                                LEASE.toMillis(),
                                0,
                                Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                                "",
                                new VirtualProcess(nodes).wallMicros()));
            }
        }
        InternalRedlock client = nodes.client("a", LEASE);
        keys.forEach(key -> acquireAsync(client, key, Duration.ZERO));
        nodes.advance(LEASE.plusSeconds(1));

        assertThat(acquired(client, keys)).hasSize(2000);
    }

    /** Each poll makes the node count all waiters. */
    @Test
    void laterWaitersPollRarely() {
        Lock lock = Lock.named("payments", LEASE);
        acquireAsync(nodes.client("holder", LEASE), lock, Duration.ZERO);
        List<InternalRedlock> clients = clients(500 / LocalWaitQueue.MAX_WAITERS_IN_REDIS_QUEUE);
        int idle = requestsIn(LEASE);
        queueUp(clients, lock, Contender.FOREVER);
        nodes.advance(LEASE);

        // Each of the first waiters polls about eight times in this time.
        assertThat(requestsIn(LEASE) - idle).isLessThan(500 * 4);
    }

    private List<InternalRedlock> clients(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> nodes.client("p" + i, LEASE))
                .toList();
    }

    /** Each client gets as many waiters as it puts into the queue on the nodes. */
    private static void queueUp(List<InternalRedlock> clients, Lock lock, Duration wait) {
        clients.forEach(client -> IntStream.range(0, LocalWaitQueue.MAX_WAITERS_IN_REDIS_QUEUE)
                .forEach(_ -> acquireAsync(client, lock, wait)));
    }

    @Test
    void errorForAnInvalidNameShowsItsInvisibleCharacters() {
        assertThatThrownBy(() -> Lock.key("a\nERROR\u200b", Duration.ofSeconds(10)))
                .hasMessageStartingWith("lock name \"a<U+000A>ERROR<U+200B>\"");
    }
}
