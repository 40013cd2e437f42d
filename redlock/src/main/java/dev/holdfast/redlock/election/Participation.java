package dev.holdfast.redlock.election;

/**
 * Whether this process takes part in sharing a lock's {@link Shards}, at one instant.
 *
 * @hidden
 */
public sealed interface Participation {

    /**
     * Its application has not asked lately, or has resigned.
     *
     * @hidden
     */
    record Absent() implements Participation {}

    /**
     * Its application asks, and no quorum of nodes has listed it yet.
     *
     * @hidden
     */
    record Joining() implements Participation {}

    /**
     * It is in the roster. It may have no shard, if there are more pods than shards.
     *
     * @hidden
     */
    record Enlisted() implements Participation {}

    /**
     * It takes no shard, because {@code pod} divides the same work into another number of {@code shards}.
     *
     * @hidden
     */
    record OtherCount(String pod, int shards) implements Participation {}
}
