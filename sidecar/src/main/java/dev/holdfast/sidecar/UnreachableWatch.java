package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.Roster;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Offers this pod's Leader locks to other pods when the operator reports that Kubernetes cannot reach this pod. The
 * operator reports that by writing an entry for each lock, called a mark, to Redis. Each instance watches one node set.
 *
 * <p>When a Kubernetes node loses the API server, its pods get no traffic and no hand-over requests. A sidecar cannot
 * distinguish that from an outage of the API server, during which the holder must keep the lock. The operator can, and
 * notifies the sidecar through Redis. The watch subscribes to changes, and polls Redis only while the pod is marked.
 * Thread-safe, and never blocks.
 */
final class UnreachableWatch {

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    /**
     * The interval at which this pod, while the operator reports it as unreachable, rereads that report from Redis and
     * offers its locks to other pods. The first offer also waits one interval. That gives the pod time to reach the API
     * server again, in case it was only waiting to retry a failed status patch.
     */
    private static final long POLL_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

    private final Roster unreachableMarksInRedis;
    private final Supplier<CompletableFuture<?>> resendPodConditions;
    private final Environment environment;
    private final Map<String, Priority> priorityByLock;

    /**
     * The locks for which the operator has marked this pod as unreachable. Each future completes when the API server
     * has responded to this pod again.
     */
    private final Map<String, CompletableFuture<?>> apiServerResponseFutureByMarkedLock = new HashMap<>();

    private boolean isPolling;

    /**
     * Creates a watch, which does nothing before {@link #start}.
     *
     * @param resendPodConditions sends the pod's conditions again, and returns a future that completes when the API server has
     *     responded
     * @param priorityByLock the priority of each Leader lock, by the lock's name
     */
    UnreachableWatch(
            Roster unreachableMarksInRedis,
            Supplier<CompletableFuture<?>> resendPodConditions,
            Environment environment,
            Map<String, Priority> priorityByLock) {
        this.unreachableMarksInRedis = unreachableMarksInRedis;
        this.resendPodConditions = resendPodConditions;
        this.environment = environment;
        this.priorityByLock = Map.copyOf(priorityByLock);
    }

    void start() {
        unreachableMarksInRedis.watch(() -> readLocksForWhichPodIsMarkedUnreachable(
                markedLocks -> markedLocks.ifPresent(this::updatePrioritiesFromUnreachableMarks)));
    }

    /**
     * Reads from Redis the names of the locks for which the operator reports this pod as unreachable. Without a quorum,
     * {@code onRead} gets an empty {@code Optional}. It runs on a timer thread, because it calls synchronized methods,
     * which must not block the lock engine's threads.
     */
    private void readLocksForWhichPodIsMarkedUnreachable(Consumer<Optional<Set<String>>> onRead) {
        unreachableMarksInRedis.register(
                "", Duration.ZERO, read -> environment.after(0, () -> onRead.accept(read.map(Map::keySet))));
    }

    private synchronized void updatePrioritiesFromUnreachableMarks(Set<String> markedLocks) {
        priorityByLock.forEach((lock, priority) -> {
            CompletableFuture<?> response = apiServerResponseFutureByMarkedLock.get(lock);
            if (response == null && markedLocks.contains(lock)) {
                apiServerResponseFutureByMarkedLock.put(lock, resendPodConditions.get());
                priority.setUnreachableFromKubernetes(true);
                log.atWarn()
                        .addKeyValue("lock", lock)
                        .log("the operator cannot reach this pod through Kubernetes, so other pods go first;"
                                + " check the kubelet, and the connection to the API server");
            } else if (response != null && response.isDone() && !markedLocks.contains(lock)) {
                // A missing mark does not prove that the pod is reachable, because the mark also disappears when the
                // Pod object is deleted. So the API server must have responded too.
                apiServerResponseFutureByMarkedLock.remove(lock);
                priority.setUnreachableFromKubernetes(false);
                log.atInfo().addKeyValue("lock", lock).log("the operator reaches this pod again");
            }
        });
        if (!isPolling && !apiServerResponseFutureByMarkedLock.isEmpty()) {
            isPolling = true;
            environment.after(POLL_INTERVAL_NANOS, () -> readLocksForWhichPodIsMarkedUnreachable(this::onPollResult));
        }
    }

    private synchronized void onPollResult(Optional<Set<String>> markedLocks) {
        isPolling = false;
        updatePrioritiesFromUnreachableMarks(
                markedLocks.orElseGet(() -> Set.copyOf(apiServerResponseFutureByMarkedLock.keySet())));
        apiServerResponseFutureByMarkedLock
                .keySet()
                .forEach(
                        lock -> Objects.requireNonNull(priorityByLock.get(lock)).yieldToReachablePod());
    }
}
