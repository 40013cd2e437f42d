package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.internal.InternalRedlock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Acquires leases on the locks of one set of Redis nodes. {@code NodeSet.open} creates it. Use one instance for each
 * process and node set. Thread-safe.
 *
 * <p>The algorithm is Redlock (redis.io, "Distributed Locks with Redis") with two changes. Contenders time the expiry
 * of a lease on their own clocks, as in client-go's leader election, instead of relying on the nodes' clocks. And each
 * acquisition commits a fencing token on a quorum.
 */
public sealed interface Redlock extends AutoCloseable permits InternalRedlock {

    /**
     * Starts polling the nodes' status, and letting nodes vote again once their quarantine after a data loss is over.
     * Call it once.
     */
    Redlock start();

    /**
     * Acquires a lock. If another process holds it, blocks until the lock becomes available or the wait times out.
     *
     * @param wait how long to wait for a live holder. Even with zero, the call waits for up to a lease to take over from
     *     a holder that is overdue. {@link Contender#WHILE_VANISHED} waits only while the holder seems to have crashed
     * @return {@link Acquisition.Acquired} with the lease, or the reason for the refusal
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     * @throws InterruptedException if the thread is interrupted while it waits. The engine then releases what it
     *     acquired
     */
    Acquisition acquire(Lock lock, Duration wait) throws InterruptedException;

    /**
     * Creates a contender, the non-blocking alternative to {@link #acquire}. It does nothing until it is started.
     *
     * @throws IllegalArgumentException if the lock's lease duration does not fit the node set
     */
    Contender contend(Lock lock, Duration wait, Contender.Listener listener);

    /**
     * Starts observing the holder of a single-holder lock, without contending. A later contender of this process then
     * times a crashed holder's lease from now, instead of from its own first attempt. Does not block.
     */
    void watch(Lock lock);

    /**
     * Reads the holder of a lock's slot from all nodes, once. This takes about half a second if a node does not
     * respond.
     *
     * @param slot 0 if the lock has one holder
     */
    CompletableFuture<Inspection> inspect(Lock lock, int slot);

    /** The result of {@link #inspect}. */
    sealed interface Inspection {

        /** A quorum of nodes shows the same holder. */
        record HeldBy(Holder holder) implements Inspection {}

        /** A quorum of nodes responded, but no quorum shows the same holder. */
        record Free() implements Inspection {}

        /** No process holds the lock, but the nodes refuse it for {@code left} after {@link Lease#releaseAndKeep}. */
        record Kept(Duration left) implements Inspection {}

        /** Too few nodes responded to determine the holder. */
        record Unknown(Acquisition.NoQuorum why) implements Inspection {}
    }

    /** The status of each node, in order. */
    List<NodeStatus> nodeStatus();

    /**
     * Estimates, for display, when enough quarantines will have ended for a quorum to vote. Empty while a quorum votes,
     * if too few nodes respond, and on external nodes.
     */
    Optional<Instant> quorumExpectedAt();

    /** Calls an observer with the status of all nodes, now and after each change of a node's state. */
    void observeNodes(Consumer<List<NodeStatus>> nodeObserver);

    /** How many votes a lease needs. */
    int quorum();

    /** This process's holder name, which other processes see. */
    String holder();

    /** The cluster of this process; empty unless several clusters share the node set. */
    Optional<String> cluster();

    /**
     * Changes the list of clusters that share the nodes. If one is added, a new node set that is still in its initial
     * quarantine restarts that quarantine.
     *
     * @throws IllegalArgumentException unless the first one is this process's {@link #cluster}
     */
    void shareWith(List<String> clusters);

    /**
     * Stops acquiring leases. The future completes when every attempt and every lease of this process has been released
     * on each node that responds. It never completes while a lease is held.
     */
    CompletableFuture<Void> drain();

    /**
     * Closes the connections. Leases that were not released are lost, and block the lock until they expire.
     */
    @Override
    void close();
}
