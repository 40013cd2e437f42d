package dev.holdfast.redlock.internal;

import static java.util.concurrent.CompletableFuture.completedFuture;

import dev.holdfast.redlock.internal.lease.ClaimRegistry;
import dev.holdfast.redlock.internal.loop.CongestionThrottle;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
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
    private static final int MAX_LISTED_WAITERS = 1000;

    private final Engine engine;
    private final ClaimRegistry claimRegistry;
    private final CongestionThrottle congestionThrottle;

    /**
     * The most recent listing of a queue. Each listing waits for the previous one. Concurrent listings could be batched
     * into one Redis call, and their combined response could exceed the size limit.
     */
    private final AtomicReference<CompletableFuture<?>> lastQueueListing = new AtomicReference<>(completedFuture(null));

    QueueReader(Engine engine, ClaimRegistry claimRegistry, CongestionThrottle congestionThrottle) {
        this.congestionThrottle = congestionThrottle;
        this.engine = engine;
        this.claimRegistry = claimRegistry;
    }

    /** Whether a waiter with a higher priority is queued. See {@link InternalRedlock#isBetterWaiting}. */
    CompletableFuture<Boolean> hasHigherPriorityWaiter(String slotName, CandidatePriority referencePriority) {
        return hasWaitersAhead(
                slotName,
                claimRegistry.dummyWaiterIdForRankQuery(
                        referencePriority.queuePositionBehindHigherPriorities(engine.environment.wallMicros())),
                1);
    }

    /**
     * Finds the first waiter whose application is requesting the lock; see {@link InternalRedlock#findRequestingWaiter}. While all
     * waiters are idle, this costs one short request to each node.
     */
    CompletableFuture<Optional<String>> findWaiterWhoseAppWantsLock(String slotName) {
        return hasHigherPriorityWaiter(slotName, CandidatePriority.IDLE)
                .thenCompose(isWaiting -> isWaiting
                        ? findWaiterWhoseAppWantsLockIfQueueIsShort(slotName)
                        : completedFuture(Optional.empty()));
    }

    private CompletableFuture<Optional<String>> findWaiterWhoseAppWantsLockIfQueueIsShort(String slotName) {
        return hasWaitersAhead(slotName, claimRegistry.newWaiterIdAtEndOfQueue(), MAX_LISTED_WAITERS)
                .thenCompose(isTooLong ->
                        isTooLong ? completedFuture(Optional.of("")) : scanQueueForWaiterWhoseAppWantsLock(slotName));
    }

    private CompletableFuture<Boolean> hasWaitersAhead(String slotName, String id, int minCount) {
        return firstNameReportedByQuorum(
                        new Request.Observe(slotName, id, 0),
                        reply -> reply instanceof Reply.Observed seen && seen.rank() >= minCount
                                ? Stream.of(id)
                                : Stream.empty())
                .thenApply(Optional::isPresent);
    }

    /**
     * Lists the queue, and returns the name of the first waiter whose application is requesting the lock. It uses the
     * request that lists a {@link Roster}, because Redis stores a queue in the same way.
     */
    private CompletableFuture<Optional<String>> scanQueueForWaiterWhoseAppWantsLock(String slotName) {
        CompletableFuture<Optional<String>> result = new CompletableFuture<>();
        lastQueueListing
                .getAndSet(result)
                .thenCompose(_ -> firstNameReportedByQuorum(
                        new Request.Register(slotName, "", 0), QueueReader::namesOfWaitersWhoseAppWantsLock))
                .thenAccept(result::complete);
        return result;
    }

    private static Stream<String> namesOfWaitersWhoseAppWantsLock(Reply reply) {
        return reply instanceof Reply.Listed(var waiters)
                ? waiters.keySet().stream()
                        .sorted()
                        .flatMap(id -> ClaimRegistry.parseWaiterNameIfAppWantsLock(id).stream())
                        .distinct()
                : Stream.empty();
    }

    /** Sends the request to all nodes, and returns the first name that appears in the responses of a quorum. */
    private CompletableFuture<Optional<String>> firstNameReportedByQuorum(
            Request request, Function<Reply, Stream<String>> names) {
        CompletableFuture<Optional<String>> result = new CompletableFuture<>();
        engine.run(() -> congestionThrottle.submit(() -> {
            int[] awaited = {engine.nodeCount()};
            List<String> shown = new ArrayList<>();
            for (int node = 0; node < engine.nodeCount(); node++) {
                engine.send(node, request, reply -> {
                    names.apply(reply).forEach(shown::add);
                    Optional<String> first = shown.stream()
                            .filter(name -> Collections.frequency(shown, name) >= engine.quorum)
                            .findFirst();
                    if (--awaited[0] == 0 || first.isPresent()) {
                        engine.runCallback(() -> result.complete(first));
                    }
                });
            }
        }));
        return result;
    }
}
