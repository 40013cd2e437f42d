package dev.holdfast.operator.lock;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Clock;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes kubelets bring a change of {@code suspend} to their sidecars now. A kubelet updates the files of a Secret only
 * about once a minute, but at once when an annotation of the pod changes. It may not know the new Secret by then, so
 * the operator tries a few times. An older sidecar never says that it has the change.
 */
record PodNudges(PodPatches patches, Clock wallClock) {

    /** A sidecar has read its files and reported by then. */
    private static final Duration AGAIN = Duration.ofSeconds(3);

    private static final int TRIES = 3;

    /** Other pods follow when these have the change, or get it within a minute. */
    private static final int AT_A_TIME = 20;

    /** The lock's generation, the number of the try, and its time in seconds. */
    private static final Pattern NUDGE = Pattern.compile("(\\d{1,18}) (\\d) (\\d{1,12})");

    /**
     * Call it after the Secret is written.
     *
     * @return when to call again; empty if nothing is left to try
     */
    Optional<Duration> send(DistributedLock lock, LockHolders pods, boolean isPausedElsewhere) {
        boolean isPaused = lock.getSpec().suspends() || isPausedElsewhere;
        // Another cluster's pause changes no generation here.
        long generation = isPausedElsewhere ? 0 : lock.getMetadata().getGeneration();
        return send(pods, pod -> isPaused ? pods.isCampaigning(pod) : pods.isSuspended(pod), generation);
    }

    /** The same for shards, whose owners also learn of a pause from their files. Each step of a resize has its own tries. */
    Optional<Duration> send(DistributedLock lock, LockHolders pods, ShardResize resize) {
        boolean isPaused = lock.getSpec().suspends() || resize.pauses();
        int step = resize.pauses() ? 2 : resize.next() > 0 ? 1 : 0;
        Predicate<Pod> isBehind = step == 1
                ? resize.awaited()::contains
                : pod -> LockHolders.condition(pods.lock(), pod).isPresent()
                        && (isPaused != pods.isSuspended(pod)
                                || (step == 0
                                        && ShardResize.hasConfirmed(
                                                Objects.requireNonNullElse(
                                                        lock.getSpec().shards(), 0),
                                                pods.lock(),
                                                pod)));
        return send(pods, isBehind, lock.getMetadata().getGeneration() * 10 + step);
    }

    private Optional<Duration> send(LockHolders pods, Predicate<Pod> isBehind, long generation) {
        List<Pod> behind = pods.living().stream()
                .filter(isBehind.or(pod -> mayNotReport(pods, pod)))
                .sorted(Comparator.comparing(pod -> pod.getMetadata().getName()))
                .limit(AT_A_TIME)
                .toList();
        boolean isAnyLeft = false;
        for (Pod pod : behind) {
            isAnyLeft |= send(pod, PodContract.nudgeAnnotation(pods.lock()), generation);
        }
        return isAnyLeft ? Optional.of(AGAIN) : Optional.empty();
    }

    /** A sidecar that could not report a pause would otherwise learn of its end only a minute later. */
    private static boolean mayNotReport(LockHolders pods, Pod pod) {
        return pod.getMetadata().getAnnotations().containsKey(PodContract.nudgeAnnotation(pods.lock()))
                && LockHolders.condition(pods.lock(), pod)
                        .filter(it -> ConditionReasons.SUPERSEDED.equals(it.getReason()))
                        .isPresent();
    }

    /** Returns whether a try is left. */
    private boolean send(Pod pod, String annotation, long generation) {
        Matcher last = NUDGE.matcher(pod.getMetadata().getAnnotations().getOrDefault(annotation, ""));
        int tries = last.matches() && Long.parseLong(last.group(1)) == generation ? Integer.parseInt(last.group(2)) : 0;
        long now = wallClock.instant().getEpochSecond();
        if (tries == 0 || (tries < TRIES && Math.abs(now - Long.parseLong(last.group(3))) >= AGAIN.toSeconds())) {
            tries++;
            patches.annotate(pod, annotation, generation + " " + tries + ' ' + now);
        }
        return tries < TRIES;
    }
}
