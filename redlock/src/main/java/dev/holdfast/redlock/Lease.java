package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A lock that this process holds, until the lease is released or lost. The lease renews itself. Thread-safe.
 *
 * <p>Each call of {@link #isHeld} reads the clock, so a process that was frozen sees at once that it has lost the lock.
 * Check {@link #validFor} before each guarded action, and pass the fencing token to the protected resource.
 */
public sealed interface Lease extends AutoCloseable permits InternalLease {

    /** The lock's name. */
    String lock();

    /**
     * The zero-based index of this lease's slot. A protected resource must track the last fencing token of each slot
     * separately.
     */
    int slot();

    /** The fencing token, which is greater than that of any earlier lease of this lock and slot, and below 2^53. */
    long fencingToken();

    /**
     * The lease duration that each renewal requests. It may differ from the lock's current setting, because a lease
     * never gets shorter, not even when another process resumes it.
     */
    Duration leaseDuration();

    /** Whether the lock is held at this instant. */
    boolean isHeld();

    /** How long the lock is certainly held, from this instant; zero if it is not held. */
    Duration validFor();

    /** Returns a future that completes with the reason when the lease ends. */
    CompletableFuture<Ending> ended();

    /** The number of Redis nodes whose last acknowledgement of this lease is still valid. */
    int acknowledgedBy();

    /**
     * Renews now, in addition to the automatic renewals, and uses this duration from now on. Ignores a duration that is
     * shorter than before, because an application may rely on the longer one.
     *
     * @throws IllegalArgumentException if the duration does not fit the node set. The message says what to change
     */
    CompletableFuture<Renewal> renew(Duration leaseDuration);

    /**
     * Releases the lock, and blocks until the nodes have responded. This takes about half a second if too few of them
     * respond.
     */
    @Override
    void close();

    /**
     * Releases the lock. From this call on the lock is not held, and the next waiter wakes up within a round trip.
     *
     * @return whether the lock was held and a quorum of nodes has confirmed the release. Completes as soon as that is
     *     certain. Retries continue in the background
     */
    CompletableFuture<Boolean> release();

    /**
     * Releases the lock, optionally handing it to a chosen successor.
     *
     * @param successor the name of the holder for which the nodes reserve the lock, if it is waiting; empty for none.
     *     The reservation lasts 300 ms, or a second across clusters
     * @param departure decides whether the next holder waits for {@code lockDelay}. It also waits if this lease has
     *     already expired
     */
    CompletableFuture<Boolean> release(String successor, Departure departure);

    /**
     * Releases the lock, and makes the nodes refuse it to everyone for this long. Use it for work that must not be
     * repeated soon. This is weaker than a lease: it ends by each node's own clock, and a node without persistence may
     * forget it.
     *
     * @return whether the lock was held and a quorum of nodes refuses it now
     */
    CompletableFuture<Boolean> releaseAndKeep(Duration keepFor);

    /**
     * Sets {@code maxHold}: how long the lease may be held, counted from when the caller received it; empty for no
     * limit.
     */
    void limit(Optional<Duration> bound);

    /** The outcome of one renewal round, in which the lease sends a request to the Redis nodes. */
    sealed interface Renewal {

        /** A quorum acknowledged this round. */
        record Renewed(Duration validFor) implements Renewal {}

        /** No quorum acknowledged this round. The lease is still valid for {@code validFor}. */
        record Missed(Duration validFor, List<NodeFault> faults) implements Renewal {}

        /** The lease has ended, and no renewal can restore it. */
        record Lost() implements Renewal {}
    }

    /** How the holder gave up a lease, which decides whether the next holder waits for {@code lockDelay}. */
    enum Departure {
        /** Graceful: the holder has stopped its work. The next holder does not wait. */
        IN_ORDER,
        /**
         * Not graceful: the holder may still be working, because it has disappeared or is unresponsive. The next holder
         * waits.
         */
        VANISHED,
        /**
         * The lease was never delivered to a caller, so no work ran under it. The next holder waits for
         * {@code lockDelay} only if the holder before this one did not release the lock gracefully.
         */
        UNREPORTED
    }
}
