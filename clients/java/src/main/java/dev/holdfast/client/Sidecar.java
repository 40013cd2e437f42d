package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.Held;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The client's view of the sidecar's API, implemented over HTTP and in memory. A returned future fails with an
 * {@link java.io.IOException} if a retry may help, and otherwise with a {@link HoldfastException}. Cancelling the
 * future closes the connection.
 */
interface Sidecar {

    /** Returns a view of this sidecar whose requests carry the ID and the fencing tokens of a worker. */
    default Sidecar of(WorkerState worker) {
        return this;
    }

    /**
     * Returns whether the sidecar delays a hand-over for as long as this worker keeps polling. An older sidecar does
     * not.
     */
    default boolean waitsForWork(WorkerState worker) {
        return !worker.isIgnored();
    }

    /**
     * Lets background threads exit once no request needs them. Requests remain possible, for work that is still
     * stopping.
     */
    default void close() {}

    CompletableFuture<Answer> acquire(String lock, String key, Wait wait);

    /** Acquires all of these distinct keys, or none. */
    CompletableFuture<Answer> acquireAll(String lock, List<String> keys, Wait wait);

    /** Checks that the sidecar is alive. The future succeeds on any response, whatever its status. */
    CompletableFuture<Boolean> ping();

    /**
     * Polls a lock of mode Leader. The response says whether the caller leads, and may be delayed for up to
     * {@code timeout} until it does.
     */
    CompletableFuture<Answer> lead(String lock, Duration timeout);

    /**
     * Renews the lease of a key, or polls a leadership. The response says whether this pod still holds it, and for how
     * long.
     */
    CompletableFuture<Answer> renew(String lock, Held held);

    /** Returns the state of a key's lease without renewing it. Locks in memory, which have no {@code maxHold}, report no reason. */
    default CompletableFuture<Answer> inspect(Held held) {
        return CompletableFuture.completedFuture(new Answer.Ended(Answer.Ended.Reason.OTHER));
    }

    /**
     * Releases a key or a leadership. The future completes when another pod can acquire it. With a positive
     * {@code keepFor}, no pod can acquire the key during that time.
     */
    CompletableFuture<Answer> release(String lock, Held held, Duration keepFor);

    /**
     * Runs {@code onChange} when {@link #renew} may have a new response, and returns a task that unsubscribes. Only the
     * in-memory locks implement this, because a real sidecar has no events for a single lease.
     */
    default Runnable listen(String lock, Held held, Runnable onChange) {
        return () -> {};
    }

    /**
     * Polls a lock of mode Shards, and makes this pod a member of it. The response is {@link Answer.Share}.
     *
     * @param wantsMore false if the pod should keep its shards, but get no further ones
     */
    CompletableFuture<Answer> shards(String lock, boolean wantsMore);

    /**
     * Subscribes to a lock's events, and returns a task that unsubscribes. It runs {@code onChange} when {@link #lead}
     * or {@link #shards} may have a new response.
     */
    Runnable follow(String lock, Runnable onChange);

    /**
     * Like {@link #follow}, for a worker that calls {@link #lead}. Run the returned task only after all its work has
     * ended, because the sidecar takes the disconnect as proof of that.
     */
    default Runnable campaign(String lock, Runnable onChange) {
        return follow(lock, onChange);
    }

    /** Releases one shard at once. */
    CompletableFuture<Answer> resign(String lock, Held shard);

    /**
     * Ends this pod's membership in a lock of mode Shards. The pod keeps each shard until it resigns it or the validity
     * expires. The response, {@link Answer.Share}, lists those shards.
     */
    CompletableFuture<Answer> leave(String lock);

    /** Returns the state of each lock of this pod. */
    CompletableFuture<Map<String, String>> states();

    /**
     * The parameters of an acquire request: how to wait while another process holds the key, and the request's ID.
     *
     * @param longest the maximum wait, from zero to five minutes
     * @param waitFor the HTTP API's {@code waitFor}, which replaces the timed wait; empty for a timed wait
     * @param requestId the same for each retry of a request, so that the sidecar can recognize the retry
     * @param cancels whether this request only cancels the earlier one with the same ID
     */
    record Wait(Duration longest, String waitFor, String requestId, boolean cancels) {

        static final String VANISHED = "vanished";
        static final String OVERDUE = "overdue";

        /**
         * Returns options that wait until the holder renews the key, releases it or turns out to have crashed. Use the
         * result for all retries of one request: a restarted sidecar may resume a lease whose response never arrived,
         * and with a new ID the retry would mistake that lease for another process's.
         */
        static Wait forVanished() {
            return new Wait(Duration.ZERO, VANISHED, newId(), false);
        }

        /** Returns the options of a try, which waits only if the holder's renewal is overdue. */
        static Wait forOverdue() {
            return new Wait(Duration.ZERO, OVERDUE, newId(), false);
        }

        static Wait atMost(Duration longest) {
            return new Wait(longest, "", newId(), false);
        }

        /**
         * Generates a request ID. It need not be secret, so this avoids {@code UUID.randomUUID}, whose shared generator
         * is a point of contention.
         */
        private static String newId() {
            return new UUID(
                            ProcessHandle.current().pid(),
                            ThreadLocalRandom.current().nextLong())
                    .toString();
        }

        Wait withoutWaiting() {
            return new Wait(Duration.ZERO, "", requestId, false);
        }

        Wait cancellation() {
            return new Wait(Duration.ZERO, "", requestId, true);
        }

        boolean onlyForVanished() {
            return !waitFor.isEmpty();
        }
    }

    /** A parsed response of the sidecar. */
    sealed interface Answer {

        /**
         * A grant: the pod holds the key, the leadership or the shard.
         *
         * @param leaseId the ID of a key's lease; empty for a leadership or a shard
         * @param slot which of the lock's slots the pod has, from 0
         * @param waited how long the request waited in the sidecar
         * @param validFor how long no other pod can hold the lock, from the start of the request plus {@code waited}
         * @param isHandingOver whether a hand-over has begun, so that the work must stop
         * @param hasSlots whether the lock allows several holders
         * @param fencingTokens by key, if several were acquired at once; otherwise empty
         * @param maxHold how long a key may be held; zero if the lock has no limit, or if an older sidecar does not
         *     report it
         */
        record Held(
                String leaseId,
                long fencingToken,
                int slot,
                Duration waited,
                Duration validFor,
                boolean isHandingOver,
                boolean hasSlots,
                Map<String, Long> fencingTokens,
                Duration maxHold)
                implements Answer {

            Held(
                    String leaseId,
                    long fencingToken,
                    int slot,
                    Duration waited,
                    Duration validFor,
                    boolean isHandingOver) {
                this(leaseId, fencingToken, slot, waited, validFor, isHandingOver, false, Map.of(), Duration.ZERO);
            }
        }

        /** The response of {@link Sidecar#inspect} for a lease that has expired or was released. */
        record Ended(Reason reason) implements Answer {

            enum Reason {
                MAX_HOLD,
                OTHER,
                /** The sidecar has restarted, or has not recorded the reason yet. */
                UNKNOWN
            }
        }

        /**
         * The sidecar has rejected a repeated request ID, because the original request had another wait or its lease
         * has ended.
         */
        record KnownRequest() implements Answer {}

        /** The sidecar has rejected {@link Wait#forOverdue} as malformed, as versions up to 0.0.5 do. */
        record UnknownWait() implements Answer {}

        /**
         * The pod does not hold the lock.
         *
         * @param isKept whether the last holder released the key with a {@code keepFor} that has not passed yet
         * @param isContended whether competing callers have split the votes of the Redis nodes, so that perhaps none of
         *     them holds the key
         * @param retryAfter how long the current lease of the key's holder lasts if it is not renewed
         */
        record NotHeld(String why, boolean isKept, boolean isContended, Duration retryAfter) implements Answer {

            NotHeld(String why, boolean isKept) {
                this(why, isKept, false, Duration.ZERO);
            }
        }

        /**
         * The shards that are assigned to this pod.
         *
         * @param of how many shards the lock has
         * @param shards by shard number, including those that are being handed over
         * @param obstacle the sidecar's explanation of why this pod gets no shards; usually empty
         */
        record Share(int of, Map<Integer, Part> shards, String obstacle) implements Answer {}

        /**
         * One shard that is assigned to this pod.
         *
         * @param held the shard's grant, whose slot is the shard number
         * @param selector the {@code shardSelector} with which a controller lists the shard's objects
         */
        record Part(Held held, String selector) {}
    }
}
