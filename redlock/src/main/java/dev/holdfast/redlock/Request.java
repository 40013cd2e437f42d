package dev.holdfast.redlock;

import dev.holdfast.redlock.Lease.Departure;
import java.time.Duration;

/**
 * A request to one node, which carries it out in one atomic step. A script call on Redis may carry out several.
 *
 * @hidden
 */
public sealed interface Request {

    /** How long the node may take to answer. The timeout is shorter for short leases. */
    default Duration timeout() {
        long lease = switch (this) {
            case Acquire acquire -> acquire.leaseMillis();
            case Renew renew -> renew.leaseMillis();
            case Commit commit -> commit.leaseMillis();
            case Release _, Keep _, Observe _, Withdraw _, Enlist _, Status _, Readmit _, Admit _ -> Long.MAX_VALUE;
        };
        return Duration.ofMillis(Math.min(LeaseTiming.SLOWEST_OPERATION.toMillis(), lease / 10));
    }

    /**
     * Requests about one lock.
     *
     * @hidden
     */
    sealed interface OnLock extends Request {
        String lock();

        /** Whether an empty node carries it out in its quarantine, so that it knows the holders when it votes again. */
        default boolean isStoredInQuarantine() {
            return this instanceof Renew || this instanceof Release || this instanceof Keep || this instanceof Enlist;
        }

        /** The reply of a node in quarantine that has carried out this request with the given result. */
        default Reply inQuarantine(Reply result) {
            boolean isStored = this instanceof Renew ? result instanceof Reply.Done : result instanceof Reply.Listed;
            return isStored ? Reply.NoVote.STORED : new Reply.NoVote("it is in quarantine");
        }
    }

    /**
     * Acquires the lock on this node if the lock is free or reserved for the waiter, or if the sender has watched the
     * present record, unchanged, for that record's whole lease. The node assigns a new number to the attempt.
     *
     * @param hint the new number. If the lock's number on the node is not smaller, the node assigns that number plus
     *     one
     * @hidden
     */
    record Acquire(
            String lock,
            String attempt,
            long operation,
            long leaseMillis,
            long keepMillis,
            Witness witness,
            String waiter,
            long hint)
            implements OnLock {}

    /**
     * Renews the attempt's record. On a node without that record, acquires the lock by the rules of {@link Acquire}.
     *
     * @hidden
     */
    record Renew(
            String lock, String attempt, long operation, long leaseMillis, long keepMillis, Witness witness, long token)
            implements OnLock {}

    /**
     * Assigns a larger number to an attempt that has the lock on this node.
     *
     * @hidden
     */
    record Commit(String lock, String attempt, long operation, long leaseMillis, long keepMillis, long token)
            implements OnLock {}

    /**
     * Releases the lock on this node if the attempt has it.
     *
     * @param departure whether the next holder waits for {@code lockDelay}
     * @param successor the holder for whose waiter the node reserves the lock, if there is such a waiter; empty for
     *     none
     * @param reserveMillis how long other clients must watch the reservation before they may take the lock
     * @param token the lease's fencing token, or 0 if the sender knows none. An orderly release clears the mark of a
     *     vanished holder only if that holder's token is not greater
     * @hidden
     */
    record Release(
            String lock,
            String attempt,
            long operation,
            long keepMillis,
            Departure departure,
            String successor,
            long reserveMillis,
            long token)
            implements OnLock {

        /** A release without a token. */
        public Release(
                String lock,
                String attempt,
                long operation,
                long keepMillis,
                Departure departure,
                String successor,
                long reserveMillis) {
            this(lock, attempt, operation, keepMillis, departure, successor, reserveMillis, 0);
        }

        /** The same release, which reserves the lock for nobody. */
        public Release withoutSuccessor() {
            return new Release(lock, attempt, operation, keepMillis, departure, "", 0, token);
        }
    }

    /**
     * Releases the lock on this node if the attempt has it, and leaves a record that makes the node refuse the lock.
     * That record ends after {@code millis} by the node's own clock, or when a client has watched it for that long.
     *
     * @param until the wall time at which the record ends, in milliseconds. Clients use it to report the remaining time
     * @param token as in a {@link Release}
     * @hidden
     */
    record Keep(String lock, String attempt, long until, long millis, long token) implements OnLock {

        /** A release without a token. */
        public Keep(String lock, String attempt, long until, long millis) {
            this(lock, attempt, until, millis, 0);
        }
    }

    /**
     * Reads the lock's record.
     *
     * @param waiter joins the lock's queue, and the reply contains its rank; empty for a sender that does not wait
     * @param waiterMillis how long the waiter stays in the queue without another request
     * @hidden
     */
    record Observe(String lock, String waiter, long waiterMillis) implements OnLock {}

    /**
     * Removes a waiter from the queue.
     *
     * @hidden
     */
    record Withdraw(String lock, String waiter) implements OnLock {}

    /**
     * Writes an entry into a roster, and reads the roster. The entry replaces all with the same first word. The node
     * notifies subscribers if it is new.
     *
     * @param lock the roster's name
     * @param entry at least two words; empty to read only
     * @param millis how long the entry stays without another request; at most half an hour
     * @hidden
     */
    record Enlist(String lock, String entry, long millis) implements OnLock {}

    /**
     * Reads whether the node may vote. A node that is not admitted and has no nonce makes one from this nonce.
     *
     * @hidden
     */
    record Status(String nonce) implements Request {}

    /**
     * Admits a durable node again after a restart with all its data.
     *
     * @hidden
     */
    record Readmit(String generation, long max) implements Request {}

    /**
     * Admits a node after a loss of memory. This is a compare-and-set on the loss that the sender has watched.
     *
     * @hidden
     */
    record Admit(String run, String nonce, long floor, long longestLeaseMillis, boolean durable) implements Request {}

    /**
     * The record that the sender has watched, and how long it has been unchanged. The sender's clock measures that
     * time.
     *
     * @param attempt empty if the sender has watched nothing
     * @hidden
     */
    record Witness(String attempt, long operation, long millis) {
        static final Witness NOTHING = new Witness("", 0, 0);
    }
}
