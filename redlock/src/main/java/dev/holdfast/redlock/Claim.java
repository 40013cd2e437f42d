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
 * The identity and the votes of one acquisition on the Redis nodes. It has an attempt id that is never reused, the
 * sequence number of its last request, and each node's last acknowledgement. It builds the requests, and releases the
 * lock. A successful {@link Attempt} passes it on to the lease. Outside of engine tasks, call only the read-only
 * methods and {@link #reserveAtLeast}.
 */
final class Claim {

    final Lock lock;
    final int slot;

    /** The name of the lock's slot on the nodes. */
    private final String name;

    /**
     * The lease timing for the next request. The lease duration never shrinks, because an application may rely on the
     * longer one.
     */
    volatile LeaseTiming timing;

    final String id;
    final Claims claims;
    private final Engine engine;
    private final AtomicLong operation = new AtomicLong();
    private boolean sawReplaced;

    /** The nodes that may have stored this claim, and therefore need its release. */
    private final BitSet storing = new BitSet(0);

    /** The nodes that did not respond to a request of this claim, and may still execute it at any time. */
    private final BitSet inDoubt = new BitSet(0);

    /** The {@code keepFor} duration: how long the nodes refuse the lock after the release. */
    private long keptMillis;

    /** The wall time at which {@code keepFor} ends. */
    private long keptUntil;
    private volatile long leastReserveMillis;

    /** The last acknowledgement of each node. The array is copy-on-write, because any thread may read it. */
    private volatile @Nullable Acknowledgement[] acknowledged;

    Claim(Engine engine, Claims claims, Lock lock, int slot, LeaseTiming timing) {
        this(engine, claims, lock, slot, timing, claims.begin());
    }

    /** Restores the claim that an earlier process saved. See {@link Claims#adopt}. */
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

    /** Tracks, from the reply to an acquisition, commit or renewal, whether the node will need a release. */
    void onWriteReply(int node, Tick sent, Reply reply) {
        if (reply instanceof Reply.Unreachable && engine.hasSentSince(node, sent)) {
            inDoubt.set(node);
            storing.set(node);
        } else if (reply instanceof Reply.Granted || reply instanceof Reply.Done || reply.equals(Reply.NoVote.STORED)) {
            storing.set(node);
        }
    }

    /**
     * Records that a node has acknowledged a request. An older acknowledgement never replaces a newer one.
     *
     * @param asked the timing that the request was sent with
     * @param first receives the updated acknowledgements before other threads can see them, so that it can save them
     * @return whether another node's acknowledgement was cancelled, because this node reports that its server was
     *     replaced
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

    /**
     * Whether the membership that {@code witness} records invalidates the vote of {@code server}. If the witness has
     * itself been replaced, its records are outdated, so an older member in them is ignored.
     */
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

    /**
     * The external server that gave this acknowledgement; null if there is none, or if the acknowledgement has expired.
     */
    private @Nullable Voter voterOf(@Nullable Acknowledgement acknowledgement, Tick now) {
        return acknowledgement == null || remaining(acknowledgement, now) <= 0 ? null : acknowledgement.voter();
    }

    /** Returns the last acknowledgement of each node. Callers must not modify the array. */
    @Nullable
    Acknowledgement[] acknowledged() {
        return acknowledged;
    }

    /** The sequence number of this claim's last request. */
    long operation() {
        return operation.get();
    }

    /** Whether a replaced server has acknowledged this claim. */
    boolean sawReplaced() {
        return sawReplaced;
    }

    /**
     * Returns the nanoseconds for which at least {@code needed} nodes' acknowledgements stay valid; 0 or less if too
     * few are valid.
     */
    long remaining(Tick now, int needed) {
        @Nullable Acknowledgement[] all = acknowledged;
        long[] left = new long[all.length];
        for (int node = 0; node < all.length; node++) {
            left[node] = remaining(all[node], now);
        }
        Arrays.sort(left);
        return left[left.length - needed];
    }

    /**
     * Returns the nanoseconds for which this node's acknowledgement stays valid; 0 or less if it is missing or has
     * expired.
     */
    long remainingOn(int node, Tick now) {
        return remaining(acknowledged[node], now);
    }

    private long remaining(@Nullable Acknowledgement of, Tick now) {
        return of == null ? Long.MIN_VALUE : of.validity() - engine.rules.heldFor(of.since(), now);
    }

    /**
     * Releases the record that a node reported if it belongs to an ended attempt of this process, and returns whether
     * it did. See {@link Claims#releaseLeftover}.
     */
    boolean releaseLeftover(int node, LockRecord record) {
        return claims.releaseLeftover(node, lock, slot, record);
    }

    /** Sets {@code keepFor}: after {@link #release}, the nodes refuse the lock for this long. */
    void keepAfterwards(long millis) {
        keptMillis = millis;
        keptUntil = engine.environment.wallMicros() / 1000 + millis;
    }

    /**
     * Releases the lock on the nodes. {@link ReleaseRetries} repeats the request for any node that may still have the
     * record. The claim counts as released when each node has responded or timed out once.
     *
     * @param concerned the nodes that may have this claim
     * @param token the fencing token, or 0 if the attempt has failed
     * @param successor the holder that may take the lock first, if it waits for it; empty for none
     * @param decided receives whether a quorum has confirmed the release, as soon as that is certain
     */
    void release(BitSet concerned, long token, Departure departure, String successor, Consumer<Boolean> decided) {
        new FirstRelease(concerned, new Release(token, departure, successor), decided).start();
    }

    /**
     * Sets the minimum time for which a release reserves the lock for a successor. Any thread may call it. See
     * {@link Lease#reserveAtLeast}.
     */
    void reserveAtLeast(long millis) {
        leastReserveMillis = millis;
    }

    /**
     * Runs a task once no later process needs to repeat the release: at once if a quorum has confirmed it, and
     * otherwise after one lease duration.
     */
    void afterRelease(boolean isConfirmed, Runnable task) {
        if (isConfirmed) {
            task.run();
        } else {
            engine.after(timing.lease(), task);
        }
    }

    /**
     * Builds the first request and the retries of one release. Retries may retain it for a long time, so it references
     * neither the lease nor the caller.
     */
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

        /**
         * Builds the request for this many nanoseconds after the release began. A late retry must not extend
         * {@code keepFor}, or reserve the lock for an outdated successor.
         */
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

    /**
     * Sends a release once to each node, counts the confirmations, and passes the replies on to {@link ReleaseRetries}.
     */
    private final class FirstRelease {
        /** The nodes that have neither responded nor timed out yet. */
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
                // On a node without this lease, a plain release has nothing to do, but keepFor has not taken effect.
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
