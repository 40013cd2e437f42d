package dev.holdfast.redlock.internal.shards;

/**
 * A snapshot of whether this process takes part in sharing a lock's {@link Shards}.
 */
public sealed interface Participation {

    /**
     * This process does not take part, for example because its application has not polled recently or has resigned.
     */
    record Absent() implements Participation {}

    /**
     * The application is polling for shards, but this process is not yet in the roster (the lock's member list) on a
     * quorum of Redis nodes.
     */
    record Joining() implements Participation {}

    /**
     * This process is in the roster, the list of the pods that share the shards. It may still own no shard, if there
     * are more pods than shards.
     */
    record Enlisted() implements Participation {}

    /**
     * This process takes no shard because of a shard count mismatch: {@code pod} divides the same work into a different
     * number of {@code shards}.
     */
    record OtherCount(String pod, int shards) implements Participation {}
}
