package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.election.ActiveTerm;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/** The lock and the sidecar around {@link Workers}. No method calls back before it returns. */
public interface WorkerHost {
    /** A monotonic clock in nanoseconds, which is never negative. */
    long now();

    List<ActiveTerm> terms();

    Duration leaseDuration();

    Duration lockDelay();

    /** Calls {@link Workers#update} after this many nanoseconds at the latest. */
    void updateWithin(long nanos);

    /** Tells all connected workers to poll. */
    void wakeWorkers();

    /** Finds out whether a pod waits that could work. */
    void checkForStandby(Consumer<Boolean> result);

    /** For shards: whether another pod is in the roster, and perhaps also wants more shards. */
    boolean hasOtherMember(boolean thatTakes);

    /**
     * For shards: whether another pod wants more shards, and does not {@linkplain #reportFailing report that it is failing}.
     *
     * @param minAge only a pod that has joined at least this long ago counts
     */
    boolean hasHealthyMember(Duration minAge);

    /** For shards: tells the other pods whether the work of most of this pod's shards has recently failed. */
    void reportFailing(boolean isFailing);

    /** For shards: hands all over, and lets no request join for this long. It replaces an earlier time. */
    void standDown(Duration time);

    /** The last holdfast-run with {@code --once} has ended. This may be called many times. */
    void endSupervision();

    void onReport(WorkerReport report);
}
