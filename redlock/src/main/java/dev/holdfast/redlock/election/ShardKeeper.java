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
 * Keeps this pod in the roster of a lock while its application asks, and moves shards by what the roster says. While no quorum stores its entry, the last
 * plan stays for one lease. Thread-safe, and never blocks.
 *
 * <p>A pod reads the roster before it writes, and again when it writes. It stays out if it finds another number of shards,
 * so of two such pods at most one gets in.
 */
final class ShardKeeper {

    /** Shards are balanced when the same pods have been there for this long. In a rollout, an old pod usually stops sooner. */
    private static final Duration SETTLING = Duration.ofSeconds(5);

    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(100);
    private static final Duration SHORTEST_PERIOD = Duration.ofMillis(250);
    private static final Duration LONGEST_PERIOD = Duration.ofSeconds(2);
    private static final int LOOKS_PER_LEASE = 8;

    /** A pod that misses so many looks is no member any more. */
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

    /** The elections for the new shard count, which this pod changes to as soon as it has left the roster. */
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

    /** Whether the last look showed no other number of shards, so that this pod may write its entry. */
    private boolean mayEnlist;

    /** Whether nodes may have an entry of this pod that it has not taken back. */
    private boolean isListed;

    /** When the roster last showed an earlier process of this pod, whose promises may still run. */
    private @Nullable Tick predecessorSeenAt;

    private long predecessorLeaseMillis;

    /** The longest lease that this pod's entry outlasts, whether or not the nodes have got its latest write. */
    private long coveredLeaseMillis;

    private @Nullable Tick enlistedAt;

    /** When this pod last wrote an entry that keeps other numbers of shards out, as a member or while it leaves. */
    private @Nullable Tick writtenAt;

    private @Nullable Tick lookedAt;
    private boolean isLooking;
    private boolean hasNews;
    private Environment.Timer nextLook = () -> {};

    /**
     * @param self the pod, its machine and its number of shards
     * @param onParticipation runs after each change of {@link #participation} or {@link #elections}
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

    /** Call it before the locks campaign. A shard that is held already counts as a question of the application. */
    void start() {
        synchronized (this) {
            startedAt = environment.now();
            moves = new ShardMoves(elections);
            if (moves.owns() != 0) {
                presence.asked(environment.now(), presence.takes(), lease.get());
            } else if (hasWorker()) {
                // Its shards are leaving. Only a pod in the roster can keep them while that worker stops.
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

    /** The next write of the roster has the change. */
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

    /** See {@link Shards#spreadAfter}. */
    synchronized void spreadAfter(int shards) {
        offset = shards;
    }

    /** The old entry must be gone from a quorum first, because the new one would replace it while it still guards work. */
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

    /** Completes after {@link Presence#stop}, when this pod holds nothing and has tried to say so in the roster. */
    CompletableFuture<Void> gone() {
        return gone;
    }

    /** Changes what the application wants, and acts on it without waiting for the nodes. Returns whether it joins by that. */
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
            // Standbys must see this before the shards arrive, or they would pass on what looks like a surplus.
            lookedAt = null;
            schedule();
        }
        return !wasPresent && isPresent(now);
    }

    /** This pod has acquired a shard, or holds one no more. */
    synchronized void onHoldings() {
        if (moves != null) {
            holdBack(moves, environment.now());
            lookSoon();
        }
    }

    /**
     * Whether a shard that was just acquired may go to the application. A pod that was frozen or cut off still contends by
     * its old plan, and pods with another number of shards may have begun meanwhile.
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

    /** Whether a leaving shard may get more validity. This pod's entry in the roster must outlast that. */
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

    /** Gives up what the application does not want. That needs no fresh roster. */
    private void holdBack(ShardMoves started, Tick now) {
        if (!isPresent(now)) {
            started.leave(others, presence.whyAbsent());
        } else if (started.owns() != 0 && isEntryLapsing(now)) {
            started.leave(others, Reason.HANDED_OVER);
        } else if (!presence.takes()) {
            started.takeNoMore();
        }
    }

    /** Full nodes may renew leases and refuse the entry. Without it, a pod with another number of shards could begin. */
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
        // The jitter parts two pods with different numbers of shards that have refused each other.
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

    /** Calls the engine and the observer outside the monitor, because they may run the code of other locks. */
    private void look() {
        Participation before = participation;
        int count = elections.size();
        prepareLook().run();
        if (!before.equals(participation) || count != elections.size()) {
            onParticipation.run();
        }
    }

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
     * Nodes in quarantine keep a member in the roster. They let no pod in, because they may have forgotten one with another
     * number of shards. Such a pod cannot have got in while this one was a member.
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
        // A held lease keeps its length when the setting becomes shorter.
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
