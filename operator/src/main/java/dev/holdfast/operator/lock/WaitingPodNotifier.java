package dev.holdfast.operator.lock;

import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.lock.pods.LockHolders;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Records Events on pods that wait for a lock before they start (start policy {@code WhenHeld}), to say which pod holds
 * it. Otherwise their only Events would be failures of the startup probe, from which the kubelet omits the sidecar's
 * response. Thread-safe for different locks.
 */
final class WaitingPodNotifier {
    static final String EVENT_REASON = "WaitingForLock";

    /**
     * The rate limit on Events for each lock. Each new holder concerns all waiting pods, so without a limit a queue of
     * n Jobs would cause about n squared writes.
     */
    static final int MAX_EVENTS_PER_WINDOW = 10;

    static final Duration RATE_LIMIT_WINDOW = Duration.ofSeconds(10);

    /**
     * The interval at which an unchanged Event is repeated. The API server deletes Events after an hour, and a pod may
     * wait for days.
     */
    static final Duration EVENT_REPEAT_INTERVAL = Duration.ofMinutes(55);

    /**
     * The record of a lock's sent Events is discarded after it has been unused for this long. A lock that still exists
     * is reconciled much more often.
     */
    private static final Duration IDLE_STATE_TTL = Duration.ofMinutes(10);

    private static final int MAX_LISTED_PODS = 5;

    private final BiConsumer<Pod, String> eventSink;
    private final LongSupplier nanoClock;
    /** The sent Events and the rate limit of each lock, by lock uid. */
    private final Map<String, LockEventState> stateByLockUid = new ConcurrentHashMap<>();

    private volatile long lastCleanupNanos;

    private record SentEvent(String message, long sentAtNanos) {}

    private static final class LockEventState {
        /** The last Event of each waiting pod, by pod uid. */
        private final Map<String, SentEvent> lastEventByPodUid = new HashMap<>();

        private long windowStartNanos;
        private int eventsInWindow;
        private volatile long lastUsedNanos;

        LockEventState(long now) {
            windowStartNanos = now;
            lastUsedNanos = now;
        }
    }

    /**
     * Creates an instance that has sent no Events yet.
     *
     * @param eventSink records an Event with the given message on a pod
     */
    WaitingPodNotifier(BiConsumer<Pod, String> eventSink, LongSupplier nanoClock) {
        this.eventSink = eventSink;
        this.nanoClock = nanoClock;
        this.lastCleanupNanos = nanoClock.getAsLong();
    }

    /**
     * Records an Event on each pod whose containers wait for the lock (start policy {@code WhenHeld}), if the pod's last
     * Event is outdated or about to expire.
     *
     * @param lock the lock with its status from before this reconciliation
     * @return false if the rate limit has deferred some pods to the next {@link #RATE_LIMIT_WINDOW}
     */
    boolean notifyWaitingPods(DistributedLock lock, LockHolders holders) {
        long now = nanoClock.getAsLong();
        List<Pod> waiting = holders.livePods().stream()
                .filter(pod -> isWaitingToStart(pod, holders))
                .toList();
        boolean isSuspended = lock.getSpec().suspends();
        String message = isSuspended
                ? "waits for lock " + holders.lockName() + ", which is suspended; remove its spec.suspend to resume"
                : message(holders);
        LockEventState state = stateByLockUid.computeIfAbsent(lock.getMetadata().getUid(), _ -> {
            LockEventState first = new LockEventState(now);
            // If the lock's status already matches its pods, an earlier leader of the operator has sent these Events. A
            // restart of the operator must not repeat them.
            if (statusMatchesPods(lock, holders)) {
                waiting.forEach(pod -> first.lastEventByPodUid.put(uid(pod), new SentEvent(message, now)));
            }
            return first;
        });
        state.lastUsedNanos = now;
        forgetDeletedLocks(now);
        Set<String> uids = waiting.stream().map(WaitingPodNotifier::uid).collect(Collectors.toSet());
        state.lastEventByPodUid.keySet().retainAll(uids);
        if (holders.leases().isEmpty() && !isSuspended) {
            return true;
        }
        if (now - state.windowStartNanos >= RATE_LIMIT_WINDOW.toNanos()) {
            state.windowStartNanos = now;
            state.eventsInWindow = 0;
        }
        SentEvent never = new SentEvent("", now - 2 * EVENT_REPEAT_INTERVAL.toNanos());
        List<Pod> due = waiting.stream()
                .filter(pod -> {
                    SentEvent sent = state.lastEventByPodUid.getOrDefault(uid(pod), never);
                    return !sent.message.equals(message) || now - sent.sentAtNanos >= EVENT_REPEAT_INTERVAL.toNanos();
                })
                .sorted(Comparator.comparingLong(
                        pod -> state.lastEventByPodUid.getOrDefault(uid(pod), never).sentAtNanos - now))
                .toList();
        for (Pod pod : due) {
            if (state.eventsInWindow == MAX_EVENTS_PER_WINDOW) {
                return false;
            }
            state.eventsInWindow++;
            state.lastEventByPodUid.put(uid(pod), new SentEvent(message, now));
            eventSink.accept(pod, message);
        }
        return true;
    }

    private void forgetDeletedLocks(long now) {
        if (now - lastCleanupNanos >= IDLE_STATE_TTL.toNanos()) {
            lastCleanupNanos = now;
            stateByLockUid.values().removeIf(state -> now - state.lastUsedNanos >= IDLE_STATE_TTL.toNanos());
        }
    }

    /**
     * Whether the pod is waiting for the lock before it starts its containers. A pod whose containers already run does
     * not count, because it has lost the lock.
     */
    private static boolean isWaitingToStart(Pod pod, LockHolders holders) {
        return Start.WhenHeld.name().equals(pod.getMetadata().getAnnotations().get(PodContract.START_ANNOTATION))
                && (holders.isCampaigning(pod) || holders.isSuspended(pod))
                && "Pending".equals(pod.getStatus().getPhase());
    }

    private static boolean statusMatchesPods(DistributedLock lock, LockHolders holders) {
        DistributedLockStatus status = lock.getStatus();
        if (status == null || status.candidates() != holders.candidateCount()) {
            return false;
        }
        List<DistributedLockStatus.Holder> shown = Objects.requireNonNullElse(status.holders(), List.of());
        return shown.stream()
                .map(DistributedLockStatus.Holder::uid)
                .toList()
                .equals(holders.holderPods().stream()
                        .map(WaitingPodNotifier::uid)
                        .toList());
    }

    private static String message(LockHolders holders) {
        int count = holders.leases().size();
        String names = holders.holderPods().stream()
                .limit(MAX_LISTED_PODS)
                .map(pod -> pod.getMetadata().getName())
                .collect(joining(", "));
        return "waits for lock " + holders.lockName() + ", held by " + (count == 1 ? "pod " : "pods ") + names
                + (count > MAX_LISTED_PODS ? " and " + (count - MAX_LISTED_PODS) + " more" : "")
                + "; until this pod holds it, the startup probe of container holdfast fails as intended";
    }

    private static String uid(Pod pod) {
        return pod.getMetadata().getUid();
    }
}
