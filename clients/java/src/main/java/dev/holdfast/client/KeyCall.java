package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimestampedResponse;
import dev.holdfast.client.KeyQueues.QueueKind;
import dev.holdfast.client.KeyQueues.TimestampedRefusal;
import dev.holdfast.client.QueuedCall.AcquireAttempt;
import dev.holdfast.client.QueuedCall.Result;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/**
 * One call of the application for one or several keys. It waits in the client-side queues (see {@link QueuedCall}), and
 * then sends requests until the keys are granted or the wait is over. Only one thread uses it.
 */
final class KeyCall {

    private static final Duration MAX_KEY_WAIT_PER_REQUEST = Duration.ofMinutes(5);
    private static final Duration PING_TIMEOUT = Duration.ofSeconds(5);

    /** How often a call with a timeout pings the sidecar while a response is outstanding. */
    private static final Duration PING_INTERVAL_FOR_CALL_WITH_TIMEOUT = Duration.ofMillis(500);

    /** How long a call with a timeout waits for the response to a ping. */
    private static final Duration PING_TIMEOUT_FOR_CALL_WITH_TIMEOUT = Duration.ofSeconds(2);

    private static final Duration EXPIRED_GRANT_RELEASE_TIMEOUT = Duration.ofSeconds(1);

    /**
     * How many unusable leases a call may receive after its wait is over before it throws. A lease is unusable if it
     * has already expired, or is being handed over, when the sidecar's response arrives.
     */
    private static final int MAX_UNUSABLE_GRANTS_AFTER_WAIT_ENDS = 3;

    /**
     * A synthetic response for a call whose own timeout has passed. It does not prove that the key is held, so other
     * queued calls must not reuse it as their result.
     */
    private static final NotHeld TIMED_OUT_RESPONSE = new NotHeld("the timeout has passed", false);

    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final String lock;
    private final String leaseName;
    private final String description;
    private final List<String> keys;
    private final Function<WaitOptions, CompletableFuture<Response>> sender;
    private final TimeSource clock;
    private long startedAtNanos;
    private OptionalLong firstRequestAtNanos = OptionalLong.empty();
    private Duration maxWait = Duration.ZERO;

    /** Whether {@link #maxWait} is a hard timeout, which also limits retries and the wait for an overdue response. */
    private boolean hasHardTimeout;

    /**
     * Creates a call, whose wait starts now.
     *
     * @param leaseName the name of the resulting lease
     * @param sender sends one acquire request for the keys
     */
    KeyCall(
            Holdfast holdfast,
            Sidecar sidecar,
            String lock,
            String leaseName,
            List<String> keys,
            Function<WaitOptions, CompletableFuture<Response>> sender) {
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.lock = lock;
        this.leaseName = leaseName;
        this.description = Quoting.describeKeys(lock, keys);
        this.keys = keys.stream().map(key -> lock + '/' + key).sorted().toList();
        this.sender = sender;
        this.clock = holdfast.clock;
        this.startedAtNanos = clock.nanoTime();
    }

    /** Acquires one key, and waits for at most this long while another process holds it. */
    Optional<Lease> acquire(Duration requestedWait) throws InterruptedException {
        return acquire(QueueKind.TIMED_WAIT, requestedWait);
    }

    /** Acquires all keys or none, and waits for at most this long while other processes hold any of them. */
    Optional<Lease> acquireAll(Duration requestedWait) throws InterruptedException {
        return acquire(QueueKind.MULTI_KEY, requestedWait);
    }

    private Optional<Lease> acquire(QueueKind kind, Duration requestedWait) throws InterruptedException {
        maxWait = requestedWait.isNegative() ? Duration.ZERO : requestedWait;
        return sendThroughQueues(
                        kind,
                        () -> acquireWithRetries(
                                () -> sendNewRequest(WaitOptions.atMost(waitTimeOfNextRequest())), false),
                        this::acquireWithoutWaiting)
                .lease();
    }

    private Result acquireWithoutWaiting() throws InterruptedException {
        return acquireWithRetries(() -> sendNewRequest(WaitOptions.atMost(Duration.ZERO)), true);
    }

    /**
     * Acquires one key for a call with a zero wait. If the key is held, this still blocks. It returns empty when the
     * holder renews the key, and acquires the key if the holder releases it or has crashed.
     */
    Optional<Lease> acquireUnlessHolderRenews() throws InterruptedException {
        return sendThroughQueues(
                        QueueKind.WATCH_HOLDER,
                        () -> acquireWithRetries(() -> sendNewRequest(WaitOptions.waitingUntilHolderRenews()), true),
                        this::acquireWithoutWaiting)
                .lease();
    }

    /**
     * Makes one attempt to acquire a key. If the key is held, the attempt fails when the holder renews it, and succeeds
     * if the holder releases it or has crashed. If the granted lease has already expired when the response arrives, the
     * result is empty, and the request is not repeated. The next attempt continues this call.
     */
    Result acquireInOneAttemptUnlessHolderRenews() throws InterruptedException {
        startedAtNanos = clock.nanoTime();
        return sendThroughQueues(
                QueueKind.WATCH_HOLDER,
                () -> toResult(sendNewRequest(WaitOptions.waitingUntilHolderRenews())),
                () -> toResult(sendNewRequest(WaitOptions.atMost(Duration.ZERO))));
    }

    /** Acquires one key only if it is free or its holder has crashed. It does not wait for a live holder. */
    Optional<Lease> tryAcquire() throws InterruptedException {
        RequestSender requestSender = () -> sendNewRequest(WaitOptions.waitingOnlyIfRenewalIsOverdue());
        return namingKeysInErrors(
                        () -> newQueuedCall().sendWithoutQueueing(() -> acquireWithRetries(requestSender, true)))
                .lease();
    }

    /** Like {@link #tryAcquire()}, but returns the sidecar's grant, which nothing renews. */
    Optional<Held> tryAcquireGrant() throws InterruptedException {
        try {
            Response response =
                    sendNewRequest(WaitOptions.waitingOnlyIfRenewalIsOverdue()).response();
            if (response instanceof Response.DuplicateRequest) {
                throw new HoldfastException(
                        "the key was granted, but its time had passed before the answer came", null);
            }
            return response instanceof Held held ? Optional.of(held) : Optional.empty();
        } catch (HoldfastException e) {
            throw e.about(description);
        }
    }

    private Result sendThroughQueues(QueueKind kind, AcquireAttempt attempt, AcquireAttempt nonWaitingAttempt)
            throws InterruptedException {
        return namingKeysInErrors(() -> newQueuedCall().sendThroughQueues(kind, maxWait, attempt, nonWaitingAttempt));
    }

    private Result namingKeysInErrors(AcquireAttempt call) throws InterruptedException {
        try {
            return call.send();
        } catch (HoldfastException e) {
            throw e.about(description);
        }
    }

    private QueuedCall newQueuedCall() {
        return new QueuedCall(holdfast, keys, startedAtNanos, retryTimeout(), hasHardTimeout);
    }

    /** Returns how long after its start the call stops retrying. */
    private Duration retryTimeout() {
        return hasHardTimeout || maxWait.compareTo(Holdfast.DEFAULT_RETRY_TIMEOUT) > 0
                ? maxWait
                : Holdfast.DEFAULT_RETRY_TIMEOUT;
    }

    Optional<Lease> tryAcquire(Duration timeout) throws InterruptedException {
        hasHardTimeout = true;
        return timeout.isZero() || timeout.isNegative() ? tryAcquire() : acquire(timeout);
    }

    private interface RequestSender {
        TimestampedResponse request() throws InterruptedException;
    }

    /**
     * Repeats a request until it yields a usable lease or a final refusal.
     *
     * @param isRefusalFinal whether a refusal ends the call even before its wait is over
     */
    private Result acquireWithRetries(RequestSender requestSender, boolean isRefusalFinal) throws InterruptedException {
        int unusableGrants = 0;
        while (true) {
            TimestampedResponse reply = requestSender.request();
            Result result = toResult(reply);
            boolean isWaitOver = isRefusalFinal || waitTimeOfNextRequest().isZero();
            if (result.lease().isPresent() || (isWaitOver && reply.response() instanceof NotHeld)) {
                return result;
            }
            // If the wait is over at this point, the key was granted, but its lease had already expired or was being
            // handed over. After too many such grants, throw. An empty result would tell the caller that another
            // process is doing the work.
            if (isWaitOver && ++unusableGrants == MAX_UNUSABLE_GRANTS_AFTER_WAIT_ENDS) {
                throw new HoldfastException(
                        "each lease was over when the sidecar's answer came; raise"
                                + " leaseDuration, or give the pod more CPU",
                        null);
            }
        }
    }

    private Result toResult(TimestampedResponse reply) throws InterruptedException {
        return reply.response() instanceof NotHeld refused && !refused.equals(TIMED_OUT_RESPONSE)
                ? new Result(Optional.empty(), new TimestampedRefusal(refused, reply.sentAtNanos(), clock.nanoTime()))
                : new Result(createLeaseIfUsable(reply), null);
    }

    /**
     * Creates the lease for a grant. Returns empty for any other response, and releases a lease whose work would have
     * to stop at once.
     */
    private Optional<Lease> createLeaseIfUsable(TimestampedResponse reply) throws InterruptedException {
        if (reply.response() instanceof Held held) {
            boolean isRefusedByClose = holdfast.isClosedForCurrentThread();
            Lease lease = holdfast.newRenewingLease(lock, leaseName, description, held, reply.sentAtNanos());
            if (lease.isHeld() && !held.isHandingOver() && !isRefusedByClose) {
                holdfast.joinThreadTransactions(lease);
                return Optional.of(lease);
            }
            if (!lease.release(Duration.ZERO)) {
                releaseExpiredGrant(held);
            }
            if (isRefusedByClose) {
                throw Holdfast.closedError();
            }
        }
        return Optional.empty();
    }

    /**
     * Releases a lease that has already expired in this client. The client counts the validity from when it sent the
     * request. So if the request was delayed, the lease is still valid in the sidecar, which would refuse the next
     * request for the key.
     */
    private void releaseExpiredGrant(Held held) throws InterruptedException {
        try {
            sidecar.release(lock, held, Duration.ZERO)
                    .get(EXPIRED_GRANT_RELEASE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The lease expires by itself.
        }
    }

    private TimestampedResponse sendNewRequest(WaitOptions options) throws InterruptedException {
        AcquireRequest request = new AcquireRequest(this::send, options);
        try {
            TimestampedResponse reply = sendWithRetries(request);
            return reply.response() instanceof Response.DuplicateRequest ? sendWithRetries(request) : reply;
        } catch (InterruptedException e) {
            cancel(request);
            throw e;
        } catch (CancellationException clientWasClosed) {
            cancel(request);
            throw Holdfast.closedError();
        }
    }

    private void cancel(AcquireRequest request) {
        PodKeyLimiter.KeyReservation reservation = holdfast.podKeyLimiter.trackCancellation(keys.size());
        request.cancelInSidecarAndReleaseLease(this::release).whenComplete((none, failure) -> reservation.free());
    }

    /** Sends one request. Each but the first reports how long the call has waited, to keep its place in the queue. */
    private CompletableFuture<Response> send(WaitOptions options) {
        if (firstRequestAtNanos.isEmpty()) {
            firstRequestAtNanos = OptionalLong.of(clock.nanoTime());
            return sender.apply(options);
        }
        return sender.apply(options.afterWaiting(Duration.ofNanos(clock.nanoTime() - firstRequestAtNanos.getAsLong())));
    }

    private TimestampedResponse sendWithRetries(AcquireRequest request) throws InterruptedException {
        return holdfast.sendWithRetries(
                lock,
                request,
                retryTimeout().minusNanos(clock.nanoTime() - startedAtNanos),
                holdfast.podKeyLimiter::retryDelay,
                call -> awaitWithLivenessChecks(holdfast.cancelOnClose(call)),
                holdfast::isClosedForCurrentThread);
    }

    /**
     * Waits for a response for as long as the sidecar responds to pings. A fixed timeout would not do, because after a
     * holder has crashed, the response may take minutes longer than the request's wait.
     */
    private Response awaitWithLivenessChecks(CompletableFuture<Response> call)
            throws InterruptedException, ExecutionException {
        Duration period = hasHardTimeout ? PING_INTERVAL_FOR_CALL_WITH_TIMEOUT : PING_TIMEOUT;
        // Pings normally start only after the request's wait. A call with a hard timeout starts them earlier, so that
        // it detects a frozen sidecar at about the time when its timeout ends.
        Duration timeWithoutPings = hasHardTimeout
                ? waitTimeOfNextRequest().minus(PING_TIMEOUT_FOR_CALL_WITH_TIMEOUT)
                : waitTimeOfNextRequest();
        for (Duration time = timeWithoutPings.isNegative() ? period : timeWithoutPings.plus(period);
                !awaitCompletion(call, time);
                time = period) {
            CompletableFuture<?> any =
                    CompletableFuture.anyOf(call, sidecar.ping().exceptionally(failure -> false));
            if (!awaitCompletion(any, hasHardTimeout ? PING_TIMEOUT_FOR_CALL_WITH_TIMEOUT : PING_TIMEOUT)
                    && call.cancel(true)) {
                throw new ExecutionException(new IOException("the sidecar does not respond; see its log"));
            }
            if (hasHardTimeout
                    && maxWait.compareTo(Duration.ZERO) > 0
                    && remainingWait().isZero()
                    && !awaitCompletion(call, PING_INTERVAL_FOR_CALL_WITH_TIMEOUT.multipliedBy(2))) {
                // The call's timeout has passed. Leave the request running, and release the key if it is granted later.
                // The request may be waiting out the lock's lockDelay, which follows a holder's crash. If it were
                // cancelled, the next request for the key would have to wait for that whole delay again.
                call.thenAccept(late -> {
                    if (late instanceof Held held) {
                        release(held);
                    }
                });
                return TIMED_OUT_RESPONSE;
            }
        }
        return call.get();
    }

    private static boolean awaitCompletion(CompletableFuture<?> future, Duration timeout)
            throws InterruptedException, ExecutionException {
        try {
            future.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    private void release(Held held) {
        sidecar.release(lock, held, Duration.ZERO);
    }

    private Duration remainingWait() {
        Duration rest = maxWait.minusNanos(clock.nanoTime() - startedAtNanos);
        return rest.isNegative() ? Duration.ZERO : rest;
    }

    /** Returns the remaining wait, capped at the longest wait that the sidecar accepts in one request. */
    private Duration waitTimeOfNextRequest() {
        Duration rest = remainingWait();
        return rest.compareTo(MAX_KEY_WAIT_PER_REQUEST) < 0 ? rest : MAX_KEY_WAIT_PER_REQUEST;
    }
}
