package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.http.EventStream.State;
import dev.holdfast.sidecar.workers.WorkerHost;
import dev.holdfast.sidecar.workers.WorkerReport;
import dev.holdfast.sidecar.workers.Workers;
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
 * Connects the {@link Workers} state machine of one lock to the lock's elections, to HTTP requests and to a timer. Use
 * it on the event loop only.
 */
final class LockWorkers implements WorkerHost {

    /**
     * An effectively infinite stall timeout for a worker's event stream. The connection of a frozen worker must stay
     * open, because only its closing shows that the worker has been killed.
     */
    static final Duration NO_TIMEOUT = Duration.ofDays(3650);

    /**
     * The maximum stand-down after a worker resigns while other workers of this pod want the lock. Other pods still get
     * this head start, because this pod's other workers may be about to exit too.
     */
    private static final Duration HEAD_START = Duration.ofMillis(500);

    /**
     * For this many standby checks, one per second, a CPU-starved pod hands over only to a pod that is not starved.
     * Starvation makes workers look unresponsive, so two starved pods would otherwise pass their locks back and forth,
     * which takes all their CPU.
     */
    private static final int CHECKS_WHILE_STARVED = 30;

    private final Context context;
    private final BooleanSupplier lacksCpu;
    private final Supplier<List<Election>> elections;
    private final Optional<Shards> shards;
    private final Consumer<WorkerReport> onReport;
    private final Election first;
    private final long origin;
    private final Workers workers;

    /** The worker id for each event stream that a single worker has opened as its dedicated connection. */
    private final Map<EventStream, String> streams = new HashMap<>();

    /**
     * The callbacks that ask a worker to poll, one for each worker that uses the shared {@link ProcessStream} of its
     * process.
     */
    private final Set<Runnable> wakers = new HashSet<>();

    private long wakeUps;
    private int standbyChecks;
    private boolean isChecking;
    private long timer = -1;
    private long timerAt = Long.MAX_VALUE;

    /**
     * Creates the adapter. Call it after saved terms are resumed, on the thread that starts the server.
     *
     * @param shards empty for a Leader lock
     */
    private LockWorkers(
            Context context,
            Supplier<List<Election>> elections,
            Optional<Shards> shards,
            ApiServer.WorkerSettings settings) {
        this.context = context;
        this.elections = elections;
        this.shards = shards;
        this.lacksCpu = settings.lacksCpu();
        this.first = elections.get().getFirst();
        this.origin = first.now().monotonic();
        String lock = shards.map(Shards::lock).orElseGet(first::lock);
        this.onReport = report -> settings.onReport().accept(lock, report);
        this.workers = new Workers(
                shards.isPresent() ? Workers.Kind.SHARDS : settings.ofLeaderLocks(),
                this,
                settings.histories().getOrDefault(lock, WorkerReport.History.NONE));
        later(workers::update);
    }

    /** Creates the adapter for a Leader lock. Call it before the election starts. */
    static LockWorkers of(Context context, Election election, ApiServer.WorkerSettings settings) {
        LockWorkers workers = new LockWorkers(context, () -> List.of(election), Optional.empty(), settings);
        workers.follow(election);
        return workers;
    }

    /** Creates the adapter for a Shards lock. Call it before the shards start. */
    static LockWorkers of(Context context, Shards shards, ApiServer.WorkerSettings settings) {
        LockWorkers workers = new LockWorkers(context, shards::elections, Optional.of(shards), settings);
        shards.forEachElection((election, _) -> workers.follow(election));
        return workers;
    }

    private void follow(Election election) {
        election.observe(event -> {
            switch (event) {
                case ElectionEvent.Acquired _, ElectionEvent.HandingOver _, ElectionEvent.Lost _ ->
                    later(workers::update);
                default -> {}
            }
        });
    }

    Workers state() {
        assert Context.isOnEventLoopThread();
        return workers;
    }

    /**
     * Checks the limit on workers per lock. If the request's worker would exceed it, responds with status 429 and
     * returns false.
     */
    boolean admits(Call call) {
        boolean admits =
                call.worker().map(worker -> workers.admits(worker.id())).orElse(true);
        if (!admits) {
            call.refuse(new Problem(
                    429,
                    "Too Many Requests",
                    "a lock has at most " + Workers.MOST + " workers; send the same id with each request of a worker"));
        }
        return admits;
    }

    /**
     * Records a request without a worker id as demand for this Leader lock, until the call completes. Does nothing for
     * a worker's request.
     */
    void onRequest(Call call) {
        if (call.worker().isEmpty()) {
            call.atEnd(workers.onClaim());
        }
    }

    /**
     * Returns the leadership state for a request without a worker id, and grants validity. If a worker has the term,
     * the validity may be capped, so that a health check cannot keep the lock for a frozen worker.
     */
    Leadership promise(Election election) {
        return election.term()
                .flatMap(workers::limitWithoutId)
                .map(election::promise)
                .orElseGet(election::promise);
    }

    /**
     * Returns the leadership state as one worker sees it, given that worker's validity for each term. If this pod leads
     * but the worker has no validity for the term, the worker is shown as a standby, with its own pod as the holder.
     */
    static Leadership view(Election election, Map<ActiveTerm, Duration> validity) {
        Leadership now = election.leadership();
        if (!(now instanceof Leadership.Leading it)) {
            return now;
        }
        return term(election, it.fencingToken())
                .map(validity::get)
                .filter(Duration::isPositive)
                .map(validFor -> shorter(validFor, it.validFor()))
                .<Leadership>map(validFor ->
                        new Leadership.Leading(it.fencingToken(), it.slot(), validFor, it.since(), it.handingOver()))
                .orElseGet(
                        () -> new Leadership.Following(Optional.of(new Holder(election.holder(), it.fencingToken()))));
    }

    /**
     * Returns a function that gives the leadership state for the response to a resignation. A worker sees only its
     * remaining validity, and is not assigned a new term.
     */
    Function<Election, Leadership> afterResignation(Call call) {
        var own = call.worker().map(worker -> workers.validityOf(worker.id()));
        return election -> own.isPresent() ? view(election, own.get()) : promise(election);
    }

    /** Whether the caller may start a hand-over. A worker may do so only if the current term is assigned to it. */
    boolean mayHandOver(Call call, Election election) {
        return call.worker().isEmpty() || call.workerId().equals(election.term().map(ActiveTerm::worker));
    }

    /**
     * Ends the calling worker's assignment to the term with this fencing token. Returns false if the term is not
     * assigned to that worker, and true for a request without a worker id.
     */
    boolean resign(Optional<String> worker, Election election, long token) {
        return worker.map(id -> workers.resign(id, term(election, token))).orElse(true);
    }

    /**
     * Records that the calling worker resigns this shard, which may count as a failure of its work. Returns false if
     * the pod should now accept no more shards. For a request without a worker id, it always returns true.
     */
    boolean takesShardsAfter(Call call, Election election, int shard, long token) {
        call.worker()
                .ifPresent(worker ->
                        term(election, token).ifPresent(term -> workers.onShardResigning(worker.id(), shard, term)));
        return call.worker().isEmpty() || workers.takesShards();
    }

    /**
     * Returns how long this pod does not campaign after the caller resigns. The requested time is capped if other
     * workers of this pod want the lock, so that they are not locked out.
     */
    Optional<Duration> standDown(Call call, Optional<Duration> requested) {
        boolean othersWait = call.worker()
                .filter(worker -> workers.isWantedByOthers(worker.id()))
                .isPresent();
        return othersWait ? Optional.of(shorter(requested.orElse(HEAD_START), HEAD_START)) : requested;
    }

    private static Duration shorter(Duration one, Duration other) {
        return one.compareTo(other) < 0 ? one : other;
    }

    private static Optional<ActiveTerm> term(Election election, long token) {
        return election.term().filter(term -> term.fencingToken() == token);
    }

    /**
     * Serves a worker's dedicated event stream. Its events ask the worker to poll, and its closing shows that the
     * worker has exited.
     */
    void stream(Call call, String worker) {
        if (!call.mayWait()) {
            return;
        }
        EventStream stream = new EventStream(call, new WakeUps(), NO_TIMEOUT);
        HangUpWatch watch = HangUpWatch.of(call);
        streams.put(stream, worker);
        workers.onConnected(worker);
        call.atEnd(() -> {
            streams.remove(stream);
            workers.onDisconnected(worker, watch.ending());
        });
        stream.start();
    }

    /**
     * Registers a worker that uses the shared event stream of its process.
     *
     * @param wake asks the worker to poll; must not call back into this object
     * @return the callback to run when the worker stops using that stream
     */
    Consumer<Workers.Close> connect(String worker, Runnable wake) {
        wakers.add(wake);
        workers.onConnected(worker);
        return close -> {
            wakers.remove(wake);
            workers.onDisconnected(worker, close);
        };
    }

    /**
     * Closes a worker's dedicated event stream from the sidecar's side, after the worker has moved to the stream of its
     * process. If the worker closed it, that would signal that its work has ended.
     */
    void endDedicatedConnection(String worker) {
        if (streams.containsValue(worker)) {
            Map.copyOf(streams).forEach((stream, its) -> {
                if (its.equals(worker)) {
                    stream.finish();
                }
            });
        }
    }

    @Override
    public long now() {
        return first.now().monotonic() - origin;
    }

    @Override
    public List<ActiveTerm> terms() {
        return elections.get().stream().flatMap(each -> each.term().stream()).toList();
    }

    @Override
    public Duration leaseDuration() {
        return first.settings().leaseDuration();
    }

    @Override
    public Duration lockDelay() {
        return first.settings().lockDelay();
    }

    @Override
    public void updateWithin(long nanos) {
        if (now() + nanos < timerAt) {
            timerAt = now() + nanos;
            context.owner().cancelTimer(timer);
            timer = context.owner().setTimer(Math.max(nanos, 0) / 1_000_000 + 1, _ -> {
                timerAt = Long.MAX_VALUE;
                workers.update();
            });
        }
    }

    /**
     * Asks all connected workers to poll. The write is deferred, so that a burst of shard changes produces only one
     * event.
     */
    @Override
    public void wakeWorkers() {
        wakeUps++;
        wakers.forEach(Runnable::run);
        if (!streams.isEmpty()) {
            later(() -> List.copyOf(streams.keySet()).forEach(EventStream::poke));
        }
    }

    @Override
    public void checkForStandby(Consumer<Boolean> result) {
        if (isChecking) {
            return; // With overloaded Redis nodes, the previous check may still be in flight.
        }
        isChecking = true;
        boolean waitsForOwn = lacksCpu.getAsBoolean() && standbyChecks++ < CHECKS_WHILE_STARVED;
        first.isBetterWaiting(waitsForOwn ? Standing.DEGRADED : Standing.FAILING)
                .thenAccept(isWaiting -> later(() -> {
                    isChecking = false;
                    result.accept(isWaiting);
                }));
    }

    @Override
    public boolean hasOtherMember(boolean thatTakes) {
        return shards.orElseThrow().hasOtherMember(thatTakes);
    }

    @Override
    public boolean hasHealthyMember(Duration minAge) {
        return shards.orElseThrow().hasHealthyMember(minAge);
    }

    @Override
    public void reportFailing(boolean isFailing) {
        shards.orElseThrow().reportFailing(isFailing);
    }

    @Override
    public void standDown(Duration time) {
        shards.orElseThrow().handOver(Optional.of(time));
    }

    @Override
    public void endSupervision() {
        first.endSupervision();
    }

    @Override
    public void onReport(WorkerReport report) {
        if (!report.haveGone()) {
            standbyChecks = 0;
        } else if (shards.isPresent() && !hasResigned()) {
            standDown(Duration.ZERO); // Leave now, or the pod would get shards for 10 s after the last poll.
        }
        onReport.accept(report);
    }

    /**
     * Whether this pod has resigned from a Shards lock, so that it has left the roster and a poll cannot rejoin it yet.
     */
    boolean hasResigned() {
        return shards.flatMap(Shards::obstacle).equals(Optional.of(Shards.Obstacle.RESIGNED));
    }

    private void later(Runnable task) {
        try {
            context.runOnContext(_ -> task.run());
        } catch (RejectedExecutionException _) {
            // The event loop has shut down, because the process is exiting.
        }
    }

    private final class WakeUps implements EventStream.Source {
        @Override
        public State state(boolean isSent) {
            return new State(new JsonObject().put("sequence", wakeUps), false);
        }

        @Override
        public Optional<String> event(@Nullable State before, State now) {
            return now.equals(before) ? Optional.empty() : Optional.of("poll");
        }

        /**
         * Disables keep-alive comments. The poll responses already show the worker that the sidecar is alive, and
         * comments would nearly double the wake-ups of both processes.
         */
        @Override
        public boolean needsComments() {
            return false;
        }
    }
}
