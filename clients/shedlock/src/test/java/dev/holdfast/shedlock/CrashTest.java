package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Kills a process that holds a lock, and freezes Redis nodes, which ShedLock's own tests do not do. */
@Tag("thorough")
class CrashTest {

    @Test
    void crashReleasesTheLockButLockAtLeastForStays() throws Exception {
        try (Pods pods = new Pods()) {
            assertThat(pods.provider(0).lock(terms("nightly", Duration.ZERO))).isPresent();
            String longName = "hourly/" + "tenant-".repeat(50);
            SimpleLock hourly = pods.provider(0)
                    .lock(terms(longName, Duration.ofMinutes(5)))
                    .orElseThrow();
            hourly.unlock();

            pods.sidecars.get(0).kill();

            Thread.sleep(Pods.LEASE); // Until then, the holder may live.
            Optional<SimpleLock> next = pods.provider(1).lock(terms("nightly", Duration.ZERO));
            assertThat(next).isPresent();
            assertThat(pods.provider(1).lock(terms(longName, Duration.ZERO))).isEmpty();
            assertThat(pods.provider(1).lock(terms(longName + 2, Duration.ZERO)))
                    .isPresent();
        }
    }

    @Test
    void runningTaskGetsItsLockBackAfterAnOutageOfRedis() throws Exception {
        try (Pods pods = new Pods()) {
            SimpleLock running =
                    pods.provider(0).lock(terms("nightly", Duration.ZERO)).orElseThrow();
            String first = pods.state("nightly");

            pods.cluster.server(0).freeze();
            pods.cluster.server(1).freeze();
            await().atMost(Duration.ofSeconds(30)).until(() -> !pods.hasQuorum());
            Thread.sleep(Pods.LEASE);
            pods.cluster.server(0).thaw();
            pods.cluster.server(1).thaw();

            await().atMost(Duration.ofSeconds(30))
                    .until(() -> pods.state("nightly"), now -> now.contains("\"held\":true") && !now.equals(first));
            assertThat(pods.provider(1).lock(terms("nightly", Duration.ZERO))).isEmpty();
            running.unlock();
            await().atMost(Duration.ofSeconds(30)).until(() -> !pods.isLocked("nightly"));
        }
    }

    private static LockConfiguration terms(String name, Duration atLeast) {
        return new LockConfiguration(ClockProvider.now(), name, Duration.ofHours(1), atLeast);
    }
}
