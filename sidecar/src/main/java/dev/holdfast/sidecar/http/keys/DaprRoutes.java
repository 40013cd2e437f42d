package dev.holdfast.sidecar.http.keys;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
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

/**
 * Implements Dapr's lock API on Mutex locks (docs.dapr.io, "Distributed lock API reference"). A Dapr store maps to a
 * lock, and a resource id to a key. As in Dapr, unknown fields are ignored, and errors carry Dapr's error codes. Unlike
 * in Dapr, only the pod that locked a key can unlock it, because an owner name is no proof of ownership.
 */
public final class DaprRoutes {

    public static final String METADATA_PATH = "/v1.0/metadata";
    public static final String HEALTH_PATH = "/v1.0/healthz/outbound";

    private static final int UNLOCK_SUCCESS = 0;
    private static final int UNLOCK_NOT_FOUND = 1;
    private static final int UNLOCK_BELONGS_TO_OTHERS = 2;
    private static final int UNLOCK_FAILED = 3;

    private final String podName;
    private final Map<String, Mutex> mutexesByStoreName;
    private final Set<String> shardedLockNames;
    private final Map<CallerDigest, KeyLease> leasesByKeyAndOwnerDigest = new ConcurrentHashMap<>();

    public DaprRoutes(String podName, Locks locks) {
        this.podName = podName;
        this.mutexesByStoreName = locks.mutexesByName();
        this.shardedLockNames = locks.shardsLocksByName().keySet();
    }

    public void registerRoutes(Routes routes) {
        routes.post("/v1.0-alpha1/lock/:lock", withLockStore(this::lock))
                .post("/v1.0-alpha1/unlock/:lock", withLockStore(this::unlock))
                // Dapr's SDKs request one of these two paths before any other call.
                .get(METADATA_PATH, this::handleMetadata)
                .get(HEALTH_PATH, call -> call.response().setStatusCode(204).end());
    }

    private void handleMetadata(Call call) {
        JsonArray components = new JsonArray();
        mutexesByStoreName
                .keySet()
                .forEach(name -> components.add(new JsonObject()
                        .put("name", name)
                        .put("type", "lock.holdfast")
                        .put("version", "v1")
                        .put("capabilities", new JsonArray())));
        call.respond(
                200,
                new JsonObject()
                        .put("id", podName)
                        .put("components", components)
                        .put("extended", new JsonObject()));
    }

    private void lock(Call call, Mutex mutex, DaprBody body) {
        KeyAndOwner wanted = parseKeyAndOwner(mutex, body);
        Duration expiry = body.expiry(mutex.maxHold());
        if (mutex.allowsSeveralHolders()) {
            call.reject(daprError(
                    400,
                    "ERR_LOCK_STORE_NOT_FOUND",
                    "Dapr's lock API needs a lock with holders: 1, but \"" + mutex.lockName()
                            + "\" allows several holders,"
                            + " so several owners could hold a resource; use a separate lock as the store"));
        } else if (call.tryReserveWaitingCallCapacity()) {
            lock(call, mutex, wanted, AcquireOptions.pinned(expiry, Duration.ZERO, Contender.WHILE_OVERDUE));
        }
    }

    private void lock(Call call, Mutex mutex, KeyAndOwner wanted, AcquireOptions acquireOptions) {
        MutexRoutes.acquire(
                call,
                mutex,
                wanted.key(),
                acquireOptions,
                new Caller(Caller.Kind.OWNER, wanted.owner().toHex()),
                lease -> onAcquired(call, wanted, lease),
                refused -> {
                    switch (refused) {
                        case Outcome.Refused(Acquisition.NoQuorum none) ->
                            call.reject(daprError(500, "ERR_TRY_LOCK", none.toString()));
                        case Outcome.Refused _ -> call.respond(200, new JsonObject().put("success", false));
                        default -> call.reject(MutexRoutes.toProblem(refused, mutex));
                    }
                });
    }

    private void onAcquired(Call call, KeyAndOwner wanted, KeyLease lease) {
        boolean isHeld = lease.validFor().isPositive();
        if (isHeld) {
            indexLeaseByOwner(wanted.owner(), lease);
        } else {
            lease.releaseUnacknowledged();
        }
        call.respond(200, new JsonObject().put("success", isHeld)).onFailure(_ -> lease.releaseUnacknowledged());
    }

    /**
     * Registers the Dapr owner of a lease that a previous sidecar process acquired, so that the owner can still unlock
     * it.
     */
    public void registerResumedLease(KeyLease lease) {
        if (lease.caller().kind() == Caller.Kind.OWNER) {
            indexLeaseByOwner(CallerDigest.parse(lease.caller().identityHash()), lease);
        }
    }

    private void indexLeaseByOwner(CallerDigest owner, KeyLease lease) {
        leasesByKeyAndOwnerDigest.put(owner, lease);
        lease.whenEnded().thenRun(() -> leasesByKeyAndOwnerDigest.remove(owner, lease));
    }

    private void unlock(Call call, Mutex mutex, DaprBody body) {
        KeyAndOwner wanted = parseKeyAndOwner(mutex, body);
        KeyLease mine = leasesByKeyAndOwnerDigest.get(wanted.owner());
        CompletableFuture<Integer> status = mine == null
                ? mutex.inspect(wanted.key()).thenApply(DaprRoutes::unlockStatusForNonOwner)
                : mine.release(Optional.empty())
                        .thenApply(release -> release == ReleaseResult.NOT_HELD ? UNLOCK_NOT_FOUND : UNLOCK_SUCCESS);
        call.whenReady(status, known -> call.respond(200, new JsonObject().put("status", known)));
    }

    private static int unlockStatusForNonOwner(List<Inspection> slots) {
        if (slots.stream().anyMatch(slot -> slot instanceof Inspection.HeldBy || slot instanceof Inspection.Kept)) {
            return UNLOCK_BELONGS_TO_OTHERS;
        }
        return slots.stream().anyMatch(Inspection.Unknown.class::isInstance) ? UNLOCK_FAILED : UNLOCK_NOT_FOUND;
    }

    private Consumer<Call> withLockStore(StoreHandler storeHandler) {
        return call -> {
            String name = call.pathParameter("lock");
            Mutex store = mutexesByStoreName.get(name);
            if (store == null) {
                call.reject(daprError(
                        400,
                        "ERR_LOCK_STORE_NOT_FOUND",
                        shardedLockNames.contains(name)
                                ? Locks.shardsUsageHint(name)
                                : "no lock \"" + name + "\" of mode Mutex here; this pod has "
                                        + mutexesByStoreName.keySet()));
                return;
            }
            try {
                storeHandler.handle(call, store, DaprBody.of(call));
            } catch (BadRequestException e) {
                call.reject(daprError(400, "ERR_MALFORMED_REQUEST", String.valueOf(e.getMessage())));
            }
        };
    }

    private static Problem daprError(int status, String code, String message) {
        return new Problem(
                status,
                status == 400 ? "Bad Request" : "Internal Server Error",
                message,
                new JsonObject().put("errorCode", code).put("message", message));
    }

    private static KeyAndOwner parseKeyAndOwner(Mutex mutex, DaprBody body) {
        Key key = body.key();
        return new KeyAndOwner(key, CallerDigest.of(mutex.lockName(), key, body.owner()));
    }

    /** A key, and the digest that identifies a Dapr owner of that key. */
    private record KeyAndOwner(Key key, CallerDigest owner) {}

    /** Handles a Dapr request after its lock store has been found and its body parsed. */
    @FunctionalInterface
    private interface StoreHandler {
        void handle(Call call, Mutex mutex, DaprBody body);
    }
}
