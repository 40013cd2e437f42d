package dev.holdfast.sidecar.http;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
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
 * The locks that this pod serves, by name.
 *
 * @param leaders of mode Leader
 * @param mutexes of mode Mutex
 * @param sharded of mode Shards
 */
record Locks(Map<String, LeaderLock> leaders, Map<String, Mutex> mutexes, Map<String, ShardState> sharded) {

    /** Create it before the elections start, or it misses events. */
    static Locks of(
            Vertx vertx,
            List<Election> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            ApiServer.WorkerSettings settings) {
        Context context = vertx.getOrCreateContext();
        Locks locks = new Locks(new TreeMap<>(), new TreeMap<>(), new TreeMap<>());
        for (Election election : elections) {
            LockWorkers workers = LockWorkers.of(context, election, settings);
            locks.leaders.put(
                    election.lock(),
                    new LeaderLock(
                            election,
                            new LockEvents(election),
                            workers,
                            () -> settings.whyUnhealthy().apply(election.lock())));
        }
        mutexes.forEach(mutex -> locks.mutexes.put(mutex.lock(), mutex));
        sharded.forEach(shards ->
                locks.sharded.put(shards.lock(), new ShardState(shards, LockWorkers.of(context, shards, settings))));
        return locks;
    }

    Set<String> names() {
        Set<String> names = new TreeSet<>(leaders.keySet());
        names.addAll(mutexes.keySet());
        names.addAll(sharded.keySet());
        return names;
    }

    /** Runs an action on the lock of mode Leader that the path names. */
    Consumer<Call> leader(BiConsumer<Call, LeaderLock> action) {
        return onLock(
                leaders,
                (call, lock) -> {
                    if (lock.workers().admits(call)) {
                        action.accept(call, lock);
                    }
                },
                LockMode.Leader);
    }

    /** Runs an action on the lock of mode Mutex that the path names. */
    Consumer<Call> mutex(BiConsumer<Call, Mutex> action) {
        return onLock(mutexes, action, LockMode.Mutex);
    }

    /** Runs an action if the path names a lock of mode Shards, and the other one if not. */
    Consumer<Call> shardsOr(BiConsumer<Call, ShardState> action, Consumer<Call> otherwise) {
        return call -> {
            ShardState lock = sharded.get(call.parameter("lock"));
            if (lock == null) {
                otherwise.accept(call);
            } else if (lock.workers().admits(call)) {
                action.accept(call, lock);
            }
        };
    }

    private <T> Consumer<Call> onLock(Map<String, T> locks, BiConsumer<Call, T> action, LockMode mode) {
        return call -> {
            String name = call.parameter("lock");
            T lock = locks.get(name);
            if (lock != null) {
                action.accept(call, lock);
            } else if (sharded.containsKey(name)) {
                call.refuse(Problem.notFound(wrongMode(name, mode)).withCode(ShardRoutes.HAS_SHARDS));
            } else if (names().contains(name)) {
                call.refuse(Problem.notFound(wrongMode(name, mode)));
            } else {
                call.refuse(Problem.notFound("no lock \"" + name + "\" here; this pod has " + names()));
            }
        };
    }

    /** The message for a call on one of this pod's locks that needs another mode. It also says what that lock offers. */
    String wrongMode(String name, LockMode needed) {
        if (leaders.containsKey(name)) {
            return "lock \"" + name + "\" is of mode Leader and has no keys; declare one with mode: " + needed;
        }
        String actual = sharded.containsKey(name)
                ? ShardRoutes.advice(name)
                : "lock \"" + name + "\" has mode Mutex; acquire a key with POST /v1/locks/" + name
                        + "/keys/KEY/acquire or GET …/hold";
        return "this call needs a lock with mode: " + needed + ", but " + actual;
    }
}
