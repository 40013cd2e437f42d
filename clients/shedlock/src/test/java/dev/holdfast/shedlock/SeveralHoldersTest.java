package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
@Tag("slice-java-libraries")
class SeveralHoldersTest {

    /** The third attempt would find both slots held if a refused key were not released. */
    @Test
    void providerFailsAndHoldsNothing() throws Exception {
        LockConfiguration task =
                new LockConfiguration(ClockProvider.now(), "nightly", Duration.ofMinutes(1), Duration.ZERO);
        try (Pods pods = new Pods(1)) {
            HoldfastLockProvider provider = pods.provider(0, "pairs");
            for (int run = 0; run < 3; run++) {
                assertThatThrownBy(() -> provider.lock(task))
                        .isInstanceOf(LockException.class)
                        .hasMessageContainingAll("holders: 1", "pairs");
            }
        }
    }
}
