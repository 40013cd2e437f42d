package dev.holdfast.sidecar.http.locks;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Renders the current state of Leader and Mutex locks as JSON. */
public final class LockState {

    private static final Clock WALL_CLOCK = Clock.systemUTC();

    /**
     * How far a holder's acquisition time may lie in the future and still be shown, because the clocks of hosts differ.
     */
    private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(1);

    private LockState() {}

    /**
     * Renders a Leader lock for a response, and grants validity. A hand-over then waits until {@code validForMs} has
     * passed.
     */
    public static JsonObject renderAndGrantValidity(LeaderLock lock) {
        return render(lock.election(), lock.grantValidityToRequestWithoutWorkerId());
    }

    /**
     * Renders a Leader lock with the given leadership state.
     *
     * @param leadership the state to render. If the application will rely on the response's {@code validForMs}, get the
     *     state from {@link Election#promise}, which guarantees that no other pod takes over during that time. For
     *     display only, get it from {@link Election#leadership}
     */
    public static JsonObject render(InternalElection election, Leadership leadership) {
        JsonObject json = new JsonObject().put("lock", election.lock()).put("mode", "Leader");
        election.cluster().ifPresent(own -> json.put("cluster", own));
        boolean isMultiCluster = election.cluster().isPresent();
        switch (leadership) {
            case Leadership.Leading leading -> {
                addTermFields(json.put("state", "Leading").put("held", true), election, leading);
                json.put(
                        "holder",
                        holderNameJson(election.holder(), isMultiCluster)
                                .put("since", formatTimestamp(leading.since())));
            }
            case Leadership.Starting _ -> addNotHeldFields(json, "Starting", null);
            case Leadership.Stopping _ -> addNotHeldFields(json, "Stopping", null);
            case Leadership.Following(var holder) ->
                addNotHeldFields(json, "Following", holderJson(holder, isMultiCluster));
            case Leadership.NoQuorum(var holder) ->
                addNotHeldFields(json, "NoQuorum", holderJson(holder, isMultiCluster));
        }
        return json.put("quorum", quorumJson(election.nodes(), election.quorum()));
    }

    /** Adds the fields of the leader's term: fencing token, validity, slot and hand-over flag. */
    public static void addTermFields(JsonObject json, InternalElection election, Leadership.Leading leading) {
        json.put("fencingToken", leading.fencingToken())
                .put("validForMs", leading.validFor().toMillis());
        if (election.holders() > 1 || leading.slot() > 0) {
            json.put("slot", leading.slot());
        }
        if (leading.handingOver()) {
            json.put("handingOver", true);
        }
    }

    /** Adds the timing fields that every response to a worker's poll contains. */
    public static JsonObject addTimingFields(JsonObject json, InternalElection election, Duration pollAfter) {
        return json.put("pollAfterMs", pollAfter.toMillis())
                .put("leaseDurationMs", election.settings().leaseDuration().toMillis())
                .put("handOverTimeoutMs", election.handOverTimeout().toMillis());
    }

    /** Renders a Mutex lock. It is never shown as held, because applications hold only its keys. */
    public static JsonObject render(Mutex mutex) {
        boolean hasQuorum = countRedisNodesAvailableForQuorum(mutex.nodeStatuses()) >= mutex.quorum();
        String state = mutex.isStopping() ? "Stopping" : hasQuorum ? "Serving" : "NoQuorum";
        JsonObject json = new JsonObject().put("lock", mutex.lockName()).put("mode", "Mutex");
        mutex.cluster().ifPresent(own -> json.put("cluster", own));
        return addNotHeldFields(json, state, null).put("quorum", quorumJson(mutex.nodeStatuses(), mutex.quorum()));
    }

    private static JsonObject addNotHeldFields(JsonObject json, String state, @Nullable JsonObject holder) {
        return json.put("state", state)
                .put("held", false)
                .putNull("fencingToken")
                .put("validForMs", 0)
                .put("holder", holder);
    }

    static JsonObject quorumJson(List<NodeStatus> nodes, int needed) {
        return new JsonObject()
                .put("nodes", nodes.size())
                .put("reachable", countRedisNodesAvailableForQuorum(nodes))
                .put("needed", needed);
    }

    static int countRedisNodesAvailableForQuorum(List<NodeStatus> nodes) {
        int voting = 0;
        for (NodeStatus node : nodes) {
            voting += node.state() == NodeStatus.State.VOTING ? 1 : 0;
        }
        return voting;
    }

    /**
     * Renders a holder as JSON. Its acquisition time {@code since} is derived from the fencing token, which is usually
     * the wall time in microseconds. Tokens can run ahead of the wall time after a host with a fast clock has held the
     * lock. So {@code since} is null if the token is a minute or more ahead.
     */
    public static JsonObject holderJson(Holder holder, boolean isMultiCluster) {
        Instant since = Instant.EPOCH.plus(holder.token(), ChronoUnit.MICROS);
        boolean isKnown =
                holder.token() > 0 && since.isBefore(WALL_CLOCK.instant().plus(MAX_CLOCK_SKEW));
        return holderNameJson(holder.pod(), isMultiCluster).put("since", isKnown ? formatTimestamp(since) : null);
    }

    public static @Nullable JsonObject holderJson(Optional<Holder> holder, boolean isMultiCluster) {
        return holder.map(one -> holderJson(one, isMultiCluster)).orElse(null);
    }

    /**
     * Renders a holder's name as stored in Redis. It is split into pod and cluster only if several clusters share the
     * lock, because a plain pod name may contain dots too.
     */
    private static JsonObject holderNameJson(String name, boolean isMultiCluster) {
        return isMultiCluster
                ? new JsonObject().put("pod", Sharing.podOf(name)).put("cluster", Sharing.clusterOf(name))
                : new JsonObject().put("pod", name);
    }

    private static String formatTimestamp(Instant since) {
        return since.truncatedTo(ChronoUnit.MILLIS).toString();
    }
}
