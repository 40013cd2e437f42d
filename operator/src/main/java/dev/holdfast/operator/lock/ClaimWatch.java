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
 * Compares the leases that the pods of one lock report with the leases on its Redis nodes. Reports always lag a little,
 * so a mismatch counts only if a later read confirms it. This class makes no remote calls. Times are monotonic, in
 * nanoseconds. Thread-safe.
 *
 * <p>Redis is read every half lease duration, and the confirming read comes one lease duration after the first
 * mismatch. A stale claim is therefore detected within two lease durations, or within four seconds if that is longer.
 */
final class ClaimWatch {

    private static final Duration LEAST_INTERVAL = Duration.ofMillis(500);

    /**
     * The minimum time between the read that contradicts a claim and the read that confirms it. A sidecar that is short
     * of CPU waits two seconds between its reports.
     */
    private static final Duration LEAST_GRACE = Duration.ofMillis(2500);

    /**
     * The minimum time that a pod gets to report a lease that Redis shows. The first report of a new sidecar needs a
     * TLS connection and a RoleBinding. The pod gets no traffic in the meantime.
     */
    private static final Duration LEAST_GRACE_FOR_SILENCE = Duration.ofSeconds(10);

    /**
     * The minimum time for which an observed renewal keeps traffic routed to a pod. A read takes five seconds if one
     * Redis node is unresponsive, and the route must not expire between two reads.
     */
    private static final Duration MIN_RENEWAL_LIFETIME = Duration.ofSeconds(6);

    final UsedNodes nodes;

    private Reports reports = new Reports(Duration.ofSeconds(1), 0, Set.of(), Map.of());

    /** When the last read of Redis started; empty before the first one. */
    private Optional<Long> lastReading = Optional.empty();

    /**
     * The claims that a read has contradicted, each with the time from which another read can confirm that it has
     * ended.
     */
    private final Map<Claimed, Long> doubted = new HashMap<>();

    /** The claims whose end a second read has confirmed. */
    private final Set<Claimed> ended = new HashSet<>();

    /** The leases that Redis shows but that their pods do not report, by pod name. */
    private final Map<String, Silence> suspected = new HashMap<>();

    /** The names of the pods that are confirmed to hold a lease without reporting it. */
    private final Set<String> silent = new HashSet<>();

    /**
     * When a read last showed that a pod renewed its unreported lease, by pod name. Only a renewal proves that the pod
     * is alive, because Redis also names a holder that has crashed.
     */
    private final Map<String, Long> renewedAt = new HashMap<>();

    private record Claimed(String pod, int slot, long token) {
        static Claimed of(Hold hold) {
            return new Claimed(hold.pod().getMetadata().getName(), hold.slot(), hold.token());
        }
    }

    /**
     * The leases that one pod reports.
     *
     * @param tokens the fencing tokens by slot or shard
     */
    private record Said(String uid, Map<Integer, Long> tokens) {}

    /**
     * The state of a pod that Redis shows as a holder although it does not report that.
     *
     * @param due the time from which a read can confirm the missing report
     * @param operations the sum of the sequence numbers of the pod's unreported leases, which changes with each renewal
     */
    private record Silence(long due, long operations) {}

    /**
     * A snapshot of the pods' reports. It references no pod objects, so that it does not keep versions in memory that
     * the cache has replaced.
     *
     * @param slots the number of slots to read
     * @param said the reports by pod name, for the pods that are expected to report any lease that they hold
     */
    record Reports(Duration lease, int slots, Set<Claimed> claims, Map<String, Said> said) {}

    /**
     * Creates the state for one lock, continuing from what the operator's previous leader recorded.
     *
     * @param silent the pods that the status lists as not reporting, so that the status does not change
     * @param routed those of them that get traffic. They keep it for one lease duration, in which this replica can
     *     observe a renewal
     */
    ClaimWatch(UsedNodes nodes, Set<String> silent, Set<String> routed, long now) {
        this.nodes = nodes;
        this.silent.addAll(silent);
        routed.forEach(pod -> renewedAt.put(pod, now));
    }

    /**
     * Stores the pods' current reports, and returns them without the claims that Redis has contradicted.
     *
     * @param slots how many holders or shards the lock has
     */
    synchronized LockHolders compare(LockHolders pods, Duration lease, int slots) {
        Set<Claimed> claims = pods.holds().stream()
                // Skip unknown tokens (0) and out-of-range slots, because a pod can report any slot number.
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

    /**
     * Discards the renewals that are older than a lease duration. Returns whether the result of {@link #compare} has
     * changed.
     */
    synchronized boolean expireRenewals(long now) {
        return renewedAt.values().removeIf(at -> now - at >= atLeast(MIN_RENEWAL_LIFETIME, reports.lease));
    }

    /**
     * Whether the pod is terminating or reports {@code NotHeld}. Such a pod leaves the Service at once but keeps its
     * lease until its application has stopped, so it is not expected to report the lease.
     */
    private static boolean isLeaving(String lock, Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() != null
                || LockHolders.condition(lock, pod)
                        .filter(it -> ConditionReasons.NOT_HELD.equals(it.getReason()))
                        .isPresent();
    }

    /**
     * Whether Redis should be read now. Locks with the same node set and lease duration become due together, so that
     * they share a read. Different node sets are staggered.
     */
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

    /**
     * Records the start of a read, and returns the reports to compare it with. Call it before reading Redis, because a
     * lease that a pod reports later may be newer than the result of the read.
     */
    synchronized Reports beginReading(long now) {
        lastReading = Optional.of(now);
        return reports;
    }

    /**
     * Processes the result of a read that reached a quorum.
     *
     * @param before the result of {@link #beginReading}
     * @return whether the result of {@link #compare} has changed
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
        // A holder renews three times per lease duration, so half of that duration includes a renewal.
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

    /**
     * Finds the pods with a lease on Redis that they reported neither before the read nor since. Returns their
     * {@link Silence#operations} by pod name.
     */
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
