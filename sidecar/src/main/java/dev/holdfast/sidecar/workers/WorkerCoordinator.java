package dev.holdfast.sidecar.workers;

import static dev.holdfast.sidecar.workers.TermAssignment.NEVER;

import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.sidecar.workers.TermAssignment.Phase;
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
 * lock) has a {@link TermAssignment}, which lists the phases and their transitions. {@link AssignmentPolicy} has the rules
 * that differ between the {@linkplain LockKind kinds of lock}. A request without a worker id is called anonymous, and is
 * never assigned a term.
 *
 * <p>A worker's <i>validity</i> is how long it may keep working without another poll. Its <i>reservation</i> is how long
 * no other worker gets its term.
 *
 * <p><b>Life of a term.</b>
 *
 * <ol>
 *   <li>A term begins, and the connected workers are told to poll. The first that wants a term gets it.
 *   <li>Each poll extends the worker's validity. It also renews the reservation for one lease duration, because a step
 *       of the work may block for longer than the validity.
 *   <li>If the worker crashes, the first poll of a worker that appears afterwards ends the term, and this pod gets a
 *       new one with a greater fencing token. After a second crash within ten minutes, the term expires instead. With
 *       {@code WhenHeld}, the new worker always continues the term.
 *   <li>If the worker stops polling, the term expires once both validity and reservation have run out. The policy then
 *       hands it over, or lets a worker of this pod continue it.
 *   <li>If the worker resigns, the caller of {@link #resign} releases the term.
 * </ol>
 *
 * <p><b>Invariants.</b> At most one worker works under a term, because the term passes to another worker only after the
 * previous one has closed its connection or has expired. A worker gets validity only in the response to its own poll,
 * so a frozen worker cannot extend its hold on the term. Exclusion between pods does not depend on this class: it
 * ends terms only by a hand-over, which waits for all granted validity, except that of a crashed worker.
 *
 * <p><b>Threading.</b> This is a state machine without threads or I/O, and is not thread-safe. The sidecar calls it
 * only on the event loop. All {@code long} times are nanoseconds on the clock of {@link WorkerHost#now}.
 *
 * <p><b>Not guaranteed.</b> Nothing here stops a worker that keeps working after its validity has ended. Anonymous
 * callers are not excluded from each other or from the workers.
 *
 * <p>The class is not final, because its simulation overrides single rules to show that it would detect bugs in them.
 */
public class WorkerCoordinator {

    /** The maximum number of workers per lock. It limits the memory used for callers that send a new id each time. */
    public static final int MAX_WORKERS = 1000;

    /** The longest delay that a worker is told to wait before its next poll. */
    private static final long MAX_POLL_INTERVAL_NANOS = Duration.ofMillis(3400).toNanos();

    /**
     * How long a worker's poll may be overdue before the worker counts as unresponsive. A worker of a Shards lock also
     * has this long to stop working on a shard that it has lost, and to start on a new one.
     */
    static final long WORKER_RESPONSE_GRACE_PERIOD_NANOS = Duration.ofSeconds(2).toNanos();

    /** How often a pod without workers checks whether other pods could take its terms. */
    private static final long STANDBY_POD_CHECK_INTERVAL_NANOS =
            Duration.ofSeconds(1).toNanos();

    /** A process that exits sooner than this after it got a term counts as crashed, even if its exit is graceful. */
    private static final long CRASH_WINDOW_NANOS = Duration.ofSeconds(1).toNanos();

    private final AssignmentPolicy policy;
    private final WorkerHost host;
    private final Map<String, Worker> workersById = new HashMap<>();
    private final Map<ActiveTerm, TermAssignment> assignmentByTerm = new LinkedHashMap<>();
    private final CrashLoopDetector crashLoopDetector = new CrashLoopDetector();
    private final AnonymousRequestTracker anonymousRequests = new AnonymousRequestTracker();
    private final ShardBackOff shardBackOff;

    /** The sequence number of the newest worker. */
    private long lastWorkerSequenceNumber;

    private History workerHistory;

    /** Whether holdfast-run has reported that its program failed at its last start. */
    private boolean hasSupervisedProgramFailedToStart;

    private WorkerReport lastReport = WorkerReport.INITIAL;

    /** The kind of lock, which selects the {@link AssignmentPolicy}. */
    public enum LockKind {
        /** A Leader lock. A term that has lost its worker ends as soon as another worker or pod wants the lock. */
        LEADER,
        /**
         * A Leader lock in a pod with the start policy {@code WhenHeld}. A term that has lost its worker is continued
         * by another worker of this pod, because the pod's containers would keep running without the lock.
         */
        WHEN_HELD,
        /** A Shards lock. A term that has lost its worker ends at once. */
        SHARDS
    }

    /** Why a worker's dedicated connection was closed. */
    public enum DisconnectCause {
        /** The sidecar closed the connection, so the worker may still be working. */
        BY_SIDECAR,
        /** The worker's side closed the connection, so its work has ended. If it had not resigned, it has crashed. */
        BY_WORKER,
        /** The worker's process announced a graceful exit before the connection closed. */
        BY_GRACEFUL_EXIT
    }

    /**
     * A worker's poll request.
     *
     * @param workerId the worker's id
     * @param fencingTokensInUse the fencing tokens of the terms under which the worker still works, even if it is stopping
     * @param wantsNewTerm whether the worker would start another term
     * @param runsOnce whether the worker is holdfast-run with {@code --once}
     */
    public record PollRequest(String workerId, Set<Long> fencingTokensInUse, boolean wantsNewTerm, boolean runsOnce) {}

    /**
     * The response to a poll.
     *
     * @param validityByTerm the granted validity of each term that the worker has
     * @param pollAfter the delay until the worker's next poll
     */
    public record PollResponse(Map<ActiveTerm, Duration> validityByTerm, Duration pollAfter) {}

    /** The state of a worker that is connected or has polled recently. */
    private static final class Worker {
        /** The order in which this worker first appeared, counted from 1. */
        final long sequenceNumber;

        int openConnections;
        long responsiveUntilNanos;
        boolean wantsNewTerm;

        /** Whether the worker has announced that it stops working on shards. */
        boolean hasAnnouncedStopOfShardWork;

        /**
         * Since when the worker's polls have listed a term that this pod no longer holds; {@code NEVER} if they do not.
         */
        long workingOnEndedTermSinceNanos = NEVER;

        Worker(long sequenceNumber) {
            this.sequenceNumber = sequenceNumber;
        }
    }

    /**
     * Creates the state for one lock, including the terms that the sidecar has resumed. Call {@link #update} next.
     *
     * @param saved the worker history that the previous sidecar process of this pod has saved
     */
    public WorkerCoordinator(LockKind kind, WorkerHost host, History saved) {
        this.host = host;
        this.shardBackOff = new ShardBackOff(host);
        this.policy = AssignmentPolicy.of(kind, host, shardBackOff);
        this.workerHistory = saved;
        for (ActiveTerm term : host.heldTerms()) {
            TermAssignment resumed = new TermAssignment(term);
            resumed.validUntilNanos = deadlineAfter(term.promisedFor());
            resumed.phase = Phase.WORKER_UNKNOWN;
            if (!term.worker().isEmpty()) {
                resumed.phase = Phase.ASSIGNED;
                resumed.reservedForWorkerUntilNanos = deadlineAfter(term.remainingWorkerReservation());
                resumed.assignedAtNanos = host.now() - CRASH_WINDOW_NANOS;
                resumed.pollDueAtNanos = host.now();
                workerHistory = saved == History.NONE ? History.LONG_RUNNING : saved;
            }
            if (term.hasGrantedValidity()) {
                anonymousRequests.markLockAsRequestedBeforeSidecarRestart();
            }
            assignmentByTerm.put(term, resumed);
        }
    }

    /** Whether a request with this worker id can be accepted without exceeding {@link #MAX_WORKERS}. */
    public boolean isWithinWorkerLimit(String id) {
        return workersById.size() < MAX_WORKERS
                || workersById.containsKey(id)
                || assignmentByTerm.values().stream().anyMatch(each -> each.belongsTo(id));
    }

    /**
     * Handles a worker's poll: assigns it the terms that it may have, and grants or extends their validity. Workers get
     * validity in no other way, so a frozen worker gets no term.
     */
    public PollResponse poll(PollRequest pollRequest) {
        for (TermAssignment each : assignmentByTerm.values()) {
            if (each.phase == Phase.UNRESPONSIVE
                    && each.belongsTo(pollRequest.workerId())
                    && !isFencingTokenListedInPoll(each, pollRequest)) {
                each.endWorkerReservation(host.now());
            }
        }
        syncAssignments();
        Worker worker = getOrCreateWorker(pollRequest.workerId());
        setWantsNewTerm(pollRequest.workerId(), pollRequest.wantsNewTerm());
        worker.hasAnnouncedStopOfShardWork &= !pollRequest.wantsNewTerm();
        boolean reportsStaleTerm = assignmentByTerm.values().stream()
                        .filter(each -> isFencingTokenListedInPoll(each, pollRequest))
                        .count()
                < pollRequest.fencingTokensInUse().size();
        worker.workingOnEndedTermSinceNanos =
                reportsStaleTerm ? Math.min(worker.workingOnEndedTermSinceNanos, host.now()) : NEVER;
        long pollAfter = defaultPollIntervalNanos();
        Map<ActiveTerm, Duration> validity = new HashMap<>();
        for (TermAssignment each : assignmentByTerm.values()) {
            if (!policy.continuesTermAfterCrash() && replacesCrashedWorker(each, pollRequest, worker.sequenceNumber)) {
                restartTerm(each);
            }
            Duration validFor = mayGrantValidity(each, pollRequest, worker.sequenceNumber)
                    ? grantValidity(each, pollRequest)
                    : Duration.ZERO;
            if (validFor.isPositive()) {
                validity.put(each.term, validFor);
                pollAfter = Math.min(pollAfter, nextPollDelayNanos(each, validFor));
            } else if (each.phase == Phase.EXPIRED && pollRequest.wantsNewTerm()) {
                pollAfter = Math.min(pollAfter, policy.onPollForExpiredTerm(this, each));
            }
        }
        worker.responsiveUntilNanos = host.now() + pollAfter + WORKER_RESPONSE_GRACE_PERIOD_NANOS;
        workerHistory = pollRequest.runsOnce() && workerHistory != History.LONG_RUNNING
                ? History.ONE_SHOT_ONLY
                : History.LONG_RUNNING;
        update();
        return new PollResponse(validity, Duration.ofNanos(pollAfter));
    }

    /** Whether the poll lists the term's fencing token, which means that the worker is working under that term. */
    static boolean isFencingTokenListedInPoll(TermAssignment assignment, PollRequest pollRequest) {
        return pollRequest.fencingTokensInUse().contains(assignment.term.fencingToken());
    }

    /**
     * The default poll interval in nanoseconds, which is slightly longer than the lease's renewal interval, but at most
     * {@link #MAX_POLL_INTERVAL_NANOS}. It scales with the lease, so that a frozen standby is noticed in time even if
     * the lease is short.
     */
    private long defaultPollIntervalNanos() {
        return Math.min(MAX_POLL_INTERVAL_NANOS, host.leaseDuration().toNanos() / 100 * 34);
    }

    /** The delay in nanoseconds until a term's worker should poll again, normally just after the next renewal. */
    private long nextPollDelayNanos(TermAssignment assignment, Duration validFor) {
        long lease = host.leaseDuration().toNanos();
        long margin = lease / 50;
        // The margin gives the renewal time to finish. The minimum delay limits the poll rate when a renewal is
        // overdue, or when the worker has many shards.
        long afterRenewal = Math.max(assignment.pollDueAtNanos - host.now() + margin, lease / 10);
        // Poll again before the validity ends, because a renewal may still succeed at the last moment.
        return Math.min(afterRenewal, Math.max(validFor.toNanos() / 2, margin));
    }

    /** Whether the polling worker may be granted validity for this term. */
    boolean mayGrantValidity(TermAssignment assignment, PollRequest pollRequest, long workerSequenceNumber) {
        if (replacesCrashedWorker(assignment, pollRequest, workerSequenceNumber)) {
            return true;
        }
        return switch (assignment.phase) {
            case UNASSIGNED -> policy.mayAssignNewTermToWorker(this, pollRequest);
            case WORKER_UNKNOWN -> isFencingTokenListedInPoll(assignment, pollRequest);
            case ASSIGNED ->
                assignment.belongsTo(pollRequest.workerId()) && policy.mayExtendValidity(this, assignment, pollRequest);
            case UNRESPONSIVE, EXPIRED -> policy.mayContinueTermAfterValidityEnded(this, assignment, pollRequest);
            case ENDED -> false;
        };
    }

    /** Whether the term's worker has crashed, and the polling worker has appeared since and wants a term. */
    boolean replacesCrashedWorker(TermAssignment assignment, PollRequest pollRequest, long workerSequenceNumber) {
        return workerSequenceNumber > assignment.highestWorkerSequenceNumberAtDisconnect
                && (assignment.phase == Phase.EXPIRED
                        || (assignment.phase == Phase.ASSIGNED && !assignment.belongsTo(pollRequest.workerId())))
                && policy.mayAssignNewTermToWorker(this, pollRequest);
    }

    /**
     * Replaces the term of a crashed worker with a new one. A database may still be running a query of that worker, and
     * can refuse it only if the replacement has a greater fencing token.
     */
    void restartTerm(TermAssignment assignment) {
        assignment.term.restartAfterCrash();
        assignment.phase = Phase.ENDED;
    }

    /**
     * Whether this worker is still working under a term that has ended, and has done so for longer than
     * {@link #WORKER_RESPONSE_GRACE_PERIOD_NANOS}.
     */
    boolean isStuckOnEndedTerm(String id) {
        return isStuckOnEndedTerm(getOrCreateWorker(id));
    }

    private boolean isStuckOnEndedTerm(Worker worker) {
        return host.now() - WORKER_RESPONSE_GRACE_PERIOD_NANOS > worker.workingOnEndedTermSinceNanos;
    }

    /**
     * The nanoseconds that are left of {@code lockDelay}, the wait before another worker may replace one that was lost.
     * The wait begins when the assignment expires. The result is negative once the wait is over.
     */
    long remainingLockDelayNanos(TermAssignment assignment) {
        return assignment.expiresAtNanos() + host.lockDelay().toNanos() - host.now();
    }

    /** Assigns the term to the polling worker and returns its validity. Returns zero if the term has none left. */
    Duration grantValidity(TermAssignment assignment, PollRequest pollRequest) {
        boolean isStopping = assignment.originalHandOverDeadlineNanos != NEVER
                && isFencingTokenListedInPoll(assignment, pollRequest);
        Duration validFor = isStopping ? assignment.term.extendValidity() : assignment.term.promise();
        if (validFor.isPositive()) {
            assignment.assignedAtNanos =
                    assignment.belongsTo(pollRequest.workerId()) ? assignment.assignedAtNanos : host.now();
            assignment.term.assign(pollRequest.workerId());
            reserveForWorker(assignment);
            assignment.phase = Phase.ASSIGNED;
            assignment.validUntilNanos = Math.max(assignment.validUntilNanos, deadlineAfter(validFor));
            assignment.pollDueAtNanos =
                    host.now() + Math.min(assignment.term.untilRenewal().toNanos(), MAX_POLL_INTERVAL_NANOS);
            assignment.highestWorkerSequenceNumberAtDisconnect = NEVER;
            assignment.foundNoStandbyPod = false;
        }
        return validFor;
    }

    /** Reserves the term for its worker for one lease duration from now. */
    void reserveForWorker(TermAssignment assignment) {
        assignment.term.reserveForWorker();
        assignment.reservedForWorkerUntilNanos = deadlineAfter(assignment.term.remainingWorkerReservation());
    }

    /**
     * Records whether the program that holdfast-run supervises failed at its last start. Each request from holdfast-run
     * carries this flag. The next {@link #update} reports it.
     */
    public void recordSupervisedProgramStartResult(boolean hasFailed) {
        hasSupervisedProgramFailedToStart = hasFailed;
    }

    /**
     * Records the start of a request for a Leader lock that has no worker id.
     *
     * @return the callback to run when the request ends
     */
    public Runnable beginAnonymousRequest() {
        anonymousRequests.onRequestStart(host.now());
        if (haveAllOneShotWorkersExited()) {
            workerHistory = History.NONE;
            update();
        }
        updateIfLockDemandChanged();
        return () -> {
            anonymousRequests.onRequestEnd(host.now());
            updateIfLockDemandChanged();
        };
    }

    /**
     * Runs {@link #update} if requests without a worker id have changed how persistently the application requests the
     * lock. Otherwise it schedules an update for the time of the next such change. Most requests change nothing, and so
     * avoid the cost of an update.
     */
    private void updateIfLockDemandChanged() {
        long now = host.now();
        if (currentLockDemand(lastReport.status()) != lastReport.demand()) {
            update();
        } else if (anonymousRequests.nextLockDemandChangeAtNanos(now) != NEVER) {
            host.scheduleUpdateWithin(anonymousRequests.nextLockDemandChangeAtNanos(now) - now);
        }
    }

    /**
     * How persistently the application requests the lock. Requests without a worker id count only if the pod has had no
     * worker. In a pod that uses workers, they may just be health checks.
     */
    private Demand currentLockDemand(Status status) {
        return switch (status) {
            case NO_WORKER_HISTORY -> anonymousRequests.demand(host.now());
            case WORKER_AVAILABLE -> Demand.STEADY;
            case WORKERS_GONE_SEEKING_STANDBY, WORKERS_GONE -> Demand.OCCASIONAL;
        };
    }

    /**
     * Whether this pod's only workers were runs of {@code holdfast-run --once}, all of them have exited, and no term is
     * still assigned to one.
     */
    boolean haveAllOneShotWorkersExited() {
        return workerHistory == History.ONE_SHOT_ONLY
                && workersById.isEmpty()
                && assignmentByTerm.keySet().stream()
                        .allMatch(term -> term.worker().isEmpty());
    }

    /**
     * Whether this pod accepts more shards. It leaves them to other pods while its work crashes, fails or hangs. A hang
     * matters because a client never runs its callback twice at once for the same shard. If the shard came back while
     * the old call still hangs, nobody would work on it.
     */
    public boolean acceptsShards() {
        return shardBackOff.acceptsShards()
                && !(anyResponsiveWorkerMatches(this::isStuckOnEndedTerm) && host.hasOtherPodInShardRoster(true));
    }

    /**
     * Records a shard failure if the worker resigns a shard without being asked to, and still wants other shards. Call
     * it before {@link #resign}.
     */
    public void onShardResigning(String id, int shard, ActiveTerm term) {
        TermAssignment assignment = assignmentByTerm.get(term);
        if (assignment != null
                && assignment.belongsTo(id)
                && assignment.mayHaveUnexpiredValidity()
                && !term.isHandingOver()
                && getOrCreateWorker(id).wantsNewTerm) {
            shardBackOff.onFailure(id, shard, assignment.assignedAtNanos);
        }
    }

    /** Whether this pod has temporarily withdrawn from the lock's shards, because none of its workers took them. */
    public boolean hasLeftShardRosterForLackOfWorker() {
        return shardBackOff.hasLeftShardRosterForLackOfWorker();
    }

    /** Returns the remaining validity of each term of this worker, without extending it. */
    public Map<ActiveTerm, Duration> remainingValidityOf(String id) {
        Map<ActiveTerm, Duration> validity = new HashMap<>();
        for (TermAssignment each : assignmentByTerm.values()) {
            if (each.mayHaveUnexpiredValidity() && each.belongsTo(id)) {
                Duration own = timeUntil(each.validUntilNanos);
                Duration saved = each.term.promisedFor();
                validity.put(each.term, own.compareTo(saved) < 0 ? own : saved);
            }
        }
        return validity;
    }

    /**
     * Returns the longest time for which a request without a worker id may be guaranteed the lock; empty for no limit.
     * There can be a limit only if the term is assigned to a worker, and that worker's poll is overdue or a hand-over
     * has begun. Without it, a health check could keep the lock on behalf of a frozen worker.
     */
    public Optional<Duration> anonymousValidityLimit(ActiveTerm term) {
        TermAssignment assignment = assignmentByTerm.get(term);
        if (assignment == null || term.worker().isEmpty()) {
            return Optional.empty();
        }
        boolean isOverdue = host.now() >= assignment.pollDueAtNanos
                && policy.limitsValidityForAnonymousRequestsIfWorkerIsOverdue()
                && lastReport.status() != Status.WORKERS_GONE;
        long limit = Math.min(assignment.originalHandOverDeadlineNanos, isOverdue ? assignment.validUntilNanos : NEVER);
        return limit == NEVER ? Optional.empty() : Optional.of(timeUntil(limit));
    }

    /**
     * Records that a worker has stopped working under a term.
     *
     * @param term the resigned term; empty if this pod no longer holds it
     * @return whether the term was assigned to this worker. If so, the caller must release it
     */
    public boolean resign(String id, Optional<ActiveTerm> term) {
        syncAssignments();
        getOrCreateWorker(id).wantsNewTerm |= policy.assumesResigningWorkerWantsNewTerm();
        // Check the worker id, not just the fencing token. Another process of the pod can know the token too, for
        // example from a request without a worker id.
        Optional<TermAssignment> own = term.map(assignmentByTerm::get).filter(assignment -> assignment.belongsTo(id));
        own.ifPresent(assignment -> assignment.phase = Phase.ENDED);
        update();
        return own.isPresent();
    }

    /** Records that a worker wants no more shards. Returns true if no other worker of this pod is still active. */
    public boolean recordWorkerStoppingShardWork(String id) {
        setWantsNewTerm(id, false);
        getOrCreateWorker(id).hasAnnouncedStopOfShardWork = true;
        update();
        // Check the assignments too: after a sidecar restart, a worker can own shards before its first poll.
        return !anyResponsiveWorkerMatches(other -> !other.hasAnnouncedStopOfShardWork)
                && assignmentByTerm.values().stream()
                        .noneMatch(assignment -> assignment.hasActiveWorker() && !assignment.belongsTo(id));
    }

    private void setWantsNewTerm(String id, boolean wantsNewTerm) {
        if (getOrCreateWorker(id).wantsNewTerm && !wantsNewTerm) {
            shardBackOff.onWorkerStopping(id);
        }
        getOrCreateWorker(id).wantsNewTerm = wantsNewTerm;
    }

    /** Whether a responsive worker other than this one wants a term. */
    public boolean isTermWantedByOtherWorker(String id) {
        Worker own = workersById.get(id);
        return anyResponsiveWorkerMatches(other -> other != own && other.wantsNewTerm);
    }

    /**
     * Records that a worker has opened its dedicated connection. That does not make the worker count as responsive,
     * because the connection stays open when the worker freezes.
     */
    public void onConnected(String id) {
        getOrCreateWorker(id).openConnections++;
        crashLoopDetector.retractCrash(id);
        assignmentsOf(id).forEach(each -> each.highestWorkerSequenceNumberAtDisconnect = NEVER);
    }

    /**
     * Records that a worker's connection has closed. If the worker itself has closed its last open connection, its work
     * has ended. The worker is then forgotten, and a new worker may replace it at once, unless this pod's workers are
     * in a crash loop.
     */
    public void onDisconnected(String id, DisconnectCause cause) {
        if (--getOrCreateWorker(id).openConnections == 0 && cause != DisconnectCause.BY_SIDECAR) {
            workersById.remove(id);
            List<TermAssignment> own = assignmentsOf(id);
            boolean isCrashLoop = own.stream().anyMatch(each -> isCrash(each, cause))
                    && crashLoopDetector.recordCrash(id, host.now());
            if (isCrashLoop) {
                policy.onCrashLoop();
            }
            for (TermAssignment each : own) {
                each.endWorkerReservation(host.now());
                each.highestWorkerSequenceNumberAtDisconnect = isCrashLoop
                        ? TermAssignment.SEQUENCE_THAT_BLOCKS_REPLACEMENT_WORKERS
                        : lastWorkerSequenceNumber;
            }
        }
        update();
    }

    boolean isCrash(TermAssignment assignment, DisconnectCause cause) {
        return policy.detectsCrashLoops()
                && assignment.phase != Phase.ENDED
                && !assignment.term.isHandingOver()
                && (cause != DisconnectCause.BY_GRACEFUL_EXIT
                        || host.now() - assignment.assignedAtNanos < CRASH_WINDOW_NANOS);
    }

    private List<TermAssignment> assignmentsOf(String id) {
        return assignmentByTerm.values().stream()
                .filter(each -> each.belongsTo(id))
                .toList();
    }

    /**
     * Applies timeouts and changes of the terms, schedules the next update, and reports the state if it has changed.
     * Call it when a term begins, starts a hand-over or ends, and when {@link WorkerHost#scheduleUpdateWithin} requests it.
     */
    public void update() {
        long now = host.now();
        syncAssignments();
        workersById.values().removeIf(each -> each.openConnections == 0 && each.responsiveUntilNanos <= now);
        boolean hasNoAvailableWorker = hasNoAvailableWorker();
        long next = Math.min(
                anonymousRequests.nextLockDemandChangeAtNanos(now),
                now < crashLoopDetector.crashLoopEndNanos() ? crashLoopDetector.crashLoopEndNanos() : NEVER);
        for (TermAssignment each : assignmentByTerm.values()) {
            if (each.hasWorker()) {
                next = Math.min(next, each.mayHaveUnexpiredValidity() ? each.validUntilNanos : each.expiresAtNanos());
            } else if (policy.offersWorkerlessTermsToOtherPods() && isTermWithoutAvailableWorker(each)) {
                offerToOtherPods(each);
                next = Math.min(next, each.nextCheckForStandbyPodAtNanos);
            }
        }
        if (shardBackOff.shouldYieldShardsAfterCrashLoop()) {
            assignmentByTerm.keySet().forEach(term -> term.handOver(false));
        }
        if (shardBackOff.update(anyResponsiveWorkerMatches(_ -> true))) {
            next = Math.min(next, now + STANDBY_POD_CHECK_INTERVAL_NANOS);
        }
        for (Worker each : workersById.values()) {
            next = Math.min(next, each.responsiveUntilNanos > now ? each.responsiveUntilNanos : NEVER);
        }
        if (next != NEVER) {
            host.scheduleUpdateWithin(next - now);
        }
        if (haveAllOneShotWorkersExited()) {
            hasSupervisedProgramFailedToStart = false;
            host.onLastOneShotWorkerExited();
        }
        Status status = computeStatus(hasNoAvailableWorker);
        reportIfChanged(new WorkerReport(
                status,
                workerHistory,
                now < crashLoopDetector.crashLoopEndNanos(),
                hasSupervisedProgramFailedToStart,
                currentLockDemand(status)));
    }

    private Status computeStatus(boolean hasNoAvailableWorker) {
        if (workerHistory == History.NONE) {
            return Status.NO_WORKER_HISTORY;
        }
        boolean isLookingForStandby = policy.isLookingForStandbyPod(assignmentByTerm.values());
        return !hasNoAvailableWorker
                ? Status.WORKER_AVAILABLE
                : isLookingForStandby ? Status.WORKERS_GONE_SEEKING_STANDBY : Status.WORKERS_GONE;
    }

    /** Adds and removes assignments to match the terms that the pod holds, and applies their timeouts. */
    private void syncAssignments() {
        List<ActiveTerm> terms = host.heldTerms();
        if (assignmentByTerm.keySet().retainAll(Set.copyOf(terms))) {
            host.notifyWorkersToPoll();
        }
        for (ActiveTerm term : terms) {
            TermAssignment assignment = assignmentByTerm.get(term);
            if (assignment == null) {
                assignment = new TermAssignment(term);
                assignmentByTerm.put(term, assignment);
                requestPolls();
            }
            if (assignment.originalHandOverDeadlineNanos == NEVER && term.isHandingOver()) {
                assignment.originalHandOverDeadlineNanos = deadlineAfter(term.promisedFor());
                host.notifyWorkersToPoll();
            }
            if (assignment.hasWorker() && host.now() >= assignment.expiresAtNanos()) {
                expire(assignment);
            } else if (assignment.mayHaveUnexpiredValidity() && host.now() >= assignment.validUntilNanos) {
                assignment.phase = Phase.UNRESPONSIVE;
            }
        }
    }

    void expire(TermAssignment assignment) {
        assignment.phase = workerHistory == History.NONE ? Phase.UNASSIGNED : Phase.EXPIRED;
        if (assignment.phase == Phase.EXPIRED) {
            policy.onExpired(this, assignment);
        }
        requestPolls();
    }

    /**
     * Tells the connected workers to poll now, because a term needs a worker. Those that do not poll within
     * {@link #WORKER_RESPONSE_GRACE_PERIOD_NANOS} count as unresponsive, even if their regular poll is not due yet.
     */
    private void requestPolls() {
        for (Worker each : workersById.values()) {
            each.responsiveUntilNanos = Math.min(
                    each.responsiveUntilNanos,
                    each.openConnections > 0 ? host.now() + WORKER_RESPONSE_GRACE_PERIOD_NANOS : NEVER);
        }
        host.notifyWorkersToPoll();
    }

    /** Offers a term without a worker to other pods, at most once per {@link #STANDBY_POD_CHECK_INTERVAL_NANOS}. */
    void offerToOtherPods(TermAssignment assignment) {
        if (host.now() >= assignment.nextCheckForStandbyPodAtNanos) {
            assignment.nextCheckForStandbyPodAtNanos = host.now() + STANDBY_POD_CHECK_INTERVAL_NANOS;
            policy.offerWorkerlessTermToOtherPods(this, assignment);
        }
    }

    void onStandbyPodCheckResult(TermAssignment assignment, boolean isWaiting) {
        if (isTermWithoutAvailableWorker(assignment)) {
            assignment.foundNoStandbyPod = !isWaiting;
            if (isWaiting) {
                handOverTerm(assignment);
            }
            update();
        }
    }

    /**
     * Starts the hand-over of a term. If the term's worker has stopped polling and may still be working, the next
     * holder must wait for {@code lockDelay}.
     */
    void handOverTerm(TermAssignment assignment) {
        assignment.term.handOver(assignment.phase == Phase.EXPIRED);
        assignment.phase = Phase.ENDED;
    }

    /**
     * Whether the term has no worker, and no worker in this pod could take it. A standby worker in this pod is
     * preferred over another pod, because that pod may have no worker yet.
     */
    private boolean isTermWithoutAvailableWorker(TermAssignment assignment) {
        return (assignment.phase == Phase.EXPIRED || assignment.phase == Phase.UNASSIGNED) && hasNoAvailableWorker();
    }

    /**
     * Whether this pod has had workers, but now none of them has a term or could take one. For a Leader lock, a worker
     * that is still finishing the work of an ended term cannot take one.
     */
    boolean hasNoAvailableWorker() {
        return workerHistory != History.NONE
                && assignmentByTerm.values().stream().noneMatch(TermAssignment::hasWorker)
                && !anyResponsiveWorkerMatches(
                        each -> each.wantsNewTerm || policy.treatsWorkerWantingNoTermAsAvailable());
    }

    private boolean anyResponsiveWorkerMatches(Predicate<Worker> test) {
        long now = host.now();
        return workersById.values().stream().anyMatch(each -> each.responsiveUntilNanos > now && test.test(each));
    }

    private void reportIfChanged(WorkerReport updated) {
        if (!lastReport.equals(updated)) {
            lastReport = updated;
            host.onReport(updated);
        }
    }

    private Worker getOrCreateWorker(String id) {
        return workersById.computeIfAbsent(id, _ -> new Worker(++lastWorkerSequenceNumber));
    }

    private long deadlineAfter(Duration time) {
        return host.now() + time.toNanos();
    }

    private Duration timeUntil(long deadlineNanos) {
        return Duration.ofNanos(Math.max(0, deadlineNanos - host.now()));
    }
}
