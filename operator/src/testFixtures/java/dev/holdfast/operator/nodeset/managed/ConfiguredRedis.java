package dev.holdfast.operator.nodeset.managed;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A Redis server with only the files that a node's pod has. */
public final class ConfiguredRedis implements AutoCloseable {

    private final Path directory;
    private final int port;
    private Path executable;
    private Process process;

    /** @param files by name, as they would be mounted; {@code redis.conf} is one of them */
    public ConfiguredRedis(Path executable, Map<String, byte[]> files) throws IOException {
        this(executable, files, FreePorts.pair());
    }

    /** For an address that is known before the files are. */
    public ConfiguredRedis(Path executable, Map<String, byte[]> files, int port) throws IOException {
        this.executable = executable;
        this.directory = Files.createTempDirectory("holdfast-node");
        Files.createDirectory(directory.resolve("data"));
        this.port = port;
        mount(files);
        this.process = launch();
    }

    public int port() {
        return port;
    }

    /** Like a replaced pod, with other files and a new process. Only data on its volume stays. */
    public void replace(Map<String, byte[]> files) throws IOException {
        stopProcess();
        mount(files);
        process = launch();
    }

    /** Like a killed container, which keeps its volume. */
    public void restart() throws IOException {
        stopProcess();
        process = launch();
    }

    /** Like a pod with another image, which keeps its volume. */
    void restart(Path other) throws IOException {
        executable = other;
        restart();
    }

    Path volume() {
        return directory.resolve("data");
    }

    boolean isRunning() {
        return process.isAlive();
    }

    private void mount(Map<String, byte[]> files) throws IOException {
        for (var file : files.entrySet()) {
            Files.write(
                    directory.resolve(file.getKey()),
                    file.getKey().equals("redis.conf") ? withLocalPaths(file.getValue()) : file.getValue());
        }
    }

    private byte[] withLocalPaths(byte[] configuration) {
        return withLocalPaths(new String(configuration, UTF_8))
                .replace("port 6379", "port " + port)
                .getBytes(UTF_8);
    }

    private String withLocalPaths(String text) {
        return text.replace("/data", directory.resolve("data").toString())
                .replace("/etc/holdfast-redis", directory.toString());
    }

    /** The command of the node's container. */
    private List<String> command() throws IOException {
        boolean hasStorage = Files.readString(directory.resolve("redis.conf")).contains("appendonly yes");
        return NodeSetResources.command(hasStorage).stream()
                .map(part -> withLocalPaths(part)
                        .replace("$(command -v valkey-server || command -v redis-server)", executable.toString()))
                .toList();
    }

    private Process launch() throws IOException {
        return new ProcessBuilder(command())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("log").toFile()))
                .start();
    }

    public String log() throws IOException {
        return Files.readString(directory.resolve("log"));
    }

    public void stopProcess() {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly();
        try {
            process.waitFor(10, TimeUnit.SECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        stopProcess();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
