package dev.holdfast.sidecar.http.locks;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import dev.holdfast.sidecar.workers.WorkerHost;
import dev.holdfast.sidecar.workers.WorkerReport;
import io.vertx.core.Context;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the application's workers for one lock. It connects the {@link WorkerCoordinator} state machine to the lock's
 * elections, to HTTP requests and to a timer. Use it on the event loop only.
 */
public final class LockWorkers implements WorkerHost {

    /**
     * An effectively infinite timeout for a worker that has stopped reading its event stream. The sidecar must not
     * close the connection of a frozen worker, because it would then never learn when that worker is killed.
     */
    public static final Duration INFINITE_STALL_TIMEOUT = Duration.ofDays(3650);

    /**
     * How long this pod stops campaigning, at most, when one worker resigns while another of its workers wants the
     * lock. The delay lets other pods go first, because this pod's remaining workers may be about to exit too.
     */
    private static final Duration MAX_STAND_DOWN_WITH_WAITER = Duration.ofMillis(500);

    /**
     * How many times a CPU-starved pod checks for a standby that is not starved, before it also hands over to a starved
     * one. It checks once per second. Starvation makes workers look unresponsive, so two starved pods would otherwise
     * pass their locks back and forth, which takes all their CPU.
     */
    private static final int MAX_CHECKS_FOR_STARVED_POD = 30;

    private final Context context;
    private final BooleanSupplier isCpuStarved;
    private final Supplier<List<InternalElection>> elections;
    private final Optional<Shards> shards;
    private final Consumer<WorkerReport> onReport;
    private final InternalElection firstElection;
    private final long clockOriginNanos;
    private final WorkerCoordinator workerCoordinator;

    /** The event streams that each belong to a single worker, mapped to that worker's id. */
    private final Map<EventStream, String> workerIdsByStream = new HashMap<>();

    /**
     * The callbacks that ask a worker to poll. There is one for each worker that shares the {@code ProcessStream} of
     * its process.
     */
    private final Set<Runnable> callbacksThatAskWorkersToPoll = new HashSet<>();

    private long pollEventSequenceNumber;
    private int checksForStandbyPodWhileCpuStarved;
    private boolean isCheckForStandbyPodInFlight;
    private long coordinatorUpdateTimerId = -1;
    private long nextCoordinatorUpdateAtNanos = Long.MAX_VALUE;

    /**
     * Creates the worker tracking for one lock. Call it after the terms of a previous sidecar process are resumed, on
     * the thread that starts the server.
     *
     * @param shards empty for a Leader lock
     */
    private LockWorkers(
            Context context,
            Supplier<List<InternalElection>> elections,
            Optional<Shards> shards,
            WorkerSettings settings) {
        this.context = context;
        this.elections = elections;
        this.shards = shards;
        this.isCpuStarved = settings.isCpuStarved();
        this.firstElection = elections.get().getFirst();
        this.clockOriginNanos = firstElection.now().monotonic();
        String lock = shards.map(Shards::lock).orElseGet(firstElection::lock);
        this.onReport = report -> settings.onWorkerReport().accept(lock, report);
        this.workerCoordinator = new WorkerCoordinator(
                shards.isPresent() ? WorkerCoordinator.LockKind.SHARDS : settings.leaderLockKind(),
                this,
                settings.savedHistoriesByLock().getOrDefault(lock, WorkerReport.History.NONE));
        runLater(workerCoordinator::update);
    }

    /** Creates the worker tracking for a Leader lock. Call it before the election starts. */
    static LockWorkers of(Context context, InternalElection election, WorkerSettings settings) {
        LockWorkers workers = new LockWorkers(context, () -> List.of(election), Optional.empty(), settings);
        workers.observeElection(election);
        return workers;
    }

    /** Creates the worker tracking for a Shards lock. Call it before the shards start. */
    static LockWorkers of(Context context, Shards shards, WorkerSettings settings) {
        LockWorkers workers = new LockWorkers(context, shards::elections, Optional.of(shards), settings);
        shards.forEachElection((election, _) -> workers.observeElection(election));
        return workers;
    }

    private void observeElection(InternalElection election) {
        election.observe(event -> {
            switch (event) {
                case ElectionEvent.Acquired _, ElectionEvent.HandingOver _, ElectionEvent.Lost _ ->
                    runLater(workerCoordinator::update);
                default -> {}
            }
        });
    }

    public WorkerCoordinator coordinator() {
        assert Context.isOnEventLoopThread();
        return workerCoordinator;
    }

    /**
     * Checks the limit on workers per lock. If the request's worker would exceed it, responds with status 429 and
     * returns false.
     */
    boolean checkWorkerLimitOrReject(Call call) {
        boolean admits = call.workerHeaders()
                .map(worker -> workerCoordinator.isWithinWorkerLimit(worker.id()))
                .orElse(true);
        if (!admits) {
            call.reject(new Problem(
                    429,
                    "Too Many Requests",
                    "a lock has at most " + WorkerCoordinator.MAX_WORKERS
                            + " workers; send the same id with each request of a worker"));
        }
        return admits;
    }

    /**
     * Counts a request without a worker id as a sign that the application wants this Leader lock, until the call
     * completes. Does nothing for a worker's request.
     */
    public void recordRequestWithoutWorkerId(Call call) {
        if (call.workerHeaders().isEmpty()) {
            call.onCompletion(workerCoordinator.beginAnonymousRequest());
        }
    }

    /**
     * Returns the leadership state for a request without a worker id, and grants validity. If the term is assigned to a
     * worker, the validity may be capped. Otherwise repeated requests, such as health checks, could keep the lock in
     * this pod while that worker is frozen.
     */
    Leadership grantValidityToRequestWithoutWorkerId(InternalElection election) {
        return election.term()
                .flatMap(workerCoordinator::anonymousValidityLimit)
                .map(election::promise)
                .orElseGet(election::promise);
    }

    /**
     * Returns the leadership state as one worker sees it, given that worker's validity for each term. Only a worker
     * with validity for the current term is shown as the leader. The other workers of a leading pod are shown as
     * standbys, with their own pod as the holder.
     */
    public static Leadership leadershipForWorker(InternalElection election, Map<ActiveTerm, Duration> validity) {
        Leadership current = election.leadership();
        if (!(current instanceof Leadership.Leading it)) {
            return current;
        }
        return findTerm(election, it.fencingToken())
                .map(validity::get)
                .filter(Duration::isPositive)
                .map(validFor -> min(validFor, it.validFor()))
                .<Leadership>map(validFor ->
                        new Leadership.Leading(it.fencingToken(), it.slot(), validFor, it.since(), it.handingOver()))
                .orElseGet(
                        () -> new Leadership.Following(Optional.of(new Holder(election.holder(), it.fencingToken()))));
    }

    /**
     * Returns a function that gives the leadership state for the response to a resignation. A worker sees only its
     * remaining validity, and is not assigned a new term.
     */
    public Function<InternalElection, Leadership> leadershipAfterResignation(Call call) {
        var own = call.workerHeaders().map(worker -> workerCoordinator.remainingValidityOf(worker.id()));
        return election -> own.isPresent()
                ? leadershipForWorker(election, own.get())
                : grantValidityToRequestWithoutWorkerId(election);
    }

    /** Whether the caller may start a hand-over. A worker may do so only if the current term is assigned to it. */
    public boolean mayCallerStartHandOver(Call call, InternalElection election) {
        return call.workerHeaders().isEmpty()
                || call.workerId().equals(election.term().map(ActiveTerm::worker));
    }

    /**
     * Records that a resigning worker has stopped working under the term with this fencing token.
     *
     * @param worker the worker id; empty if the request has none
     * @return whether the resignation may proceed. False if the term is not assigned to that worker, and always true
     *     for a request without a worker id
     */
    public boolean endAssignmentOfResigningWorker(Optional<String> worker, InternalElection election, long token) {
        return worker.map(id -> workerCoordinator.resign(id, findTerm(election, token)))
                .orElse(true);
    }

    /**
     * Records that the calling worker resigns this shard, which may count as a failure of its work. Returns false if
     * the pod should now accept no more shards. For a request without a worker id, it always returns true.
     */
    public boolean recordShardResignation(Call call, InternalElection election, int shard, long token) {
        call.workerHeaders()
                .ifPresent(worker -> findTerm(election, token)
                        .ifPresent(term -> workerCoordinator.onShardResigning(worker.id(), shard, term)));
        return call.workerHeaders().isEmpty() || workerCoordinator.acceptsShards();
    }

    /**
     * Returns how long this pod does not campaign after the caller resigns. If other workers of this pod want the lock,
     * the requested time is capped, because they would have to wait too.
     */
    public Optional<Duration> standDownAfterResignation(Call call, Optional<Duration> requested) {
        boolean othersWait = call.workerHeaders()
                .filter(worker -> workerCoordinator.isTermWantedByOtherWorker(worker.id()))
                .isPresent();
        return othersWait
                ? Optional.of(min(requested.orElse(MAX_STAND_DOWN_WITH_WAITER), MAX_STAND_DOWN_WITH_WAITER))
                : requested;
    }

    private static Duration min(Duration one, Duration other) {
        return one.compareTo(other) < 0 ? one : other;
    }

    private static Optional<ActiveTerm> findTerm(InternalElection election, long token) {
        return election.term().filter(term -> term.fencingToken() == token);
    }

    /**
     * Serves a worker's dedicated event stream. Its events ask the worker to poll, and its closing shows that the
     * worker has exited.
     */
    public void serveDedicatedWorkerEventStream(Call call, String worker) {
        if (!call.tryReserveWaitingCallCapacity()) {
            return;
        }
        EventStream stream = new EventStream(call, new PollEventSource(), INFINITE_STALL_TIMEOUT);
        DisconnectDetector watch = DisconnectDetector.install(call);
        workerIdsByStream.put(stream, worker);
        workerCoordinator.onConnected(worker);
        call.onCompletion(() -> {
            workerIdsByStream.remove(stream);
            workerCoordinator.onDisconnected(worker, watch.closeReason());
        });
        stream.start();
    }

    /**
     * Registers a worker that uses the shared event stream of its process.
     *
     * @param promptToPoll asks the worker to poll; must not call back into this object
     * @return the callback to run when the worker stops using that stream
     */
    public Consumer<WorkerCoordinator.DisconnectCause> connectViaProcessStream(String worker, Runnable promptToPoll) {
        callbacksThatAskWorkersToPoll.add(promptToPoll);
        workerCoordinator.onConnected(worker);
        return disconnectCause -> {
            callbacksThatAskWorkersToPoll.remove(promptToPoll);
            workerCoordinator.onDisconnected(worker, disconnectCause);
        };
    }

    /**
     * Closes a worker's dedicated event stream, after the worker has switched to the stream that all workers of its
     * process share. The sidecar must do the closing, because it interprets a close by the worker as the end of that
     * worker's work.
     */
    public void closeDedicatedWorkerEventStream(String worker) {
        if (workerIdsByStream.containsValue(worker)) {
            Map.copyOf(workerIdsByStream).forEach((stream, streamWorker) -> {
                if (streamWorker.equals(worker)) {
                    stream.finish();
                }
            });
        }
    }

    @Override
    public long now() {
        return firstElection.now().monotonic() - clockOriginNanos;
    }

    @Override
    public List<ActiveTerm> heldTerms() {
        return elections.get().stream().flatMap(each -> each.term().stream()).toList();
    }

    @Override
    public Duration leaseDuration() {
        return firstElection.settings().leaseDuration();
    }

    @Override
    public Duration lockDelay() {
        return firstElection.settings().lockDelay();
    }

    @Override
    public void scheduleUpdateWithin(long nanos) {
        if (now() + nanos < nextCoordinatorUpdateAtNanos) {
            nextCoordinatorUpdateAtNanos = now() + nanos;
            context.owner().cancelTimer(coordinatorUpdateTimerId);
            coordinatorUpdateTimerId = context.owner().setTimer(Math.max(nanos, 0) / 1_000_000 + 1, _ -> {
                nextCoordinatorUpdateAtNanos = Long.MAX_VALUE;
                workerCoordinator.update();
            });
        }
    }

    /**
     * Asks all connected workers to poll. The write is deferred, so that a burst of shard changes produces only one
     * event.
     */
    @Override
    public void notifyWorkersToPoll() {
        pollEventSequenceNumber++;
        callbacksThatAskWorkersToPoll.forEach(Runnable::run);
        if (!workerIdsByStream.isEmpty()) {
            runLater(() -> List.copyOf(workerIdsByStream.keySet()).forEach(EventStream::sendIfChanged));
        }
    }

    @Override
    public void checkForStandbyPod(Consumer<Boolean> result) {
        if (isCheckForStandbyPodInFlight) {
            return; // With overloaded Redis nodes, the previous check may still be in flight.
        }
        isCheckForStandbyPodInFlight = true;
        boolean needsUnstarvedStandby =
                isCpuStarved.getAsBoolean() && checksForStandbyPodWhileCpuStarved++ < MAX_CHECKS_FOR_STARVED_POD;
        firstElection
                .isBetterWaiting(needsUnstarvedStandby ? CandidatePriority.DEGRADED : CandidatePriority.FAILING)
                .thenAccept(isWaiting -> runLater(() -> {
                    isCheckForStandbyPodInFlight = false;
                    result.accept(isWaiting);
                }));
    }

    @Override
    public boolean hasOtherPodInShardRoster(boolean mustAcceptShards) {
        return shards.orElseThrow().hasOtherMember(mustAcceptShards);
    }

    @Override
    public boolean hasOtherHealthyPodInShardRoster(Duration minAge) {
        return shards.orElseThrow().hasHealthyMember(minAge);
    }

    @Override
    public void reportFailingToOtherPods(boolean isFailing) {
        shards.orElseThrow().reportFailing(isFailing);
    }

    @Override
    public void leaveShardRosterFor(Duration time) {
        shards.orElseThrow().handOver(Optional.of(time));
    }

    @Override
    public void onLastOneShotWorkerExited() {
        firstElection.endSupervision();
    }

    @Override
    public void onReport(WorkerReport report) {
        if (!report.areAllWorkersGone()) {
            checksForStandbyPodWhileCpuStarved = 0;
        } else if (shards.isPresent() && !hasPodResignedFromShardsLock()) {
            // No worker is left to process shards, so remove this pod now from the list of pods that share them.
            // Otherwise this pod would keep getting shards for at least 10 s after the application's last poll.
            leaveShardRosterFor(Duration.ZERO);
        }
        onReport.accept(report);
    }

    /**
     * Whether this pod has resigned from a Shards lock, and may not rejoin yet. Until then, its polls get it no shards.
     */
    boolean hasPodResignedFromShardsLock() {
        return shards.flatMap(Shards::obstacle).equals(Optional.of(Shards.Obstacle.RESIGNED));
    }

    private void runLater(Runnable task) {
        try {
            context.runOnContext(_ -> task.run());
        } catch (RejectedExecutionException _) {
            // The event loop has shut down, because the process is exiting.
        }
    }

    private final class PollEventSource implements EventStream.Source {
        @Override
        public State state(boolean willBeSent) {
            return new State(new JsonObject().put("sequence", pollEventSequenceNumber), false);
        }

        @Override
        public Optional<String> eventName(@Nullable State before, State current) {
            return current.equals(before) ? Optional.empty() : Optional.of("poll");
        }

        /**
         * Disables keep-alive comments. The poll responses already show the worker that the sidecar is alive, and
         * comments would nearly double the wake-ups of both processes.
         */
        @Override
        public boolean needsKeepAlive() {
            return false;
        }
    }
}
