package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Where the contenders of an election stand in the lock's queue, and how long they stand down. Only inputs of the election
 * call its methods, except for {@link #standing} and {@link #standsDownLong}.
 */
final class QueuePlace {

    /** How long a process does not campaign after it gave up the lock, unless the caller sets another time. */
    static final Duration STAND_DOWN = Duration.ofSeconds(1);

    private final Redlock redlock;
    private final ElectionDriver driver;
    private volatile Standing standing = Standing.WORKS;
    private boolean isAsking;
    private int preference;
    private Duration standDown = Duration.ZERO;
    private Tick standDownSince;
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

    /** The next contenders leave the lock to others for this long from now. */
    void standDown(Duration duration) {
        standDown = duration;
        standDownSince = redlock.now();
    }

    /** Starts a contender, and moves it with each change until {@link #endCampaign}. */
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

    /** Starts a contender that never acquires the lock, so it must not look like a better candidate to others. */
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

    /** No holder must hand over to a process that would not take the lock. */
    private void move() {
        if (campaigning != null) {
            campaigning.stand(standsDownLong ? Standing.LEAVING : standing, preference, isAsking);
        }
    }
}
