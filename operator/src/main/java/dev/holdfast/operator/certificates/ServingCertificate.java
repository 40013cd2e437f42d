package dev.holdfast.operator.certificates;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Provides the certificate that the webhook serves, and each renewed one. Thread-safe. */
public abstract sealed class ServingCertificate implements AutoCloseable
        permits MountedCertificate, WebhookCertificate {

    private static final Logger log = LoggerFactory.getLogger(ServingCertificate.class);
    private static final Duration RETRY = Duration.ofSeconds(5);

    private final CountDownLatch closed = new CountDownLatch(1);

    /** Returns at once. Checks the certificate until {@link #close}. */
    public final void start() {
        Thread.ofVirtual().name("webhook-certificate").start(this::run);
    }

    private void run() {
        try {
            Duration next;
            do {
                next = checkNow();
            } while (!closed.await(next.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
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

    /** Why the webhook has no good certificate; empty if it has one. */
    public abstract Optional<String> obstacle();

    @Override
    public final void close() {
        closed.countDown();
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
