package dev.holdfast.redlock;

import dev.holdfast.redlock.SavedLeases.Leftover;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * One engine's view of {@link SavedLeases}: the leases that it can resume, and those that it currently saves.
 * Thread-safe.
 */
final class EngineLeases {

    /**
     * A hash of the node set, its addresses, its maximum lease duration and the holder name. Only leases saved with the
     * same hash are resumed.
     */
    final String nodes;

    private final SavedLeases saved;
    private final Engine engine;

    /** For each saved lease that is held, a function that renews it. */
    private final Map<LeaseFile.Place, Supplier<CompletableFuture<?>>> renewals = new ConcurrentHashMap<>();

    // The leases and the unfinished keepFor releases that earlier processes saved.
    private final Map<Slot, Leftover> leases = new LinkedHashMap<>();
    private final List<Leftover> releases = new ArrayList<>();

    private record Slot(String lock, int slot) {}

    EngineLeases(SavedLeases saved, Engine engine, String nodeSet, String holder) {
        this.saved = saved;
        this.engine = engine;
        String addresses =
                IntStream.range(0, engine.nodes()).mapToObj(engine::address).collect(Collectors.joining(" "));
        byte[] digest = SavedLeases.digest(String.join(
                "\n", nodeSet, addresses, "" + engine.servers.isPresent(), "" + engine.longestLease.toNanos(), holder));
        this.nodes = Base64.getEncoder().encodeToString(Arrays.copyOf(digest, 18));
        for (Leftover leftover : saved.take(lease -> engine.rules.isForTheseNodes(lease.nodes(), nodes))) {
            if (leftover.lease().keptUntil().isPresent()) {
                releases.add(leftover);
            } else {
                leases.merge(new Slot(leftover.lease().lock(), leftover.lease().slot()), leftover, EngineLeases::later);
            }
        }
    }

    /**
     * Of two saved leases for one slot, returns the one with the greater fencing token and erases the other. A process
     * may have reacquired a slot before it noticed that its earlier lease had expired.
     */
    private static Leftover later(Leftover one, Leftover other) {
        boolean isOneLater = one.lease().token() > other.lease().token();
        (isOneLater ? other : one).place().erase();
        return isOneLater ? one : other;
    }

    synchronized List<SavedLeases.Entry> entries() {
        return leases.values().stream()
                .map(Leftover::lease)
                .map(it -> new SavedLeases.Entry(it.lock(), it.slot(), Duration.ofNanos(it.lease()), it.note()))
                .toList();
    }

    /** Removes and returns the lease that an earlier process saved for this slot, so that only one caller gets it. */
    synchronized Optional<Leftover> take(String lock, int slot) {
        return Optional.ofNullable(leases.remove(new Slot(lock, slot)));
    }

    /** Removes and returns the calls of {@link Lease#releaseAndKeep} that an earlier process may not have finished. */
    synchronized List<Leftover> takeReleases() {
        List<Leftover> taken = List.copyOf(releases);
        releases.clear();
        return taken;
    }

    /**
     * Erases this engine's saved leases that no caller has resumed, and the expired leases of node sets that no engine
     * has opened.
     */
    synchronized void drop() {
        leases.values().forEach(leftover -> leftover.place().erase());
        leases.clear();
        Tick now = engine.now();
        saved.take(lease -> lease.isOutdated(now))
                .forEach(leftover -> leftover.place().erase());
    }

    LeaseFile.Place newPlace() {
        return saved.newPlace();
    }

    /** Registers the function that {@link #renewAll} calls to renew the held lease in this file entry. */
    void add(LeaseFile.Place place, Supplier<CompletableFuture<?>> renewal) {
        renewals.put(place, renewal);
    }

    void remove(LeaseFile.Place place) {
        renewals.remove(place);
    }

    CompletableFuture<Void> renewAll() {
        return CompletableFuture.allOf(
                renewals.values().stream().map(Supplier::get).toArray(CompletableFuture[]::new));
    }
}
