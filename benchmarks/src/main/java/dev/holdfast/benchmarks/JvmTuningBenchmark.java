package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.median;

import dev.holdfast.kit.TemporaryFolders;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Benchmark of what each group of JVM tuning options in the sidecar's image saves, measured by starting the sidecar
 * without that group.
 */
record JvmTuningBenchmark(Contestants allContestants, SidecarImage image) implements Row {

    private static final int STARTS = 4;
    private static final int CALLERS = 64;
    private static final Duration IDLE_MEASUREMENT_TIME = Duration.ofSeconds(60);
    private static final int LOAD_SECONDS = 10;

    private enum Figure {
        START("first answer s"),
        IDLE_MEMORY("idle MiB"),
        IDLE_CPU("idle % of a core"),
        PEAK_MEMORY("peak MiB"),
        BUSY_CPU("CPU µs for each pair");

        private final String column;

        Figure(String column) {
            this.column = column;
        }
    }

    private record Variant(List<String> omittedOptions, Map<Figure, List<Double>> samples) {

        void add(Figure figure, double value) {
            samples.computeIfAbsent(figure, _ -> new ArrayList<>()).add(value);
        }

        double typical(Figure figure) {
            return median(samples.getOrDefault(figure, List.of()), Double::doubleValue);
        }
    }

    private record Running(Variant variant, SidecarInPod.RunningSidecar sidecar) {}

    @Override
    public String name() {
        return "tuning";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        if (image.unavailableReason().isPresent() || present.isEmpty()) {
            return section("Left out: " + image.unavailableReason().orElse("it has no contestant"), List.of());
        }
        var variants = Stream.concat(
                        Stream.<List<String>>of(List.of(), List.of(), List.of("-XX:AOTCache")),
                        image.tuningOptionGroups().stream())
                .map(without -> new Variant(without, new EnumMap<>(Figure.class)))
                .toList();
        var rounds = quick ? 1 : 3;
        var folder = Files.createTempDirectory("holdfast-tuning");
        try (var apiServer = FakeApiServer.start(folder)) {
            for (var round = 0; round < rounds; round++) {
                var running = startAll(round % 2 == 0 ? variants : variants.reversed(), testbed, folder, apiServer);
                measureIdle(running);
                for (var each : running) {
                    measureLoad(each, folder);
                }
            }
        } finally {
            TemporaryFolders.delete(folder);
        }
        return section(
                "Each sidecar runs as in the row `footprint`, with the same archive, and also has a Mutex lock. It is idle for "
                        + IDLE_MEASUREMENT_TIME.toSeconds() + " s, and then " + CALLERS
                        + " callers acquire and release keys for "
                        + LOAD_SECONDS
                        + " s. Memory is anonymous memory, which the working set of a container follows. Medians of "
                        + rounds
                        + " rounds, with " + STARTS + " starts each. The first two lines differ only by noise.",
                variants.stream()
                        .map(variant -> tableRow(variant, variants.getFirst()))
                        .toList());
    }

    /** Only the last start of each variant goes on running. */
    private List<Running> startAll(List<Variant> variants, Testbed testbed, Path folder, FakeApiServer apiServer)
            throws Exception {
        var running = new ArrayList<Running>();
        for (var start = 0; start <= STARTS; start++) {
            for (var variant : variants) {
                var pod = new SidecarInPod(
                        image,
                        Files.createTempDirectory(folder, "pod"),
                        SidecarInPod.createSet(testbed.redisPorts()),
                        false,
                        apiServer);
                pod.writeLockConfig(MeasuredSidecar.LOCK, "Mutex");
                var sidecar = pod.start(testbed, variant.omittedOptions);
                if (start < STARTS) {
                    variant.add(Figure.START, sidecar.firstResponseSeconds());
                    sidecar.close();
                } else {
                    running.add(new Running(variant, sidecar));
                }
            }
        }
        return running;
    }

    /** Idle sidecars do not compete, so all are measured at once. */
    private static void measureIdle(List<Running> running) throws Exception {
        Thread.sleep(SidecarInPod.SETTLE_TIME);
        var before = running.stream()
                .mapToLong(each -> each.sidecar.figures().cpuNanos())
                .toArray();
        Thread.sleep(IDLE_MEASUREMENT_TIME);
        for (var i = 0; i < before.length; i++) {
            var figures = running.get(i).sidecar.figures();
            running.get(i)
                    .variant
                    .add(Figure.IDLE_CPU, 100.0 * (figures.cpuNanos() - before[i]) / IDLE_MEASUREMENT_TIME.toNanos());
            running.get(i).variant.add(Figure.IDLE_MEMORY, figures.memory().dirty() / 1024.0);
        }
    }

    private static void measureLoad(Running running, Path folder) throws Exception {
        try (var sidecar = running.sidecar) {
            var callers = new HttpPairLoop(new MeasuredSidecar(sidecar.process(), sidecar.port(), folder));
            var before = sidecar.figures().cpuNanos();
            double pairs = 0;
            long peak = 0;
            for (var second = 0; second < LOAD_SECONDS; second++) {
                pairs += callers.throughput(CALLERS, Duration.ofSeconds(1));
                peak = Math.max(peak, sidecar.figures().memory().dirty());
            }
            running.variant.add(Figure.PEAK_MEMORY, peak / 1024.0);
            running.variant.add(Figure.BUSY_CPU, (sidecar.figures().cpuNanos() - before) / 1e3 / pairs);
        }
    }

    private static List<String> tableRow(Variant variant, Variant whole) {
        var name = variant.omittedOptions.isEmpty() ? "nothing" : '`' + String.join(" ", variant.omittedOptions) + '`';
        var figures = Stream.of(Figure.values())
                .map(figure -> String.format(
                        Locale.ROOT,
                        "%.3g (%.2f ×)",
                        variant.typical(figure),
                        variant.typical(figure) / whole.typical(figure)));
        return Stream.concat(Stream.of(name), figures).toList();
    }

    private static Section section(String how, List<List<String>> lines) {
        var columns =
                Stream.concat(Stream.of("without"), Stream.of(Figure.values()).map(figure -> figure.column));
        return new Section("What each tuning of the sidecar saves", how, columns.toList(), lines, List.of());
    }
}
