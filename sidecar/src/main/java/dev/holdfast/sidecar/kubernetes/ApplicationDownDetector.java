package dev.holdfast.sidecar.kubernetes;

import java.time.Duration;
import java.util.Optional;

/**
 * Decides from successive reads of the pod whether its application is down. Times are in nanoseconds since the start of
 * {@link PodConditions}. Not thread-safe.
 */
final class ApplicationDownDetector {

    /**
     * How long all containers must stay stopped before the application counts as down. A normal restart also stops a
     * container briefly. So this is slightly less than the interval of the periodic reads of the pod, which means that
     * two consecutive ones must show the containers as stopped. With a container in {@code CrashLoopBackOff}, the
     * application counts as down immediately.
     */
    private static final Duration MIN_STOPPED_TIME = PodConditions.RESYNC_INTERVAL.minusSeconds(5);

    /** A single failed request does not indicate an outage of the API server. */
    private static final Duration MIN_OUTAGE = PodConditions.RESYNC_INTERVAL.multipliedBy(2);

    private static final ApplicationState RUNNING = new ApplicationState(false, false, false);
    private static final long NEVER = Long.MAX_VALUE;

    private boolean isDown;
    private long stoppedSince = NEVER;
    private long checkedAt;

    boolean isDown() {
        return isDown;
    }

    /** Whether the last read showed no running container, even if the application does not count as down yet. */
    boolean isStopped() {
        return stoppedSince != NEVER;
    }

    void onRead(ApplicationState state, long now) {
        checkedAt = now;
        stoppedSince = state.isDown() ? Math.min(stoppedSince, now) : NEVER;
        // Once the application counts as down, it stays down until a container runs or is being created. Checking only
        // for CrashLoopBackOff would flap, because after each crash a container briefly shows as terminated instead.
        isDown = state.isInCrashLoopBackOff()
                || (isDown && state.isDown())
                || now - stoppedSince >= MIN_STOPPED_TIME.toNanos();
    }

    /**
     * The state to assume after a failed read; empty unless the API server has an outage. The application then counts
     * as running, because otherwise all pods might count as down, and none would lead.
     */
    Optional<ApplicationState> stateAfterFailedRead(long now) {
        return now - checkedAt >= MIN_OUTAGE.toNanos() ? Optional.of(RUNNING) : Optional.empty();
    }
}
