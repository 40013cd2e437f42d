package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The ways in which the program in {@code benchmarks/elector} elects a leader. */
record Elector(String name, String namespace, String timings) implements Contestant {
    static final Elector HOLDFAST = new Elector("Holdfast", "benchmark-holdfast", "");

    /** Its sidecar has the CPU request of an upgraded installation. */
    static final Elector SMALL_REQUEST = new Elector("Holdfast, 10m", "benchmark-small", "");

    /** Its Redis nodes request the CPU that docs/sizing.md asks for. */
    static final Elector SIZED_REDIS = new Elector("Holdfast, Redis with 250m", "benchmark-sized", "");

    /** Its sidecars request only 10m, so that the scheduler finds room for more than 1,000 elections. */
    static final Elector CROWDED = new Elector("Holdfast, Redis with 250m, sidecars with 10m", "benchmark-crowded", "");

    /** Its Mutex lock has no {@code maxLeaseDuration}, as in a namespace that predates that field. */
    static final Elector UNLIMITED_MUTEX = new Elector("Holdfast, whole quarantine", "benchmark-unlimited", "");

    static final Elector DEFAULTS = new Elector(
            "client-go, its defaults", "benchmark-defaults", "-lease=15s -renew-deadline=10s -retry-period=2s");

    /** It has Holdfast's lease, and renews as often. */
    static final Elector EQUAL = new Elector(
            "client-go, equal timings", "benchmark-equal", "-lease=10s -renew-deadline=5s -retry-period=3333ms");

    static final List<Contestant> ALL = List.of(DEFAULTS, EQUAL, HOLDFAST);

    /** Returns the path of the program. */
    static Path build(Path home) {
        CommandLine.bash(home, "CGO_ENABLED=0 go build -C elector -trimpath -o ../target/elector")
                .output();
        return home.resolve("target/elector").toAbsolutePath();
    }

    boolean hasSidecar() {
        return timings.isEmpty();
    }

    boolean hasSmallRequest() {
        return equals(SMALL_REQUEST) || equals(CROWDED);
    }

    boolean hasOwnRedis() {
        return equals(SIZED_REDIS) || equals(CROWDED);
    }

    @Override
    public Optional<String> missing() {
        return Executables.missing("go");
    }
}
