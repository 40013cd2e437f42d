package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The npm package redlock with ioredis, in a separate Node process that measures the times. */
final class NodeRedlock implements Contestant {
    /**
     * How ioredis sends commands. By default, it sends each command separately. With auto-pipelining, it sends all
     * commands of one turn of the event loop together.
     */
    enum WriteMode {
        EACH,
        AUTO_PIPELINED
    }

    private final Path sources;
    private final Path installation;
    private final WriteMode writeMode;

    /** @param sources the folder with package.json, its lock file and main.mjs */
    NodeRedlock(Path sources, Path installation, WriteMode writeMode) {
        this.sources = sources;
        this.installation = installation;
        this.writeMode = writeMode;
    }

    @Override
    public String name() {
        return switch (writeMode) {
            case EACH -> "node-redlock";
            case AUTO_PIPELINED -> "node-redlock, auto-pipelining";
        };
    }

    @Override
    public Optional<String> unavailableReason() {
        return Executables.missing("node", "npm");
    }

    @Override
    public void prepare(Testbed testbed) throws Exception {
        Files.createDirectories(installation);
        var changed = false;
        for (var name : List.of("package.json", "package-lock.json", "main.mjs", "sidecar.mjs")) {
            var from = sources.resolve(name);
            var to = installation.resolve(name);
            if (!Files.exists(to) || Files.mismatch(from, to) >= 0) {
                Files.writeString(to, Files.readString(from));
                changed = true;
            }
        }
        if (changed || !Files.isDirectory(installation.resolve("node_modules"))) {
            CommandLine.of("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
                    .in(installation)
                    .timeout(CommandLine.NO_TIMEOUT)
                    .output();
        }
    }

    @Override
    public PairLoop openPairLoop(Testbed testbed) throws IOException {
        return SubprocessPairLoop.start(
                testbed, CommandLine.of("node", "main.mjs", writeMode.name()).in(installation));
    }
}
