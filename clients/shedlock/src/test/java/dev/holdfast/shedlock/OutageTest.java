package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Freezes and kills the processes of a running task for longer than a lease, which ShedLock's own tests do not do. The
 * task also holds the lock of ShedLock's JDBC provider, and both providers must behave alike.
 */
@Tag("slice-java-libraries")
@PostgresServer.Required
@Timeout(180)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class OutageTest {

    private static final Duration HOUR = Duration.ofHours(1);
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    /** An ordinary lease would be overdue after one lease, and taken over after a second one. */
    private static final Duration OUTAGE = Pods.LEASE.multipliedBy(3);

    private Pods pods;
    private LockTable table;

    @BeforeAll
    void start() throws Exception {
        pods = new Pods();
        table = new LockTable();
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
        table.close();
    }

    @Test
    void taskKeepsItsLockWhileItsSidecarIsFrozenAndAfterwards() throws Exception {
        List<SimpleLock> running = begin("frozen", Duration.ofDays(30));

        pods.sidecars.getFirst().signal("STOP");
        try {
            assertStaysLocked("frozen", OUTAGE);
        } finally {
            pods.sidecars.getFirst().signal("CONT");
        }

        assertStaysLocked("frozen", Pods.LEASE);
        running.forEach(SimpleLock::unlock);
        assertBecomesFree("frozen");
    }

    @Test
    void callsThatAFrozenSidecarAnswersTooLateLeaveNoLock() throws Exception {
        List<SimpleLock> running = begin("ended", HOUR);

        pods.sidecars.getFirst().signal("STOP");
        try {
            running.forEach(SimpleLock::unlock);
            assertThatThrownBy(() -> pods.provider(0).lock(terms("unanswered", HOUR, HOUR)))
                    .isInstanceOf(LockException.class);
        } finally {
            pods.sidecars.getFirst().signal("CONT");
        }

        assertBecomesFree("ended");
        await().atMost(PATIENCE).during(Pods.LEASE).until(() -> !pods.isLocked("unanswered"));
    }

    @Test
    void lockEndsAtLockAtMostForAndALateUnlockLeavesTheNextTasksLock() throws Exception {
        List<SimpleLock> overrunning = begin("late", Pods.LEASE.multipliedBy(2));

        pods.sidecars.getFirst().signal("STOP");
        try {
            for (LockProvider provider : providers(1)) {
                await().atMost(PATIENCE)
                        .until(() -> provider.lock(terms("late", HOUR, Duration.ZERO)), Optional::isPresent);
            }
        } finally {
            pods.sidecars.getFirst().signal("CONT");
        }
        overrunning.forEach(SimpleLock::unlock);

        assertStaysLocked("late", Pods.LEASE);
    }

    @Test
    void frozenApplicationKeepsItsLockAndUnlocksIt(@TempDir Path folder) throws Exception {
        Path output = folder.resolve("output");
        Process application = CommandLine.java("-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", Jdk.classPath())
                .with(EndlessTask.class.getName(), table.jdbcUrl())
                .env("HOLDFAST_URL", pods.sidecars.getFirst().baseUrl())
                .start(output);
        try {
            await().atMost(PATIENCE).until(() -> Files.readString(output).contains("the task runs"));
            Signals.send("STOP", application);
            assertStaysLocked("endless", OUTAGE);

            Signals.send("CONT", application);
            application.getOutputStream().close();
            assertBecomesFree("endless");
        } finally {
            application.destroyForcibly();
        }
    }

    @Test
    void unlockReachesASidecarThatWasDownForLongerThanALease() throws Exception {
        List<SimpleLock> running = begin("killed", HOUR);
        begin("survivor", HOUR);

        pods.sidecars.getFirst().kill();
        assertStaysLocked("killed", OUTAGE);
        running.forEach(SimpleLock::unlock);
        pods.sidecars.getFirst().restart();

        assertBecomesFree("killed");
        assertStaysLocked("survivor", Pods.LEASE);
    }

    @Test
    void taskKeepsItsLockThroughAnOutageInWhichAllRedisNodesLoseTheirData() throws Exception {
        List<SimpleLock> running = begin("wiped", HOUR);

        for (int node = 0; node < 3; node++) {
            pods.cluster.server(node).kill();
        }
        assertThatThrownBy(() -> running.getFirst().extend(HOUR, Duration.ZERO)).isInstanceOf(LockException.class);
        for (int node = 0; node < 3; node++) {
            pods.cluster.server(node).start();
        }

        assertBecomesFree("unused");
        assertStaysLocked("wiped", Pods.LEASE);
        running.forEach(SimpleLock::unlock);
        assertBecomesFree("wiped");
    }

    private List<LockProvider> providers(int pod) {
        return List.of(pods.provider(pod), table.provider("pod-" + pod));
    }

    private List<SimpleLock> begin(String task, Duration atMost) {
        return providers(0).stream()
                .map(provider ->
                        provider.lock(terms(task, atMost, Duration.ZERO)).orElseThrow())
                .toList();
    }

    private void assertStaysLocked(String task, Duration time) throws InterruptedException {
        for (long end = System.nanoTime() + time.toNanos(); System.nanoTime() < end; Thread.sleep(200)) {
            assertThat(providers(1))
                    .allSatisfy(provider -> assertThat(provider.lock(terms(task, HOUR, Duration.ZERO)))
                            .isEmpty());
        }
    }

    private void assertBecomesFree(String task) {
        for (LockProvider provider : providers(1)) {
            await().atMost(PATIENCE)
                    .ignoreException(LockException.class)
                    .until(() -> provider.lock(terms(task, HOUR, Duration.ZERO)), Optional::isPresent)
                    .orElseThrow()
                    .unlock();
        }
    }

    private static LockConfiguration terms(String task, Duration atMost, Duration atLeast) {
        return new LockConfiguration(ClockProvider.now(), task, atMost, atLeast);
    }
}
