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
 * A waiter's place in the queue for a lock. Every node notifies the waiter of changes. The waiter also polls every node
 * from time to time, in case a notification was lost, and learns its rank. Waiters try in the order of their rank, a
 * little apart, so that a release causes one attempt and not a hundred. All of this only decides when the waiter tries,
 * so safety does not depend on it. Waiters of a better {@link Standing} rank first, and get a head start.
 *
 * <p>Either of the two costs less where the other is enough. A waiter polls less often while the holder's renewals show
 * that notifications arrive. Far back in a queue that moves fast, it only polls, so that a release wakes few processes.
 *
 * <p>A waiter first stands in the {@link Line} of its process. Its id keeps its place among those of other processes.
 */
final class WaitQueue implements Line.Waiter {

    /** In nanoseconds. Each waiter tries this much later than the one ahead of it, which is a few round trips. */
    static final long STEP = 2_000_000;

    /** In nanoseconds. Nodes do not say when other waiters give up, so those ahead may be gone. */
    private static final long LONGEST_TURN = 64 * STEP;

    /** A waiter that has counted down to this rank polls, because earlier waiters may have come out of their lines. */
    static final int NEARLY_FIRST = 1;

    /** In nanoseconds. Usually enough for the answers to a poll. */
    private static final long LAST_LOOK = 12 * STEP;

    /** Nodes remove a waiter from the queue after it has missed this many polls. */
    private static final int POLLS_TO_STAY = 3;

    /** The time between polls grows by one step for so many waiters ahead. */
    private static final int WAITERS_PER_STEP = 32;

    private static final int MOST_STEPS = 7;

    /** In nanoseconds. A process connects again and sees a node vote within this time. */
    private static final long RETURN_AFTER_OUTAGE = 1_500_000_000;

    /** In nanoseconds. A waiter that polls less often still does so this long before it would lose its place. */
    private static final long EXPIRY_MARGIN = 2 * LeaseTiming.SLOWEST_OPERATION.toNanos();

    /** Waiters of a lower rank are always subscribed. A waiter unsubscribes only at twice this rank or more. */
    private static final int NEAR_FRONT = 6;

    private final Contenders contenders;
    private final Engine engine;
    private final Lock lock;
    private final String name;
    private final LeaseTiming timing;
    /** Whether the waiter lets all others go first. */
    private final boolean comesLast;

    /** Whether it waits without a deadline, so that its polls can wait too. */
    private final boolean isStandby;

    private final Runnable catchUp = this::catchUp;
    private final Observer observer;
    private final List<Subscription> subscriptions = new ArrayList<>(0);
    private final int[] ranks;
    private final String[] attempts;
    private final SharedRounds.Seat seat;
    private Environment.@Nullable Timer nextPoll;
    private volatile @Nullable Line line;
    private volatile boolean joined;
    private long pollEvery;
    private String waiterId;

    /** The id that the nodes have got last; empty before the first poll and after the withdrawal. */
    private String queuedId = "";

    private long headStart;
    private int preference;
    private final BitSet failedPolls = new BitSet(0);
    private @Nullable Tick lastOutage;

    /** The nodes that have reported the rank since {@link #refreshRank}. */
    private BitSet refreshed = new BitSet(0);

    /** When each node last notified the waiter of a renewal. */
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

    /** Whether waiters that come later may still go first. */
    boolean staysBehind() {
        return headStart > 0;
    }

    /** Moves the waiter to the place of another id. It keeps its subscriptions, and what it has seen. */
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

    /** In nanoseconds. After an outage of the nodes the queue is empty, and the waiters return to it at different times. */
    long untilPreferredWaitersReturn(Tick now) {
        return lastOutage == null ? 0 : preference * RETURN_AFTER_OUTAGE - now.leastSince(lastOutage);
    }

    /** The lock can be taken. A better waiter may have joined since the last poll. */
    void onTakeable() {
        if (staysBehind()) {
            refreshRank();
        }
    }

    /** Responses to earlier polls may still arrive. They go to the earlier set, and do not count. */
    private void refreshRank() {
        refreshed = new BitSet(0);
        pollAll();
    }

    /** Whether the waiter stands in the queue on the nodes. */
    boolean isJoined() {
        return joined;
    }

    /** The slot's holder if the waiter stands behind the front of its line, or else the given one. Thread-safe. */
    Optional<Holder> holderOr(Optional<Holder> observed) {
        Line in = line;
        return in == null || joined ? observed : in.holder();
    }

    /**
     * Begins to wait, unless the waiter waits already.
     *
     * @param watch what the waiter has seen since it began to contend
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

    /** Polls all nodes now, and each again when its notifications begin, so that no change is missed in between. */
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

    /** Whether the waiter misses changes. A lock that it has seen free may then have had several holders since. */
    boolean onlyPolls() {
        return joined && subscriptions.isEmpty();
    }

    /** Unsubscribes if one poll replaces the notifications of two hand-overs or more. A process shares its subscriptions. */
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
     * Polls when about half of those ahead have had the lock. Subscribes again near the front, and when the queue has
     * stopped, because those ahead may be gone.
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
        // First, so that the nodes' queue never lacks this process, and the subscriptions go on.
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

    /** Nanoseconds from the moment when the lock can be taken until it is this waiter's turn. */
    long untilTurn() {
        // The rank does not include waiters that joined the queue since the last poll.
        long ahead = rank() + (comesLast ? 1L : 0);
        long turn = Math.min(ahead * STEP, LONGEST_TURN);
        boolean isFirst = ahead == 0 && refreshed.cardinality() >= engine.quorum;
        return staysBehind() ? turn + (isFirst ? LAST_LOOK : headStart) : turn;
    }

    /** How many waiters are ahead of this one, as the median of the nodes' answers. */
    private int rank() {
        int[] sorted = ranks.clone();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }

    private void pollIn(Gathering round) {
        cancelNextPoll();
        double jitter = 0.75 + round.chance() / 2;
        // Each poll makes the node count all waiters, and only the first ones must notice soon that a holder has
        // vanished. Overloaded nodes get fewer polls too.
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

    /** Tells all nodes where the waiter stands now, however often that has changed since they heard of it. */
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
        // Probably the first waiter in the queue took the lock.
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

    /** Receives what a node shows. */
    @FunctionalInterface
    interface Observer {
        void observed(int node, Reply.Observed observed);
    }
}
