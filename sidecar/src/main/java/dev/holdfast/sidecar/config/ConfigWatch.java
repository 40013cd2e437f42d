package dev.holdfast.sidecar.config;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.contract.SidecarFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls the mounted configuration files every two seconds on its own thread, and rereads those that have changed. The
 * kubelet updates the lock files within a minute, and the pod's labels and {@code resign.holdfast.dev/<lock>}
 * annotations within about a second. If a new configuration is invalid, the watch logs that once and keeps the old one.
 */
public final class ConfigWatch implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger("config");
    private static final Duration PERIOD = Duration.ofSeconds(2);

    private final Path directory;
    private final Path lockFolder;
    private final BiConsumer<LockConfig, LockConfig> onChange;
    private final BiConsumer<String, ResignRequest> onResign;
    private final Consumer<Optional<Map<String, String>>> onLabels;
    private final Map<String, LockConfig> known = new HashMap<>();
    private final Map<String, String> annotations = new HashMap<>();
    private final Map<Path, Version> versions = new HashMap<>();
    private final Thread thread = Thread.ofVirtual().name("config-watch").unstarted(this::run);
    private @Nullable Version folder;
    private List<Path> files = List.of();
    private List<String> logged = List.of();

    /**
     * Creates a watch. It does not poll before {@link #start}.
     *
     * @param onChange receives the old and the new configuration of a lock whose settings or clusters changed. It
     *     throws an {@link IllegalArgumentException} if the new configuration is invalid
     * @param onResign receives the name of a lock that this pod must hand over, and the request
     * @param onLabels receives the pod's labels whenever their file has changed; empty if it has gone
     */
    public ConfigWatch(
            SidecarConfig config,
            BiConsumer<LockConfig, LockConfig> onChange,
            BiConsumer<String, ResignRequest> onResign,
            Consumer<Optional<Map<String, String>>> onLabels) {
        this.directory = config.directory();
        this.lockFolder = config.lockFolder();
        this.onChange = onChange;
        this.onResign = onResign;
        this.onLabels = onLabels;
        config.locks().forEach(lock -> known.put(lock.lock().name(), lock));
    }

    /**
     * Reads the pod's labels immediately. Call it before {@link #start}. Any error in them is logged by the first poll.
     */
    public void readFirstLabels() {
        readLabels(new ArrayList<>());
    }

    public void start() {
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private void run() {
        try {
            while (true) {
                Thread.sleep(PERIOD);
                List<String> mistakes = new ArrayList<>();
                readLocks(mistakes);
                readLabels(mistakes);
                known.keySet().forEach(lock -> readAnnotation(lock, mistakes));
                mistakes.stream()
                        .filter(mistake -> !logged.contains(mistake))
                        .forEach(mistake -> log.atError()
                                .addKeyValue("reason", mistake)
                                .log("invalid configuration change ignored"));
                logged = mistakes;
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void readLocks(List<String> mistakes) {
        try {
            Version now = Version.of(lockFolder);
            if (!now.equals(folder)) {
                files = SidecarConfig.files(lockFolder);
                folder = now;
            }
        } catch (IOException | IllegalArgumentException e) {
            mistakes.add(lockFolder + " cannot be read: " + e.getMessage());
        }
        // An error in one file does not affect the others.
        files.forEach(file -> readLock(file, mistakes));
    }

    private void readLock(Path file, List<String> mistakes) {
        try {
            // Reads the version before the file. If the file changes in between, the next poll reads it again.
            Version version = Version.of(file);
            if (version.equals(versions.get(file))) {
                return;
            }
            LockConfig now = LockConfig.read(directory, file);
            LockConfig before = known.get(now.lock().name());
            if (before == null) {
                mistakes.add("lock " + now.lock().name() + " is new; restart the workload's pods to use it");
            } else if (now.mode() != before.mode() || !now.hasTheNodesOf(before)) {
                mistakes.add("the mode or the Redis nodes of lock " + now.lock().name()
                        + " changed; restart the workload's pods to apply the change");
            } else if (!now.cluster().equals(before.cluster())) {
                mistakes.add("the name of this cluster in lock " + now.lock().name()
                        + " changed; restart the workload's pods to apply the change");
            } else {
                if (!now.hasTheSettingsOf(before)) {
                    onChange.accept(before, now);
                    known.put(now.lock().name(), now);
                }
                versions.put(file, version);
            }
        } catch (IOException e) {
            mistakes.add(file + " cannot be read: " + e);
        } catch (RuntimeException e) {
            mistakes.add(String.valueOf(e.getMessage()));
        }
    }

    private void readLabels(List<String> mistakes) {
        Path file = directory.resolve(SidecarFiles.LABELS);
        try {
            Version version = Version.of(file);
            if (!version.equals(versions.get(file))) {
                onLabels.accept(Optional.of(PodLabels.parse(Files.readString(file))));
                versions.put(file, version);
            }
        } catch (NoSuchFileException _) {
            if (versions.remove(file) != null) {
                onLabels.accept(Optional.empty());
            }
        } catch (IOException e) {
            mistakes.add(file + " cannot be read: " + e);
        } catch (IllegalArgumentException e) {
            mistakes.add(file + ": " + e.getMessage());
        }
    }

    private void readAnnotation(String lock, List<String> mistakes) {
        Path file = directory.resolve(SidecarFiles.resignRequest(lock));
        try {
            Version version = Version.of(file);
            if (version.equals(versions.get(file))) {
                return;
            }
            String text = Files.readString(file).strip();
            versions.put(file, version);
            // The kubelet rewrites this file when any annotation changes, so unchanged text is not a new request.
            if (text.equals(annotations.put(lock, text)) || text.isEmpty()) {
                return;
            }
            ResignRequest.parse(text)
                    .ifPresentOrElse(
                            request -> onResign.accept(lock, request),
                            () -> mistakes.add(PodContract.resignAnnotation(lock) + " is \"" + text
                                    + "\"; write \"<fencing token> <pod>\""));
        } catch (NoSuchFileException _) {
            // The pod has no such files, or the sidecar runs outside a cluster.
        } catch (IOException e) {
            mistakes.add(file + " cannot be read: " + e);
        }
    }

    /** The attributes that reveal a change of a file or directory, at a much lower cost than reading its content. */
    private record Version(@Nullable Object file, FileTime modified, long size) {

        static Version of(Path path) throws IOException {
            BasicFileAttributes attributes = Files.readAttributes(path, BasicFileAttributes.class);
            return new Version(attributes.fileKey(), attributes.lastModifiedTime(), attributes.size());
        }
    }
}
