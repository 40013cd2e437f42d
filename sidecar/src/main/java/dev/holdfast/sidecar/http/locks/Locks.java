package dev.holdfast.sidecar.http.locks;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The locks that this pod serves, by mode and name.
 *
 * @param leaderLocksByName the Leader locks
 * @param mutexesByName the Mutex locks
 * @param shardsLocksByName the Shards locks
 */
public record Locks(
        Map<String, LeaderLock> leaderLocksByName,
        Map<String, Mutex> mutexesByName,
        Map<String, ShardState> shardsLocksByName) {

    /** The error code for a request that is sent to a Shards lock, but is valid only for a Leader or Mutex lock. */
    public static final String LOCK_HAS_SHARDS_CODE = "LockHasShards";

    /**
     * Builds the lookup tables and subscribes to the locks. Call it before the elections start, so that no events are
     * missed.
     */
    public static Locks of(
            Vertx vertx,
            List<InternalElection> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            WorkerSettings settings) {
        Context context = vertx.getOrCreateContext();
        Locks locks = new Locks(new TreeMap<>(), new TreeMap<>(), new TreeMap<>());
        for (InternalElection election : elections) {
            LockWorkers workers = LockWorkers.of(context, election, settings);
            locks.leaderLocksByName.put(
                    election.lock(),
                    new LeaderLock(
                            election,
                            new ElectionEventDispatcher(election),
                            workers,
                            () -> settings.unhealthyReasonOfLock().apply(election.lock())));
        }
        mutexes.forEach(mutex -> locks.mutexesByName.put(mutex.lockName(), mutex));
        sharded.forEach(shards -> locks.shardsLocksByName.put(
                shards.lock(), new ShardState(shards, LockWorkers.of(context, shards, settings))));
        return locks;
    }

    public Set<String> names() {
        Set<String> names = new TreeSet<>(leaderLocksByName.keySet());
        names.addAll(mutexesByName.keySet());
        names.addAll(shardsLocksByName.keySet());
        return names;
    }

    /** Returns a route handler that looks up the Leader lock named in the path, and passes it to the action. */
    public Consumer<Call> withLeaderLock(BiConsumer<Call, LeaderLock> action) {
        return withLock(
                leaderLocksByName,
                (call, lock) -> {
                    if (lock.workers().checkWorkerLimitOrReject(call)) {
                        action.accept(call, lock);
                    }
                },
                LockMode.Leader);
    }

    /** Returns a route handler that looks up the Mutex lock named in the path, and passes it to the action. */
    public Consumer<Call> withMutex(BiConsumer<Call, Mutex> action) {
        return withLock(mutexesByName, action, LockMode.Mutex);
    }

    /**
     * Returns a route handler that runs {@code action} if the path names a Shards lock. For any other lock, it runs the
     * handler {@code otherwise}.
     */
    public Consumer<Call> withShardsOrElse(BiConsumer<Call, ShardState> action, Consumer<Call> otherwise) {
        return call -> {
            ShardState lock = shardsLocksByName.get(call.pathParameter("lock"));
            if (lock == null) {
                otherwise.accept(call);
            } else if (lock.workers().checkWorkerLimitOrReject(call)) {
                action.accept(call, lock);
            }
        };
    }

    private <T> Consumer<Call> withLock(Map<String, T> locks, BiConsumer<Call, T> action, LockMode mode) {
        return call -> {
            String name = call.pathParameter("lock");
            T lock = locks.get(name);
            if (lock != null) {
                action.accept(call, lock);
            } else if (shardsLocksByName.containsKey(name)) {
                call.reject(Problem.notFound(wrongModeMessage(name, mode)).withCode(LOCK_HAS_SHARDS_CODE));
            } else if (names().contains(name)) {
                call.reject(Problem.notFound(wrongModeMessage(name, mode)));
            } else {
                call.reject(Problem.notFound("no lock \"" + name + "\" here; this pod has " + names()));
            }
        };
    }

    /** Returns the hint for an error response that explains which request to use with a Shards lock. */
    public static String shardsUsageHint(String lock) {
        return "lock \"" + lock
                + "\" has mode Shards, so no pod holds all of it, and it has no keys; ask for this pod's"
                + " shards with GET /v1/locks/" + lock;
    }

    /**
     * Returns the error message for a request that needs a lock of a different mode. It also explains how to use the
     * lock, or which mode to declare.
     */
    public String wrongModeMessage(String name, LockMode needed) {
        if (leaderLocksByName.containsKey(name)) {
            return "lock \"" + name + "\" is of mode Leader and has no keys; declare one with mode: " + needed;
        }
        String actual = shardsLocksByName.containsKey(name)
                ? shardsUsageHint(name)
                : "lock \"" + name + "\" has mode Mutex; acquire a key with POST /v1/locks/" + name + "/acquire";
        return "this call needs a lock with mode: " + needed + ", but " + actual;
    }
}
