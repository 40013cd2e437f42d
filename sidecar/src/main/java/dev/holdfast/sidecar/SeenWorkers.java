package dev.holdfast.sidecar;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Leader locks for which this pod has ever had a worker, one on each line of a file. A standby has no saved lease, so its
 * next sidecar would otherwise take the lock for workers that have gone. Thread-safe.
 */
final class SeenWorkers {

    private static final Logger log = LoggerFactory.getLogger("state");

    /** In bytes. The application can write to the same directory. */
    private static final int LARGEST = 64 << 10;

    private final Optional<Path> file;
    private final Set<String> locks = ConcurrentHashMap.newKeySet();

    SeenWorkers(Optional<Path> file) {
        this.file = file;
        file.filter(path -> Files.isRegularFile(path, NOFOLLOW_LINKS)).ifPresent(this::read);
    }

    Set<String> locks() {
        return Set.copyOf(locks);
    }

    /** Never blocks. */
    void add(String lock) {
        if (locks.add(lock)) {
            file.ifPresent(path -> Thread.ofVirtual().name("save-workers").start(() -> append(path, lock)));
        }
    }

    private void read(Path path) {
        try (InputStream in = Files.newInputStream(path)) {
            new String(in.readNBytes(LARGEST), UTF_8).lines().forEach(locks::add);
        } catch (IOException e) {
            log.warn("cannot read which locks have had workers: {}", e.toString());
        }
    }

    private static void append(Path path, String lock) {
        try {
            Files.writeString(path, lock + '\n', CREATE, APPEND, NOFOLLOW_LINKS);
        } catch (IOException e) {
            log.warn("cannot save that lock {} has workers: {}", lock, e.toString());
        }
    }
}
