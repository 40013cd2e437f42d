package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.AdoptionPermission;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.Orphans;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.lock.ShardMigration.Division;
import dev.holdfast.operator.lock.clusters.AcrossClusters;
import dev.holdfast.operator.lock.clusters.ClusterHandover;
import dev.holdfast.operator.lock.clusters.SharingRules;
import dev.holdfast.operator.lock.handover.Handover;
import dev.holdfast.operator.lock.handover.PreferredCondition;
import dev.holdfast.operator.lock.handover.Succession;
import dev.holdfast.operator.lock.pods.EndedPods;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.ShardClaims;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.LockNodes.Waiting;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.redis.NodeBars;
import dev.holdfast.operator.nodeset.redis.NodeBars.Finding;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ResourceCache;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * One reconciliation of one lock. {@link #run} lists the steps. Their order maintains three invariants:
 *
 * <ul>
 *   <li>The status records a pause before the pause marker is set on the Redis nodes, so that another replica knows
 *       that it must remove the marker.
 *   <li>The pods are read again after the calls to Redis, which may take seconds. Routing to an outdated holder would
 *       undo the work of {@link HolderSweep}.
 *   <li>The status stops reporting the lock as suspended before the Redis nodes grant it again.
 * </ul>
 */
final class LockReconciliation {

    /**
     * The requeue delay for states whose end triggers no event, such as a rejected object, a pending migration, or
     * Redis nodes that are starting.
     */
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

    private static final Duration STALE_CACHE_RETRY = Duration.ofSeconds(5);

    /** The collaborators that the reconciliations of all locks share. */
    record Tools(
            Clock wallClock,
            NodeSetChoice choice,
            SharedSets sharedSets,
            ShardMigration shardMigration,
            Suspension suspension,
            NodeBars bars,
            NodeSetSettings nodeSets,
            ClaimCheck claims,
            EndedPods ended,
            LockObjects objects,
            Handover handover,
            Traffic traffic,
            PodNudges nudges,
            OutageTimers outages,
            LockStatus status,
            WaitingPods waiting) {}

    private final Tools tools;
    private final DistributedLock lock;
    private final String name;
    private final Context<DistributedLock> context;
    private final Optional<RedisNodeSet> set;
    private final Optional<Secret> secret;

    /** The lock file in the Secret, which is the configuration that the lock's sidecars read last. */
    private final Optional<String> configuration;

    /**
     * Like {@link #configuration}, but empty if the Secret has no owner, as after a restore from a backup. The rules
     * for a lock's first configuration therefore apply to a restored lock too.
     */
    private final Optional<String> published;

    /** The state of the lock on a node set that clusters share. Empty if none is known. */
    private final Optional<SharedLock> shared;

    private final ApplyErrors errors = new ApplyErrors();

    /** The requeue delays that the steps have requested. The shortest one is used. */
    private final List<Duration> requeues = new ArrayList<>();

    LockReconciliation(Tools tools, DistributedLock lock, Context<DistributedLock> context) {
        this.tools = tools;
        this.lock = lock;
        this.name = lock.getMetadata().getName();
        this.context = context;
        this.set = context.getSecondaryResource(RedisNodeSet.class);
        this.secret = context.getSecondaryResourcesAsStream(Secret.class)
                .filter(it -> it.getMetadata().getName().equals(PodContract.lockObject(name)))
                .findAny();
        this.configuration =
                secret.map(it -> SecretStore.decodedValue(it, LockFile.name(name))).filter(text -> !text.isEmpty());
        this.published = secret.filter(Orphans::isOrphan).isPresent() ? Optional.empty() : configuration;
        this.shared = set.flatMap(it -> tools.sharedSets.find(it, name));
    }

    /** Runs all steps. Returns the delay until the next reconciliation, or empty to wait for an event. */
    Optional<Duration> run(ResourceCache<RedisNodeSet> knownSets) {
        Optional<Waiting> notNamed = tools.choice.notNamed(lock, published.isEmpty(), knownSets);
        LockHolders earlier = LockHolders.of(name, readPods());
        Division division = chooseNodes(earlier, notNamed);
        if (LockReconciler.isMigrating(lock) && !division.isMigrating()) {
            // Before a migration completes, list the pods from the API server. Even a current cache can lack the newest
            // pod, which could become a second holder with the old configuration.
            division = chooseNodes(LockHolders.of(name, listPods()), notNamed);
        }
        LockNodes nodes = division.nodes();
        releaseEnded(nodes);
        boolean isPaused = lock.getSpec().suspends() || division.resize().pauses();
        Optional<Finding> pause = tools.suspension.bar(lock, isPaused, set, nodes, earlier);
        if (lock.getSpec().mode() == Mode.Shards) {
            // The sidecars rebalance shards by themselves. A lock with shards has no Service, and clusters cannot share
            // it.
            Division now = pause.filter(Finding::isBarred).isPresent() ? division.whileBarred() : division;
            LockHolders owners =
                    checkClaims(ShardClaims.of(lock, now.shards(), readPods()), now.shards(), nodes, knownSets);
            AcrossClusters across = AcrossClusters.of(lock, Optional.empty(), Optional.empty(), owners, notNamed);
            configure(now, owners, across);
            pause.ifPresent(it -> errors.runRequired("Pod", () -> tools.suspension.withdrawExpiredShards(it, owners)));
            nudgeSidecars(nodes, () -> tools.nudges.send(lock, owners, now.resize()));
            Suspension.Shown shown = tools.suspension.shown(lock, isPaused, nodes, pause, owners);
            boolean isWritten = writeStatus(nodes, owners, across, new ShardStatus(lock, owners, now, shown));
            resume(nodes, owners, isPaused, pause, isWritten);
        } else {
            LockHolders holders = readHolders(nodes, knownSets);
            AcrossClusters across = AcrossClusters.of(lock, tools.choice.clusterIn(set), shared, holders, notNamed);
            configure(division, holders, across);
            route(
                    holders,
                    marker(nodes),
                    across.elsewhere().isEmpty() && holders.isChangingHands(lock, tools.wallClock.instant()));
            Succession succession = tools.handover.plan(lock, holders, errors);
            Optional<PreferredCondition> preferred = handOver(succession, across, pause);
            nudgeSidecars(nodes, () -> tools.nudges.send(lock, holders, across.isPausedElsewhere()));
            Suspension.Shown shown = tools.suspension.shown(lock, isPaused, nodes, pause, holders);
            HolderStatus status =
                    new HolderStatus(lock, holders, across, shown, preferred, degraded(succession, across));
            boolean isWritten = writeStatus(nodes, holders, across, status);
            tellWaitingPods(holders);
            resume(nodes, holders, isPaused, pause, isWritten);
        }
        return requeues.stream().min(Comparator.naturalOrder());
    }

    /**
     * Runs only the steps that route traffic to the holders, hand the lock over, and update the holders in the status.
     * This is for when some caches are stale: it needs only those that {@code Watches.canRoute} checks, and uses the
     * last known Redis nodes. Returns the delay until the next reconciliation.
     */
    Duration routeOnly(ResourceCache<RedisNodeSet> knownSets) {
        LockNodes unknown = new Waiting("Unknown", "a cache is stale");
        Integer shards = lock.getStatus() == null ? null : lock.getStatus().shards();
        if (lock.getSpec().mode() == Mode.Leader) {
            LockHolders holders = readHolders(unknown, knownSets);
            AcrossClusters across =
                    AcrossClusters.of(lock, tools.choice.clusterIn(set), shared, holders, Optional.empty());
            tools.objects.withdrawClaims(holders, errors);
            route(holders, Optional.empty(), false);
            Succession succession = tools.handover.plan(lock, holders, errors);
            Optional<PreferredCondition> preferred = handOver(succession, across, Optional.empty());
            HolderStatus status = new HolderStatus(
                    lock, holders, across, Suspension.Shown.NOTHING, preferred, degraded(succession, across));
            tools.status.writeHolders(lock, holders, across, status);
        } else if (shards != null) {
            LockHolders owners = checkClaims(ShardClaims.of(lock, shards, readPods()), shards, unknown, knownSets);
            Division division = new Division(
                    unknown, shards, Optional.empty(), lock.getSpec().leaseDuration());
            AcrossClusters across =
                    AcrossClusters.of(lock, Optional.empty(), Optional.empty(), owners, Optional.empty());
            tools.status.writeHolders(
                    lock, owners, across, new ShardStatus(lock, owners, division, Suspension.Shown.NOTHING));
        }
        return STALE_CACHE_RETRY;
    }

    private LockHolders readHolders(LockNodes nodes, ResourceCache<RedisNodeSet> knownSets) {
        LockHolders reported = LockHolders.of(name, readPods()).supersededBy(AcrossClusters.tokenElsewhere(shared));
        return checkClaims(reported, lock.getSpec().holders(), nodes, knownSets);
    }

    private Set<Pod> readPods() {
        return context.getSecondaryResources(Pod.class);
    }

    private List<Pod> listPods() {
        return context
                .getClient()
                .pods()
                .inNamespace(lock.getMetadata().getNamespace())
                .withLabel(PodContract.INJECT_LABEL, "true")
                .list()
                .getItems()
                .stream()
                .filter(pod -> LockHolders.locksOf(pod).contains(name))
                .toList();
    }

    /** Decides which Redis nodes and which shard count the sidecars may use now. */
    private Division chooseNodes(LockHolders pods, Optional<Waiting> notNamed) {
        LockNodes nodes = tools.choice.nodes(lock, set, pods, configuration);
        nodes = SharingRules.checkNamed(nodes, notNamed, published);
        nodes = SharingRules.check(lock, nodes, shared, published);
        nodes = SharingRules.isFirstOn(nodes, published) ? tools.choice.beforeFirst(lock, nodes) : nodes;
        Division division = tools.shardMigration.check(
                lock, configuration, secret.flatMap(LockResources::longestLease), nodes, pods);
        division.again().ifPresent(requeues::add);
        return division;
    }

    /** Releases the leases that the sidecars of terminated pods could not release. */
    private void releaseEnded(LockNodes nodes) {
        if (nodes instanceof LockNodes.Ready ready && ready.quorum() && set.isPresent()) {
            tools.ended
                    .take(lock.getMetadata().getNamespace(), name)
                    .forEach(ended -> tools.bars.release(set.get(), ready.nodes(), name, ended.pod(), ended.tokens()));
        }
    }

    /** Returns the reported holders without the claims that Redis has contradicted. */
    private LockHolders checkClaims(
            LockHolders reported, int slots, LockNodes nodes, ResourceCache<RedisNodeSet> knownSets) {
        Optional<UsedNodes> used = UsedNodes.of(lock, nodes, configuration, reported, knownSets, tools.nodeSets);
        return tools.claims.check(lock, used, reported, slots);
    }

    private void configure(Division division, LockHolders holders, AcrossClusters across) {
        tools.objects.apply(lock, secret, division, holders, across.isPausedElsewhere(), errors, context);
        tools.objects.withdrawClaims(holders, errors);
    }

    /**
     * Points the lock's Service and holder label at the right pods.
     *
     * @param isChangingHands whether a hand-over is in progress, so that the previous holder keeps its endpoint briefly
     *     while there is no new one
     */
    private void route(LockHolders holders, Optional<Traffic.Marker> marker, boolean isChangingHands) {
        BiConsumer<LockHolders, List<Pod>> expose = (pods, targets) -> {
            if (isChangingHands && targets.isEmpty()) {
                requeues.add(LockHolders.HANDOVER);
            } else {
                tools.objects.expose(lock, pods, targets, errors, context);
            }
        };
        if (lock.getSpec().mode() == Mode.Leader) {
            tools.traffic
                    .update(lock, holders, tools.wallClock.instant(), marker, expose)
                    .ifPresent(requeues::add);
        } else {
            expose.accept(holders, holders.pods());
        }
    }

    /**
     * Returns a writer of unreachable marks for the chosen Redis nodes, if they have a quorum. The nodes are never
     * taken from the lock's Secret, because users can edit it.
     */
    private Optional<Traffic.Marker> marker(LockNodes nodes) {
        NodeBars bars = tools.bars;
        String lockName = name; // Copied so that the long-lived lambda does not capture this object.
        return nodes instanceof LockNodes.Ready ready && ready.quorum()
                ? set.map(it -> (pod, ttl) -> bars.markUnreachable(it, ready.nodes(), lockName, pod, ttl))
                : Optional.empty();
    }

    private Optional<PreferredCondition> handOver(
            Succession succession, AcrossClusters across, Optional<Finding> pause) {
        LockHolders holders = succession.pods();
        errors.runRequired("Pod", () -> requestHandover(succession));
        pause.ifPresent(it -> errors.runRequired("Pod", () -> tools.suspension.askHolders(lock, it, holders)));
        tools.handover.untilNextStep(succession).ifPresent(requeues::add);
        // A cross-cluster request is acted on only after the status has recorded it, so reconcile again soon.
        if (across.handover().filter(it -> it.isNewFor(lock)).isPresent()) {
            requeues.add(LockStatus.CACHE_DELAY);
        }
        return PreferredCondition.of(succession);
    }

    /**
     * Requests a hand-over if one is due. A pause in another cluster or a user's cross-cluster request takes precedence
     * over the operator's own plan.
     */
    private void requestHandover(Succession succession) {
        LockHolders holders = succession.pods();
        Optional<ResignRequest> asked =
                shared.filter(_ -> !lock.getSpec().suspends()).flatMap(it -> ClusterHandover.toHolder(lock, it));
        if (asked.isEmpty()) {
            tools.handover.request(lock, succession);
            return;
        }
        holders.holds().stream()
                .filter(hold -> hold.token() == asked.get().token())
                .forEach(hold -> tools.suspension.ask(holders.lock(), hold.pod(), asked.get()));
    }

    private void nudgeSidecars(LockNodes nodes, Supplier<Optional<Duration>> nudges) {
        if (nodes instanceof LockNodes.Ready) {
            errors.runRequired("Pod", () -> nudges.get().ifPresent(requeues::add));
        }
    }

    private Optional<DegradedCondition> degraded(Succession succession, AcrossClusters across) {
        Optional<Outage> outage =
                Outage.of(lock.getSpec(), succession.pods(), across, succession::whyUnreadyHolderStays);
        Optional<Duration> grace = tools.outages.remainingGrace(lock, outage);
        grace.ifPresent(requeues::add);
        return DegradedCondition.of(lock.getSpec(), succession.pods(), outage.filter(_ -> grace.isEmpty()));
    }

    /**
     * Writes the lock's status. Returns false on a conflict, which means that the lock has changed since it was read.
     */
    private boolean writeStatus(LockNodes nodes, LockHolders holders, AcrossClusters across, ModeStatus mode) {
        LockNodes shown = errors.isEmpty() ? nodes : withRefusals(nodes);
        boolean isWritten = tools.status.write(lock, secret, shown, holders, across, mode);
        if (!isWritten) {
            requeues.add(LockStatus.CACHE_DELAY);
        }
        if (!(shown instanceof LockNodes.Ready ready && ready.quorum())
                || holders.withoutQuorumSince().isPresent()) {
            requeues.add(POLL_INTERVAL);
        }
        return isWritten;
    }

    /**
     * Returns the state to report when the API server has rejected some of the lock's objects. The reason of a
     * migration is preserved, because another replica reads it from the status to continue the migration.
     */
    private LockNodes withRefusals(LockNodes nodes) {
        String refusals = errors.joinedMessages(() -> AdoptionPermission.of(lock, tools.nodeSets.operatorNamespace()));
        return nodes instanceof Waiting(var reason, var message)
                        && (reason.equals(Waiting.NODE_SET_REPLACED) || reason.equals(ShardMigration.MODE_CHANGING))
                ? new Waiting(reason, message + "; " + refusals)
                : new Waiting("ObjectRefused", refusals);
    }

    private void tellWaitingPods(LockHolders holders) {
        if (!tools.waiting.tell(lock, holders)) {
            requeues.add(POLL_INTERVAL);
        }
    }

    /**
     * Removes the pause marker so that the Redis nodes grant the lock again. If the lock is still paused, schedules the
     * next step of the pause instead.
     */
    private void resume(
            LockNodes nodes, LockHolders holders, boolean isPaused, Optional<Finding> pause, boolean isStatusWritten) {
        if (isPaused) {
            requeues.add(Suspension.untilNextStep(nodes, pause, holders));
        } else if (isStatusWritten) {
            tools.suspension.lift(lock, set, nodes, holders, shared).ifPresent(requeues::add);
        }
    }
}
