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

/** Shows a holder who waits for its slot. A waiter may be gone, so no lease depends on the results. Thread-safe. */
final class QueueReader {

    /** The list of a much longer queue would exceed the limit of a response, which closes the connection. */
    private static final int MOST_LISTED = 1000;

    private final Engine engine;
    private final Claims claims;
    private final Pacing pacing;

    /** Requests that leave together share one response and its limit, so each list waits for the one before it. */
    private final AtomicReference<CompletableFuture<?>> lastList = new AtomicReference<>(completedFuture(null));

    QueueReader(Engine engine, Claims claims, Pacing pacing) {
        this.pacing = pacing;
        this.engine = engine;
        this.claims = claims;
    }

    /** See {@link Redlock#isBetterWaiting}. */
    CompletableFuture<Boolean> isBetterWaiting(String slot, Standing than) {
        return hasWaitersAhead(slot, claims.countingId(than.front(engine.environment.wallMicros())), 1);
    }

    /** See {@link Redlock#askingWaiter}. While all waiters are idle, it costs one short request to each node. */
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

    /** A queue is stored like a roster, so the scripts of released versions can list it too. */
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

    /** Sends the request to all nodes, and returns the first name that the responses of a quorum show. */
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
