package dev.holdfast.sidecar.http.keys;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.http.keys.IdempotencyCache.CachedRequest;
import dev.holdfast.sidecar.http.locks.LockState;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.http.server.UnreadResponseDetector;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Grant;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyGroup;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The HTTP routes for the keys of Mutex locks: acquire a key, hold it while a stream is open, inspect or revoke it. */
public final class MutexRoutes {

    private final Locks locks;
    private final IdempotencyCache idempotencyCache = new IdempotencyCache();
    private final FrozenClientCanceller frozenClientCanceller = new FrozenClientCanceller();

    public MutexRoutes(Locks locks) {
        this.locks = locks;
    }

    /**
     * Registers the request id of a lease that a previous sidecar process acquired, so that a retry of that request
     * gets the same lease.
     */
    public void registerResumedLease(Grant lease) {
        Mutex mutex = locks.mutexesByName().get(lease.lock());
        if (mutex != null && lease.caller().kind() == Caller.Kind.REQUEST) {
            idempotencyCache.remember(
                    CallerDigest.parse(lease.caller().identityHash()),
                    lease.options(),
                    CompletableFuture.completedFuture(new Outcome.Acquired(lease)),
                    mutex::now);
        }
    }

    public void registerRoutes(Routes routes) {
        routes.get("/v1/locks/:lock/keys/:key", locks.withMutex(MutexRoutes::handleGetKeyState))
                .post("/v1/locks/:lock/keys/:key/acquire", locks.withMutex(this::handleAcquireKeyInPath))
                .post("/v1/locks/:lock/acquire", Call.MAX_BATCH_BODY_BYTES, locks.withMutex(this::handleAcquire))
                .post("/v1/locks/:lock/revoke", Call.MAX_BATCH_BODY_BYTES, locks.withMutex(MutexRoutes::handleRevoke))
                .get("/v1/locks/:lock/keys/:key/hold", locks.withMutex(MutexRoutes::handleHold));
    }

    private static Key keyFromPath(Call call) {
        return new Key(call.pathParameter("key"));
    }

    private static void handleGetKeyState(Call call, Mutex mutex) {
        RequestParams.parseQuery(call);
        Key key = keyFromPath(call);
        call.whenReady(mutex.inspect(key), slots -> {
            for (Inspection found : slots) {
                if (found instanceof Inspection.Unknown(var why)) {
                    call.reject(Problem.unavailable(why.toString()));
                    return;
                }
            }
            // Shows a held slot if there is one, otherwise the slot that is free soonest.
            Inspection shown = slots.stream()
                    .min(Comparator.comparing(MutexRoutes::timeUntilFreeOrNegativeIfHeld))
                    .orElseThrow();
            boolean isMultiCluster = mutex.cluster().isPresent();
            JsonObject json = slotJson(shown, isMultiCluster)
                    .put("lock", mutex.lockName())
                    .put("key", key.text());
            if (slots.size() > 1) {
                json.put(
                        "slots",
                        new JsonArray(slots.stream()
                                .map(slot -> slotJson(slot, isMultiCluster))
                                .toList()));
            }
            if (slots.getFirst() instanceof Inspection.HeldBy) {
                call.whenReady(mutex.readPinId(key), pinId -> {
                    pinId.ifPresent(id -> json.put("pinId", id));
                    call.respond(200, json);
                });
            } else {
                call.respond(200, json);
            }
        });
    }

    private static Duration timeUntilFreeOrNegativeIfHeld(Inspection slot) {
        return switch (slot) {
            case Inspection.HeldBy _ -> Duration.ofNanos(-1);
            case Inspection.Kept(var left) -> left;
            case Inspection.Free _, Inspection.Unknown _ -> Duration.ZERO;
        };
    }

    private static JsonObject slotJson(Inspection slot, boolean isMultiCluster) {
        Optional<Holder> holder = slot instanceof Inspection.HeldBy(var pod) ? Optional.of(pod) : Optional.empty();
        return new JsonObject()
                .put("held", holder.isPresent())
                .put("holder", LockState.holderJson(holder, isMultiCluster))
                .put(
                        "fencingToken",
                        holder.map(Holder::token).filter(token -> token > 0).orElse(null))
                .put("keptForMs", slot instanceof Inspection.Kept(var left) ? left.toMillis() : 0);
    }

    private static void handleRevoke(Call call, Mutex mutex) {
        RequestParams.parseQuery(call);
        RequestParams body = RequestParams.parseBody(
                call, "{\"key\":\"a\",\"fencingToken\":1798861119736594}", "key", "fencingToken", "pinId");
        Supplier<BadRequestException> incomplete = () ->
                new BadRequestException("name the lease with both key and fencingToken; GET /v1/leases lists them");
        Key key = new Key(body.optionalString("key").orElseThrow(incomplete));
        Optional<String> pinId = body.optionalString("pinId");
        if (pinId.isPresent()) {
            call.whenReady(mutex.revokePin(key, pinId.get()), isFound -> {
                if (isFound) {
                    call.respond(200, new JsonObject().put("freeInMs", 0));
                } else {
                    call.reject(Problem.notFound("no Redis node that responded has that pin"));
                }
            });
            return;
        }
        long token = body.optionalLong("fencingToken").orElseThrow(incomplete);
        KeyLease held = mutex.findHeld(key, token).orElse(null);
        if (held == null) {
            call.reject(Problem.notFound("this pod does not hold that key of lock \"" + mutex.lockName()
                    + "\" with fencing token " + token));
        } else if (held.isPinned()) {
            call.reject(new Problem(
                    409,
                    "Conflict",
                    "the key is pinned, so its work cannot be told to stop; stop it, or send the pinId"));
        } else {
            call.respond(
                    200, new JsonObject().put("freeInMs", mutex.revoke(held).toMillis()));
        }
    }

    /** Handles a request to acquire one key. The application then renews and releases it by its lease id. */
    private void handleAcquireKeyInPath(Call call, Mutex mutex) {
        RequestParams.parseQuery(call);
        Key key = keyFromPath(call);
        RequestParams body = RequestParams.parseBody(
                call,
                "{\"leaseDuration\":\"30s\",\"wait\":\"5s\"}",
                "leaseDuration",
                "wait",
                "waitFor",
                "autoRenew",
                "requestId",
                "pinFor",
                "pinAtLeast");
        Optional<CallerDigest> id =
                body.optionalString("requestId").map(text -> IdempotencyCache.cacheKey(mutex.lockName(), key, text));
        acquireOrCancel(call, mutex, body, List.of(key), id, false);
    }

    /** Handles a request whose keys are in the body. */
    private void handleAcquire(Call call, Mutex mutex) {
        RequestParams.parseQuery(call);
        RequestParams body = RequestParams.parseBody(
                call,
                "{\"keys\":[\"a\",\"b\"],\"wait\":\"5s\"}",
                "keys",
                "leaseDuration",
                "wait",
                "waitFor",
                "autoRenew",
                "requestId",
                "hold");
        List<Key> keys = KeyGroup.inAcquisitionOrder(
                body.requiredStrings("keys").stream().map(Key::new).toList());
        Optional<CallerDigest> id =
                body.optionalString("requestId").map(text -> IdempotencyCache.cacheKey(mutex.lockName(), keys, text));
        if (!body.optionalBoolean("hold").orElse(false)) {
            acquireOrCancel(call, mutex, body, keys, id, true);
        } else if (keys.size() > 1
                || id.isPresent()
                || body.optionalBoolean("autoRenew").isPresent()) {
            throw new BadRequestException(
                    "hold keeps one key for as long as its stream is open; send one key, without autoRenew and requestId");
        } else {
            hold(call, mutex, keys.getFirst(), parseRequest(call, body, mutex, true, Caller.STREAM));
        }
    }

    private void acquireOrCancel(
            Call call,
            Mutex mutex,
            RequestParams body,
            List<Key> keys,
            Optional<CallerDigest> id,
            boolean hasKeysInBody) {
        Caller caller = id.map(known -> new Caller(Caller.Kind.REQUEST, known.toHex()))
                .orElse(Caller.IDENTIFIED_BY_LEASE_ID_ONLY);
        Mutex.KeyRequest request = parseRequest(
                call, body, mutex, body.optionalBoolean("autoRenew").orElse(false), caller);
        if (call.cancelsEarlierAcquire()) {
            handleCancel(call, mutex, request.options(), id);
        } else if (call.tryReserveWaitingCallCapacity()) {
            acquire(new AcquireCall(call, mutex, keys, request, id, mutex.now(), hasKeysInBody));
        }
    }

    /**
     * Cancels the acquire request with this request id, and releases its lease if it has one. The id is remembered as
     * cancelled, because the cancellation may overtake the original request, or the close of that request's connection.
     */
    private void handleCancel(
            Call call, Mutex mutex, AcquireOptions acquireOptions, Optional<CallerDigest> requestDigest) {
        CallerDigest known = requestDigest.orElseThrow(
                () -> new BadRequestException("Holdfast-Cancel needs the requestId of the request to cancel"));
        idempotencyCache.cancel(known, acquireOptions, mutex.now()).ifPresent(outcome -> {
            if (!outcome.complete(new Outcome.Cancelled())) {
                outcome.thenAccept(result -> {
                    if (result instanceof Outcome.Acquired(var lease)) {
                        lease.releaseUnacknowledged();
                    }
                });
            }
        });
        call.response().setStatusCode(204).end();
    }

    /**
     * An acquire request that is being served.
     *
     * @param id the digest of its request id
     * @param hasKeysInBody whether it came by the route whose response lists the token of each key
     */
    private record AcquireCall(
            Call call,
            Mutex mutex,
            List<Key> keys,
            Mutex.KeyRequest request,
            Optional<CallerDigest> id,
            Tick requestedAt,
            boolean hasKeysInBody) {}

    private static Mutex.KeyRequest parseRequest(
            Call call, RequestParams params, Mutex mutex, boolean autoRenew, Caller caller) {
        PinFields pin = PinFields.parse(params).orElse(null);
        if (pin != null) {
            AcquireOptions options = AcquireOptions.pinned(pin.atMost(), pin.atLeast(), parseWait(params));
            return new Mutex.KeyRequest(options, caller, call.waitedBefore(), false);
        }
        Optional<Duration> leaseDuration = params.leaseDuration(mutex.maxLeaseDuration());
        return new Mutex.KeyRequest(
                new AcquireOptions(leaseDuration.orElse(mutex.leaseDuration()), parseWait(params), autoRenew),
                caller,
                call.waitedBefore(),
                leaseDuration.isEmpty());
    }

    private static Duration parseWait(RequestParams body) {
        Optional<Duration> wait = body.optionalDuration("wait", Duration.ZERO, RequestParams.MAX_WAIT);
        Optional<String> waitFor = body.optionalString("waitFor");
        if (waitFor.isEmpty()) {
            return wait.orElse(Duration.ZERO);
        }
        Duration waitPolicy = switch (waitFor.get()) {
            case "vanished" -> Contender.WHILE_VANISHED;
            case "overdue" -> Contender.WHILE_OVERDUE;
            default ->
                throw new BadRequestException("waitFor is \"" + waitFor.get() + "\"; allowed: vanished, overdue");
        };
        if (wait.isPresent()) {
            throw new BadRequestException("use either wait or waitFor, not both");
        }
        return waitPolicy;
    }

    private void acquire(AcquireCall acquire) {
        Call call = acquire.call();
        Mutex mutex = acquire.mutex();
        AcquireOptions acquireOptions = acquire.request().options();
        CachedRequest earlier = acquire.id()
                .flatMap(known -> idempotencyCache.find(known, mutex.now()))
                .orElse(null);
        if (earlier != null) {
            handleRetry(acquire, earlier);
            return;
        }
        CompletableFuture<Outcome> outcome = handleOutcome(
                call,
                acquire.hasKeysInBody()
                        ? mutex.acquireAll(acquire.keys(), acquire.request())
                        : mutex.acquire(acquire.keys().getFirst(), acquire.request()),
                lease -> respondWithLease(acquire, 201, lease),
                refused -> call.reject(toProblem(refused, acquire)));
        acquire.id().ifPresent(known -> idempotencyCache.remember(known, acquireOptions, outcome, mutex::now));
        call.clientPid().ifPresent(pid -> frozenClientCanceller.trackAcquireRequest(pid, acquireOptions, outcome));
    }

    /** Handles a retry, which is an acquire request whose request id has been seen before. */
    private void handleRetry(AcquireCall acquire, CachedRequest earlierRequest) {
        Call call = acquire.call();
        CompletableFuture<Outcome> outcome = earlierRequest.outcome();
        if (!earlierRequest.acquireOptions().equals(acquire.request().options())) {
            call.reject(new Problem(
                    409, "Conflict", "this requestId was sent before with other parameters; use another requestId"));
        } else if (outcome == null) {
            call.reject(new Problem(409, "Conflict", "the lease of this requestId has ended; use another requestId"));
        } else {
            call.whenReady(outcome.handle((known, _) -> Optional.ofNullable(known)), known -> {
                switch (known.orElse(null)) {
                    case Outcome.Acquired(var lease)
                    when !lease.whenReleasedUnacknowledged().isDone() -> respondWithLease(acquire, 200, lease);
                    case Outcome.Refused _,
                            Outcome.GroupRefused _,
                            Outcome.LimitReached _,
                            Outcome.Stopping _,
                            Outcome.Cancelled _ -> call.reject(toProblem(known.orElseThrow(), acquire));
                    case null, default -> {
                        // The client of the earlier request disconnected while waiting, or without reading the
                        // response, so acquire again.
                        idempotencyCache.forget(acquire.id().orElseThrow(), earlierRequest);
                        acquire(acquire);
                    }
                }
            });
        }
    }

    private static void respondWithLease(AcquireCall acquire, int status, Grant lease) {
        Call call = acquire.call();
        // Measure the wait before computing the validity. The client computes its deadline as the time of its request +
        // waitedMs + validForMs. If the validity were computed first, a process pause between the two steps would count
        // in both values, and the client would rely on the lock for too long.
        long waitedNanos = acquire.mutex().now().leastSince(acquire.requestedAt());
        Duration validFor = lease.grantValidity();
        if (!validFor.isPositive()) {
            // The key was lost before the client could be told that it holds it. Treat that like a success response
            // that was never read, so that a retry with the same requestId acquires the key anew.
            lease.trackResponseDelivery().run();
            // A caller that pins its key asks only once, and would take a 409 for another holder.
            call.reject(
                    lease.options().isPinned()
                            ? Problem.unavailable("pinFor has passed before this answer; try again")
                            : leaseLostProblem());
            return;
        }
        Runnable unread = lease.trackResponseDelivery();
        UnreadResponseDetector.install(call, unread);
        call.response().putHeader(HttpHeaders.LOCATION, "/v1/leases/" + lease.id());
        JsonObject json = LeaseRoutes.addFencingTokens(new JsonObject().put("leaseId", lease.id()), lease)
                .put("validForMs", validFor.toMillis())
                .put("waitedMs", waitedNanos / 1_000_000);
        LeaseRoutes.addMaxHoldField(json, lease);
        LeaseRoutes.addEndingField(json, lease);
        lease.onlyKey().ifPresent(key -> {
            key.slot().ifPresent(slot -> json.put("slot", slot));
            if (call.isFromHoldfastRun()) {
                key.markHeldByHoldfastRun();
            }
        });
        call.respond(status, json).onFailure(_ -> unread.run());
    }

    /** Handles a request that acquires a key and holds it for as long as its event stream stays open. */
    private static void handleHold(Call call, Mutex mutex) {
        RequestParams query = RequestParams.parseQuery(call, "wait");
        hold(call, mutex, keyFromPath(call), parseRequest(call, query, mutex, true, Caller.STREAM));
    }

    private static void hold(Call call, Mutex mutex, Key key, Mutex.KeyRequest request) {
        if (call.tryReserveWaitingCallCapacity()) {
            handleOutcome(
                    call,
                    mutex.acquire(key, request),
                    lease -> LeaseRoutes.holdKeyWhileStreamIsOpen(call, (KeyLease) lease),
                    refused -> call.reject(toProblem(refused, mutex)));
        }
    }

    /**
     * Acquires a key for a call. If the client disconnects, the wait is cancelled, and a lease that is acquired after
     * that is released.
     */
    static CompletableFuture<Outcome> acquire(
            Call call,
            Mutex mutex,
            Key key,
            AcquireOptions acquireOptions,
            Caller caller,
            Consumer<KeyLease> onAcquired,
            Consumer<Outcome> onRefused) {
        return handleOutcome(
                call,
                mutex.acquire(key, acquireOptions, caller),
                lease -> onAcquired.accept((KeyLease) lease),
                onRefused);
    }

    private static CompletableFuture<Outcome> handleOutcome(
            Call call, CompletableFuture<Outcome> outcome, Consumer<Grant> onAcquired, Consumer<Outcome> onRefused) {
        call.onCompletion(() -> outcome.cancel(false));
        call.whenReady(
                outcome,
                known -> {
                    if (known instanceof Outcome.Acquired(var lease)) {
                        onAcquired.accept(lease);
                    } else {
                        onRefused.accept(known);
                    }
                },
                lateOutcome -> {
                    if (lateOutcome instanceof Outcome.Acquired(var lease)) {
                        // The key was acquired, but the client has already disconnected, so count the response as
                        // unread. That releases the key, unless a retry with the same requestId has already received
                        // it.
                        lease.trackResponseDelivery().run();
                    }
                });
        return outcome;
    }

    /** Like {@link #toProblem(Outcome, Mutex)}, but names the lock and the key that a 409 is about. */
    private static Problem toProblem(Outcome refused, AcquireCall acquire) {
        Problem problem = toProblem(refused, acquire.mutex());
        if (problem.status() == 409) {
            Key key = refused instanceof Outcome.GroupRefused group
                    ? group.key()
                    : acquire.keys().getFirst();
            problem.extensions().put("lock", acquire.mutex().lockName()).put("key", key.text());
        }
        return problem;
    }

    /** Converts an unsuccessful acquisition to an error response that explains why the key was not acquired. */
    static Problem toProblem(Outcome refused, Mutex mutex) {
        boolean isMultiCluster = mutex.cluster().isPresent();
        return switch (refused) {
            case Outcome.Refused(Acquisition.HeldByAnother(var holder, var retryAfter)) ->
                conflict(
                        "the key is held in pod " + describeHolder(holder, isMultiCluster)
                                + "; try again later, or wait longer",
                        Optional.of(LockState.holderJson(holder, isMultiCluster)),
                        retryAfter);
            case Outcome.Refused(Acquisition.Contended(var retryAfter)) ->
                conflict("other callers contend for the key; try again, or set wait", Optional.empty(), retryAfter);
            case Outcome.Refused(Acquisition.Kept(var left)) -> {
                Problem kept = conflict("the last holder released the key with keepFor", Optional.empty(), left);
                kept.extensions().put("keptForMs", left.toMillis());
                yield kept;
            }
            case Outcome.Refused(Acquisition.NoQuorum none) -> Problem.unavailable(none.toString());
            case Outcome.Refused(Acquisition.Cancelled _), Outcome.Stopping _ ->
                Problem.unavailable("the sidecar is shutting down");
            case Outcome.Cancelled _ ->
                Problem.unavailable("the request was cancelled, or its process has let a key expire");
            case Outcome.GroupRefused(var _, var reason) -> toProblem(new Outcome.Refused(reason), mutex);
            case Outcome.LimitReached(var limit) ->
                new Problem(
                        429,
                        "Too Many Requests",
                        "at most " + limit + " keys can be held or awaited in a pod at once; release some");
            case Outcome.Refused(Acquisition.Acquired _), Outcome.Acquired _ ->
                throw new IllegalStateException("not refused");
        };
    }

    private static String describeHolder(Holder holder, boolean isMultiCluster) {
        String name = holder.pod();
        return isMultiCluster ? Sharing.podOf(name) + " of cluster " + Sharing.clusterOf(name) : name;
    }

    private static Problem leaseLostProblem() {
        return conflict("the key was lost again before this answer; try again", Optional.empty(), Duration.ZERO);
    }

    private static Problem conflict(String detail, Optional<JsonObject> holder, Duration retryAfter) {
        return new Problem(
                409,
                "Conflict",
                detail,
                new JsonObject()
                        .put("holder", holder.orElse(null))
                        .put("retryAfterMs", Math.max(1, retryAfter.toMillis())));
    }
}
