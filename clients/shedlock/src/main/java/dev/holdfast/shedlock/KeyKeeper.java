package dev.holdfast.shedlock;

import dev.holdfast.client.PinnedKey;
import dev.holdfast.client.Quoting;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;

/**
 * Keeps Holdfast's lock of a running task for as long as the previous provider keeps its own, during a migration.
 * Thread-safe.
 *
 * <p>A {@code KeepAliveLockProvider} holds its lock beyond {@code lockAtMostFor}, and a wrapper hides its type. So this
 * class extends Holdfast's lock after each half of that time. Once the whole time has passed, it first tries to take the
 * previous provider's lock. If that succeeds, that lock has expired, and Holdfast's is released too.
 */
final class KeyKeeper {

    private static final Logger LOG = System.getLogger(MigratingLockProvider.class.getName());

    private static final long MIN_INTERVAL_NANOS = Duration.ofMillis(50).toNanos();

    private final PinnedKey key;
    private final LockProvider previousProvider;
    private final LockConfiguration terms;
    private final long startedAtNanos = System.nanoTime();
    private final CountDownLatch stopped = new CountDownLatch(1);

    private KeyKeeper(PinnedKey key, LockProvider previousProvider, LockConfiguration terms) {
        this.key = key;
        this.previousProvider = previousProvider;
        this.terms = terms;
    }

    static KeyKeeper start(PinnedKey key, LockProvider previousProvider, LockConfiguration terms) {
        KeyKeeper keeper = new KeyKeeper(key, previousProvider, terms);
        Thread thread = new Thread(keeper::run, "holdfast-shedlock");
        thread.setDaemon(true);
        thread.start();
        return keeper;
    }

    /** Ends the extensions. It waits for one in progress, which could otherwise overwrite the caller's. */
    void stop() {
        synchronized (this) {
            stopped.countDown();
        }
    }

    private void run() {
        long interval = Math.max(TimeUnit.NANOSECONDS.convert(terms.getLockAtMostFor()) / 2, MIN_INTERVAL_NANOS);
        try {
            while (!stopped.await(interval, TimeUnit.NANOSECONDS)) {
                extendOrRelease();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void extendOrRelease() throws InterruptedException {
        if (stopped.getCount() == 0) {
            return;
        }
        Duration elapsed = Duration.ofNanos(System.nanoTime() - startedAtNanos);
        Duration atLeast = terms.getLockAtLeastFor().minus(elapsed);
        try {
            // Extend first, so that a previous provider that is slow or fails cannot let Holdfast's lock expire.
            if (!key.extend(terms.getLockAtMostFor(), atLeast.isNegative() ? Duration.ZERO : atLeast)) {
                stopped.countDown();
            } else if (elapsed.compareTo(terms.getLockAtMostFor()) >= 0
                    // Such a provider's lock is meant to last. If it has expired, its extensions have failed.
                    && !(previousProvider instanceof KeepAliveLockProvider)
                    && hasPreviousLockExpired()) {
                stopped.countDown();
                key.release();
            }
        } catch (RuntimeException e) {
            LOG.log(Level.WARNING, () -> "cannot check the two locks of " + Quoting.quote(terms.getName()), e);
        }
    }

    private boolean hasPreviousLockExpired() {
        Optional<SimpleLock> trial = previousProvider.lock(
                new LockConfiguration(ClockProvider.now(), terms.getName(), terms.getLockAtMostFor(), Duration.ZERO));
        trial.ifPresent(SimpleLock::unlock);
        return trial.isPresent();
    }
}
