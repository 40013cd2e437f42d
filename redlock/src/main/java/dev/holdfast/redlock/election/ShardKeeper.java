package dev.holdfast.redlock.election;

import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Roster;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.RosterEntry.Stance;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Maintains this pod's membership in the roster of a sharded lock while its application wants shards. It polls the
 * roster, refreshes the pod's entry with each poll, and has {@link ShardMoves} act on the result. If no quorum stores
 * the entry, the last plan stays in effect for one lease. Thread-safe, and never blocks.
 *
 * <p>Pods with different shard counts must not work at the same time. So a pod reads the roster before it writes its
 * entry, and again with the write, and stays out if it finds a different count. Of two such pods, at most one joins.
 */
final class ShardKeeper {

    /**
     * How long the membership must be unchanged before shards are rebalanced. In a rollout, the next old pod usually
     * stops sooner, which avoids needless moves.
     */
    private static final Duration SETTLING = Duration.ofSeconds(5);

    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(100);
    private static final Duration SHORTEST_PERIOD = Duration.ofMillis(250);
    private static final Duration LONGEST_PERIOD = Duration.ofSeconds(2);
    private static final int LOOKS_PER_LEASE = 8;

    /** The number of poll intervals after which a pod that has not refreshed its entry no longer counts as a member. */
    private static final int LOOKS_TO_STAY = 3;

    private final Environment environment;
    private final Roster roster;
    private final Supplier<Duration> lease;
    private final Runnable onParticipation;
    private final Presence presence = new Presence();
    private final CompletableFuture<Void> gone = new CompletableFuture<>();
    private volatile Participation participation = new Participation.Absent();

    /** One election per shard, for the current shard count. */
    private volatile List<Election> elections;

    /**
     * The elections for a new shard count, to which this pod switches once it has left the roster; null if no resize is
     * pending.
     */
    private @Nullable List<Election> resized;

    private volatile boolean isSuspended;
    private boolean expectsResize;
    private boolean isFailing;
    private int offset = RosterEntry.NO_OFFSET;
    private Tick startedAt;
    private @Nullable ShardMoves moves;
    private RosterEntry own;
    private List<RosterEntry> others = List.of();
    private Tick othersSince;

    /**
     * Whether this pod may write its entry as a member, because the last poll showed no pod with a different shard
     * count.
     */
    private boolean mayEnlist;

    /** Whether Redis nodes may hold an entry of this pod that it has not withdrawn yet. */
    private boolean isListed;

    /**
     * When the roster last showed the entry of an earlier process of this pod, whose granted validity may not have
     * expired.
     */
    private @Nullable Tick predecessorSeenAt;

    private long predecessorLeaseMillis;

    /**
     * The maximum lease duration that this pod's roster entry covers, whether or not the Redis nodes have received its
     * latest write.
     */
    private long coveredLeaseMillis;

    /** When this pod sent the last member entry that a quorum has stored; null if it has not joined, or has left. */
    private @Nullable Tick enlistedAt;

    /**
     * When this pod last wrote an entry that keeps out pods with a different shard count, as a member or while leaving.
     */
    private @Nullable Tick writtenAt;

    private @Nullable Tick lookedAt;
    private boolean isLooking;
    private boolean hasNews;
    private Environment.Timer nextLook = () -> {};

    /**
     * Creates a keeper, which does nothing until {@link #start} is called.
     *
     * @param self this pod's name, Kubernetes node and shard count
     * @param onParticipation runs after each change of {@link #participation} or {@link #elections}
     * @param lease supplies the lock's current lease duration
     */
    ShardKeeper(
            Environment environment,
            Roster roster,
            Self self,
            List<Election> elections,
            Supplier<Duration> lease,
            Runnable onParticipation) {
        this.elections = elections;
        this.startedAt = environment.now();
        this.environment = environment;
        this.roster = roster;
        this.lease = lease;
        this.onParticipation = onParticipation;
        this.own = new RosterEntry(self.pod, self.machine, 0, 0, self.count, Stance.GONE, 0, 0, 0, offset, false);
        this.othersSince = environment.now();
    }

    record Self(String pod, String machine, int count) {}

    /**
     * Starts polling the roster. Call it before the shards' elections start. A shard that is already held, because its
     * term was resumed, counts as a poll by the application.
     */
    void start() {
        synchronized (this) {
            startedAt = environment.now();
            moves = new ShardMoves(elections);
            if (moves.owns() != 0) {
                presence.asked(environment.now(), presence.takes(), lease.get());
            } else if (hasWorker()) {
                // The resumed shards are being handed over. The pod can keep them while their worker stops only if it
                // is in the roster.
                presence.asked(environment.now(), false, lease.get());
            }
            hasNews = true;
            schedule();
        }
        roster.watch(this::lookSoon);
    }

    private boolean hasWorker() {
        return elections.stream()
                .flatMap(election -> election.term().stream())
                .anyMatch(term -> !term.worker().isEmpty());
    }

    Participation participation() {
        return participation;
    }

    List<Election> elections() {
        return elections;
    }

    synchronized Optional<Shards.Obstacle> obstacle() {
        if (isSuspended) {
            return Optional.of(Shards.Obstacle.SUSPENDED);
        }
        if (resized != null) {
            return Optional.of(Shards.Obstacle.RESIZING);
        }
        return presence.obstacle()
                .or(() -> others.size() >= own.count()
                        ? Optional.of(Shards.Obstacle.MORE_PODS_THAN_SHARDS)
                        : Optional.empty());
    }

    synchronized boolean hasOtherMember(boolean thatTakes) {
        return others.stream().anyMatch(other -> !thatTakes || other.stance() == Stance.TAKES);
    }

    synchronized boolean hasHealthyMember(Duration minAge) {
        long joinedBy = environment.wallMicros() - MICROSECONDS.convert(minAge);
        return others.stream()
                .anyMatch(other -> other.stance() == Stance.TAKES && !other.isFailing() && other.since() <= joinedBy);
    }

    /** Sets whether this pod's work is failing. Other pods see the change after the next write to the roster. */
    synchronized void reportFailing(boolean failing) {
        isFailing = failing;
    }

    synchronized void expectResize(boolean isExpected) {
        expectsResize = isExpected;
    }

    boolean isSuspended() {
        return isSuspended;
    }

    synchronized void suspend(boolean now) {
        isSuspended = now;
        change((it, _) -> it.pause(isSuspended || resized != null));
    }

    synchronized void resize(List<Election> next) {
        resized = next.size() == own.count() ? null : next;
        suspend(isSuspended);
        lookSoon();
    }

    /** Sets the round-robin offset for this pod's roster entry. See {@link Shards#spreadAfter}. */
    synchronized void spreadAfter(int shards) {
        offset = shards;
    }

    /**
     * Switches to the pending shard count, once this pod holds no shard and has withdrawn its old entry from a quorum.
     * An earlier switch would overwrite the old entry while it still protects running work.
     */
    private void finishResize() {
        if (resized != null && moves != null && !moves.holdsAny() && !isListed) {
            elections = resized;
            resized = null;
            elections.forEach(election -> election.countShards(elections.size()));
            moves = new ShardMoves(elections);
            own = own.gone(elections.size());
            others = List.of();
            mayEnlist = false;
            enlistedAt = null;
            presence.pause(isSuspended);
        }
    }

    /**
     * Returns a future that completes after {@link Presence#stop}, when this pod holds no shard and has tried to
     * withdraw its roster entry.
     */
    CompletableFuture<Void> gone() {
        return gone;
    }

    /**
     * Applies a change to the application's {@link Presence}, and acts on it without waiting for the Redis nodes.
     * Returns whether the change makes this pod start taking part.
     */
    synchronized boolean change(BiConsumer<Presence, Tick> change) {
        Tick now = environment.now();
        ShardMoves started = moves;
        if (started != null && presence.hasResigned() && !started.holdsAny()) {
            presence.onNothingHeld(now);
        }
        boolean wasPresent = isPresent(now);
        boolean took = presence.takes();
        change.accept(presence, now);
        if (wasPresent != isPresent(now) || took != presence.takes() || presence.isStopped()) {
            onHoldings();
        }
        if (wasPresent && !isPresent(now)) {
            // Write to the roster now. Standbys must see that this pod is leaving before its shards arrive, or they
            // would take them for a surplus and pass them on.
            lookedAt = null;
            schedule();
        }
        return !wasPresent && isPresent(now);
    }

    /**
     * Called when the held or wanted shards may have changed. Gives up shards that this pod must not keep, and
     * schedules an early poll of the roster.
     */
    synchronized void onHoldings() {
        if (moves != null) {
            holdBack(moves, environment.now());
            lookSoon();
        }
    }

    /**
     * Decides whether a newly acquired shard may be given to the application, and records its lease if so. The check is
     * needed because a pod that was frozen or partitioned still contends according to its old plan, while pods with a
     * different shard count may have started in the meantime.
     */
    synchronized boolean mayBegin(Lease acquired) {
        Tick now = environment.now();
        lookSoon();
        boolean mayBegin = isEnlisted(now)
                && acquired.leaseDuration().toMillis() <= coveredLeaseMillis
                && isPresent(now)
                && presence.takes();
        if (mayBegin && moves != null) {
            moves.onBeginning(acquired);
        }
        return mayBegin;
    }

    /**
     * Whether the validity of a shard that is being handed over may be extended. This pod's roster entry must outlast
     * the extended validity.
     */
    synchronized boolean mayProlong(Lease leaving) {
        return (!isSuspended || expectsResize)
                && resized == null
                && writtenAt != null
                && environment.now().mostSince(writtenAt)
                        < leaving.leaseDuration().toNanos();
    }

    private boolean isEnlisted(Tick now) {
        return enlistedAt != null && now.mostSince(enlistedAt) < MILLISECONDS.toNanos(coveredLeaseMillis);
    }

    private boolean isPresent(Tick now) {
        return presence.left(now, lease.get()) > 0;
    }

    /**
     * Makes the moves that need no fresh roster. Hands over all shards if the application has left or this pod's entry
     * is expiring, and stops contending if the application accepts no more shards.
     */
    private void holdBack(ShardMoves started, Tick now) {
        if (!isPresent(now)) {
            started.leave(others, presence.whyAbsent());
        } else if (started.owns() != 0 && isEntryLapsing(now)) {
            started.leave(others, Reason.HANDED_OVER);
        } else if (!presence.takes()) {
            started.takeNoMore();
        }
    }

    /**
     * Whether no quorum has stored this pod's entry for a whole lease. Redis nodes that are out of memory may refuse
     * the entry but still renew leases. Without the entry, a pod with a different shard count could start working.
     */
    private boolean isEntryLapsing(Tick now) {
        return enlistedAt == null ? now.mostSince(startedAt) >= lease.get().toNanos() : !isEnlisted(now);
    }

    private synchronized void lookSoon() {
        if (!hasNews) {
            hasNews = true;
            schedule();
        }
    }

    private void schedule() {
        if (isLooking || moves == null) {
            return;
        }
        Tick now = environment.now();
        // The jitter breaks the tie between two pods with different shard counts that have both backed off.
        double apart = (hasNews ? BETWEEN_LOOKS : period()).toNanos()
                * (1 + environment.random().nextDouble() / 8);
        long due = lookedAt == null ? 0 : Math.max(0, (long) apart - now.leastSince(lookedAt));
        long present = presence.left(now, lease.get());
        nextLook.cancel();
        nextLook = environment.after(present > 0 ? Math.min(due, present) : due, this::look);
    }

    private Duration period() {
        return Duration.ofNanos(Math.clamp(
                lease.get().toNanos() / LOOKS_PER_LEASE, SHORTEST_PERIOD.toNanos(), LONGEST_PERIOD.toNanos()));
    }

    /**
     * Polls the roster once. It calls the engine and the observer outside the monitor, because they may run code of
     * other locks.
     */
    private void look() {
        Participation before = participation;
        int count = elections.size();
        prepareLook().run();
        if (!before.equals(participation) || count != elections.size()) {
            onParticipation.run();
        }
    }

    /**
     * Updates this pod's entry for the next poll, and returns the action that the caller must run outside the monitor.
     */
    private synchronized Runnable prepareLook() {
        if (!isLooking) {
            finishResize();
        }
        ShardMoves started = moves;
        if (isLooking || started == null) {
            return () -> {};
        }
        Tick now = environment.now();
        hasNews = false;
        if (!started.holdsAny()) {
            presence.onNothingHeld(now);
        }
        holdBack(started, now);
        if (!isPresent(now)) {
            participation = new Participation.Absent();
            mayEnlist = false;
            enlistedAt = null;
            if (!isListed && !started.holdsAny() && (presence.isStopped() || !presence.hasResigned())) {
                lookedAt = null;
                return presence.isStopped() ? () -> gone.complete(null) : () -> {};
            }
        } else if (participation instanceof Participation.Absent) {
            participation = new Participation.Joining();
        }
        update(started);
        isListed |= own.isMember();
        coveredLeaseMillis = Math.min(coveredLeaseMillis, own.coveredLeaseMillis());
        isLooking = true;
        lookedAt = now;
        String text = isListed ? own.text() : "";
        Stance written = isListed ? own.stance() : Stance.GONE;
        Duration stays = period().multipliedBy(LOOKS_TO_STAY).plusMillis(own.spareMillis());
        Consumer<Optional<Map<String, Long>>> onRead = read -> {
            Participation before = participation;
            onRead(started, read, written, now);
            if (!before.equals(participation)) {
                onParticipation.run();
            }
        };
        return () -> roster.enlist(text, stays, onRead, () -> {
            onStored(written, now);
            onRead.accept(Optional.empty());
        });
    }

    /**
     * Handles a write that a quorum has stored only with the help of quarantined Redis nodes. Such a write extends an
     * existing membership, because no pod with a different shard count can have joined while this one was a member. It
     * admits no new member, because those nodes may have forgotten such a pod.
     */
    private synchronized void onStored(Stance written, Tick sent) {
        if ((written == Stance.TAKES || written == Stance.FULL) && isEnlisted(environment.now())) {
            enlistedAt = sent;
            writtenAt = sent;
        }
    }

    private void update(ShardMoves started) {
        Stance stance = mayEnlist
                ? (presence.takes() ? Stance.TAKES : Stance.FULL)
                : (started.holdsAny() ? Stance.LEAVES : Stance.GONE);
        boolean joins = mayEnlist && !own.isMember();
        // Cover the held leases too, because they keep their duration when the lock's setting is shortened.
        long longest = stance == Stance.GONE ? 0 : Math.max(lease.get().toMillis(), started.longestLeaseMillis());
        long spare = 2 * Math.max(longest, mayPredecessorHavePromised() ? predecessorLeaseMillis : 0);
        RosterEntry now = new RosterEntry(
                own.pod(),
                own.machine(),
                joins ? Math.max(environment.wallMicros(), own.since() + 1) : own.since(),
                own.sequence(),
                own.count(),
                stance,
                started.owns(),
                started.awaits(),
                spare,
                offset,
                isFailing);
        own = now.equals(own) ? own : now.next();
    }

    private boolean mayPredecessorHavePromised() {
        return predecessorSeenAt != null
                && environment.now().leastSince(predecessorSeenAt) < MILLISECONDS.toNanos(predecessorLeaseMillis);
    }

    private synchronized void onRead(ShardMoves started, Optional<Map<String, Long>> read, Stance written, Tick sent) {
        isLooking = false;
        if (written == Stance.GONE && (read.isPresent() || presence.isStopped())) {
            isListed = false;
            hasNews |= presence.isStopped() || resized != null;
        }
        read.map(RosterEntry::newest).ifPresent(entries -> onEntries(started, entries, written, sent));
        schedule();
    }

    private void onEntries(ShardMoves started, List<RosterEntry> entries, Stance written, Tick sent) {
        Tick now = environment.now();
        see(entries, now);
        Optional<RosterEntry> stranger = entries.stream()
                .filter(entry -> entry.count() != own.count() && entry.mayWork())
                .findFirst();
        if (written != Stance.GONE && stranger.isEmpty()) {
            writtenAt = sent;
        }
        if (!isPresent(now)) {
            holdBack(started, now);
        } else if (stranger.isPresent() && !isEnlisted(now)) {
            participation = new Participation.OtherCount(
                    stranger.get().pod(), stranger.get().count());
            hasNews |= mayEnlist;
            mayEnlist = false;
            enlistedAt = null;
            started.leave(others, Reason.HANDED_OVER);
        } else if (written == Stance.TAKES || written == Stance.FULL) {
            if (enlistedAt == null) {
                othersSince = now;
            }
            participation = new Participation.Enlisted();
            enlistedAt = sent;
            coveredLeaseMillis = own.coveredLeaseMillis();
            follow(started, now);
        } else {
            mayEnlist = true;
            hasNews = true;
            lookedAt = null;
        }
    }

    private void see(List<RosterEntry> entries, Tick now) {
        for (RosterEntry entry : entries) {
            if (own.since() == 0 && entry.pod().equals(own.pod()) && entry.mayWork()) {
                predecessorSeenAt = now;
                predecessorLeaseMillis = entry.coveredLeaseMillis();
            }
        }
        List<RosterEntry> members = entries.stream()
                .filter(entry -> entry.isMember()
                        && entry.count() == own.count()
                        && !entry.pod().equals(own.pod()))
                .toList();
        if (!names(members).equals(names(others))) {
            othersSince = now;
        }
        others = members;
    }

    private static List<String> names(List<RosterEntry> members) {
        return members.stream()
                .map(member -> member.pod() + ' ' + member.since())
                .toList();
    }

    private void follow(ShardMoves started, Tick now) {
        RosterEntry listed = own;
        update(started);
        boolean levels = now.leastSince(othersSince) >= SETTLING.toNanos();
        started.follow(own, others, levels, now, period().toNanos() * (LOOKS_TO_STAY + 2));
        update(started);
        hasNews |= !own.equals(listed);
    }
}
