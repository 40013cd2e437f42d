package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;

/**
 * Reads all slots of a lock in one round trip. Only engine tasks use it.
 */
final class SlotScanner {

    /** Further scans are queued, so that their requests neither fill the memory nor delay renewals. */
    private static final int MAX_SCANS_IN_FLIGHT = 4;

    private final Engine engine;
    private final Queue<Reader> queued = new ArrayDeque<>(0);
    private int scansInFlight;

    /** A caller that needs a scan. */
    interface Reader {
        Lock lock();

        /** Whether the caller no longer needs the scan. */
        boolean isFinished();

        /** Receives what a node has shown for a slot, even after {@link #onScanned}. */
        void onObserved(int node, int slot, Reply.Observed seen);

        /**
         * Called once, when a quorum of nodes has shown each slot as of {@code startedAt} or later, or no longer can.
         *
         * @param failure present if too few nodes have responded
         */
        void onScanned(Tick startedAt, Optional<Acquisition> failure);
    }

    SlotScanner(Engine engine) {
        this.engine = engine;
    }

    void submit(Reader reader) {
        queued.add(reader);
        startNext();
    }

    private void startNext() {
        while (scansInFlight < MAX_SCANS_IN_FLIGHT && !queued.isEmpty()) {
            Reader reader = queued.remove();
            if (!reader.isFinished()) {
                scansInFlight++;
                new Scan(reader).start();
            }
        }
    }

    /** One scan. It ends when a quorum of nodes has shown all slots, or no longer can. */
    private final class Scan {
        private final Reader reader;
        private final Lock lock;
        private final Tick startedAt = engine.now();
        private final int[] slotsReadByNode = new int[engine.nodeCount()];
        private final BitSet failedNodes = new BitSet(0);
        private final List<NodeFault> faults = new ArrayList<>(0);
        private int completeNodes;
        private boolean hasEnded;

        Scan(Reader reader) {
            this.reader = reader;
            this.lock = reader.lock();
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
            reader.onObserved(node, slot, seen);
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
                reader.onScanned(startedAt, failure);
                startNext();
            }
        }
    }
}
