package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Roster;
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
 * Learns from the nodes of one set that Kubernetes cannot reach this pod, and then offers its Leader locks to other pods.
 *
 * <p>When a Kubernetes node loses the API server, its pods get no traffic and no request for a hand-over. A sidecar cannot
 * tell that from an outage of the API server, in which the holder must keep the lock. The operator can, and tells it through
 * Redis. A healthy pod only subscribes, and polls nothing. Thread-safe, and never blocks.
 */
final class UnreachableWatch {

    private static final Logger log = LoggerFactory.getLogger("kubernetes");

    /** In nanoseconds. The first period also lets a pod report, whose last request had only waited in a back-off. */
    private static final long POLL_PERIOD = Duration.ofSeconds(1).toNanos();

    private final Roster roster;
    private final Supplier<CompletableFuture<?>> report;
    private final Environment environment;
    private final Map<String, Priority> locks;

    /** For each lock that the operator has marked, the next response of the API server. */
    private final Map<String, CompletableFuture<?>> marked = new HashMap<>();

    private boolean isPolling;

    /**
     * @param report sends the pod's conditions again, and completes when the API server has responded
     * @param locks by name
     */
    UnreachableWatch(
            Roster roster,
            Supplier<CompletableFuture<?>> report,
            Environment environment,
            Map<String, Priority> locks) {
        this.roster = roster;
        this.report = report;
        this.environment = environment;
        this.locks = Map.copyOf(locks);
    }

    void start() {
        roster.watch(() -> read(listed -> listed.ifPresent(this::onRoster)));
    }

    /** The result comes on a timer's thread, because the engine's callbacks must not wait for monitors. */
    private void read(Consumer<Optional<Set<String>>> onRead) {
        roster.enlist("", Duration.ZERO, read -> environment.after(0, () -> onRead.accept(read.map(Map::keySet))));
    }

    private synchronized void onRoster(Set<String> listed) {
        locks.forEach((lock, priority) -> {
            CompletableFuture<?> response = marked.get(lock);
            if (response == null && listed.contains(lock)) {
                marked.put(lock, report.get());
                priority.onUnreachable(true);
                log.atWarn()
                        .addKeyValue("lock", lock)
                        .log("the operator cannot reach this pod through Kubernetes, so other pods go first;"
                                + " check the kubelet, and the connection to the API server");
            } else if (response != null && response.isDone() && !listed.contains(lock)) {
                // The mark also ends when Kubernetes forgets the pod, so only a response shows that it has recovered.
                marked.remove(lock);
                priority.onUnreachable(false);
                log.atInfo().addKeyValue("lock", lock).log("the operator reaches this pod again");
            }
        });
        if (!isPolling && !marked.isEmpty()) {
            isPolling = true;
            environment.after(POLL_PERIOD, () -> read(this::onPolled));
        }
    }

    private synchronized void onPolled(Optional<Set<String>> listed) {
        isPolling = false;
        onRoster(listed.orElseGet(() -> Set.copyOf(marked.keySet())));
        marked.keySet().forEach(lock -> Objects.requireNonNull(locks.get(lock)).yieldToReachablePod());
    }
}
