package dev.holdfast.sidecar;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toMap;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Roster;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.kubernetes.PodConditions;
import dev.holdfast.sidecar.metrics.SidecarMetrics;
import dev.holdfast.sidecar.state.SavedState;
import dev.holdfast.sidecar.workers.WorkerReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All locks that this sidecar serves. Thread-safe.
 *
 * @param engines the lock engine of each node set, by the set's uid
 */
record ServedLocks(List<ServedLock> all, Map<String, Redlock> engines) {

    private static final Logger log = LoggerFactory.getLogger("config");

    /** The locks of the given type. */
    <T extends ServedLock> Stream<T> only(Class<T> mode) {
        return all.stream().filter(mode::isInstance).map(mode::cast);
    }

    /** The elections of the locks of mode Leader. */
    List<Election> leaders() {
        return only(ServedLeader.class).map(ServedLeader::election).toList();
    }

    /** The elections of all Leader locks and all shards. */
    Stream<Election> elections() {
        return all.stream().flatMap(lock -> lock.elections().stream());
    }

    /** Resumes the leases that the previous sidecar process saved. It does not wait for Redis. */
    SavedState.Resumed resume(SidecarMetrics metrics) {
        List<String> led = new ArrayList<>();
        long keys = 0;
        long shards = 0;
        for (ServedLock lock : all) {
            long resumed = lock.resume();
            metrics.resumed(lock.name(), resumed);
            switch (lock) {
                case ServedLeader _ when resumed > 0 -> led.add(lock.name());
                case ServedLeader _ -> {}
                case ServedMutex _ -> keys += resumed;
                case ServedShards _ -> shards += resumed;
            }
        }
        return new SavedState.Resumed(led, keys, shards);
    }

    void start() {
        List<Shards> sharded = only(ServedShards.class)
                .map(ServedShards::shards)
                .sorted(Comparator.comparing(Shards::lock))
                .toList();
        if (sharded.size() > 1) {
            sharded.forEach(lock -> lock.observe(() -> spread(sharded)));
            spread(sharded);
        }
        all.forEach(ServedLock::start);
    }

    /** Starts one {@link UnreachableWatch} for each node set that has Leader locks. */
    void watchUnreachable(PodConditions pod, Environment environment) {
        only(ServedLeader.class)
                .collect(groupingBy(ServedLeader::nodeSet, toMap(ServedLeader::name, ServedLeader::priority)))
                .forEach((uid, locks) -> {
                    Roster roster = Objects.requireNonNull(engines.get(uid)).unreachableMarksRoster();
                    new UnreachableWatch(roster, pod::reportAgain, environment, locks).start();
                });
    }

    /** Gives each Shards lock an offset, so that the total number of shards is balanced across the pods. */
    private static void spread(List<Shards> locks) {
        int earlier = 0;
        for (Shards lock : locks) {
            lock.spreadAfter(earlier);
            earlier += lock.elections().size();
        }
    }

    /** Applies changed settings, or throws an {@link IllegalArgumentException} that says why they cannot be used. */
    void change(LockConfig before, LockConfig now) {
        String name = now.lock().name();
        if (!now.sharing().equals(before.sharing())) {
            now.sharing().ifPresent(sharing -> share(now, sharing));
        }
        all.stream().filter(lock -> lock.name().equals(name)).forEach(lock -> lock.change(before, now));
        log.atInfo()
                .addKeyValue("lock", name)
                .addKeyValue("leaseDuration", now.lock().leaseDuration())
                .addKeyValue("lockDelay", now.lock().lockDelay())
                .addKeyValue(
                        "maxHold", now.lock().maxHold().map(Object::toString).orElse("none"))
                .addKeyValue("holders", now.lock().holders())
                .addKeyValue("appHealth", now.appHealth().isPresent())
                .addKeyValue("suspend", now.suspend())
                .log("settings have changed");
    }

    /**
     * Applies a changed list of the clusters that share a node set. All locks of the set use one engine and carry the
     * same list, so the calls for the second and later locks have no effect.
     */
    private void share(LockConfig lock, Sharing sharing) {
        Objects.requireNonNull(engines.get(lock.nodeSet().uid())).shareWith(sharing.ownFirst());
        log.atInfo()
                .addKeyValue("lock", lock.lock().name())
                .addKeyValue("clusters", String.join(",", sharing.clusters()))
                .log("clusters have changed");
    }

    void onLabels(Optional<Map<String, String>> labels) {
        only(ServedLeader.class).forEach(lock -> lock.onLabels(labels));
    }

    /** Sets, for all Leader locks, the priority that follows from the state of this pod's containers. */
    void setPriority(Standing ofPod) {
        only(ServedLeader.class).forEach(lock -> lock.priority().onPod(ofPod));
    }

    void onReadiness(boolean hasBeenReady) {
        only(ServedLeader.class).forEach(lock -> lock.priority().onReadiness(hasBeenReady));
    }

    boolean awaitsReadiness() {
        return only(ServedLeader.class).anyMatch(lock -> lock.priority().awaitsReadiness());
    }

    void onWorkers(String name, WorkerReport report) {
        leader(name).ifPresent(lock -> lock.priority().onWorkers(report));
    }

    Optional<String> whyUnhealthy(String name) {
        return leader(name).flatMap(ServedLeader::whyUnhealthy);
    }

    void handOver(String name, ResignRequest request) {
        leader(name).ifPresent(lock -> lock.handOver(request));
    }

    void nameSuccessor(String name, ResignRequest request) {
        leader(name).ifPresent(lock -> lock.nameSuccessor(request));
    }

    private Optional<ServedLeader> leader(String name) {
        return only(ServedLeader.class).filter(lock -> lock.name().equals(name)).findAny();
    }

    /** Starts to hand over all locks and shards. The future completes when every {@link ServedLock#leave} has. */
    CompletableFuture<Void> stop(Consumer<Election> stopElection) {
        CompletableFuture<Void> gone =
                CompletableFuture.allOf(all.stream().map(ServedLock::leave).toArray(CompletableFuture[]::new));
        elections().forEach(stopElection);
        return gone;
    }
}
