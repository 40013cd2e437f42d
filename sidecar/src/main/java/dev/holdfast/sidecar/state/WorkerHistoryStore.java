package dev.holdfast.sidecar.state;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;

import dev.holdfast.sidecar.workers.WorkerReport.History;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records in a file, one per line, the locks for which this pod has had a worker. After a sidecar restart, this
 * distinguishes a pod whose workers have all exited, which should leave the lock to other pods, from one that never
 * uses workers. The saved leases cannot show that, because a standby has none. Thread-safe.
 */
public final class WorkerHistoryStore {

    private static final Logger log = LoggerFactory.getLogger("state");

    /** Limits how much of the file is read, because the application can write to the same directory. */
    private static final int MAX_FILE_BYTES = 64 << 10;

    /**
     * The suffix that marks, in the history file, a lock whose workers were all {@code holdfast-run --once}. Such a
     * lock has two lines: its name, and its name with this suffix.
     */
    private static final String RUN_ONCE_LINE_SUFFIX = " once";

    private final Optional<Path> file;
    private final Map<String, History> workerHistoryByLock = new ConcurrentSkipListMap<>();

    /** Coalesces writes of the file, because the first polls of many locks arrive at once. */
    private final AtomicBoolean isWritePending = new AtomicBoolean();

    WorkerHistoryStore(Optional<Path> file) {
        this.file = file;
        file.filter(path -> Files.isRegularFile(path, NOFOLLOW_LINKS)).ifPresent(this::read);
    }

    /** The worker history by lock name. Locks that have had no worker are omitted. */
    public Map<String, History> workerHistoryByLock() {
        return Map.copyOf(workerHistoryByLock);
    }

    /** Sets a lock's worker history, and saves the file in the background if it has changed. Never blocks. */
    public void put(String lock, History updated) {
        History before =
                updated == History.NONE ? workerHistoryByLock.remove(lock) : workerHistoryByLock.put(lock, updated);
        if (updated != (before == null ? History.NONE : before) && !isWritePending.getAndSet(true)) {
            file.ifPresent(path -> Thread.ofVirtual().name("save-workers").start(() -> write(path)));
        }
    }

    private void read(Path path) {
        try (InputStream in = Files.newInputStream(path)) {
            List<String> lines =
                    new String(in.readNBytes(MAX_FILE_BYTES), UTF_8).lines().toList();
            lines.stream()
                    .filter(line -> !line.endsWith(RUN_ONCE_LINE_SUFFIX))
                    .forEach(lock -> workerHistoryByLock.put(lock, History.LONG_RUNNING));
            workerHistoryByLock.replaceAll(
                    (lock, history) -> lines.contains(lock + RUN_ONCE_LINE_SUFFIX) ? History.ONE_SHOT_ONLY : history);
        } catch (IOException e) {
            log.warn("cannot read which locks have had workers: {}", e.toString());
        }
    }

    /** Writes the file. Each call writes the latest state, so the order of concurrent calls does not matter. */
    private synchronized void write(Path path) {
        isWritePending.set(false);
        StringBuilder text = new StringBuilder();
        workerHistoryByLock.forEach((lock, history) -> text.append(
                lock + '\n' + (history == History.ONE_SHOT_ONLY ? lock + RUN_ONCE_LINE_SUFFIX + '\n' : "")));
        try {
            Files.writeString(path, text, CREATE, TRUNCATE_EXISTING, NOFOLLOW_LINKS);
        } catch (IOException e) {
            log.warn("cannot save which locks have had workers: {}", e.toString());
        }
    }
}
