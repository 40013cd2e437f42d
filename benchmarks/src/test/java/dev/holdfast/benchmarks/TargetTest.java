package dev.holdfast.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TargetTest {
    @Test
    void figureIsJudgedInTheDirectionOfItsTarget() {
        assertThat(Target.ONE_CALLER.evaluate(1.2).reached()).isTrue();
        assertThat(Target.ONE_CALLER.evaluate(1.21).reached()).isFalse();
        assertThat(Target.MANY_CALLERS.evaluate(3.5).reached()).isTrue();
        assertThat(Target.MANY_CALLERS.evaluate(3.49).reached()).isFalse();
    }

    @Test
    void onlyAMissedBoundFailsARow() {
        var missedAim = Target.MANY_CALLERS.evaluate(0.99);
        var missedBound = Target.AHEAD_OF_NODE_REDLOCK.evaluate(0.99);
        var keptBound = Target.AHEAD_OF_REDSYNC.evaluate(1);

        var section = new Row.Section("", "", List.of(), List.of(), List.of(missedAim, missedBound, keptBound));

        assertThat(section.missedBounds()).containsExactly(missedBound);
    }

    @Test
    void reportsEndWithTheTargetsOfTheProgram() throws IOException {
        Set<String> reported = new HashSet<>();
        for (String report : List.of("peers.md", "clients.md", "busy.md", "overload.md", "releases.md")) {
            Files.readAllLines(Path.of("reports", report)).stream()
                    .dropWhile(line -> !line.startsWith("| figure | kind |"))
                    .skip(2)
                    .map(row -> row.split(" ?\\| ", -1))
                    .forEach(cells -> reported.add(String.join(": ", cells[1], cells[2], cells[3])));
        }

        assertThat(reported)
                .as("write them again with benchmarks/run --report; see README.md")
                .containsExactlyInAnyOrderElementsOf(Stream.of(Target.values())
                        .map(target -> target.evaluate(0))
                        .map(verdict -> String.join(
                                ": ", verdict.figure(), verdict.kind().word(), verdict.target()))
                        .toList());
    }
}
