package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.nodeset.ClusterRedis;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Measures the row {@code operator} of the benchmarks, whose class {@code OperatorScaleBenchmark} names the columns. */
@ExtendWith(RealApiServer.class)
class OperatorGrowth {
    private static final int NAMESPACES = Integer.getInteger("scale.namespaces", 500);
    private static final int LOCKS = NAMESPACES * ScaledCluster.LOCKS_PER_NAMESPACE;

    @TempDir
    private Path directory;

    @Test
    void measureManyLocksAndATenth(ApiServer server) throws Exception {
        Chart.render().install(server.client());
        List<String> lines = new ArrayList<>();
        try (ScaledCluster cluster = new ScaledCluster(server.client(), NAMESPACES);
                StatusWatch watch = new StatusWatch(server.client());
                ClusterRedis redis = new ClusterRedis(server.client(), Chart.NAMESPACE)) {
            cluster.runNodes();
            // The node set comes first, because a lock is not Ready while it has older pods.
            try (OperatorProcess _ = start(server, "first", 1)) {
                OperatorScale.startNodes(server, redis);
                redis.writePorts(directory.resolve("ports"));
                server.kubectl(
                        "wait",
                        "--namespace=" + Chart.NAMESPACE,
                        "redisnodeset/cluster",
                        "--for=condition=Ready",
                        "--timeout=5m");
            }
            int created = 0;
            for (int locks : List.of(LOCKS / 10, LOCKS)) {
                cluster.createWithStandbys(created, locks);
                try (OperatorProcess operator = start(server, "cold", locks)) {
                    awaitWhileAlive(operator, () -> watch.ready() == locks && watch.degraded() == locks);
                }
                created = locks;
                lines.add(restart(server, cluster, watch, locks));
                System.out.println(lines.getLast());
            }
        }
        Files.write(Path.of("target/operator-growth.tsv"), lines);
    }

    private OperatorProcess start(ApiServer server, String pod, int locks) throws IOException {
        int heap = OperatorProcess.HEAP_MIB * Math.ceilDiv(locks, 1000);
        return OperatorProcess.start(
                server,
                directory,
                pod + locks,
                heap,
                ScaledOperatorMain.class,
                Files.createDirectories(directory.resolve("ports")).toString());
    }

    private String restart(ApiServer server, ScaledCluster cluster, StatusWatch watch, int locks) throws Exception {
        try (OperatorProcess operator = start(server, "warm", locks)) {
            long begin = System.nanoTime();
            awaitWhileAlive(operator, () -> OperatorScale.hasReconciled(operator, locks));
            double seconds = (System.nanoTime() - begin) / 1e9;
            double cpu = OperatorScale.cpuTicks(operator.pid()) / 100.0;
            OperatorScale.Memory memory = OperatorScale.memory(operator.pid());
            double[] millis = OperatorScale.delays(new Random(7), cluster, locks, watch, lock -> {
                long token = locks; // It is greater than all earlier ones.
                lock.hold(token);
                return OperatorScale.key(lock) + '#' + token;
            });
            return String.format(
                    Locale.ROOT,
                    "%d\t%.1f\t%.1f\t%d\t%d\t%.1f\t%.1f",
                    locks,
                    seconds,
                    cpu,
                    memory.heap(),
                    memory.resident(),
                    millis[millis.length / 2],
                    millis[millis.length * 99 / 100]);
        }
    }

    private static void awaitWhileAlive(OperatorProcess operator, Callable<Boolean> condition) {
        await().atMost(Duration.ofMinutes(30))
                .pollInterval(Duration.ofMillis(500))
                .until(() -> !operator.isAlive() || condition.call());
        assertThat(operator.isAlive()).as(operator::log).isTrue();
    }
}
