package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Freezes and kills the processes of a running task, with this build's sidecar. */
@Tag("slice-java-libraries")
class ReacquisitionTest extends ReacquisitionContract {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    @Override
    List<String> sidecarOptions() {
        return List.of();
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
            assertThat(Files.readString(output)).contains("maxHold of brief", "maxHold of limited");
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
        await().atMost(PATIENCE).until(() -> log.count("hourly cannot be acquired again") >= 2);
        pods.sidecars.get(0).restart();

        log.awaitMessage("hourly is held again");
        assertThat(log.count("hourly cannot be acquired again"))
                .isLessThan(Duration.ofNanos(System.nanoTime() - killed).toMillis() / 500);
        assertThat(lock(1, "orders", "hourly")).isEmpty();
        running.unlock();
    }

    private boolean isHeld(String lock) {
        return pods.state(lock, "endless").contains("\"held\":true");
    }
}
