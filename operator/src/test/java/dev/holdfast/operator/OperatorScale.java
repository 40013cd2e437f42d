package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.operator.ScaledCluster.HeldLock;
import dev.holdfast.operator.nodeset.ClusterRedis;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the operator with a thousand locks. This takes minutes, so run it by hand:
 * {@code mvn -pl operator -am test -Dtest=OperatorScale}. The results are in {@code operator/target/operator-scale.md}.
 */
@ExtendWith(RealApiServer.class)
class OperatorScale {

    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final Duration STEADY = Duration.ofSeconds(60);
    private static final int SAMPLES = 300;
    private static final String USER = "system:serviceaccount:" + Chart.NAMESPACE + ":holdfast-operator";

    private final StringBuilder report = new StringBuilder("| what | measured |\n|---|---|\n");
    private final Random random = new Random(7);
    private int token = 1;

    @TempDir
    private Path directory;

    @Test
    void measureAThousandLocks(ApiServer server) throws Exception {
        Chart.render().install(server.client());
        try (ScaledCluster cluster = new ScaledCluster(server.client(), ScaledCluster.NAMESPACES);
                StatusWatch watch = new StatusWatch(server.client());
                ClusterRedis redis = new ClusterRedis(server.client(), Chart.NAMESPACE)) {
            cluster.createLocks();
            cluster.runNodes();
            String ports = Files.createDirectory(directory.resolve("ports")).toString();
            try (OperatorProcess operator =
                    OperatorProcess.start(server, directory, "cold", ScaledOperatorMain.class, ports)) {
                long start = System.nanoTime();
                startNodes(server, redis);
                redis.writePorts(Path.of(ports));
                await().atMost(TIMEOUT).until(() -> watch.ready() == ScaledCluster.LOCKS);
                row(
                        "start of the process to all %,d locks Ready, nothing there before"
                                .formatted(ScaledCluster.LOCKS),
                        since(start));
                cluster.startPods();
                await().atMost(TIMEOUT)
                        .until(() -> IntStream.range(0, ScaledCluster.LOCKS)
                                .allMatch(number -> watch.hasSeen(key(cluster.lock(number)) + "#1")));
                await().atMost(TIMEOUT).until(() -> watch.degraded() == ScaledCluster.LOCKS);
                steady(server, operator, "steady");
            }
            try (OperatorProcess operator =
                    OperatorProcess.start(server, directory, "warm", ScaledOperatorMain.class, ports)) {
                restarted(server, operator);
                one("one pod's condition to the lock's status", cluster, watch, this::hold);
                one("one lock's spec to its Secret", cluster, watch, this::lease);
                burst(cluster, watch);
                await().atMost(TIMEOUT).until(() -> watch.degraded() == ScaledCluster.LOCKS);
                steady(server, operator, "steady, at the end");
            }
            silentNodes(server, cluster, watch);
        }
        Files.writeString(Path.of("target/operator-scale.md"), report);
        System.out.println(report);
    }

    static void startNodes(ApiServer server, ClusterRedis redis) throws IOException {
        await().atMost(TIMEOUT)
                .until(() -> server.client()
                                .secrets()
                                .inNamespace(Chart.NAMESPACE)
                                .withName("holdfast-cluster-nodes")
                                .get()
                        != null);
        for (int slot = 0; slot < 3; slot++) {
            redis.start("holdfast-cluster-" + slot);
        }
    }

    /** A restarted operator reconciles every lock, and writes nothing. */
    private void restarted(ApiServer server, OperatorProcess operator) throws IOException {
        Instant before = Instant.now();
        long start = System.nanoTime();
        await().atMost(TIMEOUT).until(() -> hasReconciled(operator, ScaledCluster.LOCKS));
        row(
                "restart: start of the process to every lock reconciled · CPU time of that",
                since(start) + " · %.1f s".formatted(cpuTicks(operator.pid()) / 100.0));
        List<ApiCall> writes = writesSince(server, before);
        assertThat(writes).isEmpty();
        row("restart: requests that write", Integer.toString(writes.size()));
    }

    static boolean hasReconciled(OperatorProcess operator, int locks) {
        String metrics = operator.metrics();
        return value(metrics, "operator_sdk_reconciliations_success_total") >= locks
                && value(metrics, "operator_sdk_reconciliations_queue_size_distributedlock") == 0;
    }

    /** For locks. */
    private static double value(String metrics, String name) {
        return metrics.lines()
                .filter(line -> line.startsWith(name + "{kind=\"DistributedLock\"}"))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    private static List<ApiCall> writesSince(ApiServer server, Instant before) {
        return server.audit().callsOfUser(USER).stream()
                .filter(call -> call.at().isAfter(before) && call.isWrite() && !call.isLeaseRequest())
                .toList();
    }

    private void steady(ApiServer server, OperatorProcess operator, String when) throws Exception {
        await().during(Duration.ofSeconds(15))
                .atMost(TIMEOUT)
                .until(() -> writesSince(server, Instant.now().minusSeconds(15)).isEmpty());
        Instant before = Instant.now();
        long cpu = cpuTicks(operator.pid());
        Thread.sleep(STEADY.toMillis());
        double share = (cpuTicks(operator.pid()) - cpu) / 100.0 / STEADY.toSeconds();
        List<ApiCall> calls = server.audit().callsOfUser(USER).stream()
                .filter(call -> call.at().isAfter(before))
                .toList();
        List<ApiCall> writes = calls.stream()
                .filter(call -> call.isWrite() && !call.isLeaseRequest())
                .toList();
        row(
                when + ": requests that write in " + STEADY.toSeconds() + " s, the election's lease apart",
                Integer.toString(writes.size()));
        row(
                when + ": all requests in that time",
                calls.stream()
                        .collect(Collectors.groupingBy(
                                call -> call.verb() + ' ' + call.resource(), TreeMap::new, Collectors.counting()))
                        .toString());
        row(when + ": CPU", "%.1f %% of a core".formatted(share * 100));
        Memory memory = memory(operator.pid());
        row(when + ": RSS · heap in use after a collection", "%d MB · %d MB".formatted(memory.resident, memory.heap));
        assertThat(writes).isEmpty();
    }

    private String hold(HeldLock lock) {
        token++;
        lock.hold(token);
        return key(lock) + '#' + token;
    }

    private String lease(HeldLock lock) {
        token++;
        // A new value each time, below the node set's maximum.
        int seconds = 11 + token % 40;
        lock.lease(seconds);
        return key(lock) + '=' + seconds + 's';
    }

    static String key(HeldLock lock) {
        return lock.namespace().name() + '/' + lock.name();
    }

    private void one(String what, ScaledCluster cluster, StatusWatch watch, Function<HeldLock, String> change) {
        row(
                what + ", one after the other (" + SAMPLES + "): p50 · p99 · slowest",
                quantiles(delays(random, cluster, ScaledCluster.LOCKS, watch, change)));
    }

    /** In milliseconds, sorted. The change returns what the watch must show. */
    static double[] delays(
            Random random, ScaledCluster cluster, int locks, StatusWatch watch, Function<HeldLock, String> change) {
        List<Integer> numbers = random.ints(0, locks)
                .distinct()
                .limit(Math.min(SAMPLES, locks))
                .boxed()
                .toList();
        return numbers.stream()
                .mapToDouble(number -> {
                    long start = System.nanoTime();
                    String key = change.apply(cluster.lock(number));
                    await().pollDelay(Duration.ZERO)
                            .pollInterval(Duration.ofMillis(1))
                            .atMost(TIMEOUT)
                            .until(() -> watch.hasSeen(key));
                    return (watch.firstSeenTime(key) - start) / 1e6;
                })
                .sorted()
                .toArray();
    }

    private void burst(ScaledCluster cluster, StatusWatch watch) throws Exception {
        token++;
        int now = token;
        long[] starts = new long[ScaledCluster.LOCKS];
        cluster.inParallel(ScaledCluster.LOCKS, number -> {
            starts[number] = System.nanoTime();
            cluster.lock(number).hold(now);
        });
        IntFunction<String> keys = number -> key(cluster.lock(number)) + '#' + now;
        await().atMost(TIMEOUT)
                .until(() ->
                        IntStream.range(0, ScaledCluster.LOCKS).mapToObj(keys).allMatch(watch::hasSeen));
        double[] millis = IntStream.range(0, ScaledCluster.LOCKS)
                .mapToDouble(number -> (watch.firstSeenTime(keys.apply(number)) - starts[number]) / 1e6)
                .sorted()
                .toArray();
        row(
                "all %,d holders change at once, 16 writers: p50 · p99 · slowest".formatted(ScaledCluster.LOCKS),
                quantiles(millis));
    }

    /** The names of the cluster's Redis do not resolve, and the nodes of 50 other sets never answer. */
    private void silentNodes(ApiServer server, ScaledCluster cluster, StatusWatch watch) throws Exception {
        try (ServerSocket a = new ServerSocket(0, 1_000, InetAddress.getLoopbackAddress());
                ServerSocket b = new ServerSocket(0, 1_000, InetAddress.getLoopbackAddress());
                ServerSocket c = new ServerSocket(0, 1_000, InetAddress.getLoopbackAddress())) {
            for (int i = 0; i < ScaledCluster.NAMESPACES; i++) {
                cluster.lock(i * ScaledCluster.LOCKS_PER_NAMESPACE)
                        .namespace()
                        .createNodeSet(
                                "silent",
                                "{external: {endpoints: ['127.0.0.1:" + a.getLocalPort() + "', '127.0.0.1:"
                                        + b.getLocalPort() + "', '127.0.0.1:" + c.getLocalPort() + "']}}");
            }
            try (OperatorProcess operator = OperatorProcess.start(server, directory, "silent", OperatorMain.class)) {
                await().atMost(TIMEOUT).until(() -> hasReconciled(operator, ScaledCluster.LOCKS));
                one(
                        "one pod's condition, while no node of the cluster's Redis and of 50 other sets answers",
                        cluster,
                        watch,
                        this::hold);
                steady(server, operator, "no node answers");
            }
        }
    }

    private static String quantiles(double[] sorted) {
        return Stream.of(sorted[sorted.length / 2], sorted[(int) (sorted.length * 0.99)], sorted[sorted.length - 1])
                .map("%.0f ms"::formatted)
                .collect(Collectors.joining(" · "));
    }

    static long cpuTicks(long pid) throws IOException {
        String[] fields = Files.readString(Path.of("/proc/" + pid + "/stat"))
                .replaceFirst(".*\\) ", "")
                .split(" ", -1);
        return Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
    }

    /** In MiB. The heap is that in use after a collection. */
    record Memory(long resident, long heap) {}

    static Memory memory(long pid) throws IOException, InterruptedException {
        jcmd(pid, "GC.run");
        String heap = jcmd(pid, "GC.heap_info");
        long used = Pattern.compile("used (\\d+)K")
                .matcher(heap)
                .results()
                .filter(match -> !heap.substring(0, match.start()).contains("Metaspace"))
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
        long rss = Files.readAllLines(Path.of("/proc/" + pid + "/status")).stream()
                .filter(line -> line.startsWith("VmRSS:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                .sum();
        return new Memory(rss / 1024, used / 1024);
    }

    private static String jcmd(long pid, String command) {
        return CommandLine.of(Jdk.program("jcmd"), Long.toString(pid), command)
                .run()
                .output();
    }

    private static String since(long start) {
        return "%.1f s".formatted((System.nanoTime() - start) / 1e9);
    }

    private void row(String what, String measured) {
        report.append("| ").append(what).append(" | ").append(measured).append(" |\n");
        System.out.println(what + ": " + measured);
    }
}
