package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The key or group of keys that one request has acquired, identified by one lease id. Thread-safe, and never blocks.
 */
public sealed interface Grant permits KeyLease, KeyGroup {

    /** The id of the lease. Any caller that knows it can renew and release the key, so do not log it. */
    String id();

    /** The name of the key's lock. */
    String lock();

    /** The lease of its key; empty if it has several. */
    Optional<KeyLease> onlyKey();

    /** The options of the request that acquired the key. */
    AcquireOptions options();

    Caller caller();

    /** The wall-clock time at which the key was acquired, for display only. */
    Instant acquiredAt();

    /**
     * Guarantees the key to the application for a limited time, called the validity, and returns that time. No other
     * caller can hold the key during that time, unless {@link #release} is called. Call it only to build a response,
     * because a hand-over waits for all granted validity.
     */
    Duration grantValidity();

    /** Why the lease ended; empty while the key is held. */
    Optional<EndReason> endReason();

    /** Why the validity that has been granted will not be extended; empty while renewals extend it. */
    Optional<EndReason> endingReason();

    /** Completes when the key is not held any more. */
    CompletableFuture<Void> whenEnded();

    /**
     * Resets the application's deadline to one lease duration from now, and renews the lease on the Redis nodes.
     *
     * @param newLeaseDuration the new lease duration; empty to keep the current one
     * @return {@link Renewal.Missed} if too few Redis nodes responded. The key is then still held, and the engine
     *     retries
     * @throws BadRequestException if the duration is not allowed by the lock or its node set. The message says what to
     *     change
     */
    CompletableFuture<Renewal> renew(Optional<Duration> newLeaseDuration);

    /**
     * Releases the key, which counts as not held as soon as this method is called.
     *
     * @param keepFor how long the Redis nodes then refuse the key to all callers; empty to free it at once
     * @return a future that completes when a quorum of Redis nodes has confirmed the release, or has failed to
     */
    CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor);

    /**
     * Records that a response is about to tell the application that it holds this key.
     *
     * @return the callback to run if the caller disconnects without reading the response. If all responses go unread,
     *     the application cannot know of the key, and this process releases it
     */
    Runnable trackResponseDelivery();

    /**
     * Records that the application knows that it holds the key, so that a restarted sidecar keeps the key without
     * waiting for the caller to make contact.
     */
    void markAcknowledgedByCaller();

    /** Releases the key because the application never learned that it was acquired. */
    void releaseUnacknowledged();

    /** Completes when this process releases the key because the application never learned that it was acquired. */
    CompletableFuture<Void> whenReleasedUnacknowledged();
}
