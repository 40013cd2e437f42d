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
 * Gives each term of one lock to one worker, and gives up the terms under which nobody works. It is a state machine without
 * a thread, so use it on only one. Exclusion between pods does not depend on it, because it ends terms only by a hand-over,
 * which waits for all validity.
 *
 * <p>The class is not final, because its test overrides single rules to show that it would notice their faults.
 */
public class Workers {

    /** This many workers may be known at once. It bounds the memory for callers that send a new id each time. */
    public static final int MOST = 1000;

    /** In nanoseconds, like all times here. */
    private static final long LONGEST_POLL = Duration.ofMillis(3400).toNanos();

    /** A worker that is this late is silent. */
    static final long GRACE = Duration.ofSeconds(2).toNanos();

    private static final long STANDBY_CHECK_PERIOD = Duration.ofSeconds(1).toNanos();

    /** A process that exits this soon after it got a term has done no work, however orderly its exit is. */
    private static final long AT_ONCE = Duration.ofSeconds(1).toNanos();

    private final AssignmentPolicy policy;
    private final WorkerHost host;
    private final Map<String, Worker> workers = new HashMap<>();
    private final Map<ActiveTerm, Assignment> assignments = new LinkedHashMap<>();
    private final Crashes crashes = new Crashes();
    private final CallersWithoutId callers = new CallersWithoutId();
    private final ShardBackOff backOff;
    private long appeared;
    private History history;
    private boolean hasFailedToStart;
    private WorkerReport report = WorkerReport.FIRST;

    /** What becomes of a term whose worker has gone. */
    public enum Kind {
        /** It ends as soon as another worker or pod wants the lock. */
        LEADER,
        /** Another worker of this pod continues it, because the pod's containers would run on without the lock. */
        WHEN_HELD,
        /** It ends at once. */
        SHARDS
    }

    /** How a dedicated connection has ended. */
    public enum Close {
        /** That says nothing about the worker. */
        BY_SIDECAR,
        /** The worker's work has ended. If it had not resigned, it has crashed. */
        BY_WORKER,
        /** The worker's process has said that it exits in order. */
        BY_EXIT
    }

    /**
     * One poll.
     *
     * @param tokens of the terms under which the worker still works, even if it is stopping
     * @param wantsMore whether it would begin another term
     * @param runsOnce whether it is a holdfast-run with {@code --once}
     */
    public record Poll(String worker, Set<Long> tokens, boolean wantsMore, boolean runsOnce) {}

    /** The validity of each term of the worker, and when it polls again. */
    public record Response(Map<ActiveTerm, Duration> validity, Duration pollAfter) {}

    private static final class Worker {
        final long number;
        int connections;
        long presentUntil;
        boolean wantsMore;
        boolean hasLeft;

        /** Since when its polls name a term that this pod no longer has. */
        long overrunsSince = NEVER;

        Worker(long number) {
            this.number = number;
        }
    }

    /**
     * Takes over the terms that the sidecar has resumed. Call {@link #update} next.
     *
     * @param saved by an earlier sidecar of this pod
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
                resumed.keptUntil = after(term.keptFor());
                resumed.assignedAt = host.now() - AT_ONCE;
                resumed.dueAt = host.now();
                history = saved == History.NONE ? History.LASTING : saved;
            }
            if (term.hasPromised()) {
                callers.assumeRequest();
            }
            assignments.put(term, resumed);
        }
    }

    /** Whether a request of this worker stays within {@link #MOST}. */
    public boolean admits(String id) {
        return workers.size() < MOST
                || workers.containsKey(id)
                || assignments.values().stream().anyMatch(each -> each.belongsTo(id));
    }

    /** Only a poll gives validity, so a frozen worker gets no term. */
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

    static boolean isNamed(Assignment it, Poll poll) {
        return poll.tokens().contains(it.term.fencingToken());
    }

    /** A little more than the time between two renewals. So even with a short lease, a frozen standby is noticed in time. */
    private long pollPeriod() {
        return Math.min(LONGEST_POLL, host.leaseDuration().toNanos() / 100 * 34);
    }

    private long untilNextPoll(Assignment it, Duration validFor) {
        long lease = host.leaseDuration().toNanos();
        long margin = lease / 50;
        // The margin lets the renewal finish. The lower bound is for late renewals, and for many shards.
        long afterRenewal = Math.max(it.dueAt - host.now() + margin, lease / 10);
        // A renewal may still succeed in the last moment.
        return Math.min(afterRenewal, Math.max(validFor.toNanos() / 2, margin));
    }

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

    long untilDelayIsOver(Assignment it) {
        return it.expiresAt() + host.lockDelay().toNanos() - host.now();
    }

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

    void keep(Assignment it) {
        it.term.keep();
        it.keptUntil = after(it.term.keptFor());
    }

    /** Each request of holdfast-run says whether its program has failed at its last start. The next update reports that. */
    public void onSupervisor(boolean hasFailed) {
        hasFailedToStart = hasFailed;
    }

    /** A request without an id asks for a Leader lock. Run the result when the request ends. */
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

    /** Most requests change nothing, so they skip the update. */
    private void followCallers() {
        long now = host.now();
        if (demand(report.status()) != report.demand()) {
            update();
        } else if (callers.nextChange(now) != NEVER) {
            host.updateWithin(callers.nextChange(now) - now);
        }
    }

    /** In a pod that has had workers, a request without an id may be a health check. */
    private Demand demand(Status status) {
        return switch (status) {
            case UNUSED -> callers.demand(host.now());
            case PRESENT -> Demand.STEADY;
            case LEAVING, ABSENT -> Demand.OCCASIONAL;
        };
    }

    boolean isDone() {
        return history == History.ONCE
                && workers.isEmpty()
                && assignments.keySet().stream().allMatch(term -> term.worker().isEmpty());
    }

    /**
     * False while this pod leaves further shards to others, because its work crashes, fails or hangs. A client starts no round
     * beside an old one of the same shard, so a shard that came back to a round that hangs would get no work.
     */
    public boolean takesShards() {
        return backOff.takesShards() && !(isAnyPresent(this::hasHungRound) && host.hasOtherMember(true));
    }

    /** Call it before {@link #resign}. A worker that gives up a shard unasked, and wants others, has failed at it. */
    public void onShardResigning(String id, int shard, ActiveTerm term) {
        Assignment it = assignments.get(term);
        if (it != null && it.belongsTo(id) && it.isValid() && !term.isHandingOver() && worker(id).wantsMore) {
            backOff.onFailure(id, shard, it.assignedAt);
        }
    }

    /** Whether this pod has given its shards back, because no worker has taken them. */
    public boolean standsDown() {
        return backOff.standsDown();
    }

    /** What is left of a worker's validity for each of its terms. */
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
     * The most validity for a request without an id; empty for no limit. Otherwise a health check could keep the lock for a
     * frozen worker.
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
     * A worker has stopped its work under a term.
     *
     * @param term empty if this pod does not have it any more
     * @return whether the term was the worker's. Then the caller must release it
     */
    public boolean resign(String id, Optional<ActiveTerm> term) {
        followTerms();
        worker(id).wantsMore |= policy.wantsNewTermAfterResigning();
        // The token alone is not enough, because an older sidecar has given it to all workers of the pod.
        Optional<Assignment> own = term.map(assignments::get).filter(it -> it.belongsTo(id));
        own.ifPresent(it -> it.phase = Phase.ENDED);
        update();
        return own.isPresent();
    }

    /** A worker wants no shards any more. Returns whether it was the last one of this pod. */
    public boolean leave(String id) {
        setWantsMore(id, false);
        worker(id).hasLeft = true;
        update();
        // After a restart of the sidecar, a worker has its shards before it has polled.
        return !isAnyPresent(other -> !other.hasLeft)
                && assignments.values().stream().noneMatch(it -> it.isKept() && !it.belongsTo(id));
    }

    private void setWantsMore(String id, boolean wantsMore) {
        if (worker(id).wantsMore && !wantsMore) {
            backOff.onStop(id);
        }
        worker(id).wantsMore = wantsMore;
    }

    /** Whether another worker of this pod would begin a term. */
    public boolean isWantedByOthers(String id) {
        Worker own = workers.get(id);
        return isAnyPresent(other -> other != own && other.wantsMore);
    }

    /** A worker has opened its dedicated connection. That is no presence, because it stays open when the worker freezes. */
    public void onConnected(String id) {
        worker(id).connections++;
        crashes.retract(id);
        termsOf(id).forEach(each -> each.closedAfter = NEVER);
    }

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

    /** Call it when a term has begun, is handed over or has ended, and when {@link WorkerHost#updateWithin} asks for it. */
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

    /** A term waits for a worker, so those that do not respond are silent before their next poll is due. */
    private void requestPolls() {
        for (Worker each : workers.values()) {
            each.presentUntil = Math.min(each.presentUntil, each.connections > 0 ? host.now() + GRACE : NEVER);
        }
        host.wakeWorkers();
    }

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

    void end(Assignment it) {
        it.term.handOver(it.phase == Phase.EXPIRED);
        it.phase = Phase.ENDED;
    }

    /** A standby in this pod goes first, because the pod that waits may have no worker yet. */
    private boolean isIdle(Assignment it) {
        return (it.phase == Phase.EXPIRED || it.phase == Phase.VACANT) && isAbsent();
    }

    /** A leader whose work outlasts its term cannot begin another one, so it does not count. */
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
