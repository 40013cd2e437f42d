package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.LockNode.Subscription;
import dev.holdfast.redlock.SharedRounds.Gathering;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One waiter's membership in a lock's queue on the Redis nodes. It subscribes to the lock's changes on every node. It
 * also polls every node periodically, in case a notification was lost, and learns its rank from the responses.
 *
 * <p>Waiters make their attempts in rank order, slightly staggered, so that a release causes one attempt instead of a
 * thundering herd. Waiters with a higher priority ({@link Standing}) rank first and get a head start. This class only
 * decides when the waiter tries, so safety does not depend on it.
 *
 * <p>Two optimizations reduce the load. A waiter polls less often while it is notified of the holder's renewals, which
 * proves that notifications arrive. Far back in a fast-moving queue, it unsubscribes and only polls, so that a release
 * wakes few processes.
 *
 * <p>A waiter first enters its process's {@link Line}. Its id preserves its position relative to the waiters of other
 * processes.
 */
final class WaitQueue implements Line.Waiter {

    /** How much later each waiter tries than the one ahead of it. This is a few round trips. */
    static final long STEP = 2_000_000;

    /**
     * Caps the delay for the waiters ahead. They may be gone, because the nodes send no notification when a waiter
     * leaves.
     */
    private static final long LONGEST_TURN = 64 * STEP;

    /**
     * A waiter polls when its locally estimated rank drops to this value, because waiters that arrived earlier may have
     * moved from their local queues into the shared one.
     */
    static final int NEARLY_FIRST = 1;

    /**
     * How long a lower-priority waiter that is first in the queue delays its attempt. This is usually enough for the
     * responses to a poll.
     */
    private static final long LAST_LOOK = 12 * STEP;

    /** Nodes remove a waiter from the queue after it has missed this many polls. */
    private static final int POLLS_TO_STAY = 3;

    /** The poll interval grows by one base interval for each group of this many waiters ahead. */
    private static final int WAITERS_PER_STEP = 32;

    /** How many base intervals may be added to the poll interval, for a high rank or for congestion. */
    private static final int MOST_STEPS = 7;

    /** The time that a process needs after an outage to reconnect and to see that a node votes. */
    private static final long RETURN_AFTER_OUTAGE = 1_500_000_000;

    /** With the reduced poll rate, a waiter still polls this long before its queue entry would expire. */
    private static final long EXPIRY_MARGIN = 2 * LeaseTiming.SLOWEST_OPERATION.toNanos();

    /** Waiters with a rank below this are always subscribed. A waiter unsubscribes only at twice this rank or more. */
    private static final int NEAR_FRONT = 6;

    private final Contenders contenders;
    private final Engine engine;
    private final Lock lock;
    private final String name;
    private final LeaseTiming timing;
    /** Whether the waiter is a try-lock, which lets all other waiters go first. */
    private final boolean comesLast;

    /** Whether the waiter has no timeout, so that its polls may be throttled during congestion. */
    private final boolean isStandby;

    /** A single instance, so that {@link Pacing} queues it only once. */
    private final Runnable catchUp = this::catchUp;
    private final Observer observer;
    private final List<Subscription> subscriptions = new ArrayList<>(0);

    /** The number of waiters ahead of this one, by node index. */
    private final int[] ranks;

    /** The attempt id in the last record that each node showed, by node index. */
    private final String[] attempts;
    private final SharedRounds.Seat seat;
    private Environment.@Nullable Timer nextPoll;
    private volatile @Nullable Line line;
    private volatile boolean joined;
    private long pollEvery;
    private String waiterId;

    /** The waiter id that was last sent to the nodes; empty before the first poll and after leaving the queue. */
    private String queuedId = "";

    /** The head start that this waiter gives to those with a higher priority or a better preference. */
    private long headStart;
    private int preference;
    private final BitSet failedPolls = new BitSet(0);
    private @Nullable Tick lastOutage;

    /** The nodes that have reported the rank since {@link #refreshRank}. */
    private BitSet refreshed = new BitSet(0);

    /** For each node, when its last notification arrived if that was a renewal; otherwise null. */
    private final @Nullable Tick[] renewedAt;

    /** When a notification last lowered the rank. */
    private @Nullable Tick movedAt;

    private Environment.@Nullable Timer nextFastPoll;

    WaitQueue(
            Contenders contenders,
            Lock lock,
            String name,
            LeaseTiming timing,
            String waiterId,
            Patience patience,
            Observer observer) {
        this.contenders = contenders;
        this.engine = contenders.engine;
        this.comesLast = patience instanceof Patience.WhileVanished;
        this.isStandby = patience instanceof Patience.Forever;
        this.lock = lock;
        this.name = name;
        this.timing = timing;
        this.waiterId = waiterId;
        this.observer = observer;
        this.ranks = new int[engine.nodes()];
        this.renewedAt = new @Nullable Tick[engine.nodes()];
        this.attempts = new String[engine.nodes()];
        Arrays.fill(attempts, LockRecord.FREE);
        this.seat = engine.rounds.seat(this::pollIn);
    }

    String waiterId() {
        return waiterId;
    }

    /**
     * Whether this waiter yields to waiters with a higher priority or a better preference, even if they arrive later.
     */
    boolean staysBehind() {
        return headStart > 0;
    }

    /** Changes the waiter's id, and with it its queue position. The waiter keeps its subscriptions and observations. */
    void move(String id, Standing standing, int newPreference) {
        String before = waiterId;
        headStart = standing.headStart(newPreference);
        preference = Math.clamp(newPreference, 0, Standing.LAST_PREFERENCE);
        waiterId = id;
        if (joined) {
            contenders.left(before);
            contenders.joined(id, this::poll);
            refreshRank();
        }
    }

    /**
     * Returns the remaining nanoseconds for which the waiter lets preferred waiters rejoin after an outage; 0 or less
     * if none. After an outage of the nodes the queue is empty, and waiters rejoin it at different times.
     */
    long untilPreferredWaitersReturn(Tick now) {
        return lastOutage == null ? 0 : preference * RETURN_AFTER_OUTAGE - now.leastSince(lastOutage);
    }

    /**
     * Called when the lock becomes available. A waiter that yields to others refreshes its rank, because one with a
     * higher priority may have joined since the last poll.
     */
    void onTakeable() {
        if (staysBehind()) {
            refreshRank();
        }
    }

    /**
     * Polls all nodes for the current rank. Late responses to earlier polls go to the previous {@link #refreshed} set,
     * and do not count.
     */
    private void refreshRank() {
        refreshed = new BitSet(0);
        pollAll();
    }

    /** Whether the waiter has joined the queue on the Redis nodes, and does not only wait in the local queue. */
    boolean isJoined() {
        return joined;
    }

    /**
     * Returns the holder that the local queue has cached if the waiter is not at its front yet, or else the given
     * holder. Thread-safe.
     */
    Optional<Holder> holderOr(Optional<Holder> observed) {
        Line in = line;
        return in == null || joined ? observed : in.holder();
    }

    /**
     * Enters this process's local queue for the slot, unless the waiter is already in it.
     *
     * @param watch what the waiter has observed since it began to contend
     * @return the {@link RecordWatch} that this process's waiters share
     */
    RecordWatch enter(RecordWatch watch, Tick since) {
        Line in = line;
        if (in == null) {
            in = contenders.line(new Line.Entrance(name, comesLast), watch, since);
            in.enter(this);
            line = in;
            engine.outside(() -> contenders.observer.joinedQueue(lock.name()));
        }
        return in.watch;
    }

    /**
     * Joins the queue on the Redis nodes. Polls all nodes now, and each one again once its subscription is active, so
     * that no change is missed in between.
     */
    @Override
    public void advance(int ahead) {
        joined = true;
        Arrays.fill(ranks, ahead);
        contenders.joined(waiterId, this::poll);
        subscribe();
        pollIn(engine.rounds.alone());
    }

    private void subscribe() {
        for (int node = 0; node < ranks.length; node++) {
            int at = node;
            subscriptions.add(engine.subscribe(node, name, () -> poll(at), change -> onChange(at, change)));
        }
    }

    private void unsubscribe() {
        subscriptions.forEach(Subscription::cancel);
        subscriptions.clear();
        if (nextFastPoll != null) {
            nextFastPoll.cancel();
        }
    }

    /**
     * Whether the waiter has unsubscribed and only polls. A lock that it last saw free may then have had several
     * holders since.
     */
    boolean onlyPolls() {
        return joined && subscriptions.isEmpty();
    }

    /**
     * Handles a drop in rank. Switches from notifications to polling if one poll can replace the notifications of at
     * least two hand-overs. That pays only for the process's sole waiter, because its waiters share subscriptions.
     */
    private void onMovedUp() {
        Tick now = engine.now();
        long handover = movedAt == null ? LONGEST_TURN : now.mostSince(movedAt);
        movedAt = now;
        if (2 * handover <= untilTurn()
                && rank() >= 2 * NEAR_FRONT
                && !onlyPolls()
                && !staysBehind()
                && !comesLast
                && line != null
                && line.hasOneWaiter()) {
            unsubscribe();
            pollFast(handover);
        }
    }

    /**
     * Schedules the next poll of an unsubscribed waiter for when about half of the waiters ahead should have had the
     * lock. Resubscribes near the front, or when the queue has stalled, because the waiters ahead may be gone.
     *
     * @param handover the recent time from one holder to the next, in nanoseconds
     */
    private void pollFast(long handover) {
        int before = rank();
        long interval = Math.min(before * Math.clamp(handover / 2, STEP / 2, STEP), LONGEST_TURN);
        nextFastPoll = engine.after(interval, () -> {
            BitSet replied = new BitSet();
            IntConsumer decide = node -> {
                replied.set(node);
                if (replied.cardinality() != engine.quorum || !onlyPolls()) {
                    return;
                }
                if (rank() < before && rank() >= NEAR_FRONT) {
                    pollFast(interval / (before - rank()));
                } else {
                    subscribe();
                }
            };
            for (int node = 0; node < ranks.length; node++) {
                poll(node, decide);
            }
        });
    }

    void leave() {
        Line in = line;
        if (in == null) {
            return;
        }
        line = null;
        engine.outside(() -> contenders.observer.leftQueue(lock.name()));
        // Promote the next local waiter before withdrawing, so that this process stays in the nodes' queue and keeps
        // its subscriptions.
        in.leave(this);
        if (in.isEmpty()) {
            contenders.forget(new Line.Entrance(name, comesLast));
        }
        if (joined) {
            withdraw();
        }
    }

    private void withdraw() {
        joined = false;
        contenders.left(waiterId);
        unsubscribe();
        cancelNextPoll();
        pollAll();
    }

    private void cancelNextPoll() {
        seat.cancel();
        if (nextPoll != null) {
            nextPoll.cancel();
        }
    }

    /**
     * How many nanoseconds this waiter delays its attempt after the lock becomes available, so that those ahead go
     * first.
     */
    long untilTurn() {
        // A try-lock adds one, because its rank omits the waiters that have joined since its last poll.
        long ahead = rank() + (comesLast ? 1L : 0);
        long turn = Math.min(ahead * STEP, LONGEST_TURN);
        boolean isFirst = ahead == 0 && refreshed.cardinality() >= engine.quorum;
        return staysBehind() ? turn + (isFirst ? LAST_LOOK : headStart) : turn;
    }

    /** How many waiters are ahead of this one: the median of the ranks on all nodes. */
    private int rank() {
        int[] sorted = ranks.clone();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }

    /** Polls all nodes as part of this batch, and schedules the next periodic poll. */
    private void pollIn(Gathering round) {
        cancelNextPoll();
        double jitter = 0.75 + round.chance() / 2;
        // Waiters far back poll less often: each poll makes the node count all waiters, and only the first ones must
        // detect a crashed holder quickly. Overloaded nodes get fewer polls too.
        int steps =
                (int) Math.min(Math.max(rank() / WAITERS_PER_STEP, engine.congestion() / Congestion.LEAST), MOST_STEPS);
        pollEvery = timing.pollEvery() * (1 + steps);
        long next = (long) (pollEvery * jitter);
        if (seesRenewals(round.began)) {
            long latest = POLLS_TO_STAY * timing.pollEvery() - EXPIRY_MARGIN;
            next = Math.max(next, (long) (latest * (1 - round.chance() / 10)));
        }
        nextPoll = engine.after(next, () -> seat.lead(engine.now()));
        seat.bookPoll(round.began, next);
        pollAll();
    }

    private boolean seesRenewals(Tick now) {
        long recently = timing.renewEvery() + timing.operationTimeout();
        return Arrays.stream(renewedAt).allMatch(at -> at != null && now.mostSince(at) <= recently);
    }

    private void pollAll() {
        if (isStandby) {
            contenders.pollsOfStandbys.submit(catchUp);
        } else {
            catchUp();
        }
    }

    /**
     * Brings the nodes' queues up to date with the waiter's current id and membership, and polls them. Several changes
     * since the last call are coalesced.
     */
    private void catchUp() {
        withdrawOutdatedId();
        for (int node = 0; node < ranks.length; node++) {
            poll(node, _ -> {});
        }
    }

    private void withdrawOutdatedId() {
        if (!queuedId.isEmpty() && !(joined && queuedId.equals(waiterId))) {
            for (int node = 0; node < ranks.length; node++) {
                engine.ask(node, new Request.Withdraw(name, queuedId), _ -> {});
            }
            queuedId = "";
        }
    }

    private void poll(int node) {
        if (isStandby && engine.congestion() > 0) {
            pollAll();
        } else {
            poll(node, _ -> {});
        }
    }

    private void poll(int node, IntConsumer afterReply) {
        if (joined) {
            withdrawOutdatedId();
            queuedId = waiterId;
            long stays = POLLS_TO_STAY * pollEvery / 1_000_000;
            BitSet responded = refreshed;
            engine.ask(node, new Request.Observe(name, waiterId, stays), reply -> {
                if (reply instanceof Reply.Observed) {
                    responded.set(node);
                }
                onPolled(node, reply);
                afterReply.accept(node);
            });
        }
    }

    private void onPolled(int node, Reply reply) {
        if (ranks.length - failedPolls.cardinality() < engine.quorum) {
            lastOutage = engine.now();
        }
        failedPolls.set(node, !(reply instanceof Reply.Observed));
        if (reply instanceof Reply.Observed observed) {
            ranks[node] = observed.rank();
            attempts[node] = observed.record().attempt();
            observed(node, observed);
        }
    }

    private void onChange(int node, Reply.Observed change) {
        LockRecord record = change.record();
        // A new holder is probably the first waiter of the queue, so estimate that our rank has dropped by one.
        if (!record.isFree() && !record.attempt().equals(attempts[node]) && ranks[node] > 0) {
            int before = rank();
            ranks[node]--;
            if (rank() < before) {
                onMovedUp();
            }
            if (ranks[node] == NEARLY_FIRST) {
                poll(node);
            }
        }
        renewedAt[node] = record.isHeld() && record.attempt().equals(attempts[node]) ? engine.now() : null;
        attempts[node] = record.attempt();
        observed(node, change);
    }

    private void observed(int node, Reply.Observed observed) {
        observer.observed(node, observed);
        Line in = line;
        if (in != null) {
            in.observed();
        }
    }

    /** Receives each record that a node reports, by poll or by notification. */
    @FunctionalInterface
    interface Observer {
        void observed(int node, Reply.Observed observed);
    }
}
