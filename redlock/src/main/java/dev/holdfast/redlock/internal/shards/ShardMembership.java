package dev.holdfast.redlock.internal.shards;

import static java.util.concurrent.TimeUnit.MICROSECONDS;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.internal.Roster;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.shards.RosterEntry.MemberState;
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
 * Maintains this pod's membership in the roster (a sharded lock's list of pods, in Redis) while its application wants
 * shards. It polls the roster, refreshes the pod's entry with each poll, and has {@link ShardPlanExecutor} act on the
 * result. If no quorum stores the entry, the last plan stays in effect for one lease. Thread-safe, and never blocks.
 *
 * <p>Pods with different shard counts must not work at the same time. So a pod reads the roster before it writes its
 * entry, and again in the same request as the write. It does not join if either read shows a different count. If two
 * pods with different counts write at the same time, at least one sees the other, so at most one joins.
 */
final class ShardMembership {

    /**
     * How long no pod may have joined or left before shards are rebalanced. In a rollout, the next old pod usually
     * stops within this time, so shards are not moved to a pod that is about to stop.
     */
    private static final Duration REBALANCE_DELAY = Duration.ofSeconds(5);

    private static final Duration POLL_INTERVAL_AFTER_CHANGE = Duration.ofMillis(100);
    private static final Duration MIN_POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration MAX_POLL_INTERVAL = Duration.ofSeconds(2);
    private static final int POLLS_PER_LEASE = 8;

    /**
     * The number of roster poll intervals after which a pod that has not refreshed its roster entry in Redis is left
     * out of the shard assignment.
     */
    private static final int MEMBER_TIMEOUT_IN_POLL_INTERVALS = 3;

    private final Environment environment;
    private final Roster roster;
    private final ShardCountGuard countGuard;
    private final Supplier<Duration> leaseDuration;
    private final Runnable onParticipationChanged;
    private final ShardDemand shardDemand = new ShardDemand();
    private final CompletableFuture<Void> leftRosterFuture = new CompletableFuture<>();
    private volatile Participation participation = new Participation.Absent();

    /** One election per shard, for the current shard count. */
    private volatile List<InternalElection> elections;

    /**
     * The elections for a new shard count, to which this pod switches once it has left the roster; null if no resize is
     * pending.
     */
    private @Nullable List<InternalElection> pendingResizeElections;

    private volatile boolean isSuspended;
    private boolean isWorkFailing;
    private int roundRobinOffset = RosterEntry.NO_ROUND_ROBIN_OFFSET;
    private Tick startedAt;
    private @Nullable ShardPlanExecutor planExecutor;
    private RosterEntry ownEntry;
    private List<RosterEntry> otherMembers = List.of();
    private Tick membersChangedAt;

    /**
     * Whether this pod may add itself to the roster (the list in Redis of the pods that share the shards). It may if
     * the last read of the roster showed no pod with a different shard count.
     */
    private boolean mayJoinRoster;

    /** Whether Redis nodes may hold an entry of this pod that it has not withdrawn yet. */
    private boolean mayHaveEntryInRedis;

    private @Nullable Tick lastRosterPollAt;
    private boolean isPollInFlight;
    private boolean needsEarlyPoll;
    private Environment.Timer nextPollTimer = () -> {};

    /**
     * Creates the membership, which does nothing until {@link #start} is called.
     *
     * @param localPod this pod's name, Kubernetes node and shard count
     * @param onParticipationChanged runs after each change of {@link #participation} or {@link #elections}
     * @param leaseDuration supplies the lock's current lease duration
     */
    ShardMembership(
            Environment environment,
            Roster roster,
            LocalPod localPod,
            List<InternalElection> elections,
            Supplier<Duration> leaseDuration,
            Runnable onParticipationChanged) {
        this.elections = elections;
        this.startedAt = environment.now();
        this.environment = environment;
        this.roster = roster;
        this.countGuard = new ShardCountGuard(environment);
        this.leaseDuration = leaseDuration;
        this.onParticipationChanged = onParticipationChanged;
        this.ownEntry = new RosterEntry(
                localPod.pod,
                localPod.kubernetesNode,
                0,
                0,
                localPod.shardCount,
                MemberState.GONE,
                0,
                0,
                0,
                roundRobinOffset,
                false);
        this.membersChangedAt = environment.now();
    }

    record LocalPod(String pod, String kubernetesNode, int shardCount) {}

    /**
     * Starts polling the roster. Call it before the shards' elections start. A shard that is already held, because its
     * term was resumed, counts as a poll by the application.
     */
    void start() {
        synchronized (this) {
            startedAt = environment.now();
            planExecutor = new ShardPlanExecutor(elections);
            if (planExecutor.ownedShardMask() != 0) {
                shardDemand.recordPoll(environment.now(), shardDemand.acceptsShards(), leaseDuration.get());
            } else if (hasShardWithWorker()) {
                // The shards that were resumed after a restart are all being handed over. Join the roster anyway,
                // without accepting more shards, because only a pod in the roster can keep them until their worker has
                // stopped.
                shardDemand.recordPoll(environment.now(), false, leaseDuration.get());
            }
            needsEarlyPoll = true;
            scheduleNextPoll();
        }
        roster.watch(this::requestEarlyPoll);
    }

    private boolean hasShardWithWorker() {
        return elections.stream()
                .flatMap(election -> election.term().stream())
                .anyMatch(term -> !term.worker().isEmpty());
    }

    Participation participation() {
        return participation;
    }

    List<InternalElection> elections() {
        return elections;
    }

    synchronized Optional<Shards.Obstacle> reasonForNoMoreShards() {
        if (isSuspended) {
            return Optional.of(Shards.Obstacle.SUSPENDED);
        }
        if (pendingResizeElections != null) {
            return Optional.of(Shards.Obstacle.RESIZING);
        }
        return shardDemand
                .reasonForNoMoreShards()
                .or(() -> otherMembers.size() >= ownEntry.shardCount()
                        ? Optional.of(Shards.Obstacle.MORE_PODS_THAN_SHARDS)
                        : Optional.empty());
    }

    synchronized boolean hasOtherMember(boolean mustAcceptShards) {
        return otherMembers.stream().anyMatch(other -> !mustAcceptShards || other.state() == MemberState.TAKES);
    }

    synchronized boolean hasHealthyMember(Duration minMembershipAge) {
        long joinedBy = environment.wallMicros() - MICROSECONDS.convert(minMembershipAge);
        return otherMembers.stream()
                .anyMatch(other ->
                        other.state() == MemberState.TAKES && !other.isFailing() && other.joinedAtMicros() <= joinedBy);
    }

    /** Sets whether this pod's work is failing. Other pods see the change after the next write to the roster. */
    synchronized void reportFailing(boolean failing) {
        isWorkFailing = failing;
    }

    boolean isSuspended() {
        return isSuspended;
    }

    synchronized void suspend(boolean suspended) {
        isSuspended = suspended;
        updateDemand((it, _) -> it.setPaused(isSuspended || pendingResizeElections != null));
    }

    synchronized void resize(List<InternalElection> next) {
        pendingResizeElections = next.size() == ownEntry.shardCount() ? null : next;
        suspend(isSuspended);
        requestEarlyPoll();
    }

    /** Sets the round-robin offset for this pod's roster entry. See {@link Shards#spreadAfter}. */
    synchronized void setRoundRobinOffset(int offset) {
        roundRobinOffset = offset;
    }

    /**
     * Switches to the pending shard count, once this pod holds no shard and has withdrawn its old roster entry from a
     * quorum. An earlier switch would overwrite that entry, so pods with the new count could start while work under the
     * old count is still running.
     */
    private void finishResize() {
        if (pendingResizeElections != null
                && planExecutor != null
                && !planExecutor.holdsAnyShard()
                && !mayHaveEntryInRedis) {
            elections = pendingResizeElections;
            pendingResizeElections = null;
            elections.forEach(election -> election.setShardCount(elections.size()));
            planExecutor = new ShardPlanExecutor(elections);
            ownEntry = ownEntry.asGone(elections.size());
            otherMembers = List.of();
            mayJoinRoster = false;
            countGuard.endMembership();
            shardDemand.setPaused(isSuspended);
        }
    }

    /**
     * Returns a future that completes after {@link ShardDemand#stop}, when this pod holds no shard and has tried to
     * withdraw its roster entry.
     */
    CompletableFuture<Void> leftRosterFuture() {
        return leftRosterFuture;
    }

    /**
     * Applies a change to the application's {@link ShardDemand}, and acts on it without waiting for the Redis nodes.
     * Returns true if the pod did not want shards before the change, and does now.
     */
    synchronized boolean updateDemand(BiConsumer<ShardDemand, Tick> change) {
        Tick now = environment.now();
        ShardPlanExecutor executor = planExecutor;
        if (executor != null && shardDemand.hasResigned() && !executor.holdsAnyShard()) {
            shardDemand.clearExpiredResignation(now);
        }
        boolean wasPresent = isParticipating(now);
        boolean acceptedShards = shardDemand.acceptsShards();
        change.accept(shardDemand, now);
        if (wasPresent != isParticipating(now)
                || acceptedShards != shardDemand.acceptsShards()
                || shardDemand.isStopped()) {
            onHeldShardsChanged();
        }
        if (wasPresent && !isParticipating(now)) {
            // Write to the roster now, so that the standbys know that this pod is leaving before they receive its
            // shards. Otherwise they would conclude that they have too many shards, and hand them over again.
            lastRosterPollAt = null;
            scheduleNextPoll();
        }
        return !wasPresent && isParticipating(now);
    }

    /**
     * Called when the held or wanted shards may have changed. Gives up shards that this pod must not keep, and
     * schedules an early poll of the roster.
     */
    synchronized void onHeldShardsChanged() {
        if (planExecutor != null) {
            giveUpUnwantedShards(planExecutor, environment.now());
            requestEarlyPoll();
        }
    }

    /**
     * Decides whether a newly acquired shard may be given to the application, and records its lease if so. The check is
     * needed because a pod that was frozen or partitioned still contends according to its old plan, while pods with a
     * different shard count may have started in the meantime.
     */
    synchronized boolean tryAcceptAcquiredShard(InternalLease acquired) {
        Tick now = environment.now();
        requestEarlyPoll();
        boolean mayBegin = countGuard.isMembershipValid(now)
                && countGuard.coversNewLease(acquired.leaseDuration())
                && isParticipating(now)
                && shardDemand.acceptsShards();
        if (mayBegin && planExecutor != null) {
            planExecutor.onLeaseAccepted(acquired);
        }
        return mayBegin;
    }

    /**
     * Whether the validity of a shard that is being handed over may be extended. This pod's roster entry must outlast
     * the extended validity.
     */
    synchronized boolean mayExtendValidityInHandOver(InternalLease shardLease) {
        return countGuard.coversExtension(shardLease.leaseDuration());
    }

    private boolean isParticipating(Tick now) {
        return shardDemand.remainingParticipationNanos(now, leaseDuration.get()) > 0;
    }

    /**
     * Gives up the shards that this pod must not have, without waiting for the next roster poll. It hands over all
     * shards if the application no longer wants any, or if this pod's roster entry is expiring. If the application only
     * accepts no more shards, it stops contending for new ones.
     */
    private void giveUpUnwantedShards(ShardPlanExecutor executor, Tick now) {
        if (!isParticipating(now)) {
            executor.handOverAll(otherMembers, shardDemand.reasonForGivingUpShards());
        } else if (executor.ownedShardMask() != 0 && isRosterEntryRenewalOverdue(now)) {
            executor.handOverAll(otherMembers, Reason.HANDED_OVER);
        } else if (!shardDemand.acceptsShards()) {
            executor.stopContendingForUnheldShards();
        }
    }

    /**
     * Whether no quorum has stored this pod's entry for a whole lease. Redis nodes that are out of memory may refuse
     * the entry but still renew leases. Without the entry, a pod with a different shard count could start working.
     */
    private boolean isRosterEntryRenewalOverdue(Tick now) {
        return !countGuard.hasJoined()
                ? now.mostSince(startedAt) >= leaseDuration.get().toNanos()
                : !countGuard.isMembershipValid(now);
    }

    private synchronized void requestEarlyPoll() {
        if (!needsEarlyPoll) {
            needsEarlyPoll = true;
            scheduleNextPoll();
        }
    }

    private void scheduleNextPoll() {
        if (isPollInFlight || planExecutor == null) {
            return;
        }
        Tick now = environment.now();
        // Two pods with different shard counts that join the roster at the same time see each other, and both withdraw.
        // Add jitter to the poll interval, so that one of them is first in the next attempt.
        double intervalNanos = (needsEarlyPoll ? POLL_INTERVAL_AFTER_CHANGE : pollInterval()).toNanos()
                * (1 + environment.random().nextDouble() / 8);
        long due = lastRosterPollAt == null ? 0 : Math.max(0, (long) intervalNanos - now.leastSince(lastRosterPollAt));
        long present = shardDemand.remainingParticipationNanos(now, leaseDuration.get());
        nextPollTimer.cancel();
        nextPollTimer = environment.after(present > 0 ? Math.min(due, present) : due, this::pollRoster);
    }

    private Duration pollInterval() {
        return Duration.ofNanos(Math.clamp(
                leaseDuration.get().toNanos() / POLLS_PER_LEASE,
                MIN_POLL_INTERVAL.toNanos(),
                MAX_POLL_INTERVAL.toNanos()));
    }

    /**
     * Polls the roster once. It calls the engine and the observer outside the monitor, because they may run code of
     * other locks.
     */
    private void pollRoster() {
        Participation before = participation;
        int count = elections.size();
        preparePoll().run();
        if (!before.equals(participation) || count != elections.size()) {
            onParticipationChanged.run();
        }
    }

    /**
     * Updates this pod's entry for the next poll, and returns the action that the caller must run outside the monitor.
     */
    private synchronized Runnable preparePoll() {
        if (!isPollInFlight) {
            finishResize();
        }
        ShardPlanExecutor executor = planExecutor;
        if (isPollInFlight || executor == null) {
            return () -> {};
        }
        Tick now = environment.now();
        needsEarlyPoll = false;
        if (!executor.holdsAnyShard()) {
            shardDemand.clearExpiredResignation(now);
        }
        giveUpUnwantedShards(executor, now);
        if (!isParticipating(now)) {
            participation = new Participation.Absent();
            mayJoinRoster = false;
            countGuard.endMembership();
            if (!mayHaveEntryInRedis
                    && !executor.holdsAnyShard()
                    && (shardDemand.isStopped() || !shardDemand.hasResigned())) {
                lastRosterPollAt = null;
                return shardDemand.isStopped() ? () -> leftRosterFuture.complete(null) : () -> {};
            }
        } else if (participation instanceof Participation.Absent) {
            participation = new Participation.Joining();
        }
        updateOwnEntry(executor);
        mayHaveEntryInRedis |= ownEntry.isMember();
        countGuard.onEntrySent(ownEntry);
        isPollInFlight = true;
        lastRosterPollAt = now;
        String text = mayHaveEntryInRedis ? ownEntry.toText() : "";
        MemberState writtenState = mayHaveEntryInRedis ? ownEntry.state() : MemberState.GONE;
        Duration entryTtl =
                pollInterval().multipliedBy(MEMBER_TIMEOUT_IN_POLL_INTERVALS).plusMillis(ownEntry.gracePeriodMillis());
        Consumer<Optional<Map<String, Long>>> onRead = read -> {
            Participation before = participation;
            onPollCompleted(executor, read, writtenState, now);
            if (!before.equals(participation)) {
                onParticipationChanged.run();
            }
        };
        return () -> roster.register(text, entryTtl, onRead, () -> {
            onQuarantinedWrite(writtenState, now);
            onRead.accept(Optional.empty());
        });
    }

    private synchronized void onQuarantinedWrite(MemberState writtenState, Tick sent) {
        countGuard.onQuarantinedWrite(writtenState, sent);
    }

    private void updateOwnEntry(ShardPlanExecutor executor) {
        MemberState memberState = mayJoinRoster
                ? (shardDemand.acceptsShards() ? MemberState.TAKES : MemberState.FULL)
                : (executor.holdsAnyShard() ? MemberState.LEAVES : MemberState.GONE);
        boolean joins = mayJoinRoster && !ownEntry.isMember();
        // The entry must also outlast the leases that are already held, because they keep their duration when the
        // lock's leaseDuration is shortened.
        long maxLeaseMillis = memberState == MemberState.GONE
                ? 0
                : Math.max(leaseDuration.get().toMillis(), executor.maxHeldLeaseMillis());
        long gracePeriodMillis = countGuard.gracePeriodMillis(maxLeaseMillis);
        RosterEntry updated = new RosterEntry(
                ownEntry.pod(),
                ownEntry.kubernetesNodeHash(),
                joins ? Math.max(environment.wallMicros(), ownEntry.joinedAtMicros() + 1) : ownEntry.joinedAtMicros(),
                ownEntry.sequence(),
                ownEntry.shardCount(),
                memberState,
                executor.ownedShardMask(),
                executor.awaitedShardMask(),
                gracePeriodMillis,
                roundRobinOffset,
                isWorkFailing);
        ownEntry = updated.equals(ownEntry) ? ownEntry : updated.withNextSequence();
    }

    private synchronized void onPollCompleted(
            ShardPlanExecutor executor, Optional<Map<String, Long>> read, MemberState writtenState, Tick sent) {
        isPollInFlight = false;
        if (writtenState == MemberState.GONE && (read.isPresent() || shardDemand.isStopped())) {
            mayHaveEntryInRedis = false;
            needsEarlyPoll |= shardDemand.isStopped() || pendingResizeElections != null;
        }
        read.map(RosterEntry::newestPerPod)
                .ifPresent(entries -> onRosterEntries(executor, entries, writtenState, sent));
        scheduleNextPoll();
    }

    private void onRosterEntries(
            ShardPlanExecutor executor, List<RosterEntry> entries, MemberState writtenState, Tick sent) {
        Tick now = environment.now();
        countGuard.detectPreviousProcess(entries, ownEntry, now);
        updateOtherMembers(entries, now);
        Optional<RosterEntry> mismatchedEntry = entries.stream()
                .filter(entry -> entry.shardCount() != ownEntry.shardCount() && entry.mayBeWorkingOnShard())
                .findFirst();
        if (writtenState != MemberState.GONE && mismatchedEntry.isEmpty()) {
            countGuard.onEntryWritten(sent);
        }
        if (!isParticipating(now)) {
            giveUpUnwantedShards(executor, now);
        } else if (mismatchedEntry.isPresent() && !countGuard.isMembershipValid(now)) {
            participation = new Participation.OtherCount(
                    mismatchedEntry.get().pod(), mismatchedEntry.get().shardCount());
            needsEarlyPoll |= mayJoinRoster;
            mayJoinRoster = false;
            countGuard.endMembership();
            executor.handOverAll(otherMembers, Reason.HANDED_OVER);
        } else if (writtenState == MemberState.TAKES || writtenState == MemberState.FULL) {
            if (!countGuard.hasJoined()) {
                membersChangedAt = now;
            }
            participation = new Participation.Enlisted();
            countGuard.renewMembership(ownEntry, sent);
            applyPlan(executor, now);
        } else {
            mayJoinRoster = true;
            needsEarlyPoll = true;
            lastRosterPollAt = null;
        }
    }

    private void updateOtherMembers(List<RosterEntry> entries, Tick now) {
        List<RosterEntry> members = entries.stream()
                .filter(entry -> entry.isMember()
                        && entry.shardCount() == ownEntry.shardCount()
                        && !entry.pod().equals(ownEntry.pod()))
                .toList();
        if (!memberIdentities(members).equals(memberIdentities(otherMembers))) {
            membersChangedAt = now;
        }
        otherMembers = members;
    }

    private static List<String> memberIdentities(List<RosterEntry> members) {
        return members.stream()
                .map(member -> member.pod() + ' ' + member.joinedAtMicros())
                .toList();
    }

    private void applyPlan(ShardPlanExecutor executor, Tick now) {
        RosterEntry listed = ownEntry;
        updateOwnEntry(executor);
        boolean shouldRebalance = now.leastSince(membersChangedAt) >= REBALANCE_DELAY.toNanos();
        executor.applyPlan(
                ownEntry,
                otherMembers,
                shouldRebalance,
                now,
                pollInterval().toNanos() * (MEMBER_TIMEOUT_IN_POLL_INTERVALS + 2));
        updateOwnEntry(executor);
        needsEarlyPoll |= !ownEntry.equals(listed);
    }
}
