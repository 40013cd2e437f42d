package dev.holdfast.redlock.internal.store;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** An in-memory directory for {@link SavedLeases}, with the real file format. */
public final class FakeDirectory {

    static final byte[] CLOCKS = new byte[LeaseFile.CLOCK_ID_BYTES];

    public final List<String> problems = new ArrayList<>();

    /** No file grows beyond this many bytes. */
    public int maxFileBytes = Integer.MAX_VALUE;

    private HeapStorage lastFile = new HeapStorage();
    private long files;

    /** What the next process gets. Earlier processes keep writing to their own files, which no process reads. */
    public SavedLeases open() {
        List<byte[]> earlier = files == 0 ? List.of() : read(bytes());
        return new SavedLeases(earlier, newFile(), () -> {});
    }

    public LeaseFile newFile() {
        lastFile = new HeapStorage();
        try {
            return new LeaseFile(lastFile, CLOCKS, ++files * 0x9E3779B97F4A7C15L, problems::add);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A copy of the last file. */
    public byte[] bytes() {
        return lastFile.bytes.clone();
    }

    public List<byte[]> read(byte[] file) {
        return LeaseFile.read(ByteBuffer.wrap(file), CLOCKS, problems::add);
    }

    private final class HeapStorage implements LeaseFile.Storage {
        private byte[] bytes = {};

        @Override
        public ByteBuffer growTo(int size) throws IOException {
            if (size > maxFileBytes) {
                throw new IOException("No space left on device");
            }
            bytes = Arrays.copyOf(bytes, size);
            return ByteBuffer.wrap(bytes);
        }
    }
}
