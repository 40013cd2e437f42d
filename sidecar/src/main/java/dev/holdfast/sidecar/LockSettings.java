package dev.holdfast.sidecar;

import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.Sharing;
import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.mutex.Mutex;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the settings of this pod's locks to their elections, mutexes and shards, at startup and after each
 * change. Thread-safe.
 */
final class LockSettings implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger("config");

    private final Map<String, Election> elections = new HashMap<>();
    private final Map<String, Mutex> mutexes = new HashMap<>();
    private final Map<String, Shards> sharded = new HashMap<>();
    private final Ranks ranks = new Ranks(
            (lock, rank) -> Objects.requireNonNull(elections.get(lock)).prefer(rank));
    private final Map<String, ApplicationProbe> probes = new HashMap<>();
    private final Map<String, Sharing> sharings = new HashMap<>();
    private final Map<String, Redlock> engines;
    private final boolean startsWhenHeld;
    private final Runnable onHealthy;

    /**
     * @param engines by the uid of their node set
     * @param onHealthy runs after each health check that succeeds
     */
    LockSettings(
            List<Election> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            Map<String, Redlock> engines,
            Start start,
            Runnable onHealthy) {
        this.engines = Map.copyOf(engines);
        this.onHealthy = onHealthy;
        this.startsWhenHeld = start == Start.WhenHeld;
        elections.forEach(election -> this.elections.put(election.lock(), election));
        mutexes.forEach(mutex -> this.mutexes.put(mutex.lock(), mutex));
        sharded.forEach(shards -> this.sharded.put(shards.lock(), shards));
    }

    /**
     * Applies the settings before the elections start. If a lock has a health check, this pod campaigns only after the
     * first success. With {@link Start#WhenHeld} it campaigns at once.
     *
     * @param resumed the locks that this pod leads already. It keeps them until a health check has failed as often as
     *     at any other time
     */
    synchronized void begin(List<LockConfig> locks, Set<String> resumed) {
        if (startsWhenHeld) {
            takeInOrder(List.copyOf(elections.values()));
        }
        for (LockConfig lock : locks) {
            lock.sharing().ifPresent(sharing -> sharings.put(lock.lock().name(), sharing));
            Election election = elections.get(lock.lock().name());
            if (election != null) {
                election.suspend(lock.suspend());
                ranks.onPrefer(election.lock(), lock.prefer());
            }
            if (election != null && lock.appHealth().isPresent()) {
                boolean presumedHealthy = startsWhenHeld || resumed.contains(election.lock());
                election.allow(Condition.HEALTHY, presumedHealthy);
                probe(election, lock.appHealth().orElseThrow(), presumedHealthy);
            }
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

    private void probe(Election election, AppHealth health, boolean presumedHealthy) {
        ApplicationProbe probe = new ApplicationProbe(election, health, presumedHealthy, startsWhenHeld, onHealthy);
        probes.put(election.lock(), probe);
        probe.start();
    }

    /** Applies changed settings, or throws an {@link IllegalArgumentException} that says why they cannot be used. */
    synchronized void change(LockConfig before, LockConfig now) {
        String name = now.lock().name();
        Election election = elections.get(name);
        Mutex mutex = mutexes.get(name);
        Shards shards = sharded.get(name);
        if (!now.sharing().equals(before.sharing())) {
            now.sharing().ifPresent(sharing -> share(now, sharing));
        }
        if (election != null) {
            // The operator requests the hand-over, because it knows which holders may be asked.
            election.suspend(now.suspend());
            ranks.onPrefer(name, now.prefer());
        }
        if (election != null && !now.lock().equals(before.lock())) {
            election.change(now.lock());
        }
        if (shards != null && !now.lock().equals(before.lock())) {
            shards.change(now.lock());
        }
        if (mutex != null) {
            mutex.change(now.lock());
        }
        if (election != null && !now.appHealth().equals(before.appHealth())) {
            changeHealth(election, now.appHealth());
        }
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

    /** @param labels of this pod; empty if it has no file with them */
    synchronized void onLabels(Optional<Map<String, String>> labels) {
        ranks.onLabels(labels);
    }

    /** Locks of one node set have one engine. Each of their files brings the same list, and a repeated one has no effect. */
    private void share(LockConfig lock, Sharing sharing) {
        Objects.requireNonNull(engines.get(lock.nodeSet().uid())).shareWith(sharing.ownFirst());
        sharings.put(lock.lock().name(), sharing);
        log.atInfo()
                .addKeyValue("lock", lock.lock().name())
                .addKeyValue("clusters", String.join(",", sharing.clusters()))
                .log("clusters have changed");
    }

    private void changeHealth(Election election, Optional<AppHealth> now) {
        ApplicationProbe probe = probes.get(election.lock());
        if (now.isEmpty() && probe != null) {
            probes.remove(election.lock());
            probe.close();
            election.allow(Condition.HEALTHY, true);
        } else if (probe != null) {
            probe.change(now.orElseThrow());
        } else {
            // This pod may lead already. It keeps the lock until the probe reports the application as unhealthy.
            probe(election, now.orElseThrow(), true);
        }
    }

    /** Hands over a lock. Does nothing if this pod does not lead with the token of the request. */
    synchronized void resign(String lock, ResignRequest request) {
        Election election = elections.get(lock);
        if (election != null) {
            Sharing sharing = sharings.get(lock);
            String successor = sharing == null ? request.successor() : sharing.successor(request.successor());
            log.atInfo()
                    .addKeyValue("lock", lock)
                    .addKeyValue("fencingToken", request.token())
                    .addKeyValue("successor", successor)
                    .log("hand-over requested");
            election.handOver(request.token(), successor);
        }
    }

    @Override
    public synchronized void close() {
        probes.values().forEach(ApplicationProbe::close);
    }
}
