package dev.holdfast.sidecar.http;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.http.Requests.Remembered;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Grant;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyGroup;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import dev.holdfast.sidecar.request.BadRequestException;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The HTTP routes for the keys of Mutex locks: acquire a key, hold it while a stream is open, or inspect it. */
final class MutexRoutes {

    private final Locks locks;
    private final Requests requests = new Requests();
    private final WaitingProcesses processes = new WaitingProcesses();

    MutexRoutes(Locks locks) {
        this.locks = locks;
    }

    /**
     * Registers the request id of a lease that a previous sidecar process acquired, so that a retry of that request
     * gets the same lease.
     */
    void resume(Grant lease) {
        Mutex mutex = locks.mutexes().get(lease.lock());
        if (mutex != null && lease.caller().kind() == Caller.Kind.REQUEST) {
            requests.remember(
                    Digest.parse(lease.caller().digest()),
                    lease.terms(),
                    CompletableFuture.completedFuture(new Outcome.Acquired(lease)),
                    mutex::now);
        }
    }

    void addTo(Routes routes) {
        routes.get("/v1/locks/:lock/keys/:key", locks.mutex(MutexRoutes::inspect))
                .post("/v1/locks/:lock/keys/:key/acquire", locks.mutex(this::acquire))
                .post("/v1/locks/:lock/acquire", Call.LARGEST_BODY_WITH_KEYS, locks.mutex(this::acquireAll))
                .get("/v1/locks/:lock/keys/:key/hold", locks.mutex(MutexRoutes::hold));
    }

    private static Key key(Call call) {
        return new Key(call.parameter("key"));
    }

    private static void inspect(Call call, Mutex mutex) {
        Input.ofQuery(call);
        Key key = key(call);
        call.when(mutex.inspect(key), slots -> {
            for (Inspection found : slots) {
                if (found instanceof Inspection.Unknown(var why)) {
                    call.refuse(Problem.unavailable(why.toString()));
                    return;
                }
            }
            // Shows a held slot if there is one, otherwise the slot that is free soonest.
            Inspection shown = slots.stream()
                    .min(Comparator.comparing(MutexRoutes::freeAfter))
                    .orElseThrow();
            boolean isShared = mutex.cluster().isPresent();
            JsonObject json = state(shown, isShared).put("lock", mutex.lock()).put("key", key.text());
            if (slots.size() > 1) {
                json.put(
                        "slots",
                        new JsonArray(slots.stream()
                                .map(slot -> state(slot, isShared))
                                .toList()));
            }
            call.answer(200, json);
        });
    }

    private static Duration freeAfter(Inspection slot) {
        return switch (slot) {
            case Inspection.HeldBy _ -> Duration.ofNanos(-1);
            case Inspection.Kept(var left) -> left;
            case Inspection.Free _, Inspection.Unknown _ -> Duration.ZERO;
        };
    }

    private static JsonObject state(Inspection slot, boolean isShared) {
        Optional<Holder> holder = slot instanceof Inspection.HeldBy(var pod) ? Optional.of(pod) : Optional.empty();
        return new JsonObject()
                .put("held", holder.isPresent())
                .put("holder", LockState.holder(holder, isShared))
                .put(
                        "fencingToken",
                        holder.map(Holder::token).filter(token -> token > 0).orElse(null))
                .put("keptForMs", slot instanceof Inspection.Kept(var left) ? left.toMillis() : 0);
    }

    /** Handles a request to acquire one key. The application then renews and releases it by its lease id. */
    private void acquire(Call call, Mutex mutex) {
        Input.ofQuery(call);
        Key key = key(call);
        Input body = Input.ofBody(
                call,
                "{\"leaseDuration\":\"30s\",\"wait\":\"5s\"}",
                "leaseDuration",
                "wait",
                "waitFor",
                "autoRenew",
                "requestId");
        Terms terms = terms(body, mutex);
        Optional<Digest> id = body.text("requestId").map(text -> Requests.id(mutex.lock(), key, text));
        if (call.cancels()) {
            cancel(call, mutex, terms, id);
        } else if (call.mayWait()) {
            acquire(call, mutex, caller -> mutex.acquire(key, terms, caller), terms, id, mutex.now());
        }
    }

    private void acquireAll(Call call, Mutex mutex) {
        Input.ofQuery(call);
        Input body = Input.ofBody(
                call,
                "{\"keys\":[\"a\",\"b\"],\"wait\":\"5s\"}",
                "keys",
                "leaseDuration",
                "wait",
                "autoRenew",
                "requestId");
        List<Key> keys =
                KeyGroup.sorted(body.texts("keys").stream().map(Key::new).toList());
        Terms terms = terms(body, mutex);
        Optional<Digest> id = body.text("requestId").map(text -> Requests.id(mutex.lock(), keys, text));
        if (call.cancels()) {
            cancel(call, mutex, terms, id);
        } else if (call.mayWait()) {
            acquire(call, mutex, caller -> mutex.acquireAll(keys, terms, caller), terms, id, mutex.now());
        }
    }

    /**
     * Cancels the acquire request with this request id, and releases its lease if it has one. The id is remembered as
     * cancelled, because the original request, or its disconnect, may reach the sidecar after the cancellation.
     */
    private void cancel(Call call, Mutex mutex, Terms terms, Optional<Digest> id) {
        Digest known = id.orElseThrow(
                () -> new BadRequestException("Holdfast-Cancel needs the requestId of the request to cancel"));
        requests.cancel(known, terms, mutex.now()).ifPresent(outcome -> {
            if (!outcome.complete(new Outcome.Cancelled())) {
                outcome.thenAccept(result -> {
                    if (result instanceof Outcome.Acquired(var lease)) {
                        lease.giveBack();
                    }
                });
            }
        });
        call.response().setStatusCode(204).end();
    }

    /** Starts acquiring the key or keys of one request. */
    private interface Acquirer {
        CompletableFuture<Outcome> start(Caller caller);
    }

    private static Terms terms(Input body, Mutex mutex) {
        return new Terms(
                body.leaseDuration(mutex.longestLease()).orElse(mutex.leaseDuration()),
                wait(body),
                body.truth("autoRenew").orElse(false));
    }

    private static Duration wait(Input body) {
        Optional<Duration> wait = body.duration("wait", Duration.ZERO, Input.LONGEST_WAIT);
        Optional<String> waitFor = body.text("waitFor");
        if (waitFor.isEmpty()) {
            return wait.orElse(Duration.ZERO);
        }
        Duration patience = switch (waitFor.get()) {
            case "vanished" -> Contender.WHILE_VANISHED;
            case "overdue" -> Contender.WHILE_OVERDUE;
            default ->
                throw new BadRequestException("waitFor is \"" + waitFor.get() + "\"; allowed: vanished, overdue");
        };
        if (wait.isPresent()) {
            throw new BadRequestException("use either wait or waitFor, not both");
        }
        return patience;
    }

    private void acquire(Call call, Mutex mutex, Acquirer acquirer, Terms terms, Optional<Digest> id, Tick asked) {
        Remembered earlier =
                id.flatMap(known -> requests.find(known, mutex.now())).orElse(null);
        if (earlier != null) {
            repeat(call, mutex, acquirer, terms, id.orElseThrow(), earlier, asked);
            return;
        }
        CompletableFuture<Outcome> outcome = await(
                call,
                acquirer.start(id.map(known -> new Caller(Caller.Kind.REQUEST, known.text()))
                        .orElse(Caller.PLAIN)),
                lease -> answer(call, 201, lease, mutex, asked),
                refused -> call.refuse(refusal(refused, mutex)));
        id.ifPresent(known -> requests.remember(known, terms, outcome, mutex::now));
        call.pid().ifPresent(pid -> processes.add(pid, terms, outcome));
    }

    /** Handles a retry, which is an acquire request whose request id has been seen before. */
    private void repeat(
            Call call, Mutex mutex, Acquirer acquirer, Terms terms, Digest id, Remembered earlier, Tick asked) {
        CompletableFuture<Outcome> outcome = earlier.outcome();
        if (!earlier.terms().equals(terms)) {
            call.refuse(new Problem(
                    409, "Conflict", "this requestId was sent before with other parameters; use another requestId"));
        } else if (outcome == null) {
            call.refuse(new Problem(409, "Conflict", "the lease of this requestId has ended; use another requestId"));
        } else {
            call.when(outcome.handle((known, _) -> Optional.ofNullable(known)), known -> {
                switch (known.orElse(null)) {
                    case Outcome.Acquired(var lease)
                    when !lease.givenBack().isDone() -> answer(call, 200, lease, mutex, asked);
                    case Outcome.Refused _,
                            Outcome.KeyRefused _,
                            Outcome.Full _,
                            Outcome.Stopping _,
                            Outcome.Cancelled _ -> call.refuse(refusal(known.orElseThrow(), mutex));
                    case null, default -> {
                        // The client of the earlier request disconnected while waiting, or without reading the
                        // response, so acquire again.
                        requests.forget(id, earlier);
                        acquire(call, mutex, acquirer, terms, Optional.of(id), asked);
                    }
                }
            });
        }
    }

    private static void answer(Call call, int status, Grant lease, Mutex mutex, Tick asked) {
        // Measure the wait before granting validity. The client adds the two, so a process pause between the two
        // readings must not be counted.
        long waited = mutex.now().leastSince(asked);
        Duration validFor = lease.promise();
        if (!validFor.isPositive()) {
            lease.report().run(); // Counts as an unread response, so that a retry can acquire the key again.
            call.refuse(lost());
            return;
        }
        Runnable unread = lease.report();
        AnswerReceipt.expect(call, unread);
        call.response().putHeader(HttpHeaders.LOCATION, "/v1/leases/" + lease.id());
        JsonObject json = LeaseRoutes.withTokens(new JsonObject().put("leaseId", lease.id()), lease)
                .put("validForMs", validFor.toMillis())
                .put("waitedMs", waited / 1_000_000);
        LeaseRoutes.withMaxHold(json, lease);
        if (lease instanceof KeyLease key) {
            key.slot().ifPresent(slot -> json.put("slot", slot));
            if (call.isFromSupervisor()) {
                key.supervise();
            }
        }
        call.answer(status, json).onFailure(_ -> unread.run());
    }

    /** Handles a request that acquires a key and holds it for as long as its event stream stays open. */
    private static void hold(Call call, Mutex mutex) {
        Input query = Input.ofQuery(call, "wait");
        Key key = key(call);
        Duration wait =
                query.duration("wait", Duration.ZERO, Input.LONGEST_WAIT).orElse(Duration.ZERO);
        if (call.mayWait()) {
            Terms terms = new Terms(mutex.leaseDuration(), wait, true);
            acquire(
                    call,
                    mutex,
                    key,
                    terms,
                    Caller.STREAM,
                    lease -> LeaseRoutes.hold(call, lease),
                    refused -> call.refuse(refusal(refused, mutex)));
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
            Terms terms,
            Caller caller,
            Consumer<KeyLease> onAcquired,
            Consumer<Outcome> onRefused) {
        return await(call, mutex.acquire(key, terms, caller), lease -> onAcquired.accept((KeyLease) lease), onRefused);
    }

    private static CompletableFuture<Outcome> await(
            Call call, CompletableFuture<Outcome> outcome, Consumer<Grant> onAcquired, Consumer<Outcome> onRefused) {
        call.atEnd(() -> outcome.cancel(false));
        call.when(
                outcome,
                known -> {
                    if (known instanceof Outcome.Acquired(var lease)) {
                        onAcquired.accept(lease);
                    } else {
                        onRefused.accept(known);
                    }
                },
                tooLate -> {
                    if (tooLate instanceof Outcome.Acquired(var lease)) {
                        lease.report().run(); // Releases it, unless a retry with this requestId has delivered it.
                    }
                });
        return outcome;
    }

    /** Converts an unsuccessful acquisition to an error response that explains why the key was not acquired. */
    static Problem refusal(Outcome refused, Mutex mutex) {
        boolean isShared = mutex.cluster().isPresent();
        return switch (refused) {
            case Outcome.Refused(Acquisition.HeldByAnother(var holder, var retryAfter)) ->
                conflict(
                        "the key is held in pod " + inWords(holder, isShared) + "; try again later, or wait longer",
                        Optional.of(LockState.holder(holder, isShared)),
                        retryAfter);
            case Outcome.Refused(Acquisition.Contended(var retryAfter)) ->
                conflict("other callers contend for the key; try again, or set wait", Optional.empty(), retryAfter);
            case Outcome.Refused(Acquisition.Kept(var left)) -> {
                Problem kept = conflict("the last holder released the key with keepFor", Optional.empty(), left);
                kept.more().put("keptForMs", left.toMillis());
                yield kept;
            }
            case Outcome.Refused(Acquisition.NoQuorum none) -> Problem.unavailable(none.toString());
            case Outcome.Refused(Acquisition.Cancelled _), Outcome.Stopping _ ->
                Problem.unavailable("the sidecar is shutting down");
            case Outcome.Cancelled _ ->
                Problem.unavailable("the request was cancelled, or its process has let a key expire");
            case Outcome.KeyRefused(var key, var reason) -> {
                Problem problem = refusal(new Outcome.Refused(reason), mutex);
                if (problem.status() == 409) {
                    problem.more().put("key", key.text());
                }
                yield problem;
            }
            case Outcome.Full(var most) ->
                new Problem(
                        429,
                        "Too Many Requests",
                        "at most " + most + " keys can be held or awaited in a pod at once; release some");
            case Outcome.Refused(Acquisition.Acquired _), Outcome.Acquired _ ->
                throw new IllegalStateException("not refused");
        };
    }

    private static String inWords(Holder holder, boolean isShared) {
        String name = holder.pod();
        return isShared ? Sharing.podOf(name) + " of cluster " + Sharing.clusterOf(name) : name;
    }

    private static Problem lost() {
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
