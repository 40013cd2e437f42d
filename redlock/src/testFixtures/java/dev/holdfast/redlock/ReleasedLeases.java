package dev.holdfast.redlock;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** The file in which a sidecar of a released version has saved its leases, from {@code compatibility/}. */
public record ReleasedLeases(String version) {

    private static final int CLOCKS_AT = 20;

    /** Reads the file as a process on its machine would, which has the clocks that the file names. */
    List<byte[]> records() throws IOException {
        byte[] file = Files.readAllBytes(Path.of("..", "compatibility", version, "saved-leases", "leases"));
        byte[] clocks = Arrays.copyOfRange(file, CLOCKS_AT, CLOCKS_AT + LeaseFile.CLOCKS_BYTES);
        return LeaseFile.read(ByteBuffer.wrap(file), clocks, problem -> {
            throw new AssertionError(problem);
        });
    }

    List<SavedLease> leases() throws IOException {
        return records().stream()
                .map(bytes -> SavedLease.of(bytes).orElseThrow())
                .toList();
    }

    /** Returns the note that was saved with the lease of this lock. */
    public String note(String lock) throws IOException {
        return leases().stream()
                .filter(lease -> lease.lock().equals(lock))
                .findFirst()
                .orElseThrow()
                .note();
    }
}
