package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.SidecarApiClient.OwnedShard;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LiveTableTest {
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @Test
    void printsEachChangeOnceWithoutATerminal() {
        var table = new LiveTable(screen(false, 100));

        table.show(List.of(leading("pod-0", 42, 900), new PodLockState("pod-1", "payments", null)));
        table.show(List.of(leading("pod-0", 42, 800), new PodLockState("pod-1", "payments", null)));
        table.show(List.of(leading("pod-0", 43, 800), new PodLockState("pod-1", "payments", null)));

        assertThat(shown().lines().map(line -> line.replaceFirst("^[0-9:]+ +", "")))
                .containsExactly(
                        "pod-0  lock=payments  state=Leading  holder=pod-0  token=42",
                        "pod-1  lock=payments  state=no-answer  holder=-  token=-",
                        "pod-0  lock=payments  state=Leading  holder=pod-0  token=43");
    }

    @Test
    void redrawsInPlaceAndCutsLongLinesOnATerminal() {
        var table = new LiveTable(screen(true, 21));

        table.show(List.of(leading("pod-0", 42, 900)));
        table.show(List.of(leading("pod-0", 42, 800)));

        var drawing = "\r\u001b[Jpod    lock      sta\npod-0  payments  Lea\n";
        assertThat(shown()).isEqualTo(drawing + "\u001b[2A" + drawing);
    }

    @Test
    void showsTheShardsOfEachPod() {
        var rows = List.of(owning("pod-0", 0, 1, 2, 7), owning("pod-1"));

        new LiveTable(screen(false, 100)).show(rows);
        new LiveTable(screen(true, 100)).show(rows);

        assertThat(shown())
                .contains(
                        "pod-0  lock=orders  state=Serving  shards=0-2,7  of=8",
                        "pod-1  lock=orders  state=Serving  shards=-  of=8")
                .contains("pod-0  orders  Serving  4 of 8: 0-2,7", "pod-1  orders  Serving  no shards");
    }

    private static PodLockState owning(String pod, int... numbers) {
        var shards = IntStream.of(numbers)
                .mapToObj(shard -> new OwnedShard(shard, 42, false))
                .toList();
        return new PodLockState(
                pod,
                "orders",
                new LockStateResponse(
                        "orders", "Serving", false, null, Duration.ZERO, null, 3, null, false, 8, shards));
    }

    private static PodLockState leading(String pod, long token, long validFor) {
        return new PodLockState(
                pod,
                "payments",
                new LockStateResponse(
                        "payments", "Leading", true, token, Duration.ofMillis(validFor), pod, 3, null, false));
    }

    private ConsoleOutput screen(boolean terminal, int columns) {
        return new ConsoleOutput(new PrintStream(output, true, StandardCharsets.UTF_8), terminal, false, true, columns);
    }

    private String shown() {
        return output.toString(StandardCharsets.UTF_8);
    }
}
