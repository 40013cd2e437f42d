package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ProgramRunTest {

    @Test
    void returnsExitCodeAndOutput() {
        assertThat(ProgramRun.of("sh", "-c", "echo out; echo err >&2; exit 3"))
                .isEqualTo(new ProgramRun(3, "out\nerr\n"));
    }

    @Test
    @Timeout(30)
    void endsAProgramThatHangs() {
        assertThatThrownBy(() -> ProgramRun.of(Duration.ofSeconds(2), "sh", "-c", "echo loading; sleep 60; echo done"))
                .hasMessageContaining("did not end")
                .hasMessageContaining("loading");
    }
}
