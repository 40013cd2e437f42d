package dev.holdfast.sidecar.http.keys;

import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Grant;
import dev.holdfast.sidecar.mutex.KeyGroup;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.KeyLease.ReleaseResult;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP routes for the leases of Mutex keys: list, read, renew and release. It also serves the event stream that
 * holds a key.
 */
public final class LeaseRoutes {

    private static final Duration MIN_KEEP_LOCKED_AFTER_RELEASE = Duration.ofSeconds(1);
    private static final Set<String> LIST_RESPONSE_FIELDS =
            Set.of("lock", "key", "slot", "fencingToken", "since", "validForMs", "ending");

    private final KeyLeaseRegistry keyLeaseRegistry;
    private final Collection<Mutex> mutexes;

    public LeaseRoutes(KeyLeaseRegistry keyLeaseRegistry, Collection<Mutex> mutexes) {
        this.mutexes = mutexes;
        this.keyLeaseRegistry = keyLeaseRegistry;
    }

    public void registerRoutes(Routes routes) {
        routes.getForMonitoring("/v1/leases", this::handleList)
                .get("/v1/leases/:leaseId", withLease((call, lease) -> {
                    RequestParams.parseQuery(call);
                    respondWithLease(call, lease, toJson(lease));
                }))
                .delete(
                        "/v1/leases/:leaseId",
                        withLease((call, lease) -> release(call, lease, parseKeepForParameterFromQuery(call))))
                .post("/v1/leases/:leaseId/release", withLease(LeaseRoutes::releaseByPost))
                .post("/v1/leases/:leaseId/renew", withLease(LeaseRoutes::handleRenew));
    }

    /**
     * Lists the keys that this pod holds, and those that it waits for. Unlike the response for a single lease, this one does not guarantee that they
     * stay held, and so never delays their release. Lease ids are omitted, because anyone who knows an id can release
     * that lease.
     */
    private void handleList(Call call) {
        Optional<String> lock = RequestParams.parseQuery(call, "lock").optionalString("lock");
        List<JsonObject> held = keyLeaseRegistry.heldLeases().stream()
                .filter(lease -> lock.map(lease.lock()::equals).orElse(true))
                .sorted(Comparator.comparing(KeyLease::lock)
                        .thenComparing(lease -> lease.key().text()))
                .map(lease -> toJson(lease, lease.validFor()))
                .filter(state -> state.getBoolean("held"))
                .toList();
        held.forEach(state -> state.fieldNames().retainAll(LIST_RESPONSE_FIELDS));
        List<JsonObject> waiting = mutexes.stream()
                .filter(mutex -> lock.map(mutex.lockName()::equals).orElse(true))
                .sorted(Comparator.comparing(Mutex::lockName))
                .flatMap(LeaseRoutes::waitingKeysJson)
                .toList();
        call.respond(200, new JsonObject().put("leases", new JsonArray(held)).put("waiting", new JsonArray(waiting)));
    }

    private static Stream<JsonObject> waitingKeysJson(Mutex mutex) {
        return mutex.waitingKeys().stream()
                .sorted(Comparator.comparing(waiting -> waiting.key().text()))
                .map(waiting -> new JsonObject()
                        .put("lock", mutex.lockName())
                        .put("key", waiting.key().text())
                        .put("calls", waiting.calls())
                        .put("blockedForMs", waiting.blockedFor().toMillis()));
    }

    private Consumer<Call> withLease(BiConsumer<Call, Grant> action) {
        return call -> {
            String id = call.pathParameter("leaseId");
            Optional<Grant> lease = keyLeaseRegistry.find(id);
            if (lease.isPresent()) {
                lease.get().markAcknowledgedByCaller();
                if (call.isFromHoldfastRun() && lease.get() instanceof KeyLease key) {
                    key.markHeldByHoldfastRun();
                }
                action.accept(call, lease.get());
            } else if (KeyLeaseRegistry.isValidLeaseId(id)) {
                call.reject(leaseGoneProblem(keyLeaseRegistry.endReason(id)));
            } else {
                call.reject(Problem.notFound("no lease has such an id; use the leaseId that acquire answered"));
            }
        };
    }

    /**
     * Releases a key for a client that cannot send DELETE, such as BusyBox's wget. It takes {@code keepFor} from the
     * body, like the other POST routes, or from the query, like DELETE.
     */
    private static void releaseByPost(Call call, Grant lease) {
        Optional<Duration> inQuery = parseKeepForParameterFromQuery(call);
        Optional<Duration> inBody =
                parseKeepForParameter(RequestParams.parseBody(call, "{\"keepFor\":\"5m\"}", "keepFor"));
        if (inQuery.isPresent() && inBody.isPresent()) {
            throw new BadRequestException("keepFor is in both the query and the body; give it once");
        }
        release(call, lease, inBody.or(() -> inQuery));
    }

    private static Optional<Duration> parseKeepForParameterFromQuery(Call call) {
        return parseKeepForParameter(RequestParams.parseQuery(call, "keepFor"));
    }

    private static Optional<Duration> parseKeepForParameter(RequestParams requestParams) {
        return requestParams.optionalDuration(
                "keepFor", MIN_KEEP_LOCKED_AFTER_RELEASE, KeyLease.MAX_KEEP_LOCKED_AFTER_RELEASE);
    }

    /**
     * Releases a lease. It responds when a quorum of Redis nodes has confirmed the release, or when that has failed.
     * With {@code keepFor}, the key stays unavailable to other holders for that duration.
     */
    private static void release(Call call, Grant lease, Optional<Duration> keepFor) {
        call.whenReady(
                call.wasChildProcessKilled() && lease instanceof KeyLease key
                        ? key.releaseWithLockDelay()
                        : lease.release(keepFor),
                release -> {
                    if (release == ReleaseResult.NOT_HELD) {
                        call.reject(leaseGoneProblem(lease.endReason()));
                    } else if (release == ReleaseResult.UNCONFIRMED && keepFor.isPresent()) {
                        call.reject(Problem.unavailable(
                                "the key is released, but too few Redis nodes have confirmed keepFor;"
                                        + " another caller may acquire the key when its lease has expired"));
                    } else {
                        call.response().setStatusCode(204).end();
                    }
                });
    }

    private static void handleRenew(Call call, Grant lease) {
        RequestParams.parseQuery(call);
        RequestParams body =
                RequestParams.parseBody(call, "{\"leaseDuration\":\"30s\"}", "leaseDuration", "pinFor", "pinAtLeast");
        PinFields pin = PinFields.parse(body).orElse(null);
        if (pin != null && !lease.options().isPinned()) {
            throw new BadRequestException("the key was acquired without pinFor; renew it without pinFor too");
        }
        CompletableFuture<Renewal> renewed = pin == null
                ? lease.renew(body.leaseDuration(LeaseTiming.MAX_LEASE))
                : lease.onlyKey().orElseThrow().extendPin(pin.atMost(), pin.atLeast());
        call.whenReady(renewed, renewal -> {
            if (pin != null && renewal instanceof Renewal.Missed missed) {
                call.reject(
                        Problem.unavailable("too few Redis nodes have confirmed the new pinFor: " + missed.faults()));
            } else {
                respondWithLease(
                        call,
                        lease,
                        addMaxHoldField(toJson(lease), lease).put("renewed", renewal instanceof Renewal.Renewed));
            }
        });
    }

    private static void respondWithLease(Call call, Grant lease, JsonObject state) {
        if (state.getBoolean("held")) {
            call.respond(200, state);
        } else {
            call.reject(leaseGoneProblem(lease.endReason().or(lease::endingReason)));
        }
    }

    /**
     * Renders a lease for a response, and grants validity. A hand-over then waits until {@code validForMs} has passed.
     */
    private static JsonObject toJson(Grant lease) {
        Duration validFor = lease.grantValidity();
        if (lease instanceof KeyLease key) {
            return toJson(key, validFor);
        }
        JsonObject json = new JsonObject().put("leaseId", lease.id()).put("lock", lease.lock());
        lease.onlyKey().flatMap(KeyLease::slot).ifPresent(slot -> json.put("slot", slot));
        return addEndingField(addFencingTokens(json, lease), lease)
                .put("held", validFor.isPositive())
                .put("validForMs", validFor.toMillis())
                .put("autoRenew", lease.options().autoRenew())
                .put("since", lease.acquiredAt().truncatedTo(ChronoUnit.MILLIS).toString());
    }

    /** Adds the same fields for an acquisition and its renewals, because clients compare them. */
    static JsonObject addFencingTokens(JsonObject json, Grant lease) {
        lease.onlyKey().ifPresent(key -> json.put("fencingToken", key.fencingToken()));
        if (lease instanceof KeyGroup group) {
            JsonObject tokens = new JsonObject();
            group.members().forEach(key -> tokens.put(key.key().text(), key.fencingToken()));
            json.put("fencingTokens", tokens);
        }
        return json;
    }

    /** Adds {@code ending} if the validity that has been granted is the lease's last, so that a client can say why. */
    static JsonObject addEndingField(JsonObject json, Grant lease) {
        lease.endingReason().ifPresent(why -> json.put("ending", why.label()));
        return json;
    }

    /**
     * Adds {@code maxHoldMs}, the longest time for which the key may be held, to the response for a single key.
     */
    static JsonObject addMaxHoldField(JsonObject json, Grant lease) {
        lease.onlyKey().flatMap(KeyLease::maxHold).ifPresent(limit -> json.put("maxHoldMs", limit.toMillis()));
        return json;
    }

    private static JsonObject toJson(KeyLease lease, Duration validFor) {
        boolean held = validFor.isPositive();
        JsonObject json = new JsonObject()
                .put("leaseId", lease.id())
                .put("lock", lease.lock())
                .put("key", lease.key().text())
                .put("held", held)
                .put("fencingToken", held ? lease.fencingToken() : null)
                .put("validForMs", validFor.toMillis())
                .put("autoRenew", lease.autoRenew())
                .put("since", lease.acquiredAt().truncatedTo(ChronoUnit.MILLIS).toString());
        lease.slot().ifPresent(slot -> json.put("slot", slot));
        lease.endReason().ifPresent(why -> json.put("reason", why.label()));
        return held ? addEndingField(json, lease) : json;
    }

    private static Problem leaseGoneProblem(Optional<EndReason> why) {
        String explained = why.map(known -> switch (known) {
                    case RELEASED -> "it was released";
                    case EXPIRED ->
                        "it was not renewed by its holder in time; renew earlier, or take a longer leaseDuration";
                    case LOST -> "it could not be renewed by a quorum of Redis nodes in time";
                    case MAX_HOLD -> "the lock's maxHold was over";
                    case REVOKED -> "it was revoked, as with kubectl holdfast revoke";
                    case FEWER_HOLDERS -> "the lock allows fewer holders now";
                    case ABANDONED -> "no container of its application runs";
                    case STOPPED -> "the sidecar stops";
                    case RESTARTED ->
                        "the sidecar restarted, and its stream had ended or no caller asked for it in time";
                })
                .orElse("it has ended, or it belonged to an earlier sidecar process");
        JsonObject more = new JsonObject();
        why.ifPresent(known -> more.put("reason", known.label()));
        return new Problem(410, "Gone", "the key is not held any more: " + explained, more);
    }

    /**
     * Holds a key for as long as the call's event stream stays open. If the client dies, its kernel closes the
     * connection, and the sidecar releases the key immediately. Call it on the call's event loop, with a key that was
     * just acquired.
     */
    static void holdKeyWhileStreamIsOpen(Call call, KeyLease lease) {
        EventStream stream = new EventStream(call, new LeaseEventSource(lease));
        Runnable update = () -> {
            stream.sendIfChanged();
            if (lease.endReason().isPresent()) {
                stream.finish();
            }
        };
        lease.observe(() -> call.runOnEventLoop(update));
        call.onCompletion(() -> lease.release(Optional.empty()));
        stream.start();
        update.run();
    }

    private record LeaseEventSource(KeyLease lease) implements EventStream.Source {

        @Override
        public State state(boolean willBeSent) {
            return new State(
                    toJson(lease, willBeSent ? lease.grantValidity() : lease.validFor()), lease.isAtRiskOfExpiry());
        }

        @Override
        public Optional<String> eventName(@Nullable State before, State current) {
            if (before == null) {
                return Optional.of(current.isHeld() ? "acquired" : "lost");
            }
            if (before.isHeld() != current.isHeld()) {
                return Optional.of("lost");
            }
            if (before.isAtRisk() != current.isAtRisk()) {
                return Optional.of(current.isAtRisk() ? "at-risk" : "state");
            }
            return Optional.empty();
        }
    }
}
