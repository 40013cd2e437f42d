package dev.holdfast.local;

import dev.holdfast.local.SidecarApi.ListedShard;
import dev.holdfast.local.SidecarApi.LockAnswer;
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

    private final Screen screen;
    private final Map<String, String> latestChange = new HashMap<>();
    private List<String> drawn = List.of();

    LiveTable(Screen screen) {
        this.screen = screen;
    }

    /**
     * One pod's view of one lock.
     *
     * @param state the state that the pod's sidecar reported, or null if it did not respond
     */
    record TableRow(String pod, String lock, @Nullable LockAnswer state) {
        private List<String> cells() {
            if (state == null) {
                return List.of(pod, lock, "no answer", "-", "-");
            }
            if (state.of() > 0) {
                var count = state.shards().size() + " of " + state.of();
                return List.of(
                        pod,
                        lock,
                        state.state(),
                        state.shards().isEmpty() ? "no shards" : count + ": " + shards(state),
                        "-");
            }
            return List.of(
                    pod,
                    lock,
                    state.state(),
                    state.holder() == null ? "-" : state.holder(),
                    state.fencingToken() == null ? "-" : state.fencingToken().toString());
        }

        private static String shards(LockAnswer answer) {
            var numbers = answer.shards().stream().map(ListedShard::shard).toList();
            return numbers.isEmpty() ? "-" : ShardOwners.ranges(numbers);
        }

        private boolean holdsAnything() {
            return state != null && (state.held() || !state.shards().isEmpty());
        }

        private String asLine() {
            if (state != null && state.of() > 0) {
                return "%s  lock=%s  state=%s  shards=%s  of=%d"
                        .formatted(pod, lock, state.state(), shards(state), state.of());
            }
            var cells = cells();
            return "%s  lock=%s  state=%s  holder=%s  token=%s"
                    .formatted(pod, lock, cells.get(2).replace(' ', '-'), cells.get(3), cells.get(4));
        }
    }

    synchronized void show(List<TableRow> rows) {
        if (screen.terminal()) {
            redraw("", table(rows));
            return;
        }
        for (var row : rows) {
            var line = row.asLine();
            if (!line.equals(latestChange.put(row.pod() + " " + row.lock(), line))) {
                say(line);
            }
        }
    }

    /** Prints a timestamped event above the table, where redraws do not erase it. */
    synchronized void say(String event) {
        var line = LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.SECONDS) + "  " + event;
        if (screen.terminal()) {
            redraw(line + "\n", drawn);
        } else {
            screen.line(line);
        }
    }

    private List<String> table(List<TableRow> rows) {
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
            var cut = text.substring(0, Math.min(text.length(), screen.columns() - 1))
                    .stripTrailing();
            boolean holds = !lines.isEmpty() && rows.get(lines.size() - 1).holdsAnything();
            lines.add(lines.isEmpty() ? screen.bold(cut) : holds ? screen.green(cut) : cut);
        }
        return lines;
    }

    private void redraw(String above, List<String> lines) {
        var text = new StringBuilder();
        if (!drawn.isEmpty()) {
            text.append("\u001b[").append(drawn.size()).append("A");
        }
        text.append("\r\u001b[J").append(above);
        lines.forEach(line -> text.append(line).append('\n'));
        screen.print(text.toString());
        drawn = List.copyOf(lines);
    }
}
