package dev.holdfast.redlock.internal.store;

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
public final class LeaseFile {

    /**
     * The format version. Increment it with each change of this layout or of {@link SavedLease}. Files of any other
     * version are ignored.
     */
    static final int FORMAT_VERSION = 1;

    /**
     * The maximum file size. It is enough for a sidecar's maximum number of leases, each with a note of the maximum
     * length. Two files of this size fit into the sidecar's volume.
     */
    static final int MAX_FILE_BYTES = 6 << 20;

    static final int CLOCK_ID_BYTES = 32;

    private static final long MAGIC = 0x484f4c4446415354L;
    private static final int HEADER_VERSION_OFFSET = 8;
    private static final int CELL_MARKER_OFFSET_IN_HEADER = 12;
    private static final int HEADER_CLOCK_ID_OFFSET = 20;

    private static final int CELL_CHECKSUM_OFFSET = 8;
    private static final int CELL_LENGTH_OFFSET = 12;
    private static final int RECORD_ID_OFFSET_IN_CELL = 16;
    private static final int CELL_WRITE_NUMBER_OFFSET = 24;
    private static final int CELL_PAYLOAD_OFFSET = 32;

    private static final int CELL_ALIGNMENT_BYTES = 128;
    private static final int INITIAL_FILE_BYTES = 4 << 10;

    /**
     * The most by which the file grows at once. The caller blocks meanwhile, and this amount takes a fraction of a
     * millisecond.
     */
    private static final int MAX_GROWTH_BYTES = 128 << 10;

    private final Storage storage;

    /** The random value with which each valid cell of this file begins. */
    private final long validCellMarker;

    private final Consumer<String> warningLog;
    private final CRC32C checksum = new CRC32C();

    /** The offsets of the free cells, by cell size. No list is empty. */
    private final TreeMap<Integer, Deque<Integer>> freeCellsBySize = new TreeMap<>();

    private ByteBuffer content;
    private int endOfCellsOffset = CELL_ALIGNMENT_BYTES;
    private long writeCount;
    private boolean hasWarnedThatFileIsFull;
    private volatile boolean closed;

    /** The storage behind the file. */
    interface Storage {
        /**
         * Pads the storage with zeros to this size, and returns a buffer for all of it. No later write into that buffer
         * can fail.
         */
        ByteBuffer growTo(int size) throws IOException;

        /** The maximum size in bytes, which is a multiple of the cell alignment. */
        default int maxBytes() {
            return MAX_FILE_BYTES;
        }

        /** Called after each write into the buffer, with the range that has changed. */
        default void onWritten(int at, int length) {}

        /** Writes the file again if another program has changed it. Returns whether it is intact now. */
        default boolean repair() {
            return true;
        }
    }

    /**
     * Creates an empty file.
     *
     * @param clockId identifies the boot and the time namespace, which determine the origins of the monotonic clocks
     * @param validCellMarker a random number
     * @param warningLog receives a message the first time that a record does not fit
     */
    LeaseFile(Storage storage, byte[] clockId, long validCellMarker, Consumer<String> warningLog) throws IOException {
        this.storage = storage;
        this.validCellMarker = validCellMarker | 1; // Zero stands for an erased cell.
        this.warningLog = warningLog;
        this.content = storage.growTo(INITIAL_FILE_BYTES);
        content.putLong(0, MAGIC)
                .putInt(HEADER_VERSION_OFFSET, FORMAT_VERSION)
                .putLong(CELL_MARKER_OFFSET_IN_HEADER, this.validCellMarker)
                .put(HEADER_CLOCK_ID_OFFSET, clockId, 0, CLOCK_ID_BYTES);
        storage.onWritten(0, CELL_ALIGNMENT_BYTES);
    }

    /**
     * Reads the intact records of a file, in the order in which they were first written.
     *
     * @param warningLog receives the reason if the whole file is ignored
     */
    static List<byte[]> read(ByteBuffer file, byte[] clockId, Consumer<String> warningLog) {
        String headerProblem = headerProblem(file, clockId);
        if (!headerProblem.isEmpty()) {
            warningLog.accept("the saved leases are ignored: " + headerProblem);
            return List.of();
        }
        long validCellMarker = file.getLong(CELL_MARKER_OFFSET_IN_HEADER);
        CRC32C checksum = new CRC32C();
        Map<Long, byte[]> records = new TreeMap<>();
        Map<Long, Long> writes = new HashMap<>();
        for (int at = CELL_ALIGNMENT_BYTES; at + CELL_PAYLOAD_OFFSET <= file.capacity(); at += CELL_ALIGNMENT_BYTES) {
            int length = file.getInt(at + CELL_LENGTH_OFFSET);
            boolean isWhole = file.getLong(at) == validCellMarker
                    && length >= 0
                    && length <= file.capacity() - at - CELL_PAYLOAD_OFFSET
                    && file.getInt(at + CELL_CHECKSUM_OFFSET) == cellChecksum(checksum, file, at, length);
            long record = file.getLong(at + RECORD_ID_OFFSET_IN_CELL);
            long write = file.getLong(at + CELL_WRITE_NUMBER_OFFSET);
            if (isWhole && write > writes.getOrDefault(record, 0L)) {
                byte[] bytes = new byte[length];
                file.get(at + CELL_PAYLOAD_OFFSET, bytes);
                records.put(record, bytes);
                writes.put(record, write);
            }
        }
        return List.copyOf(records.values());
    }

    /** Returns why the file's header is unusable, or an empty string if it is valid. */
    private static String headerProblem(ByteBuffer file, byte[] clockId) {
        if (file.capacity() < CELL_ALIGNMENT_BYTES
                || file.getLong(0) != MAGIC
                || (file.getLong(CELL_MARKER_OFFSET_IN_HEADER) & 1) == 0) {
            return "their file is damaged";
        }
        if (file.getInt(HEADER_VERSION_OFFSET) != FORMAT_VERSION) {
            return "their format is " + file.getInt(HEADER_VERSION_OFFSET) + ", and this version reads format "
                    + FORMAT_VERSION;
        }
        byte[] written = new byte[CLOCK_ID_BYTES];
        file.get(HEADER_CLOCK_ID_OFFSET, written);
        return Arrays.equals(written, clockId) ? "" : "they come from another boot, machine or time namespace";
    }

    private static int cellChecksum(CRC32C checksum, ByteBuffer file, int cell, int length) {
        checksum.reset();
        checksum.update(file.slice(cell + CELL_LENGTH_OFFSET, CELL_PAYLOAD_OFFSET - CELL_LENGTH_OFFSET + length));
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
        return !closed && storage.repair();
    }

    /** Returns a handle for a new record. It occupies no space until its first write. */
    FileEntry newFileEntry() {
        return new FileEntry();
    }

    /** A handle to one record, which moves to another cell with each write. */
    public final class FileEntry {
        private long recordId;
        private int cellBytes;

        /** The offset of the record's cell; 0 while the record is not in the file. */
        private volatile int cellOffset;

        private FileEntry() {}

        /**
         * Replaces the record's content, or erases the record if the new content does not fit.
         *
         * @return false if the file is closed and still has the old content; see {@link #isLeftToNextProcess}
         */
        public boolean write(byte[] bytes) {
            synchronized (LeaseFile.this) {
                if (closed) {
                    return cellOffset == 0;
                }
                int needed =
                        Math.ceilDiv(CELL_PAYLOAD_OFFSET + bytes.length, CELL_ALIGNMENT_BYTES) * CELL_ALIGNMENT_BYTES;
                if (!writeToFreeCell(bytes, needed)) {
                    erase(); // The record's current cell may be the only free space.
                    writeToFreeCell(bytes, needed);
                }
                return true;
            }
        }

        private boolean writeToFreeCell(byte[] bytes, int needed) {
            if (!freeCellsBySize.containsKey(needed) && ensureSpaceAtEnd(needed)) {
                addFreeCell(endOfCellsOffset, needed);
                endOfCellsOffset += needed;
            }
            Map.Entry<Integer, Deque<Integer>> fitting = freeCellsBySize.ceilingEntry(needed);
            if (fitting == null) {
                return false;
            }
            int cellSize = fitting.getKey();
            int cell = fitting.getValue().pop();
            if (fitting.getValue().isEmpty()) {
                freeCellsBySize.remove(cellSize);
            }
            writeCount++;
            recordId = recordId == 0 ? writeCount : recordId;
            content.putInt(cell + CELL_LENGTH_OFFSET, bytes.length)
                    .putLong(cell + RECORD_ID_OFFSET_IN_CELL, recordId)
                    .putLong(cell + CELL_WRITE_NUMBER_OFFSET, writeCount)
                    .put(cell + CELL_PAYLOAD_OFFSET, bytes)
                    .putInt(cell + CELL_CHECKSUM_OFFSET, cellChecksum(checksum, content, cell, bytes.length))
                    .putLong(cell, validCellMarker);
            storage.onWritten(cell, CELL_PAYLOAD_OFFSET + bytes.length);
            VarHandle.storeStoreFence();
            eraseCell();
            cellBytes = cellSize;
            cellOffset = cell;
            return true;
        }

        /** Removes the record from the file. Does nothing if the file is closed. */
        public void erase() {
            synchronized (LeaseFile.this) {
                if (!closed) {
                    eraseCell();
                    cellOffset = 0;
                }
            }
        }

        private void eraseCell() {
            if (cellOffset != 0) {
                content.putLong(cellOffset, 0);
                storage.onWritten(cellOffset, Long.BYTES);
                addFreeCell(cellOffset, cellBytes);
            }
        }

        /** Whether the file was closed with this record in it, so that the next process may read it. */
        public boolean isLeftToNextProcess() {
            return closed && cellOffset != 0;
        }
    }

    private void addFreeCell(int cell, int size) {
        freeCellsBySize.computeIfAbsent(size, _ -> new ArrayDeque<>(2)).push(cell);
    }

    /**
     * Grows the file if needed, so that this many bytes fit after the last cell. Returns false if that is impossible.
     */
    private boolean ensureSpaceAtEnd(int bytes) {
        int size = content.capacity();
        if (endOfCellsOffset + bytes <= size) {
            return true;
        }
        try {
            if (endOfCellsOffset + bytes > storage.maxBytes()) {
                throw new IOException("the file has its largest size");
            }
            content = storage.growTo(
                    Math.clamp(size + Math.min(size, MAX_GROWTH_BYTES), endOfCellsOffset + bytes, storage.maxBytes()));
            return true;
        } catch (IOException e) {
            if (!hasWarnedThatFileIsFull) {
                hasWarnedThatFileIsFull = true;
                warningLog.accept("some leases may not be saved: " + e);
            }
            return false;
        }
    }
}
