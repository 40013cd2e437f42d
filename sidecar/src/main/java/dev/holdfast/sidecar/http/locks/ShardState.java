package dev.holdfast.sidecar.http.locks;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Participation;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.WorkerHeaders;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Function;

/**
 * Serves one Shards lock to the HTTP routes, and renders its state as JSON. It also releases a shard that is being
 * handed over, once a poll reports that the work on it has finished. Use it on the event loop only.
 */
public final class ShardState {

    /**
     * How long the first poll waits for this pod to appear in the roster, which is the list in Redis of the pods that
     * share the shards. A sidecar that has just started on a busy host needs seconds to reach its Redis nodes.
     */
    private static final Duration ROSTER_JOIN_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The poll interval of a worker that wants shards while its pod, having resigned from the Shards lock, must wait
     * before it rejoins. The pod rejoins only at a poll, and no event tells the worker when the wait is over. So the
     * interval is short.
     */
    private static final Duration POLL_INTERVAL_AFTER_RESIGNING = Duration.ofMillis(500);

    /** What a poll reports for a lock without a hand-over timeout. Clients warn of rounds that outlast it. */
    private static final Duration LONG_ROUND = Duration.ofSeconds(30);

    private final Shards shards;
    private final ShardEventDispatcher eventDispatcher;
    private final LockWorkers workers;
    private final PollIntervalTracker pollIntervalTracker = new PollIntervalTracker();
    private List<String> kubernetesSelectorsByShard = List.of();

    /**
     * For each shard, the fencing token of the last term whose work the application has finished. That term is being
     * released, so responses omit it.
     */
    private final long[] fencingTokenOfLastFinishedTermByShard = new long[Shards.MAX_SHARDS];

    private volatile CompletableFuture<Boolean> rosterJoinFuture = new CompletableFuture<>();

    /** Subscribes to the shards. Create it before they start, so that it misses no events. */
    ShardState(Shards shards, LockWorkers workers) {
        this.shards = shards;
        this.eventDispatcher = new ShardEventDispatcher(shards);
        this.workers = workers;
        shards.observe(this::completeFutureIfPodJoinedShardRoster);
    }

    public LockWorkers workers() {
        return workers;
    }

    public Shards shards() {
        return shards;
    }

    public PollIntervalTracker pollIntervalTracker() {
        return pollIntervalTracker;
    }

    public ShardEventDispatcher eventDispatcher() {
        return eventDispatcher;
    }

    /**
     * Returns a future that completes when other pods can see that this pod wants shards, or after five seconds. The
     * first poll waits for it, because the application reports Ready after that response. A rollout then stops an old
     * pod, which must already be able to hand its shards to this one.
     */
    public CompletableFuture<Boolean> whenPodJoinedShardRoster() {
        rosterJoinFuture = new CompletableFuture<Boolean>()
                .completeOnTimeout(false, ROSTER_JOIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        completeFutureIfPodJoinedShardRoster();
        return rosterJoinFuture;
    }

    private void completeFutureIfPodJoinedShardRoster() {
        Participation participation = shards.participation();
        if (participation instanceof Participation.Enlisted || participation instanceof Participation.OtherCount) {
            rosterJoinFuture.complete(true);
        }
    }

    /**
     * Renders the state for a response, and grants validity. The hand-over of a shard then waits until its
     * {@code validForMs} has passed.
     */
    public JsonObject renderAndGrantValidity() {
        return render(workers::grantValidityToRequestWithoutWorkerId, true, (_, _) -> false);
    }

    /**
     * Executes a poll, and returns its response.
     *
     * @param isFinished whether the caller has finished its work on all shards for now. If so, the shards that are
     *     being handed over are released immediately
     */
    public JsonObject poll(Call call, boolean wantsMore, boolean isFinished) {
        BiPredicate<InternalElection, Long> tryFinish = (election, token) ->
                isFinished && workers.endAssignmentOfResigningWorker(call.workerId(), election, token);
        if (call.workerHeaders().isEmpty()) {
            return render(workers::grantValidityToRequestWithoutWorkerId, true, tryFinish);
        }
        WorkerHeaders worker = call.workerHeaders().get();
        WorkerCoordinator.PollResponse polled = workers.coordinator()
                .poll(new WorkerCoordinator.PollRequest(worker.id(), worker.fencingTokens(), wantsMore, false));
        boolean waitsToRejoin = wantsMore
                && workers.hasPodResignedFromShardsLock()
                && POLL_INTERVAL_AFTER_RESIGNING.compareTo(polled.pollAfter()) < 0;
        JsonObject json = LockState.addTimingFields(
                render(election -> LockWorkers.leadershipForWorker(election, polled.validityByTerm()), true, tryFinish),
                shards.elections().getFirst(),
                waitsToRejoin ? POLL_INTERVAL_AFTER_RESIGNING : polled.pollAfter());
        return shards.hasHandOverTimeout() ? json : json.put("handOverTimeoutMs", LONG_ROUND.toMillis());
    }

    public JsonObject renderAfterResignation(Call call) {
        return render(workers.leadershipAfterResignation(call), true, (_, _) -> false);
    }

    /**
     * Renders the state for display only. Each {@code validForMs} is 0, so no hand-over has to wait because of this
     * response.
     */
    public JsonObject renderWithoutValidity() {
        return render(InternalElection::leadership, false, (_, _) -> false);
    }

    private JsonObject render(
            Function<InternalElection, Leadership> leadershipOf,
            boolean grantsValidity,
            BiPredicate<InternalElection, Long> tryFinish) {
        List<InternalElection> elections = shards.elections();
        if (kubernetesSelectorsByShard.size() != elections.size()) {
            kubernetesSelectorsByShard = ShardSelectors.of(elections.size());
        }
        JsonArray kept = new JsonArray();
        JsonArray leaving = new JsonArray();
        long minValidForMillis = Long.MAX_VALUE;
        boolean isStopping = eventDispatcher.isStopping();
        for (int shard = 0; shard < elections.size(); shard++) {
            InternalElection election = elections.get(shard);
            Leadership leadership = leadershipOf.apply(election);
            isStopping |= leadership instanceof Leadership.Stopping;
            if (!(leadership instanceof Leadership.Leading leading)
                    || leading.fencingToken() == fencingTokenOfLastFinishedTermByShard[shard]) {
                continue;
            }
            if (leading.handingOver() && tryFinish.test(election, leading.fencingToken())) {
                fencingTokenOfLastFinishedTermByShard[shard] = leading.fencingToken();
                election.resign(leading.fencingToken(), Optional.of(Duration.ZERO));
                continue;
            }
            long validFor = grantsValidity ? leading.validFor().toMillis() : 0;
            minValidForMillis = Math.min(minValidForMillis, validFor);
            boolean isLeaving = leading.handingOver()
                    && !(eventDispatcher.isPlannedHandOver(shard, leading.fencingToken())
                            && pollIntervalTracker.hasTimeForAnotherWorkRound(Duration.ofMillis(validFor)));
            JsonArray list = isLeaving ? leaving : kept;
            list.add(new JsonObject()
                    .put("shard", shard)
                    .put("fencingToken", leading.fencingToken())
                    .put("validForMs", validFor)
                    .put("shardSelector", kubernetesSelectorsByShard.get(shard)));
        }
        if (elections.size() != shards.elections().size()) {
            return render(leadershipOf, grantsValidity, tryFinish); // Retry, because the shard count changed meanwhile.
        }
        InternalElection any = elections.getFirst();
        List<NodeStatus> nodes = any.nodes();
        JsonObject json = new JsonObject().put("lock", shards.lock()).put("mode", "Shards");
        addStateFields(json, isStopping, nodes, any.quorum());
        if (kept.isEmpty() && json.getString("state").equals("Serving")) {
            json.put("message", explainNoShards());
        }
        return json.put("held", false)
                .put("of", kubernetesSelectorsByShard.size())
                .put("validForMs", minValidForMillis == Long.MAX_VALUE ? 0 : minValidForMillis)
                .put("shards", kept)
                .put("leaving", leaving)
                .put("quorum", LockState.quorumJson(nodes, any.quorum()));
    }

    private void addStateFields(JsonObject json, boolean isStopping, List<NodeStatus> nodes, int needed) {
        if (isStopping) {
            json.put("state", "Stopping");
        } else if (LockState.countRedisNodesAvailableForQuorum(nodes) < needed) {
            json.put("state", "NoQuorum");
        } else if (shards.participation() instanceof Participation.OtherCount other) {
            json.put("state", "OtherShardCount")
                    .put(
                            "message",
                            "this pod has " + kubernetesSelectorsByShard.size() + " shards of " + shards.lock()
                                    + ", and " + other.pod()
                                    + " has " + other.shards()
                                    + "; it takes none until all pods with another number have ended");
        } else {
            json.put("state", "Serving");
        }
    }

    private String explainNoShards() {
        if (!workers.coordinator().acceptsShards()) {
            return "this pod leaves the shards to other pods for a while, because its work crashes or fails again and again, or still runs on a shard that has moved";
        }
        if (workers.coordinator().hasLeftShardRosterForLackOfWorker()) {
            return "this pod has had workers, and none took its shards, so it has given them back; it joins again when a"
                    + " worker polls, or in some minutes; to read the state, use GET /v1/locks/" + shards.lock()
                    + "/status";
        }
        return switch (shards.obstacle().orElse(null)) {
            case SUSPENDED -> "the lock is paused, by spec.suspend or for a new number of shards";
            case RESIZING -> "the number of shards changes; this pod joins again in a moment";
            case ENDING -> "this pod ends, so it takes no shard";
            case RESIGNED -> "this pod has resigned; it joins again when its shards have gone and standDown has passed";
            case WANTS_NO_MORE -> "this pod takes no shard while it asks with more=false";
            case POLLS_TOO_SELDOM ->
                "this pod loses its shards, because "
                        + CandidateReport.askingTooSeldom(shards.pollTimeout()).message();
            case MORE_PODS_THAN_SHARDS ->
                "more pods ask than the lock has shards; raise spec.shards, or run fewer pods";
            case null ->
                switch (shards.participation()) {
                    case Participation.Absent _ ->
                        "this pod takes no part: "
                                + CandidateReport.notAsking(shards.lock()).message();
                    case Participation.Joining _ ->
                        "this pod has not joined yet; if that lasts, the Redis nodes are full or its sidecar lacks CPU";
                    case Participation.Enlisted _
                    when workers.heldTerms().stream()
                            .anyMatch(term ->
                                    !term.isHandingOver() && !term.worker().isEmpty()) ->
                        "another worker of this pod has its shards; keep polling";
                    default ->
                        "this pod has joined, and waits for shards that other pods hand over or whose leases expire; keep asking";
                };
        };
    }
}
