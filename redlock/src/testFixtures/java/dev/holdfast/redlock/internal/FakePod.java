package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.store.FakeDirectory;
import dev.holdfast.redlock.internal.store.SavedLeases;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Simulates the restarts of a pod's sidecar: successive processes that share one directory of saved leases. */
final class FakePod {

    static final Duration TEN_ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(10);

    final FakeDirectory directory = new FakeDirectory();
    SavedLeases saved;
    InternalRedlock redlock;

    private final VirtualNodes world;
    private final Function<VirtualProcess, InternalRedlock> engines;
    private VirtualProcess process;

    FakePod(VirtualNodes nodes, Duration maxLeaseDuration, SafetyRules rules) {
        this(nodes, started -> nodes.engine("a", maxLeaseDuration, started, rules));
    }

    FakePod(VirtualNodes world, Function<VirtualProcess, InternalRedlock> engines) {
        this.world = world;
        this.engines = engines;
        this.process = new VirtualProcess(world);
        this.saved = directory.open();
        this.redlock = engines.apply(process).keepIn(saved, "set").start();
    }

    void kill() {
        process.kill();
    }

    /** Kills the process, and starts the next one. */
    void restart() {
        restart(engines, "set");
    }

    void restart(Function<VirtualProcess, InternalRedlock> engine, String nodeSet) {
        kill();
        startAlongside(engine, nodeSet);
    }

    /** Starts the next process while this one still runs. */
    void startAlongside() {
        startAlongside(engines, "set");
    }

    private void startAlongside(Function<VirtualProcess, InternalRedlock> engine, String nodeSet) {
        process = new VirtualProcess(world);
        saved = directory.open();
        redlock = engine.apply(process).keepIn(saved, nodeSet).start();
    }

    /** Acquires a free lock, and saves the lease. */
    InternalLease acquireAndSave(Lock lock) {
        CompletableFuture<Acquisition> result = AsyncAcquire.acquireAsync(redlock, lock, Duration.ZERO);
        world.advance(TEN_ROUND_TRIPS);
        InternalLease lease =
                (InternalLease) ((Acquisition.Acquired) result.getNow(new Acquisition.Cancelled())).lease();
        lease.save("note");
        return lease;
    }

    Optional<InternalLease> resume(Lock lock) {
        return resume(lock, 0);
    }

    /** No time passes, so no node can answer. */
    Optional<InternalLease> resume(Lock lock, int slot) {
        CompletableFuture<Acquisition> result = new CompletableFuture<>();
        redlock.resume(lock, slot, result::complete).start();
        return switch (result.resultNow()) {
            case Acquisition.Acquired(InternalLease lease) -> Optional.of(lease);
            case Acquisition.Cancelled _ -> Optional.empty();
            case Acquisition other -> throw new AssertionError(other);
        };
    }
}
