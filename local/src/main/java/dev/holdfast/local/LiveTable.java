package dev.holdfast.local;

import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.SidecarApiClient.OwnedShard;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Displays the lock state of each pod. On a terminal, it redraws a table in place. Otherwise it prints one line per
 * change.
 */
final class LiveTable {
    private static final List<String> HEADER = List.of("pod", "lock", "state", "holder", "fencing token");

    private final ConsoleOutput consoleOutput;
    private final Map<String, String> lastPrintedLineByPodAndLock = new HashMap<>();
    private List<String> drawnLines = List.of();

    LiveTable(ConsoleOutput consoleOutput) {
        this.consoleOutput = consoleOutput;
    }

    /**
     * One pod's view of one lock.
     *
     * @param response the state that the pod's sidecar reported, or null if it did not respond
     */
    record PodLockState(String pod, String lock, @Nullable LockStateResponse response) {
        private List<String> cells() {
            if (response == null) {
                return List.of(pod, lock, "no answer", "-", "-");
            }
            if (response.shardCount() > 0) {
                var count = response.shards().size() + " of " + response.shardCount();
                return List.of(
                        pod,
                        lock,
                        response.state(),
                        response.shards().isEmpty() ? "no shards" : count + ": " + formatShards(response),
                        "-");
            }
            return List.of(
                    pod,
                    lock,
                    response.state(),
                    response.holder() == null ? "-" : response.holder(),
                    response.fencingToken() == null
                            ? "-"
                            : response.fencingToken().toString());
        }

        private static String formatShards(LockStateResponse response) {
            var numbers = response.shards().stream().map(OwnedShard::shard).toList();
            return numbers.isEmpty() ? "-" : ShardOwners.formatRanges(numbers);
        }

        private boolean holdsLockOrShard() {
            return response != null && (response.held() || !response.shards().isEmpty());
        }

        private String toLogLine() {
            if (response != null && response.shardCount() > 0) {
                return "%s  lock=%s  state=%s  shards=%s  of=%d"
                        .formatted(pod, lock, response.state(), formatShards(response), response.shardCount());
            }
            var cells = cells();
            return "%s  lock=%s  state=%s  holder=%s  token=%s"
                    .formatted(pod, lock, cells.get(2).replace(' ', '-'), cells.get(3), cells.get(4));
        }
    }

    synchronized void show(List<PodLockState> rows) {
        if (consoleOutput.isTerminal()) {
            redraw("", renderTable(rows));
            return;
        }
        for (var row : rows) {
            var line = row.toLogLine();
            if (!line.equals(lastPrintedLineByPodAndLock.put(row.pod() + " " + row.lock(), line))) {
                printEvent(line);
            }
        }
    }

    /** Prints a timestamped event above the table, where redraws do not erase it. */
    synchronized void printEvent(String event) {
        var line = LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.SECONDS) + "  " + event;
        if (consoleOutput.isTerminal()) {
            redraw(line + "\n", drawnLines);
        } else {
            consoleOutput.printLine(line);
        }
    }

    private List<String> renderTable(List<PodLockState> rows) {
        var cells = new ArrayList<>(List.of(HEADER));
        rows.forEach(row -> cells.add(row.cells()));
        var lines = new ArrayList<String>();
        for (var line : cells) {
            var text = new StringBuilder();
            for (int i = 0; i < HEADER.size(); i++) {
                int column = i;
                int width = cells.stream()
                        .mapToInt(each -> each.get(column).length())
                        .max()
                        .orElse(0);
                text.append(line.get(i))
                        .append(" ".repeat(width + 2 - line.get(i).length()));
            }
            // Truncate the line, because a wrapped line would break the cursor movement of the next redraw.
            var cut = text.substring(0, Math.min(text.length(), consoleOutput.columns() - 1))
                    .stripTrailing();
            boolean holds = !lines.isEmpty() && rows.get(lines.size() - 1).holdsLockOrShard();
            lines.add(lines.isEmpty() ? consoleOutput.bold(cut) : holds ? consoleOutput.green(cut) : cut);
        }
        return lines;
    }

    private void redraw(String textAboveTable, List<String> lines) {
        var text = new StringBuilder();
        if (!drawnLines.isEmpty()) {
            text.append("\u001b[").append(drawnLines.size()).append("A");
        }
        text.append("\r\u001b[J").append(textAboveTable);
        lines.forEach(line -> text.append(line).append('\n'));
        consoleOutput.print(text.toString());
        drawnLines = List.copyOf(lines);
    }
}
