package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.median;

import dev.holdfast.kit.TemporaryFolders;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Benchmark of a sidecar's memory, its time to the first response, and its idle CPU usage. */
record SidecarFootprintBenchmark(Contestants allContestants, SidecarImage image) implements Row {

    private record NodeSetup(List<Integer> ports, boolean usesTls) {}

    @Override
    public String name() {
        return "footprint";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var missing = image.unavailableReason();
        var how = missing.map(reason -> "Left out: " + reason)
                .orElse(
                        "The sidecar leads one lock with a lease of 10 s, and patches its pod condition over TLS. Its pod runs, and the application makes no calls."
                                + " It runs outside a container, with the Java, options and archive of its image. Memory"
                                + " after 20 s, then idle load over 20 s. The target counts the worst line. The sidecar requests 1 % of a core.");
        var lines = new ArrayList<List<String>>();
        var sets = new ArrayList<List<SidecarInPod.Sample>>();
        if (missing.isEmpty() && present.contains(allContestants.holdfast)) {
            var five = Stream.concat(testbed.redisPorts().stream(), testbed.spareRedisPorts().stream())
                    .toList();
            for (var nodes : List.of(
                    new NodeSetup(testbed.redisPorts(), true),
                    new NodeSetup(five, true),
                    new NodeSetup(testbed.redisPorts(), false))) {
                var samples = new ArrayList<SidecarInPod.Sample>();
                for (var i = 0; i < (quick ? 1 : 3); i++) {
                    samples.add(sample(testbed, nodes));
                }
                lines.add(tableRow(nodes, samples));
                sets.add(samples);
            }
        }
        return new Section(
                "The sidecar's footprint",
                how,
                List.of("nodes", "RSS MiB", "of it written", "first answer s", "idle, % of a core", "runs"),
                lines,
                sets.isEmpty() ? List.of() : verdicts(sets));
    }

    private SidecarInPod.Sample sample(Testbed testbed, NodeSetup nodes) throws Exception {
        var set = SidecarInPod.createSet(nodes.ports());
        var folder = Files.createTempDirectory("holdfast-footprint");
        try (var apiServer = FakeApiServer.start(folder)) {
            return new SidecarInPod(image, folder, set, nodes.usesTls(), apiServer).sample(testbed);
        } finally {
            TemporaryFolders.delete(folder);
        }
    }

    private static List<String> tableRow(NodeSetup nodes, List<SidecarInPod.Sample> samples) {
        return List.of(
                nodes.ports().size() + (nodes.usesTls() ? ", with TLS" : ", without TLS"),
                number("%.1f", median(samples, sample -> sample.memory().resident() / 1024.0)),
                number("%.1f", median(samples, sample -> sample.memory().dirty() / 1024.0)),
                number("%.2f", median(samples, SidecarInPod.Sample::firstResponseSeconds)),
                number("%.2f", median(samples, SidecarInPod.Sample::idlePercent)),
                Integer.toString(samples.size()));
    }

    private static List<Verdict> verdicts(List<List<SidecarInPod.Sample>> sets) {
        return List.of(Target.IDLE_LOAD.evaluate(worst(sets, SidecarInPod.Sample::idlePercent)));
    }

    private static double worst(List<List<SidecarInPod.Sample>> sets, ToDoubleFunction<SidecarInPod.Sample> of) {
        return sets.stream().mapToDouble(samples -> median(samples, of)).max().orElseThrow();
    }

    private static String number(String format, double value) {
        return String.format(Locale.ROOT, format, value);
    }
}
