package dev.holdfast.redlock.election;

import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;

/** The lock of one shard, as the plan steers it. No method blocks. */
interface ShardLock {

    /** How long it does not contend after {@link ShardKeeper#mayBegin} has refused a lease. */
    Duration AFTER_REFUSAL = Duration.ofMillis(250);

    /**
     * How long a named successor has to take the shard. In a rollout it has just started, beside other pods that start. A
     * shard that an old pod takes instead must move again.
     */
    Duration RESERVATION = Duration.ofMillis(800);

    enum Tenure {
        NONE,
        HELD,
        /** Held until the last promise has run out. */
        LEAVING
    }

    Tenure tenure();

    /** Contends for the shard from now on, also after each loss. */
    void want();

    /**
     * Hands the shard over if this process holds it, and contends no more. A later call may name another successor.
     *
     * @param successor empty for any
     */
    void giveUp(Reason reason, String successor);
}
