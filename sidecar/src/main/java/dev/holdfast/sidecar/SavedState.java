package dev.holdfast.sidecar;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SavedLeases;
import dev.holdfast.sidecar.config.SidecarConfig;
import dev.holdfast.sidecar.metrics.SidecarMetrics;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The leases that outlive this process, so that the next sidecar in this pod resumes them. Thread-safe. */
final class SavedState {

    private static final Logger log = LoggerFactory.getLogger("state");

    private final Optional<Path> volume;
    private final Optional<SharedMemory> shared;
    private final Optional<SavedLeases> saved;
    private final List<Redlock> engines = new CopyOnWriteArrayList<>();

    /** Without a directory, or if it cannot be used, this logs why and saves nothing. */
    SavedState(SidecarConfig config, Clock wallClock) {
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

    /** The file of {@link UnstartedHolder}; empty if leases are not saved. */
    Optional<Path> unstartedNote() {
        return file("unstarted", SharedMemory::unstartedNote);
    }

    /** The file of {@link SeenWorkers}; empty if leases are not saved. */
    Optional<Path> seenWorkers() {
        return file("workers", SharedMemory::seenWorkers);
    }

    private Optional<Path> file(String inVolume, Function<SharedMemory, Path> inSharedMemory) {
        return volume.map(directory -> directory.resolve(inVolume))
                .or(() -> shared.map(inSharedMemory))
                .filter(_ -> saved.isPresent());
    }

    boolean isSaved() {
        return saved.isPresent();
    }

    /** Returns whether the next process will find the leases. Writes their file again if the application has changed it. */
    boolean prepareRestart() {
        return saved.map(SavedLeases::repair).orElse(false);
    }

    /** Call it if no further sidecar will run in this pod. */
    void delete() {
        shared.ifPresent(SharedMemory::deleteOwnFiles);
    }

    /** Saves the leases of a node set. Call it before the engine starts. */
    void keep(Redlock engine, String uid) {
        saved.ifPresent(leases -> engines.add(engine.keepIn(leases, uid)));
    }

    /**
     * Resumes what the last process left, and forgets the rest. Call it before the API listens, or the first answers
     * would say that nothing is held. It waits for no node.
     */
    void resume(List<ServedLock> locks, SidecarMetrics metrics) {
        int found = 0;
        for (Redlock engine : engines) {
            found += engine.saved().size();
        }
        if (found > 0) {
            List<String> led = new ArrayList<>();
            long keys = 0;
            long shards = 0;
            for (ServedLock lock : locks) {
                long resumed = lock.resume();
                metrics.resumed(lock.name(), resumed);
                switch (lock) {
                    case ServedLeader _ when resumed > 0 -> led.add(lock.name());
                    case ServedLeader _ -> {}
                    case ServedMutex _ -> keys += resumed;
                    case ServedShards _ -> shards += resumed;
                }
            }
            log(led, keys, shards, found - led.size() - keys - shards);
        }
        engines.forEach(Redlock::dropSaved);
    }

    private static void log(List<String> led, long keys, long shards, long lapsed) {
        if (!led.isEmpty() || keys > 0 || shards > 0) {
            log.atInfo()
                    .addKeyValue("locks", String.join(",", led))
                    .addKeyValue("keys", keys)
                    .addKeyValue("shards", shards)
                    .log("leases resumed");
        }
        if (lapsed > 0) {
            log.atWarn().addKeyValue("leases", lapsed).log("leases ended while no sidecar ran");
        }
    }

    /** Renews each lease once more, so that the next process has a whole lease to start. Blocks for half a second at most. */
    void renew() {
        engines.stream().map(Redlock::renewAll).toList().forEach(CompletableFuture::join);
    }
}
