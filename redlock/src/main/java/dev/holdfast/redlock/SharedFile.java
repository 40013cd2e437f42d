package dev.holdfast.redlock;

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
 * A file of a fixed size in a directory that other programs use too. They may fill the directory, and delete, truncate
 * or replace the file. The next process then reads nothing, because an outdated state could bring back a released
 * lease. This guards against accidents, and not against forgery. Not thread-safe.
 *
 * <pre>
 * header: inode (8) latest ctime (8) file size (4) content length (4) hash before (8) and after (8) the last write
 * </pre>
 *
 * <p>The hash shows that the content is what the writer had at one moment. The inode and the ctime, which no program can
 * set, show that this moment was the last one: a copy has another inode, or was written back later.
 *
 * <p>The content is on the heap, and each change is written through. With a mapped file, a truncation would raise SIGBUS.
 * A {@link RandomAccessFile} is used because an interrupt of the calling thread closes a channel.
 */
final class SharedFile implements LeaseFile.Memory, Closeable {

    private static final int BLOCK = 128;

    /** In microseconds. The time that a write usually gets. A longer one would let an old copy return unnoticed. */
    private static final long WRITE_TIME = 1000;

    private final Path path;
    private final int size;
    private final Clock wallClock;
    private final Consumer<String> problems;
    private final ByteBuffer header = ByteBuffer.allocate(40);

    private RandomAccessFile file;
    private long inode;
    private boolean hasFailed;
    private ByteBuffer content = ByteBuffer.allocate(0);

    /** The hash of the content is the sum of these, so that a change costs only its own blocks. */
    private long[] blockHashes = {};

    private long hash;

    /**
     * Locks and empties the file of an earlier process, or creates one. An intact file is used again, because the
     * directory may have no room for another.
     *
     * @param size in bytes
     * @param wallClock the one from which the kernel takes a file's times
     * @param earlier receives what the earlier process wrote last, if that is certain
     * @param problems learns why an earlier file is ignored, and of a failed write
     */
    SharedFile(Path path, int size, Clock wallClock, Consumer<ByteBuffer> earlier, Consumer<String> problems)
            throws IOException {
        this.path = path;
        this.size = size / BLOCK * BLOCK;
        this.wallClock = wallClock;
        this.problems = problems;
        if (Files.isRegularFile(path, NOFOLLOW_LINKS)) {
            file = lock();
            Optional<ByteBuffer> read = read();
            if (read.isPresent()) {
                earlier.accept(read.get());
                reserve();
                return;
            }
            problems.accept("the saved leases are ignored: another program has changed " + path);
            file.close();
        }
        file = create();
        reserve();
    }

    private RandomAccessFile create() throws IOException {
        createPrivately(path);
        return lock();
    }

    /** Replaces what is at the path by an empty file that only this user can read, because notes may contain secrets. */
    static void createPrivately(Path path) throws IOException {
        Files.deleteIfExists(path);
        Files.createFile(path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    private RandomAccessFile lock() throws IOException {
        RandomAccessFile opened = new RandomAccessFile(path.toFile(), "rw");
        try {
            if (opened.getChannel().tryLock() == null) { // The kernel frees it when the process dies.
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

    /** Writes all of the file, so that no later write needs more room. */
    private void reserve() throws IOException {
        try {
            byte[] zeros = new byte[8 << 10];
            file.seek(0);
            for (int at = 0; at < size; at += zeros.length) {
                file.write(zeros, 0, Math.min(zeros.length, size - at));
            }
            file.setLength(size);
            write(0, content.capacity(), hash);
        } catch (IOException e) {
            file.close();
            Files.deleteIfExists(path); // The other programs may need that room.
            throw e;
        }
    }

    /** Empty unless the file at the path is this one, and no other program has changed it. */
    private Optional<ByteBuffer> read() {
        try {
            file.seek(0);
            file.readFully(header.array());
            header.clear();
            boolean isSameFile = header.getLong() == inode && inodeAtPath() == inode;
            long latestChange = header.getLong();
            boolean hasSameSize = header.getInt() == file.length();
            int length = header.getInt();
            long hashBefore = header.getLong();
            long hashAfter = header.getLong();
            if (!isSameFile || !hasSameSize || length < 0 || length > LeaseFile.LARGEST) {
                return Optional.empty();
            }
            ByteBuffer read = ByteBuffer.allocate(length);
            file.seek(BLOCK);
            file.readFully(read.array());
            long sum = 0;
            for (int block = 0; block < length / BLOCK; block++) {
                sum += hash(read, block);
            }
            FileTime changed = (FileTime) Files.getAttribute(path, "unix:ctime", NOFOLLOW_LINKS);
            boolean isWhole = sum == hashBefore || sum == hashAfter;
            return Optional.of(read).filter(_ -> isWhole && changed.to(TimeUnit.MICROSECONDS) <= latestChange);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /**
     * Zero for a block of zeros. A CRC would not do, because it is linear and the records contain their own. The steps are
     * those of SplitMix64.
     */
    private static long hash(ByteBuffer bytes, int block) {
        long sum = 0;
        for (int at = block * BLOCK; at < (block + 1) * BLOCK; at += Long.BYTES) {
            long word = bytes.getLong(at) * (at + 1);
            word = (word ^ (word >>> 30)) * 0xbf58476d1ce4e5b9L;
            word = (word ^ (word >>> 27)) * 0x94d049bb133111ebL;
            sum += word ^ (word >>> 31);
        }
        return sum;
    }

    @Override
    public int largest() {
        return size - BLOCK;
    }

    @Override
    public ByteBuffer growTo(int larger) {
        blockHashes = Arrays.copyOf(blockHashes, larger / BLOCK);
        content = ByteBuffer.wrap(Arrays.copyOf(content.array(), larger));
        return content;
    }

    @Override
    public void changed(int at, int length) {
        long before = hash;
        for (int block = at / BLOCK; block * BLOCK < at + length; block++) {
            hash -= blockHashes[block];
            blockHashes[block] = hash(content, block);
            hash += blockHashes[block];
        }
        try {
            if (!hasFailed) {
                write(at, length, before);
            }
        } catch (IOException e) {
            hasFailed = true;
            problems.accept("leases are no longer saved in " + path + ": " + e);
            try {
                file.setLength(0);
            } catch (IOException _) {
                path.toFile().delete();
            }
        }
    }

    /** The header comes first, so the file is whole whenever this process dies. */
    private void write(int at, int length, long hashBefore) throws IOException {
        long latestChange = writeHeader(WRITE_TIME, hashBefore);
        file.seek(BLOCK + at);
        file.write(content.array(), at, length);
        for (long time = 2 * WRITE_TIME; micros() > latestChange; time *= 2) {
            latestChange = writeHeader(time, hash);
        }
    }

    private long writeHeader(long time, long hashBefore) throws IOException {
        long latestChange = micros() + time;
        header.clear().putLong(inode).putLong(latestChange).putInt(size).putInt(content.capacity());
        header.putLong(hashBefore).putLong(hash);
        file.seek(0);
        file.write(header.array());
        return latestChange;
    }

    private long micros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, wallClock.instant());
    }

    @Override
    public boolean repair() {
        try {
            if (hasFailed || read().isEmpty()) {
                hasFailed = true;
                file.close();
                file = create();
                reserve();
                hasFailed = false;
            }
        } catch (IOException | OverlappingFileLockException e) {
            problems.accept("leases are no longer saved in " + path + ": " + e);
        }
        return !hasFailed;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
