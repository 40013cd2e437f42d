package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Request;

/**
 * Every rule of the protocol that a node must follow for safety, one function each. The scripts implement the same
 * rules. The class is not final, so that the mutation test can break one rule at a time.
 */
public class NodeRules {

    public static final NodeRules DEFAULT = new NodeRules();

    /** A node that may have forgotten what it acknowledged has no vote. */
    boolean mayVote(boolean admitted) {
        return admitted;
    }

    /** A renewal raises the largest number, which would hide that a node with a marker was rolled back. */
    boolean storesInQuarantine(boolean hasMarker) {
        return !hasMarker;
    }

    /** The quarantine may end at any moment. Then only the record protects an extended vote. */
    boolean storesExtension() {
        return true;
    }

    /** A take-over is a compare-and-set. It fails if the holder has renewed the record meanwhile. */
    boolean isSameState(String attempt, long sequenceNumber, Request.ExpiryEvidence witness) {
        return attempt.equals(witness.attempt()) && sequenceNumber == witness.sequenceNumber();
    }

    /**
     * The contender must have watched the record for the lease in that record. Its own lease duration does not matter.
     */
    boolean isWatchedLongEnough(long leaseMillis, Request.ExpiryEvidence witness) {
        return witness.millis() >= leaseMillis;
    }

    /** An operation changes nothing if the node already has a later one of the same attempt. */
    boolean isNewer(long recorded, long sequenceNumber) {
        return sequenceNumber > recorded;
    }

    /** The sender numbers its operations. A count by the node would start again after the record has expired. */
    long sequenceNumber(long recorded, long sequenceNumber) {
        return sequenceNumber;
    }

    /** An attempt can commit a number only on a node where it has the lock. */
    boolean mayCommit(boolean hasNode) {
        return hasNode;
    }

    /** Each number has one owner. An attempt can commit a larger number, or its own number again. */
    boolean mayBindToken(long token, long number, boolean owns) {
        return token > number || (token == number && owns);
    }

    /** A renewal writes the holder's token to every node that it reaches. */
    boolean renewalWritesToken() {
        return true;
    }

    /** The entry may have expired. Its number was not above the largest number of any lock on this node. */
    long tokenOfAbsentEntry(long max, long floor) {
        return max;
    }

    /**
     * After a holder vanished, the next holder waits for {@code lockDelay}, even if other attempts failed in between.
     */
    boolean isDirtyAfter(Departure departure, boolean before) {
        return switch (departure) {
            case IN_ORDER -> false;
            case VANISHED -> true;
            case UNREPORTED -> before;
        };
    }

    /** Late requests of an earlier holder can renew and release a lock after a later holder has vanished. */
    boolean mayClearVanished(long token, long vanishedToken) {
        return token >= vanishedToken;
    }

    /**
     * No Redis TTL ends a lease. A record stays until another attempt takes the lock over, however old it is by the
     * node's clock.
     */
    boolean hasExpired(long millisSinceWritten, long leaseMillis) {
        return false;
    }

    /** Only a durable node can vote again at once. */
    boolean mayReadmit(boolean durable) {
        return durable;
    }

    /** The node must still have everything that the client remembers of this generation. */
    boolean matchesRememberedState(String generation, long max, Request.Readmit remembered) {
        return (remembered.generation().isEmpty() || remembered.generation().equals(generation))
                && remembered.max() <= max;
    }

    /** The client must have watched the current loss of memory. */
    boolean isObservedDataLoss(String run, String nonce, Request.Admit admit) {
        return run.equals(admit.run()) && nonce.equals(admit.nonce());
    }

    /** An external server may have failed over and back, and lost writes, once its replication id has changed. */
    boolean keepsVote(String admittedUnder, String replicationId) {
        return admittedUnder.equals(replicationId);
    }

    /** A failover can bring back the nonce of an earlier loss of memory. */
    boolean keepsNonce(String nonce, String replicationId) {
        return nonce.startsWith(replicationId);
    }

    /** A server votes only with the records for which its quarantine was watched. */
    boolean isWatchedRecord(Members own, Members watched) {
        return own.equals(watched);
    }

    /** With a greater turn, a server that votes would no longer count as replaced. */
    boolean mayChangeOwnTurn(boolean votes) {
        return !votes;
    }

    /** The predecessor may have been one of the voters whose records cancel a replaced server. */
    boolean inheritsRecords() {
        return true;
    }

    /** How long a member counts as in use. This is no safety rule, so the simulation often switches it off. */
    long inUseMillis(long asked) {
        return asked;
    }

    /**
     * How long a node keeps the entry of a dynamic lock. This is no safety rule. The simulation overrides it, so that
     * entries expire sooner than after an hour.
     */
    long keepMillis(long asked) {
        return asked;
    }
}
