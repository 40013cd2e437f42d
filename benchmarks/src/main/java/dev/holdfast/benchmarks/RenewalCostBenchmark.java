package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.median;

import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import redis.clients.jedis.Jedis;

/**
 * Benchmark of the load that many locks put on a Redis node while they are only being renewed, with and without
 * waiters.
 */
record RenewalCostBenchmark(Contestants allContestants) implements Row {
    private static final int LOCKS = 5000;
    private static final Duration LEASE = Duration.ofSeconds(10);

    /** Both contestants renew this often. */
    private static final Duration RENEWAL_PERIOD = LEASE.dividedBy(3);

    private static final int MEASURED_PERIODS = 2;

    private record Setup(Contestant contestant, boolean hasWaiters) {}

    /** Each for one second. The processor's time is in seconds too. */
    private record Usage(double calls, double requests, double cpuSeconds) {}

    @Override
    public String name() {
        return "renewals";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.redissonLock, allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? 1 : 3;
        var results = new LinkedHashMap<Setup, List<Usage>>();
        try (var node = new Jedis("127.0.0.1", testbed.redisPorts().getFirst())) {
            for (var round = 0; round < rounds; round++) {
                for (var contestant : present) {
                    measure(testbed, contestant, "renewals-" + round + "-", node, results);
                }
            }
        }
        return new Section(
                "Many locks that are held",
                "One client holds " + LOCKS + " locks with a lease of " + LEASE.toSeconds()
                        + " s, which it acquired one"
                        + " after the other. Then a second client of Holdfast waits for each. The figures are those of one"
                        + " Redis node, from `INFO`, over " + MEASURED_PERIODS + " periods of renewal. A request is a"
                        + " renewal or a poll. "
                        + (quick ? "One round." : "Medians of " + rounds + " rounds, in turn."),
                List.of("contestant", "locks are", "calls/s", "requests/s", "CPU, % of a core", "× Redisson's CPU"),
                lines(results),
                verdicts(results));
    }

    private List<Verdict> verdicts(Map<Setup, List<Usage>> results) {
        var held = results.get(new Setup(allContestants.holdfast, false));
        var awaited = results.get(new Setup(allContestants.holdfast, true));
        var peer = results.get(new Setup(allContestants.redissonLock, false));
        return held == null || awaited == null || peer == null
                ? List.of()
                : List.of(Target.STANDBYS.evaluate(ratio(awaited, held)), Target.RENEWALS.evaluate(ratio(held, peer)));
    }

    private List<List<String>> lines(Map<Setup, List<Usage>> results) {
        var peer = results.getOrDefault(new Setup(allContestants.redissonLock, false), List.of());
        var lines = new ArrayList<List<String>>();
        results.forEach((setup, rounds) -> lines.add(List.of(
                setup.contestant.name(),
                setup.hasWaiters ? "held and awaited" : "held",
                String.format(Locale.ROOT, "%.0f", median(rounds, Usage::calls)),
                String.format(Locale.ROOT, "%.0f", median(rounds, Usage::requests)),
                String.format(Locale.ROOT, "%.1f", 100 * median(rounds, Usage::cpuSeconds)),
                peer.isEmpty() || setup.hasWaiters ? "" : String.format(Locale.ROOT, "%.1f", ratio(rounds, peer)))));
        return lines;
    }

    private static double ratio(List<Usage> own, List<Usage> peer) {
        var ratios = IntStream.range(0, own.size())
                .mapToObj(round -> own.get(round).cpuSeconds / peer.get(round).cpuSeconds)
                .toList();
        return median(ratios, Double::doubleValue);
    }

    private void measure(
            Testbed testbed, Contestant contestant, String prefix, Jedis node, Map<Setup, List<Usage>> results)
            throws Exception {
        try (var holder = contestant.client(testbed, LEASE)) {
            var holds = new ArrayList<LockClient.HeldLock>();
            var begin = System.nanoTime();
            for (var i = 0; i < LOCKS; i++) {
                staggerStart(begin, i);
                holds.add(holder.acquireBlocking(prefix + i));
            }
            results.computeIfAbsent(new Setup(contestant, false), _ -> new ArrayList<>())
                    .add(usage(node));
            if (contestant.equals(allContestants.holdfast)) {
                try (var waiter = HoldfastLibrary.nodeSet(testbed).open("waiter")) {
                    begin = System.nanoTime();
                    for (var i = 0; i < LOCKS; i++) {
                        staggerStart(begin, i);
                        waiter.contend(Lock.named(prefix + i, LEASE), Contender.FOREVER, _ -> {})
                                .start();
                    }
                    results.computeIfAbsent(new Setup(contestant, true), _ -> new ArrayList<>())
                            .add(usage(node));
                }
            }
            for (var heldLock : holds) {
                heldLock.release();
            }
        }
    }

    /** Spreads the locks over one period, because locks that begin together share calls by chance. */
    private static void staggerStart(long begin, int lock) throws InterruptedException {
        Thread.sleep(RENEWAL_PERIOD.multipliedBy(lock).dividedBy(LOCKS).minusNanos(System.nanoTime() - begin));
    }

    /** Lets each lock be renewed once before it measures. */
    private static Usage usage(Jedis node) throws InterruptedException {
        Thread.sleep(RENEWAL_PERIOD);
        var before = info(node);
        var begin = System.nanoTime();
        Thread.sleep(RENEWAL_PERIOD.multipliedBy(MEASURED_PERIODS));
        var after = info(node);
        var seconds = (System.nanoTime() - begin) / 1e9;
        return new Usage(
                counterIncrease(before, after, "cmdstat_eval", "cmdstat_evalsha", "cmdstat_fcall") / seconds,
                // A renewal of Holdfast publishes once. Its poll, and a renewal of Redisson, set one expiry.
                counterIncrease(before, after, "cmdstat_publish", "cmdstat_pexpire") / seconds,
                counterIncrease(before, after, "used_cpu_sys", "used_cpu_user") / seconds);
    }

    private static double counterIncrease(Map<String, Double> before, Map<String, Double> after, String... names) {
        return Arrays.stream(names)
                .mapToDouble(name -> after.getOrDefault(name, 0.0) - before.getOrDefault(name, 0.0))
                .sum();
    }

    /** The processor's seconds, and the calls of each command, from lines like {@code cmdstat_get:calls=7,usec=9}. */
    private static Map<String, Double> info(Jedis node) {
        var figures = new HashMap<String, Double>();
        Stream.of("cpu", "commandstats")
                .flatMap(section -> node.info(section).lines())
                .filter(line -> line.contains(":"))
                .map(line -> line.split(":(calls=)?|,", -1))
                .forEach(parts -> figures.put(parts[0], Double.parseDouble(parts[1])));
        return figures;
    }
}
