package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Environment;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Tracks whether the application has learned that it holds a key, also across a sidecar restart.
 *
 * <p>Its {@link KeyLease} calls it under its own monitor. The timers and callbacks run outside that monitor, so they
 * use only atomic and volatile fields.
 */
final class KeyAcknowledgement {

    /** A caller that has not disconnected within this time after a response is assumed to have read it. */
    private static final Duration RESPONSE_READ_TIMEOUT = Duration.ofSeconds(5);

    private final Environment environment;

    /** The number of responses about this key that the application may have read. */
    private final AtomicInteger possiblyDeliveredResponseCount = new AtomicInteger();

    /**
     * Fires {@link #RESPONSE_READ_TIMEOUT} after the last response, and then assumes that the caller has read it and
     * knows that it holds the key.
     */
    private Environment.Timer implicitAcknowledgementTimer = () -> {};

    /**
     * Whether the application is known to have learned that it holds this key. Always true for a key without
     * {@code autoRenew}, which expires anyway unless the application renews it.
     */
    private volatile boolean isAcknowledged;

    private boolean hasKeyEnded;

    KeyAcknowledgement(Environment environment, boolean isAcknowledged) {
        this.environment = environment;
        this.isAcknowledged = isAcknowledged;
    }

    boolean isAcknowledged() {
        return isAcknowledged;
    }

    void acknowledge() {
        isAcknowledged = true;
        implicitAcknowledgementTimer.cancel();
    }

    void onKeyEnded() {
        hasKeyEnded = true;
        implicitAcknowledgementTimer.cancel();
    }

    /** Implements {@link Grant#trackResponseDelivery}. */
    Runnable trackResponse(Runnable onAssumedRead, Runnable onAllUnread) {
        possiblyDeliveredResponseCount.incrementAndGet();
        AtomicBoolean isUnread = new AtomicBoolean();
        if (!isAcknowledged && !hasKeyEnded) {
            implicitAcknowledgementTimer.cancel();
            implicitAcknowledgementTimer = environment.after(RESPONSE_READ_TIMEOUT.toNanos(), () -> {
                if (!isUnread.get()) {
                    onAssumedRead.run();
                }
            });
        }
        return () -> {
            if (!isUnread.getAndSet(true) && possiblyDeliveredResponseCount.decrementAndGet() == 0) {
                onAllUnread.run();
            }
        };
    }

    /** Counts a response of the previous sidecar process, which the application may have read. */
    void onResumed() {
        possiblyDeliveredResponseCount.incrementAndGet();
    }

    /**
     * After a sidecar restart, schedules the release of a key whose caller may never have received the acquire
     * response. Without this timer, a key that nobody knows about would be renewed forever.
     *
     * <p>The key is kept if the caller sends a request for it within one lease duration. A caller that really uses the
     * key must do so, because no response guarantees the key for longer.
     */
    void awaitCaller(Duration leaseDuration, Runnable awaitAgain, Runnable release) {
        if (!isAcknowledged && !hasKeyEnded) {
            environment.after(leaseDuration.toNanos(), () -> {
                // The caller has retried its acquire request since the restart. It may not read that response either,
                // so check again after another lease duration.
                if (possiblyDeliveredResponseCount.get() > 1) {
                    awaitAgain.run();
                } else if (!isAcknowledged) {
                    release.run();
                }
            });
        }
    }
}
