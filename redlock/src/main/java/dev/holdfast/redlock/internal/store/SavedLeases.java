package dev.holdfast.redlock.internal.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A file-backed store of leases, from which the next process on the same host can resume them. See
 * {@code InternalRedlock.keepIn}. It works only on Linux, and for engines with a {@link SystemEnvironment}. Thread-safe.
 *
 * <p>The directory should be on a memory file system, because the engine must not wait for a disk. A lease needs about
 * 0.5 KiB plus its note. A lease that does not fit is held as usual, but cannot be resumed.
 */
public final class SavedLeases implements AutoCloseable {

    /**
     * The maximum length, in characters, of the note that {@code InternalLease.save} stores with a lease.
     */
    public static final int MAX_NOTE_LENGTH = 2048;

    private final LeaseFile file;
    private final Closeable directoryLock;

    /** The leases of earlier processes that no engine has taken yet. */
    private final List<LoadedLease> loadedLeases = new ArrayList<>();

    /**
     * Describes a lease that an earlier process saved. It may have expired since then.
     *
     * @param leaseDuration the lease's duration, which a renewal may have increased
     * @param note the text of the last {@code InternalLease.save}
     */
    public record Entry(String lock, int slot, Duration leaseDuration, String note) {}

    /** A lease that was loaded from an earlier process's file, and its entry in this process's file. */
    public record LoadedLease(SavedLease lease, LeaseFile.FileEntry fileEntry) {}

    /**
     * Creates the store, and copies the leases that an earlier process saved into this process's file. They can then
     * still be resumed if this process dies too.
     */
    SavedLeases(List<byte[]> earlier, LeaseFile file, Closeable directoryLock) {
        this.file = file;
        this.directoryLock = directoryLock;
        for (byte[] bytes : earlier) {
            SavedLease.fromBytes(bytes).ifPresent(lease -> {
                LeaseFile.FileEntry fileEntry = file.newFileEntry();
                fileEntry.write(bytes);
                loadedLeases.add(new LoadedLease(lease, fileEntry));
            });
        }
    }

    /** Opens the store like {@link #open(Path, Consumer)}, and discards the log messages. */
    public static Optional<SavedLeases> open(Path directory) {
        return open(directory, _ -> {});
    }

    /**
     * Locks an existing directory, and reads what the last process saved there. Ignores state that is damaged, has an
     * unknown format, or was measured by other clocks. A process must not open a directory that it already has open. No
     * other program may change the directory. The file grows from 4 KiB to at most 6 MiB.
     *
     * @param problems receives log messages: why the result is empty, why saved state is ignored, and later, once and
     *     on any thread, that the directory is full
     * @return empty if another process has locked the directory, if it is unusable, or if the clock readings may not be
     *     comparable across processes
     */
    public static Optional<SavedLeases> open(Path directory, Consumer<String> problems) {
        return open(directory, Path.of("/proc"), problems);
    }

    static Optional<SavedLeases> open(Path directory, Path proc, Consumer<String> problems) {
        return readClockId(proc, problems).flatMap(clocks -> open(directory, clocks, problems));
    }

    private static Optional<SavedLeases> open(Path directory, byte[] clocks, Consumer<String> problems) {
        try {
            FileChannel lock = FileChannel.open(directory.resolve("lock"), CREATE, WRITE);
            try {
                if (lock.tryLock() == null) { // The kernel releases the file lock when the process dies.
                    throw new IOException("another process uses it");
                }
                return Optional.of(migrateToNewFile(directory, clocks, lock, problems));
            } catch (IOException | OverlappingFileLockException e) {
                lock.close();
                throw e;
            }
        } catch (IOException | OverlappingFileLockException e) {
            problems.accept("leases are not saved in " + directory + ": " + e);
            return Optional.empty();
        }
    }

    /**
     * Opens the store like {@link #open(Path, Consumer)}, but as one file in a directory that other programs use too,
     * such as {@code /dev/shm}. The file's whole size is allocated at once. If another program deletes, truncates or
     * replaces the file, this process continues, and the next one resumes nothing.
     *
     * @param size of the file in bytes, from 8 KiB to 6 MiB
     * @throws IllegalArgumentException if the size is out of range
     */
    public static Optional<SavedLeases> openShared(Path file, int size, Consumer<String> problems) {
        return openShared(file, size, Path.of("/proc"), problems);
    }

    static Optional<SavedLeases> openShared(Path file, int size, Path proc, Consumer<String> problems) {
        if (size < 8 << 10 || size > LeaseFile.MAX_FILE_BYTES) {
            throw new IllegalArgumentException("the size is " + size + " bytes; use 8 KiB to 6 MiB");
        }
        return readClockId(proc, problems).flatMap(clocks -> {
            try {
                List<byte[]> earlier = new ArrayList<>();
                ShmFile shared = new ShmFile(
                        file,
                        size,
                        Clock.systemUTC(),
                        old -> earlier.addAll(LeaseFile.read(old, clocks, problems)),
                        problems);
                return Optional.of(new SavedLeases(earlier, newFile(shared, clocks, problems), shared));
            } catch (IOException | OverlappingFileLockException e) {
                problems.accept("leases are not saved in " + file + ": " + e);
                return Optional.empty();
            }
        });
    }

    /**
     * Returns a hash of the boot id and the time namespace's offsets, or empty if they cannot be read. Clock readings
     * are comparable only if it matches, because the clocks restart with each boot, and a time namespace shifts them.
     */
    private static Optional<byte[]> readClockId(Path proc, Consumer<String> problems) {
        Path offsets = proc.resolve("self/timens_offsets");
        try {
            return Optional.of(sha256(Files.readString(proc.resolve("sys/kernel/random/boot_id"))
                    + (Files.exists(offsets) ? Files.readString(offsets) : "")));
        } catch (IOException e) {
            problems.accept("leases are not saved, because the clocks may not outlive this process: " + e);
            return Optional.empty();
        }
    }

    private static LeaseFile newFile(LeaseFile.Storage storage, byte[] clocks, Consumer<String> problems)
            throws IOException {
        return new LeaseFile(storage, clocks, new SecureRandom().nextLong(), problems);
    }

    static byte[] sha256(String text) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /**
     * Copies the earlier process's records into a new file, which atomically replaces the old one before any lease is
     * resumed.
     */
    private static SavedLeases migrateToNewFile(
            Path directory, byte[] clocks, Closeable lock, Consumer<String> problems) throws IOException {
        Path path = directory.resolve("leases");
        List<byte[]> earlier = read(path, clocks, problems);
        MappedFile next = new MappedFile(directory.resolve("leases.new"));
        var saved = new SavedLeases(earlier, newFile(next, clocks, problems), lock);
        next.moveTo(path);
        return saved;
    }

    private static List<byte[]> read(Path path, byte[] clocks, Consumer<String> problems) throws IOException {
        try (FileChannel channel = FileChannel.open(path, READ);
                Arena arena = Arena.ofConfined()) {
            long size = Math.min(channel.size(), LeaseFile.MAX_FILE_BYTES);
            return LeaseFile.read(channel.map(MapMode.READ_ONLY, 0, size, arena).asByteBuffer(), clocks, problems);
        } catch (NoSuchFileException _) {
            return List.of();
        }
    }

    /**
     * Returns the matching leases of earlier processes, and removes them from the in-memory list so that only one
     * caller gets them. They stay in the file.
     */
    synchronized List<LoadedLease> take(Predicate<SavedLease> which) {
        List<LoadedLease> taken = new ArrayList<>();
        loadedLeases.removeIf(loadedLease -> which.test(loadedLease.lease) && taken.add(loadedLease));
        return taken;
    }

    LeaseFile.FileEntry newFileEntry() {
        return file.newFileEntry();
    }

    /**
     * Rewrites a {@linkplain #openShared shared file} if another program has changed it. Call it before a planned
     * restart. It blocks the engines for a few milliseconds at most.
     *
     * @return false if the next process would resume nothing, because the file cannot be written or this is closed
     */
    public boolean repair() {
        return file.repair();
    }

    /**
     * Unlocks the directory without deleting anything. The saved leases now belong to the next process. In this process
     * they count as lost, and are neither renewed nor released. To leave them to the next process, call this before
     * {@link Redlock#close}, or close neither.
     */
    @Override
    public void close() {
        file.close();
        try {
            directoryLock.close();
        } catch (IOException _) {
            // Ignore the failure: Linux frees the file descriptor and its lock even if closing reports an error.
        }
    }

    /** A new memory-mapped file. The kernel preserves every write to the mapping when the process dies. */
    private static final class MappedFile implements LeaseFile.Storage {
        private volatile Path path;
        private int size;

        MappedFile(Path path) throws IOException {
            this.path = path;
            ShmFile.createOwnerOnlyFile(path);
        }

        /**
         * Grows and remaps the file. It reopens the file each time, because an interrupt of the calling thread closes a
         * channel.
         */
        @Override
        public ByteBuffer growTo(int newSize) throws IOException {
            try (RandomAccessFile open = new RandomAccessFile(path.toFile(), "rw")) {
                // Write zeros, which fails cleanly on a full volume. Writing to a mapped hole would raise SIGBUS
                // instead.
                open.seek(size);
                open.write(new byte[newSize - size]);
                ByteBuffer mapped = open.getChannel().map(MapMode.READ_WRITE, 0, newSize);
                size = newSize;
                return mapped;
            }
        }

        void moveTo(Path target) throws IOException {
            path = Files.move(path, target, ATOMIC_MOVE);
        }
    }
}
