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
 * Records Events on pods with {@code WhenHeld} that say which holder they are waiting for. Otherwise their only Events
 * would be failures of the startup probe, from which the kubelet omits the sidecar's response. Thread-safe for
 * different locks.
 */
final class WaitingPods {
    static final String REASON = "WaitingForLock";

    /**
     * The rate limit on Events for each lock. Each new holder concerns all waiting pods, so without a limit a queue of
     * n Jobs would cause about n squared writes.
     */
    static final int MOST_IN_A_ROUND = 10;

    static final Duration ROUND = Duration.ofSeconds(10);

    /**
     * The interval at which an unchanged Event is repeated. The API server deletes Events after an hour, and a pod may
     * wait for days.
     */
    static final Duration REPEAT = Duration.ofMinutes(55);

    /**
     * The state of a lock is discarded after this idle time. A lock that still exists is reconciled much more often.
     */
    private static final Duration FORGET = Duration.ofMinutes(10);

    private static final int NAMED = 5;

    private final BiConsumer<Pod, String> announce;
    private final LongSupplier nanoClock;
    /** The sent Events and the rate limit of each lock, by lock uid. */
    private final Map<String, Memory> locks = new ConcurrentHashMap<>();

    private volatile long tidied;

    private record Told(String message, long at) {}

    private static final class Memory {
        /** The last Event of each waiting pod, by pod uid. */
        private final Map<String, Told> told = new HashMap<>();

        private long roundStart;
        private int inRound;
        private volatile long seen;

        Memory(long now) {
            roundStart = now;
            seen = now;
        }
    }

    /**
     * Creates an instance that has sent no Events yet.
     *
     * @param announce records an Event with the given message on a pod
     */
    WaitingPods(BiConsumer<Pod, String> announce, LongSupplier nanoClock) {
        this.announce = announce;
        this.nanoClock = nanoClock;
        this.tidied = nanoClock.getAsLong();
    }

    /**
     * Records an Event on each waiting pod whose last Event is outdated or about to expire.
     *
     * @param lock the lock with its status from before this reconciliation
     * @return false if the rate limit has deferred some pods to the next {@link #ROUND}
     */
    boolean tell(DistributedLock lock, LockHolders holders) {
        long now = nanoClock.getAsLong();
        List<Pod> waiting =
                holders.living().stream().filter(pod -> waits(pod, holders)).toList();
        boolean isSuspended = lock.getSpec().suspends();
        String message = isSuspended
                ? "waits for lock " + holders.lock() + ", which is suspended; remove its spec.suspend to resume"
                : message(holders);
        Memory memory = locks.computeIfAbsent(lock.getMetadata().getUid(), _ -> {
            Memory first = new Memory(now);
            // If the status is current, an earlier leader has already sent these Events. A restart of the operator must
            // not repeat them.
            if (isShown(lock, holders)) {
                waiting.forEach(pod -> first.told.put(uid(pod), new Told(message, now)));
            }
            return first;
        });
        memory.seen = now;
        forgetDeletedLocks(now);
        Set<String> uids = waiting.stream().map(WaitingPods::uid).collect(Collectors.toSet());
        memory.told.keySet().retainAll(uids);
        if (holders.holds().isEmpty() && !isSuspended) {
            return true;
        }
        if (now - memory.roundStart >= ROUND.toNanos()) {
            memory.roundStart = now;
            memory.inRound = 0;
        }
        Told never = new Told("", now - 2 * REPEAT.toNanos());
        List<Pod> due = waiting.stream()
                .filter(pod -> {
                    Told told = memory.told.getOrDefault(uid(pod), never);
                    return !told.message.equals(message) || now - told.at >= REPEAT.toNanos();
                })
                .sorted(Comparator.comparingLong(pod -> memory.told.getOrDefault(uid(pod), never).at - now))
                .toList();
        for (Pod pod : due) {
            if (memory.inRound == MOST_IN_A_ROUND) {
                return false;
            }
            memory.inRound++;
            memory.told.put(uid(pod), new Told(message, now));
            announce.accept(pod, message);
        }
        return true;
    }

    private void forgetDeletedLocks(long now) {
        if (now - tidied >= FORGET.toNanos()) {
            tidied = now;
            locks.values().removeIf(memory -> now - memory.seen >= FORGET.toNanos());
        }
    }

    /**
     * Whether the pod is waiting for the lock before it starts its containers. A pod whose containers already run does
     * not count, because it has lost the lock.
     */
    private static boolean waits(Pod pod, LockHolders holders) {
        return Start.WhenHeld.name().equals(pod.getMetadata().getAnnotations().get(PodContract.START_ANNOTATION))
                && (holders.isCampaigning(pod) || holders.isSuspended(pod))
                && "Pending".equals(pod.getStatus().getPhase());
    }

    private static boolean isShown(DistributedLock lock, LockHolders holders) {
        DistributedLockStatus status = lock.getStatus();
        if (status == null || status.candidates() != holders.candidates()) {
            return false;
        }
        List<DistributedLockStatus.Holder> shown = Objects.requireNonNullElse(status.holders(), List.of());
        return shown.stream()
                .map(DistributedLockStatus.Holder::uid)
                .toList()
                .equals(holders.pods().stream().map(WaitingPods::uid).toList());
    }

    private static String message(LockHolders holders) {
        int count = holders.holds().size();
        String names = holders.pods().stream()
                .limit(NAMED)
                .map(pod -> pod.getMetadata().getName())
                .collect(joining(", "));
        return "waits for lock " + holders.lock() + ", held by " + (count == 1 ? "pod " : "pods ") + names
                + (count > NAMED ? " and " + (count - NAMED) + " more" : "")
                + "; until this pod holds it, the startup probe of container holdfast fails as intended";
    }

    private static String uid(Pod pod) {
        return pod.getMetadata().getUid();
    }
}
