package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.redis.NodeBars;
import dev.holdfast.operator.nodeset.redis.NodeEntries;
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
 * waits for a read. {@link ClaimWatch} has the rules. A withdrawn claim is recorded in the pod's condition and in the
 * lock's history, where later leaders of the operator find it.
 */
final class ClaimCheck extends SimpleInboundEventSource<DistributedLock> {

    private static final Logger log = LoggerFactory.getLogger(ClaimCheck.class);

    private static final Duration TICK = Duration.ofMillis(250);

    /**
     * The number of slots at which a batch of locks is read. This limits memory use, because a tenant can make each
     * entry a kilobyte long.
     */
    private static final int SLOTS_AT_A_TIME = 5000;

    private final NodeBars nodes;
    private final LongSupplier nanoClock;
    private final Predicate<ResourceID> lockExists;
    private final Function<ResourceID, Optional<RedisNodeSet>> sets;
    private final Poller ticks = new Poller("claim-check", TICK, this::startReadings);

    /**
     * The verification state of each lock. It is empty except on the operator's leader, because only the leader
     * reconciles.
     */
    private final Map<ResourceID, ClaimWatch> watches = new ConcurrentHashMap<>();

    private final Set<ResourceID> setsBeingRead = ConcurrentHashMap.newKeySet();

    private record Asked(ResourceID lock, ClaimWatch watch, ClaimWatch.Reports reports) {}

    /**
     * Creates the event source.
     *
     * @param nanoClock monotonic, in nanoseconds
     * @param lockExists checks in the cache whether a lock exists
     * @param sets looks up a node set in the cache
     */
    ClaimCheck(
            NodeBars nodes,
            LongSupplier nanoClock,
            Predicate<ResourceID> lockExists,
            Function<ResourceID, Optional<RedisNodeSet>> sets) {
        super("claim-check");
        this.nodes = nodes;
        this.nanoClock = nanoClock;
        this.lockExists = lockExists;
        this.sets = sets;
    }

    /**
     * Returns the pods without the claims that Redis has contradicted, and registers the remaining claims for
     * verification in the background. Does not block.
     *
     * @param slots how many holders or shards the lock has
     */
    LockHolders check(DistributedLock lock, Optional<UsedNodes> used, LockHolders pods, int slots) {
        ResourceID id = ResourceID.fromResource(lock);
        LockHolders rest = asRecorded(lock, pods);
        if (used.isEmpty() || pods.living().isEmpty() || lock.getSpec().mode() == Mode.Mutex) {
            watches.remove(id);
            return rest.contradictedBy(_ -> false, Set.of(), Set.of());
        }
        ClaimWatch watch = watches.get(id);
        if (watch == null || !watch.nodes.equals(used.get())) {
            watch = new ClaimWatch(
                    used.get(), DegradedCondition.namedAsNotReporting(lock), rest.renewing(), nanoClock.getAsLong());
        }
        LockHolders checked = watch.compare(rest, lock.getSpec().leaseDuration(), slots);
        watches.put(id, watch);
        ticks.start();
        return checked;
    }

    /**
     * Applies the results of earlier checks, as the operator's leader recorded them in the lock's status and the pods'
     * labels. A token that the history shows as contradicted never becomes valid again. A pod that the status lists as
     * not reporting, but that has the holder label, got its traffic because Redis showed it as the holder.
     */
    static LockHolders asRecorded(DistributedLock lock, LockHolders pods) {
        Set<String> routed = new HashSet<>(DegradedCondition.namedAsNotReporting(lock));
        routed.removeIf(name -> pods.pod(name)
                .filter(pod -> pod.getMetadata().getLabels().containsKey(PodContract.holderLabel(pods.lock())))
                .filter(pod -> LockHolders.tokens(pods.lock(), pod).isEmpty())
                .isEmpty());
        return pods.contradictedBy(hold -> TurnEnds.wasContradicted(lock, hold), routed, routed);
    }

    private void startReadings() {
        long now = nanoClock.getAsLong();
        Map<ResourceID, List<ResourceID>> dueBySet = new HashMap<>();
        watches.forEach((lock, watch) -> {
            if (watch.expireRenewals(now) && isRunning()) {
                propagateEvent(lock);
            }
            if (watch.isDue(now)) {
                dueBySet.computeIfAbsent(watch.nodes.set(), _ -> new ArrayList<>())
                        .add(lock);
            }
        });
        dueBySet.forEach((set, locks) -> {
            if (setsBeingRead.add(set)) {
                Thread.ofVirtual().name("claim-reading").start(() -> readAll(set, locks));
            }
        });
    }

    private void readAll(ResourceID set, List<ResourceID> locks) {
        try {
            List<Asked> asked = new ArrayList<>();
            int slots = 0;
            for (ResourceID lock : locks) {
                ClaimWatch watch = watches.get(lock);
                if (watch == null || !watch.nodes.set().equals(set)) {
                    continue;
                }
                if (!lockExists.test(lock)) {
                    watches.remove(lock, watch);
                    continue;
                }
                asked.add(new Asked(lock, watch, watch.beginReading(nanoClock.getAsLong())));
                slots += asked.getLast().reports.slots();
                if (slots >= SLOTS_AT_A_TIME) {
                    read(set, asked);
                    asked.clear();
                    slots = 0;
                }
            }
            read(set, asked);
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
            setsBeingRead.remove(set);
        }
    }

    private void read(ResourceID id, List<Asked> asked) {
        Optional<RedisNodeSet> set = asked.isEmpty() || !isRunning() ? Optional.empty() : sets.apply(id);
        if (set.filter(ClaimCheck::mayHaveQuorum).isEmpty()) {
            return;
        }
        Map<String, Map<String, Integer>> slots = new HashMap<>();
        asked.forEach(it -> slots.computeIfAbsent(it.watch.nodes.uid(), _ -> new HashMap<>())
                .merge(it.lock.getName(), it.reports.slots(), Math::max));
        NodeEntries entries = nodes.entries(set.get(), slots);
        long now = nanoClock.getAsLong();
        for (Asked it : asked) {
            Optional<NodeEntries.OfLock> shown = entries.of(it.watch.nodes.uid(), it.lock.getName());
            if (shown.isPresent() && it.watch.endReading(it.reports, shown.get(), now) && isRunning()) {
                propagateEvent(it.lock);
            }
        }
    }

    /**
     * Whether a read of this node set can have a quorum. An external Redis server votes only if the other servers also
     * record it as a member. The node set's reconciler has checked that, so its status is used here.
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
        ticks.close();
    }
}
