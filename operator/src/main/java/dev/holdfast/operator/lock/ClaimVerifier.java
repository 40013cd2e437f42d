package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.status.DegradedCondition;
import dev.holdfast.operator.lock.status.TermEndReasons;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.nodeset.redis.LockEntriesSnapshot;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.inbound.SimpleInboundEventSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies against Redis the leases that pods claim, because a sidecar that cannot patch its pod leaves a stale report
 * there. Thread-safe.
 *
 * <p>Each node set is read on its own thread, and one read covers all of its locks that are due. A reconciliation never
 * waits for a read. {@link ClaimTracker} has the rules. If Redis shows that a claimed lease has ended, that is recorded
 * in the pod's condition and in the lock's history, so that later leaders of the operator know it too.
 */
final class ClaimVerifier extends SimpleInboundEventSource<DistributedLock> {

    private static final Logger log = LoggerFactory.getLogger(ClaimVerifier.class);

    private static final Duration SCHEDULER_INTERVAL = Duration.ofMillis(250);

    /**
     * The batch size for reading locks from Redis: a batch is sent once its locks have this many slots in total. This
     * limits memory use, because the pods of any namespace can make each of their Redis entries a kilobyte long.
     */
    private static final int SLOTS_PER_READ_BATCH = 5000;

    private final LockAdmin lockAdmin;
    private final LongSupplier nanoClock;
    private final Predicate<ResourceID> lockExists;
    private final Function<ResourceID, Optional<RedisNodeSet>> nodeSetLookup;
    private final Poller scheduler = new Poller("claim-check", SCHEDULER_INTERVAL, this::startDueReads);

    /**
     * The verification state of each lock. It is empty except on the operator's leader, because only the leader
     * reconciles.
     */
    private final Map<ResourceID, ClaimTracker> trackersByLock = new ConcurrentHashMap<>();

    private final Set<ResourceID> nodeSetsBeingRead = ConcurrentHashMap.newKeySet();

    private record PendingRead(ResourceID lock, ClaimTracker tracker, ClaimTracker.ReportSnapshot reports) {}

    /**
     * Creates the event source.
     *
     * @param nanoClock monotonic, in nanoseconds
     * @param lockExists checks in the cache whether a lock exists
     * @param nodeSetLookup looks up a node set in the cache
     */
    ClaimVerifier(
            LockAdmin lockAdmin,
            LongSupplier nanoClock,
            Predicate<ResourceID> lockExists,
            Function<ResourceID, Optional<RedisNodeSet>> nodeSetLookup) {
        super("claim-check");
        this.lockAdmin = lockAdmin;
        this.nanoClock = nanoClock;
        this.lockExists = lockExists;
        this.nodeSetLookup = nodeSetLookup;
    }

    /**
     * Returns the snapshot of the pods without the reported leases that Redis has shown to have ended. Registers the
     * remaining leases to be checked against Redis in the background. Does not block.
     *
     * @param slotCount how many holders or shards the lock has
     */
    LockHolders dropStaleClaimsAndScheduleRedisCheck(
            DistributedLock lock, Optional<NodeSetInUse> nodeSetInUse, LockHolders pods, int slotCount) {
        ResourceID id = ResourceID.fromResource(lock);
        LockHolders rest = applyRedisCheckResultsFromStatus(lock, pods);
        if (nodeSetInUse.isEmpty()
                || pods.livePods().isEmpty()
                || lock.getSpec().mode() == Mode.Mutex) {
            trackersByLock.remove(id);
            return rest.withRedisCheckResults(_ -> false, Set.of(), Set.of());
        }
        ClaimTracker tracker = trackersByLock.get(id);
        if (tracker == null || !tracker.nodeSet.equals(nodeSetInUse.get())) {
            tracker = new ClaimTracker(
                    nodeSetInUse.get(),
                    DegradedCondition.podsThatStatusListsAsNotReporting(lock),
                    rest.renewingUnreportedHolders(),
                    DegradedCondition.podsThatStatusListsAsNotRenewing(lock),
                    nanoClock.getAsLong());
        }
        LockHolders checked =
                tracker.storeReportsAndDropStaleClaims(rest, lock.getSpec().leaseDuration(), slotCount);
        trackersByLock.put(id, tracker);
        scheduler.start();
        return checked;
    }

    /**
     * Corrects the pods' reports with the results of earlier checks against Redis, without reading Redis. The
     * operator's leader has recorded those results in the lock's status and the pods' labels:
     *
     * <ul>
     *   <li>A reported lease is dropped if the lock's history says that Redis showed its end.
     *   <li>A pod that reports no lease counts as a holder if the status lists it under {@code PodNotReporting} and it
     *       has the holder label. The pod got that label when Redis showed it as the holder.
     * </ul>
     */
    static LockHolders applyRedisCheckResultsFromStatus(DistributedLock lock, LockHolders pods) {
        Set<String> routed = new HashSet<>(DegradedCondition.podsThatStatusListsAsNotReporting(lock));
        routed.removeIf(name -> pods.pod(name)
                .filter(pod -> pod.getMetadata().getLabels().containsKey(PodContract.holderLabel(pods.lockName())))
                .filter(pod -> LockHolders.reportedTokens(pods.lockName(), pod).isEmpty())
                .isEmpty());
        return pods.withRedisCheckResults(
                heldLease -> TermEndReasons.historyShowsLeaseEndedOnRedis(lock, heldLease), routed, routed);
    }

    private void startDueReads() {
        long now = nanoClock.getAsLong();
        Map<ResourceID, List<ResourceID>> dueBySet = new HashMap<>();
        trackersByLock.forEach((lock, tracker) -> {
            if (tracker.expireUnreportedLeasesWithoutRecentRenewal(now) && isRunning()) {
                propagateEvent(lock);
            }
            if (tracker.isRedisReadDue(now)) {
                dueBySet.computeIfAbsent(tracker.nodeSet.nodeSetId(), _ -> new ArrayList<>())
                        .add(lock);
            }
        });
        dueBySet.forEach((set, locks) -> {
            if (nodeSetsBeingRead.add(set)) {
                Thread.ofVirtual().name("claim-reading").start(() -> readInBatches(set, locks));
            }
        });
    }

    private void readInBatches(ResourceID set, List<ResourceID> locks) {
        try {
            List<PendingRead> pendingReads = new ArrayList<>();
            int slots = 0;
            for (ResourceID lock : locks) {
                ClaimTracker tracker = trackersByLock.get(lock);
                if (tracker == null || !tracker.nodeSet.nodeSetId().equals(set)) {
                    continue;
                }
                if (!lockExists.test(lock)) {
                    trackersByLock.remove(lock, tracker);
                    continue;
                }
                pendingReads.add(new PendingRead(lock, tracker, tracker.beginRedisRead(nanoClock.getAsLong())));
                slots += pendingReads.getLast().reports.slotCount();
                if (slots >= SLOTS_PER_READ_BATCH) {
                    readBatch(set, pendingReads);
                    pendingReads.clear();
                    slots = 0;
                }
            }
            readBatch(set, pendingReads);
        } catch (IllegalArgumentException | KubernetesClientException e) {
            // Debug level suffices, because the node set's status reports invalid addresses or credentials.
            log.atDebug()
                    .addKeyValue("name", set.getName())
                    .addKeyValue("reason", String.valueOf(e.getMessage()))
                    .log("cannot check the claims of pods against a node set");
        } catch (RuntimeException e) {
            if (isRunning()) {
                log.atWarn()
                        .setCause(e)
                        .addKeyValue("name", set.getName())
                        .log("the check of the pods' claims has failed unexpectedly; the operator tries again");
            }
        } finally {
            nodeSetsBeingRead.remove(set);
        }
    }

    private void readBatch(ResourceID id, List<PendingRead> pendingReads) {
        Optional<RedisNodeSet> set =
                pendingReads.isEmpty() || !isRunning() ? Optional.empty() : nodeSetLookup.apply(id);
        if (set.filter(ClaimVerifier::mayHaveQuorum).isEmpty()) {
            return;
        }
        Map<String, Map<String, Integer>> slots = new HashMap<>();
        pendingReads.forEach(it -> slots.computeIfAbsent(it.tracker.nodeSet.uid(), _ -> new HashMap<>())
                .merge(it.lock.getName(), it.reports.slotCount(), Math::max));
        LockEntriesSnapshot entries = lockAdmin.readEntries(set.get(), slots);
        long now = nanoClock.getAsLong();
        for (PendingRead it : pendingReads) {
            Optional<LockEntriesSnapshot.LockSlots> shown =
                    entries.forLock(it.tracker.nodeSet.uid(), it.lock.getName());
            if (shown.isPresent() && it.tracker.completeRedisRead(it.reports, shown.get(), now) && isRunning()) {
                propagateEvent(it.lock);
            }
        }
    }

    /**
     * Whether a read of this node set can reach a quorum. Always true for Redis nodes that the operator manages. For
     * external Redis servers, a majority must count as {@code voting} in the node set's status. The status is needed
     * because a server votes only if the other servers also record it as belonging to the set, and the node set's
     * reconciler checks that.
     */
    private static boolean mayHaveQuorum(RedisNodeSet set) {
        return set.getSpec().external() == null
                || (set.getStatus() != null
                        && set.getStatus().voting()
                                > NodeSetNames.addresses(set).size() / 2);
    }

    @Override
    public void stop() {
        super.stop();
        scheduler.close();
    }
}
