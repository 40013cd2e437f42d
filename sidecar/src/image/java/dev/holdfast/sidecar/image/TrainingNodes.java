package dev.holdfast.sidecar.image;

import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import redis.embedded.core.ExecutableProvider;

/** Starts the local Redis nodes for the AOT training run. */
final class TrainingNodes {

    private static final int NODE_COUNT = 3;

    private TrainingNodes() {}

    /** Starts the Redis nodes, and returns once they can vote. They run until the build step exits. */
    static NodeSet start(Path directory, Duration maxLease)
            throws IOException, InterruptedException, UnusableNodeException {
        String server = findRedisExecutable(directory).toString();
        List<Endpoint> nodes = new ArrayList<>();
        for (int slot = 0; slot < NODE_COUNT; slot++) {
            int port = ChildProcess.freePortPair();
            ProcessBuilder command = new ProcessBuilder(
                            server, "--port", Integer.toString(port), "--bind", "127.0.0.1", "--save", "")
                    .directory(directory.toFile());
            ChildProcess.start(command, directory.resolve("redis-" + slot + ".log"))
                    .awaitLogged("Ready to accept connections");
            nodes.add(new Endpoint("127.0.0.1", port));
        }
        NodeSet set =
                NodeSet.managed("training", UUID.randomUUID().toString(), nodes, maxLease, false, Security.none());
        NodeSetAdmin.create(set);
        return set;
    }

    /**
     * Finds a Redis or Valkey executable. An installed one is preferred, because the bundled one does not run on every
     * system.
     */
    private static Path findRedisExecutable(Path directory) throws IOException {
        List<String> folders = List.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1));
        Optional<Path> installed = Stream.of("redis-server", "valkey-server")
                .flatMap(name -> folders.stream().map(folder -> Path.of(folder, name)))
                .filter(Files::isExecutable)
                .findFirst();
        return installed.isPresent()
                ? installed.get()
                : ExecutableProvider.newJarResourceProvider(directory.toFile())
                        .get()
                        .toPath();
    }
}
