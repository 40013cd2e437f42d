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
 * Records of bytes in memory that outlives the process. The process may die between any two instructions. The next one
 * then reads each record as it was before or after the interrupted call, or not at all. Thread-safe.
 *
 * <pre>
 * head: "HOLDFAST" (8) version (4) marker (8) clocks (32), filled up to one unit
 * cell: marker (8) checksum of the rest (4) length (4) record number (8) write number (8) bytes, filled up to units
 * </pre>
 *
 * <p>A write fills a free cell, and then erases the marker of the record's old cell. So an outdated copy never outlives
 * the call, and cannot stand in for a damaged one. The marker is random, so no caller's text can pass for a cell.
 */
final class LeaseFile {

    /** Raise it with each change of this layout or of {@link SavedLease}. Each version ignores the files of others. */
    static final int VERSION = 1;

    /** In bytes. Each key of a sidecar fits with the longest note, and two files fit into the sidecar's volume. */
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

    /** A caller waits while the file grows, and this much takes a fraction of a millisecond. */
    private static final int LARGEST_STEP = 128 << 10;

    private final Memory memory;
    private final long marker;
    private final Consumer<String> problems;
    private final CRC32C checksum = new CRC32C();

    /** The offsets of free cells, by their size. No list is empty. */
    private final TreeMap<Integer, Deque<Integer>> free = new TreeMap<>();

    private ByteBuffer content;
    private int end = UNIT;
    private long writes;
    private boolean wasFull;
    private volatile boolean closed;

    /** The memory of a file. */
    interface Memory {
        /** All of it, after zeros were added up to this size. No later write into the result can fail. */
        ByteBuffer growTo(int size) throws IOException;

        /** In bytes, a multiple of the unit. */
        default int largest() {
            return LARGEST;
        }

        /** Follows each write into the buffer. */
        default void changed(int at, int length) {}

        /** Writes the file again if another program has changed it. Returns whether it is intact now. */
        default boolean repair() {
            return true;
        }
    }

    /**
     * Begins an empty file.
     *
     * @param clocks identifies the origins of the clocks
     * @param marker a random number
     * @param problems learns of the first record that finds no room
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
     * The undamaged records of a file, in the order of their first writes.
     *
     * @param problems learns why the whole file is ignored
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

    /** From now on the file does not change. */
    synchronized void close() {
        closed = true;
    }

    /** Whether the next process will read all records. */
    synchronized boolean repair() {
        return !closed && memory.repair();
    }

    /** The place of a record that is not written yet. */
    Place newPlace() {
        return new Place();
    }

    /** Where one record is. */
    final class Place {
        private long record;
        private int size;

        /** 0 while the record is not in the file. */
        private volatile int at;

        private Place() {}

        /**
         * Replaces the record. Without room, erases it.
         *
         * @return false if the record is {@linkplain #isLeftBehind left behind} as it was
         */
        boolean write(byte[] bytes) {
            synchronized (LeaseFile.this) {
                if (closed) {
                    return at == 0;
                }
                int needed = Math.ceilDiv(BYTES_AT + bytes.length, UNIT) * UNIT;
                if (!move(bytes, needed)) {
                    erase(); // Its own cell may be the only room.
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

        /** Whether the file was closed with this record in it. The next process may read it. */
        boolean isLeftBehind() {
            return closed && at != 0;
        }
    }

    private void giveBack(int cell, int size) {
        free.computeIfAbsent(size, _ -> new ArrayDeque<>(2)).push(cell);
    }

    /** Whether so many bytes after the last cell can be written. */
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
