package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response.Held;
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

    /**
     * Returns a client for the same sidecar whose requests carry a worker's ID and fencing tokens. A worker is one call
     * of {@link Leader#run} or {@link ShardedLock#run}.
     */
    default Sidecar forWorker(WorkerState worker) {
        return this;
    }

    /**
     * Lets background threads exit once no request needs them. Requests remain possible, for work that is still
     * stopping.
     */
    default void close() {}

    CompletableFuture<Response> acquire(String lock, String key, WaitOptions waitOptions);

    /** Acquires a key that stays held without renewals; see {@link PinnedKey}. */
    CompletableFuture<Response> acquirePinned(String lock, String key, WaitOptions waitOptions, PinTimes times);

    /** Acquires all of these distinct keys, or none. */
    CompletableFuture<Response> acquireAll(String lock, List<String> keys, WaitOptions waitOptions);

    /** Queries the {@link Response.KeyState} of a key. The default serves the in-memory locks, which have one holder. */
    default CompletableFuture<Response> inspectKey(String lock, String key) {
        return CompletableFuture.completedFuture(new Response.KeyState(false));
    }

    /** Checks that the sidecar is alive. The future succeeds on any response, whatever its status. */
    CompletableFuture<Boolean> ping();

    /**
     * Polls a lock of mode Leader. The response says whether the caller leads. The in-memory locks have no events for a
     * standby, and delay the response instead.
     */
    CompletableFuture<Response> pollLeadership(String lock);

    /**
     * Renews the lease of a key, or polls a leadership. The response says whether this pod still holds it, and for how
     * long.
     */
    CompletableFuture<Response> renew(String lock, Held held);

    /** Replaces the times of a pinned key. The response says whether this pod still holds it. */
    CompletableFuture<Response> extendPin(String lock, Held held, PinTimes times);

    /**
     * Releases a key or a leadership. The future completes when another pod can acquire it. With a positive
     * {@code keepFor}, no pod can acquire the key during that time.
     */
    CompletableFuture<Response> release(String lock, Held held, Duration keepFor);

    /**
     * Runs {@code onChange} when {@link #renew} may have a new response, and returns a task that unsubscribes. Only the
     * in-memory locks implement this. The default never runs the callback, because a real sidecar has no events for a
     * single lease.
     */
    default Runnable subscribeToLease(String lock, Held held, Runnable onChange) {
        return () -> {};
    }

    /**
     * Polls a lock of mode Shards, which also registers this pod as a candidate for its shards. The response is
     * {@link Response.ShardAssignment}.
     *
     * @param acceptsMoreShards false if the pod should keep its shards, but get no further ones
     */
    CompletableFuture<Response> pollShards(String lock, boolean acceptsMoreShards);

    /**
     * Subscribes to a lock's events, and returns a task that unsubscribes. It runs {@code onChange} when {@link #pollLeadership}
     * or {@link #pollShards} may have a new response.
     */
    Runnable subscribeToLock(String lock, Runnable onChange);

    /**
     * Subscribes a leader candidate to the lock's events, and returns a task that unsubscribes. Run that task only
     * after the candidate's work has ended, because the sidecar takes the disconnect as proof that it has.
     */
    default Runnable subscribeAsLeaderCandidate(String lock, Runnable onChange) {
        return subscribeToLock(lock, onChange);
    }

    /** Releases one of this pod's shards immediately. */
    CompletableFuture<Response> resignShard(String lock, Held shard);

    /**
     * Withdraws this pod as a candidate for a lock's shards. The pod keeps each shard that it owns until it resigns the
     * shard or the validity expires. The response, {@link Response.ShardAssignment}, lists those shards.
     */
    CompletableFuture<Response> leaveShardedLock(String lock);

    /** Returns the state of each lock of this pod. */
    CompletableFuture<Map<String, String>> lockStates();

    /**
     * The parameters of an acquire request: how to wait while another process holds the key, and the request's ID.
     *
     * @param maxWait the maximum wait, from zero to five minutes
     * @param waitFor the HTTP API's {@code waitFor}, which replaces the timed wait; empty for a timed wait
     * @param requestId the same for each retry of a request, so that the sidecar can recognize the retry
     * @param isCancellation whether this request only cancels the earlier one with the same ID
     * @param waited the time since the first request of the same call, whose place in the key's queue this one gets
     */
    record WaitOptions(Duration maxWait, String waitFor, String requestId, boolean isCancellation, Duration waited) {

        static final String WAIT_UNTIL_HOLDER_RENEWS_OR_VANISHES = "vanished";
        static final String WAIT_ONLY_IF_RENEWAL_IS_OVERDUE = "overdue";

        /**
         * Returns options that wait until the holder renews the key, releases it or turns out to have crashed.
         *
         * <p>Each call generates a new request ID, so call this once per request, and reuse the options for retries. If
         * the sidecar grants the key and restarts before it responds, it resumes that lease. A retry with another ID
         * would then find the key held, as if by another process.
         */
        static WaitOptions waitingUntilHolderRenews() {
            return new WaitOptions(
                    Duration.ZERO, WAIT_UNTIL_HOLDER_RENEWS_OR_VANISHES, newRequestId(), false, Duration.ZERO);
        }

        /**
         * Returns the options of {@code tryAcquire}. The request waits only if the holder's renewal is overdue, which
         * suggests that the holder has crashed.
         */
        static WaitOptions waitingOnlyIfRenewalIsOverdue() {
            return new WaitOptions(
                    Duration.ZERO, WAIT_ONLY_IF_RENEWAL_IS_OVERDUE, newRequestId(), false, Duration.ZERO);
        }

        static WaitOptions atMost(Duration maxWait) {
            return new WaitOptions(maxWait, "", newRequestId(), false, Duration.ZERO);
        }

        /**
         * Generates a request ID. It need not be secret, so this avoids {@code UUID.randomUUID}, whose shared generator
         * is a point of contention.
         */
        private static String newRequestId() {
            return new UUID(
                            ProcessHandle.current().pid(),
                            ThreadLocalRandom.current().nextLong())
                    .toString();
        }

        WaitOptions withoutWaiting() {
            return new WaitOptions(Duration.ZERO, "", requestId, false, waited);
        }

        WaitOptions asCancellation() {
            return new WaitOptions(Duration.ZERO, "", requestId, true, Duration.ZERO);
        }

        WaitOptions afterWaiting(Duration time) {
            return new WaitOptions(maxWait, waitFor, requestId, isCancellation, time);
        }

        boolean hasWaitForCondition() {
            return !waitFor.isEmpty();
        }
    }

    /** For how long a pinned key is held at most, and for how long it stays locked even if it is released earlier. */
    record PinTimes(Duration atMost, Duration atLeast) {

        /** The longest time that the sidecar accepts. */
        private static final Duration MAX_PIN = Duration.ofDays(3650);

        public PinTimes {
            atMost = atMost.compareTo(MAX_PIN) < 0 ? atMost : MAX_PIN;
        }
    }

    /** Why the lease of a key has ended, or will end with its current validity. */
    enum Ending {
        /** The lease continues, or the sidecar does not know the reason: it has restarted, or has yet to record it. */
        NONE,
        MAX_HOLD,
        REVOKED,
        OTHER
    }

    /** A parsed response of the sidecar. */
    sealed interface Response {

        /**
         * A grant: the pod holds the key, the leadership or the shard.
         *
         * @param leaseId the ID of a key's lease; empty for a leadership or a shard
         * @param slot which of the lock's slots the pod has, from 0
         * @param waited how long the request waited in the sidecar
         * @param validFor how long no other pod can hold the lock, from the start of the request plus {@code waited}
         * @param isHandingOver whether a hand-over has begun, so that the work must stop
         * @param allowsSeveralHolders whether the lock allows several holders
         * @param fencingTokens by key, if several were acquired at once; otherwise empty
         * @param ending why this validity is the last one, if it is
         */
        record Held(
                String leaseId,
                long fencingToken,
                int slot,
                Duration waited,
                Duration validFor,
                boolean isHandingOver,
                boolean allowsSeveralHolders,
                Map<String, Long> fencingTokens,
                Ending ending)
                implements Response {

            Held(
                    String leaseId,
                    long fencingToken,
                    int slot,
                    Duration waited,
                    Duration validFor,
                    boolean isHandingOver) {
                this(leaseId, fencingToken, slot, waited, validFor, isHandingOver, false, Map.of(), Ending.NONE);
            }
        }

        /** The response of {@link Sidecar#inspectKey}. */
        record KeyState(boolean allowsSeveralHolders) implements Response {}

        /**
         * The response if a request reuses the ID of an earlier one, and the sidecar rejects it. That happens if the
         * two requests specify different waits, or if the earlier one's lease has ended.
         */
        record DuplicateRequest() implements Response {}

        /**
         * The pod does not hold the lock.
         *
         * @param isBlockedByKeepFor whether the last holder released the key with a {@code keepFor} that has not passed yet
         * @param ending why the lease has ended, in a response about a lease
         */
        record NotHeld(String reason, boolean isBlockedByKeepFor, Ending ending) implements Response {

            NotHeld(String reason, boolean isBlockedByKeepFor) {
                this(reason, isBlockedByKeepFor, Ending.NONE);
            }
        }

        /**
         * The shards that are assigned to this pod.
         *
         * @param shardCount how many shards the lock has
         * @param shards by shard number, including those that are being handed over
         * @param noShardsReason the sidecar's explanation of why this pod gets no shards; usually empty
         */
        record ShardAssignment(int shardCount, Map<Integer, AssignedShard> shards, String noShardsReason)
                implements Response {}

        /**
         * One shard that is assigned to this pod.
         *
         * @param held the shard's grant, whose slot is the shard number
         * @param selector the {@code shardSelector} with which a controller lists the shard's objects
         */
        record AssignedShard(Held held, String selector) {}
    }
}
