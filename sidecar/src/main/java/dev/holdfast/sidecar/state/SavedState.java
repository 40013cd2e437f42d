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

/** The leases that outlive this process, so that the next sidecar in this pod resumes them. Thread-safe. */
public final class SavedState {

    private static final Logger log = LoggerFactory.getLogger("state");

    private final Optional<Path> volume;
    private final Optional<SharedMemory> shared;
    private final Optional<SavedLeases> saved;
    private final List<Redlock> engines = new CopyOnWriteArrayList<>();

    /** The leases that this process has taken over from the last one. */
    public record Resumed(List<String> leaderLocks, long keys, long shards) {}

    /** Without a directory, or if it cannot be used, this logs why and saves nothing. */
    public SavedState(SidecarConfig config, Clock wallClock) {
        this.volume = config.state();
        // Older images know only the volume, and a rollback in place must find the leases there.
        this.shared = config.sharedMemory()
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

    /** Where a {@code WhenHeld} pod notes that it has asked for a restart of its sidecar; empty if leases are not saved. */
    public Optional<Path> unstartedNote() {
        return file("unstarted", SharedMemory::unstartedNote);
    }

    /** Reads which locks have had workers. Call it once, because the result also writes that file. */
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

    /** Returns whether the next process will find the leases. Writes their file again if the application has changed it. */
    public boolean prepareRestart() {
        return saved.map(SavedLeases::repair).orElse(false);
    }

    /** Call it if no further sidecar will run in this pod. */
    public void delete() {
        shared.ifPresent(SharedMemory::deleteOwnFiles);
    }

    /** Saves the leases of a node set. Call it before the engine starts. */
    public void keep(Redlock engine, String uid) {
        saved.ifPresent(leases -> engines.add(engine.keepIn(leases, uid)));
    }

    /**
     * Resumes what the last process left, and forgets the rest. Call it before the API listens, or the first responses
     * would say that nothing is held. It waits for no Redis node.
     *
     * @param resumeLocks runs only if leases were saved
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

    /** Renews each lease once more, so that the next process has a whole lease to start. Blocks for half a second at most. */
    public void renew() {
        engines.stream().map(Redlock::renewAll).toList().forEach(CompletableFuture::join);
    }
}
