package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.benchmarks.Rounds.Result;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;

/** Measures the time from {@code kill -9} of the holder until a waiter has the lock. */
record FailoverBenchmark(Contestants allContestants) implements Row {
    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration REDISSON_DEFAULT_LEASE = Duration.ofSeconds(30);

    @Override
    public String name() {
        return "take-over";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(
                allContestants.redissonLock,
                allContestants.redissonRedLock,
                allContestants.etcd,
                allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? new Rounds(0, 2) : new Rounds(0, 5);
        var results = rounds.alternate(
                present, contestant -> new FailoverMeasurement(contestant, testbed, LEASE), failoverMeasurement ->
                        new long[] {failoverMeasurement.takeOver()});

        var lines = new ArrayList<List<String>>();
        for (var result : results) {
            var statistics = new Statistics(result.rounds());
            var ratio = Result.of(allContestants.holdfast, results)
                    .map(ours -> (double) new Statistics(ours.rounds()).max() / statistics.max());
            lines.add(tableRow(result.contestant().name(), LEASE, statistics, ratio));
        }
        if (!quick && present.contains(allContestants.redissonLock)) {
            var once = new FailoverMeasurement(allContestants.redissonLock, testbed, REDISSON_DEFAULT_LEASE).takeOver();
            lines.add(tableRow(
                    allContestants.redissonLock.name() + ", its default watchdog",
                    REDISSON_DEFAULT_LEASE,
                    new Statistics(List.of(new long[] {once})),
                    Optional.empty()));
        }
        return new Section(
                "Take-over after kill -9 of the holder",
                rounds.measured()
                        + " kills each, in turn. The holder is a separate process that renews its lease. It is"
                        + " killed at a random moment, one to two leases after the acquisition. Redisson's watchdog"
                        + " is set to the lease here (its default is 30 s).",
                List.of(
                        "contestant",
                        "lease s",
                        "min ms",
                        "p50 ms",
                        "max ms",
                        "max − lease ms",
                        "kills",
                        "Holdfast / this, max"),
                lines,
                List.of());
    }

    private static List<String> tableRow(String name, Duration lease, Statistics statistics, Optional<Double> ratio) {
        return List.of(
                name,
                Long.toString(lease.toSeconds()),
                millis(statistics.min()),
                millis(statistics.p50()),
                millis(statistics.max()),
                signed(statistics.max() - lease.toNanos()),
                Integer.toString(statistics.count()),
                Rounds.formatRatio(ratio));
    }

    private static String signed(long nanos) {
        return (nanos < 0 ? "− " : "+ ") + millis(Math.abs(nanos));
    }

    private record FailoverMeasurement(Contestant contestant, Testbed testbed, Duration lease)
            implements AutoCloseable {
        long takeOver() throws Exception {
            var key = "take-over-" + ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE);
            var holder = startHolder(key);
            try (var client = contestant.client(testbed, lease);
                    var waiting = Executors.newSingleThreadExecutor()) {
                var taken = waiting.submit(() -> {
                    var heldLock = client.acquireBlocking(key);
                    var at = System.nanoTime();
                    heldLock.release();
                    return at;
                });
                Thread.sleep(lease.toMillis()
                        + ThreadLocalRandom.current().nextLong(Math.min(lease.toMillis(), LEASE.toMillis())));
                if (taken.isDone()) {
                    throw new IllegalStateException(contestant.name() + " lost the lock while its holder ran");
                }
                var killing = System.nanoTime();
                holder.destroyForcibly();
                return taken.get() - killing;
            } finally {
                holder.destroyForcibly();
            }
        }

        private Process startHolder(String key) throws IOException {
            var process = CommandLine.java(
                            "--enable-native-access=ALL-UNNAMED",
                            "--sun-misc-unsafe-memory-access=allow",
                            "-XX:+UseSerialGC",
                            "-XX:TieredStopAtLevel=1",
                            "-cp",
                            Jdk.classPath(),
                            HolderMain.class.getName(),
                            contestant.name(),
                            testbed.serialize(),
                            Long.toString(lease.toMillis()),
                            key)
                    .redirectErrors(ProcessBuilder.Redirect.INHERIT)
                    .start();
            testbed.killAtEnd(process);
            var reader = process.inputReader(UTF_8);
            for (var line = reader.readLine(); !HolderMain.HELD.equals(line); line = reader.readLine()) {
                if (line == null) {
                    throw new IOException("the holder of " + contestant.name() + " ended");
                }
            }
            return process;
        }

        @Override
        public void close() {}
    }
}
