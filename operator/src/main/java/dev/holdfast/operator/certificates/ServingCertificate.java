package dev.holdfast.operator.certificates;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Provides the certificate that the webhook serves, and each renewed one. Thread-safe. */
public abstract sealed class ServingCertificate implements AutoCloseable
        permits MountedCertificate, WebhookCertificate {

    private static final Logger log = LoggerFactory.getLogger(ServingCertificate.class);
    private static final Duration RETRY = Duration.ofSeconds(5);

    /** The least time between two checks, in case another program undoes each repair. */
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final CountDownLatch closed = new CountDownLatch(1);
    private final Semaphore changes = new Semaphore(0);

    /** Returns at once. Checks the certificate until {@link #close}. */
    public final void start() {
        Thread.ofVirtual().name("webhook-certificate").start(this::run);
    }

    private void run() {
        try {
            while (closed.getCount() > 0) {
                Duration next = checkNow();
                watch();
                if (!closed.await(PAUSE.toMillis(), TimeUnit.MILLISECONDS)
                        && changes.tryAcquire(next.minus(PAUSE).toMillis(), TimeUnit.MILLISECONDS)) {
                    changes.drainPermits();
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            stopWatching();
        }
    }

    private Duration checkNow() {
        try {
            return check();
        } catch (RuntimeException e) {
            log.atWarn().setCause(e).log("cannot check or serve the webhook's certificate; the operator tries again");
            return RETRY;
        }
    }

    /**
     * Serves the certificate if it is new.
     *
     * @return how long until the next check
     */
    abstract Duration check();

    /** Runs after each check, on its thread. Makes sure that a change leads to {@link #checkSoon}. Does not throw. */
    void watch() {}

    /** Runs after the last check, on its thread. */
    void stopWatching() {}

    /** Ends the wait for the next check. Does not block. */
    final void checkSoon() {
        changes.release();
    }

    /** Why the webhook has no good certificate; empty if it has one. */
    public abstract Optional<String> obstacle();

    @Override
    public final void close() {
        closed.countDown();
        checkSoon();
    }

    /**
     * A certificate chain and its key.
     *
     * @param chain PEM
     * @param key PEM, PKCS #8
     */
    public record ChainAndKey(String chain, String key) {

        /** Keeps the key out of logs. */
        @Override
        public String toString() {
            return "ChainAndKey[hidden]";
        }
    }
}
