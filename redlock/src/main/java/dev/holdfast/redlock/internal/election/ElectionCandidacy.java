package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds an election's priority, preference rank and campaign backoff, and applies them to its contender in the lock's
 * wait queue. Only the election's event loop may call its methods, except for {@link #priority} and
 * {@link #isInLongBackoff}.
 */
public final class ElectionCandidacy {

    /** The default backoff before a process campaigns again after it has given up the lock. */
    public static final Duration DEFAULT_BACKOFF = Duration.ofSeconds(1);

    private final InternalRedlock redlock;
    private final ElectionDriver driver;
    private volatile CandidatePriority priority = CandidatePriority.WORKS;
    private boolean applicationWantsLock;
    private int preferenceRank;
    private Duration campaignBackoff = Duration.ZERO;
    private Tick backoffStartedAt;
    private boolean joinsQueueFirst;

    /**
     * Whether more than {@link #DEFAULT_BACKOFF} is left of the backoff, during which this process does not try to
     * acquire the lock.
     */
    private volatile boolean isInLongBackoff;

    private @Nullable InternalContender campaigningContender;

    ElectionCandidacy(InternalRedlock redlock, ElectionDriver driver) {
        this.redlock = redlock;
        this.driver = driver;
        this.backoffStartedAt = redlock.now();
    }

    CandidatePriority priority() {
        return priority;
    }

    boolean isInLongBackoff() {
        return isInLongBackoff;
    }

    void setPriority(CandidatePriority newPriority, boolean isRequesting) {
        if (priority != newPriority || applicationWantsLock != isRequesting) {
            priority = newPriority;
            applicationWantsLock = isRequesting;
            applyPriority();
        }
    }

    void setPreferenceRank(int rank) {
        if (preferenceRank != rank) {
            preferenceRank = rank;
            applyPriority();
        }
    }

    /**
     * Starts a backoff of the given length. A campaign that begins during it does not try to acquire the lock until the
     * backoff has ended.
     */
    void startBackoff(Duration duration) {
        campaignBackoff = duration;
        backoffStartedAt = redlock.now();
    }

    /** Makes the first request of the next campaign join the lock's queue, instead of trying to acquire the lock. */
    void joinQueueBeforeNextAttempt() {
        joinsQueueFirst = true;
    }

    /**
     * Starts a contender, which tries to acquire the lock once the backoff has ended. Changes of the priority are
     * passed on to it until {@link #endCampaign}.
     */
    void startCampaign(InternalContender contender) {
        campaigningContender = contender;
        Duration left = campaignBackoff.minusNanos(redlock.now().leastSince(backoffStartedAt));
        isInLongBackoff = left.compareTo(DEFAULT_BACKOFF) > 0;
        applyPriority();
        // With any backoff, a contender begins in the queue.
        contender.start(joinsQueueFirst && !left.isPositive() ? Duration.ofNanos(1) : left);
        joinsQueueFirst = false;
        if (isInLongBackoff) {
            driver.submitAfter(
                    new CompletableFuture<>(), left.minus(DEFAULT_BACKOFF), () -> onLongBackoffEnding(contender));
        }
    }

    void endCampaign() {
        campaigningContender = null;
        isInLongBackoff = false;
    }

    /**
     * Starts a contender that only watches the lock. It gets the lowest priority, so that other processes do not take
     * it for a better candidate.
     */
    void startWatching(InternalContender contender) {
        contender.setPriority(CandidatePriority.LEAVING, preferenceRank);
        contender.start(Contender.FOREVER);
    }

    private void onLongBackoffEnding(InternalContender contender) {
        if (contender == campaigningContender) {
            isInLongBackoff = false;
            applyPriority();
        }
    }

    /**
     * Applies the current priority to the campaigning contender. During a long backoff it gets the lowest priority, so
     * that no holder hands over to a process that would not take the lock.
     */
    private void applyPriority() {
        if (campaigningContender != null) {
            campaigningContender.setPriority(
                    isInLongBackoff ? CandidatePriority.LEAVING : priority, preferenceRank, applicationWantsLock);
        }
    }
}
