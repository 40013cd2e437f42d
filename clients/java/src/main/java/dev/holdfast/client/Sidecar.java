package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.Held;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The requests of this client to the sidecar of its pod. A future fails with an {@link java.io.IOException} if a retry
 * may help, and otherwise with a {@link HoldfastException}. Cancelling the future closes the connection.
 */
interface Sidecar {

    /** Returns the same sidecar, whose requests come from this worker. */
    default Sidecar of(WorkerState worker) {
        return this;
    }

    /** Returns whether a hand-over waits while this worker polls. */
    default boolean waitsForWork(WorkerState worker) {
        return !worker.isIgnored();
    }

    /** Lets threads end when no request needs them. Work that is still stopping may send more requests. */
    default void close() {}

    CompletableFuture<Answer> acquire(String lock, String key, Wait wait);

    /** Acquires all of these distinct keys, or none. */
    CompletableFuture<Answer> acquireAll(String lock, List<String> keys, Wait wait);

    /** Completes with any response. */
    CompletableFuture<Boolean> ping();

    /** Returns whether the caller leads. It may wait up to {@code timeout} until it does. */
    CompletableFuture<Answer> lead(String lock, Duration timeout);

    /** Returns whether this pod still holds the lock, and for how long. */
    CompletableFuture<Answer> renew(String lock, Held held);

    /** Returns the state of a key's lease without renewing it. Locks in memory, which have no {@code maxHold}, report no reason. */
    default CompletableFuture<Answer> inspect(Held held) {
        return CompletableFuture.completedFuture(new Answer.Ended(Answer.Ended.Reason.OTHER));
    }

    /**
     * Completes when another pod can acquire the lock. With a positive {@code keepFor}, no pod can acquire it during
     * that time.
     */
    CompletableFuture<Answer> release(String lock, Held held, Duration keepFor);

    /**
     * Runs {@code onChange} when {@link #renew} may have a new answer. Run the returned task to stop this. A real sidecar
     * has no events for one lease.
     */
    default Runnable listen(String lock, Held held, Runnable onChange) {
        return () -> {};
    }

    /** Returns an {@link Answer.Share}. The pod takes part from now on, but gets no further shards unless it wants more. */
    CompletableFuture<Answer> shards(String lock, boolean wantsMore);

    /** Runs {@code onChange} when {@link #lead} or {@link #shards} may have a new answer. Run the returned task to stop this. */
    Runnable follow(String lock, Runnable onChange);

    /** Like {@link #follow}, for a worker that calls {@link #lead}. Run the returned task only after all its work. */
    default Runnable campaign(String lock, Runnable onChange) {
        return follow(lock, onChange);
    }

    /** Releases one shard at once. */
    CompletableFuture<Answer> resign(String lock, Held shard);

    /** Stops taking part. Each shard stays until it is resigned or its promise ends. An {@link Answer.Share} lists them. */
    CompletableFuture<Answer> leave(String lock);

    /** Returns the state of each lock of this pod. */
    CompletableFuture<Map<String, String>> states();

    /**
     * How long to wait while another process holds a key.
     *
     * @param longest the longest wait, from zero to five minutes
     * @param waitFor which holders to wait for, as the HTTP API names them; empty for all
     * @param requestId the same for each retry of a request
     * @param cancels whether this request only ends the earlier one with its id
     */
    record Wait(Duration longest, String waitFor, String requestId, boolean cancels) {

        static final String VANISHED = "vanished";
        static final String OVERDUE = "overdue";

        /**
         * Use the result for all retries of one call. A sidecar that restarts may resume a key whose answer never
         * arrived. Without the id, a retry would take that key for the one of another process.
         */
        static Wait forVanished() {
            return new Wait(Duration.ZERO, VANISHED, newId(), false);
        }

        static Wait forOverdue() {
            return new Wait(Duration.ZERO, OVERDUE, newId(), false);
        }

        static Wait atMost(Duration longest) {
            return new Wait(longest, "", newId(), false);
        }

        /** An id need not be secret, and {@code UUID.randomUUID} makes all threads wait for one generator. */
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

    /** Whether this pod holds the lock. */
    sealed interface Answer {

        /**
         * The pod holds the lock.
         *
         * @param leaseId the id of a key's lease; empty for a leadership
         * @param slot which of the lock's slots the pod has, from 0
         * @param waited how long the call has waited for the lock
         * @param validFor how long no other pod can hold the lock, from the start of the request plus {@code waited}
         * @param isHandingOver whether later answers will not extend {@code validFor}
         * @param hasSlots whether the lock allows several holders
         * @param fencingTokens by key, if several were acquired at once; otherwise empty
         * @param maxHold the lock's limit for a key; zero if it has none, or if an older sidecar does not report it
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

        /** The lease that {@link Sidecar#inspect} has named is over. */
        record Ended(Reason reason) implements Answer {

            enum Reason {
                MAX_HOLD,
                OTHER,
                /** The sidecar has restarted, or has not recorded the reason yet. */
                UNKNOWN
            }
        }

        /** The sidecar knows the id of the request with another wait, or its lease has ended. */
        record KnownRequest() implements Answer {}

        /** The sidecar has refused {@link Wait#forOverdue} as malformed, as those up to eaf571bc do. */
        record UnknownWait() implements Answer {}

        /**
         * The pod does not hold the lock.
         *
         * @param isKept whether the last holder released the key with a {@code keepFor} that has not passed yet
         * @param isContended whether callers have split the votes, so that perhaps none of them holds the key
         * @param retryAfter how long the lease of the key's holder lasts if it is not renewed
         */
        record NotHeld(String why, boolean isKept, boolean isContended, Duration retryAfter) implements Answer {

            NotHeld(String why, boolean isKept) {
                this(why, isKept, false, Duration.ZERO);
            }
        }

        /**
         * The shards of this pod.
         *
         * @param of how many shards the lock has
         * @param shards by their numbers, with those that are leaving
         * @param obstacle why this pod gets no shards; usually empty
         */
        record Share(int of, Map<Integer, Part> shards, String obstacle) implements Answer {}

        /**
         * One shard of a {@link Share}.
         *
         * @param held has the shard's number as its slot
         */
        record Part(Held held, String selector) {}
    }
}
