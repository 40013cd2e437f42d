package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.toSet;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.handover.HandoverCause;
import dev.holdfast.operator.lock.migration.ShardResize;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.routing.Routing;
import dev.holdfast.operator.lock.status.SettingsAppliedCondition;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Clock;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes kubelets refresh the volume of a lock's pods, so that a changed setting, a pause, a resume, a new shard count
 * or a hand-over request reaches the sidecars quickly. A kubelet refreshes such a volume only about once a minute, but
 * immediately when an annotation of the pod changes.
 *
 * <p>The kubelet may not have the new Secret yet, and a busy one can miss a change of the annotations. So the operator
 * makes several attempts. Their number is limited, because a sidecar that cannot reach the API server never confirms
 * the change.
 */
record VolumeRefresher(PodPatches patches, Clock wallClock) {

    /**
     * The delay between attempts to refresh a pod's volume. If an attempt has worked, the sidecar has read the new file
     * and updated its pod condition by then.
     */
    private static final Duration RETRY_DELAY = Duration.ofSeconds(3);

    private static final int MAX_ATTEMPTS = 3;

    /**
     * The maximum number of pods that are annotated at a time. The others follow once these have the change, or get it
     * from the kubelet's periodic sync within a minute.
     */
    private static final int MAX_PODS_PER_REFRESH_BATCH = 20;

    /**
     * The format of the annotation: a word that identifies the change, the number of the attempt, and its time in epoch
     * seconds. Each change has its own attempts.
     */
    private static final Pattern ANNOTATION_FORMAT = Pattern.compile("(\\S+) (\\d) (\\d{1,12})");

    /**
     * Triggers a refresh in the pods that have not yet seen the lock's settings, a pause, a resume or a hand-over
     * request. Call it after the Secret is written.
     *
     * @return the delay until the next call; empty if no attempt is left
     */
    Optional<Duration> triggerRefresh(DistributedLock lock, LockHolders pods, boolean isPausedElsewhere) {
        boolean isPaused = lock.getSpec().suspends() || isPausedElsewhere;
        // Refresh attempts are counted per metadata.generation of the lock, which a pause or resume changes. A pause in
        // another cluster does not change the generation, so its attempts are counted under 0.
        long generation = isPausedElsewhere ? 0 : lock.getMetadata().getGeneration();
        Predicate<Pod> isBehind = isPaused ? pods::isCampaigning : pods::isSuspended;
        return triggerRefresh(
                lock,
                pods,
                isBehind.or(pod -> tokenOfUnansweredRequest(pods, pod).isPresent()),
                pod -> generation
                        + tokenOfUnansweredRequest(pods, pod)
                                .map(token -> "/" + token)
                                .orElse(""));
    }

    /** The token of the pod's term, if the pod is asked to hand over, and does not report that it has begun. */
    private static Optional<Long> tokenOfUnansweredRequest(LockHolders pods, Pod pod) {
        return HandoverCause.lastResignRequest(pods.lockName(), pod)
                .map(ResignRequest::token)
                .filter(token -> pods.leases().stream()
                        .anyMatch(lease -> lease.token() == token && lease.pod().equals(pod)))
                .filter(_ -> !PodReports.conditionMessage(pods.lockName(), pod).has(Flag.AWAITING_WORK));
    }

    /**
     * Triggers a refresh in the pods of a lock with shards that have not yet seen its settings, a pause, a resume, or
     * the current step of a resize. Each step has its own attempts.
     */
    Optional<Duration> triggerRefresh(DistributedLock lock, LockHolders pods, ShardResize resize) {
        boolean isPaused = lock.getSpec().suspends() || resize.requiresPause();
        int step = resize.requiresPause() ? 2 : resize.newShardCount() > 0 ? 1 : 0;
        Predicate<Pod> isBehind = step == 1
                ? resize.unconfirmedPods()::contains
                : pod -> PodReports.lockConditionOf(pods.lockName(), pod).isPresent()
                        && (isPaused != pods.isSuspended(pod)
                                || (step == 0
                                        && ShardResize.hasConfirmedShardCount(
                                                Objects.requireNonNullElse(
                                                        lock.getSpec().shards(), 0),
                                                pods.lockName(),
                                                pod)));
        return triggerRefresh(
                lock, pods, isBehind, _ -> Long.toString(lock.getMetadata().getGeneration() * 10 + step));
    }

    private Optional<Duration> triggerRefresh(
            DistributedLock lock, LockHolders pods, Predicate<Pod> isBehind, Function<Pod, String> change) {
        Set<String> withEarlierSettings = SettingsAppliedCondition.podsWithEarlierSettings(lock, pods).stream()
                .map(Routing::podName)
                .collect(toSet());
        List<Pod> behind = pods.livePods().stream()
                .filter(isBehind.or(pod -> withEarlierSettings.contains(Routing.podName(pod)))
                        .or(pod -> maySidecarBePausedWithoutReportingIt(pods, pod)))
                .sorted(Comparator.comparing(pod -> pod.getMetadata().getName()))
                .limit(MAX_PODS_PER_REFRESH_BATCH)
                .toList();
        boolean isAnyLeft = false;
        for (Pod pod : behind) {
            isAnyLeft |= triggerRefresh(pod, PodContract.nudgeAnnotation(pods.lockName()), change.apply(pod));
        }
        return isAnyLeft ? Optional.of(RETRY_DELAY) : Optional.empty();
    }

    /**
     * Whether the pod's sidecar may be paused without being able to report it. The signs are that the operator has
     * triggered a refresh of the pod's Secret volume before, and that the pod's lock condition still has the reason
     * {@code Superseded}, which the operator wrote. Such a pod needs a refresh when the lock resumes, or it would learn
     * of the resume up to a minute late.
     */
    private static boolean maySidecarBePausedWithoutReportingIt(LockHolders pods, Pod pod) {
        return pod.getMetadata().getAnnotations().containsKey(PodContract.nudgeAnnotation(pods.lockName()))
                && PodReports.lockConditionOf(pods.lockName(), pod)
                        .filter(it -> ConditionReasons.SUPERSEDED.equals(it.getReason()))
                        .isPresent();
    }

    /** Updates the pod's annotation if an attempt is due. Returns whether any attempts remain. */
    private boolean triggerRefresh(Pod pod, String annotation, String change) {
        Matcher last =
                ANNOTATION_FORMAT.matcher(pod.getMetadata().getAnnotations().getOrDefault(annotation, ""));
        int tries = last.matches() && last.group(1).equals(change) ? Integer.parseInt(last.group(2)) : 0;
        long now = wallClock.instant().getEpochSecond();
        if (tries == 0
                || (tries < MAX_ATTEMPTS && Math.abs(now - Long.parseLong(last.group(3))) >= RETRY_DELAY.toSeconds())) {
            tries++;
            patches.annotate(pod, annotation, change + " " + tries + ' ' + now);
        }
        return tries < MAX_ATTEMPTS;
    }
}
