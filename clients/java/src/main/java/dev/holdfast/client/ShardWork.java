package dev.holdfast.client;

/**
 * The work of one shard. It runs on a thread of its own, which is interrupted when the shard is lost or must be handed
 * over.
 */
@FunctionalInterface
public interface ShardWork {

    /** Does the work of this shard only. Send {@link Shard#fencingToken} with each write. */
    void run(Shard shard) throws Exception;
}
