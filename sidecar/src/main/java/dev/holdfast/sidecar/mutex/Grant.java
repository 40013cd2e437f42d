package dev.holdfast.sidecar.mutex;

import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** What one request has acquired, and what the id of a lease stands for: one key, or several. Thread-safe, and never blocks. */
public sealed interface Grant permits KeyLease, KeyGroup {

    /** The id of the lease. Any caller that knows it can renew and release the key, so do not log it. */
    String id();

    /** The name of the key's lock. */
    String lock();

    /** The terms of the request that acquired the key. */
    Terms terms();

    Caller caller();

    /** The wall time at which the key was acquired, for people. */
    Instant since();

    /**
     * How long the application may rely on the key, from this instant. No other caller holds it before that time has
     * passed, unless {@link #release} is called earlier. Use it for answers only, because a hand-over waits for each
     * promise.
     */
    Duration promise();

    /** Why the lease ended; empty while the key is held. */
    Optional<Ending> ending();

    /** Completes when the key is not held any more. */
    CompletableFuture<Void> ended();

    /**
     * Moves the application's deadline to a whole lease from now, and renews the lease on the nodes.
     *
     * @param longer the new lease duration; absent: as before
     * @return {@link Renewal.Missed} if too few nodes answered. Then the key is still held, and the engine tries again
     * @throws BadRequestException if the duration does not fit the lock or its node set. The message says what to change
     */
    CompletableFuture<Renewal> renew(Optional<Duration> longer);

    /**
     * Releases the key. It is not held from this call on.
     *
     * @param keepFor how long the nodes refuse the key to all callers afterwards; absent: not at all
     * @return completes when a quorum of nodes has confirmed the release, or cannot
     */
    CompletableFuture<ReleaseResult> release(Optional<Duration> keepFor);

    /**
     * Counts an answer that reports this key to the application.
     *
     * @return run it if the caller hung up without reading the answer. If nobody has read any answer, no application
     *     knows of the key, and this process releases it
     */
    Runnable report();

    /** Records that the application knows of the key, so that the next process keeps it without waiting for a call. */
    void confirm();

    /** Releases a key that no application knows of. */
    void giveBack();

    /** Completes when this process releases the key because no application knows of it. */
    CompletableFuture<Void> givenBack();
}
