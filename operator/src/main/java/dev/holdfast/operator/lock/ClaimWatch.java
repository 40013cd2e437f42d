package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.LockFile;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import dev.holdfast.operator.nodeset.redis.NodeEntries;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Compares what the pods of one lock report with what its nodes show. A report is always a little late, so only a contradiction that a
 * second reading still shows counts. It calls no server. Times are monotonic, in nanoseconds. Thread-safe.
 *
 * <p>A reading follows each half lease, and the second one a lease after the first. So a stale claim is found within two leases, or within
 * four seconds if that is longer.
 */
final class ClaimWatch {

    private static final Duration LEAST_INTERVAL = Duration.ofMillis(500);

    /** A sidecar that lacks CPU waits for two seconds between its reports. */
    private static final Duration LEAST_GRACE = Duration.ofMillis(2500);

    /** The first report of a new sidecar needs a TLS connection and a RoleBinding. The pod gets no traffic meanwhile. */
    private static final Duration LEAST_GRACE_FOR_SILENCE = Duration.ofSeconds(10);

    /** A reading takes five seconds if one Redis node does not respond, and a route must not end between two readings. */
    private static final Duration MIN_RENEWAL_LIFETIME = Duration.ofSeconds(6);

    final UsedNodes nodes;

    private Reports reports = new Reports(Duration.ofSeconds(1), 0, Set.of(), Map.of());

    /** When the last reading began; empty before the first one. */
    private Optional<Long> lastReading = Optional.empty();

    /** When a second reading may confirm each claim as ended. */
    private final Map<Claimed, Long> doubted = new HashMap<>();

    private final Set<Claimed> ended = new HashSet<>();

    /** By the name of a pod that the nodes show as a holder, although it does not report that. */
    private final Map<String, Silence> suspected = new HashMap<>();

    private final Set<String> silent = new HashSet<>();

    /** When a reading has last shown that such a pod has renewed its lease. The nodes also name a holder that has crashed. */
    private final Map<String, Long> renewedAt = new HashMap<>();

    private record Claimed(String pod, int slot, long token) {
        static Claimed of(Hold hold) {
            return new Claimed(hold.pod().getMetadata().getName(), hold.slot(), hold.token());
        }
    }

    /** @param tokens by slot or shard */
    private record Said(String uid, Map<Integer, Long> tokens) {}

    /** @param operations the sum for the leases that the pod does not report, so it changes with each renewal */
    private record Silence(long due, long operations) {}

    /**
     * What the pods have reported. It keeps no pods, because they would outlive their versions in the cache.
     *
     * @param slots how many to read
     * @param said by name, of the pods that would report a lease
     */
    record Reports(Duration lease, int slots, Set<Claimed> claims, Map<String, Said> said) {}

    /**
     * Continues the work of the operator's last leader.
     *
     * @param silent the pods that the status names, so that the status stays the same
     * @param routed those of them that get traffic. They keep it for one lease, in which this replica can see a renewal
     */
    ClaimWatch(UsedNodes nodes, Set<String> silent, Set<String> routed, long now) {
        this.nodes = nodes;
        this.silent.addAll(silent);
        routed.forEach(pod -> renewedAt.put(pod, now));
    }

    /**
     * Takes the pods' present reports, and returns them without what the nodes have contradicted.
     *
     * @param slots how many holders or shards the lock has
     */
    synchronized LockHolders compare(LockHolders pods, Duration lease, int slots) {
        Set<Claimed> claims = pods.holds().stream()
                // The token 0 stands for an unknown one, and a pod can report any slot.
                .filter(hold -> hold.token() != 0 && hold.slot() < LockFile.MOST_SHARDS)
                .map(Claimed::of)
                .collect(toUnmodifiableSet());
        Map<String, Said> said = new HashMap<>();
        for (Pod pod : pods.living()) {
            Map<Integer, Long> tokens = LockHolders.tokens(pods.lock(), pod);
            if (!isLeaving(pods.lock(), pod) && !tokens.containsValue(0L)) {
                said.put(pod.getMetadata().getName(), new Said(pod.getMetadata().getUid(), Map.copyOf(tokens)));
            }
        }
        Map<String, Said> before = reports.said;
        doubted.keySet().retainAll(claims);
        ended.retainAll(claims);
        for (Set<String> names : List.of(suspected.keySet(), silent, renewedAt.keySet())) {
            names.removeIf(pod -> !said.containsKey(pod)
                    || (before.containsKey(pod) && !before.get(pod).equals(said.get(pod))));
        }
        int claimed = claims.stream().mapToInt(claim -> claim.slot + 1).max().orElse(0);
        reports = new Reports(lease, Math.max(slots, claimed), claims, Map.copyOf(said));
        return pods.contradictedBy(hold -> ended.contains(Claimed.of(hold)), silent, renewing());
    }

    private Set<String> renewing() {
        return silent.stream().filter(renewedAt::containsKey).collect(toUnmodifiableSet());
    }

    /** Forgets the renewals that are older than a lease. Returns whether {@link #compare} has another result now. */
    synchronized boolean expireRenewals(long now) {
        return renewedAt.values().removeIf(at -> now - at >= atLeast(MIN_RENEWAL_LIFETIME, reports.lease));
    }

    /** Such a pod leaves the Service at once, but keeps its lease until its application has stopped. */
    private static boolean isLeaving(String lock, Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() != null
                || LockHolders.condition(lock, pod)
                        .filter(it -> ConditionReasons.NOT_HELD.equals(it.getReason()))
                        .isPresent();
    }

    /** Whether to read the nodes now. Locks with the same nodes and lease are due together, and other sets at other times. */
    synchronized boolean isDue(long now) {
        if (lastReading.isEmpty()) {
            return true;
        }
        long last = lastReading.get();
        long interval = atLeast(LEAST_INTERVAL, reports.lease.dividedBy(2));
        long offset = Math.floorMod(nodes.set().hashCode() * 1_000_003L, interval);
        return Math.floorDiv(now + offset, interval) != Math.floorDiv(last + offset, interval)
                || ((!doubted.isEmpty() || !suspected.isEmpty()) && hasGraceEnded(last, now));
    }

    private boolean hasGraceEnded(long after, long now) {
        return Stream.concat(
                        doubted.values().stream(), suspected.values().stream().map(Silence::due))
                .anyMatch(due -> due > after && due <= now);
    }

    /** Call it before the nodes are read. A lease that a pod reports later may be newer than what they show. */
    synchronized Reports beginReading(long now) {
        lastReading = Optional.of(now);
        return reports;
    }

    /**
     * Takes a reading with a quorum.
     *
     * @param before from {@link #beginReading}
     * @return whether {@link #compare} has another result now
     */
    synchronized boolean endReading(Reports before, NodeEntries.OfLock shown, long now) {
        long began = lastReading.orElseThrow();
        boolean hasChanged = false;
        for (Claimed claim : before.claims) {
            if (!reports.claims.contains(claim) || !shown.hasEnded(claim.slot, claim.pod, claim.token)) {
                doubted.remove(claim);
            } else if (doubted.computeIfAbsent(claim, _ -> now + atLeast(LEAST_GRACE, before.lease)) <= began) {
                hasChanged |= ended.add(claim);
            }
        }

        Map<String, Long> unreported = unreported(before, shown);
        Set<String> renewed = renewing();
        suspected.keySet().retainAll(unreported.keySet());
        renewedAt.keySet().retainAll(unreported.keySet());
        hasChanged |= silent.retainAll(unreported.keySet());
        // A holder renews three times in a lease.
        long due = now + atLeast(LEAST_GRACE_FOR_SILENCE, before.lease.dividedBy(2));
        for (var pod : unreported.entrySet()) {
            Silence last = suspected.getOrDefault(pod.getKey(), new Silence(due, pod.getValue()));
            suspected.put(pod.getKey(), new Silence(last.due, pod.getValue()));
            if (last.operations != pod.getValue()) {
                renewedAt.put(pod.getKey(), now);
            }
            if (last.due <= began && renewedAt.containsKey(pod.getKey())) {
                hasChanged |= silent.add(pod.getKey());
            }
        }
        return hasChanged || !renewed.equals(renewing());
    }

    /** The {@link Silence#operations} of each pod with a lease that it reported neither before the reading nor since. */
    private Map<String, Long> unreported(Reports before, NodeEntries.OfLock shown) {
        Map<String, String> podsByHolder = new HashMap<>();
        before.said.keySet().forEach(pod -> podsByHolder.put(nodes.holder(pod), pod));
        Map<String, Long> unreported = new HashMap<>();
        for (int slot = 0; slot < before.slots; slot++) {
            Optional<NodeEntries.StoredLease> lease = shown.lease(slot);
            String pod = lease.map(it -> podsByHolder.get(it.holder())).orElse("");
            Said said = before.said.get(pod);
            if (said != null && said.equals(reports.said.get(pod)) && !said.tokens.containsKey(slot)) {
                unreported.merge(pod, lease.orElseThrow().operation(), Long::sum);
            }
        }
        return unreported;
    }

    private static long atLeast(Duration least, Duration time) {
        return Collections.max(List.of(least, time)).toNanos();
    }
}
