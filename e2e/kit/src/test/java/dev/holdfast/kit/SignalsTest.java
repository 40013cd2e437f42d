package dev.holdfast.kit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class SignalsTest {

    @Test
    void signalThatIsNotSentFailsUnlessTheProcessMayHaveEnded() throws Exception {
        Process process = CommandLine.of("sleep", "60").start();
        assertThatIOException().isThrownBy(() -> Signals.sendIfAlive("UNKNOWN", process));

        Signals.send("KILL", process);

        assertThat(process.waitFor()).isEqualTo(128 + 9);
        assertThatIOException().isThrownBy(() -> Signals.send("CONT", process));
        Signals.sendIfAlive("CONT", process);
    }
}
