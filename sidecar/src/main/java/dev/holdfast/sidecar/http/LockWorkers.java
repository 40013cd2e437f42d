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

/** Connects the {@link Workers} of one lock to its elections, to requests and to a timer. Use it on the event loop only. */
final class LockWorkers implements WorkerHost {

    /** Only an open connection can show that a frozen worker has been killed. */
    static final Duration NO_TIMEOUT = Duration.ofDays(3650);

    /** After a resignation, other pods go first for this long. This pod's other workers may be about to end as well. */
    private static final Duration HEAD_START = Duration.ofMillis(500);

    /**
     * Workers fall silent in a pod that lacks CPU, and two such pods would pass their locks back and forth, which takes all
     * their CPU. So for this many checks, one each second, such a pod hands over only to one that has enough.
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

    /** The dedicated connections, with the ids of their workers. */
    private final Map<EventStream, String> streams = new HashMap<>();

    /** One for each worker with a {@link ProcessStream}. */
    private final Set<Runnable> wakers = new HashSet<>();

    private long wakeUps;
    private int standbyChecks;
    private boolean isChecking;
    private long timer = -1;
    private long timerAt = Long.MAX_VALUE;

    /**
     * Create it after the terms are resumed, on the thread that starts the server.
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

    /** Create it before the election starts. */
    static LockWorkers of(Context context, Election election, ApiServer.WorkerSettings settings) {
        LockWorkers workers = new LockWorkers(context, () -> List.of(election), Optional.empty(), settings);
        workers.follow(election);
        return workers;
    }

    /** Create it before the shards start. */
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

    /** Refuses the request and returns false if its worker is one too many. */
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

    /** Call it for each request with which an application asks for a Leader lock. */
    void onRequest(Call call) {
        if (call.worker().isEmpty()) {
            call.atEnd(workers.onClaim());
        }
    }

    /** The state for a response to a request without an id. */
    Leadership promise(Election election) {
        return election.term()
                .flatMap(workers::limitWithoutId)
                .map(election::promise)
                .orElseGet(election::promise);
    }

    /** The state for a worker with this validity. It follows its own pod if the term is not among them. */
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

    /** The state for the response to a resignation, which gives a worker no further term. */
    Function<Election, Leadership> afterResignation(Call call) {
        var own = call.worker().map(worker -> workers.validityOf(worker.id()));
        return election -> own.isPresent() ? view(election, own.get()) : promise(election);
    }

    /** False if the caller is a worker that does not have the present term. */
    boolean mayHandOver(Call call, Election election) {
        return call.worker().isEmpty() || call.workerId().equals(election.term().map(ActiveTerm::worker));
    }

    /** Takes the term with this token from the caller. Returns false if the caller is a worker that does not have it. */
    boolean resign(Optional<String> worker, Election election, long token) {
        return worker.map(id -> workers.resign(id, term(election, token))).orElse(true);
    }

    /** Notes that the caller resigns this shard. Returns false if it is a worker, and this pod must take no more. */
    boolean takesShardsAfter(Call call, Election election, int shard, long token) {
        call.worker()
                .ifPresent(worker ->
                        term(election, token).ifPresent(term -> workers.onShardResigning(worker.id(), shard, term)));
        return call.worker().isEmpty() || workers.takesShards();
    }

    /** How long this pod stands down after the caller's resignation, which must not keep its other workers from the lock. */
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

    /** Serves a worker's dedicated connection. */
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
     * Notes that a worker uses the connection of its process.
     *
     * @param wake must not call this object
     * @return what to call when the worker no longer uses it
     */
    Consumer<Workers.Close> connect(String worker, Runnable wake) {
        wakers.add(wake);
        workers.onConnected(worker);
        return close -> {
            wakers.remove(wake);
            workers.onDisconnected(worker, close);
        };
    }

    /** The worker cannot close that connection itself, because it would say that its work has ended. */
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

    /** Shards change in bursts, which cause only one event in this way. */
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
            return; // Overloaded nodes may take longer than the time between two checks.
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
            standDown(Duration.ZERO); // Otherwise shards would still come for ten seconds after the last poll.
        }
        onReport.accept(report);
    }

    /** For shards: whether this pod has left the roster, and no request joins yet. */
    boolean hasResigned() {
        return shards.flatMap(Shards::obstacle).equals(Optional.of(Shards.Obstacle.RESIGNED));
    }

    private void later(Runnable task) {
        try {
            context.runOnContext(_ -> task.run());
        } catch (RejectedExecutionException _) {
            // The process ends.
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

        /** A worker's polls show that the sidecar lives, and comments would wake both processes nearly as often again. */
        @Override
        public boolean needsComments() {
            return false;
        }
    }
}
