package dev.holdfast.redlock.internal.lease;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.RequestBatcher;
import dev.holdfast.redlock.internal.loop.RequestBatcher.Batch;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Renews a {@link Lease} periodically, and detects when it is at risk, overdue or expired. Only engine tasks use it.
 */
public final class LeaseRenewer {

    /**
     * The loss of a lease is reported this long before its validity ends, so that a slightly late timer does not delay
     * the report beyond that end.
     */
    private static final long EARLY_LOSS_REPORT_MARGIN_NANOS = 5_000_000;

    private final Engine engine;
    private final LeaseState state;
    private final Claim claim;
    private final RecordWatch recordWatch;
    private final Listener listener;
    private final RequestBatcher.BatchableTask batchedRenewalTask;
    private final Runnable processExitListener = this::shortenLeaseForProcessExit;
    private final Runnable missedRenewalRetryCallback = this::onTimer;
    private Environment.@Nullable Timer timer;
    private Tick lastPeriodicRenewalAt;

    /**
     * How far the renewals are ahead of their schedule: the total time by which they were early, minus the total by
     * which they were late.
     */
    private long aheadOfScheduleNanos;

    /** The number of renewals in flight, by node index. Each one gets a reply eventually, if only a timeout. */
    private final int[] renewalsInFlight;

    private boolean isAtRiskOfExpiry;
    private boolean isPastMaxHold;

    /** Whether the lease was resumed, and no quorum has renewed it since. */
    private boolean awaitsFirstRenewalAfterResume;

    /** Receives the results of the timer and of the renewals, inside engine tasks. */
    interface Listener {
        void onEvent(LeaseEvent event);

        void onRenewalOutcome(Renewal outcome, long tookNanos);

        /** Called during a hand-over, once the validity granted to the application has expired. */
        void onGrantedValidityExpired();

        void onLeaseExpired();
    }

    LeaseRenewer(Engine engine, LeaseState state, RecordWatch watch, Listener listener) {
        this.engine = engine;
        this.state = state;
        this.claim = state.claim;
        this.recordWatch = watch;
        this.listener = listener;
        this.lastPeriodicRenewalAt = state.heldSince();
        this.renewalsInFlight = new int[engine.nodeCount()];
        this.batchedRenewalTask =
                engine.batcher.newBatchableTask(round -> checkDeadlinesAndRenewIfDue(engine.now(), round));
    }

    /** Whether the lease has expired, or will expire within {@link #EARLY_LOSS_REPORT_MARGIN_NANOS}. */
    public static boolean hasExpired(Engine engine, LeaseState state, Tick now) {
        return !engine.rules.mayStillRenew(state.remainingNanos(now) - EARLY_LOSS_REPORT_MARGIN_NANOS);
    }

    void start() {
        registerNextRenewalWithBatcher();
        scheduleTimer(engine.now());
        engine.processExitDeadline.addListener(processExitListener);
    }

    /**
     * Starts the renewals of a resumed lease. The first one is immediate, because the restart has used up part of the
     * lease.
     */
    void startResumed() {
        engine.processExitDeadline.addListener(processExitListener);
        awaitsFirstRenewalAfterResume = true;
        lastPeriodicRenewalAt = engine.now().plus(-state.timing.renewEvery());
        registerNextRenewalWithBatcher();
        onTimer();
    }

    /**
     * Renews at once when the process announces that it will soon exit. This writes a shorter lease duration to the
     * Redis nodes, so that the next holder can take over sooner.
     */
    private void shortenLeaseForProcessExit() {
        if (shouldRenew()) {
            renew(engine.allNodes(), _ -> {});
            reschedule();
        }
    }

    void stop() {
        engine.processExitDeadline.removeListener(processExitListener);
        engine.renewalRetries.remove(missedRenewalRetryCallback);
        batchedRenewalTask.cancel();
        if (timer != null) {
            timer.cancel();
        }
    }

    /**
     * Renews now, in addition to the periodic renewals. The lease keeps its duration if that is longer than the
     * requested one.
     */
    void renewNow(LeaseTiming requestedTiming, Consumer<Renewal> onDecided) {
        claim.timing = requestedTiming.lease() > claim.timing.lease() ? requestedTiming : claim.timing;
        renew(engine.allNodes(), onDecided);
    }

    void onHandOverStarted() {
        notifyIfGrantedValidityExpired(engine.now());
        reschedule();
        if (isPastMaxHold) {
            renew(engine.allNodes(), _ -> {}); // Renewals stopped at maxHold, so the lease may be about to expire.
        }
    }

    /**
     * Reschedules the timer after one of the lease's deadlines has changed. Does nothing if renewals have stopped. It
     * also does nothing just before the lease expires, because that would postpone the report of the loss.
     */
    void reschedule() {
        Tick now = engine.now();
        if (!state.hasEnded() && shouldRenew() && state.remainingNanos(now) > EARLY_LOSS_REPORT_MARGIN_NANOS) {
            scheduleTimer(now);
        }
    }

    /**
     * Handles the lease's single timer, which serves renewals, the at-risk warning, and the expiry of the lease, of the
     * granted validity and of {@code maxHold}.
     */
    private void onTimer() {
        Tick now = engine.now();
        if (!state.hasEnded() && shouldRenew() && now.mostSince(lastPeriodicRenewalAt) >= state.timing.renewEvery()) {
            batchedRenewalTask.runBatch(now);
        } else {
            checkDeadlinesAndRenewIfDue(now, null);
        }
    }

    /** Whether renewals continue. They stop after {@code maxHold}, unless a hand-over has begun. */
    boolean shouldRenew() {
        return !isPastMaxHold || !state.canExtendValidity();
    }

    private void registerNextRenewalWithBatcher() {
        batchedRenewalTask.scheduleRenewal(lastPeriodicRenewalAt, state.timing.renewEvery(), aheadOfScheduleNanos);
    }

    /**
     * Checks all deadlines, sends the renewals that are due, and reschedules the timer.
     *
     * @param round the batch of a periodic renewal; null between two periodic renewals
     */
    private void checkDeadlinesAndRenewIfDue(Tick now, @Nullable Batch round) {
        if (state.hasEnded()) {
            return;
        }
        if (hasExpired(engine, state, now)) {
            listener.onLeaseExpired();
            return;
        }
        notifyIfGrantedValidityExpired(now);
        notifyIfMaxHoldExceeded(now);
        notifyIfAtRiskOfExpiry(now);
        BitSet nodes = nodesToRenew(now, round);
        scheduleTimer(now);
        if (!nodes.isEmpty()) {
            renew(nodes, _ -> {});
        }
    }

    private void scheduleTimer(Tick now) {
        long left = state.remainingNanos(now);
        long next = state.timing.rejoinEvery() - now.mostSince(lastPeriodicRenewalAt) % state.timing.rejoinEvery();
        if (awaitsFirstRenewalAfterResume) {
            // Retry sooner, because the restart has used up part of the lease, and new connections may be slow.
            next = Math.min(next, state.timing.operationTimeout());
        }
        if (!isAtRiskOfExpiry) {
            next = Math.min(next, state.acknowledgedValidityNanos(now) - state.timing.riskBudget());
        }
        if (left > EARLY_LOSS_REPORT_MARGIN_NANOS) {
            next = Math.min(next, left - EARLY_LOSS_REPORT_MARGIN_NANOS);
        }
        if (state.canExtendValidity() && !isPastMaxHold) {
            next = Math.min(next, state.nanosUntilMaxHold(now));
        }
        long remainingGrantNanos = state.canExtendValidity() ? 0 : state.remainingGrantedValidityNanos(now);
        if (remainingGrantNanos > 0) {
            next = Math.min(next, remainingGrantNanos);
        }
        if (timer != null) {
            timer.cancel();
        }
        timer = engine.schedule(Math.max(next, 1), this::onTimer);
    }

    private void notifyIfGrantedValidityExpired(Tick now) {
        if (!state.canExtendValidity() && state.remainingGrantedValidityNanos(now) <= 0) {
            listener.onGrantedValidityExpired();
        }
    }

    private void notifyIfMaxHoldExceeded(Tick now) {
        if (state.canExtendValidity() && !isPastMaxHold && state.nanosUntilMaxHold(now) <= 0) {
            isPastMaxHold = true;
            listener.onEvent(new LeaseEvent.Overdue(Duration.ofNanos(state.remainingNanos(now))));
        }
    }

    private void notifyIfAtRiskOfExpiry(Tick now) {
        long left = state.remainingNanos(now);
        if (!isAtRiskOfExpiry && state.acknowledgedValidityNanos(now) <= state.timing.riskBudget()) {
            isAtRiskOfExpiry = true;
            listener.onEvent(new LeaseEvent.AtRisk(Duration.ofNanos(left)));
        }
    }

    /**
     * Selects the Redis nodes to send a renewal to: all of them for a periodic renewal, and otherwise only those that
     * have not acknowledged the last one. A node with a renewal still in flight gets no retry, because on a CPU-starved
     * process such retries would triple the requests. That restriction does not apply until a resumed lease has been
     * renewed once.
     */
    private BitSet nodesToRenew(Tick now, @Nullable Batch round) {
        BitSet nodes = new BitSet();
        if (!shouldRenew()) {
            return nodes;
        }
        if (round != null) {
            aheadOfScheduleNanos += state.timing.renewEvery() - round.startedAt.mostSince(lastPeriodicRenewalAt);
            lastPeriodicRenewalAt = round.startedAt;
            registerNextRenewalWithBatcher();
        }
        long upToDateValidityNanos =
                engine.rules.acknowledgementValidityNanos(state.timing) - state.timing.renewEvery();
        for (int node = 0; node < engine.nodeCount(); node++) {
            boolean mayRetry = awaitsFirstRenewalAfterResume || renewalsInFlight[node] == 0;
            nodes.set(
                    node,
                    round != null || (mayRetry && claim.remainingValidityNanosOn(node, now) < upToDateValidityNanos));
        }
        return nodes;
    }

    private void renew(BitSet nodes, Consumer<Renewal> onDecided) {
        if (state.hasEnded() || !engine.rules.mayStillRenew(state.remainingNanos(engine.now()))) {
            onDecided.accept(new Renewal.Lost());
            return;
        }
        RenewalRound round = new RenewalRound(nodes.cardinality(), onDecided);
        long leaseMillis = state.leaseMillisForNextRenewal(round.sentAt);
        nodes.stream().forEach(node -> renewalsInFlight[node]++);
        nodes.stream()
                .forEach(node -> engine.send(
                        node,
                        claim.newRenewRequest(
                                recordWatch.leaseExpiryEvidence(node, round.sentAt), state.token, leaseMillis),
                        reply -> round.onReply(node, reply)));
    }

    /** Records a node's acknowledgement. Returns false if it is ignored because the lease has ended or expired. */
    boolean recordAcknowledgement(int node, Tick sentAt, Tick now, LeaseTiming requestedTiming) {
        if (state.hasEnded() || !engine.rules.mayStillRenew(state.remainingNanos(now))) {
            return false;
        }
        boolean cancels = state.recordAcknowledgement(node, sentAt, now, requestedTiming);
        if (cancels && timer != null) { // A cancelled vote may end the lease earlier, so check it again at once.
            timer.cancel();
            timer = engine.schedule(0, this::onTimer);
        }
        if (isAtRiskOfExpiry && state.acknowledgedValidityNanos(now) > state.timing.riskBudget()) {
            isAtRiskOfExpiry = false;
            listener.onEvent(new LeaseEvent.Recovered(Duration.ofNanos(state.remainingNanos(now))));
        }
        return true;
    }

    /** Counts the replies to one set of renewal requests, and decides the outcome. */
    private final class RenewalRound {
        private final Consumer<Renewal> onDecided;
        private final List<NodeFault> nodeFaults = new ArrayList<>(0);
        private final Tick sentAt = engine.now();
        private final LeaseTiming requestTiming = claim.timing;
        private final int requestCount;
        private int pendingReplies;
        private int acknowledgedCount;
        private boolean isOutcomeDecided;

        RenewalRound(int nodesToRenewCount, Consumer<Renewal> onDecided) {
            this.requestCount = nodesToRenewCount;
            this.pendingReplies = nodesToRenewCount;
            this.onDecided = onDecided;
        }

        void onReply(int node, Reply reply) {
            Tick now = engine.now();
            renewalsInFlight[node]--;
            claim.onWriteReply(node, sentAt, reply);
            switch (reply) {
                case Reply.Done() ->
                    acknowledgedCount += recordAcknowledgement(node, sentAt, now, requestTiming) ? 1 : 0;
                case Reply.NoVote stored
                when stored.equals(Reply.NoVote.STORED)
                        && engine.rules.mayQuarantinedNodeExtendVote(claim.remainingValidityNanosOn(node, now)) ->
                    acknowledgedCount += recordAcknowledgement(node, sentAt, now, requestTiming) ? 1 : 0;
                case Reply.Held held -> {
                    recordWatch.recordObservation(node, held.record(), held.maxToken(), now);
                    claim.releaseIfOwnStaleRecord(node, held.record());
                    recordFault(node, "another holder has the lock");
                }
                case Reply.NoVote(var reason) -> recordFault(node, reason);
                case Reply.Unreachable(var reason) -> recordFault(node, reason);
                case Reply.Stale _ -> recordFault(node, "overtaken by a later renewal");
                default -> throw new IllegalStateException("not an answer to a renewal: " + reply);
            }
            pendingReplies--;
            if (state.validFor().isZero()) {
                reportOutcomeOnce(new Renewal.Lost());
            } else if (acknowledgedCount >= engine.quorum) {
                boolean hasOtherPeriod = state.timing.renewEvery() != requestTiming.renewEvery();
                // Adopt a longer lease duration only after a quorum has acknowledged it. Otherwise the time left of the
                // old, shorter lease would fall below the new at-risk threshold, and cause a false warning.
                state.timing = requestTiming;
                if (hasOtherPeriod) {
                    registerNextRenewalWithBatcher();
                }
                awaitsFirstRenewalAfterResume = false;
                reportOutcomeOnce(new Renewal.Renewed(state.validFor()));
            } else if (acknowledgedCount + pendingReplies < engine.quorum) {
                reportOutcomeOnce(new Renewal.Missed(state.validFor(), List.copyOf(nodeFaults)));
            }
        }

        private void recordFault(int node, String reason) {
            nodeFaults.add(new NodeFault(engine.address(node), reason));
            if (!state.hasEnded()) {
                engine.renewalRetries.add(missedRenewalRetryCallback);
            }
        }

        private void reportOutcomeOnce(Renewal outcome) {
            if (isOutcomeDecided) {
                return;
            }
            isOutcomeDecided = true;
            onDecided.accept(outcome);
            // Report the outcome to the metrics only if the round was sent to at least a quorum of nodes, and the lease
            // has not been released meanwhile.
            if (requestCount >= engine.quorum && !state.isReleased()) {
                listener.onRenewalOutcome(outcome, engine.now().mostSince(sentAt));
            }
        }
    }
}
