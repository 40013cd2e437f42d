package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import redis.clients.jedis.Jedis;

/** Benchmark of how the time to serve all waiters of one key grows with the number of waiters. */
record WaiterScalingBenchmark(Contestants allContestants) implements Row {
    private static final Lock KEY = Lock.key("waiters", Duration.ofSeconds(10));

    /** Pairs, of which the second has ten times the waiters. The target is about the last pair. */
    private static final List<WaiterGroup> WAITER_GROUPS = List.of(
            new WaiterGroup(WaiterGroup.VIA_SIDECAR, 99),
            new WaiterGroup(WaiterGroup.VIA_SIDECAR, 990),
            new WaiterGroup(1, 100),
            new WaiterGroup(1, 1000),
            new WaiterGroup(10, 100),
            new WaiterGroup(10, 1000),
            new WaiterGroup(10, 10),
            new WaiterGroup(100, 100));

    /** @param clients how many clients of the library share the waiters, or {@link #VIA_SIDECAR} */
    private record WaiterGroup(int clients, int waiters) {
        static final int VIA_SIDECAR = 0;
    }

    /** Both in nanoseconds. */
    private record Cost(long elapsedNanos, long redisCpuNanos) {}

    @Override
    public String name() {
        return "waiters";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? new Rounds(1, 3) : new Rounds(4, 9);
        var costs = present.isEmpty() ? List.<List<Cost>>of() : measure(testbed, rounds);
        return new Section(
                "Many waiters on one key",
                "The time from the first request until each waiter has had the key. Each releases it at once. A client"
                        + " stands for a pod, but all are in one process. Medians of " + rounds.measured()
                        + " rounds, in turn.",
                List.of("clients", "waiters", "all, ms", "each, ms", "× a tenth as many", "CPU of a node for each, ms"),
                lines(costs),
                costs.isEmpty()
                        ? List.of()
                        : List.of(Target.WAITING_PODS.evaluate(
                                (double) elapsed(costs.getLast()) / elapsed(costs.get(costs.size() - 2)))));
    }

    private static long elapsed(List<Cost> rounds) {
        return median(rounds.stream().mapToLong(Cost::elapsedNanos).toArray());
    }

    private static List<List<String>> lines(List<List<Cost>> costs) {
        var lines = new ArrayList<List<String>>();
        long before = 0;
        for (var i = 0; i < costs.size(); i++) {
            var waiterGroup = WAITER_GROUPS.get(i);
            var elapsed = elapsed(costs.get(i));
            var onNode =
                    median(costs.get(i).stream().mapToLong(Cost::redisCpuNanos).toArray());
            lines.add(List.of(
                    waiterGroup.clients == WaiterGroup.VIA_SIDECAR
                            ? "a sidecar, by HTTP"
                            : Integer.toString(waiterGroup.clients),
                    Integer.toString(waiterGroup.waiters),
                    Long.toString(elapsed / 1_000_000),
                    millis(elapsed / waiterGroup.waiters),
                    i % 2 == 0 ? "" : String.format(Locale.ROOT, "%.1f", (double) elapsed / before),
                    millis(onNode / waiterGroup.waiters)));
            before = elapsed;
        }
        return lines;
    }

    private static long median(long[] samples) {
        return new Statistics(List.of(samples)).p50();
    }

    /** For each crowd, the costs of its rounds. */
    private static List<List<Cost>> measure(Testbed testbed, Rounds rounds) throws IOException, InterruptedException {
        var most = WAITER_GROUPS.stream().mapToInt(WaiterGroup::clients).max().orElseThrow();
        var clients = IntStream.range(0, most)
                .mapToObj(i -> HoldfastLibrary.nodeSet(testbed).open("pod-" + i))
                .toList();
        var costs =
                WAITER_GROUPS.stream().<List<Cost>>map(_ -> new ArrayList<>()).toList();
        try (var node = new Jedis("127.0.0.1", testbed.redisPorts().getFirst());
                var byHttp = new HttpWaiters(MeasuredSidecar.start(testbed, "sidecar", KEY.leaseDuration()))) {
            for (var turn = -rounds.warmUps(); turn < rounds.measured(); turn++) {
                for (var i = 0; i < WAITER_GROUPS.size(); i++) {
                    var waiterGroup = WAITER_GROUPS.get(i);
                    var onNode = redisCpuTimeNanos(node);
                    var begin = System.nanoTime();
                    if (waiterGroup.clients == WaiterGroup.VIA_SIDECAR) {
                        byHttp.runCallers(waiterGroup.waiters);
                    } else {
                        serve(waiterGroup, clients);
                    }
                    if (turn >= 0) {
                        costs.get(i).add(new Cost(System.nanoTime() - begin, redisCpuTimeNanos(node) - onNode));
                    }
                }
            }
        } finally {
            clients.forEach(Redlock::close);
        }
        return costs;
    }

    private static void serve(WaiterGroup waiterGroup, List<Redlock> clients) throws InterruptedException {
        var unserved = new CountDownLatch(waiterGroup.waiters);
        Contender.Listener releaseAtOnce = result -> {
            if (result instanceof Acquisition.Acquired(var lease)) {
                lease.release();
                unserved.countDown();
            }
        };
        // Held until all have asked, so that all have to wait.
        var first = (Acquisition.Acquired) clients.getFirst().acquire(KEY, Contender.FOREVER);
        for (var i = 0; i < waiterGroup.waiters; i++) {
            clients.get(i % waiterGroup.clients)
                    .contend(KEY, Contender.FOREVER, releaseAtOnce)
                    .start();
        }
        clients.subList(0, waiterGroup.clients)
                .forEach(client -> client.inspect(KEY, 0).join());
        first.lease().release();
        if (!unserved.await(5, TimeUnit.MINUTES)) {
            throw new IllegalStateException(unserved.getCount() + " waiters of " + waiterGroup + " never had the key");
        }
    }

    private static long redisCpuTimeNanos(Jedis node) {
        var seconds = Arrays.stream(node.info("cpu").split("\r\n", -1))
                .filter(line -> line.startsWith("used_cpu_sys:") || line.startsWith("used_cpu_user:"))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.indexOf(':') + 1)))
                .sum();
        return (long) (seconds * 1e9);
    }
}
