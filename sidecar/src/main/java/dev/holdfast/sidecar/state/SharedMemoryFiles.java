package dev.holdfast.sidecar.state;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockMode;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * The sidecar's files in the pod's {@code /dev/shm}, which survives a container restart and needs no volume.
 *
 * <p>With {@code hostIPC}, that directory belongs to the Kubernetes node: other pods use it too, and it outlives the
 * pod. So the file names contain the pod's uid, and sidecars delete abandoned files.
 */
record SharedMemoryFiles(Path directory, String podUid) {

    /** The prefix of all file names. Its leading dot protects the files from an application's {@code rm /dev/shm/*}. */
    private static final String FILE_NAME_PREFIX = ".holdfast-";

    /**
     * The space reserved for each lease in the lease file. It is enough for the longest key and pod name, with nine
     * Redis nodes that the operator manages or with three external ones.
     */
    private static final int FILE_BYTES_RESERVED_PER_LEASE = 2 << 10;

    /**
     * The bytes that the lease file has in addition to {@link #FILE_BYTES_RESERVED_PER_LEASE} for each lease. They make
     * room for the larger entries of leases on more than three external Redis nodes, and for the second copy of an
     * entry that exists while it is being rewritten.
     */
    private static final int LEASE_FILE_SPARE_BYTES = 62 << 10;

    private static final int MAX_LEASE_FILE_BYTES = 4 << 20;

    /**
     * The age at which another pod's file is deleted, unless a process has a file lock on it. A sidecar that was down
     * this long has no leases left to resume.
     */
    private static final Duration ABANDONED_FILE_AGE = Duration.ofHours(1);

    Path leaseFile() {
        return directory.resolve(FILE_NAME_PREFIX + podUid);
    }

    /**
     * The path of the file that records that this pod has requested a restart of its sidecar; see
     * {@link SavedState#restartRequestMarkerFile}.
     */
    Path restartRequestMarkerFile() {
        return directory.resolve(FILE_NAME_PREFIX + podUid + ".unstarted");
    }

    /**
     * The path of the file in which {@link WorkerHistoryStore} records the locks for which this pod has had workers.
     */
    Path workerHistoryFile() {
        return directory.resolve(FILE_NAME_PREFIX + podUid + ".workers");
    }

    /**
     * The size of the lease file for these locks, in bytes. The space is taken from the application's shared memory, so
     * no more is reserved than the locks can use.
     */
    static int leaseFileBytesFor(List<LockConfig> locks) {
        int keys = locks.stream().anyMatch(lock -> lock.mode() == LockMode.Mutex) ? KeyLeaseRegistry.MAX_KEYS : 0;
        int others = locks.stream()
                .mapToInt(lock -> lock.mode() == LockMode.Shards ? LockFile.MAX_SHARDS : 1)
                .sum();
        return Math.min(LEASE_FILE_SPARE_BYTES + FILE_BYTES_RESERVED_PER_LEASE * (keys + others), MAX_LEASE_FILE_BYTES);
    }

    /** Deletes this pod's files. Call it when the pod terminates. */
    void deleteOwnFiles() {
        leaseFile().toFile().delete();
        restartRequestMarkerFile().toFile().delete();
        workerHistoryFile().toFile().delete();
    }

    /** Deletes the files of pods whose sidecars were killed before they could do so. */
    void deleteAbandonedFiles(Instant now) {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, this::belongsToAnotherPod)) {
            files.forEach(file -> deleteIfAbandoned(file, now));
        } catch (IOException | DirectoryIteratorException _) {
            // Ignored here. An unusable directory is reported when the lease file is opened.
        }
    }

    private boolean belongsToAnotherPod(Path file) {
        return file.getFileName().toString().startsWith(FILE_NAME_PREFIX)
                && !file.equals(leaseFile())
                && !file.equals(restartRequestMarkerFile())
                && !file.equals(workerHistoryFile())
                && Files.isRegularFile(file, NOFOLLOW_LINKS);
    }

    /**
     * Deletes a file if it is old and no process has a file lock on it. Age alone is not enough, because a running
     * sidecar writes its file only while it holds a lease.
     */
    private static void deleteIfAbandoned(Path file, Instant now) {
        try {
            if (Files.getLastModifiedTime(file).toInstant().isBefore(now.minus(ABANDONED_FILE_AGE))) {
                try (FileChannel channel = FileChannel.open(file, WRITE, NOFOLLOW_LINKS)) {
                    if (channel.tryLock() != null) {
                        Files.delete(file);
                    }
                }
            }
        } catch (IOException _) {
            // The file belongs to another user, or another sidecar has already deleted it.
        }
    }
}
