package dev.holdfast.sidecar.http.leader;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Redlock.Inspection;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.LockState;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Serves {@code /v1/locks/:lock/here}, which reports whether a pod of this cluster holds a lock. It is meant for cron
 * jobs and load balancers. Unlike the response to an application's poll, this one does not guarantee that the lock
 * stays held for any time. So a hand-over has no such guarantee to wait for.
 */
public final class ClusterHolderRoutes {

    private static final String PATH = "/v1/locks/:lock/here";

    /**
     * The maximum number of requests on the health port that wait for Redis. It leaves most of that port's connections
     * to the kubelet. These requests do not count against the port's limit on long polls.
     */
    private static final int MAX_WAITING_CALLS_ON_HEALTH_PORT = 100;

    private final Locks locks;
    private final Map<String, InspectionCoalescer> inspectionCoalescersByLock = new HashMap<>();

    /** The number of requests on the health port that are waiting for Redis. Only that port's event loop uses it. */
    private int waitingCallCountOnHealthPort;

    public ClusterHolderRoutes(Locks locks) {
        this.locks = locks;
        locks.leaderLocksByName()
                .forEach((name, lock) ->
                        inspectionCoalescersByLock.put(name, new InspectionCoalescer(lock.election()::inspect)));
    }

    public void registerRoutes(Routes routes) {
        routes.get(PATH, locks.withLeaderLock((call, lock) -> {
            RequestParams.parseQuery(call);
            if (!respondIfLeader(call, lock.election(), false) && call.tryReserveWaitingCallCapacity()) {
                inspectAndRespond(call, lock.election(), false);
            }
        }));
    }

    /**
     * Registers the route on a port that the whole network can reach. It ignores the query string, because load
     * balancers may add their own parameters.
     */
    public void registerHealthPortRoutes(Routes routes) {
        routes.get(PATH, locks.withLeaderLock((call, lock) -> {
            if (!respondIfLeader(call, lock.election(), true) && tryAdmitWaitingCallOnHealthPort(call)) {
                inspectAndRespond(call, lock.election(), true);
            }
        }));
    }

    private boolean tryAdmitWaitingCallOnHealthPort(Call call) {
        if (waitingCallCountOnHealthPort >= MAX_WAITING_CALLS_ON_HEALTH_PORT) {
            call.reject(new Problem(
                    429,
                    "Too Many Requests",
                    "at most " + MAX_WAITING_CALLS_ON_HEALTH_PORT + " calls wait for the Redis nodes; ask less often"));
            return false;
        }
        waitingCallCountOnHealthPort++;
        call.onCompletion(() -> waitingCallCountOnHealthPort--);
        return true;
    }

    /** Responds if this pod is the leader. Otherwise returns false without responding. */
    private static boolean respondIfLeader(Call call, InternalElection election, boolean isOnHealthPort) {
        Leadership leadership = election.leadership();
        if (leadership instanceof Leadership.Leading) {
            respond(
                    call,
                    election,
                    true,
                    LockState.render(election, leadership).getJsonObject("holder"),
                    isOnHealthPort);
            return true;
        }
        return false;
    }

    /**
     * Reads the holder from Redis and responds. The cached holder is not enough, because a standby that is cut off from
     * Redis still remembers the last holder that it saw.
     */
    private void inspectAndRespond(Call call, InternalElection election, boolean isOnHealthPort) {
        Objects.requireNonNull(inspectionCoalescersByLock.get(election.lock())).whenInspected(call, found -> {
            if (respondIfLeader(call, election, isOnHealthPort)) {
                return;
            }
            JsonObject holder = LockState.holderJson(
                    findHolderOtherThanThisPod(election, found),
                    election.cluster().isPresent());
            respond(call, election, !(found instanceof Inspection.Unknown), holder, isOnHealthPort);
        });
    }

    private static Optional<Holder> findHolderOtherThanThisPod(InternalElection election, Inspection found) {
        if (found instanceof Inspection.Unknown) {
            return Optional.empty();
        }
        // This pod is not the leader, so if Redis names this pod as the holder, that value is stale.
        if (found instanceof Inspection.HeldBy(var holder) && !holder.pod().equals(election.holder())) {
            return Optional.of(holder);
        }
        // A lock that allows several holders has one slot for each, but the read from Redis covered only the first
        // slot. Fall back to the holder that the election last saw in any slot. That cached value is recent enough,
        // because the read has just shown that this pod can reach a quorum.
        return election.holders() > 1 && election.leadership() instanceof Leadership.Following(var ofAnySlot)
                ? ofAnySlot.filter(holder -> !holder.pod().equals(election.holder()))
                : Optional.empty();
    }

    private static void respond(
            Call call,
            InternalElection election,
            boolean isLockStateKnown,
            @Nullable JsonObject holder,
            boolean isOnHealthPort) {
        boolean isHere = holder != null
                && Optional.ofNullable(holder.getString("cluster")).equals(election.cluster());
        if (holder != null && isOnHealthPort) {
            // Hide the details from the network: the acquisition time reveals most of the fencing token, and outsiders
            // do not need the pod name.
            holder.fieldNames().retainAll(Set.of("cluster"));
        }
        JsonObject json = new JsonObject().put("lock", election.lock()).put("here", isHere);
        election.cluster().ifPresent(own -> json.put("cluster", own));
        call.response().putHeader(HttpHeaders.CACHE_CONTROL, "no-store");
        call.respond(isHere ? 200 : isLockStateKnown ? 423 : 503, json.put("holder", holder));
    }
}
