package dev.holdfast.sidecar.state;

import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.store.SavedLeases;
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

    private final Optional<Path> volumeDirectory;
    private final Optional<SharedMemoryFiles> sharedMemoryFiles;
    private final Optional<SavedLeases> savedLeases;
    private final List<InternalRedlock> engines = new CopyOnWriteArrayList<>();

    /**
     * A summary of the leases that this process has resumed from the previous one.
     *
     * @param leaderLocks the names of the resumed Leader locks
     */
    public record ResumedLeases(List<String> leaderLocks, long keyCount, long shardCount) {}

    /** Opens the lease file. If no directory is configured or it is unusable, this logs why, and nothing is saved. */
    public SavedState(SidecarConfig config, Clock wallClock) {
        this.volumeDirectory = config.stateDirectory();
        // Use shared memory only if there is no volume. A pod of format 2 has the volume, and the previous sidecar
        // process of that pod has saved its leases there.
        this.sharedMemoryFiles = config.sharedMemoryDirectory()
                .filter(_ -> volumeDirectory.isEmpty())
                .map(directory -> new SharedMemoryFiles(directory, config.podUid()));
        if (volumeDirectory.isEmpty() && sharedMemoryFiles.isEmpty()) {
            log.info("leases are not saved, because neither HOLDFAST_SHARED_MEMORY nor HOLDFAST_STATE is set");
        }
        sharedMemoryFiles.ifPresent(memory -> memory.deleteAbandonedFiles(wallClock.instant()));
        this.savedLeases = volumeDirectory
                .flatMap(directory -> SavedLeases.open(directory, log::warn))
                .or(() -> sharedMemoryFiles.flatMap(memory -> SavedLeases.openShared(
                        memory.leaseFile(), SharedMemoryFiles.leaseFileBytesFor(config.locks()), log::warn)));
    }

    /**
     * The marker file in which a pod with the start policy {@code WhenHeld} records that it has requested a restart of
     * its sidecar; empty if leases are not saved.
     */
    public Optional<Path> restartRequestMarkerFile() {
        return resolveStateFile("unstarted", SharedMemoryFiles::restartRequestMarkerFile);
    }

    /** Loads the worker history of all locks. Call it only once, because the returned object also writes the file. */
    public WorkerHistoryStore loadWorkerHistory() {
        return new WorkerHistoryStore(resolveStateFile("workers", SharedMemoryFiles::workerHistoryFile));
    }

    private Optional<Path> resolveStateFile(
            String fileNameInVolume, Function<SharedMemoryFiles, Path> pathInSharedMemory) {
        return volumeDirectory
                .map(directory -> directory.resolve(fileNameInVolume))
                .or(() -> sharedMemoryFiles.map(pathInSharedMemory))
                .filter(_ -> savedLeases.isPresent());
    }

    public boolean isSavingLeases() {
        return savedLeases.isPresent();
    }

    /**
     * Restores the lease file if the application has modified it, which it can in shared memory. Returns whether the
     * next sidecar process will be able to read the leases.
     */
    public boolean repairLeaseFileForRestart() {
        return savedLeases.map(SavedLeases::repair).orElse(false);
    }

    /** Deletes this pod's files in shared memory. Call it only if no further sidecar will run in this pod. */
    public void deleteSharedMemoryFiles() {
        sharedMemoryFiles.ifPresent(SharedMemoryFiles::deleteOwnFiles);
    }

    /** Makes a node set's engine save its leases. Call it before the engine starts. */
    public void enableSaving(InternalRedlock engine, String nodeSetUid) {
        savedLeases.ifPresent(leases -> engines.add(engine.keepIn(leases, nodeSetUid)));
    }

    /**
     * Resumes the leases that the previous sidecar process saved. Afterwards it erases each saved lease that no lock
     * has begun to resume, and leaves it to expire in Redis. Call it before the API listens, or the first responses
     * would say that nothing is held. It does not wait for Redis.
     *
     * @param resumeLocks resumes the leases of all locks; called only if any were saved
     * @return whether any leases were saved
     */
    public boolean resume(Supplier<ResumedLeases> resumeLocks) {
        int found = 0;
        for (InternalRedlock engine : engines) {
            found += engine.saved().size();
        }
        if (found > 0) {
            logResumed(resumeLocks.get(), found);
        }
        engines.forEach(InternalRedlock::dropSaved);
        return found > 0;
    }

    private static void logResumed(ResumedLeases resumedLeases, int savedLeaseCount) {
        long count = resumedLeases.leaderLocks().size() + resumedLeases.keyCount() + resumedLeases.shardCount();
        if (count > 0) {
            log.atInfo()
                    .addKeyValue("locks", String.join(",", resumedLeases.leaderLocks()))
                    .addKeyValue("keys", resumedLeases.keyCount())
                    .addKeyValue("shards", resumedLeases.shardCount())
                    .log("leases resumed");
        }
        long lapsed = savedLeaseCount - count;
        if (lapsed > 0) {
            log.atWarn().addKeyValue("leases", lapsed).log("leases ended while no sidecar ran");
        }
    }

    /**
     * Renews each lease a final time, so that the next process has a full lease duration to start. Blocks for at most
     * half a second.
     */
    public void renewAllLeases() {
        engines.stream().map(InternalRedlock::renewAll).toList().forEach(CompletableFuture::join);
    }
}
