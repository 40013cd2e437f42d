package dev.holdfast.sidecar;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Sharing;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.workers.WorkerReport;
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
 * All locks of this pod. Thread-safe.
 *
 * @param engines by the uid of their node set
 */
record ServedLocks(List<ServedLock> all, Map<String, Redlock> engines) {

    private static final Logger log = LoggerFactory.getLogger("config");

    /** The locks of one mode. */
    <T extends ServedLock> Stream<T> only(Class<T> mode) {
        return all.stream().filter(mode::isInstance).map(mode::cast);
    }

    /** The elections of the locks of mode Leader. */
    List<Election> leaders() {
        return only(ServedLeader.class).map(ServedLeader::election).toList();
    }

    /** Also those of shards. */
    Stream<Election> elections() {
        return all.stream().flatMap(lock -> lock.elections().stream());
    }

    void start(Start start) {
        if (start == Start.WhenHeld) {
            takeInOrder(leaders());
        }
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

    private static void spread(List<Shards> locks) {
        int earlier = 0;
        for (Shards lock : locks) {
            lock.spreadAfter(earlier);
            earlier += lock.elections().size();
        }
    }

    /**
     * Acquires locks in the order of their names. If this pod loses one, it hands over all later ones. So two pods
     * never wait for each other's locks.
     */
    static void takeInOrder(List<Election> elections) {
        List<Election> ordered =
                elections.stream().sorted(Comparator.comparing(Election::lock)).toList();
        for (int i = 0; i + 1 < ordered.size(); i++) {
            Election next = ordered.get(i + 1);
            // An earlier lock that was resumed is held already, although its event is still to come.
            next.allow(Condition.IN_ORDER, ordered.get(i).leadership() instanceof Leadership.Leading);
            // The next election hands over as well, and its own event then stops the one after it.
            ordered.get(i).observe(event -> {
                switch (event) {
                    case ElectionEvent.Acquired _ -> next.allow(Condition.IN_ORDER, true);
                    case ElectionEvent.HandingOver _, ElectionEvent.Lost _ -> next.allow(Condition.IN_ORDER, false);
                    default -> {}
                }
            });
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

    /** Locks of one node set have one engine. Each of their files brings the same list, and a repeated one has no effect. */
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

    /** Sets what the pod's containers show, for all Leader locks. */
    void stand(Standing ofPod) {
        only(ServedLeader.class).forEach(lock -> lock.priority().onPod(ofPod));
    }

    void onWorkers(String name, WorkerReport report) {
        only(ServedLeader.class)
                .filter(lock -> lock.name().equals(name))
                .forEach(lock -> lock.priority().onWorkers(report));
    }

    void handOver(String name, ResignRequest request) {
        only(ServedLeader.class).filter(lock -> lock.name().equals(name)).forEach(lock -> lock.handOver(request));
    }

    void nameSuccessor(String name, ResignRequest request) {
        only(ServedLeader.class).filter(lock -> lock.name().equals(name)).forEach(lock -> lock.nameSuccessor(request));
    }

    /** Begins to hand over all locks and shards. The result is that of {@link ServedLock#leave}. */
    CompletableFuture<Void> stop(Consumer<Election> stopElection) {
        CompletableFuture<Void> gone =
                CompletableFuture.allOf(all.stream().map(ServedLock::leave).toArray(CompletableFuture[]::new));
        elections().forEach(stopElection);
        return gone;
    }
}
