package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The ways in which the program in {@code benchmarks/elector} elects a leader.
 *
 * @param flag the value of its option {@code -elector}
 */
record Elector(String name, String namespace, String flag) implements Contestant {
    static final Elector HOLDFAST = new Elector("Holdfast", "benchmark-holdfast", "holdfast");

    /** Its Redis nodes request the CPU that docs/sizing.md asks for. */
    static final Elector SIZED_REDIS = new Elector("Holdfast, Redis with 250m", "benchmark-sized", "holdfast");

    /** Its sidecars request only 10m, so that the scheduler finds room for more than 1,000 elections. */
    static final Elector CROWDED =
            new Elector("Holdfast, Redis with 250m, sidecars with 10m", "benchmark-crowded", "holdfast");

    static final Elector DEFAULTS = new Elector("client-go, its defaults", "benchmark-defaults", "client-go");
    static final Elector EQUAL = new Elector("client-go, equal timings", "benchmark-equal", "client-go-equal");

    static final List<Contestant> ALL = List.of(DEFAULTS, EQUAL, HOLDFAST);

    /** Returns the path of the program. */
    static Path build(Path home) {
        CommandLine.bash(home, "CGO_ENABLED=0 go build -C elector -trimpath -o ../target/elector")
                .output();
        return home.resolve("target/elector").toAbsolutePath();
    }

    boolean hasSidecar() {
        return flag.equals("holdfast");
    }

    boolean hasSmallRequest() {
        return equals(CROWDED);
    }

    boolean hasOwnRedis() {
        return equals(SIZED_REDIS) || equals(CROWDED);
    }

    @Override
    public Optional<String> missing() {
        return Executables.missing("go");
    }
}
