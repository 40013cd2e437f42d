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
 * kubelet updates the lock files within a minute (sooner if the operator prompts it), and the pod's labels and {@code resign.holdfast.dev/<lock>}
 * annotations within about a second. If a new configuration is invalid, the watch logs that once and keeps the old one.
 */
public final class ConfigWatch implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger("config");
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);

    private final Path directory;
    private final Path lockFolder;
    private final BiConsumer<LockConfig, LockConfig> onLockConfigChanged;
    private final BiConsumer<String, ResignRequest> onResignRequest;
    private final Consumer<Optional<Map<String, String>>> onLabelsChanged;
    private final Map<String, LockConfig> configByLock = new HashMap<>();
    private final Map<String, String> resignAnnotationByLock = new HashMap<>();
    private final Map<Path, FileVersion> lastReadVersionByFile = new HashMap<>();
    private final Thread thread = Thread.ofVirtual().name("config-watch").unstarted(this::run);
    private @Nullable FileVersion lockFolderVersion;
    private List<Path> lockFiles = List.of();
    private List<String> errorsOfPreviousPoll = List.of();

    /**
     * Creates a watch. It does not poll before {@link #start}.
     *
     * @param onLockConfigChanged receives the old and the new configuration of a lock whose settings or clusters changed. It
     *     throws an {@link IllegalArgumentException} if the new configuration is invalid
     * @param onResignRequest receives the name of a lock that this pod must hand over, and the request
     * @param onLabelsChanged receives the pod's labels whenever their file has changed; empty if it has gone
     */
    public ConfigWatch(
            SidecarConfig config,
            BiConsumer<LockConfig, LockConfig> onLockConfigChanged,
            BiConsumer<String, ResignRequest> onResignRequest,
            Consumer<Optional<Map<String, String>>> onLabelsChanged) {
        this.directory = config.configDirectory();
        this.lockFolder = config.lockFolder();
        this.onLockConfigChanged = onLockConfigChanged;
        this.onResignRequest = onResignRequest;
        this.onLabelsChanged = onLabelsChanged;
        config.locks().forEach(lock -> configByLock.put(lock.lock().name(), lock));
    }

    /**
     * Reads the pod's labels immediately. Call it before {@link #start}. Any error in them is logged by the first poll.
     */
    public void readInitialLabels() {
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
                Thread.sleep(POLL_INTERVAL);
                List<String> errors = new ArrayList<>();
                readLocks(errors);
                readLabels(errors);
                configByLock.keySet().forEach(lock -> readResignAnnotation(lock, errors));
                errors.stream()
                        .filter(error -> !errorsOfPreviousPoll.contains(error))
                        .forEach(error ->
                                log.atError().addKeyValue("reason", error).log("invalid configuration change ignored"));
                errorsOfPreviousPoll = errors;
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void readLocks(List<String> errors) {
        try {
            FileVersion current = FileVersion.of(lockFolder);
            if (!current.equals(lockFolderVersion)) {
                lockFiles = SidecarConfig.listLockFiles(lockFolder);
                lockFolderVersion = current;
            }
        } catch (IOException | IllegalArgumentException e) {
            errors.add(lockFolder + " cannot be read: " + e.getMessage());
        }
        // An error in one file does not affect the others.
        lockFiles.forEach(file -> readLock(file, errors));
    }

    private void readLock(Path file, List<String> errors) {
        try {
            // Read the file's attributes, such as its modification time, before its content. If the file changes in
            // between, the next poll then sees new attributes, and reads the file again.
            FileVersion version = FileVersion.of(file);
            if (version.equals(lastReadVersionByFile.get(file))) {
                return;
            }
            LockConfig current = LockConfig.read(directory, file);
            LockConfig before = configByLock.get(current.lock().name());
            if (before == null) {
                errors.add("lock " + current.lock().name() + " is new; restart the workload's pods to use it");
            } else if (current.mode() != before.mode() || !current.hasSameRedisNodesAs(before)) {
                errors.add("the mode or the Redis nodes of lock "
                        + current.lock().name() + " changed; restart the workload's pods to apply the change");
            } else if (!current.cluster().equals(before.cluster())) {
                errors.add("the name of this cluster in lock " + current.lock().name()
                        + " changed; restart the workload's pods to apply the change");
            } else {
                if (!current.hasSameSettingsAs(before)) {
                    onLockConfigChanged.accept(before, current);
                    configByLock.put(current.lock().name(), current);
                }
                lastReadVersionByFile.put(file, version);
            }
        } catch (IOException e) {
            errors.add(file + " cannot be read: " + e);
        } catch (RuntimeException e) {
            errors.add(String.valueOf(e.getMessage()));
        }
    }

    private void readLabels(List<String> errors) {
        Path file = directory.resolve(SidecarFiles.LABELS);
        try {
            FileVersion version = FileVersion.of(file);
            if (!version.equals(lastReadVersionByFile.get(file))) {
                onLabelsChanged.accept(Optional.of(PodLabels.parse(Files.readString(file))));
                lastReadVersionByFile.put(file, version);
            }
        } catch (NoSuchFileException _) {
            if (lastReadVersionByFile.remove(file) != null) {
                onLabelsChanged.accept(Optional.empty());
            }
        } catch (IOException e) {
            errors.add(file + " cannot be read: " + e);
        } catch (IllegalArgumentException e) {
            errors.add(file + ": " + e.getMessage());
        }
    }

    private void readResignAnnotation(String lock, List<String> errors) {
        Path file = directory.resolve(SidecarFiles.resignRequest(lock));
        try {
            FileVersion version = FileVersion.of(file);
            if (version.equals(lastReadVersionByFile.get(file))) {
                return;
            }
            String text = Files.readString(file).strip();
            lastReadVersionByFile.put(file, version);
            // The kubelet rewrites this file when any annotation changes, so unchanged text is not a new request.
            if (text.equals(resignAnnotationByLock.put(lock, text)) || text.isEmpty()) {
                return;
            }
            ResignRequest.parse(text)
                    .ifPresentOrElse(
                            request -> onResignRequest.accept(lock, request),
                            () -> errors.add(PodContract.resignAnnotation(lock) + " is \"" + text
                                    + "\"; write \"<fencing token> <pod>\""));
        } catch (NoSuchFileException _) {
            // The pod has no such files, or the sidecar runs outside a cluster.
        } catch (IOException e) {
            errors.add(file + " cannot be read: " + e);
        }
    }

    /** The attributes that reveal a change of a file or directory, at a much lower cost than reading its content. */
    private record FileVersion(@Nullable Object fileKey, FileTime lastModified, long size) {

        static FileVersion of(Path path) throws IOException {
            BasicFileAttributes attributes = Files.readAttributes(path, BasicFileAttributes.class);
            return new FileVersion(attributes.fileKey(), attributes.lastModifiedTime(), attributes.size());
        }
    }
}
