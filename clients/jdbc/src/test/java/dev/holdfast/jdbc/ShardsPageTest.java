package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the loop for shards of docs/plain-http.md as it stands, beside real sidecars, through a rollout. */
@PostgresServer.Required
@Tag("slice-shards")
class ShardsPageTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Pattern PROGRAM = Pattern.compile("(?s)```bash\n(while sleep 1.*?)```");

    /** It checks nothing, and takes its time. So two owners of a shard would send a row twice. */
    private static final String SEND = """
            #!/usr/bin/env bash
            ids={$(paste -sd,)}
            sleep 0.3
            psql -qc "INSERT INTO sent SELECT unnest('$ids'::int[]), '$POD'; DELETE FROM outbox WHERE id = ANY('$ids')"
            """;

    @TempDir
    Path folder;

    private final List<Pod> pods = new ArrayList<>();

    @Test
    @Timeout(180)
    void eachRowIsSentOnceThroughARollout() throws Exception {
        assumeTrue(Executables.has("jq") && Executables.has("curl"), "install jq and curl");
        Path send = Files.writeString(folder.resolve("send"), SEND);
        assertThat(send.toFile().setExecutable(true)).isTrue();
        try (PostgresServer postgres = PostgresServer.start(FreePorts.pair());
                RedisCluster redis = new RedisCluster(3, LEASE)) {
            sql(postgres, "CREATE TABLE outbox (id serial, customer text); CREATE TABLE sent (id int, pod text)");
            try {
                Pod first = start("old-1", postgres, redis);
                Pod second = start("old-2", postgres, redis);
                feedUntilSending(postgres, first, second);
                Pod third = start("new-1", postgres, redis);
                first.stop();
                Pod fourth = start("new-2", postgres, redis);
                second.stop();
                feedUntilSending(postgres, third, fourth);
                while (number(postgres, "SELECT count(*) FROM outbox") > 0) {
                    Thread.sleep(200);
                }
            } finally {
                pods.forEach(Pod::kill);
            }

            assertThat(number(
                            postgres, "SELECT count(*) FROM generate_series(1, 100) AS n WHERE hashtext(n::text) < 0"))
                    .isPositive();
            long written = number(postgres, "SELECT last_value FROM outbox_id_seq");
            assertThat(number(postgres, "SELECT count(DISTINCT id) FROM sent")).isEqualTo(written);
            assertThat(number(postgres, "SELECT count(*) FROM sent")).isEqualTo(written);
        }
    }

    /** Keeps rows waiting, so that a shard has work whenever it moves. */
    private void feedUntilSending(PostgresServer postgres, Pod one, Pod other) throws Exception {
        String senders =
                "SELECT count(DISTINCT pod) FROM sent WHERE pod IN ('%s', '%s')".formatted(one.name, other.name);
        do {
            feed(postgres);
        } while (number(postgres, senders) < 2);
    }

    private void feed(PostgresServer postgres) throws Exception {
        sql(
                postgres,
                "INSERT INTO outbox (customer) SELECT generate_series(1, 100) WHERE (SELECT count(*) FROM outbox) < 300");
        Thread.sleep(300);
    }

    private Pod start(String name, PostgresServer postgres, RedisCluster redis) throws Exception {
        Path config = folder.resolve(name);
        Files.writeString(
                Files.createDirectories(config.resolve("locks")).resolve("orders.json"),
                SidecarProcess.config(
                                "orders",
                                "Shards",
                                LEASE,
                                redis.set(),
                                redis.set().nodes())
                        .put("shards", 16)
                        .encode());
        SidecarProcess sidecar = new SidecarProcess(
                name,
                "orders",
                LEASE,
                redis.set(),
                redis.set().nodes(),
                Map.of("HOLDFAST_CONFIG", config.toString()),
                List.of());
        Matcher program = PROGRAM.matcher(Files.readString(Path.of("../../docs/plain-http.md")));
        assertThat(program.find()).isTrue();
        // With a trap, bash ends its present command before it stops.
        CommandLine loop = CommandLine.of("bash", "-c", "trap exit TERM\n" + program.group(1))
                .in(folder)
                .env(postgres.environment())
                .env(Map.of("HOLDFAST_URL", sidecar.baseUrl(), "POD", name, "no_proxy", "127.0.0.1"));
        Pod pod = new Pod(name, sidecar, loop.start(config.resolve("log")));
        pods.add(pod);
        do {
            feed(postgres);
        } while (sidecar.state()
                .filter(state -> state.getString("state").equals("Serving"))
                .isEmpty());
        return pod;
    }

    private long number(PostgresServer postgres, String query) throws IOException, InterruptedException {
        return Long.parseLong(sql(postgres, query).getFirst());
    }

    private List<String> sql(PostgresServer postgres, String statements) throws IOException, InterruptedException {
        return postgres.run(Files.writeString(folder.resolve("statements.sql"), statements));
    }

    private record Pod(String name, SidecarProcess sidecar, Process loop) {

        /** The kubelet stops a sidecar after the application. */
        void stop() throws InterruptedException {
            loop.destroy();
            assertThat(loop.waitFor(30, TimeUnit.SECONDS)).isTrue();
            assertThat(sidecar.terminate()).isZero();
        }

        void kill() {
            loop.descendants().forEach(ProcessHandle::destroyForcibly);
            loop.destroyForcibly();
            sidecar.close();
        }
    }
}
