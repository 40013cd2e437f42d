package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;

import dev.holdfast.benchmarks.Rounds.Result;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;

/** Measures the time from a release until a waiter of another client has the lock. */
record HandoverLatencyBenchmark(Contestants allContestants) implements Row {
    private static final Duration LEASE = Duration.ofSeconds(10);

    @Override
    public String name() {
        return "hand-over";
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
        var perRound = quick ? 20 : 40;
        var rounds = quick ? new Rounds(2, 3) : new Rounds(4, 5);
        var results = rounds.alternate(
                present, contestant -> Clients.open(contestant, testbed), clients -> clients.handovers(perRound));

        var lines = new ArrayList<List<String>>();
        for (var result : results) {
            var statistics = new Statistics(result.rounds());
            lines.add(List.of(
                    result.contestant().name(),
                    millis(statistics.p50()),
                    millis(statistics.p99()),
                    millis(statistics.max()),
                    millis(statistics.lowestMedian()) + "–" + millis(statistics.highestMedian()),
                    Integer.toString(statistics.count()),
                    Rounds.formatRatio(
                            Result.ratio(allContestants.holdfast, result.contestant(), results, Statistics::p50Of))));
        }
        return new Section(
                "Hand-over from a release to a waiter",
                rounds.measured() + " rounds of " + perRound
                        + " hand-overs each, in turn. The holder and the waiter are"
                        + " two clients in one process, and share its clock. The waiter waits 110–150 ms before the"
                        + " release, because etcd's watch reports changes every 100 ms. The ratio is the median of"
                        + " each round's ratio of p50.",
                List.of(
                        "contestant",
                        "p50 ms",
                        "p99 ms",
                        "max ms",
                        "p50 of the rounds",
                        "hand-overs",
                        "Holdfast / this"),
                lines,
                List.of());
    }

    /** The waiter uses the same thread for all waits, because a Redisson lock belongs to a thread. */
    private record Clients(LockClient holder, LockClient waiter, ExecutorService waiting, String key)
            implements AutoCloseable {
        static Clients open(Contestant contestant, Testbed testbed) throws Exception {
            return new Clients(
                    contestant.client(testbed, LEASE),
                    contestant.client(testbed, LEASE),
                    Executors.newSingleThreadExecutor(),
                    "hand-over-" + contestant.name().replaceAll("\\W+", "-"));
        }

        long[] handovers(int count) throws Exception {
            var nanos = new long[count];
            for (var i = 0; i < count; i++) {
                nanos[i] = handOver();
            }
            return nanos;
        }

        private long handOver() throws Exception {
            var heldLock = holder.acquireBlocking(key);
            var taken = waiting.submit(() -> {
                var next = waiter.acquireBlocking(key);
                var at = System.nanoTime();
                next.release();
                return at;
            });
            Thread.sleep(110 + ThreadLocalRandom.current().nextInt(41));
            var releasing = System.nanoTime();
            heldLock.release();
            return taken.get() - releasing;
        }

        @Override
        public void close() throws IOException {
            waiting.close();
            waiter.close();
            holder.close();
        }
    }
}
