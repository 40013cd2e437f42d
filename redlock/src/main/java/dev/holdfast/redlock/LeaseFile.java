package dev.holdfast.redlock;

import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * A crash-safe store of byte records, in memory that outlives the process. The process may die between any two
 * instructions. The next process then reads each record either as it was before the interrupted call, as it was after
 * it, or not at all. Thread-safe.
 *
 * <pre>
 * head: "HOLDFAST" (8) version (4) marker (8) clocks (32), filled up to one unit
 * cell: marker (8) checksum of the rest (4) length (4) record number (8) write number (8) bytes, filled up to units
 * </pre>
 *
 * <p>An update is copy-on-write: it fills a free cell, and then erases the marker of the record's old cell. An outdated
 * copy therefore never outlives the call, and cannot be mistaken for the record if the new cell is damaged. The marker
 * is random, so a caller's data cannot be mistaken for a cell.
 */
final class LeaseFile {

    /**
     * The format version. Increment it with each change of this layout or of {@link SavedLease}. Files of any other
     * version are ignored.
     */
    static final int VERSION = 1;

    /**
     * The maximum file size. All keys of a sidecar fit with the longest note, and two such files fit into the sidecar's
     * volume.
     */
    static final int LARGEST = 6 << 20;

    static final int CLOCKS_BYTES = 32;

    private static final long MAGIC = 0x484f4c4446415354L;
    private static final int VERSION_AT = 8;
    private static final int MARKER_AT = 12;
    private static final int CLOCKS_AT = 20;

    private static final int CHECKSUM_AT = 8;
    private static final int LENGTH_AT = 12;
    private static final int RECORD_AT = 16;
    private static final int WRITE_AT = 24;
    private static final int BYTES_AT = 32;

    private static final int UNIT = 128;
    private static final int FIRST_SIZE = 4 << 10;

    /**
     * The most by which the file grows at once. The caller blocks meanwhile, and this amount takes a fraction of a
     * millisecond.
     */
    private static final int LARGEST_STEP = 128 << 10;

    private final Memory memory;

    /** The random value with which each valid cell of this file begins. */
    private final long marker;
    private final Consumer<String> problems;
    private final CRC32C checksum = new CRC32C();

    /** The offsets of the free cells, by cell size. No list is empty. */
    private final TreeMap<Integer, Deque<Integer>> free = new TreeMap<>();

    private ByteBuffer content;
    private int end = UNIT;
    private long writes;
    private boolean wasFull;
    private volatile boolean closed;

    /** The storage behind the file. */
    interface Memory {
        /**
         * Pads the storage with zeros to this size, and returns a buffer for all of it. No later write into that buffer
         * can fail.
         */
        ByteBuffer growTo(int size) throws IOException;

        /** The maximum size in bytes, which is a multiple of the cell alignment. */
        default int largest() {
            return LARGEST;
        }

        /** Called after each write into the buffer, with the range that has changed. */
        default void changed(int at, int length) {}

        /** Writes the file again if another program has changed it. Returns whether it is intact now. */
        default boolean repair() {
            return true;
        }
    }

    /**
     * Creates an empty file.
     *
     * @param clocks identifies the boot and the time namespace, which determine the origins of the monotonic clocks
     * @param marker a random number
     * @param problems receives a message the first time that a record does not fit
     */
    LeaseFile(Memory memory, byte[] clocks, long marker, Consumer<String> problems) throws IOException {
        this.memory = memory;
        this.marker = marker | 1; // Zero stands for an erased cell.
        this.problems = problems;
        this.content = memory.growTo(FIRST_SIZE);
        content.putLong(0, MAGIC)
                .putInt(VERSION_AT, VERSION)
                .putLong(MARKER_AT, this.marker)
                .put(CLOCKS_AT, clocks, 0, CLOCKS_BYTES);
        memory.changed(0, UNIT);
    }

    /**
     * Reads the intact records of a file, in the order in which they were first written.
     *
     * @param problems receives the reason if the whole file is ignored
     */
    static List<byte[]> read(ByteBuffer file, byte[] clocks, Consumer<String> problems) {
        String objection = objection(file, clocks);
        if (!objection.isEmpty()) {
            problems.accept("the saved leases are ignored: " + objection);
            return List.of();
        }
        long marker = file.getLong(MARKER_AT);
        CRC32C checksum = new CRC32C();
        Map<Long, byte[]> records = new TreeMap<>();
        Map<Long, Long> writes = new HashMap<>();
        for (int at = UNIT; at + BYTES_AT <= file.capacity(); at += UNIT) {
            int length = file.getInt(at + LENGTH_AT);
            boolean isWhole = file.getLong(at) == marker
                    && length >= 0
                    && length <= file.capacity() - at - BYTES_AT
                    && file.getInt(at + CHECKSUM_AT) == sum(checksum, file, at, length);
            long record = file.getLong(at + RECORD_AT);
            long write = file.getLong(at + WRITE_AT);
            if (isWhole && write > writes.getOrDefault(record, 0L)) {
                byte[] bytes = new byte[length];
                file.get(at + BYTES_AT, bytes);
                records.put(record, bytes);
                writes.put(record, write);
            }
        }
        return List.copyOf(records.values());
    }

    /** Returns why the file's header is unusable, or an empty string if it is valid. */
    private static String objection(ByteBuffer file, byte[] clocks) {
        if (file.capacity() < UNIT || file.getLong(0) != MAGIC || (file.getLong(MARKER_AT) & 1) == 0) {
            return "their file is damaged";
        }
        if (file.getInt(VERSION_AT) != VERSION) {
            return "their format is " + file.getInt(VERSION_AT) + ", and this version reads format " + VERSION;
        }
        byte[] written = new byte[CLOCKS_BYTES];
        file.get(CLOCKS_AT, written);
        return Arrays.equals(written, clocks) ? "" : "they come from another boot, machine or time namespace";
    }

    private static int sum(CRC32C checksum, ByteBuffer file, int cell, int length) {
        checksum.reset();
        checksum.update(file.slice(cell + LENGTH_AT, BYTES_AT - LENGTH_AT + length));
        return (int) checksum.getValue();
    }

    /** Freezes the file: later writes and erasures have no effect. */
    synchronized void close() {
        closed = true;
    }

    /**
     * Rewrites the file if another program has changed it. Returns whether the next process will be able to read all
     * records.
     */
    synchronized boolean repair() {
        return !closed && memory.repair();
    }

    /** Returns a handle for a new record. It occupies no space until its first write. */
    Place newPlace() {
        return new Place();
    }

    /** A handle to one record, which moves to another cell with each write. */
    final class Place {
        private long record;
        private int size;

        /** The offset of the record's cell; 0 while the record is not in the file. */
        private volatile int at;

        private Place() {}

        /**
         * Replaces the record's content, or erases the record if the new content does not fit.
         *
         * @return false if the file is closed and still has the old content; see {@link #isLeftBehind}
         */
        boolean write(byte[] bytes) {
            synchronized (LeaseFile.this) {
                if (closed) {
                    return at == 0;
                }
                int needed = Math.ceilDiv(BYTES_AT + bytes.length, UNIT) * UNIT;
                if (!move(bytes, needed)) {
                    erase(); // The record's current cell may be the only free space.
                    move(bytes, needed);
                }
                return true;
            }
        }

        private boolean move(byte[] bytes, int needed) {
            if (!free.containsKey(needed) && growBy(needed)) {
                giveBack(end, needed);
                end += needed;
            }
            Map.Entry<Integer, Deque<Integer>> fitting = free.ceilingEntry(needed);
            if (fitting == null) {
                return false;
            }
            int cellSize = fitting.getKey();
            int cell = fitting.getValue().pop();
            if (fitting.getValue().isEmpty()) {
                free.remove(cellSize);
            }
            writes++;
            record = record == 0 ? writes : record;
            content.putInt(cell + LENGTH_AT, bytes.length)
                    .putLong(cell + RECORD_AT, record)
                    .putLong(cell + WRITE_AT, writes)
                    .put(cell + BYTES_AT, bytes)
                    .putInt(cell + CHECKSUM_AT, sum(checksum, content, cell, bytes.length))
                    .putLong(cell, marker);
            memory.changed(cell, BYTES_AT + bytes.length);
            VarHandle.storeStoreFence();
            eraseCell();
            size = cellSize;
            at = cell;
            return true;
        }

        /** Removes the record, unless the file is closed. */
        void erase() {
            synchronized (LeaseFile.this) {
                if (!closed) {
                    eraseCell();
                    at = 0;
                }
            }
        }

        private void eraseCell() {
            if (at != 0) {
                content.putLong(at, 0);
                memory.changed(at, Long.BYTES);
                giveBack(at, size);
            }
        }

        /** Whether the file was closed with this record in it, so that the next process may read it. */
        boolean isLeftBehind() {
            return closed && at != 0;
        }
    }

    private void giveBack(int cell, int size) {
        free.computeIfAbsent(size, _ -> new ArrayDeque<>(2)).push(cell);
    }

    /**
     * Grows the file if needed, so that this many bytes fit after the last cell. Returns false if that is impossible.
     */
    private boolean growBy(int bytes) {
        int size = content.capacity();
        if (end + bytes <= size) {
            return true;
        }
        try {
            if (end + bytes > memory.largest()) {
                throw new IOException("the file has its largest size");
            }
            content = memory.growTo(Math.clamp(size + Math.min(size, LARGEST_STEP), end + bytes, memory.largest()));
            return true;
        } catch (IOException e) {
            if (!wasFull) {
                wasFull = true;
                problems.accept("some leases may not be saved: " + e);
            }
            return false;
        }
    }
}
