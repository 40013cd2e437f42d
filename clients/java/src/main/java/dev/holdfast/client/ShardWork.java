package dev.holdfast.client;

/** The work of one shard. It runs on a thread of its own, which is interrupted when the shard must go. */
@FunctionalInterface
public interface ShardWork {

    /** Does the work of this shard only. Send {@link Shard#fencingToken} with each write. */
    void run(Shard shard) throws Exception;
}
