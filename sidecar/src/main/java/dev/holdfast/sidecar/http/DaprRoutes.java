package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements Dapr's lock API on Mutex locks (docs.dapr.io, "Distributed lock API reference"). A Dapr store maps to a
 * lock, and a resource id to a key. As in Dapr, unknown fields are ignored, and errors carry Dapr's error codes. Unlike
 * in Dapr, only the pod that locked a key can unlock it, because an owner name is no proof of ownership.
 */
final class DaprRoutes {

    static final String METADATA = "/v1.0/metadata";
    static final String HEALTH = "/v1.0/healthz/outbound";

    private static final Logger log = LoggerFactory.getLogger("http");

    private static final int SUCCESS = 0;
    private static final int NOT_FOUND = 1;
    private static final int BELONGS_TO_OTHERS = 2;
    private static final int FAILED = 3;

    private final String pod;
    private final Map<String, Mutex> stores;
    private final Set<String> sharded;
    private final Map<Digest, KeyLease> owned = new ConcurrentHashMap<>();
    private final Set<String> warnedLocks = ConcurrentHashMap.newKeySet();

    DaprRoutes(String pod, Locks locks) {
        this.pod = pod;
        this.stores = locks.mutexes();
        this.sharded = locks.sharded().keySet();
    }

    void addTo(Routes routes) {
        routes.post("/v1.0-alpha1/lock/:lock", onStore(this::lock))
                .post("/v1.0-alpha1/unlock/:lock", onStore(this::unlock))
                // Dapr's SDKs request one of these two paths before any other call.
                .get(METADATA, this::metadata)
                .get(HEALTH, call -> call.response().setStatusCode(204).end());
    }

    private void metadata(Call call) {
        JsonArray components = new JsonArray();
        stores.keySet()
                .forEach(name -> components.add(new JsonObject()
                        .put("name", name)
                        .put("type", "lock.holdfast")
                        .put("version", "v1")
                        .put("capabilities", new JsonArray())));
        call.answer(
                200,
                new JsonObject().put("id", pod).put("components", components).put("extended", new JsonObject()));
    }

    private void lock(Call call, Mutex mutex, DaprBody body) {
        Owned wanted = owned(mutex, body);
        Duration expiry = body.expiry(mutex.maxHold());
        if (call.mayWait()) {
            lock(call, mutex, wanted, new Terms(expiry, Contender.WHILE_OVERDUE, false));
        }
    }

    private void lock(Call call, Mutex mutex, Owned wanted, Terms terms) {
        MutexRoutes.acquire(
                call,
                mutex,
                wanted.key(),
                terms,
                new Caller(Caller.Kind.OWNER, wanted.owner().text()),
                lease -> onAcquired(call, wanted, lease),
                refused -> {
                    switch (refused) {
                        case Outcome.Refused(Acquisition.NoQuorum none) ->
                            call.refuse(error(500, "ERR_TRY_LOCK", none.toString()));
                        case Outcome.Refused _ -> call.answer(200, new JsonObject().put("success", false));
                        default -> call.refuse(MutexRoutes.refusal(refused, mutex));
                    }
                });
    }

    private void onAcquired(Call call, Owned wanted, KeyLease lease) {
        warnOfSeveralHolders(lease);
        boolean isHeld = lease.promiseAll();
        if (isHeld) {
            remember(wanted.owner(), lease);
        } else {
            lease.giveBack();
        }
        call.answer(200, new JsonObject().put("success", isHeld)).onFailure(_ -> lease.giveBack());
    }

    /**
     * Warns once per lock that has several holders. Dapr's API guarantees a single owner, and its response has no field
     * for a slot.
     */
    private void warnOfSeveralHolders(KeyLease lease) {
        if (lease.slot().isPresent() && warnedLocks.add(lease.lock())) {
            log.atWarn()
                    .addKeyValue("lock", lease.lock())
                    .log("Dapr's lock API needs a lock with holders: 1, but this one lets several owners hold each"
                            + " resource at once; use a separate lock as the store");
        }
    }

    /**
     * Registers the Dapr owner of a lease that a previous sidecar process acquired, so that the owner can still unlock
     * it.
     */
    void resume(KeyLease lease) {
        if (lease.caller().kind() == Caller.Kind.OWNER) {
            remember(Digest.parse(lease.caller().digest()), lease);
        }
    }

    private void remember(Digest owner, KeyLease lease) {
        owned.put(owner, lease);
        lease.ended().thenRun(() -> owned.remove(owner, lease));
    }

    private void unlock(Call call, Mutex mutex, DaprBody body) {
        Owned wanted = owned(mutex, body);
        KeyLease mine = owned.get(wanted.owner());
        CompletableFuture<Integer> status = mine == null
                ? mutex.inspect(wanted.key()).thenApply(DaprRoutes::ofAnother)
                : mine.release(Optional.empty())
                        .thenApply(release -> release == ReleaseResult.NOT_HELD ? NOT_FOUND : SUCCESS);
        call.when(status, known -> call.answer(200, new JsonObject().put("status", known)));
    }

    private static int ofAnother(List<Inspection> slots) {
        if (slots.stream().anyMatch(slot -> slot instanceof Inspection.HeldBy || slot instanceof Inspection.Kept)) {
            return BELONGS_TO_OTHERS;
        }
        return slots.stream().anyMatch(Inspection.Unknown.class::isInstance) ? FAILED : NOT_FOUND;
    }

    private Consumer<Call> onStore(Action action) {
        return call -> {
            String name = call.parameter("lock");
            Mutex store = stores.get(name);
            if (store == null) {
                call.refuse(error(
                        400,
                        "ERR_LOCK_STORE_NOT_FOUND",
                        sharded.contains(name)
                                ? ShardRoutes.advice(name)
                                : "no lock \"" + name + "\" of mode Mutex here; this pod has " + stores.keySet()));
                return;
            }
            try {
                action.on(call, store, DaprBody.of(call));
            } catch (BadRequestException e) {
                call.refuse(error(400, "ERR_MALFORMED_REQUEST", String.valueOf(e.getMessage())));
            }
        };
    }

    private static Problem error(int status, String code, String message) {
        return new Problem(
                status,
                status == 400 ? "Bad Request" : "Internal Server Error",
                message,
                new JsonObject().put("errorCode", code).put("message", message));
    }

    private static Owned owned(Mutex mutex, DaprBody body) {
        Key key = body.key();
        return new Owned(key, Digest.of(mutex.lock(), key, body.owner()));
    }

    /** A key, and the digest that identifies a Dapr owner of that key. */
    private record Owned(Key key, Digest owner) {}

    /** Handles a Dapr request after its lock store has been found and its body parsed. */
    @FunctionalInterface
    private interface Action {
        void on(Call call, Mutex mutex, DaprBody body);
    }
}
