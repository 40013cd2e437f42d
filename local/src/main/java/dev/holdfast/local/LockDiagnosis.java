package dev.holdfast.local;

import static dev.holdfast.local.WebUiLock.PodState.CANNOT;
import static dev.holdfast.local.WebUiLock.PodState.ENDED;
import static dev.holdfast.local.WebUiLock.PodState.HOLDS;
import static dev.holdfast.local.WebUiLock.PodState.PAUSED;
import static dev.holdfast.local.WebUiLock.PodState.READY;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.local.DeclaredResources.DeclaredLock;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.WebUiLock.Group;
import dev.holdfast.local.WebUiLock.LockVerdict;
import dev.holdfast.local.WebUiLock.PodState;
import dev.holdfast.local.WebUiLock.PodVerdict;
import dev.holdfast.local.WebUiLock.WebUiNodeSet;
import dev.holdfast.local.WebUiLock.WebUiRedisNode;
import dev.holdfast.local.WebUiLock.WebUiShards;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Diagnoses a local lock for the web UI: whether it needs attention, and why each pod does or does not hold it. The
 * messages match those of the kubectl plugin. Most of the plugin's findings require Kubernetes and cannot occur here.
 * For the rest, a test checks both implementations against {@code clients/kubectl/testdata/examples.json}.
 */
final class LockDiagnosis {
    /**
     * How much longer than {@code leaseDuration} plus {@code lockDelay} a failover may take before it is reported as a
     * problem.
     */
    private static final Duration FAILOVER_GRACE_PERIOD = Duration.ofSeconds(10);

    private final DeclaredLock lock;
    private final DistributedLockSpec spec;
    private final LockTermHistory termHistory;
    private final List<LockStateResponse> sidecarResponses;
    private final Instant clusterStartedAt;
    private final Instant now;
    private final Instant lastTermEndOrClusterStart;
    private final int redisNodeCount;
    private final ShardOwners shardOwners;
    private final List<PodVerdict> podVerdicts;

    /**
     * The observed state of one pod.
     *
     * @param isRunning whether its sidecar process is alive
     * @param response the lock state that its sidecar reported, or null if it did not respond
     */
    record ObservedPod(
            String name,
            SidecarApiClient api,
            boolean isRunning,
            @Nullable LockStateResponse response) {}

    /**
     * Diagnoses a lock from the latest poll of its pods.
     *
     * @param redisNodeCount the number of Redis nodes in the lock's node set
     * @param clusterStartedAt when the local cluster was started
     */
    LockDiagnosis(
            DeclaredLock lock,
            int redisNodeCount,
            LockTermHistory termHistory,
            List<ObservedPod> observedPods,
            Instant clusterStartedAt,
            Instant now) {
        this.lock = lock;
        this.redisNodeCount = redisNodeCount;
        this.termHistory = termHistory;
        this.clusterStartedAt = clusterStartedAt;
        this.now = now;
        spec = lock.spec();
        sidecarResponses = observedPods.stream()
                .map(ObservedPod::response)
                .filter(Objects::nonNull)
                .toList();
        lastTermEndOrClusterStart = termHistory.lastTermEnd().orElse(clusterStartedAt);
        shardOwners = new ShardOwners(Objects.requireNonNullElse(spec.shards(), 0), termHistory.currentTerms());
        podVerdicts = observedPods.stream()
                .map(this::diagnosePod)
                .sorted(Comparator.comparing(PodVerdict::state).thenComparing(PodVerdict::pod))
                .toList();
    }

    WebUiLock toWebUiLock(List<WebUiRedisNode> redisNodeStatuses) {
        var set = lock.nodeSet().name();
        var flapping = shardOwners.findFlappingShards(termHistory.terms(), now);
        return new WebUiLock(
                lock.namespace(),
                lock.name(),
                clusterStartedAt,
                spec.mode().name(),
                spec.holders(),
                DurationText.format(spec.leaseDuration()),
                DurationText.format(spec.lockDelay()),
                spec.suspends(),
                diagnoseLock(flapping),
                podsInState(READY).size(),
                podVerdicts,
                spec.preferred().isEmpty() ? null : "the operator has not said whether the best pod holds it",
                termHistory.currentTerms(),
                lastTermEndOrClusterStart,
                spec.suspends() ? clusterStartedAt : null,
                termHistory.termsWithPrecedingGaps(),
                termHistory.totalTermCount(),
                isShardsMode()
                        ? new WebUiShards(shardOwners.shardCount(), shardOwners.unownedShards(), flapping.shards())
                        : null,
                new WebUiNodeSet(
                        set.equals(PodContract.CLUSTER_NODE_SET) ? null : set,
                        describeRedisQuorum(),
                        redisNodeCount / 2 + 1,
                        redisNodeStatuses));
    }

    private PodVerdict diagnosePod(ObservedPod pod) {
        var response = pod.response();
        if (isShardsMode() && !shardOwners.shardsOf(pod.name()).isEmpty()) {
            return newPodVerdict(pod, HOLDS, ShardOwners.describeShards(shardOwners.shardsOf(pod.name())));
        }
        if (!pod.isRunning()) {
            return newPodVerdict(pod, CANNOT, "its sidecar has not started");
        }
        if (response == null) {
            return newPodVerdict(pod, CANNOT, "its sidecar does not answer");
        }
        if (spec.mode() == Mode.Mutex) {
            return newPodVerdict(pod, READY, "acquires keys on demand");
        }
        if (response.fencingToken() == null) {
            return diagnoseNonHolder(pod, response);
        }
        return termHistory.currentTerms().stream()
                .filter(term -> term.pod().equals(pod.name()))
                .findAny()
                .map(term -> newPodVerdict(pod, HOLDS, "for " + formatTimeSpan(term.since())))
                .orElseGet(() -> newPodVerdict(
                        pod, CANNOT, "another pod has taken the lock, and its sidecar has not reported since"));
    }

    private PodVerdict diagnoseNonHolder(ObservedPod pod, LockStateResponse response) {
        if (response.isStopping()) {
            return newPodVerdict(pod, ENDED, "its sidecar stops");
        }
        if (!response.isStandingBy()) {
            var report = CandidateReport.noQuorum(response.nodesReachable(), redisNodeCount, redisNodeCount / 2 + 1);
            return newPodVerdict(pod, CANNOT, report.message());
        }
        if (spec.suspends()) {
            // A local lock's spec never changes, so it has been paused from the start, and no sidecar has tried to
            // acquire it.
            return newPodVerdict(pod, PAUSED, "the lock is paused");
        }
        if (isShardsMode()) {
            // This pod has no shard, and the API does not report whether its application has asked for any. If every
            // shard belongs to a different pod, there is none left for this one, so assume that it has asked. Otherwise
            // assume that it has not, because it would have got a shard within seconds.
            return shardOwners.hasDistinctOwnerPerShard()
                    ? newPodVerdict(pod, READY, "takes part, and has no shard")
                    : newPodVerdict(
                            pod, CANNOT, "its application does not ask for shards with GET /v1/locks/" + lock.name());
        }
        // Infer whether the appHealth check fails, because the API does not report it. A sidecar does not campaign
        // while that check fails, and all local sidecars check the same application. So if the lock stays free although
        // it has a quorum, the check must be failing.
        var health = spec.appHealth();
        if (health != null && termHistory.currentTerms().isEmpty() && hasBeenAcquirableFor(Duration.ZERO)) {
            var check = health.httpGet();
            return newPodVerdict(pod, CANNOT, "its application does not answer GET :" + check.port() + check.path());
        }
        return newPodVerdict(pod, READY, "can take over");
    }

    private PodVerdict newPodVerdict(ObservedPod pod, PodState state, String why) {
        var api = pod.api();
        return new PodVerdict(
                pod.name(),
                state,
                why,
                state == CANNOT,
                "127.0.0.1:" + api.port(),
                // Local pods have no labels, so they match no entry of spec.prefer, and all get the last rank.
                spec.preferred().isEmpty() ? null : spec.preferred().size() + " (no entry matches)",
                state == HOLDS && !isShardsMode()
                        ? "curl -X POST " + api.url() + "/v1/locks/" + lock.name() + "/resign"
                        : null);
    }

    private LockVerdict diagnoseLock(ShardOwners.FlappingShards flapping) {
        if (spec.suspends()) {
            return idleVerdict("paused for " + formatTimeSpan(clusterStartedAt));
        }
        if (availableRedisNodeCount() <= redisNodeCount / 2) {
            return needsAttentionVerdict(describeRedisQuorum());
        }
        if (!flapping.shards().isEmpty()) {
            return needsAttentionVerdict(describeShardsFollowedByHasOrHave(flapping.shards()) + " lost an owner "
                    + flapping.ownerLossCount() + " times in 10 min, which points to a poison message");
        }
        if (isShardsMode()) {
            return shardOwners.unownedShards().isEmpty()
                    ? diagnoseLockWhoseShardsAllHaveOwners()
                    : diagnoseUnownedShards(shardOwners.unownedShards());
        }
        if (!termHistory.currentTerms().isEmpty()) {
            return diagnoseHeldLock();
        }
        if (podsInState(READY).isEmpty()) {
            return diagnoseLockWithNoEligiblePod("");
        }
        if (spec.mode() == Mode.Mutex) {
            return healthyVerdict(null);
        }
        if (hasBeenAcquirableFor(FAILOVER_GRACE_PERIOD)) {
            return needsAttentionVerdict("pods campaign, but none acquires it");
        }
        return spec.lockDelay().isZero() || termHistory.terms().isEmpty()
                ? idleVerdict("a pod is about to acquire it")
                : idleVerdict("a pod is about to acquire it, but may have to wait for the lockDelay of "
                        + formatTimeSpan(spec.lockDelay()));
    }

    private LockVerdict diagnoseHeldLock() {
        if (podsInState(CANNOT).isEmpty() || !podsInState(READY).isEmpty()) {
            return healthyVerdict(null);
        }
        int empty = spec.holders() - podsInState(HOLDS).size();
        return spec.holders() > 1 && empty > 0
                ? needsAttentionVerdict(empty + (empty == 1 ? " slot" : " slots") + " without a holder; "
                        + describeMostCommonReasonPodsCannotHoldLock())
                : healthyVerdict("no other pod can take over: "
                        + podsInState(CANNOT).getFirst().why());
    }

    private LockVerdict diagnoseLockWhoseShardsAllHaveOwners() {
        if (!podsInState(CANNOT).isEmpty()) {
            return healthyVerdict("all shards have an owner; " + describeMostCommonReasonPodsCannotHoldLock());
        }
        int asking = podsInState(HOLDS).size() + podsInState(READY).size();
        return healthyVerdict(
                asking > shardOwners.shardCount()
                        ? asking + " pods share " + shardOwners.shardCount() + " shards, so more pods add no speed"
                        : null);
    }

    private LockVerdict diagnoseUnownedShards(List<Integer> vacant) {
        var messagePrefix = vacant.size() == shardOwners.shardCount()
                ? "no shard has an owner; "
                : describeShardsFollowedByHasOrHave(vacant) + " no owner; ";
        if (podsInState(HOLDS).isEmpty()) {
            return diagnoseLockWithNoEligiblePod(messagePrefix);
        }
        if (!hasBeenAcquirableFor(FAILOVER_GRACE_PERIOD)) {
            return healthyVerdict("pods are about to acquire " + ShardOwners.describeShards(vacant));
        }
        return needsAttentionVerdict(messagePrefix
                + (podsInState(CANNOT).isEmpty()
                        ? "the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit"
                        : describeMostCommonReasonPodsCannotHoldLock()
                                + "; the others send more=false, or their sidecars lack CPU"));
    }

    private LockVerdict diagnoseLockWithNoEligiblePod(String messagePrefix) {
        return podsInState(CANNOT).isEmpty()
                ? idleVerdict("no pod uses it now")
                : needsAttentionVerdict(messagePrefix + describeMostCommonReasonPodsCannotHoldLock());
    }

    /** Describes the most common reason why pods cannot hold the lock. In a tie, the first reason wins. */
    private String describeMostCommonReasonPodsCannotHoldLock() {
        var counts = podsInState(CANNOT).stream().collect(groupingBy(PodVerdict::why, LinkedHashMap::new, counting()));
        var mostCommon = Collections.max(counts.entrySet(), Map.Entry.comparingByValue());
        int living = podVerdicts.size() - podsInState(ENDED).size();
        return living == 1
                ? mostCommon.getKey()
                : mostCommon.getValue() + " of " + living + " pods: " + mostCommon.getKey();
    }

    private List<PodVerdict> podsInState(PodState state) {
        return podVerdicts.stream().filter(pod -> pod.state() == state).toList();
    }

    private boolean isShardsMode() {
        return spec.mode() == Mode.Shards;
    }

    /**
     * Whether at least the given time has passed since the lock became free to acquire. The lock counts as free from
     * {@code leaseDuration} plus {@code lockDelay} after the last term ended or the cluster started, because the lease
     * of a crashed holder must expire first.
     */
    private boolean hasBeenAcquirableFor(Duration time) {
        return !now.isBefore(lastTermEndOrClusterStart
                .plus(spec.leaseDuration())
                .plus(spec.lockDelay())
                .plus(time));
    }

    private int availableRedisNodeCount() {
        return sidecarResponses.stream()
                .mapToInt(LockStateResponse::nodesReachable)
                .max()
                .orElse(0);
    }

    private String describeRedisQuorum() {
        return sidecarResponses.isEmpty()
                ? "no sidecar answers"
                : availableRedisNodeCount() + " of " + redisNodeCount + " Redis nodes vote";
    }

    private String formatTimeSpan(Instant since) {
        return formatTimeSpan(Duration.between(since, now));
    }

    /** Formats a duration with a single unit, rounded down, such as {@code 45 s} or {@code 3 min}. */
    static String formatTimeSpan(Duration span) {
        if (span.toSeconds() < 100) {
            return Math.max(0, span.toSeconds()) + " s";
        }
        if (span.toMinutes() < 100) {
            return span.toMinutes() + " min";
        }
        return span.toHours() < 48 ? span.toHours() + " h" : span.toDays() + " days";
    }

    private static String describeShardsFollowedByHasOrHave(List<Integer> shards) {
        return ShardOwners.describeShards(shards) + (shards.size() == 1 ? " has" : " have");
    }

    private static LockVerdict needsAttentionVerdict(String why) {
        return new LockVerdict(Group.NEEDS_YOU, why);
    }

    private static LockVerdict healthyVerdict(@Nullable String why) {
        return new LockVerdict(Group.FINE, why);
    }

    private static LockVerdict idleVerdict(String why) {
        return new LockVerdict(Group.IDLE, why);
    }
}
