package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import org.junit.jupiter.api.Test;

class QuietMachineTest {
    @Test
    void waitsUntilHalfOfTheCoresAreFree() throws InterruptedException {
        var loads = new ArrayDeque<>(List.of(138.0, 1.1, 1.0, 0.2));
        QuietMachine.await(loads::remove, 2, Duration.ZERO);
        assertThat(loads).containsExactly(0.2);
    }

    @Test
    void refusesAMachineThatStaysBusy() {
        assertThatThrownBy(() -> QuietMachine.await(() -> 3, 2, Duration.ZERO))
                .hasMessageContaining("stop its other programs");
    }
}
