package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Ending;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BiConsumer;

/**
 * Determines why a key was lost. The client treats a lease as lost shortly before it expires, and may have missed the
 * sidecar's notice of its ending. The check then blocks until the expiry, after which the sidecar reports the reason.
 *
 * @param grant the sidecar's response that granted the key
 */
record LeaseEndCheck(Sidecar sidecar, Held grant) {

    /**
     * How many times to query again if the sidecar reports that a lease has ended, but not why. The sidecar records the
     * reason only when its expiry timer fires, which may be late.
     */
    private static final int MAX_RETRIES_TO_LEARN_WHY_LEASE_ENDED = 5;

    /**
     * Blocks until the sidecar has reported why the lease ended, or has shown that the lease continues.
     *
     * @param fullValidity the validity after a renewal
     * @param onStillHeld gets the {@code nanoTime} of a query that found the lease held, and the remaining validity
     * @throws HoldfastException if the sidecar does not respond
     */
    Ending awaitEnding(Duration fullValidity, BiConsumer<Long, Duration> onStillHeld) throws InterruptedException {
        int retries = 0;
        while (true) {
            long requestedNanos = System.nanoTime();
            Response response = await(sidecar.inspectLease(grant));
            if (response instanceof Held held) {
                onStillHeld.accept(requestedNanos, held.validFor());
                if (held.ending() == Ending.NONE && held.validFor().compareTo(fullValidity.dividedBy(2)) > 0) {
                    return Ending.NONE; // A delayed renewal has reached the sidecar, so the lease continues.
                }
                Thread.sleep(held.validFor().plus(Holdfast.RETRY_DELAY).toMillis());
            } else {
                Ending ending = ((NotHeld) response).ending();
                if (ending != Ending.NONE || retries++ == MAX_RETRIES_TO_LEARN_WHY_LEASE_ENDED) {
                    return ending;
                }
                Thread.sleep(Holdfast.RETRY_DELAY.toMillis());
            }
        }
    }

    private static Response await(CompletableFuture<Response> call) throws InterruptedException {
        try {
            return call.get();
        } catch (ExecutionException e) {
            Throwable cause = Objects.requireNonNull(e.getCause());
            throw new HoldfastException(String.valueOf(cause.getMessage()), cause);
        } finally {
            call.cancel(true);
        }
    }
}
