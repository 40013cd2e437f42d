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
 * Checks the pods' claims against Redis, because a sidecar that cannot patch its pod leaves its last report there. Thread-safe.
 *
 * <p>Each node set is read on a thread of its own, and all its locks that are due share the reading. A reconciliation never waits for
 * that. {@link ClaimWatch} has the rules. The pod's condition and the lock's history record a withdrawal for later leaders.
 */
final class ClaimCheck extends SimpleInboundEventSource<DistributedLock> {

    private static final Logger log = LoggerFactory.getLogger(ClaimCheck.class);

    private static final Duration TICK = Duration.ofMillis(250);

    /** Limits the memory of one reading. A tenant can make each entry a kilobyte long. */
    private static final int SLOTS_AT_A_TIME = 5000;

    private final NodeBars nodes;
    private final LongSupplier nanoClock;
    private final Predicate<ResourceID> lockExists;
    private final Function<ResourceID, Optional<RedisNodeSet>> sets;
    private final Poller ticks = new Poller("claim-check", TICK, this::startReadings);

    /** By lock. Only the leader has any, because only it reconciles. */
    private final Map<ResourceID, ClaimWatch> watches = new ConcurrentHashMap<>();

    private final Set<ResourceID> setsBeingRead = ConcurrentHashMap.newKeySet();

    private record Asked(ResourceID lock, ClaimWatch watch, ClaimWatch.Reports reports) {}

    /**
     * @param nanoClock monotonic, in nanoseconds
     * @param lockExists reads a cache, as {@code sets} does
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
     * Returns the pods without the claims that Redis has contradicted, and has the others checked from now on. Does not block.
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
     * The pods with what the operator's leader has recorded of its checks. A token that the lock's history shows as contradicted is
     * never valid again. A pod that has the holder's label, although it does not report, was routed to because of Redis.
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
            // The set's status says what is wrong with its addresses or credentials.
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

    /** An external server votes only if the others record it too. The inspection of its set has checked that. */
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
