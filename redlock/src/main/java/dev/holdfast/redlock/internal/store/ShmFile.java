package dev.holdfast.redlock.internal.store;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Fixed-size storage for a {@link LeaseFile} in a directory that other programs use too, such as {@code /dev/shm}.
 * Those programs may fill the directory, and delete, truncate or replace the file. The next process ignores a file that
 * they have changed, because outdated content could revive a released lease. This guards against accidents, not against
 * forgery. Not thread-safe.
 *
 * <pre>
 * header: inode (8) latest ctime (8) file size (4) content length (4) hash before (8) and after (8) the last write
 * </pre>
 *
 * <p>The hash proves that the content is a state that the writer once had. The inode number and the ctime (inode change
 * time), which no program can set, prove that it is the latest state. An old copy that replaces the file has another
 * inode, and one that is written into the file leaves a ctime later than the header allows.
 *
 * <p>The content is kept on the heap, and each change is written through. With a memory-mapped file, a truncation would
 * raise SIGBUS. The class uses {@link RandomAccessFile}, because an interrupt of the calling thread closes a channel.
 */
final class ShmFile implements LeaseFile.Storage, Closeable {

    private static final int BLOCK_BYTES = 128;

    /**
     * How long a write is expected to take. Before each write, the header records the current time plus this allowance
     * as the latest valid ctime (inode change time) of the file. A later ctime shows that another program has changed
     * the file. The allowance is short, because an old copy that is written back within it goes unnoticed.
     */
    private static final long EXPECTED_WRITE_DURATION_MICROS = 1000;

    private final Path path;
    private final int size;
    private final Clock wallClock;
    private final Consumer<String> warningLog;
    private final ByteBuffer header = ByteBuffer.allocate(40);

    private RandomAccessFile file;
    private long inode;
    private boolean hasFailed;
    private ByteBuffer content = ByteBuffer.allocate(0);

    /**
     * The hash of each block. The content's hash is their sum, so a change rehashes only the blocks that it touches.
     */
    private long[] blockHashes = {};

    private long contentHash;

    /**
     * Locks and empties the file of an earlier process, or creates a new file. An intact file is reused, because the
     * directory may have no space for another.
     *
     * @param size in bytes
     * @param wallClock the clock from which the kernel takes file timestamps
     * @param onEarlierContent receives the earlier process's last content, if the file is intact
     * @param warningLog receives the reason why an earlier file is ignored, and reports of failed writes
     */
    ShmFile(Path path, int size, Clock wallClock, Consumer<ByteBuffer> onEarlierContent, Consumer<String> warningLog)
            throws IOException {
        this.path = path;
        this.size = size / BLOCK_BYTES * BLOCK_BYTES;
        this.wallClock = wallClock;
        this.warningLog = warningLog;
        if (Files.isRegularFile(path, NOFOLLOW_LINKS)) {
            file = openAndLock();
            Optional<ByteBuffer> read = readIfIntact();
            if (read.isPresent()) {
                onEarlierContent.accept(read.get());
                preallocate();
                return;
            }
            warningLog.accept("the saved leases are ignored: another program has changed " + path);
            file.close();
        }
        file = create();
        preallocate();
    }

    private RandomAccessFile create() throws IOException {
        createOwnerOnlyFile(path);
        return openAndLock();
    }

    /** Replaces what is at the path by an empty file that only this user can read, because notes may contain secrets. */
    static void createOwnerOnlyFile(Path path) throws IOException {
        Files.deleteIfExists(path);
        Files.createFile(path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    private RandomAccessFile openAndLock() throws IOException {
        RandomAccessFile opened = new RandomAccessFile(path.toFile(), "rw");
        try {
            if (opened.getChannel().tryLock() == null) { // The kernel releases the file lock when the process dies.
                throw new IOException("another process uses it");
            }
            inode = inodeAtPath();
            return opened;
        } catch (IOException | OverlappingFileLockException e) {
            opened.close();
            throw e;
        }
    }

    private long inodeAtPath() throws IOException {
        return (Long) Files.getAttribute(path, "unix:ino", NOFOLLOW_LINKS);
    }

    /** Preallocates the whole file and writes the current content, so that no later write needs more space. */
    private void preallocate() throws IOException {
        try {
            byte[] zeros = new byte[8 << 10];
            file.seek(0);
            for (int at = 0; at < size; at += zeros.length) {
                file.write(zeros, 0, Math.min(zeros.length, size - at));
            }
            file.setLength(size);
            write(0, content.capacity(), contentHash);
        } catch (IOException e) {
            file.close();
            Files.deleteIfExists(path); // Free the space, which the other programs may need.
            throw e;
        }
    }

    /** Reads the content. Returns empty unless the path still names this file, and no other program has changed it. */
    private Optional<ByteBuffer> readIfIntact() {
        try {
            file.seek(0);
            file.readFully(header.array());
            header.clear();
            boolean isSameFile = header.getLong() == inode && inodeAtPath() == inode;
            long maxCtimeMicros = header.getLong();
            boolean hasSameSize = header.getInt() == file.length();
            int length = header.getInt();
            long hashBefore = header.getLong();
            long hashAfter = header.getLong();
            if (!isSameFile || !hasSameSize || length < 0 || length > LeaseFile.MAX_FILE_BYTES) {
                return Optional.empty();
            }
            ByteBuffer read = ByteBuffer.allocate(length);
            file.seek(BLOCK_BYTES);
            file.readFully(read.array());
            long sum = 0;
            for (int block = 0; block < length / BLOCK_BYTES; block++) {
                sum += hashBlock(read, block);
            }
            FileTime changed = (FileTime) Files.getAttribute(path, "unix:ctime", NOFOLLOW_LINKS);
            boolean isWhole = sum == hashBefore || sum == hashAfter;
            return Optional.of(read).filter(_ -> isWhole && changed.to(TimeUnit.MICROSECONDS) <= maxCtimeMicros);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /**
     * Hashes one block with the mixing steps of SplitMix64. A block of zeros hashes to zero. A CRC is unsuitable,
     * because it is linear and the records contain their own CRCs.
     */
    private static long hashBlock(ByteBuffer bytes, int block) {
        long sum = 0;
        for (int at = block * BLOCK_BYTES; at < (block + 1) * BLOCK_BYTES; at += Long.BYTES) {
            long word = bytes.getLong(at) * (at + 1);
            word = (word ^ (word >>> 30)) * 0xbf58476d1ce4e5b9L;
            word = (word ^ (word >>> 27)) * 0x94d049bb133111ebL;
            sum += word ^ (word >>> 31);
        }
        return sum;
    }

    @Override
    public int maxBytes() {
        return size - BLOCK_BYTES;
    }

    @Override
    public ByteBuffer growTo(int newSize) {
        blockHashes = Arrays.copyOf(blockHashes, newSize / BLOCK_BYTES);
        content = ByteBuffer.wrap(Arrays.copyOf(content.array(), newSize));
        return content;
    }

    @Override
    public void onWritten(int at, int length) {
        long before = contentHash;
        for (int block = at / BLOCK_BYTES; block * BLOCK_BYTES < at + length; block++) {
            contentHash -= blockHashes[block];
            blockHashes[block] = hashBlock(content, block);
            contentHash += blockHashes[block];
        }
        try {
            if (!hasFailed) {
                write(at, length, before);
            }
        } catch (IOException e) {
            hasFailed = true;
            warningLog.accept("leases are no longer saved in " + path + ": " + e);
            try {
                file.setLength(0);
            } catch (IOException _) {
                path.toFile().delete();
            }
        }
    }

    /**
     * Writes a range of the content. The header goes first, with the hashes from before and after the change, so the
     * file is consistent whenever this process dies.
     */
    private void write(int at, int length, long hashBefore) throws IOException {
        long maxCtimeMicros = writeHeader(EXPECTED_WRITE_DURATION_MICROS, hashBefore);
        file.seek(BLOCK_BYTES + at);
        file.write(content.array(), at, length);
        for (long time = 2 * EXPECTED_WRITE_DURATION_MICROS; wallMicros() > maxCtimeMicros; time *= 2) {
            maxCtimeMicros = writeHeader(time, contentHash);
        }
    }

    private long writeHeader(long allowedWriteMicros, long hashBefore) throws IOException {
        long maxCtimeMicros = wallMicros() + allowedWriteMicros;
        header.clear().putLong(inode).putLong(maxCtimeMicros).putInt(size).putInt(content.capacity());
        header.putLong(hashBefore).putLong(contentHash);
        file.seek(0);
        file.write(header.array());
        return maxCtimeMicros;
    }

    private long wallMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, wallClock.instant());
    }

    @Override
    public boolean repair() {
        try {
            if (hasFailed || readIfIntact().isEmpty()) {
                hasFailed = true;
                file.close();
                file = create();
                preallocate();
                hasFailed = false;
            }
        } catch (IOException | OverlappingFileLockException e) {
            warningLog.accept("leases are no longer saved in " + path + ": " + e);
        }
        return !hasFailed;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
