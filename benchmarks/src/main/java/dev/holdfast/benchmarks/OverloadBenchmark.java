package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Benchmark of overload. Measures the completed work while a growing number of callers in one process request keys, up
 * to ten times a pod's limit.
 */
record OverloadBenchmark(Contestants allContestants, Path home) implements Row {
    private static final List<Integer> CALLERS = List.of(10, 100, 1000, 3000, 10_000);
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration WARM_UP = Duration.ofSeconds(10);

    /** Otherwise the first contestant would share the processors with the compiler of this process. */
    private static final Duration CLIENT_WARM_UP = Duration.ofSeconds(50);

    private static final Duration RAMP_UP_TIME = Duration.ofSeconds(2);
    private static final Duration MEASUREMENT_TIME = Duration.ofSeconds(4);
    private static final Duration RECOVERY_TIME = Duration.ofSeconds(2);
    private static final Duration PROBE_DURATION = Duration.ofMillis(500);

    /** The numbers of the two callers that do not belong to the load. */
    private static final int HOLDER_CALLER_INDEX = 0;

    private static final int PROBE_CALLER_INDEX = 1;

    private enum KeySpread {
        ONE("one key"),
        OWN("a key each");

        private final String title;

        KeySpread(String title) {
            this.title = title;
        }
    }

    /** @param recoveryLatencyRatio the time of a call after the load, as a multiple of that before it */
    private record Point(
            KeySpread keys,
            int callers,
            double rate,
            long failed,
            boolean holderKeptKey,
            double recoveryLatencyRatio,
            Optional<Cost> cost) {}

    /** @param requests to one Redis node, for each completed call */
    private record Cost(double requests, long connections, long mebibytes) {}

    @Override
    public String name() {
        return "overload";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.overHttp, ReleasedSidecar.latest(home), allContestants.etcd);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var lines = new ArrayList<List<String>>();
        var verdicts = new ArrayList<Verdict>();
        if (!quick) {
            try (var service = open(testbed, present.getFirst())) {
                measure(service, KeySpread.OWN, 64, CLIENT_WARM_UP);
            }
        }
        for (var contestant : present) {
            var points = new ArrayList<Point>();
            for (var keys : List.of(KeySpread.OWN, KeySpread.ONE)) {
                try (var service = open(testbed, contestant)) {
                    measure(service, KeySpread.OWN, 64, WARM_UP);
                    measure(service, keys, 10, MEASUREMENT_TIME);
                    for (var callers : quick ? List.of(CALLERS.getFirst(), CALLERS.getLast()) : CALLERS) {
                        points.add(measure(service, keys, callers, MEASUREMENT_TIME));
                        lines.add(tableRow(contestant, points.getLast()));
                        System.err.println(lines.getLast());
                    }
                }
            }
            if (contestant.equals(allContestants.overHttp)) {
                verdicts.addAll(evaluateTargets(points));
            }
        }
        return new Section(
                "Keys under overload",
                "Each caller is a virtual thread that repeatedly acquires its key and releases it at once. It waits up to "
                        + KeyService.ACQUIRE_TIMEOUT.toSeconds()
                        + " s for the key. The sidecar that is named after a commit is the last release. Both sidecars are called"
                        + " through the current Java client, and run with the Java options of their image, but without its class data"
                        + " archive. With etcd, each caller has its own lease. The rates depend on the processor, so compare only figures of one run."
                        + "\n\nEach row is one measurement of " + MEASUREMENT_TIME.toSeconds() + " s, which begins "
                        + RAMP_UP_TIME.toSeconds()
                        + " s after the callers start. Meanwhile, one more caller holds a different key. Then all callers are interrupted."
                        + " The column \"afterwards\" shows the median latency of a single caller "
                        + RECOVERY_TIME.toSeconds()
                        + " s later, as a multiple of its latency before the load. The column \"requests\" counts the requests to one Redis node per"
                        + " completed call. The last two columns show the sidecar's sockets and anonymous memory under load.",
                List.of(
                        "contestant",
                        "keys",
                        "callers",
                        "completed/s",
                        "failed",
                        "the holder's key",
                        "afterwards",
                        "requests",
                        "sockets",
                        "MiB"),
                lines,
                verdicts);
    }

    private KeyService open(Testbed testbed, Contestant contestant) throws Exception {
        if (contestant.equals(allContestants.etcd)) {
            return new KeyService.EtcdKeyService(testbed);
        }
        return new KeyService.SidecarKeyService(
                contestant instanceof ReleasedSidecar released
                        ? released.start(testbed, LEASE)
                        : MeasuredSidecar.start(testbed, "pod", LEASE));
    }

    private static Point measure(KeyService service, KeySpread keys, int callers, Duration time) throws Exception {
        service.prepare(callers + 2);
        var prefix = System.nanoTime() + "-";
        var before = probe(service, prefix + "before");
        var completed = new LongAdder();
        var failed = new LongAdder();
        var isOver = new AtomicBoolean();
        var holds = new CountDownLatch(1);
        var mayRelease = new CountDownLatch(1);
        try (var holders = Executors.newVirtualThreadPerTaskExecutor();
                var load = Executors.newVirtualThreadPerTaskExecutor()) {
            var isKept = holders.submit(() -> service.withKey(HOLDER_CALLER_INDEX, prefix + "held", () -> {
                holds.countDown();
                mayRelease.await();
            }));
            holds.await();
            IntStream.range(2, callers + 2)
                    .forEach(caller -> load.submit(() -> {
                        var key = prefix + (keys == KeySpread.ONE ? "hot" : caller + "-own");
                        while (!isOver.get()) {
                            (service.withKey(caller, key, () -> {}) ? completed : failed).increment();
                        }
                        return null;
                    }));
            Thread.sleep(RAMP_UP_TIME);
            var sidecar = service.measuredSidecar();
            var requests = sidecar.map(KeyService.SidecarKeyService::requests).orElse(0.0);
            completed.reset();
            var begin = System.nanoTime();
            Thread.sleep(time);
            var calls = completed.sum();
            var rate = calls * 1e9 / (System.nanoTime() - begin);
            var cost = sidecar.isPresent()
                    ? Optional.of(cost(sidecar.get(), requests, completed))
                    : Optional.<Cost>empty();
            var failures = failed.sum();
            isOver.set(true);
            load.shutdownNow();
            Thread.sleep(RECOVERY_TIME);
            var after = probe(service, prefix + "after");
            mayRelease.countDown();
            return new Point(keys, callers, rate, failures, isKept.get(), (double) after / before, cost);
        }
    }

    private static Cost cost(MeasuredSidecar sidecar, double requestsBefore, LongAdder completed) throws IOException {
        var requests = (KeyService.SidecarKeyService.requests(sidecar) - requestsBefore) / completed.sum();
        var figures = new ProcessStats(sidecar.process().pid());
        return new Cost(requests, figures.sockets(), figures.memory().dirty() / 1024);
    }

    /** Returns the median nanoseconds of one caller. */
    private static long probe(KeyService service, String key) throws InterruptedException {
        var nanos = LongStream.builder();
        var end = System.nanoTime() + PROBE_DURATION.toNanos();
        for (var begin = System.nanoTime(); begin - end < 0; begin = System.nanoTime()) {
            var isDone = service.withKey(PROBE_CALLER_INDEX, key, () -> {});
            nanos.add(isDone ? System.nanoTime() - begin : KeyService.ACQUIRE_TIMEOUT.toNanos());
        }
        return Statistics.p50Of(nanos.build().toArray());
    }

    private List<String> tableRow(Contestant contestant, Point point) {
        return List.of(
                contestant.equals(allContestants.overHttp) ? "Holdfast" : contestant.name(),
                point.keys.title,
                Integer.toString(point.callers),
                String.format(Locale.ROOT, "%.0f", point.rate),
                Long.toString(point.failed),
                point.holderKeptKey ? "kept" : "**lost**",
                String.format(Locale.ROOT, "%.1f ×", point.recoveryLatencyRatio),
                point.cost
                        .map(cost -> String.format(Locale.ROOT, "%.1f", cost.requests))
                        .orElse(""),
                point.cost.map(cost -> Long.toString(cost.connections)).orElse(""),
                point.cost.map(cost -> Long.toString(cost.mebibytes)).orElse(""));
    }

    private static List<Verdict> evaluateTargets(List<Point> points) {
        return List.of(
                Target.OVERLOAD_OF_ONE_KEY.evaluate(shareOfBest(points, KeySpread.ONE)),
                Target.OVERLOAD_OF_MANY_KEYS.evaluate(shareOfBest(points, KeySpread.OWN)),
                Target.KEYS_LOST_IN_OVERLOAD.evaluate((double)
                        points.stream().filter(point -> !point.holderKeptKey).count()),
                Target.MEMORY_IN_OVERLOAD.evaluate(maxOf(points, point -> point.cost.orElseThrow().mebibytes)),
                Target.AFTER_OVERLOAD.evaluate(Statistics.median(points, Point::recoveryLatencyRatio)));
    }

    private static double shareOfBest(List<Point> points, KeySpread keys) {
        var own = points.stream().filter(point -> point.keys == keys).toList();
        return own.getLast().rate / maxOf(own, Point::rate);
    }

    private static double maxOf(List<Point> points, ToDoubleFunction<Point> figure) {
        return points.stream().mapToDouble(figure).max().orElseThrow();
    }
}
