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

/** The part of {@link SavedLeases} that belongs to one engine. Thread-safe. */
final class EngineLeases {

    /** See {@link SavedLease#nodes}. */
    final String nodes;

    private final SavedLeases saved;
    private final Engine engine;

    /** Renews each saved lease that is held. */
    private final Map<LeaseFile.Place, Supplier<CompletableFuture<?>>> renewals = new ConcurrentHashMap<>();

    // What earlier processes left.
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

    /** A process may have acquired a slot again before it noticed that its earlier lease had lapsed. */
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

    /** The lease that an earlier process left in this slot. Only one caller gets it. */
    synchronized Optional<Leftover> take(String lock, int slot) {
        return Optional.ofNullable(leases.remove(new Slot(lock, slot)));
    }

    /** The calls of {@link Lease#releaseAndKeep} that an earlier process may not have finished. */
    synchronized List<Leftover> takeReleases() {
        List<Leftover> taken = List.copyOf(releases);
        releases.clear();
        return taken;
    }

    /** Erases the leases that no caller has taken, and outdated ones of node sets that no engine has asked for. */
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

    /** The lease in this place is held, and this call renews it. */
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
