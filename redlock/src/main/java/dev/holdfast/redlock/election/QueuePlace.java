package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds an election's priority, preference rank and campaign backoff, and applies them to its contender in the lock's
 * wait queue. Only the election's event loop may call its methods, except for {@link #standing} and
 * {@link #standsDownLong}.
 */
final class QueuePlace {

    /** The default backoff before a process campaigns again after it has given up the lock. */
    static final Duration STAND_DOWN = Duration.ofSeconds(1);

    private final Redlock redlock;
    private final ElectionDriver driver;
    private volatile Standing standing = Standing.WORKS;
    private boolean isAsking;
    private int preference;
    private Duration standDown = Duration.ZERO;
    private Tick standDownSince;

    /** Whether more than {@link #STAND_DOWN} of the current campaign's backoff is left. */
    private volatile boolean standsDownLong;

    private @Nullable Contender campaigning;

    QueuePlace(Redlock redlock, ElectionDriver driver) {
        this.redlock = redlock;
        this.driver = driver;
        this.standDownSince = redlock.now();
    }

    Standing standing() {
        return standing;
    }

    boolean standsDownLong() {
        return standsDownLong;
    }

    void stand(Standing now, boolean asks) {
        if (standing != now || isAsking != asks) {
            standing = now;
            isAsking = asks;
            move();
        }
    }

    void prefer(int rank) {
        if (preference != rank) {
            preference = rank;
            move();
        }
    }

    /** Starts a backoff: for this long from now, contenders that are started leave the lock to other processes. */
    void standDown(Duration duration) {
        standDown = duration;
        standDownSince = redlock.now();
    }

    /** Starts a contender after the remaining backoff, and keeps its priority up to date until {@link #endCampaign}. */
    void campaign(Contender contender) {
        campaigning = contender;
        Duration left = standDown.minusNanos(redlock.now().leastSince(standDownSince));
        standsDownLong = left.compareTo(STAND_DOWN) > 0;
        move();
        contender.start(left);
        if (standsDownLong) {
            driver.submitAfter(new CompletableFuture<>(), left.minus(STAND_DOWN), () -> onStandDownEnding(contender));
        }
    }

    void endCampaign() {
        campaigning = null;
        standsDownLong = false;
    }

    /**
     * Starts a contender that only watches the lock. It gets the lowest priority, so that other processes do not take
     * it for a better candidate.
     */
    void watch(Contender contender) {
        contender.stand(Standing.LEAVING, preference);
        contender.start(Contender.FOREVER);
    }

    private void onStandDownEnding(Contender of) {
        if (of == campaigning) {
            standsDownLong = false;
            move();
        }
    }

    /**
     * Applies the current priority to the campaigning contender. During a long backoff it gets the lowest priority, so
     * that no holder hands over to a process that would not take the lock.
     */
    private void move() {
        if (campaigning != null) {
            campaigning.stand(standsDownLong ? Standing.LEAVING : standing, preference, isAsking);
        }
    }
}
