package dev.holdfast.redlock;

import java.util.Map;

/**
 * A node's answer to a request. Every request gets exactly one, which is {@link Unreachable} without an answer.
 *
 * @hidden
 */
public sealed interface Reply {

    /**
     * The attempt has the lock on this node.
     *
     * @param number the number that the node assigned to the attempt
     * @param dirty whether the last holder vanished
     * @hidden
     */
    record Granted(long number, boolean dirty) implements Reply {}

    /**
     * The node carried out the request.
     *
     * @hidden
     */
    record Done() implements Reply {}

    /**
     * The attempt does not get the lock on this node, because another attempt has it, or because it is reserved or
     * kept.
     *
     * @param number the lock's number on this node
     * @hidden
     */
    record Held(LockRecord record, long number) implements Reply {}

    /**
     * The answer to {@link Request.Observe}.
     *
     * @param number the lock's number on this node, which is usually the holder's token
     * @param rank how many waiters are ahead of the sender in the queue; 0 if the sender does not wait
     * @hidden
     */
    record Observed(LockRecord record, long number, int rank) implements Reply {}

    /**
     * The answer to {@link Request.Enlist}.
     *
     * @param entries for each entry, how many more milliseconds it stays, by the node's clock
     * @hidden
     */
    record Listed(Map<String, Long> entries) implements Reply {}

    /**
     * The node already has a later operation of this attempt. The request changed nothing.
     *
     * @hidden
     */
    record Stale() implements Reply {}

    /**
     * Another attempt has this number or a larger one on this node. The request changed nothing.
     *
     * @hidden
     */
    record Overtaken(long number) implements Reply {}

    /**
     * The attempt does not have the lock on this node, or no longer has it. The request changed nothing.
     *
     * @hidden
     */
    record Gone() implements Reply {}

    /**
     * The node votes. {@code max} is its largest number in this {@code generation}.
     *
     * @hidden
     */
    record Admitted(String run, String generation, long max) implements Reply {}

    /**
     * The node may have forgotten what it acknowledged, and has no vote.
     *
     * @param nonce identifies this loss of memory
     * @param generation the generation in the marker, or empty if the marker is lost
     * @hidden
     */
    record Forgotten(String run, String nonce, String generation, long max, boolean durable) implements Reply {}

    /**
     * The node gave no vote, for example because it is not admitted or is a replica. The reason is for people.
     *
     * @hidden
     */
    record NoVote(String reason) implements Reply {

        /**
         * An empty node has stored a renewal or a roster entry in its quarantine. That can extend a vote of this node,
         * but never creates one.
         */
        public static final NoVote STORED =
                new NoVote("it is in quarantine, and only extends a vote that is still valid");
    }

    /**
     * No answer. The reason is for people. The node may have carried out the request, or may still do so.
     *
     * @hidden
     */
    record Unreachable(String reason) implements Reply {}
}
