package dev.holdfast.client;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

/** One shard of a lock of mode Shards, which this process owns under one fencing token. Thread-safe. */
public final class Shard {

    private final Lease lease;
    private final int shardCount;
    private final String selector;

    Shard(Lease lease, int of, String selector) {
        this.lease = lease;
        this.shardCount = of;
        this.selector = selector;
    }

    /** Returns the number of this shard, from 0 to {@code of() - 1}. */
    public int number() {
        return lease.slot();
    }

    /**
     * Returns the total number of shards of the lock. Use this instead of a constant, which may differ from the lock's
     * setting.
     */
    public int of() {
        return shardCount;
    }

    /**
     * Returns the fencing token, which is greater than that of every earlier owner of this shard. Send it with each
     * write.
     */
    public long fencingToken() {
        return lease.fencingToken();
    }

    /**
     * Returns the name under which a resource stores the fencing tokens of this shard: {@code orders#3}, and {@code
     * orders} for shard 0. Compare only tokens of the same name.
     */
    public String fence() {
        return lease.fence();
    }

    /** Returns the {@code shardSelector} with which a controller lists and watches the objects of this shard. */
    public String selector() {
        return selector;
    }

    /** Returns the number of the shard to which an id or a hash belongs. Unlike {@code %}, it is never negative. */
    public int numberOf(long hash) {
        return Math.floorMod(hash, shardCount);
    }

    /** Returns whether an id or a hash belongs to this shard. All pods must compute the same hash. */
    public boolean owns(long hash) {
        return numberOf(hash) == number();
    }

    /** Returns whether a key belongs to this shard, by its {@link String#hashCode}, which is the same in every JVM. */
    public boolean owns(String key) {
        return owns(key.hashCode());
    }

    /** Returns whether the work may continue. */
    public boolean isHeld() {
        return lease.isHeld();
    }

    /**
     * Returns whether the work has to stop, but may finish its current step, as {@link Lease#isHandingOver} does.
     *
     * @hidden Only for Holdfast's library for JDBC.
     */
    public boolean isHandingOver() {
        return lease.isHandingOver();
    }

    /**
     * Returns the remaining validity: how long no other process can own this shard, even if the work must already stop.
     */
    public Duration validFor() {
        return lease.validFor();
    }

    /**
     * Returns a stage that completes with the reason when the work has to stop. Use it to abort operations that ignore
     * interrupts, such as a read from a socket. It may never complete if the work has already thrown.
     */
    public CompletionStage<String> lost() {
        return lease.lost();
    }

    @Override
    public String toString() {
        return "shard " + number() + " of " + shardCount + (isHeld() ? " is held" : " is not held") + " with token "
                + fencingToken();
    }
}
