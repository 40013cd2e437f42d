package dev.holdfast.redlock.internal.store;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.store.SavedLeases.LoadedLease;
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
 * The part of {@link SavedLeases} that belongs to one engine: the leases of earlier processes that it can resume, and
 * the leases that it currently saves. Thread-safe.
 */
public final class EngineLeaseStore {

    /**
     * A hash of the node set, its addresses, its maximum lease duration and the holder name. Only leases saved with the
     * same hash are resumed.
     */
    public final String nodeSetFingerprint;

    private final SavedLeases savedLeases;
    private final Engine engine;

    /** For each saved lease that is held, a function that renews it. */
    private final Map<LeaseFile.FileEntry, Supplier<CompletableFuture<?>>> renewCallbacksByFileEntry =
            new ConcurrentHashMap<>();

    // What earlier processes saved for this engine, by slot: leases that can be resumed, and calls of {@link
    // Lease#releaseAndKeep} that may not have finished.
    private final Map<SlotKey, LoadedLease> resumableLeases = new LinkedHashMap<>();
    private final List<LoadedLease> unfinishedReleases = new ArrayList<>();

    private record SlotKey(String lock, int slot) {}

    public EngineLeaseStore(SavedLeases savedLeases, Engine engine, String nodeSet, String holder) {
        this.savedLeases = savedLeases;
        this.engine = engine;
        String addresses =
                IntStream.range(0, engine.nodeCount()).mapToObj(engine::address).collect(Collectors.joining(" "));
        byte[] digest = SavedLeases.sha256(String.join(
                "\n",
                nodeSet,
                addresses,
                "" + engine.externalServerTracker.isPresent(),
                "" + engine.maxLeaseDuration.toNanos(),
                holder));
        this.nodeSetFingerprint = Base64.getEncoder().encodeToString(Arrays.copyOf(digest, 18));
        for (LoadedLease loadedLease : savedLeases.take(
                lease -> engine.rules.isSavedForSameNodes(lease.nodeSetFingerprint(), nodeSetFingerprint))) {
            if (loadedLease.lease().keepForEndsAt().isPresent()) {
                unfinishedReleases.add(loadedLease);
            } else {
                resumableLeases.merge(
                        new SlotKey(
                                loadedLease.lease().lockName(),
                                loadedLease.lease().slot()),
                        loadedLease,
                        EngineLeaseStore::keepNewerAndEraseOlder);
            }
        }
    }

    /**
     * Of two saved leases for one slot, returns the one with the greater fencing token and erases the other. A process
     * may have reacquired a slot before it noticed that its earlier lease had expired.
     */
    private static LoadedLease keepNewerAndEraseOlder(LoadedLease one, LoadedLease other) {
        boolean isOneLater = one.lease().token() > other.lease().token();
        (isOneLater ? other : one).fileEntry().erase();
        return isOneLater ? one : other;
    }

    public synchronized List<SavedLeases.Entry> listResumableLeases() {
        return resumableLeases.values().stream()
                .map(LoadedLease::lease)
                .map(it -> new SavedLeases.Entry(
                        it.lockName(), it.slot(), Duration.ofNanos(it.requestedLeaseNanos()), it.callerState()))
                .toList();
    }

    /** Removes and returns the lease that an earlier process saved for this slot, so that only one caller gets it. */
    public synchronized Optional<LoadedLease> takeResumableLease(String lock, int slot) {
        return Optional.ofNullable(resumableLeases.remove(new SlotKey(lock, slot)));
    }

    /** Removes and returns the calls of {@link Lease#releaseAndKeep} that an earlier process may not have finished. */
    public synchronized List<LoadedLease> takeUnfinishedReleases() {
        List<LoadedLease> taken = List.copyOf(unfinishedReleases);
        unfinishedReleases.clear();
        return taken;
    }

    /**
     * Erases this engine's saved leases that no caller has resumed, and the expired leases of node sets that no engine
     * has opened.
     */
    public synchronized void eraseUnresumed() {
        resumableLeases.values().forEach(loadedLease -> loadedLease.fileEntry().erase());
        resumableLeases.clear();
        Tick now = engine.now();
        savedLeases
                .take(lease -> lease.isExpired(now))
                .forEach(loadedLease -> loadedLease.fileEntry().erase());
    }

    public LeaseFile.FileEntry newFileEntry() {
        return savedLeases.newFileEntry();
    }

    /** Registers the function that {@link #renewAll} calls to renew the held lease in this file entry. */
    public void addRenewer(LeaseFile.FileEntry fileEntry, Supplier<CompletableFuture<?>> renewal) {
        renewCallbacksByFileEntry.put(fileEntry, renewal);
    }

    public void removeRenewer(LeaseFile.FileEntry fileEntry) {
        renewCallbacksByFileEntry.remove(fileEntry);
    }

    public CompletableFuture<Void> renewAll() {
        return CompletableFuture.allOf(
                renewCallbacksByFileEntry.values().stream().map(Supplier::get).toArray(CompletableFuture[]::new));
    }
}
