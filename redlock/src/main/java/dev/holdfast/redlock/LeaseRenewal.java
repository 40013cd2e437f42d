package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.SharedRounds.Gathering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Renews a {@link Lease} periodically, and detects when it is at risk, overdue or expired. Only engine tasks use it.
 */
final class LeaseRenewal {

    /** The loss of a lease is reported this long before its validity ends, so that the report is never late. */
    private static final long LAST_MOMENT = 5_000_000;

    private final Engine engine;
    private final LeaseState state;
    private final Claim claim;
    private final RecordWatch watch;
    private final Owner owner;
    private final SharedRounds.Seat seat;
    private final Runnable announceExpiry = this::announceExpiry;
    private final Runnable retry = this::onTimer;
    private Environment.@Nullable Timer timer;
    private Tick roundAt;

    /**
     * How far the renewals are ahead of their schedule: the total time by which they were early, minus the total by
     * which they were late.
     */
    private long ahead;

    /** The number of renewals in flight, by node index. Each one gets a reply eventually, if only a timeout. */
    private final int[] unanswered;

    private boolean atRisk;
    private boolean overdue;

    /** Whether the lease was resumed, and no quorum has renewed it since. */
    private boolean catchingUp;

    /** Receives the results of the timer and of the renewals, inside engine tasks. */
    interface Owner {
        void onEvent(LeaseEvent event);

        void onRound(Renewal outcome, long tookNanos);

        /** Called during a hand-over, once the validity granted to the application has expired. */
        void onPromisesEnded();

        void onLapsed();
    }

    LeaseRenewal(Engine engine, LeaseState state, RecordWatch watch, Owner owner) {
        this.engine = engine;
        this.state = state;
        this.claim = state.claim;
        this.watch = watch;
        this.owner = owner;
        this.roundAt = state.heldSince();
        this.unanswered = new int[engine.nodes()];
        this.seat = engine.rounds.seat(round -> step(engine.now(), round));
    }

    /** Whether the lease has expired, or has too little time left to be continued. */
    static boolean hasLapsed(Engine engine, LeaseState state, Tick now) {
        return !engine.rules.mayStillRenew(state.remaining(now) - LAST_MOMENT);
    }

    void start() {
        bookRound();
        schedule(engine.now());
        engine.processEnd.observe(announceExpiry);
    }

    /**
     * Starts the renewals of a resumed lease. The first one is immediate, because the restart has used up part of the
     * lease.
     */
    void startResumed() {
        engine.processEnd.observe(announceExpiry);
        catchingUp = true;
        roundAt = engine.now().plus(-state.timing.renewEvery());
        bookRound();
        onTimer();
    }

    /** Renews at once when the process announces its exit, so that the nodes store the shortened lease. */
    private void announceExpiry() {
        if (isToBeRenewed()) {
            renew(engine.allNodes(), _ -> {});
            reschedule();
        }
    }

    void stop() {
        engine.processEnd.forget(announceExpiry);
        engine.retries.remove(retry);
        seat.cancel();
        if (timer != null) {
            timer.cancel();
        }
    }

    /**
     * Renews now, in addition to the periodic renewals. The lease keeps its duration if that is longer than the
     * requested one.
     */
    void renewNow(LeaseTiming asked, Consumer<Renewal> onDecided) {
        claim.timing = asked.lease() > claim.timing.lease() ? asked : claim.timing;
        renew(engine.allNodes(), onDecided);
    }

    void onHandOver() {
        checkPromises(engine.now());
        reschedule();
        if (overdue) {
            renew(
                    engine.allNodes(),
                    _ -> {}); // Renewals stopped at maxHold, so the lease may be about to expire.
        }
    }

    /**
     * Reschedules the timer after a change. Just before the lease expires, the timer is already due and must not be
     * moved.
     */
    void reschedule() {
        Tick now = engine.now();
        if (!state.isOver() && isToBeRenewed() && state.remaining(now) > LAST_MOMENT) {
            schedule(now);
        }
    }

    /**
     * Handles the lease's single timer, which serves renewals, the at-risk warning, and the expiry of the lease, of the
     * granted validity and of {@code maxHold}.
     */
    private void onTimer() {
        Tick now = engine.now();
        if (!state.isOver() && isToBeRenewed() && now.mostSince(roundAt) >= state.timing.renewEvery()) {
            seat.lead(now);
        } else {
            step(now, null);
        }
    }

    /** Whether renewals continue. They stop after {@code maxHold}, unless a hand-over has begun. */
    boolean isToBeRenewed() {
        return !overdue || !state.isPromising();
    }

    private void bookRound() {
        seat.bookRenewal(roundAt, state.timing.renewEvery(), ahead);
    }

    /**
     * Checks all deadlines, sends the renewals that are due, and reschedules the timer.
     *
     * @param round the batch of a periodic renewal; null between two periodic renewals
     */
    private void step(Tick now, @Nullable Gathering round) {
        if (state.isOver()) {
            return;
        }
        if (hasLapsed(engine, state, now)) {
            owner.onLapsed();
            return;
        }
        checkPromises(now);
        checkMaxHold(now);
        checkRisk(now);
        BitSet nodes = nodesToRenew(now, round);
        schedule(now);
        if (!nodes.isEmpty()) {
            renew(nodes, _ -> {});
        }
    }

    private void schedule(Tick now) {
        long left = state.remaining(now);
        long next = state.timing.rejoinEvery() - now.mostSince(roundAt) % state.timing.rejoinEvery();
        if (catchingUp) { // The restart has used up part of the lease, and new connections may be slow.
            next = Math.min(next, state.timing.operationTimeout());
        }
        if (!atRisk) {
            next = Math.min(next, state.acknowledgedFor(now) - state.timing.riskBudget());
        }
        if (left > LAST_MOMENT) {
            next = Math.min(next, left - LAST_MOMENT);
        }
        if (state.isPromising() && !overdue) {
            next = Math.min(next, state.untilMaxHold(now));
        }
        long promiseLeft = state.isPromising() ? 0 : state.promiseLeft(now);
        if (promiseLeft > 0) {
            next = Math.min(next, promiseLeft);
        }
        if (timer != null) {
            timer.cancel();
        }
        timer = engine.after(Math.max(next, 1), this::onTimer);
    }

    private void checkPromises(Tick now) {
        if (!state.isPromising() && state.promiseLeft(now) <= 0) {
            owner.onPromisesEnded();
        }
    }

    private void checkMaxHold(Tick now) {
        if (state.isPromising() && !overdue && state.untilMaxHold(now) <= 0) {
            overdue = true;
            owner.onEvent(new LeaseEvent.Overdue(Duration.ofNanos(state.remaining(now))));
        }
    }

    private void checkRisk(Tick now) {
        long left = state.remaining(now);
        if (!atRisk && state.acknowledgedFor(now) <= state.timing.riskBudget()) {
            atRisk = true;
            owner.onEvent(new LeaseEvent.AtRisk(Duration.ofNanos(left)));
        }
    }

    /**
     * Selects the nodes to renew: all for a periodic renewal, and otherwise only those that missed the last one. A
     * reply that is merely slow causes no retry, because that would triple the renewals of a process that lacks CPU.
     */
    private BitSet nodesToRenew(Tick now, @Nullable Gathering round) {
        BitSet nodes = new BitSet();
        if (!isToBeRenewed()) {
            return nodes;
        }
        if (round != null) {
            ahead += state.timing.renewEvery() - round.began.mostSince(roundAt);
            roundAt = round.began;
            bookRound();
        }
        long lately = engine.rules.validity(state.timing) - state.timing.renewEvery();
        for (int node = 0; node < engine.nodes(); node++) {
            boolean mayRetry = catchingUp || unanswered[node] == 0;
            nodes.set(node, round != null || (mayRetry && claim.remainingOn(node, now) < lately));
        }
        return nodes;
    }

    private void renew(BitSet nodes, Consumer<Renewal> onDecided) {
        if (state.isOver() || !engine.rules.mayStillRenew(state.remaining(engine.now()))) {
            onDecided.accept(new Renewal.Lost());
            return;
        }
        Round round = new Round(nodes.cardinality(), onDecided);
        long leaseMillis = state.nextLeaseMillis(round.sent);
        nodes.stream().forEach(node -> unanswered[node]++);
        nodes.stream()
                .forEach(node -> engine.ask(
                        node,
                        claim.renew(watch.proof(node, round.sent), state.token, leaseMillis),
                        reply -> round.onReply(node, reply)));
    }

    /** Records a node's acknowledgement. Returns false if it is ignored because the lease has ended or expired. */
    boolean acknowledge(int node, Tick sent, Tick now, LeaseTiming asked) {
        if (state.isOver() || !engine.rules.mayStillRenew(state.remaining(now))) {
            return false;
        }
        boolean cancels = state.acknowledge(node, sent, now, asked);
        if (cancels && timer != null) { // A cancelled vote may end the lease earlier, so check it again at once.
            timer.cancel();
            timer = engine.after(0, this::onTimer);
        }
        if (atRisk && state.acknowledgedFor(now) > state.timing.riskBudget()) {
            atRisk = false;
            owner.onEvent(new LeaseEvent.Recovered(Duration.ofNanos(state.remaining(now))));
        }
        return true;
    }

    /** Counts the replies to one set of renewal requests, and decides the outcome. */
    private final class Round {
        private final Consumer<Renewal> onDecided;
        private final List<NodeFault> faults = new ArrayList<>(0);
        private final Tick sent = engine.now();
        private final LeaseTiming sentWith = claim.timing;
        private final int asked;
        private int awaited;
        private int renewed;
        private boolean decided;

        Round(int asked, Consumer<Renewal> onDecided) {
            this.asked = asked;
            this.awaited = asked;
            this.onDecided = onDecided;
        }

        void onReply(int node, Reply reply) {
            Tick now = engine.now();
            unanswered[node]--;
            claim.onWriteReply(node, sent, reply);
            switch (reply) {
                case Reply.Done() -> renewed += acknowledge(node, sent, now, sentWith) ? 1 : 0;
                case Reply.NoVote stored
                when stored.equals(Reply.NoVote.STORED) && engine.rules.mayExtend(claim.remainingOn(node, now)) ->
                    renewed += acknowledge(node, sent, now, sentWith) ? 1 : 0;
                case Reply.Held held -> {
                    watch.saw(node, held.record(), held.number(), now);
                    claim.releaseLeftover(node, held.record());
                    missed(node, "another holder has the lock");
                }
                case Reply.NoVote(var reason) -> missed(node, reason);
                case Reply.Unreachable(var reason) -> missed(node, reason);
                case Reply.Stale _ -> missed(node, "overtaken by a later renewal");
                default -> throw new IllegalStateException("not an answer to a renewal: " + reply);
            }
            awaited--;
            if (state.validFor().isZero()) {
                decide(new Renewal.Lost());
            } else if (renewed >= engine.quorum) {
                boolean hasOtherPeriod = state.timing.renewEvery() != sentWith.renewEvery();
                // Switch only now, or the remainder of the shorter lease would be reported as at risk.
                state.timing = sentWith;
                if (hasOtherPeriod) {
                    bookRound();
                }
                catchingUp = false;
                decide(new Renewal.Renewed(state.validFor()));
            } else if (renewed + awaited < engine.quorum) {
                decide(new Renewal.Missed(state.validFor(), List.copyOf(faults)));
            }
        }

        private void missed(int node, String reason) {
            faults.add(new NodeFault(engine.address(node), reason));
            if (!state.isOver()) {
                engine.retries.add(retry);
            }
        }

        private void decide(Renewal outcome) {
            if (decided) {
                return;
            }
            decided = true;
            onDecided.accept(outcome);
            // Report only rounds that could have renewed the lease, and that no release has interrupted.
            if (asked >= engine.quorum && !state.isReleased()) {
                owner.onRound(outcome, engine.now().mostSince(sent));
            }
        }
    }
}
