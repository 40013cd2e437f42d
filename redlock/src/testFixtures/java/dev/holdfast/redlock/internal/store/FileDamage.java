package dev.holdfast.redlock.internal.store;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;

/** The ways in which an application can corrupt a file in the pod's shared memory. */
public enum FileDamage {
    DELETED,
    TRUNCATED,
    HALVED,
    ZEROED,
    REPLACED_BY_OLD_COPY,
    OVERWRITTEN_BY_OLD_COPY,
    /** As {@code cp -p} does it. */
    OVERWRITTEN_WITH_OLD_TIME,
    REPLACED_BY_DIRECTORY;

    /** Changes the file. Some cases write {@code oldCopy}, an earlier content of it. */
    public void applyTo(Path file, byte[] oldCopy) throws IOException {
        switch (this) {
            case DELETED -> Files.delete(file);
            case TRUNCATED -> Files.write(file, new byte[0]);
            case HALVED -> {
                try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
                    open.setLength(open.length() / 2);
                }
            }
            case ZEROED -> Files.write(file, new byte[oldCopy.length]);
            case REPLACED_BY_OLD_COPY ->
                Files.move(Files.write(file.resolveSibling("copy"), oldCopy), file, ATOMIC_MOVE);
            case OVERWRITTEN_BY_OLD_COPY, OVERWRITTEN_WITH_OLD_TIME -> {
                var written = Files.getLastModifiedTime(file);
                awaitLaterFileTime(file.resolveSibling("clock"));
                Files.write(file, oldCopy);
                if (this == OVERWRITTEN_WITH_OLD_TIME) {
                    Files.setLastModifiedTime(file, written);
                }
            }
            case REPLACED_BY_DIRECTORY -> {
                Files.delete(file);
                Files.createDirectory(file);
            }
        }
    }

    /** The times of files advance in ticks, so they cannot tell a write from one that was just before it. */
    private static void awaitLaterFileTime(Path scratch) throws IOException {
        Instant later = Instant.now().plusMillis(20);
        await().pollInterval(Duration.ofMillis(5))
                .until(() -> Files.getLastModifiedTime(Files.writeString(scratch, "."))
                        .toInstant()
                        .isAfter(later));
        Files.delete(scratch);
    }
}
