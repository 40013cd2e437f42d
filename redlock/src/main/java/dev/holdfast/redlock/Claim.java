package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Members.Member;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The identity of one acquisition on the nodes. It contains an id that is never used again, the number of its last
 * operation, and the last acknowledgement of each node. The attempt passes it on to the lease. Only methods that change
 * nothing may be called outside of tasks.
 */
final class Claim {

    final Lock lock;
    final int slot;

    /** The name of the lock's slot on the nodes. */
    private final String name;

    /** The timing of the next request. The lease never gets shorter, as an application may rely on the longer one. */
    volatile LeaseTiming timing;

    final String id;
    final Claims claims;
    private final Engine engine;
    private final AtomicLong operation = new AtomicLong();
    private boolean sawReplaced;

    /** The nodes that may have stored this claim. */
    private final BitSet storing = new BitSet(0);

    /** The nodes that may store it at any time, because a request to them has got no response. */
    private final BitSet inDoubt = new BitSet(0);

    /** How long the nodes refuse the lock after the release, and the wall time when that ends, both in milliseconds. */
    private long keptMillis;

    private long keptUntil;
    private volatile long leastReserveMillis;

    /** The last acknowledgement of each node. Any thread may read the array, so it is replaced and never changed. */
    private volatile @Nullable Acknowledgement[] acknowledged;

    Claim(Engine engine, Claims claims, Lock lock, int slot, LeaseTiming timing) {
        this(engine, claims, lock, slot, timing, claims.begin());
    }

    /** The claim of an earlier process. See {@link Claims#adopt}. */
    Claim(Engine engine, Claims claims, Lock lock, SavedLease saved) {
        this(
                engine,
                claims,
                lock,
                saved.slot(),
                LeaseTiming.of(Duration.ofNanos(saved.lease()), engine.environment.drift()),
                saved.attempt());
        operation.set(engine.rules.operationAfter(saved.operation()));
        Tick now = engine.now();
        @Nullable Acknowledgement[] all = new @Nullable Acknowledgement[engine.nodes()];
        for (int node = 0; node < all.length; node++) {
            Acknowledgement before = saved.acknowledged().get(node);
            all[node] = before == null ? null : engine.rules.acknowledgedBefore(before, now);
        }
        acknowledged = all;
        storing.set(0, all.length);
        inDoubt.set(0, all.length);
    }

    private Claim(Engine engine, Claims claims, Lock lock, int slot, LeaseTiming timing, String id) {
        this.engine = engine;
        this.claims = claims;
        this.lock = lock;
        this.slot = slot;
        this.name = lock.nameOf(slot);
        this.timing = timing;
        this.id = id;
        this.acknowledged = new @Nullable Acknowledgement[engine.nodes()];
    }

    Request acquire(Request.Witness witness, String waiter, long hint) {
        return new Request.Acquire(
                name, id, operation.incrementAndGet(), timing.leaseMillis(), lock.keepMillis(), witness, waiter, hint);
    }

    Request renew(Request.Witness witness, long token, long leaseMillis) {
        long now = engine.environment.wallMicros();
        long next = operation.updateAndGet(last -> RenewalTime.nextOperation(last, token, now));
        return new Request.Renew(name, id, next, leaseMillis, lock.keepMillis(), witness, token);
    }

    Request commit(long token) {
        return new Request.Commit(
                name, id, operation.incrementAndGet(), timing.leaseMillis(), lock.keepMillis(), token);
    }

    /** Notes what the reply to an acquisition, a commit or a renewal means for the release. */
    void onWriteReply(int node, Tick sent, Reply reply) {
        if (reply instanceof Reply.Unreachable && engine.hasSentSince(node, sent)) {
            inDoubt.set(node);
            storing.set(node);
        } else if (reply instanceof Reply.Granted || reply instanceof Reply.Done || reply.equals(Reply.NoVote.STORED)) {
            storing.set(node);
        }
    }

    /**
     * A node acknowledged a request. An older acknowledgement never replaces a newer one.
     *
     * @param asked the timing that the request was sent with
     * @param first receives all acknowledgements after a change, before they count
     * @return whether that cancelled the acknowledgement of another node
     */
    boolean acknowledge(
            int node, Tick sent, Tick received, LeaseTiming asked, Consumer<@Nullable Acknowledgement[]> first) {
        assert engine.inTask();
        Tick counts = engine.rules.countsFrom(sent, received);
        Acknowledgement before = acknowledged[node];
        if (before != null && counts.mostSince(before.since()) <= 0) {
            return false;
        }
        @Nullable Acknowledgement[] next = acknowledged.clone();
        Voter voter = engine.voter(node).orElse(null);
        boolean cancels = voter != null && cancelReplaced(voter, next, received);
        if (voter != null && isReplaced(voter, next, received)) {
            sawReplaced = true;
        } else {
            next[node] = new Acknowledgement(counts, engine.rules.validity(asked), voter);
        }
        sawReplaced |= cancels;
        first.accept(next);
        acknowledged = next;
        return cancels;
    }

    /** Cancels the acknowledgements of servers that the voter shows as replaced. Returns whether there were any. */
    private boolean cancelReplaced(Voter voter, @Nullable Acknowledgement[] all, Tick now) {
        boolean cancels = false;
        for (int node = 0; node < all.length; node++) {
            if (showsReplaced(voter, voterOf(all[node], now))) {
                all[node] = new Acknowledgement(now, 0, null);
                cancels = true;
            }
        }
        return cancels;
    }

    private boolean isReplaced(Voter voter, @Nullable Acknowledgement[] all, Tick now) {
        return Arrays.stream(all).anyMatch(other -> showsReplaced(voterOf(other, now), voter));
    }

    /** A witness that is replaced itself has outdated records, so an earlier member in them means nothing. */
    private boolean showsReplaced(@Nullable Voter witness, @Nullable Voter server) {
        if (witness == null || server == null || witness.place() == server.place()) {
            return false;
        }
        SafetyRules rules = engine.rules;
        Member recorded = witness.members().at(server.place());
        return rules.isReplaced(server.member(), recorded)
                || (rules.isUnconfirmed(server.member(), recorded, witness.member())
                        && !rules.isReplaced(witness.member(), server.members().at(witness.place())));
    }

    private @Nullable Voter voterOf(@Nullable Acknowledgement acknowledgement, Tick now) {
        return acknowledgement == null || remaining(acknowledgement, now) <= 0 ? null : acknowledgement.voter();
    }

    /** The last acknowledgement of each node. Do not change the array. */
    @Nullable
    Acknowledgement[] acknowledged() {
        return acknowledged;
    }

    /** The number of the last operation. */
    long operation() {
        return operation.get();
    }

    /** Whether a replaced server has acknowledged this claim. */
    boolean sawReplaced() {
        return sawReplaced;
    }

    /** How long the acknowledgements of {@code needed} nodes still count, in nanoseconds; at most 0 if they do not. */
    long remaining(Tick now, int needed) {
        @Nullable Acknowledgement[] all = acknowledged;
        long[] left = new long[all.length];
        for (int node = 0; node < all.length; node++) {
            left[node] = remaining(all[node], now);
        }
        Arrays.sort(left);
        return left[left.length - needed];
    }

    /** How long this node's acknowledgement still counts, in nanoseconds; at most 0 if it does not. */
    long remainingOn(int node, Tick now) {
        return remaining(acknowledged[node], now);
    }

    private long remaining(@Nullable Acknowledgement of, Tick now) {
        return of == null ? Long.MIN_VALUE : of.validity() - engine.rules.heldFor(of.since(), now);
    }

    /** A node showed another record of this lock. See {@link Claims#releaseLeftover}. */
    boolean releaseLeftover(int node, LockRecord record) {
        return claims.releaseLeftover(node, lock, slot, record);
    }

    /** Makes {@link #release} leave a record that makes the nodes refuse the lock for this long. */
    void keepAfterwards(long millis) {
        keptMillis = millis;
        keptUntil = engine.environment.wallMicros() / 1000 + millis;
    }

    /**
     * Releases the lock on the nodes. {@link ReleaseRetries} repeats that for a node that may keep the entry. The
     * claim counts as released when each node has answered or timed out once.
     *
     * @param concerned the nodes that may have this claim
     * @param token 0 if the attempt has failed
     * @param successor the holder that may take the lock first, if it waits for it; empty for none
     * @param decided takes whether a quorum has confirmed the release, as soon as that is certain
     */
    void release(BitSet concerned, long token, Departure departure, String successor, Consumer<Boolean> decided) {
        new FirstRelease(concerned, new Release(token, departure, successor), decided).start();
    }

    /** See {@link Lease#reserveAtLeast}. Any thread may call it. */
    void reserveAtLeast(long millis) {
        leastReserveMillis = millis;
    }

    /** Runs a task when no later process needs to repeat a release. That is at once if a quorum has confirmed it. */
    void afterRelease(boolean isConfirmed, Runnable task) {
        if (isConfirmed) {
            task.run();
        } else {
            engine.after(timing.lease(), task);
        }
    }

    /** Makes the requests of one release. It may be kept for long, so it refers to no lease and no caller. */
    private final class Release {
        private final long token;
        private final Departure departure;
        private final String successor;
        private final Tick startedAt = engine.now();

        Release(long token, Departure departure, String successor) {
            this.token = token;
            this.departure = departure;
            this.successor = successor;
        }

        Request first() {
            return after(0);
        }

        Request again() {
            return after(engine.now().leastSince(startedAt));
        }

        /** A late release must not keep the lock for longer than its caller asked, or reserve it for an old successor. */
        private Request after(long nanos) {
            long keepFor = keptMillis - nanos / 1_000_000;
            if (keepFor > 0) {
                return new Request.Keep(name, id, keptUntil, keepFor, token);
            }
            String next = nanos < timing.lease() ? successor : "";
            long reserve = next.isEmpty()
                    ? 0
                    : Math.min(Math.max(claims.reserveMillis, leastReserveMillis), timing.leaseMillis());
            return new Request.Release(
                    name, id, operation.incrementAndGet(), lock.keepMillis(departure), departure, next, reserve, token);
        }
    }

    private final class FirstRelease {
        /** Nodes that have neither answered nor timed out. */
        private final BitSet unheard;

        private final BitSet confirmed = new BitSet();
        private final BitSet failed = new BitSet();
        private final Release release;
        private final Consumer<Boolean> decided;
        private boolean isDecided;

        FirstRelease(BitSet concerned, Release release, Consumer<Boolean> decided) {
            this.unheard = (BitSet) concerned.clone();
            this.release = release;
            this.decided = decided;
        }

        void start() {
            if (unheard.isEmpty()) {
                claims.released(id, release.departure);
                decided.accept(false);
            }
            unheard.stream().forEach(node -> engine.ask(node, release.first(), reply -> onReply(node, reply)));
        }

        private void onReply(int node, Reply reply) {
            switch (reply) {
                // A node without this lease is as free as after a release, but it does not refuse other holders.
                case Reply.Gone _ when keptMillis > 0 -> failed.set(node);
                case Reply.Done _, Reply.Gone _ -> confirmed.set(node);
                case Reply.NoVote _, Reply.Unreachable _ -> failed.set(node);
                default -> throw new IllegalStateException("not an answer to a release: " + reply);
            }
            if (storing.get(node)) {
                claims.retries(node).add(id, timing, release::again, reply, inDoubt.get(node));
            }
            boolean isConfirmed = confirmed.cardinality() >= engine.quorum;
            if (!isDecided && (isConfirmed || engine.nodes() - failed.cardinality() < engine.quorum)) {
                isDecided = true;
                decided.accept(isConfirmed);
            }
            unheard.clear(node);
            if (unheard.isEmpty()) {
                claims.released(id, release.departure);
            }
        }
    }
}
