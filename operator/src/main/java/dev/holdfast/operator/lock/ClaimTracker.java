package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.LockFile;
import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.nodeset.redis.LockEntriesSnapshot;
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
final class ClaimTracker {

    private static final Duration MIN_REDIS_READ_INTERVAL = Duration.ofMillis(500);

    /**
     * The minimum time between the first read of Redis that shows a pod's reported lease as ended and the read that
     * confirms this. It lets the pod update its report first, which takes up to two seconds if its sidecar is short of
     * CPU.
     */
    private static final Duration MIN_STALE_CLAIM_GRACE_PERIOD = Duration.ofMillis(2500);

    /**
     * The minimum time that a pod gets to report a lease that Redis already shows, before it counts as not reporting. A
     * new sidecar needs this time to set up TLS to the API server and to wait for its RoleBinding. The pod gets no
     * traffic in the meantime.
     */
    private static final Duration MIN_UNREPORTED_LEASE_GRACE_PERIOD = Duration.ofSeconds(10);

    /**
     * The minimum time for which a holder that does not report its lease keeps its traffic after Redis last showed a
     * renewal. The route must not expire between two reads of Redis, and a read takes five seconds if one Redis node is
     * unresponsive.
     */
    private static final Duration MIN_TIME_TO_KEEP_TRAFFIC_AFTER_RENEWAL = Duration.ofSeconds(6);

    /**
     * The minimum time without a renewal on Redis before a holder counts as stalled. It lets a standby take over first,
     * and a sidecar restart.
     */
    private static final Duration MIN_TIME_TO_COUNT_AS_STALLED = Duration.ofSeconds(30);

    final NodeSetInUse nodeSet;

    private ReportSnapshot latestReports = new ReportSnapshot(Duration.ofSeconds(1), 0, Set.of(), Map.of());

    /** When the last read of Redis started; empty before the first one. */
    private Optional<Long> lastReadStartNanos = Optional.empty();

    /**
     * The leases that pods report but that one read of Redis has shown as ended. Each value is the earliest time at
     * which a second read may confirm that.
     */
    private final Map<ReportedClaim, Long> recheckAtNanosBySuspectedStaleClaim = new HashMap<>();

    /** The leases that pods still report, although two reads of Redis have shown that they have ended. */
    private final Set<ReportedClaim> confirmedStaleClaims = new HashSet<>();

    /** The leases that Redis shows but that their pods do not report, by pod name. */
    private final Map<String, UnreportedLease> suspectedUnreportedLeasesByPod = new HashMap<>();

    /** The names of the pods that are confirmed to hold a lease without reporting it. */
    private final Set<String> unreportedHolders = new HashSet<>();

    /**
     * When a read last showed that a pod renewed its unreported lease, by pod name. Only a renewal proves that the pod
     * is alive, because Redis also names a holder that has crashed.
     */
    private final Map<String, Long> lastUnreportedRenewalNanosByPod = new HashMap<>();

    /** What the reads of Redis have last shown of each lease that a pod reports. */
    private final Map<ReportedClaim, Renewal> renewalsByClaim = new HashMap<>();

    /** The holders that the operator's previous leader found stalled. The first read of Redis empties this set. */
    private final Set<String> inheritedStalledHolders;

    /**
     * The last renewal of a reported lease.
     *
     * @param sequenceNumber empty if Redis shows no lease
     * @param seenAtNanos when a read first showed that
     * @param isStalled whether a much later read has still shown the same
     */
    private record Renewal(Optional<Long> sequenceNumber, long seenAtNanos, boolean isStalled) {}

    private record ReportedClaim(String pod, int slot, long token) {
        static ReportedClaim of(HeldLease heldLease) {
            return new ReportedClaim(heldLease.pod().getMetadata().getName(), heldLease.slot(), heldLease.token());
        }
    }

    /**
     * The leases that one pod reports.
     *
     * @param tokensBySlot the fencing tokens by slot or shard
     */
    private record PodReport(String uid, Map<Integer, Long> tokensBySlot) {}

    /**
     * The state of a pod that Redis shows as a holder although it does not report that.
     *
     * @param recheckAtNanos the time from which a read can confirm the missing report
     * @param sequenceNumberSum the sum of the sequence numbers of the pod's unreported leases, which changes with each renewal
     */
    private record UnreportedLease(long recheckAtNanos, long sequenceNumberSum) {}

    /**
     * A snapshot of the leases that the pods report. It references no pod objects, because that would keep old versions
     * of them in memory after the informer cache has replaced them.
     *
     * @param slotCount the number of slots to read
     * @param reportsByPod the reports by pod name, for the pods that are expected to report any lease that they hold
     */
    record ReportSnapshot(
            Duration leaseDuration, int slotCount, Set<ReportedClaim> claims, Map<String, PodReport> reportsByPod) {}

    /**
     * Creates the tracker for one lock, continuing from what the operator's previous leader recorded.
     *
     * @param unreportedHolders the pods that, according to the lock's status, hold a lease without reporting it.
     *     Passing them keeps them in the status after a change of the operator's leader
     * @param routedHolders the subset of {@code unreportedHolders} that currently gets the lock's traffic. These pods
     *     count as having just renewed their leases, so they keep the traffic until this replica has had time to see a
     *     real renewal on Redis
     * @param stalledHolders the pods that, according to the lock's status, have stopped renewing. They count as stalled
     *     until this replica has seen a renewal
     */
    ClaimTracker(
            NodeSetInUse nodeSet,
            Set<String> unreportedHolders,
            Set<String> routedHolders,
            Set<String> stalledHolders,
            long now) {
        this.nodeSet = nodeSet;
        this.inheritedStalledHolders = new HashSet<>(stalledHolders);
        this.unreportedHolders.addAll(unreportedHolders);
        routedHolders.forEach(pod -> lastUnreportedRenewalNanosByPod.put(pod, now));
    }

    /**
     * Stores the leases that the pods currently report, for comparison with the next read of Redis. Returns
     * {@code pods} without the leases that earlier reads have confirmed as ended.
     *
     * @param slotCount how many holders or shards the lock has
     */
    synchronized LockHolders storeReportsAndDropStaleClaims(LockHolders pods, Duration leaseDuration, int slotCount) {
        Set<ReportedClaim> claims = pods.leases().stream()
                // Skip unknown tokens (0) and out-of-range slots, because a pod can report any slot number.
                .filter(heldLease -> heldLease.token() != 0 && heldLease.slot() < LockFile.MAX_SHARDS)
                .map(ReportedClaim::of)
                .collect(toUnmodifiableSet());
        Map<String, PodReport> reportsByPod = new HashMap<>();
        for (Pod pod : pods.livePods()) {
            Map<Integer, Long> tokens = LockHolders.reportedTokens(pods.lockName(), pod);
            if (!isGivingUpLock(pods.lockName(), pod) && !tokens.containsValue(0L)) {
                reportsByPod.put(
                        pod.getMetadata().getName(),
                        new PodReport(pod.getMetadata().getUid(), Map.copyOf(tokens)));
            }
        }
        Map<String, PodReport> before = latestReports.reportsByPod;
        recheckAtNanosBySuspectedStaleClaim.keySet().retainAll(claims);
        confirmedStaleClaims.retainAll(claims);
        renewalsByClaim.keySet().retainAll(claims);
        for (Set<String> names : List.of(
                suspectedUnreportedLeasesByPod.keySet(), unreportedHolders, lastUnreportedRenewalNanosByPod.keySet())) {
            names.removeIf(pod -> !reportsByPod.containsKey(pod)
                    || (before.containsKey(pod) && !before.get(pod).equals(reportsByPod.get(pod))));
        }
        int claimed = claims.stream().mapToInt(claim -> claim.slot + 1).max().orElse(0);
        latestReports =
                new ReportSnapshot(leaseDuration, Math.max(slotCount, claimed), claims, Map.copyOf(reportsByPod));
        return pods.withRedisCheckResults(
                        heldLease -> confirmedStaleClaims.contains(ReportedClaim.of(heldLease)),
                        unreportedHolders,
                        renewingUnreportedHolders())
                .withStalledHolders(stalledHolders());
    }

    private Set<String> stalledHolders() {
        return Stream.concat(
                        inheritedStalledHolders.stream(),
                        renewalsByClaim.entrySet().stream()
                                .filter(entry -> entry.getValue().isStalled)
                                .map(entry -> entry.getKey().pod))
                .collect(toUnmodifiableSet());
    }

    private Set<String> renewingUnreportedHolders() {
        return unreportedHolders.stream()
                .filter(lastUnreportedRenewalNanosByPod::containsKey)
                .collect(toUnmodifiableSet());
    }

    /**
     * Forgets the observed renewals of unreported leases once they are older than a lease duration (at least {@link
     * #MIN_TIME_TO_KEEP_TRAFFIC_AFTER_RENEWAL}), so that those pods lose their traffic. Returns whether it forgot any,
     * in which case the lock must be reconciled again.
     */
    synchronized boolean expireUnreportedLeasesWithoutRecentRenewal(long now) {
        return lastUnreportedRenewalNanosByPod
                .values()
                .removeIf(at ->
                        now - at >= maxNanos(MIN_TIME_TO_KEEP_TRAFFIC_AFTER_RENEWAL, latestReports.leaseDuration));
    }

    /**
     * Whether the pod is terminating or reports {@code NotHeld}. Such a pod leaves the Service at once but keeps its
     * lease until its application has stopped, so it is not expected to report the lease.
     */
    private static boolean isGivingUpLock(String lock, Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() != null
                || PodReports.lockConditionOf(lock, pod)
                        .filter(it -> ConditionReasons.NOT_HELD.equals(it.getReason()))
                        .isPresent();
    }

    /**
     * Whether this lock's leases should be read from Redis now. Locks with the same node set and lease duration become
     * due together, so that they share a read. The reads of different node sets are spread over time.
     */
    synchronized boolean isRedisReadDue(long now) {
        if (lastReadStartNanos.isEmpty()) {
            return true;
        }
        long last = lastReadStartNanos.get();
        long interval = maxNanos(MIN_REDIS_READ_INTERVAL, latestReports.leaseDuration.dividedBy(2));
        long offset = Math.floorMod(nodeSet.nodeSetId().hashCode() * 1_000_003L, interval);
        return Math.floorDiv(now + offset, interval) != Math.floorDiv(last + offset, interval)
                || ((!recheckAtNanosBySuspectedStaleClaim.isEmpty() || !suspectedUnreportedLeasesByPod.isEmpty())
                        && isAnyRecheckDueBetween(last, now));
    }

    private boolean isAnyRecheckDueBetween(long after, long now) {
        return Stream.concat(
                        recheckAtNanosBySuspectedStaleClaim.values().stream(),
                        suspectedUnreportedLeasesByPod.values().stream().map(UnreportedLease::recheckAtNanos))
                .anyMatch(due -> due > after && due <= now);
    }

    /**
     * Records the start of a read, and returns the reports to compare it with. Call it before reading Redis, because a
     * lease that a pod reports later may be newer than the result of the read.
     */
    synchronized ReportSnapshot beginRedisRead(long now) {
        lastReadStartNanos = Optional.of(now);
        return latestReports;
    }

    /**
     * Compares the pods' reports with the result of a Redis read that reached a quorum. Records new mismatches as
     * suspected, and confirms those that have outlasted their grace period.
     *
     * @param reportsBeforeRead the leases that the pods reported when the read began
     * @return whether the confirmed stale claims, the stalled holders, the unreported holders, or those of them that
     *     still renew have changed, so that the lock must be reconciled again
     */
    synchronized boolean completeRedisRead(
            ReportSnapshot reportsBeforeRead, LockEntriesSnapshot.LockSlots slotsOnRedis, long now) {
        long began = lastReadStartNanos.orElseThrow();
        boolean hasChanged = recordRenewals(reportsBeforeRead, slotsOnRedis, began, now);
        for (ReportedClaim claim : reportsBeforeRead.claims) {
            if (!latestReports.claims.contains(claim)
                    || !slotsOnRedis.hasTermEnded(claim.slot, claim.pod, claim.token)) {
                recheckAtNanosBySuspectedStaleClaim.remove(claim);
            } else if (recheckAtNanosBySuspectedStaleClaim.computeIfAbsent(
                            claim, _ -> now + maxNanos(MIN_STALE_CLAIM_GRACE_PERIOD, reportsBeforeRead.leaseDuration))
                    <= began) {
                hasChanged |= confirmedStaleClaims.add(claim);
            }
        }

        Map<String, Long> unreported = findUnreportedLeases(reportsBeforeRead, slotsOnRedis);
        Set<String> renewed = renewingUnreportedHolders();
        suspectedUnreportedLeasesByPod.keySet().retainAll(unreported.keySet());
        lastUnreportedRenewalNanosByPod.keySet().retainAll(unreported.keySet());
        hasChanged |= unreportedHolders.retainAll(unreported.keySet());
        // Wait at least half a lease duration. A live holder renews three times per lease duration, so the confirming
        // read will see a renewal.
        long due = now + maxNanos(MIN_UNREPORTED_LEASE_GRACE_PERIOD, reportsBeforeRead.leaseDuration.dividedBy(2));
        for (var pod : unreported.entrySet()) {
            UnreportedLease last =
                    suspectedUnreportedLeasesByPod.getOrDefault(pod.getKey(), new UnreportedLease(due, pod.getValue()));
            suspectedUnreportedLeasesByPod.put(pod.getKey(), new UnreportedLease(last.recheckAtNanos, pod.getValue()));
            if (last.sequenceNumberSum != pod.getValue()) {
                lastUnreportedRenewalNanosByPod.put(pod.getKey(), now);
            }
            if (last.recheckAtNanos <= began && lastUnreportedRenewalNanosByPod.containsKey(pod.getKey())) {
                hasChanged |= unreportedHolders.add(pod.getKey());
            }
        }
        return hasChanged || !renewed.equals(renewingUnreportedHolders());
    }

    /**
     * Notes which reported leases have been renewed, and returns whether the stalled holders have changed. Their claims
     * are not withdrawn, because a missing entry proves nothing: the holder's next renewal may restore it.
     */
    private boolean recordRenewals(
            ReportSnapshot reports, LockEntriesSnapshot.LockSlots slotsOnRedis, long began, long now) {
        Set<String> before = stalledHolders();
        long limit = maxNanos(MIN_TIME_TO_COUNT_AS_STALLED, reports.leaseDuration);
        for (ReportedClaim claim : reports.claims) {
            Optional<Long> shown = slotsOnRedis.lease(claim.slot).map(LockEntriesSnapshot.StoredLease::renewalSequence);
            Renewal last = renewalsByClaim.get(claim);
            // An entry that expires is no renewal.
            renewalsByClaim.put(
                    claim,
                    last == null || (shown.isPresent() && !shown.equals(last.sequenceNumber))
                            ? new Renewal(shown, now, inheritedStalledHolders.contains(claim.pod))
                            : new Renewal(
                                    last.sequenceNumber,
                                    last.seenAtNanos,
                                    last.isStalled || began - last.seenAtNanos >= limit));
        }
        inheritedStalledHolders.clear();
        return !before.equals(stalledHolders());
    }

    /**
     * Finds the pods with a lease on Redis that they reported neither before the read nor since. Returns, by pod name,
     * the sum of those leases' sequence numbers, which changes with each renewal.
     */
    private Map<String, Long> findUnreportedLeases(
            ReportSnapshot reportsBeforeRead, LockEntriesSnapshot.LockSlots slotsOnRedis) {
        Map<String, String> podsByHolder = new HashMap<>();
        reportsBeforeRead.reportsByPod.keySet().forEach(pod -> podsByHolder.put(nodeSet.holderNameOnRedis(pod), pod));
        Map<String, Long> unreported = new HashMap<>();
        for (int slot = 0; slot < reportsBeforeRead.slotCount; slot++) {
            Optional<LockEntriesSnapshot.StoredLease> lease = slotsOnRedis.lease(slot);
            String pod = lease.map(it -> podsByHolder.get(it.holder())).orElse("");
            PodReport report = reportsBeforeRead.reportsByPod.get(pod);
            if (report != null
                    && report.equals(latestReports.reportsByPod.get(pod))
                    && !report.tokensBySlot.containsKey(slot)) {
                unreported.merge(pod, lease.orElseThrow().renewalSequence(), Long::sum);
            }
        }
        return unreported;
    }

    private static long maxNanos(Duration least, Duration time) {
        return Collections.max(List.of(least, time)).toNanos();
    }
}
