package dev.holdfast.operator.certificates;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Supplies the webhook's TLS certificate, and checks for a renewed one on a background thread. Thread-safe. */
public abstract sealed class ServingCertificate implements AutoCloseable
        permits MountedCertificate, SelfManagedCertificate {

    private static final Logger log = LoggerFactory.getLogger(ServingCertificate.class);
    private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

    /**
     * Minimum time between two checks. It prevents a busy loop if another program keeps overwriting the CA bundle that
     * the operator writes.
     */
    private static final Duration MIN_CHECK_INTERVAL = Duration.ofSeconds(1);

    private final CountDownLatch closed = new CountDownLatch(1);
    private final Semaphore checkRequests = new Semaphore(0);

    /** Starts the background thread, which checks the certificate until {@link #close}. */
    public final void start() {
        Thread.ofVirtual().name("webhook-certificate").start(this::run);
    }

    private void run() {
        try {
            while (closed.getCount() > 0) {
                Duration next = checkAndLogFailure();
                ensureWatching();
                if (!closed.await(MIN_CHECK_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)
                        && checkRequests.tryAcquire(
                                next.minus(MIN_CHECK_INTERVAL).toMillis(), TimeUnit.MILLISECONDS)) {
                    checkRequests.drainPermits();
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            stopWatching();
        }
    }

    private Duration checkAndLogFailure() {
        try {
            return check();
        } catch (RuntimeException e) {
            log.atWarn().setCause(e).log("cannot check or serve the webhook's certificate; the operator tries again");
            return RETRY_DELAY;
        }
    }

    /**
     * Checks the certificate once, and passes it to the webhook server if it is new.
     *
     * @return the delay until the next check
     */
    abstract Duration check();

    /**
     * Hook that starts a watch, if none is running, which calls {@link #checkSoon} on each change. It runs on the
     * background thread after each check, and must not throw.
     */
    void ensureWatching() {}

    /** Hook that stops the watch. It runs on the background thread after the last check. */
    void stopWatching() {}

    /** Requests the next check ahead of its schedule. Does not block. */
    final void checkSoon() {
        checkRequests.release();
    }

    /** Returns why the webhook has no usable certificate, or empty if it has one. */
    public abstract Optional<String> notReadyReason();

    @Override
    public final void close() {
        closed.countDown();
        checkSoon();
    }

    /**
     * A certificate chain and its private key.
     *
     * @param chain the chain as PEM
     * @param key the key as PEM, in PKCS #8
     */
    public record ChainAndKey(String chain, String key) {

        /** Keeps the key out of logs. */
        @Override
        public String toString() {
            return "ChainAndKey[hidden]";
        }
    }
}
