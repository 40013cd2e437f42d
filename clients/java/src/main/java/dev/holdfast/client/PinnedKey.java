package dev.holdfast.client;

import dev.holdfast.client.Sidecar.PinTimes;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A key for work that cannot be told to stop. The Redis nodes refuse it to others until it is released or its time has
 * passed, even if this process or its sidecar freezes or dies. The client does not renew it. Thread-safe.
 *
 * @hidden Only for Holdfast's provider for ShedLock.
 */
public final class PinnedKey {

    private static final Logger LOG = System.getLogger(PinnedKey.class.getName());

    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final String lock;
    private final String description;
    private final Held grant;

    /** The {@link System#nanoTime} at which the key's time has passed. */
    private volatile long freeAtNanos;

    PinnedKey(Holdfast holdfast, Sidecar sidecar, String lock, String key, Held grant, PinTimes times) {
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.lock = lock;
        this.description = Quoting.describeKeys(lock, List.of(key));
        this.grant = grant;
        this.freeAtNanos = System.nanoTime() + times.atMost().toNanos();
    }

    /**
     * Replaces the key's times with ones that count from now. It also works after the client was closed.
     *
     * @param atMost how long the key is held without a release. It is cut at ten years
     * @param atLeast how long the key stays locked even if it is released; at most {@code atMost} and 24 hours
     * @return false if the key is not held any more
     * @throws HoldfastException if the sidecar or Redis has not confirmed the times within ten seconds. Either the old
     *     or the new times then apply
     */
    public boolean extend(Duration atMost, Duration atLeast) throws InterruptedException {
        if (hasTimePassed()) {
            releaseNow(); // The sidecar holds a key for at least 100 ms.
            return false;
        }
        PinTimes times = new PinTimes(atMost, atLeast);
        long nowNanos = System.nanoTime();
        // The longer time may apply if the request gets no response.
        freeAtNanos = nowNanos + Math.max(freeAtNanos - nowNanos, times.atMost().toNanos());
        try {
            Response response = holdfast.sendWithRetries(
                            lock,
                            () -> sidecar.extendPin(lock, grant, times),
                            Holdfast.DEFAULT_RETRY_TIMEOUT,
                            () -> Holdfast.RETRY_DELAY,
                            CompletableFuture::get,
                            () -> false)
                    .response();
            if (response instanceof Held) {
                freeAtNanos = System.nanoTime() + times.atMost().toNanos();
            }
            return response instanceof Held;
        } catch (HoldfastException e) {
            throw e.about(description);
        }
    }

    private boolean hasTimePassed() {
        return freeAtNanos - System.nanoTime() <= 0;
    }

    /**
     * Releases the key, and waits for up to ten seconds for the sidecar. If the sidecar does not respond, the release is
     * repeated in the background until the key's time has passed. It never releases a later holder's key.
     * Inside a transaction, it is delayed like {@link Lease#close}.
     */
    public void release() {
        holdfast.runAfterThreadTransaction(this::releaseNow);
    }

    private void releaseNow() {
        CompletableFuture<Boolean> answered = new CompletableFuture<>();
        sendRelease(answered);
        // join ignores interrupts, which is intended: an interrupted task must release its key too.
        if (!answered.completeOnTimeout(false, Holdfast.DEFAULT_RETRY_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)
                .join()) {
            LOG.log(Level.WARNING, "{0} stays locked until the sidecar responds again", description);
        }
    }

    private void sendRelease(CompletableFuture<Boolean> answered) {
        sidecar.release(lock, grant, Duration.ZERO).whenComplete((response, failure) -> {
            boolean hasTimePassed = hasTimePassed();
            if (failure instanceof IOException && !hasTimePassed) {
                CompletableFuture.delayedExecutor(Holdfast.RETRY_DELAY.toNanos(), TimeUnit.NANOSECONDS, Runnable::run)
                        .execute(() -> sendRelease(answered));
                return;
            }
            if (hasTimePassed) {
                LOG.log(
                        Level.WARNING,
                        "{0} was free before its work had ended, because its time had passed",
                        description);
            } else if (failure != null) {
                LOG.log(Level.WARNING, "{0} could not be released: {1}", description, failure.getMessage());
            }
            answered.complete(true);
        });
    }
}
