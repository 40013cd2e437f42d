package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.admin.SharedRedis.OPERATOR;
import static dev.holdfast.redlock.internal.admin.SharedRedis.user;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.redis.NodeSet;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Measures the load of many namespaces on three Redis nodes. Each namespace has two pods, and the first one holds all
 * locks. With {@code -Dscale.waiting=true}, the second one waits for them.
 *
 * <p>This takes minutes, so run it by hand: {@code mvn -pl redlock -am test -Dtest=SharedRedisScale}.
 */
class SharedRedisScale {

    private static final int NAMESPACES = Integer.getInteger("scale.namespaces", 500);
    private static final boolean WAITING = Boolean.getBoolean("scale.waiting");
    private static final int LOCKS_EACH = Integer.getInteger("scale.locks", 10);
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Duration MEASURED = Duration.ofSeconds(60);
    private static final int PAIRS = 8;

    static Stream<Path> servers() {
        return SharedRedis.withFunctions();
    }

    @ParameterizedTest
    @MethodSource("servers")
    void locksOfManyNamespaces(Path executable) throws Exception {
        whileLocksAreHeld(executable, (redis, _) -> {
            double[] before = cpuSeconds(redis);
            Thread.sleep(MEASURED.toMillis());
            double[] after = cpuSeconds(redis);
            for (int node = 0; node < 3; node++) {
                System.out.printf(
                        "node %d: %.1f %% of a core%n",
                        node, 100 * (after[node] - before[node]) / MEASURED.toSeconds());
            }
            print("a minute later", redis);
        });
    }

    /**
     * Reads all entries as the operator does, twice in a lease. Leases with and without that take turns, because the load of the machine
     * drifts.
     */
    @Test
    void checkOfClaims() throws Exception {
        whileLocksAreHeld(servers().findFirst().orElseThrow(), (redis, names) -> {
            Map<String, Integer> locks =
                    IntStream.range(0, LOCKS_EACH).boxed().collect(toMap(i -> "lock-" + i, _ -> 1));
            Map<String, Map<String, Integer>> slots = names.stream().collect(toMap(name -> name, _ -> locks));
            Runnable reading = () -> {
                LockEntries entries = LockEntries.read(admin(redis), slots);
                assertThat(names.stream()
                                .filter(name -> entries.lease(name, "lock-0", 0).isEmpty())
                                .count())
                        .as("namespaces whose lease the reading has missed")
                        .isZero();
            };
            cpuSecondsInALease(redis, () -> {}); // The acquisitions are over after this.
            double with = 0;
            double without = 0;
            for (int pair = 0; pair < PAIRS; pair++) {
                without += cpuSecondsInALease(redis, () -> {});
                with += cpuSecondsInALease(redis, reading);
                System.out.printf("after %d pairs: %.3f s without, %.3f s with%n", pair + 1, without, with);
            }
            double percent = 100.0 / 3 / PAIRS / LEASE.toSeconds();
            System.out.printf(
                    "each node: %.2f %% of a core without the check of claims, %.2f %% with it: %.3f times as much%n",
                    without * percent, with * percent, with / without);
            assertThat(with / without).isLessThan(1.1);
        });
    }

    /** Of all three nodes together. */
    private static double cpuSecondsInALease(SharedRedis redis, Runnable eachHalfLease) throws Exception {
        double before = DoubleStream.of(cpuSeconds(redis)).sum();
        for (int half = 0; half < 2; half++) {
            long end = System.nanoTime() + LEASE.toNanos() / 2;
            eachHalfLease.run();
            Thread.sleep(Duration.ofNanos(end - System.nanoTime()));
        }
        return DoubleStream.of(cpuSeconds(redis)).sum() - before;
    }

    private interface Measurement {
        void run(SharedRedis redis, List<String> namespaces) throws Exception;
    }

    private static void whileLocksAreHeld(Path executable, Measurement measurement) throws Exception {
        List<String> names =
                IntStream.range(0, NAMESPACES).mapToObj(i -> "team-" + i).toList();
        List<NodeUser> users = new ArrayList<>(List.of(OPERATOR));
        names.forEach(name -> users.add(user(name)));
        List<Redlock> clients = new ArrayList<>();
        try (SharedRedis redis = new SharedRedis(executable, 3, users)) {
            print("users only", redis);
            assertThat(new MultiTenantNodes(withLease(admin(redis))).admit(new HashSet<>(names)))
                    .hasSize(NAMESPACES);
            for (String name : names) {
                Redlock first = withLease(redis.set(name)).open("first-of-" + name);
                Redlock second = withLease(redis.set(name)).open("second-of-" + name);
                clients.addAll(List.of(first, second));
                List<Lock> locks = IntStream.range(0, LOCKS_EACH)
                        .mapToObj(i -> Lock.named("lock-" + i, LEASE))
                        .toList();
                List<CompletableFuture<Acquisition>> asked = locks.stream()
                        .map(lock -> acquireAsync(first, lock, PATIENCE))
                        .toList();
                for (CompletableFuture<Acquisition> each : asked) {
                    acquired(each);
                }
                if (WAITING) {
                    locks.forEach(lock -> acquireAsync(second, lock, Contender.FOREVER));
                }
            }
            print("%,d locks, %,d pods".formatted(NAMESPACES * LOCKS_EACH, clients.size()), redis);
            measurement.run(redis, names);
        } finally {
            clients.forEach(Redlock::close);
        }
    }

    private static NodeSet withLease(NodeSet set) {
        return new NodeSet(
                set.name(), set.uid(), set.nodes(), Duration.ofMinutes(1), set.durable(), true, set.security());
    }

    private static NodeSet admin(SharedRedis redis) {
        return redis.set("cluster", "operator", "operator-secret");
    }

    private static double[] cpuSeconds(SharedRedis redis) throws IOException {
        double[] seconds = new double[3];
        for (int node = 0; node < 3; node++) {
            Map<String, String> info = info(redis, node);
            seconds[node] =
                    Double.parseDouble(info.get("used_cpu_user")) + Double.parseDouble(info.get("used_cpu_sys"));
        }
        return seconds;
    }

    private static void print(String when, SharedRedis redis) throws IOException {
        Map<String, String> info = info(redis, 0);
        System.out.printf(
                "%s: used_memory %s, of it for clients %s; resident %s; connections %s; commands a second %s%n",
                when,
                info.get("used_memory_human"),
                info.get("mem_clients_normal"),
                info.get("used_memory_rss_human"),
                info.get("connected_clients"),
                info.get("instantaneous_ops_per_sec"));
    }

    private static Map<String, String> info(SharedRedis redis, int node) {
        NodeSet admin = admin(redis);
        try (NodeConnection connection = NodeConnection.open(admin.nodes().get(node), admin.security())) {
            return Handshake.parseInfo(connection.info());
        }
    }
}
