package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.LeaseLostException;
import dev.holdfast.kit.Jdk;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Compiles the README's calls for a key, several keys and shards, and runs them in several pods. Their work reads a
 * counter and writes it back, so the counter shows both lost and overlapping work.
 */
@Timeout(90)
class ReadmeSamplesTest {

    private static final Duration LONG_WAIT = Duration.ofMinutes(1);

    @TempDir
    static Path classes;

    private final InMemoryLocks locks = new InMemoryLocks();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final HikariDataSource pool = new HikariDataSource();
    private final URLClassLoader loader =
            new URLClassLoader(new URL[] {classes.toUri().toURL()});
    private final CountDownLatch hasBegun = new CountDownLatch(1);
    private final CountDownLatch mayEnd = new CountDownLatch(1);

    ReadmeSamplesTest() throws Exception {}

    @BeforeAll
    static void compile() throws Exception {
        String readme = Files.readString(Path.of("README.md"));
        List<String> arguments = new ArrayList<>(List.of("-proc:none", "-cp", Jdk.classPath()));
        for (String call : List.of("withKey", "withKeys", "shards")) {
            String sample = Pattern.compile("(?m)^.*holdfast\\." + call + "\\([^`]*")
                    .matcher(readme)
                    .results()
                    .findFirst()
                    .orElseThrow()
                    .group()
                    .replace("Duration.ofSeconds(5)", "timeout");
            arguments.add(Files.writeString(classes.resolve(call + ".java"), program(call, sample))
                    .toString());
        }
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments.toArray(String[]::new)))
                .isZero();
    }

    /** Wraps a sample in a class, with stand-ins for the work that it calls. */
    private static String program(String name, String sample) {
        return """
            import dev.holdfast.client.*;
            import dev.holdfast.jdbc.*;
            import java.time.*;
            import java.util.*;
            import java.util.concurrent.*;

            public record %s(Holdfast holdfast, FencedDataSource database, Duration timeout, FencedDataSource.Work<?> work)
                    implements Callable<Void> {
                void ship(String order) throws Exception { work.run(); }
                void transfer(String from, String to, int amount) throws Exception { work.run(); }
                void sendAll(int shard, int of) throws Exception { if (shard == 0) work.run(); }

                public Void call() throws Exception {
                    var shop = this; var ledger = this; var outbox = this;
                    String from = "alice", to = "bob";
                    int amount = 1;
                    %s
                    return null;
                }
            }
            """.formatted(name, sample);
    }

    @BeforeEach
    void createTables() {
        pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
        new JdbcTemplate(pool).execute("""
                CREATE TABLE fence (lock VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL);
                CREATE TABLE counter AS SELECT 0 AS n""");
    }

    @AfterEach
    void stop() throws Exception {
        threads.shutdownNow();
        threads.close();
        pool.close();
        loader.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"withKey", "withKeys"})
    void contendedCallsAllCount(String sample) throws Exception {
        List<Future<?>> calls = new ArrayList<>();
        for (int pod = 0; pod < 10; pod++) {
            calls.add(start(sample, LONG_WAIT, () -> Thread.sleep(10)));
        }
        for (Future<?> call : calls) {
            call.get();
        }

        assertThat(counter()).isEqualTo(10);
    }

    @ParameterizedTest
    @ValueSource(strings = {"withKey", "withKeys"})
    void failingWorkIsReportedAndFreesTheKey(String sample) throws Exception {
        Future<?> failing = start(sample, LONG_WAIT, () -> {
            throw new ArithmeticException();
        });

        assertThatThrownBy(failing::get).hasRootCauseInstanceOf(ArithmeticException.class);
        start(sample, Duration.ofMillis(1), () -> {}).get();
        assertThat(counter()).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"withKey", "withKeys"})
    void callThatWaitsInVainBehindSlowWorkIsReported(String sample) throws Exception {
        Future<?> slow = start(sample, LONG_WAIT, this::stall);
        hasBegun.await();

        assertThatThrownBy(start(sample, Duration.ofMillis(100), () -> {})::get)
                .hasCauseInstanceOf(TimeoutException.class);

        mayEnd.countDown();
        slow.get();
        assertThat(counter()).isOne();
    }

    @ParameterizedTest
    @CsvSource({"withKey, orders", "withKeys, accounts"})
    void workThatLosesItsKeyIsReportedAndRolledBack(String sample, String lock) throws Exception {
        Future<?> stalled = start(sample, LONG_WAIT, this::stall);
        hasBegun.await();
        Future<?> next = start(sample, LONG_WAIT, () -> {});

        locks.handOver(lock);

        assertThatThrownBy(stalled::get).hasCauseInstanceOf(LeaseLostException.class);
        next.get();
        assertThat(counter()).isOne();
    }

    @Test
    void shardIsWorkedOnAgainAfterAFailureAndAfterAHandOverDuringSlowWork() throws Exception {
        locks.declareShards("outbox", 2);
        AtomicBoolean hasFailed = new AtomicBoolean();
        AtomicBoolean hasStalled = new AtomicBoolean();
        CountDownLatch nextRound = new CountDownLatch(2);
        FencedDataSource.Work<?> step = () -> {
            if (!hasFailed.getAndSet(true)) {
                throw new ArithmeticException();
            } else if (!hasStalled.getAndSet(true)) {
                stall();
            }
            nextRound.countDown();
            if (nextRound.getCount() == 0) {
                mayEnd.await(); // Exactly one round has committed by now.
            }
        };
        start("shards", LONG_WAIT, step);
        start("shards", LONG_WAIT, step);
        hasBegun.await();

        locks.handOver("outbox");

        nextRound.await();
        assertThat(counter()).isOne();
    }

    private void stall() throws InterruptedException {
        hasBegun.countDown();
        mayEnd.await();
    }

    /** Runs a sample in a new pod. The step comes between the read and the write of its transaction. */
    private Future<?> start(String sample, Duration timeout, FencedDataSource.Work<?> step) throws Exception {
        FencedDataSource database = new FencedDataSource(pool);
        JdbcTemplate sql = new JdbcTemplate(database);
        FencedDataSource.Work<?> work =
                () -> new TransactionTemplate(new DataSourceTransactionManager(database)).executeWithoutResult(_ -> {
                    int read = counter(sql);
                    try {
                        step.run();
                    } catch (Exception e) {
                        throw new IllegalStateException(e);
                    }
                    sql.update("UPDATE counter SET n = ?", read + 1);
                });
        return threads.submit((Callable<?>) loader.loadClass(sample)
                .getConstructor(Holdfast.class, FencedDataSource.class, Duration.class, FencedDataSource.Work.class)
                .newInstance(locks.pod(), database, timeout, work));
    }

    private int counter() {
        return counter(new JdbcTemplate(pool));
    }

    private static int counter(JdbcTemplate sql) {
        return Objects.requireNonNull(sql.queryForObject("SELECT n FROM counter", Integer.class));
    }
}
