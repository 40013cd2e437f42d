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
 * The locks for which this pod has had a worker, one on each line of a file. A standby has no saved lease, so its
 * next sidecar would otherwise take the lock for workers that have gone. Thread-safe.
 */
public final class SeenWorkers {

    private static final Logger log = LoggerFactory.getLogger("state");

    /** In bytes. The application can write to the same directory. */
    private static final int LARGEST = 64 << 10;

    /** Follows the name on a second line, which version 0.0.5 takes for another lock. */
    private static final String ONCE = " once";

    private final Optional<Path> file;
    private final Map<String, History> histories = new ConcurrentSkipListMap<>();

    /** The first polls of many locks come at once, and need only one write. */
    private final AtomicBoolean isWritePending = new AtomicBoolean();

    SeenWorkers(Optional<Path> file) {
        this.file = file;
        file.filter(path -> Files.isRegularFile(path, NOFOLLOW_LINKS)).ifPresent(this::read);
    }

    /** Lacks the locks that have had no worker. */
    public Map<String, History> histories() {
        return Map.copyOf(histories);
    }

    /** Never blocks. */
    public void put(String lock, History now) {
        History before = now == History.NONE ? histories.remove(lock) : histories.put(lock, now);
        if (now != (before == null ? History.NONE : before) && !isWritePending.getAndSet(true)) {
            file.ifPresent(path -> Thread.ofVirtual().name("save-workers").start(() -> write(path)));
        }
    }

    private void read(Path path) {
        try (InputStream in = Files.newInputStream(path)) {
            List<String> lines =
                    new String(in.readNBytes(LARGEST), UTF_8).lines().toList();
            lines.stream().filter(line -> !line.endsWith(ONCE)).forEach(lock -> histories.put(lock, History.LASTING));
            histories.replaceAll((lock, history) -> lines.contains(lock + ONCE) ? History.ONCE : history);
        } catch (IOException e) {
            log.warn("cannot read which locks have had workers: {}", e.toString());
        }
    }

    /** Each call writes the latest state, so their order does not matter. */
    private synchronized void write(Path path) {
        isWritePending.set(false);
        StringBuilder text = new StringBuilder();
        histories.forEach(
                (lock, history) -> text.append(lock + '\n' + (history == History.ONCE ? lock + ONCE + '\n' : "")));
        try {
            Files.writeString(path, text, CREATE, TRUNCATE_EXISTING, NOFOLLOW_LINKS);
        } catch (IOException e) {
            log.warn("cannot save which locks have had workers: {}", e.toString());
        }
    }
}
