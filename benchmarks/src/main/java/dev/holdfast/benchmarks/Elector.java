package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A leader election implementation that the Go program in {@code benchmarks/elector} can run with.
 *
 * @param flag the value of its option {@code -elector}
 */
record Elector(String name, String namespace, String flag) implements Contestant {
    static final Elector HOLDFAST = new Elector("Holdfast", "benchmark-holdfast", "holdfast");

    static final Elector DEFAULTS = new Elector("client-go, its defaults", "benchmark-defaults", "client-go");

    /** Returns the path of the program. */
    static Path build(Path home) {
        CommandLine.bash(home, "CGO_ENABLED=0 go build -C elector -trimpath -o ../target/elector")
                .output();
        return home.resolve("target/elector").toAbsolutePath();
    }

    boolean hasSidecar() {
        return flag.equals("holdfast");
    }

    @Override
    public Optional<String> unavailableReason() {
        return Executables.missing("go");
    }
}
