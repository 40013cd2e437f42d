package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The Go module redsync with go-redis, in a separate process that measures the times. */
record Redsync(Path home) implements Contestant {
    static final String BUILD_COMMAND = "go build -C go -o ../target/go-pairs";

    @Override
    public String name() {
        return "redsync";
    }

    @Override
    public Optional<String> unavailableReason() {
        return Executables.missing("go");
    }

    @Override
    public void prepare(Testbed testbed) throws Exception {
        CommandLine.bash(home, BUILD_COMMAND).output();
    }

    @Override
    public PairLoop openPairLoop(Testbed testbed) throws IOException {
        return SubprocessPairLoop.start(
                testbed, CommandLine.of(home.resolve("target/go-pairs").toString(), "LIBRARY"));
    }
}
