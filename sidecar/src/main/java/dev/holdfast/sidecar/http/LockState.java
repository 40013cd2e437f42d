package dev.holdfast.sidecar.http;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The states of locks as JSON, computed at the time of the call. */
final class LockState {

    private static final Clock WALL_CLOCK = Clock.systemUTC();

    /** How much the clocks of one cluster may differ. */
    private static final Duration CLOCKS_DIFFER = Duration.ofMinutes(1);

    private LockState() {}

    /** The state for an answer. A hand-over waits until {@code validForMs} has passed. */
    static JsonObject promise(LeaderLock lock) {
        return of(lock.election(), lock.promise());
    }

    /**
     * @param leadership from {@link Election#promise} if the caller receives this state, otherwise from
     *     {@link Election#leadership}
     */
    static JsonObject of(Election election, Leadership leadership) {
        JsonObject json = new JsonObject().put("lock", election.lock()).put("mode", "Leader");
        election.cluster().ifPresent(own -> json.put("cluster", own));
        boolean isShared = election.cluster().isPresent();
        switch (leadership) {
            case Leadership.Leading leading -> {
                addTerm(json.put("state", "Leading").put("held", true), election, leading);
                json.put("holder", named(election.holder(), isShared).put("since", text(leading.since())));
            }
            case Leadership.Starting _ -> notHeld(json, "Starting", null);
            case Leadership.Stopping _ -> notHeld(json, "Stopping", null);
            case Leadership.Following(var holder) -> notHeld(json, "Following", holder(holder, isShared));
            case Leadership.NoQuorum(var holder) -> notHeld(json, "NoQuorum", holder(holder, isShared));
        }
        return json.put("quorum", quorum(election.nodes(), election.quorum()));
    }

    /** Adds what a leader needs for its work. */
    static void addTerm(JsonObject json, Election election, Leadership.Leading leading) {
        json.put("fencingToken", leading.fencingToken())
                .put("validForMs", leading.validFor().toMillis());
        if (election.holders() > 1 || leading.slot() > 0) {
            json.put("slot", leading.slot());
        }
        if (leading.handingOver()) {
            json.put("handingOver", true);
        }
    }

    /** Adds what each response to a worker's poll has. */
    static JsonObject addTimings(JsonObject json, Election election, Duration pollAfter) {
        return json.put("pollAfterMs", pollAfter.toMillis())
                .put("leaseDurationMs", election.settings().leaseDuration().toMillis())
                .put("handOverTimeoutMs", election.handOverTimeout().toMillis());
    }

    /** The state of a lock of mode Mutex. Applications hold only its keys, never the lock itself. */
    static JsonObject of(Mutex mutex) {
        boolean hasQuorum = voting(mutex.nodes()) >= mutex.quorum();
        String state = mutex.isStopping() ? "Stopping" : hasQuorum ? "Serving" : "NoQuorum";
        JsonObject json = new JsonObject().put("lock", mutex.lock()).put("mode", "Mutex");
        mutex.cluster().ifPresent(own -> json.put("cluster", own));
        return notHeld(json, state, null).put("quorum", quorum(mutex.nodes(), mutex.quorum()));
    }

    private static JsonObject notHeld(JsonObject json, String state, @Nullable JsonObject holder) {
        return json.put("state", state)
                .put("held", false)
                .putNull("fencingToken")
                .put("validForMs", 0)
                .put("holder", holder);
    }

    static JsonObject quorum(List<NodeStatus> nodes, int needed) {
        return new JsonObject()
                .put("nodes", nodes.size())
                .put("reachable", voting(nodes))
                .put("needed", needed);
    }

    static int voting(List<NodeStatus> nodes) {
        int voting = 0;
        for (NodeStatus node : nodes) {
            voting += node.state() == NodeStatus.State.VOTING ? 1 : 0;
        }
        return voting;
    }

    /**
     * Derives the time of the acquisition from the fencing token, which is usually the wall time in microseconds. That
     * is good enough for people. After a host with a fast clock has acquired the lock, later tokens are ahead of the
     * wall time. If a token is a minute ahead or more, {@code since} is null.
     */
    static JsonObject holder(Holder holder, boolean isShared) {
        Instant since = Instant.EPOCH.plus(holder.token(), ChronoUnit.MICROS);
        boolean isKnown =
                holder.token() > 0 && since.isBefore(WALL_CLOCK.instant().plus(CLOCKS_DIFFER));
        return named(holder.pod(), isShared).put("since", isKnown ? text(since) : null);
    }

    static @Nullable JsonObject holder(Optional<Holder> holder, boolean isShared) {
        return holder.map(one -> holder(one, isShared)).orElse(null);
    }

    /** Splits a name on the nodes only for a shared lock, because the name of a pod may have dots. */
    private static JsonObject named(String name, boolean isShared) {
        return isShared
                ? new JsonObject().put("pod", Sharing.podOf(name)).put("cluster", Sharing.clusterOf(name))
                : new JsonObject().put("pod", name);
    }

    private static String text(Instant since) {
        return since.truncatedTo(ChronoUnit.MILLIS).toString();
    }
}
