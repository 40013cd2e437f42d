package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Lease.Departure;
import java.time.Duration;

/**
 * A request to one Redis node, which executes it atomically. One script call may execute several requests.
 */
public sealed interface Request {

    /** How long the node may take to respond. The timeout is shorter for short leases. */
    default Duration timeout() {
        long lease = switch (this) {
            case Acquire acquire -> acquire.leaseMillis();
            case Renew renew -> renew.leaseMillis();
            case Commit commit -> commit.leaseMillis();
            case Release _, Keep _, Observe _, Withdraw _, Register _, Status _, Readmit _, Admit _ -> Long.MAX_VALUE;
        };
        return Duration.ofMillis(Math.min(LeaseTiming.MAX_REQUEST_TIMEOUT.toMillis(), lease / 10));
    }

    /**
     * A request that concerns one lock or roster, as opposed to the node's status.
     */
    sealed interface OnLock extends Request {
        String lock();

        /**
         * Whether a node that has lost its data executes this request even during its quarantine, so that it knows the
         * holders when it votes again.
         */
        default boolean isStoredInQuarantine() {
            return this instanceof Renew || this instanceof Release || this instanceof Keep || this instanceof Register;
        }

        /**
         * Converts the result of this request into the reply of a quarantined node, which never counts as a new vote.
         */
        default Reply inQuarantine(Reply result) {
            boolean isStored = this instanceof Renew ? result instanceof Reply.Done : result instanceof Reply.Listed;
            return isStored ? Reply.NoVote.STORED : new Reply.NoVote("it is in quarantine");
        }
    }

    /**
     * Acquires the lock on this node if the lock is free, is reserved for {@code waiter}, or has an expired lease. A
     * lease has expired if the sender has seen the lock's record unchanged for that record's whole lease duration. The
     * node assigns a new fencing token to the attempt.
     *
     * @param sequenceNumber the request's sequence number within the attempt
     * @param keepMillis the TTL of the lock's entry in Redis; 0 for no expiry
     * @param evidence the record that the sender has seen unchanged, and for how long
     * @param waiter the sender's id in the lock's queue; empty if it does not wait
     * @param proposedToken the proposed fencing token. The node assigns the greater of this value and its own token for the lock
     *     plus one
     */
    record Acquire(
            String lock,
            String attempt,
            long sequenceNumber,
            long leaseMillis,
            long keepMillis,
            ExpiryEvidence evidence,
            String waiter,
            long proposedToken)
            implements OnLock {}

    /**
     * Renews the attempt's record. On a node without that record, acquires the lock by the rules of {@link Acquire}.
     */
    record Renew(
            String lock,
            String attempt,
            long sequenceNumber,
            long leaseMillis,
            long keepMillis,
            ExpiryEvidence evidence,
            long token)
            implements OnLock {}

    /**
     * Stores a greater fencing token for an attempt that holds the lock on this node.
     */
    record Commit(String lock, String attempt, long sequenceNumber, long leaseMillis, long keepMillis, long token)
            implements OnLock {}

    /**
     * Releases the lock on this node if the attempt holds it.
     *
     * @param departure whether the next holder waits for {@code lockDelay}
     * @param successor the name of the holder for which the node reserves the lock, provided that it is waiting in the
     *     queue; empty for none
     * @param reserveMillis how long other clients must watch the reservation before they may take the lock
     * @param token the lease's fencing token, or 0 if the sender knows none. After a holder has crashed, the node flags
     *     the lock so that the next holder waits for {@code lockDelay}. A graceful release clears that flag only if its
     *     token is at least the crashed holder's
     */
    record Release(
            String lock,
            String attempt,
            long sequenceNumber,
            long keepMillis,
            Departure departure,
            String successor,
            long reserveMillis,
            long token)
            implements OnLock {

        /** Creates a release without a fencing token. */
        public Release(
                String lock,
                String attempt,
                long sequenceNumber,
                long keepMillis,
                Departure departure,
                String successor,
                long reserveMillis) {
            this(lock, attempt, sequenceNumber, keepMillis, departure, successor, reserveMillis, 0);
        }

        /** Returns a copy that does not reserve the lock for a successor. */
        public Release withoutSuccessor() {
            return new Release(lock, attempt, sequenceNumber, keepMillis, departure, "", 0, token);
        }
    }

    /**
     * Implements {@code keepFor}: releases the lock on this node if the attempt holds it, and leaves a record that
     * makes the node refuse the lock. That record expires after {@code millis} by the node's own clock, or when a
     * client has seen it unchanged for that long.
     *
     * @param until the wall time at which the record ends, in milliseconds. Clients use it to report the remaining time
     * @param token as in a {@link Release}
     */
    record Keep(String lock, String attempt, long until, long millis, long token) implements OnLock {

        /** Creates a release without a fencing token. */
        public Keep(String lock, String attempt, long until, long millis) {
            this(lock, attempt, until, millis, 0);
        }
    }

    /**
     * Reads the lock's record, and optionally joins its queue.
     *
     * @param waiter the id under which the sender joins the queue, and gets its rank in the reply; empty to read only
     * @param waiterMillis the TTL of the waiter's queue entry
     */
    record Observe(String lock, String waiter, long waiterMillis) implements OnLock {}

    /**
     * Removes a waiter from the queue.
     */
    record Withdraw(String lock, String waiter) implements OnLock {}

    /**
     * Writes an entry into a {@code Roster}, a presence list in which processes register with a TTL, and reads the
     * whole list. An entry's first word is its key: the entry replaces all entries with the same first word. If the
     * entry is new, the node notifies subscribers.
     *
     * @param lock the roster's name
     * @param entry at least two words; empty to read only
     * @param millis the entry's TTL; at most half an hour
     */
    record Register(String lock, String entry, long millis) implements OnLock {}

    /**
     * Reads whether the node may vote. If the node has lost its data and has no id for that loss yet, it derives one
     * from this nonce.
     */
    record Status(String nonce) implements Request {}

    /**
     * Lets a node with persistence vote again, without a quarantine, after it has restarted with all its data.
     */
    record Readmit(String generation, long max) implements Request {}

    /**
     * Ends a node's quarantine after a data loss, so that it votes again. It has no effect unless {@code run} and
     * {@code nonce} still identify the node's current data loss.
     *
     * @param tokenFloor the node's new fencing tokens will be greater than this
     */
    record Admit(String run, String nonce, long tokenFloor, long longestLeaseMillis, boolean durable)
            implements Request {}

    /**
     * The evidence that a holder's lease has expired: the record that the sender has observed, and for how many
     * milliseconds it has been unchanged by the sender's clock.
     *
     * @param attempt the record's attempt id; empty if the sender has observed no record
     */
    record ExpiryEvidence(String attempt, long sequenceNumber, long millis) {
        public static final ExpiryEvidence NO_EXPIRY_EVIDENCE = new ExpiryEvidence("", 0, 0);
    }
}
