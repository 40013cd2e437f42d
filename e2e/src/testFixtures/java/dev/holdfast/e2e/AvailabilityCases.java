package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Runs disruptive actions on a workload while a client keeps calling the leader's Service, and records the availability
 * that the client observed.
 */
final class AvailabilityCases {

    private record Row(String what, Duration took, CallLog log, int refused) {}

    private final String suite;
    private final List<Row> rows = new ArrayList<>();

    AvailabilityCases(String suite) {
        this.suite = suite;
    }

    /** Runs an action, and checks the calls and writes during it. Returns the calls. */
    CallLog runAndCheck(String what, Workload workload, Runnable action) {
        try (ServiceCaller caller = ServiceCaller.of(workload.kube(), workload.name())) {
            int refused = workload.writes().refused().size();
            long began = System.nanoTime();
            action.run();
            Duration took = Duration.ofNanos(System.nanoTime() - began);
            CallLog log = caller.awaitLeader();
            add(what, took, log, workload, refused);
            return log;
        }
    }

    /**
     * Records the calls of a client during an action. Fails if these calls or the writes of the pods break a guarantee,
     * or if the last leader never writes.
     *
     * @param refused how many series of stale writes the store had refused before the action
     */
    void add(String what, Duration took, CallLog log, Workload workload, int refused) {
        FencedStore.Writes writes = workload.awaitWriteOf(log);
        rows.add(new Row(what, took, log, writes.refused().size() - refused));
        saveCalls(log.toString().replace("Call[", "\n"));
        assertThat(log.violations()).as("%s: %s", Leaders.VIOLATION_LABEL, what).isEmpty();
        assertThat(writes.accepted().violations())
                .as("%s in writes: %s", Leaders.VIOLATION_LABEL, what)
                .isEmpty();
    }

    /** Keeps the calls in a file, which shows the cause of a gap. */
    private void saveCalls(String calls) {
        try {
            Path folder = Files.createDirectories(Project.ROOT.resolve("e2e/target/calls"));
            Files.writeString(folder.resolve(suite + "-" + rows.size() + ".log"), calls);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        int width = rows.stream().mapToInt(row -> row.what.length()).max().orElse(1);
        StringBuilder table = new StringBuilder(String.format(
                Locale.ROOT,
                "  %-" + width + "s  %12s  %10s  %10s  %7s  %12s%n",
                "case",
                "longest gap",
                "hand-overs",
                "duration",
                "answers",
                "stale writes"));
        for (Row row : rows) {
            table.append(String.format(
                    Locale.ROOT,
                    "  %-" + width + "s  %,9d ms  %10d  %,7d ms  %,7d  %12d%n",
                    row.what,
                    row.log.longestGap().toMillis(),
                    row.log.handovers(),
                    row.took.toMillis(),
                    row.log.successCount(),
                    row.refused));
        }
        return table.toString();
    }
}
