package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The ways in which the program in {@code benchmarks/elector} elects a leader. */
record Elector(String name, String namespace, String timings) implements Contestant {
    static final Elector HOLDFAST = new Elector("Holdfast", "benchmark-holdfast", "");

    /** Its sidecar has the CPU request of an upgraded installation. */
    static final Elector SMALL_REQUEST = new Elector("Holdfast, 10m", "benchmark-small", "");

    /** Its Mutex lock has no {@code maxLeaseDuration}, as in a namespace that predates that field. */
    static final Elector UNLIMITED_MUTEX = new Elector("Holdfast, whole quarantine", "benchmark-unlimited", "");

    static final Elector DEFAULTS = new Elector(
            "client-go, its defaults", "benchmark-defaults", "-lease=15s -renew-deadline=10s -retry-period=2s");

    /** It has Holdfast's lease, and renews as often. */
    static final Elector EQUAL = new Elector(
            "client-go, equal timings", "benchmark-equal", "-lease=10s -renew-deadline=5s -retry-period=3333ms");

    static final List<Contestant> ALL = List.of(DEFAULTS, EQUAL, HOLDFAST);

    /** Returns the path of the program. */
    static Path build(Path home) throws IOException, InterruptedException {
        Executables.shell(home, "CGO_ENABLED=0 go build -C elector -trimpath -o ../target/elector");
        return home.resolve("target/elector").toAbsolutePath();
    }

    boolean hasSidecar() {
        return timings.isEmpty();
    }

    @Override
    public Optional<String> missing() {
        return Executables.missing("go");
    }
}
