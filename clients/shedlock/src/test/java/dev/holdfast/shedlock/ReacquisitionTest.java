package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Quoting;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Freezes and kills the processes of a running task, with real sidecars. */
@Tag("slice-java-libraries")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ReacquisitionTest {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private Pods pods;
    private ProviderLog log;

    @BeforeAll
    void start() throws Exception {
        pods = new Pods();
    }

    @AfterAll
    void stop() {
        pods.close();
    }

    @BeforeEach
    void collectLog() {
        log = new ProviderLog();
    }

    @AfterEach
    void closeLog() {
        log.close();
    }

    @Test
    void taskGetsItsLockBackAfterAFreezeOfTheSidecarUnlessLockAtMostForHasPassed() throws Exception {
        SimpleLock running = lock(0, "orders", "nightly").orElseThrow();
        assertThat(pods.provider(0)
                        .lock(new LockConfiguration(ClockProvider.now(), "overdue", Pods.LEASE, Duration.ZERO)))
                .isPresent();

        pods.sidecars.get(0).signal("STOP");
        try {
            log.awaitMessage(key("orders", "nightly") + " was lost");
            log.awaitMessage(key("orders", "overdue") + " was unlocked");
        } finally {
            pods.sidecars.get(0).signal("CONT");
        }

        log.awaitMessage(key("orders", "nightly") + " is held again");
        assertThat(lock(1, "orders", "nightly")).isEmpty();
        running.unlock();
        assertBecomesFree("orders", "nightly");
        assertBecomesFree("orders", "overdue");
        assertThat(log.count(key("orders", "overdue") + " is held again")).isZero();
    }

    @Test
    void lockThatMaxHoldHasEndedStaysFree() {
        SimpleLock running = lock(0, "brief", "slow").orElseThrow();

        log.awaitMessage(key("brief", "slow") + " stays unlocked");

        assertThat(log.count("held again")).isZero();
        assertBecomesFree("brief", "slow");
        assertThat(running.extend(Duration.ofHours(1), Duration.ZERO)).isEmpty();
    }

    @Test
    void lockThatWasRevokedStaysFree() {
        SimpleLock running = lock(0, "orders", "stuck").orElseThrow();
        String token = Pattern.compile("\"fencingToken\":\\d+")
                .matcher(pods.state("stuck"))
                .results()
                .findFirst()
                .orElseThrow()
                .group();

        assertThat(HttpCalls.send(
                                "POST",
                                pods.sidecars.get(0).baseUrl() + "/v1/locks/orders/revoke",
                                "{\"key\":\"stuck\"," + token + "}")
                        .statusCode())
                .isEqualTo(200);

        log.awaitMessage(key("orders", "stuck") + " stays unlocked, because its lease was revoked");
        assertThat(log.count("held again")).isZero();
        assertBecomesFree("orders", "stuck");
        assertThat(running.extend(Duration.ofHours(1), Duration.ZERO)).isEmpty();
    }

    @Test
    void frozenApplicationGetsItsLocksBackUntilMaxHoldHasPassedSinceTheFirstAcquisition(@TempDir Path folder)
            throws Exception {
        Path output = folder.resolve("output");
        Process application = CommandLine.java("-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", Jdk.classPath())
                .with(EndlessTask.class.getName(), "orders", "limited", "brief")
                .env("HOLDFAST_URL", pods.sidecars.get(0).baseUrl())
                .start(output);
        try {
            await().atMost(PATIENCE).until(() -> Files.readString(output).contains("the tasks run"));
            Signals.send("STOP", application);
            Thread.sleep(Pods.BRIEF_MAX_HOLD);
            await().atMost(PATIENCE).until(() -> !isHeld("orders") && !isHeld("limited"));
            Signals.send("CONT", application);

            await().atMost(PATIENCE).until(() -> isHeld("orders") && isHeld("limited"));
            assertThat(isHeld("brief")).isFalse();
            await().atMost(PATIENCE).until(() -> !isHeld("limited"));

            // The sidecar counts from the reacquisition, so it would have ended these leases later.
            assertThat(pods.sidecars.get(0).log().lines())
                    .noneMatch(line -> line.contains("limited") && line.contains("max-hold"));
            assertThat(Files.readString(output))
                    .contains(
                            key("brief", "endless") + " stays unlocked", key("limited", "endless") + " stays unlocked");
            assertThat(lock(1, "orders", "endless")).isEmpty();
        } finally {
            application.destroyForcibly();
        }
    }

    @Test
    void taskRetriesWithADelayWhileItsSidecarIsDown() throws Exception {
        SimpleLock running = lock(0, "orders", "hourly").orElseThrow();
        long killed = System.nanoTime();

        pods.sidecars.get(0).kill();
        await().atMost(PATIENCE).until(() -> log.count(key("orders", "hourly") + " cannot be acquired again") >= 2);
        pods.sidecars.get(0).restart();

        log.awaitMessage(key("orders", "hourly") + " is held again");
        assertThat(log.count(key("orders", "hourly") + " cannot be acquired again"))
                .isLessThan(Duration.ofNanos(System.nanoTime() - killed).toMillis() / 500);
        assertThat(lock(1, "orders", "hourly")).isEmpty();
        running.unlock();
    }

    private static String key(String lock, String task) {
        return Quoting.describeKeys(lock, List.of(task));
    }

    private Optional<SimpleLock> lock(int pod, String lock, String task) {
        return pods.provider(pod, lock)
                .lock(new LockConfiguration(ClockProvider.now(), task, Duration.ofHours(1), Duration.ZERO));
    }

    private void assertBecomesFree(String lock, String task) {
        await().atMost(Duration.ofSeconds(30))
                .until(() -> lock(1, lock, task), Optional::isPresent)
                .orElseThrow()
                .unlock();
    }

    private boolean isHeld(String lock) {
        return pods.state(lock, "endless").contains("\"held\":true");
    }
}
