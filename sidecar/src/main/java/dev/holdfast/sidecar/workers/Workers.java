package dev.holdfast.sidecar.workers;

import static dev.holdfast.sidecar.workers.Assignment.NEVER;

import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.sidecar.workers.Assignment.Phase;
import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import dev.holdfast.sidecar.workers.WorkerReport.History;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Assigns each term of one lock to one worker in this pod, and hands over the terms that have no worker.
 *
 * <p><b>Problem.</b> The Redis nodes grant a lock to a pod, but a pod may run several processes, and each can crash or
 * freeze while the sidecar keeps renewing the lease. Only one of them may work under a term, and a pod in which nobody
 * works should not keep the lock from other pods.
 *
 * <p><b>Model.</b> A worker is one call of a client's {@code lead} or {@code runShards}. It sends its id with each
 * poll, and keeps one connection open. Only polls prove that it is alive, because a frozen process keeps its
 * connections. When the worker's side closes the connection, its work has ended. Each term (one per shard in a Shards
 * lock) has an {@link Assignment}, which lists the phases and their transitions. {@link AssignmentPolicy} has the rules
 * that differ between the {@linkplain Kind kinds of lock}. A request without a worker id is called anonymous, and is
 * never assigned a term.
 *
 * <p><b>Life of a term.</b>
 *
 * <ol>
 *   <li>A term begins, and the connected workers are told to poll. The first that wants a term gets it.
 *   <li>Each of its polls extends its validity, and reserves the term for it for one lease duration, because a step of
 *       its work may block for longer than the validity.
 *   <li>If the worker crashes, a worker that appears afterwards may continue with the same fencing token. After a
 *       second crash within ten minutes it may not, except with {@code WhenHeld}.
 *   <li>If the worker stops polling, the term expires once both validity and reservation have run out. The policy then
 *       hands it over, or lets a worker of this pod continue it.
 *   <li>If the worker resigns, the caller of {@link #resign} releases the term.
 * </ol>
 *
 * <p><b>Invariants.</b> At most one worker works under a term, because the term passes to another worker only after the
 * previous one has closed its connection or has expired. A worker gets validity only in the response to its own poll,
 * so a frozen worker cannot block the lock for another lease. Exclusion between pods does not depend on this class: it
 * ends terms only by a hand-over, which waits for all granted validity.
 *
 * <p><b>Threading.</b> This is a state machine without threads or I/O, and is not thread-safe. The sidecar calls it
 * only on the event loop. All {@code long} times are nanoseconds on the clock of {@link WorkerHost#now}.
 *
 * <p><b>Not guaranteed.</b> Nothing here stops a worker that keeps working after its validity has ended. Anonymous
 * callers are not excluded from each other or from the workers.
 *
 * <p>The class is not final, because its simulation overrides single rules to show that it would detect bugs in them.
 */
public class Workers {

    /** The maximum number of workers per lock. It limits the memory used for callers that send a new id each time. */
    public static final int MOST = 1000;

    /** The longest delay that a worker is told to wait before its next poll. */
    private static final long LONGEST_POLL = Duration.ofMillis(3400).toNanos();

    /**
     * How long a worker's poll may be overdue before the worker counts as unresponsive. A shard worker gets the same
     * time to stop the round of a lost shard, and to start that of a new one.
     */
    static final long GRACE = Duration.ofSeconds(2).toNanos();

    /** How often a pod without workers checks whether other pods could take its terms. */
    private static final long STANDBY_CHECK_PERIOD = Duration.ofSeconds(1).toNanos();

    /** A process that exits sooner than this after it got a term counts as crashed, even if its exit is graceful. */
    private static final long AT_ONCE = Duration.ofSeconds(1).toNanos();

    private final AssignmentPolicy policy;
    private final WorkerHost host;
    private final Map<String, Worker> workers = new HashMap<>();
    private final Map<ActiveTerm, Assignment> assignments = new LinkedHashMap<>();
    private final Crashes crashes = new Crashes();
    private final CallersWithoutId callers = new CallersWithoutId();
    private final ShardBackOff backOff;

    /** The sequence number of the newest worker. */
    private long appeared;

    private History history;

    /** Whether holdfast-run has reported that its program failed at its last start. */
    private boolean hasFailedToStart;

    private WorkerReport report = WorkerReport.FIRST;

    /** The kind of lock, which selects the {@link AssignmentPolicy}. */
    public enum Kind {
        /** A Leader lock. A term that has lost its worker ends as soon as another worker or pod wants the lock. */
        LEADER,
        /**
         * A Leader lock in a {@code WhenHeld} pod. A term that has lost its worker is continued by another worker of
         * this pod, because the pod's containers would keep running without the lock.
         */
        WHEN_HELD,
        /** A Shards lock. A term that has lost its worker ends at once. */
        SHARDS
    }

    /** Why a worker's dedicated connection was closed. */
    public enum Close {
        /** The sidecar closed the connection, so the worker may still be working. */
        BY_SIDECAR,
        /** The worker's side closed the connection, so its work has ended. If it had not resigned, it has crashed. */
        BY_WORKER,
        /** The worker's process announced a graceful exit before the connection closed. */
        BY_EXIT
    }

    /**
     * A worker's poll request.
     *
     * @param worker the worker's id
     * @param tokens the fencing tokens of the terms under which the worker still works, even if it is stopping
     * @param wantsMore whether the worker would start another term
     * @param runsOnce whether the worker is holdfast-run with {@code --once}
     */
    public record Poll(String worker, Set<Long> tokens, boolean wantsMore, boolean runsOnce) {}

    /**
     * The response to a poll.
     *
     * @param validity the granted validity of each term that the worker has
     * @param pollAfter the delay until the worker's next poll
     */
    public record Response(Map<ActiveTerm, Duration> validity, Duration pollAfter) {}

    /** The state of a worker that is connected or has polled recently. */
    private static final class Worker {
        /** The order in which this worker first appeared, counted from 1. */
        final long number;

        int connections;
        long presentUntil;
        boolean wantsMore;

        /** Whether the worker has announced that it stops working on shards. */
        boolean hasLeft;

        /**
         * Since when the worker's polls have listed a term that this pod no longer holds; {@code NEVER} if they do not.
         */
        long overrunsSince = NEVER;

        Worker(long number) {
            this.number = number;
        }
    }

    /**
     * Creates the state for one lock, including the terms that the sidecar has resumed. Call {@link #update} next.
     *
     * @param saved the worker history that the previous sidecar process of this pod has saved
     */
    public Workers(Kind kind, WorkerHost host, History saved) {
        this.host = host;
        this.backOff = new ShardBackOff(host);
        this.policy = AssignmentPolicy.of(kind, host, backOff);
        this.history = saved;
        for (ActiveTerm term : host.terms()) {
            Assignment resumed = new Assignment(term);
            resumed.validUntil = after(term.promisedFor());
            resumed.phase = Phase.UNKNOWN;
            if (!term.worker().isEmpty()) {
                resumed.phase = Phase.ASSIGNED;
                resumed.keptUntil = after(term.remainingWorkerReservation());
                resumed.assignedAt = host.now() - AT_ONCE;
                resumed.dueAt = host.now();
                history = saved == History.NONE ? History.LASTING : saved;
            }
            if (term.hasGrantedValidity()) {
                callers.assumeRequest();
            }
            assignments.put(term, resumed);
        }
    }

    /** Whether a request with this worker id can be accepted without exceeding {@link #MOST}. */
    public boolean admits(String id) {
        return workers.size() < MOST
                || workers.containsKey(id)
                || assignments.values().stream().anyMatch(each -> each.belongsTo(id));
    }

    /**
     * Handles a worker's poll: assigns it the terms that it may have, and grants or extends their validity. Workers get
     * validity in no other way, so a frozen worker gets no term.
     */
    public Response poll(Poll poll) {
        for (Assignment each : assignments.values()) {
            if (each.phase == Phase.SILENT && each.belongsTo(poll.worker()) && !isNamed(each, poll)) {
                each.stopKeeping(host.now());
            }
        }
        followTerms();
        Worker worker = worker(poll.worker());
        setWantsMore(poll.worker(), poll.wantsMore());
        worker.hasLeft &= !poll.wantsMore();
        boolean overruns = assignments.values().stream()
                        .filter(each -> isNamed(each, poll))
                        .count()
                < poll.tokens().size();
        worker.overrunsSince = overruns ? Math.min(worker.overrunsSince, host.now()) : NEVER;
        long pollAfter = pollPeriod();
        Map<ActiveTerm, Duration> validity = new HashMap<>();
        for (Assignment each : assignments.values()) {
            Duration validFor = mayHave(each, poll, worker.number) ? grant(each, poll) : Duration.ZERO;
            if (validFor.isPositive()) {
                validity.put(each.term, validFor);
                pollAfter = Math.min(pollAfter, untilNextPoll(each, validFor));
            } else if (each.phase == Phase.EXPIRED && poll.wantsMore()) {
                pollAfter = Math.min(pollAfter, policy.onPollForExpiredTerm(this, each));
            }
        }
        worker.presentUntil = host.now() + pollAfter + GRACE;
        history = poll.runsOnce() && history != History.LASTING ? History.ONCE : History.LASTING;
        update();
        return new Response(validity, Duration.ofNanos(pollAfter));
    }

    /** Whether the poll lists the term's fencing token, which means that the worker is working under that term. */
    static boolean isNamed(Assignment it, Poll poll) {
        return poll.tokens().contains(it.term.fencingToken());
    }

    /**
     * The default poll interval in nanoseconds, which is slightly longer than the lease's renewal interval. It scales
     * with the lease, so that a frozen standby is noticed in time even if the lease is short.
     */
    private long pollPeriod() {
        return Math.min(LONGEST_POLL, host.leaseDuration().toNanos() / 100 * 34);
    }

    /** The delay in nanoseconds until a term's worker should poll again, normally just after the next renewal. */
    private long untilNextPoll(Assignment it, Duration validFor) {
        long lease = host.leaseDuration().toNanos();
        long margin = lease / 50;
        // The margin gives the renewal time to finish. The minimum delay limits the poll rate when a renewal is
        // overdue, or when the worker has many shards.
        long afterRenewal = Math.max(it.dueAt - host.now() + margin, lease / 10);
        // Poll again before the validity ends, because a renewal may still succeed at the last moment.
        return Math.min(afterRenewal, Math.max(validFor.toNanos() / 2, margin));
    }

    /** Whether the polling worker may be granted validity for this term. */
    boolean mayHave(Assignment it, Poll poll, long workerNumber) {
        boolean takes = policy.acceptsNewTerm(this, poll);
        boolean isOwn = it.belongsTo(poll.worker());
        boolean replacesCrashed = takes && workerNumber > it.closedAfter;
        return switch (it.phase) {
            case VACANT -> takes;
            case UNKNOWN -> isNamed(it, poll);
            case ASSIGNED -> isOwn ? policy.mayExtendValidity(this, it, poll) : replacesCrashed;
            case SILENT -> policy.mayContinueLapsedTerm(this, it, poll);
            case EXPIRED -> replacesCrashed || policy.mayContinueLapsedTerm(this, it, poll);
            case ENDED -> false;
        };
    }

    /** Whether this worker has kept working under a term that has ended, for longer than {@link #GRACE}. */
    boolean hasHungRound(String id) {
        return hasHungRound(worker(id));
    }

    private boolean hasHungRound(Worker worker) {
        return host.now() - GRACE > worker.overrunsSince;
    }

    /** The nanoseconds until {@code lockDelay} has passed since the assignment expired; negative after that. */
    long untilDelayIsOver(Assignment it) {
        return it.expiresAt() + host.lockDelay().toNanos() - host.now();
    }

    /** Assigns the term to the polling worker and returns its validity. Returns zero if the term has none left. */
    Duration grant(Assignment it, Poll poll) {
        boolean isStopping = it.handOverEnd != NEVER && isNamed(it, poll);
        Duration validFor = isStopping ? it.term.prolong() : it.term.promise();
        if (validFor.isPositive()) {
            it.assignedAt = it.belongsTo(poll.worker()) ? it.assignedAt : host.now();
            it.term.assign(poll.worker());
            keep(it);
            it.phase = Phase.ASSIGNED;
            it.validUntil = Math.max(it.validUntil, after(validFor));
            it.dueAt = host.now() + Math.min(it.term.untilRenewal().toNanos(), LONGEST_POLL);
            it.closedAfter = NEVER;
            it.hasNoStandby = false;
        }
        return validFor;
    }

    /** Reserves the term for its worker for one lease duration from now. */
    void keep(Assignment it) {
        it.term.reserveForWorker();
        it.keptUntil = after(it.term.remainingWorkerReservation());
    }

    /**
     * Records whether the program under holdfast-run failed at its last start, which each request of holdfast-run
     * states. The next {@link #update} reports it.
     */
    public void onSupervisor(boolean hasFailed) {
        hasFailedToStart = hasFailed;
    }

    /**
     * Records the start of a request for a Leader lock that has no worker id.
     *
     * @return the callback to run when the request ends
     */
    public Runnable onClaim() {
        callers.onBegin(host.now());
        if (isDone()) {
            history = History.NONE;
            update();
        }
        followCallers();
        return () -> {
            callers.onEnd(host.now());
            followCallers();
        };
    }

    /**
     * Runs {@link #update} if anonymous requests have changed the demand, or else schedules it for the next change.
     * Most requests change nothing, and so avoid the cost of an update.
     */
    private void followCallers() {
        long now = host.now();
        if (demand(report.status()) != report.demand()) {
            update();
        } else if (callers.nextChange(now) != NEVER) {
            host.updateWithin(callers.nextChange(now) - now);
        }
    }

    /**
     * The application's demand for the lock. Anonymous requests count only if the pod has no history of workers,
     * because otherwise they may be health checks.
     */
    private Demand demand(Status status) {
        return switch (status) {
            case UNUSED -> callers.demand(host.now());
            case PRESENT -> Demand.STEADY;
            case LEAVING, ABSENT -> Demand.OCCASIONAL;
        };
    }

    /** Whether all workers of this pod were holdfast-run with {@code --once}, have exited, and have no term. */
    boolean isDone() {
        return history == History.ONCE
                && workers.isEmpty()
                && assignments.keySet().stream().allMatch(term -> term.worker().isEmpty());
    }

    /**
     * Whether this pod accepts more shards. It leaves them to other pods while its work crashes, fails or hangs. A
     * client starts no round while an old round of the same shard still runs, so a shard that returned to a hung round
     * would not be worked on.
     */
    public boolean takesShards() {
        return backOff.takesShards() && !(isAnyPresent(this::hasHungRound) && host.hasOtherMember(true));
    }

    /**
     * Records a shard failure if the worker resigns a shard without being asked to, and still wants other shards. Call
     * it before {@link #resign}.
     */
    public void onShardResigning(String id, int shard, ActiveTerm term) {
        Assignment it = assignments.get(term);
        if (it != null && it.belongsTo(id) && it.isValid() && !term.isHandingOver() && worker(id).wantsMore) {
            backOff.onFailure(id, shard, it.assignedAt);
        }
    }

    /** Whether this pod has left the shard roster for a backoff period, because no worker took its shards. */
    public boolean standsDown() {
        return backOff.standsDown();
    }

    /** Returns the remaining validity of each term of this worker, without extending it. */
    public Map<ActiveTerm, Duration> validityOf(String id) {
        Map<ActiveTerm, Duration> validity = new HashMap<>();
        for (Assignment each : assignments.values()) {
            if (each.isValid() && each.belongsTo(id)) {
                Duration own = until(each.validUntil);
                Duration saved = each.term.promisedFor();
                validity.put(each.term, own.compareTo(saved) < 0 ? own : saved);
            }
        }
        return validity;
    }

    /**
     * Returns the maximum validity that a request without a worker id may be granted; empty for no limit. Without this
     * limit, a health check could keep the lock on behalf of a frozen worker.
     */
    public Optional<Duration> limitWithoutId(ActiveTerm term) {
        Assignment it = assignments.get(term);
        if (it == null || term.worker().isEmpty()) {
            return Optional.empty();
        }
        boolean isOverdue =
                host.now() >= it.dueAt && policy.capsValidityWhenWorkerIsOverdue() && report.status() != Status.ABSENT;
        long limit = Math.min(it.handOverEnd, isOverdue ? it.validUntil : NEVER);
        return limit == NEVER ? Optional.empty() : Optional.of(until(limit));
    }

    /**
     * Records that a worker has stopped working under a term.
     *
     * @param term the resigned term; empty if this pod no longer holds it
     * @return whether the term was assigned to this worker. If so, the caller must release it
     */
    public boolean resign(String id, Optional<ActiveTerm> term) {
        followTerms();
        worker(id).wantsMore |= policy.wantsNewTermAfterResigning();
        // Knowing the token does not prove ownership, because an older sidecar gave it to all workers of the pod.
        Optional<Assignment> own = term.map(assignments::get).filter(it -> it.belongsTo(id));
        own.ifPresent(it -> it.phase = Phase.ENDED);
        update();
        return own.isPresent();
    }

    /** Records that a worker wants no more shards. Returns whether it was this pod's last worker. */
    public boolean leave(String id) {
        setWantsMore(id, false);
        worker(id).hasLeft = true;
        update();
        // Check the assignments too: after a sidecar restart, a worker can own shards before its first poll.
        return !isAnyPresent(other -> !other.hasLeft)
                && assignments.values().stream().noneMatch(it -> it.isKept() && !it.belongsTo(id));
    }

    private void setWantsMore(String id, boolean wantsMore) {
        if (worker(id).wantsMore && !wantsMore) {
            backOff.onStop(id);
        }
        worker(id).wantsMore = wantsMore;
    }

    /** Whether a responsive worker other than this one wants a term. */
    public boolean isWantedByOthers(String id) {
        Worker own = workers.get(id);
        return isAnyPresent(other -> other != own && other.wantsMore);
    }

    /**
     * Records that a worker has opened its dedicated connection. That does not make the worker count as responsive,
     * because the connection stays open when the worker freezes.
     */
    public void onConnected(String id) {
        worker(id).connections++;
        crashes.retract(id);
        termsOf(id).forEach(each -> each.closedAfter = NEVER);
    }

    /**
     * Records that a worker's connection has closed. If it was the last one, and the sidecar did not close it, the
     * worker is forgotten and a new worker may continue its terms, except in a crash loop.
     */
    public void onDisconnected(String id, Close close) {
        if (--worker(id).connections == 0 && close != Close.BY_SIDECAR) {
            workers.remove(id);
            List<Assignment> own = termsOf(id);
            boolean isLoop = own.stream().anyMatch(each -> isCrash(each, close)) && crashes.add(id, host.now());
            if (isLoop) {
                policy.onCrashLoop();
            }
            for (Assignment each : own) {
                each.stopKeeping(host.now());
                each.closedAfter = isLoop ? Assignment.ALL : appeared;
            }
        }
        update();
    }

    boolean isCrash(Assignment it, Close close) {
        return policy.detectsCrashLoops()
                && it.phase != Phase.ENDED
                && !it.term.isHandingOver()
                && (close != Close.BY_EXIT || host.now() - it.assignedAt < AT_ONCE);
    }

    private List<Assignment> termsOf(String id) {
        return assignments.values().stream().filter(each -> each.belongsTo(id)).toList();
    }

    /**
     * Applies timeouts and changes of the terms, schedules the next update, and reports the state if it has changed.
     * Call it when a term begins, starts a hand-over or ends, and when {@link WorkerHost#updateWithin} requests it.
     */
    public void update() {
        long now = host.now();
        followTerms();
        workers.values().removeIf(each -> each.connections == 0 && each.presentUntil <= now);
        boolean isAbsent = isAbsent();
        long next = Math.min(callers.nextChange(now), now < crashes.loopEnd() ? crashes.loopEnd() : NEVER);
        for (Assignment each : assignments.values()) {
            if (each.hasWorker()) {
                next = Math.min(next, each.isValid() ? each.validUntil : each.expiresAt());
            } else if (policy.offersIdleTerms() && isIdle(each)) {
                offer(each);
                next = Math.min(next, each.nextStandbyCheck);
            }
        }
        if (backOff.givesWay()) {
            assignments.keySet().forEach(term -> term.handOver(false));
        }
        if (backOff.update(isAnyPresent(_ -> true))) {
            next = Math.min(next, now + STANDBY_CHECK_PERIOD);
        }
        for (Worker each : workers.values()) {
            next = Math.min(next, each.presentUntil > now ? each.presentUntil : NEVER);
        }
        if (next != NEVER) {
            host.updateWithin(next - now);
        }
        if (isDone()) {
            hasFailedToStart = false;
            host.endSupervision();
        }
        Status status = status(isAbsent);
        report(new WorkerReport(status, history, now < crashes.loopEnd(), hasFailedToStart, demand(status)));
    }

    private Status status(boolean isAbsent) {
        if (history == History.NONE) {
            return Status.UNUSED;
        }
        boolean mayMove = policy.isLookingForStandby(assignments.values());
        return !isAbsent ? Status.PRESENT : mayMove ? Status.LEAVING : Status.ABSENT;
    }

    /** Adds and removes assignments to match the terms that the pod holds, and applies their timeouts. */
    private void followTerms() {
        List<ActiveTerm> terms = host.terms();
        if (assignments.keySet().retainAll(Set.copyOf(terms))) {
            host.wakeWorkers();
        }
        for (ActiveTerm term : terms) {
            Assignment it = assignments.get(term);
            if (it == null) {
                it = new Assignment(term);
                assignments.put(term, it);
                requestPolls();
            }
            if (it.handOverEnd == NEVER && term.isHandingOver()) {
                it.handOverEnd = after(term.promisedFor());
                host.wakeWorkers();
            }
            if (it.hasWorker() && host.now() >= it.expiresAt()) {
                expire(it);
            } else if (it.isValid() && host.now() >= it.validUntil) {
                it.phase = Phase.SILENT;
            }
        }
    }

    void expire(Assignment it) {
        it.phase = history == History.NONE ? Phase.VACANT : Phase.EXPIRED;
        if (it.phase == Phase.EXPIRED) {
            policy.onExpired(this, it);
        }
        requestPolls();
    }

    /**
     * Tells the connected workers to poll now, because a term needs a worker. Those that do not poll within
     * {@link #GRACE} count as unresponsive, even if their regular poll is not due yet.
     */
    private void requestPolls() {
        for (Worker each : workers.values()) {
            each.presentUntil = Math.min(each.presentUntil, each.connections > 0 ? host.now() + GRACE : NEVER);
        }
        host.wakeWorkers();
    }

    /** Offers a term without a worker to other pods, at most once per {@link #STANDBY_CHECK_PERIOD}. */
    void offer(Assignment it) {
        if (host.now() >= it.nextStandbyCheck) {
            it.nextStandbyCheck = host.now() + STANDBY_CHECK_PERIOD;
            policy.offerIdleTerm(this, it);
        }
    }

    void onStandbyCheck(Assignment it, boolean isWaiting) {
        if (isIdle(it)) {
            it.hasNoStandby = !isWaiting;
            if (isWaiting) {
                end(it);
            }
            update();
        }
    }

    /** Starts the hand-over of a term. If its worker expired and may still work, {@code lockDelay} applies. */
    void end(Assignment it) {
        it.term.handOver(it.phase == Phase.EXPIRED);
        it.phase = Phase.ENDED;
    }

    /**
     * Whether the term has no worker, and no worker in this pod could take it. A standby worker in this pod is
     * preferred over another pod, because that pod may have no worker yet.
     */
    private boolean isIdle(Assignment it) {
        return (it.phase == Phase.EXPIRED || it.phase == Phase.VACANT) && isAbsent();
    }

    /**
     * Whether this pod has had workers, but now has none that has a term or could take one. A Leader lock's worker that
     * is still working after its term has ended cannot start another term, so it does not count.
     */
    boolean isAbsent() {
        return history != History.NONE
                && assignments.values().stream().noneMatch(Assignment::hasWorker)
                && !isAnyPresent(each -> each.wantsMore || policy.countsWorkersThatWantNoTerm());
    }

    private boolean isAnyPresent(Predicate<Worker> test) {
        long now = host.now();
        return workers.values().stream().anyMatch(each -> each.presentUntil > now && test.test(each));
    }

    private void report(WorkerReport now) {
        if (!report.equals(now)) {
            report = now;
            host.onReport(now);
        }
    }

    private Worker worker(String id) {
        return workers.computeIfAbsent(id, _ -> new Worker(++appeared));
    }

    private long after(Duration time) {
        return host.now() + time.toNanos();
    }

    private Duration until(long time) {
        return Duration.ofNanos(Math.max(0, time - host.now()));
    }
}
