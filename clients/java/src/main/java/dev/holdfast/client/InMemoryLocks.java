package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.NotHeld;
import dev.holdfast.client.Sidecar.Wait;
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
    static final Duration PROMISE = Duration.ofSeconds(10);

    private static final Logger LOG = System.getLogger(InMemoryLocks.class.getName());
    private static final int MOST_KEYS = 16;

    /** For each lock, whether it was first used for a leader rather than for keys. It serves to warn of mixed use. */
    private final Map<String, Boolean> hasLeader = new ConcurrentHashMap<>();

    private final Map<Name, InMemoryLock> entries = new ConcurrentHashMap<>();

    private final Map<String, InMemoryShards> sharded = new ConcurrentHashMap<>();

    /**
     * Declares a lock of mode Shards. The clients that run work for it divide its shards evenly, and at once.
     *
     * @param shards from 2 to 64
     * @throws IllegalArgumentException for another number, or if the lock is already declared
     */
    public void declareShards(String lock, int shards) {
        if (sharded.putIfAbsent(lock, new InMemoryShards(shards)) != null) {
            throw new IllegalArgumentException(lock + " already has shards; declare each lock once");
        }
    }

    /** Creates a client that behaves as if it ran in its own pod. */
    public Holdfast pod() {
        return new Holdfast(new Pod());
    }

    /**
     * Makes the leader hand over, as in a rollout, or the holders of all keys or shards of this lock. Their work is
     * interrupted. When it has ended, others can hold the lock.
     */
    public void handOver(String lock) {
        if (sharded.containsKey(lock)) {
            shardsOf(lock).handOver();
        }
        entries.forEach((name, entry) -> {
            if (name.lock().equals(lock)) {
                entry.handOver();
            }
        });
    }

    private InMemoryShards shardsOf(String lock) {
        InMemoryShards shards = sharded.get(lock);
        if (shards == null) {
            throw new HoldfastException(lock + " has no shards; call declareShards(\"" + lock + "\", 16) first", null);
        }
        return shards;
    }

    private InMemoryLock entry(String lock, String key) {
        if (sharded.containsKey(lock)) {
            throw new HoldfastException(
                    lock + " has mode Shards, and no leader or keys; call shards(\"" + lock + "\")", null);
        }
        Boolean first = hasLeader.putIfAbsent(lock, key.isEmpty());
        if (first != null && first != key.isEmpty() && !entries.containsKey(new Name(lock, key))) {
            LOG.log(
                    Level.WARNING,
                    "{0} is used for a leader and for keys, which a sidecar refuses; use two locks",
                    lock);
        }
        return entries.computeIfAbsent(new Name(lock, key), name -> new InMemoryLock());
    }

    /**
     * Identifies one key of a lock, or its leadership.
     *
     * @param key the empty string for a leadership
     */
    private record Name(String lock, String key) {}

    private final class Pod implements Sidecar {

        @Override
        public CompletableFuture<Answer> acquire(String lock, String key, Wait wait) {
            return entry(lock, key).acquire(key, wait);
        }

        @Override
        public CompletableFuture<Answer> acquireAll(String lock, List<String> keys, Wait wait) {
            if (keys.isEmpty() || keys.size() > MOST_KEYS) {
                throw new HoldfastException(
                        "the request names " + keys.size() + " keys; allowed: 1 to " + MOST_KEYS, null);
            }
            CompletableFuture<Answer> all = new CompletableFuture<>();
            acquireRest(lock, keys.stream().sorted().toList(), new HashMap<>(), wait, System.nanoTime(), all);
            return all;
        }

        private void acquireRest(
                String lock,
                List<String> keys,
                Map<String, Long> tokens,
                Wait wait,
                long begun,
                CompletableFuture<Answer> all) {
            Duration waited = Duration.ofNanos(System.nanoTime() - begun);
            if (tokens.size() == keys.size()) {
                all.complete(new Held(wait.requestId(), 0, 0, waited, PROMISE, false, false, tokens, Duration.ZERO));
                return;
            }
            String key = keys.get(tokens.size());
            CompletableFuture<Answer> next =
                    entry(lock, key).acquire(key, Wait.atMost(wait.longest().minus(waited)));
            all.whenComplete((answer, failure) -> {
                if (!(answer instanceof Held) && !next.cancel(false) && next.join() instanceof Held held) {
                    release(lock, held, Duration.ZERO);
                }
            });
            // Continue asynchronously, because a lock completes its waiters while it holds its monitor.
            next.thenAcceptAsync(answer -> {
                if (answer instanceof Held held) {
                    tokens.put(key, held.fencingToken());
                    acquireRest(lock, keys, tokens, wait, begun, all);
                } else {
                    all.complete(answer);
                }
            });
        }

        /** Splits a multi-key grant into one grant for each key. Returns any other grant as the only element. */
        private List<Held> parts(Held held) {
            return held.fencingTokens().isEmpty()
                    ? List.of(held)
                    : held.fencingTokens().entrySet().stream()
                            .map(key -> new Held(key.getKey(), key.getValue(), 0, Duration.ZERO, PROMISE, false))
                            .toList();
        }

        @Override
        public boolean waitsForWork(WorkerState worker) {
            return true;
        }

        @Override
        public CompletableFuture<Boolean> ping() {
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public CompletableFuture<Answer> lead(String lock, Duration timeout) {
            return entry(lock, "").acquire("", Wait.atMost(timeout));
        }

        @Override
        public CompletableFuture<Answer> renew(String lock, Held held) {
            Held first = parts(held).get(0); // The first key stands for all, because a lock's keys hand over together.
            Answer answer = entry(lock, first.leaseId()).renew(first);
            return CompletableFuture.completedFuture(
                    answer instanceof Held now
                            ? new Held(
                                    held.leaseId(),
                                    held.fencingToken(),
                                    0,
                                    Duration.ZERO,
                                    now.validFor(),
                                    now.isHandingOver())
                            : answer);
        }

        @Override
        public CompletableFuture<Answer> release(String lock, Held held, Duration keepFor) {
            // keepFor does not apply to a leadership.
            Duration kept = held.leaseId().isEmpty() ? Duration.ZERO : keepFor;
            parts(held).forEach(part -> entry(lock, part.leaseId()).release(part, kept));
            return CompletableFuture.completedFuture(new NotHeld("it was released", false));
        }

        @Override
        public CompletableFuture<Answer> shards(String lock, boolean wantsMore) {
            return CompletableFuture.completedFuture(shardsOf(lock).ask(this, wantsMore));
        }

        @Override
        public Runnable follow(String lock, Runnable onChange) {
            if (sharded.containsKey(lock)) {
                shardsOf(lock).join(this, onChange);
            }
            return () -> {};
        }

        @Override
        public CompletableFuture<Answer> resign(String lock, Held shard) {
            shardsOf(lock).resign(shard);
            return CompletableFuture.completedFuture(new NotHeld("it was released", false));
        }

        @Override
        public CompletableFuture<Answer> leave(String lock) {
            return CompletableFuture.completedFuture(shardsOf(lock).leave(this));
        }

        @Override
        public CompletableFuture<Map<String, String>> states() {
            return CompletableFuture.completedFuture(Map.of());
        }

        @Override
        public Runnable listen(String lock, Held held, Runnable onChange) {
            entry(lock, parts(held).get(0).leaseId()).listen(onChange);
            return () -> {};
        }
    }
}
