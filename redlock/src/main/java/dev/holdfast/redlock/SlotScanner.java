package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.NodeFault;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;

/**
 * Reads all slots of a lock in one round trip, into the observations that {@link ContenderContext} caches. Only engine
 * tasks use it.
 */
final class SlotScanner {

    /** Further scans are queued, so that their requests neither fill the memory nor delay renewals. */
    private static final int MAX_SCANS_IN_FLIGHT = 4;

    private final ContenderContext contenderContext;
    private final Engine engine;
    private final Queue<SlotSearch> queued = new ArrayDeque<>(0);
    private int scansInFlight;

    SlotScanner(ContenderContext contenderContext) {
        this.contenderContext = contenderContext;
        this.engine = contenderContext.engine;
    }

    /** Scans the slots of the search's lock, and then calls {@link SlotSearch#onScanned} in a later task. */
    void submit(SlotSearch search) {
        queued.add(search);
        startNext();
    }

    private void startNext() {
        while (scansInFlight < MAX_SCANS_IN_FLIGHT && !queued.isEmpty()) {
            SlotSearch search = queued.remove();
            if (!search.isFinished()) {
                scansInFlight++;
                new Scan(search).start();
            }
        }
    }

    /** One scan. It ends when a quorum of nodes has shown all slots, or no longer can. */
    private final class Scan {
        private final SlotSearch search;
        private final Lock lock;
        private final Tick startedAt = engine.now();
        private final int[] slotsReadByNode = new int[engine.nodeCount()];
        private final BitSet failedNodes = new BitSet(0);
        private final List<NodeFault> faults = new ArrayList<>(0);
        private int completeNodes;
        private boolean hasEnded;

        Scan(SlotSearch search) {
            this.search = search;
            this.lock = search.lock();
        }

        void start() {
            for (int node = 0; node < engine.nodeCount(); node++) {
                for (int slot = 0; slot < lock.holders(); slot++) {
                    read(node, slot);
                }
            }
        }

        private void read(int node, int slot) {
            engine.send(node, new Request.Observe(lock.slotName(slot), "", 0), reply -> {
                switch (reply) {
                    case Reply.Observed seen -> onObserved(node, slot, seen);
                    case Reply.NoVote(var reason) -> onFault(node, reason);
                    case Reply.Unreachable(var reason) -> onFault(node, reason);
                    default -> throw new IllegalStateException("not an answer to an observation: " + reply);
                }
            });
        }

        private void onObserved(int node, int slot, Reply.Observed seen) {
            // The release of this process's own stale record reaches the node before any later attempt.
            if (!contenderContext.claimRegistry.releaseIfOwnStaleRecord(node, lock, slot, seen.record())) {
                contenderContext.cacheObservation(lock.slotName(slot), node, seen);
            }
            if (++slotsReadByNode[node] == lock.holders() && ++completeNodes == engine.quorum) {
                end(Optional.empty());
            }
        }

        private void onFault(int node, String reason) {
            if (!failedNodes.get(node)) {
                failedNodes.set(node);
                faults.add(new NodeFault(engine.address(node), reason));
            }
            if (engine.nodeCount() - faults.size() < engine.quorum) {
                end(Optional.of(new Acquisition.NoQuorum(completeNodes, engine.quorum, List.copyOf(faults))));
            }
        }

        private void end(Optional<Acquisition> failure) {
            if (!hasEnded) {
                hasEnded = true;
                scansInFlight--;
                search.onScanned(startedAt, failure);
                startNext();
            }
        }
    }
}
