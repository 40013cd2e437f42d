package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Locks in the memory of this process, for tests of code that uses {@link Holdfast}. Each client behaves as if it ran
 * in its own pod. Every name is a lock with one holder, unless you {@linkplain #declareShards declare shards}.
 * Calls wait, and leases expire, as with a sidecar whose {@code leaseDuration} is ten seconds. Thread-safe.
 *
 * <pre>{@code
 * InMemoryLocks locks = new InMemoryLocks();
 * Holdfast one = locks.pod();
 * Holdfast other = locks.pod();
 * }</pre>
 */
public final class InMemoryLocks {

    /** The validity of each grant. It equals a sidecar's default lease, so that a slow test does not lose its lock. */
    static final Duration LEASE_DURATION = Duration.ofSeconds(10);

    /** How long the poll of a standby waits for the leadership. */
    private static final Duration LONG_POLL_TIMEOUT = Duration.ofSeconds(30);

    private static final Logger LOG = System.getLogger(InMemoryLocks.class.getName());

    /**
     * For each lock, whether it was first used for a leader rather than for keys. The client logs a warning if a lock
     * is used in both ways.
     */
    private final Map<String, Boolean> wasFirstUseAnElectionByLockName = new ConcurrentHashMap<>();

    private final Map<LockAndKey, InMemoryLock> locksByKey = new ConcurrentHashMap<>();

    private final Map<String, InMemoryShards> shardsByLock = new ConcurrentHashMap<>();

    /**
     * Declares a lock of mode Shards. The clients that run work for it divide its shards evenly, and at once.
     *
     * @param shards from 2 to 64
     * @throws IllegalArgumentException for another number, or if the lock is already declared
     */
    public void declareShards(String lock, int shards) {
        if (shardsByLock.putIfAbsent(lock, new InMemoryShards(shards)) != null) {
            throw new IllegalArgumentException(lock + " already has shards; declare each lock once");
        }
    }

    /** Creates a client that behaves as if it ran in its own pod. */
    public Holdfast pod() {
        return new Holdfast(newSidecar());
    }

    Sidecar newSidecar() {
        return new InMemorySidecar();
    }

    /**
     * Makes the leader hand over, as in a rollout, or the holders of all keys or shards of this lock. Their work is
     * interrupted. When it has ended, others can hold the lock.
     */
    public void handOver(String lock) {
        if (shardsByLock.containsKey(lock)) {
            shardsOf(lock).handOver();
        }
        locksByKey.forEach((lockAndKey, entry) -> {
            if (lockAndKey.lock().equals(lock)) {
                entry.handOver();
            }
        });
    }

    private InMemoryShards shardsOf(String lock) {
        InMemoryShards shards = shardsByLock.get(lock);
        if (shards == null) {
            throw new HoldfastException(lock + " has no shards; call declareShards(\"" + lock + "\", 16) first", null);
        }
        return shards;
    }

    private InMemoryLock lockFor(String lock, String key) {
        if (shardsByLock.containsKey(lock)) {
            throw new HoldfastException(
                    lock + " has mode Shards, and no leader or keys; call shards(\"" + lock + "\")", null);
        }
        Boolean first = wasFirstUseAnElectionByLockName.putIfAbsent(lock, key.isEmpty());
        if (first != null && first != key.isEmpty() && !locksByKey.containsKey(new LockAndKey(lock, key))) {
            LOG.log(
                    Level.WARNING,
                    "{0} is used for a leader and for keys, which a sidecar refuses; use two locks",
                    lock);
        }
        return locksByKey.computeIfAbsent(new LockAndKey(lock, key), lockAndKey -> new InMemoryLock());
    }

    /**
     * Identifies one key of a lock, or its leadership.
     *
     * @param key the empty string for a leadership
     */
    private record LockAndKey(String lock, String key) {}

    private final class InMemorySidecar implements Sidecar {

        @Override
        public CompletableFuture<Response> acquire(String lock, String key, WaitOptions waitOptions) {
            return lockFor(lock, key).acquire(key, waitOptions);
        }

        @Override
        public CompletableFuture<Response> acquirePinned(
                String lock, String key, WaitOptions waitOptions, PinTimes times) {
            return acquire(lock, key, waitOptions)
                    .thenApply(response ->
                            response instanceof Held held ? lockFor(lock, key).pin(held, times) : response);
        }

        @Override
        public CompletableFuture<Response> extendPin(String lock, Held held, PinTimes times) {
            return CompletableFuture.completedFuture(
                    lockFor(lock, held.leaseId()).pin(held, times));
        }

        @Override
        public CompletableFuture<Response> acquireAll(String lock, List<String> keys, WaitOptions waitOptions) {
            CompletableFuture<Response> all = new CompletableFuture<>();
            acquireRemainingKeys(
                    lock, keys.stream().sorted().toList(), new HashMap<>(), waitOptions, System.nanoTime(), all);
            return all;
        }

        private void acquireRemainingKeys(
                String lock,
                List<String> keys,
                Map<String, Long> tokens,
                WaitOptions waitOptions,
                long startedAtNanos,
                CompletableFuture<Response> all) {
            Duration waited = Duration.ofNanos(System.nanoTime() - startedAtNanos);
            if (tokens.size() == keys.size()) {
                all.complete(new Held(
                        waitOptions.requestId(), 0, 0, waited, LEASE_DURATION, false, false, tokens, Ending.NONE));
                return;
            }
            String key = keys.get(tokens.size());
            CompletableFuture<Response> next = lockFor(lock, key)
                    .acquire(
                            key,
                            WaitOptions.atMost(waitOptions.maxWait().minus(waited))
                                    .afterWaiting(waitOptions.waited()));
            all.whenComplete((response, failure) -> {
                if (!(response instanceof Held) && !next.cancel(false) && next.join() instanceof Held held) {
                    release(lock, held, Duration.ZERO);
                }
            });
            // Continue asynchronously, because a lock completes its waiters while it holds its monitor.
            next.thenAcceptAsync(response -> {
                if (response instanceof Held held) {
                    tokens.put(key, held.fencingToken());
                    acquireRemainingKeys(lock, keys, tokens, waitOptions, startedAtNanos, all);
                } else {
                    all.complete(response);
                }
            });
        }

        /** Splits a multi-key grant into one grant for each key. Returns any other grant as the only element. */
        private List<Held> splitByKey(Held held) {
            return held.fencingTokens().isEmpty()
                    ? List.of(held)
                    : held.fencingTokens().entrySet().stream()
                            .map(key -> new Held(key.getKey(), key.getValue(), 0, Duration.ZERO, LEASE_DURATION, false))
                            .toList();
        }

        @Override
        public CompletableFuture<Boolean> ping() {
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public CompletableFuture<Response> pollLeadership(String lock) {
            return lockFor(lock, "").acquire("", WaitOptions.atMost(LONG_POLL_TIMEOUT));
        }

        @Override
        public CompletableFuture<Response> renew(String lock, Held held) {
            // Renew each key of a multi-key lease separately. If a key was lost, return the response for that key.
            // Otherwise any key's response will do, because a hand-over applies to all keys of a lock.
            Response response = splitByKey(held).stream()
                    .map(part -> lockFor(lock, part.leaseId()).renew(part))
                    .reduce((earlier, next) -> earlier instanceof Held ? next : earlier)
                    .orElseThrow();
            return CompletableFuture.completedFuture(
                    response instanceof Held renewed
                            ? new Held(
                                    held.leaseId(),
                                    held.fencingToken(),
                                    0,
                                    Duration.ZERO,
                                    renewed.validFor(),
                                    renewed.isHandingOver())
                            : response);
        }

        @Override
        public CompletableFuture<Response> release(String lock, Held held, Duration keepFor) {
            // keepFor does not apply to a leadership.
            Duration kept = held.leaseId().isEmpty() ? Duration.ZERO : keepFor;
            splitByKey(held).forEach(part -> lockFor(lock, part.leaseId()).release(part, kept));
            return CompletableFuture.completedFuture(new NotHeld("it was released", false));
        }

        @Override
        public CompletableFuture<Response> pollShards(String lock, boolean wantsMore) {
            return CompletableFuture.completedFuture(shardsOf(lock).poll(this, wantsMore));
        }

        @Override
        public Runnable subscribeToLock(String lock, Runnable onChange) {
            if (shardsByLock.containsKey(lock)) {
                shardsOf(lock).join(this, onChange);
            }
            return () -> {};
        }

        @Override
        public CompletableFuture<Response> resignShard(String lock, Held shard) {
            shardsOf(lock).resign(shard);
            return CompletableFuture.completedFuture(new NotHeld("it was released", false));
        }

        @Override
        public CompletableFuture<Response> leaveShardedLock(String lock) {
            return CompletableFuture.completedFuture(shardsOf(lock).leave(this));
        }

        @Override
        public CompletableFuture<Map<String, String>> lockStates() {
            return CompletableFuture.completedFuture(Map.of());
        }

        @Override
        public Runnable subscribeToLease(String lock, Held held, Runnable onChange) {
            lockFor(lock, splitByKey(held).get(0).leaseId()).setHandOverListener(onChange);
            return () -> {};
        }
    }
}
