package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TargetTest {
    @Test
    void figureIsJudgedInTheDirectionOfItsTarget() {
        assertThat(Target.ONE_CALLER.judge(1.2).reached()).isTrue();
        assertThat(Target.ONE_CALLER.judge(1.21).reached()).isFalse();
        assertThat(Target.MANY_CALLERS.judge(3).reached()).isTrue();
        assertThat(Target.MANY_CALLERS.judge(2.99).reached()).isFalse();
    }

    @Test
    void reportEndsWithTheTargetsOfTheProgram() throws IOException {
        List<String> rows = Files.readAllLines(Path.of("reports/peers.md")).stream()
                .dropWhile(line -> !line.startsWith("| figure | target |"))
                .skip(2)
                .toList();

        assertThat(rows)
                .as("write it again: benchmarks/run --report benchmarks/reports/peers.md")
                .zipSatisfy(
                        Stream.of(Target.values())
                                .map(target -> target.judge(0))
                                .toList(),
                        (row, verdict) ->
                                assertThat(row).startsWith("| " + verdict.figure() + " | " + verdict.target() + " | "));
    }
}
