package dev.holdfast.redlock;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Lets a holder find out who is waiting for its slot. A listed waiter may already be gone, so safety does not depend on
 * the results. Thread-safe.
 */
final class QueueReader {

    /**
     * A queue with this many waiters or more is not listed. A much longer list would exceed the size limit of a
     * response, which closes the connection.
     */
    private static final int MOST_LISTED = 1000;

    private final Engine engine;
    private final Claims claims;
    private final Pacing pacing;

    /**
     * The most recent listing of a queue. Listings run one after another, because requests that are batched into one
     * call share one response and its size limit.
     */
    private final AtomicReference<CompletableFuture<?>> lastList = new AtomicReference<>(completedFuture(null));

    QueueReader(Engine engine, Claims claims, Pacing pacing) {
        this.pacing = pacing;
        this.engine = engine;
        this.claims = claims;
    }

    /** Whether a waiter with a higher priority is queued. See {@link Redlock#isBetterWaiting}. */
    CompletableFuture<Boolean> isBetterWaiting(String slot, Standing than) {
        return hasWaitersAhead(slot, claims.countingId(than.front(engine.environment.wallMicros())), 1);
    }

    /**
     * Finds the first waiter whose application is requesting the lock; see {@link Redlock#askingWaiter}. While all
     * waiters are idle, this costs one short request to each node.
     */
    CompletableFuture<Optional<String>> askingWaiter(String slot) {
        return isBetterWaiting(slot, Standing.IDLE)
                .thenCompose(isWaiting -> isWaiting ? findAskingWaiter(slot) : completedFuture(Optional.empty()));
    }

    private CompletableFuture<Optional<String>> findAskingWaiter(String slot) {
        return hasWaitersAhead(slot, claims.newLastWaiterId(), MOST_LISTED)
                .thenCompose(isTooLong -> isTooLong ? completedFuture(Optional.of("")) : list(slot));
    }

    private CompletableFuture<Boolean> hasWaitersAhead(String slot, String id, int least) {
        return firstOfQuorum(
                        new Request.Observe(slot, id, 0),
                        reply -> reply instanceof Reply.Observed seen && seen.rank() >= least
                                ? Stream.of(id)
                                : Stream.empty())
                .thenApply(Optional::isPresent);
    }

    /**
     * Lists the queue, and returns the name of the first waiter whose application is requesting the lock. It uses the
     * roster request, because a queue is stored like a roster, so the scripts of earlier versions can list it too.
     */
    private CompletableFuture<Optional<String>> list(String slot) {
        CompletableFuture<Optional<String>> result = new CompletableFuture<>();
        lastList.getAndSet(result)
                .thenCompose(_ -> firstOfQuorum(new Request.Enlist(slot, "", 0), QueueReader::askingWaiters))
                .thenAccept(result::complete);
        return result;
    }

    private static Stream<String> askingWaiters(Reply reply) {
        return reply instanceof Reply.Listed(var waiters)
                ? waiters.keySet().stream()
                        .sorted()
                        .flatMap(id -> Claims.nameIfAsking(id).stream())
                        .distinct()
                : Stream.empty();
    }

    /** Sends the request to all nodes, and returns the first name that appears in the responses of a quorum. */
    private CompletableFuture<Optional<String>> firstOfQuorum(Request request, Function<Reply, Stream<String>> names) {
        CompletableFuture<Optional<String>> result = new CompletableFuture<>();
        engine.run(() -> pacing.submit(() -> {
            int[] awaited = {engine.nodes()};
            List<String> shown = new ArrayList<>();
            for (int node = 0; node < engine.nodes(); node++) {
                engine.ask(node, request, reply -> {
                    names.apply(reply).forEach(shown::add);
                    Optional<String> first = shown.stream()
                            .filter(name -> Collections.frequency(shown, name) >= engine.quorum)
                            .findFirst();
                    if (--awaited[0] == 0 || first.isPresent()) {
                        engine.callBack(() -> result.complete(first));
                    }
                });
            }
        }));
        return result;
    }
}
