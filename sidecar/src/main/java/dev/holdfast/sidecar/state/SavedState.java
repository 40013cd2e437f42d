package dev.holdfast.sidecar.state;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SavedLeases;
import dev.holdfast.sidecar.config.SidecarConfig;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists this sidecar's leases and related state, so that the next sidecar process in this pod can resume them.
 * Thread-safe.
 */
public final class SavedState {

    private static final Logger log = LoggerFactory.getLogger("state");

    private final Optional<Path> volume;
    private final Optional<SharedMemory> shared;
    private final Optional<SavedLeases> saved;
    private final List<Redlock> engines = new CopyOnWriteArrayList<>();

    /**
     * A summary of the leases that this process has resumed from the previous one.
     *
     * @param leaderLocks the names of the resumed Leader locks
     */
    public record Resumed(List<String> leaderLocks, long keys, long shards) {}

    /** Opens the lease file. If no directory is configured or it is unusable, this logs why, and nothing is saved. */
    public SavedState(SidecarConfig config, Clock wallClock) {
        this.volume = config.stateDirectory();
        // Prefer the volume: older images support only that, and must find the leases there after an in-place rollback.
        this.shared = config.sharedMemoryDirectory()
                .filter(_ -> volume.isEmpty())
                .map(directory -> new SharedMemory(directory, config.podUid()));
        if (volume.isEmpty() && shared.isEmpty()) {
            log.info("leases are not saved, because neither HOLDFAST_SHARED_MEMORY nor HOLDFAST_STATE is set");
        }
        shared.ifPresent(memory -> memory.deleteAbandonedFiles(wallClock.instant()));
        this.saved = volume.flatMap(directory -> SavedLeases.open(directory, log::warn))
                .or(() -> shared.flatMap(memory ->
                        SavedLeases.openShared(memory.leases(), SharedMemory.sizeFor(config.locks()), log::warn)));
    }

    /**
     * The marker file in which a {@code WhenHeld} pod records that it has requested a restart of its sidecar; empty if
     * leases are not saved.
     */
    public Optional<Path> unstartedNote() {
        return file("unstarted", SharedMemory::unstartedNote);
    }

    /** Loads the worker history of all locks. Call it only once, because the returned object also writes the file. */
    public SeenWorkers readSeenWorkers() {
        return new SeenWorkers(file("workers", SharedMemory::seenWorkers));
    }

    private Optional<Path> file(String inVolume, Function<SharedMemory, Path> inSharedMemory) {
        return volume.map(directory -> directory.resolve(inVolume))
                .or(() -> shared.map(inSharedMemory))
                .filter(_ -> saved.isPresent());
    }

    public boolean isSaved() {
        return saved.isPresent();
    }

    /**
     * Rewrites the lease file if the application has changed it, and returns whether the next process will find the
     * leases.
     */
    public boolean prepareRestart() {
        return saved.map(SavedLeases::repair).orElse(false);
    }

    /** Deletes this pod's files in shared memory. Call it only if no further sidecar will run in this pod. */
    public void delete() {
        shared.ifPresent(SharedMemory::deleteOwnFiles);
    }

    /** Makes a node set's engine save its leases. Call it before the engine starts. */
    public void keep(Redlock engine, String uid) {
        saved.ifPresent(leases -> engines.add(engine.keepIn(leases, uid)));
    }

    /**
     * Resumes the leases that the previous process saved, and discards those that are not resumed. Call it before the
     * API listens, or the first responses would say that nothing is held. It does not wait for Redis.
     *
     * @param resumeLocks resumes the leases of all locks; called only if any were saved
     */
    public void resume(Supplier<Resumed> resumeLocks) {
        int found = 0;
        for (Redlock engine : engines) {
            found += engine.saved().size();
        }
        if (found > 0) {
            log(resumeLocks.get(), found);
        }
        engines.forEach(Redlock::dropSaved);
    }

    private static void log(Resumed resumed, int found) {
        long count = resumed.leaderLocks().size() + resumed.keys() + resumed.shards();
        if (count > 0) {
            log.atInfo()
                    .addKeyValue("locks", String.join(",", resumed.leaderLocks()))
                    .addKeyValue("keys", resumed.keys())
                    .addKeyValue("shards", resumed.shards())
                    .log("leases resumed");
        }
        long lapsed = found - count;
        if (lapsed > 0) {
            log.atWarn().addKeyValue("leases", lapsed).log("leases ended while no sidecar ran");
        }
    }

    /**
     * Renews each lease a final time, so that the next process has a full lease duration to start. Blocks for at most
     * half a second.
     */
    public void renew() {
        engines.stream().map(Redlock::renewAll).toList().forEach(CompletableFuture::join);
    }
}
