package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** What a task that loses its lock can expect from a real sidecar of any version. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ReacquisitionContract {

    Pods pods;
    ProviderLog log;

    /** Returns the options of the sidecars' JVMs. */
    abstract List<String> sidecarOptions() throws Exception;

    @BeforeAll
    void start() throws Exception {
        pods = new Pods(2, sidecarOptions());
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
            log.awaitMessage("nightly was lost");
            log.awaitMessage("overdue was unlocked");
        } finally {
            pods.sidecars.get(0).signal("CONT");
        }

        log.awaitMessage("nightly is held again");
        assertThat(lock(1, "orders", "nightly")).isEmpty();
        running.unlock();
        assertBecomesFree("orders", "nightly");
        assertBecomesFree("orders", "overdue");
        assertThat(log.count("overdue is held again")).isZero();
    }

    @Test
    void lockThatMaxHoldHasEndedStaysFree() {
        SimpleLock running = lock(0, "brief", "slow").orElseThrow();

        log.awaitMessage("slow stays unlocked");

        assertThat(log.count("held again")).isZero();
        assertBecomesFree("brief", "slow");
        assertThat(running.extend(Duration.ofHours(1), Duration.ZERO)).isEmpty();
    }

    Optional<SimpleLock> lock(int pod, String lock, String task) {
        return pods.provider(pod, lock)
                .lock(new LockConfiguration(ClockProvider.now(), task, Duration.ofHours(1), Duration.ZERO));
    }

    void assertBecomesFree(String lock, String task) {
        await().atMost(Duration.ofSeconds(30))
                .until(() -> lock(1, lock, task), Optional::isPresent)
                .orElseThrow()
                .unlock();
    }
}
