package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimedAnswer;
import dev.holdfast.client.KeyLines.Kind;
import dev.holdfast.client.KeyLines.LastRefusal;
import dev.holdfast.client.QueuedCall.Result;
import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.NotHeld;
import dev.holdfast.client.Sidecar.Wait;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/**
 * One call of the application for one or several keys. It passes the queues as {@link QueuedCall}, and sends requests
 * until the keys are granted or the wait is over. Only one thread uses it.
 */
final class KeyCall {

    private static final Duration LONGEST_WAIT = Duration.ofMinutes(5);
    private static final Duration PING_TIMEOUT = Duration.ofSeconds(5);

    /** How often a call with a timeout pings the sidecar while a response is outstanding. */
    private static final Duration GRACE = Duration.ofMillis(500);

    /** How long a call with a timeout waits for the response to a ping. */
    private static final Duration SHORT_PING_TIMEOUT = Duration.ofSeconds(2);

    private static final Duration LATE_RELEASE_TIMEOUT = Duration.ofSeconds(1);

    /** After its wait, a call fails when this many leases had already expired or were handing over on arrival. */
    private static final int MOST_LATE_ANSWERS = 3;

    /**
     * A synthetic response for a call whose own timeout has passed. It is no refusal, so other calls must not share it.
     */
    private static final NotHeld TIMED_OUT = new NotHeld("the timeout has passed", false);

    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final String lock;
    private final String name;
    private final List<String> keys;
    private final Function<Wait, CompletableFuture<Answer>> sender;
    private final TimeSource clock;
    private final long begun;
    private Duration wait = Duration.ZERO;

    /** Whether {@link #wait} is a hard timeout, which also limits retries and the wait for an overdue response. */
    private boolean hasTimeout;

    /**
     * Creates a call, whose wait starts now.
     *
     * @param name the name of the resulting lease
     * @param sender sends one acquire request for the keys
     */
    KeyCall(
            Holdfast holdfast,
            Sidecar sidecar,
            String lock,
            String name,
            List<String> keys,
            Function<Wait, CompletableFuture<Answer>> sender) {
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.lock = lock;
        this.name = name;
        this.keys = keys.stream().map(key -> lock + '/' + key).sorted().toList();
        this.sender = sender;
        this.clock = holdfast.clock;
        this.begun = clock.nanoTime();
    }

    /** Acquires one key, and waits for at most this long while another process holds it. */
    Optional<Lease> acquire(Duration longest) throws InterruptedException {
        return acquire(Kind.WAIT, longest);
    }

    /** Acquires all keys or none, and waits for at most this long while other processes hold any of them. */
    Optional<Lease> acquireAll(Duration longest) throws InterruptedException {
        return acquire(Kind.GROUP, longest);
    }

    private Optional<Lease> acquire(Kind kind, Duration longest) throws InterruptedException {
        wait = longest.isNegative() ? Duration.ZERO : longest;
        return queued().await(kind, wait, () -> repeat(() -> send(Wait.atMost(left())), false), this::withoutWait)
                .lease();
    }

    private Result withoutWait() throws InterruptedException {
        return repeat(() -> send(Wait.atMost(Duration.ZERO)), true);
    }

    /**
     * Acquires one key without a wait. If it is held, this waits until the holder renews it, releases it or turns out
     * to have crashed.
     */
    Optional<Lease> acquireUnlessRenewed() throws InterruptedException {
        return queued().await(Kind.WATCH, wait, () -> repeat(() -> send(Wait.forVanished()), true), this::withoutWait)
                .lease();
    }

    /**
     * Makes one attempt like {@link #acquireUnlessRenewed}. If the lease has expired on arrival, the result is empty,
     * and the request is not repeated.
     */
    Result watchOnce() throws InterruptedException {
        return queued().await(
                        Kind.WATCH,
                        wait,
                        () -> result(send(Wait.forVanished())),
                        () -> result(send(Wait.atMost(Duration.ZERO))));
    }

    /** Acquires one key only if it is free or its holder has crashed. It does not wait for a live holder. */
    Optional<Lease> tryAcquire() throws InterruptedException {
        Requester requester = () -> {
            TimedAnswer reply = send(Wait.forOverdue());
            return reply.answer() instanceof Answer.UnknownWait ? tryOnOlderSidecar() : reply;
        };
        return queued().tryNow(() -> repeat(requester, true)).lease();
    }

    private QueuedCall queued() {
        return new QueuedCall(holdfast, keys, begun, timeout());
    }

    /** Returns how long after its start the call stops retrying. */
    private Duration timeout() {
        return hasTimeout || wait.compareTo(Holdfast.PATIENCE) > 0 ? wait : Holdfast.PATIENCE;
    }

    Optional<Lease> tryAcquire(Duration timeout) throws InterruptedException {
        hasTimeout = true;
        return timeout.isZero() || timeout.isNegative() ? tryAcquire() : acquire(timeout);
    }

    /**
     * Emulates a try on a sidecar that lacks {@code waitFor: overdue}. Such a sidecar also grants the key when a live
     * holder releases it. That is detected by a grant that arrives before the holder's lease would have expired, and is
     * undone.
     */
    private TimedAnswer tryOnOlderSidecar() throws InterruptedException {
        TimedAnswer first = send(Wait.atMost(Duration.ZERO));
        while (first.answer() instanceof NotHeld refused
                && refused.isContended()
                && clock.nanoTime() - begun < Holdfast.PATIENCE.toNanos()) {
            Thread.sleep(ThreadLocalRandom.current().nextLong(Holdfast.RETRY.toMillis()));
            first = send(Wait.atMost(Duration.ZERO));
        }
        if (!(first.answer() instanceof NotHeld refused) || refused.isKept() || refused.isContended()) {
            return first;
        }
        TimedAnswer second = send(Wait.forVanished());
        if (second.answer() instanceof Held held
                && clock.nanoTime() - first.asked() < refused.retryAfter().toNanos()) {
            holdfast.keyLease(lock, name, held, second.asked()).close();
            return first;
        }
        return second;
    }

    private interface Requester {
        TimedAnswer request() throws InterruptedException;
    }

    /**
     * Repeats a request until it yields a usable lease or a final refusal.
     *
     * @param isRefusalFinal whether a refusal ends the call even before its wait is over
     */
    private Result repeat(Requester requester, boolean isRefusalFinal) throws InterruptedException {
        int lateAnswers = 0;
        while (true) {
            TimedAnswer reply = requester.request();
            Result result = result(reply);
            boolean isWaitOver = isRefusalFinal || left().isZero();
            if (result.lease().isPresent() || (isWaitOver && reply.answer() instanceof NotHeld)) {
                return result;
            }
            // The key was granted, so no other process holds it. If this returned empty instead of throwing, no process
            // would do the work.
            if (isWaitOver && ++lateAnswers == MOST_LATE_ANSWERS) {
                throw new HoldfastException(
                        "each lease of " + name + " was over when the sidecar's answer came; raise"
                                + " leaseDuration, or give the pod more CPU",
                        null);
            }
        }
    }

    private Result result(TimedAnswer reply) throws InterruptedException {
        return reply.answer() instanceof NotHeld refused && !refused.equals(TIMED_OUT)
                ? new Result(Optional.empty(), new LastRefusal(refused, reply.asked(), clock.nanoTime()))
                : new Result(lease(reply), null);
    }

    /**
     * Creates the lease for a grant. Returns empty for any other response, and releases a lease whose work would have
     * to stop at once.
     */
    private Optional<Lease> lease(TimedAnswer reply) throws InterruptedException {
        if (reply.answer() instanceof Held held) {
            Lease lease = holdfast.keyLease(lock, name, held, reply.asked());
            if (lease.isHeld() && !held.isHandingOver()) {
                holdfast.announce(lease);
                return Optional.of(lease);
            }
            if (!lease.release(Duration.ZERO)) {
                releaseLate(held);
            }
        }
        return Optional.empty();
    }

    /**
     * Releases a lease that has already expired in this client. If the request reached the sidecar late, the lease is
     * still valid there, and the sidecar would refuse the next request.
     */
    private void releaseLate(Held held) throws InterruptedException {
        try {
            sidecar.release(lock, held, Duration.ZERO).get(LATE_RELEASE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The lease expires by itself.
        }
    }

    private TimedAnswer send(Wait terms) throws InterruptedException {
        KeyRequest request = new KeyRequest(sender, terms);
        try {
            TimedAnswer reply = ask(request);
            return reply.answer() instanceof Answer.KnownRequest ? ask(request) : reply;
        } catch (InterruptedException e) {
            PodKeys.Reservation room = holdfast.podKeys.cancel(QueuedCall.size(keys));
            request.abandon(this::release).whenComplete((none, failure) -> room.free());
            throw e;
        }
    }

    private TimedAnswer ask(KeyRequest request) throws InterruptedException {
        return holdfast.ask(
                lock,
                request,
                timeout().minusNanos(clock.nanoTime() - begun),
                holdfast.podKeys::retryDelay,
                this::await);
    }

    /**
     * Waits for a response for as long as the sidecar responds to pings. A fixed timeout would not do, because after a
     * holder has crashed, the response may take minutes longer than the request's wait.
     */
    private Answer await(CompletableFuture<Answer> call) throws InterruptedException, ExecutionException {
        Duration period = hasTimeout ? GRACE : PING_TIMEOUT;
        // With a timeout, the first ping is sent early enough to time out when the wait ends.
        Duration quiet = hasTimeout ? left().minus(SHORT_PING_TIMEOUT) : left();
        for (Duration time = quiet.isNegative() ? period : quiet.plus(period); !isDone(call, time); time = period) {
            CompletableFuture<?> any =
                    CompletableFuture.anyOf(call, sidecar.ping().exceptionally(failure -> false));
            if (!isDone(any, hasTimeout ? SHORT_PING_TIMEOUT : PING_TIMEOUT) && call.cancel(true)) {
                throw new ExecutionException(new IOException("the sidecar does not respond; see its log"));
            }
            if (hasTimeout
                    && wait.compareTo(Duration.ZERO) > 0
                    && rest().isZero()
                    && !isDone(call, GRACE.multipliedBy(2))) {
                // Leave the request running, and release its lease if one comes. After a cancellation, the next request
                // would wait for the whole lockDelay again.
                call.thenAccept(late -> {
                    if (late instanceof Held held) {
                        release(held);
                    }
                });
                return TIMED_OUT;
            }
        }
        return call.get();
    }

    private static boolean isDone(CompletableFuture<?> future, Duration timeout)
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

    private Duration rest() {
        Duration rest = wait.minusNanos(clock.nanoTime() - begun);
        return rest.isNegative() ? Duration.ZERO : rest;
    }

    /** Returns the remaining wait, capped at the longest wait that the sidecar accepts in one request. */
    private Duration left() {
        Duration rest = rest();
        return rest.compareTo(LONGEST_WAIT) < 0 ? rest : LONGEST_WAIT;
    }
}
