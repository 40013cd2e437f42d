package dev.holdfast.operator.lock.pods;

import static dev.holdfast.operator.lock.pods.PodReports.annotationValues;
import static dev.holdfast.operator.lock.pods.PodReports.lockConditionOf;
import static dev.holdfast.operator.lock.pods.PodStates.hasSidecarEverRun;
import static dev.holdfast.operator.lock.pods.PodStates.hasSidecarExitedSince;
import static dev.holdfast.operator.lock.pods.PodStates.isCandidate;
import static dev.holdfast.operator.lock.pods.PodStates.isTerminated;
import static java.util.stream.Collectors.toCollection;
import static java.util.stream.Collectors.toSet;

import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a lock's pods: which of them hold the lock and which campaign for it, according to their conditions.
 * The sidecars decide who holds the lock, and the operator only shows the result. If several pods claim the same slot,
 * the one with the greatest fencing token acquired it last.
 *
 * @param lockName the name of the lock
 * @param leases the current leases, ordered by slot
 * @param staleClaimants the pods whose condition wrongly claims the lock, because they are superseded or their sidecar has
 *     exited
 * @param livePods the lock's pods that have not terminated
 * @param allPods all pods of the lock, including those that have terminated
 * @param contradictedLeases the leases that pods still report, although Redis has shown that they have ended
 * @param unreportedHolders the names of the pods that have a lease on Redis but do not report it
 * @param renewingUnreportedHolders those pods of {@code unreportedHolders} that this replica has seen renew the lease within the last lease
 *     duration
 * @param stalledHolders the names of the pods that report a lease which Redis has long shown as missing or not renewed
 */
public record LockHolders(
        String lockName,
        List<HeldLease> leases,
        List<Pod> staleClaimants,
        List<Pod> livePods,
        Collection<Pod> allPods,
        List<HeldLease> contradictedLeases,
        Set<String> unreportedHolders,
        Set<String> renewingUnreportedHolders,
        Set<String> stalledHolders) {

    /**
     * The message that the operator writes into a pod's condition when Redis shows that the pod's reported lease has
     * ended. Later leaders of the operator look for this exact text.
     */
    static final String CONTRADICTED_BY_REDIS_MESSAGE =
            "Redis shows that its lease has ended, and its sidecar has not reported that";

    /**
     * How long the Service and the holder label stay on the last holder after a release, while the operator waits for
     * the next holder. The real wait is one to two seconds, because the timestamps of conditions have whole seconds.
     */
    public static final Duration TRAFFIC_RETENTION_DURING_HANDOVER = Duration.ofSeconds(2);

    /**
     * A lease that a pod reports in its condition.
     *
     * @param slot the slot of a lock with several holders, or the shard
     * @param token the fencing token; 0 if it is unknown
     * @param acquiredAt when the pod acquired the lease; null if the condition has no transition time, which is optional
     */
    public record HeldLease(
            Pod pod, int slot, long token, @Nullable String acquiredAt) {}

    /** Creates a snapshot from the pods' reports alone, before any comparison with Redis. */
    LockHolders(
            String lock,
            List<HeldLease> leases,
            List<Pod> staleClaimants,
            List<Pod> livePods,
            Collection<Pod> allPods) {
        this(lock, leases, staleClaimants, livePods, allPods, List.of(), Set.of(), Set.of(), Set.of());
    }

    public static LockHolders of(String lock, Collection<Pod> pods) {
        Map<Integer, HeldLease> bySlot = new TreeMap<>();
        List<Pod> staleClaimants = new ArrayList<>();
        pods.stream()
                .flatMap(pod -> reportedLease(lock, pod).stream())
                .sorted(Comparator.comparingLong(HeldLease::token).reversed())
                .forEach(heldLease -> {
                    if (hasAcquiringSidecarExited(heldLease) || bySlot.putIfAbsent(heldLease.slot, heldLease) != null) {
                        staleClaimants.add(heldLease.pod);
                    }
                });
        return new LockHolders(
                lock,
                List.copyOf(bySlot.values()),
                staleClaimants,
                pods.stream().filter(pod -> !isTerminated(pod)).toList(),
                pods);
    }

    /**
     * Returns a copy without the leases whose fencing token is smaller than that of a holder in another cluster. Their
     * pods move to {@code staleClaimants}.
     */
    public LockHolders withoutLeasesOlderThan(long token) {
        Stream<Pod> superseded =
                leases.stream().filter(heldLease -> heldLease.token < token).map(HeldLease::pod);
        return new LockHolders(
                lockName,
                leases.stream().filter(heldLease -> heldLease.token >= token).toList(),
                Stream.concat(staleClaimants.stream(), superseded).toList(),
                livePods,
                allPods,
                contradictedLeases,
                unreportedHolders,
                renewingUnreportedHolders,
                stalledHolders);
    }

    /**
     * Returns a copy with the results of a check against Redis: which reported leases have ended, and which pods hold a
     * lease without reporting it.
     */
    public LockHolders withRedisCheckResults(
            Predicate<HeldLease> hasEnded, Set<String> unreportedPods, Set<String> renewingPods) {
        return new LockHolders(
                lockName,
                leases.stream().filter(hasEnded.negate()).toList(),
                staleClaimants,
                livePods,
                allPods,
                Stream.concat(contradictedLeases.stream(), leases.stream().filter(hasEnded))
                        .toList(),
                Set.copyOf(unreportedPods),
                Set.copyOf(renewingPods),
                stalledHolders);
    }

    /** Returns a copy with these {@link #stalledHolders}. They keep their leases. */
    public LockHolders withStalledHolders(Set<String> pods) {
        return new LockHolders(
                lockName,
                leases,
                staleClaimants,
                livePods,
                allPods,
                contradictedLeases,
                unreportedHolders,
                renewingUnreportedHolders,
                Set.copyOf(pods));
    }

    /**
     * Returns a snapshot of newer versions of the pods. The results of the check against Redis are kept for the pods
     * whose condition has not changed.
     */
    LockHolders withUpdatedPods(Collection<Pod> current) {
        Set<String> unchanged = current.stream()
                .filter(pod -> pod(pod.getMetadata().getName())
                        .flatMap(old -> lockConditionOf(lockName, old))
                        .equals(lockConditionOf(lockName, pod)))
                .map(pod -> pod.getMetadata().getName())
                .collect(toSet());
        return of(lockName, current)
                .withRedisCheckResults(
                        heldLease ->
                                unchanged.contains(heldLease.pod.getMetadata().getName())
                                        && !hasLeaseIn(leases, heldLease.pod),
                        unreportedHolders.stream().filter(unchanged::contains).collect(toSet()),
                        renewingUnreportedHolders.stream()
                                .filter(unchanged::contains)
                                .collect(toSet()));
    }

    /**
     * The pods whose reported leases have all ended according to Redis. A pod that still owns other shards is left out,
     * because its condition is still correct.
     */
    public List<Pod> podsWithOnlyEndedLeases() {
        return livePods.stream()
                .filter(pod -> hasLeaseIn(contradictedLeases, pod) && !hasLeaseIn(leases, pod))
                .toList();
    }

    /**
     * Whether the operator has set this pod's condition to false because its lease had ended on Redis, and the sidecar
     * has not updated the condition since.
     */
    public boolean isMarkedAsNotHoldingAfterRedisCheck(Pod pod) {
        return lockConditionOf(lockName, pod)
                .filter(it -> CONTRADICTED_BY_REDIS_MESSAGE.equals(it.getMessage()))
                .isPresent();
    }

    /**
     * The sorted names of the pods whose last report Redis contradicts. Users are advised to restart these pods, so
     * pods that are already being deleted are left out.
     */
    public List<String> podNamesContradictedByRedis() {
        return livePods.stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .filter(pod -> hasLeaseIn(contradictedLeases, pod)
                        || isMarkedAsNotHoldingAfterRedisCheck(pod)
                        || unreportedHolders.contains(pod.getMetadata().getName()))
                .map(pod -> pod.getMetadata().getName())
                .sorted()
                .toList();
    }

    private static boolean hasLeaseIn(List<HeldLease> leases, Pod pod) {
        return leases.stream()
                .anyMatch(heldLease -> heldLease
                        .pod
                        .getMetadata()
                        .getName()
                        .equals(pod.getMetadata().getName()));
    }

    /** The fencing tokens that a pod reports, by slot or shard. Returns a new, mutable map. */
    public static Map<Integer, Long> reportedTokens(String lock, Pod pod) {
        Map<Integer, Long> tokens = new TreeMap<>();
        reportedLease(lock, pod).ifPresent(heldLease -> tokens.put(heldLease.slot(), heldLease.token()));
        ShardClaims.shardReport(lock, pod)
                .ifPresent(report -> report.shards().forEach(owned -> tokens.put(owned.shard(), owned.token())));
        tokens.keySet().removeIf(slot -> slot >= LockFile.MAX_SHARDS);
        return tokens;
    }

    /** The pod with this name, even if it has terminated. */
    public Optional<Pod> pod(String name) {
        return allPods.stream()
                .filter(pod -> pod.getMetadata().getName().equals(name))
                .findAny();
    }

    /** The pods that hold the lock, ordered by slot. */
    public List<Pod> holderPods() {
        return leases.stream().map(HeldLease::pod).toList();
    }

    /** The number of pods that take part in the election, including the holders. */
    public int candidateCount() {
        return (int) livePods.stream().filter(PodStates::isCandidate).count();
    }

    /** The candidates whose condition for this lock comes from the sidecar that runs now, and not from an earlier one. */
    public Stream<Pod> podsReportedByRunningSidecar() {
        return livePods.stream()
                .filter(PodStates::isCandidate)
                .filter(pod -> lockConditionOf(lockName, pod)
                        .filter(condition -> !hasSidecarExitedSince(condition.getLastTransitionTime(), pod))
                        .isPresent());
    }

    /** Advice for the user on what to do if the lock has no candidates. */
    public String noCandidatesAdvice() {
        return livePods.stream()
                .filter(PodStates::isRunningWithoutInjectedSidecar)
                .map(pod -> pod.getMetadata().getName())
                .min(Comparator.naturalOrder())
                .map(name -> "pod " + name + " has no sidecar, because it is older than its label or than the"
                        + " installation of Holdfast; restart its workload")
                .orElse("label pods holdfast.dev/inject=true and name the lock in the annotation holdfast.dev/locks");
    }

    public SortedSet<String> serviceAccounts() {
        return livePods.stream().map(LockHolders::serviceAccount).collect(toCollection(TreeSet::new));
    }

    /**
     * Whether the lock is between two holders. The last holder has just released the lock, and no other pod has
     * reported acquiring it yet.
     *
     * <p>Meanwhile the holder label and the Service's endpoint stay on the last holder, so that the endpoint changes
     * only once. kube-proxy applies one change at once, but delays the next by up to a second. If the operator first
     * removed the old endpoint and then added the new one, clients could not reach the new holder for that long.
     */
    public boolean isHandoverInProgress(DistributedLock resource, Instant now) {
        if (!leases.isEmpty() || !contradictedLeases.isEmpty() || candidateCount() == 0) {
            return false;
        }
        return Optional.ofNullable(resource.getStatus())
                .map(DistributedLockStatus::conditions)
                .orElse(List.of())
                .stream()
                .filter(condition -> condition.getType().equals("Held"))
                .anyMatch(held -> held.getStatus().equals("True")
                        || isBetween(
                                Instant.parse(held.getLastTransitionTime()),
                                now.minus(TRAFFIC_RETENTION_DURING_HANDOVER),
                                now));
    }

    private static boolean isBetween(Instant time, Instant from, Instant to) {
        return time.isAfter(from) && !time.isAfter(to);
    }

    /**
     * Since when all running sidecars of the lock have reported that they reach no quorum. Empty if any of them reports
     * something else, or if no sidecar runs.
     */
    public Optional<Instant> allSidecarsWithoutQuorumSince() {
        List<Optional<PodCondition>> conditions = livePods.stream()
                .filter(PodStates::isCandidate)
                .map(pod -> lockConditionOf(lockName, pod))
                .toList();
        boolean isWithout = conditions.stream()
                .allMatch(condition -> condition
                        .filter(it ->
                                ConditionReasons.NO_QUORUM.equals(it.getReason()) && it.getLastTransitionTime() != null)
                        .isPresent());
        return isWithout
                ? conditions.stream()
                        .map(condition -> Instant.parse(condition.orElseThrow().getLastTransitionTime()))
                        .max(Comparator.naturalOrder())
                : Optional.empty();
    }

    /**
     * Whether any sidecar may be using a node set other than the given one for this lock. This is true if a live pod
     * meets either condition:
     *
     * <ul>
     *   <li>The pod is older than the given node set, and its sidecar has run.
     *   <li>The pod's annotation names another node set. Its sidecar need not have started, because the pod may already
     *       have the old configuration.
     * </ul>
     *
     * @param nodeSetCreatedAt when the given node set was created
     */
    public boolean mayHaveSidecarOnOtherNodeSet(String nodeSet, Instant nodeSetCreatedAt) {
        return livePods.stream()
                .anyMatch(pod -> isAssignedToOtherNodeSet(nodeSet, pod)
                        || (hasSidecarEverRun(pod)
                                && Instant.parse(pod.getMetadata().getCreationTimestamp())
                                        .isBefore(nodeSetCreatedAt)));
    }

    /** The non-terminated pods to which the webhook assigned a different node set for this lock. */
    public Stream<Pod> livePodsOnOtherNodeSet(String nodeSet) {
        return livePods.stream().filter(pod -> isAssignedToOtherNodeSet(nodeSet, pod));
    }

    /** Whether the webhook assigned this node set to the pod for this lock. */
    public boolean isAssignedToNodeSet(String nodeSet, Pod pod) {
        return annotationValues(pod, PodContract.NODE_SETS_ANNOTATION).anyMatch((lockName + '=' + nodeSet)::equals);
    }

    /** Whether the webhook assigned a different node set to the pod for this lock. */
    private boolean isAssignedToOtherNodeSet(String nodeSet, Pod pod) {
        return annotationValues(pod, PodContract.NODE_SETS_ANNOTATION)
                .anyMatch(note -> note.startsWith(lockName + '=') && !note.equals(lockName + '=' + nodeSet));
    }

    static Optional<HeldLease> reportedLease(String lock, Pod pod) {
        return lockConditionOf(lock, pod)
                .filter(condition -> condition.getStatus().equals("True"))
                .map(condition -> reportedLease(lock, pod, condition))
                // Skip shard owners, whose condition is true as well but names no slot. ShardClaims handles those pods.
                .filter(heldLease -> heldLease.token != 0
                        || ShardClaims.shardReport(lock, pod).isEmpty());
    }

    /**
     * Reads the slot and the token from the pod's annotation and from the condition's message. The greater token wins,
     * because the annotation is stale if the sidecar could not replace it. Users can write arbitrary text into both.
     */
    private static HeldLease reportedLease(String lock, Pod pod, PodCondition condition) {
        String since = condition.getLastTransitionTime();
        String annotation =
                pod.getMetadata().getAnnotations().getOrDefault(PodContract.fencingTokenAnnotation(lock), "");
        ConditionMessage message = ConditionMessage.parse(condition.getMessage());
        return Stream.of(HoldReport.inAnnotation(annotation), message.hold())
                .flatMap(Optional::stream)
                .map(report -> new HeldLease(pod, report.slot(), report.token(), since))
                .max(Comparator.comparingLong(HeldLease::token))
                .orElseGet(() -> new HeldLease(pod, 0, 0, since));
    }

    /** Whether the pod's sidecar reports that it is trying to acquire the lock. */
    public boolean isCampaigning(Pod pod) {
        return isCandidateWithConditionReason(pod, ConditionReasons.CAMPAIGNING);
    }

    /** Whether the pod's sidecar reports that it has seen the lock's pause, and does not hold the lock. */
    public boolean isSuspended(Pod pod) {
        return isCandidateWithConditionReason(pod, ConditionReasons.SUSPENDED);
    }

    private boolean isCandidateWithConditionReason(Pod pod, String reason) {
        return isCandidate(pod)
                && lockConditionOf(lockName, pod)
                        .filter(condition -> reason.equals(condition.getReason()))
                        .isPresent();
    }

    /**
     * Whether the sidecar that acquired this lease has certainly exited: its pod has terminated, or its container has
     * exited or restarted since the acquisition. A container status that merely does not show the sidecar as running
     * yet is no proof, because the sidecar may report its lease before the kubelet reports its start. The acquisition
     * time and the container's times all come from the clock of the pod's Kubernetes node.
     */
    private static boolean hasAcquiringSidecarExited(HeldLease heldLease) {
        return isTerminated(heldLease.pod) || hasSidecarExitedSince(heldLease.acquiredAt, heldLease.pod);
    }

    private static String serviceAccount(Pod pod) {
        String name = pod.getSpec().getServiceAccountName();
        return name == null || name.isEmpty() ? "default" : name;
    }
}
