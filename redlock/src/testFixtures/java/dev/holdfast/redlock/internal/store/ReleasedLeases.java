package dev.holdfast.redlock.internal.store;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.GZIPInputStream;

/** The file in which a sidecar of a released version has saved its leases, from {@code compatibility/}. */
public record ReleasedLeases(String version) {

    private static final int CLOCKS_OFFSET = 20;

    /** Reads the file as a process on its machine would, which has the clocks that the file names. */
    List<byte[]> records() throws IOException {
        Path folder = Path.of("..", "compatibility", version, "saved-leases");
        Path shared = folder.resolve("shared-memory.gz");
        byte[] file = Files.exists(shared) ? contentOf(shared) : Files.readAllBytes(folder.resolve("leases"));
        byte[] clocks = Arrays.copyOfRange(file, CLOCKS_OFFSET, CLOCKS_OFFSET + LeaseFile.CLOCK_ID_BYTES);
        return LeaseFile.read(ByteBuffer.wrap(file), clocks, problem -> {
            throw new AssertionError(problem);
        });
    }

    /** A sidecar refuses each copy of its file in shared memory. So this copy's header gets its own inode, and a later ctime. */
    private static byte[] contentOf(Path packed) throws IOException {
        Path copy = Files.createTempFile("holdfast-leases", "");
        try (InputStream in = new GZIPInputStream(Files.newInputStream(packed))) {
            ByteBuffer file = ByteBuffer.wrap(in.readAllBytes());
            file.putLong((Long) Files.getAttribute(copy, "unix:ino")).putLong(Long.MAX_VALUE);
            Files.write(copy, file.array());
            List<ByteBuffer> content = new ArrayList<>();
            new ShmFile(copy, file.capacity(), Clock.systemUTC(), content::add, problem -> {
                        throw new AssertionError(problem);
                    })
                    .close();
            return content.getFirst().array();
        } finally {
            Files.deleteIfExists(copy);
        }
    }

    List<SavedLease> leases() throws IOException {
        return records().stream()
                .map(bytes -> SavedLease.fromBytes(bytes).orElseThrow())
                .toList();
    }

    /** Returns the note that was saved with the lease of this lock. */
    public String note(String lock) throws IOException {
        return leases().stream()
                .filter(lease -> lease.lockName().equals(lock))
                .findFirst()
                .orElseThrow()
                .callerState();
    }
}
