package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
@Tag("slice-java-libraries")
class SeveralHoldersWarningTest {

    private static final String WARNING = "ShedLock needs a lock with holders: 1";

    @Test
    void providerKeepsWorkingAndWarnsOnce() throws Exception {
        LockConfiguration task =
                new LockConfiguration(ClockProvider.now(), "nightly", Duration.ofMinutes(1), Duration.ZERO);
        try (Pods pods = new Pods(1);
                ProviderLog log = new ProviderLog()) {
            pods.provider(0).lock(task).orElseThrow().unlock();
            assertThat(log.count(WARNING)).isZero();

            HoldfastLockProvider provider = pods.provider(0, "pairs");
            for (int run = 0; run < 3; run++) {
                provider.lock(task).orElseThrow().unlock();
                assertThat(log.count(WARNING)).isOne();
            }
        }
    }
}
