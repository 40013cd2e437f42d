package dev.holdfast.benchmarks;

import dev.holdfast.kit.TemporaryFolders;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Entry point that runs the selected benchmarks ("rows") and prints the report. See README.md. */
final class BenchmarksMain {
    private final BenchmarkOptions options;
    private final Report report;
    private final Testbed testbed;
    private final Set<Contestant> prepared = new HashSet<>();
    private final Set<Contestant> absent = new HashSet<>();

    private BenchmarksMain(BenchmarkOptions options, Report report, Testbed testbed) {
        this.options = options;
        this.report = report;
        this.testbed = testbed;
    }

    public static void main(String[] arguments) throws Exception {
        try {
            var hasPassed = run(BenchmarkOptions.parse(List.of(arguments)));
            System.exit(hasPassed ? 0 : 1); // Some clients leave threads behind.
        } catch (IllegalArgumentException e) {
            System.err.println(e.getMessage());
            System.exit(2);
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    private static boolean run(BenchmarkOptions options) throws Exception {
        var target = Files.createDirectories(options.home().resolve("target"));
        var folder = Files.createTempDirectory(target, "run-").toAbsolutePath();
        var all = new Contestants(options.home());
        var rows = options.select(all.rows());
        if (!options.quick() || options.report().isPresent()) {
            QuietMachine.await();
        }
        try (var processes = new StartedProcesses();
                var _ = all.cluster) {
            var servers = new RedisServers(options, folder, processes);
            var main = new BenchmarksMain(options, new Report(options.title(), servers.redisServer()), servers.start());
            var hasPassed = true;
            for (var row : rows) {
                hasPassed &= main.tryToRun(row);
                if (options.report().isPresent()) {
                    Files.writeString(options.report().get(), main.report.markdown());
                }
            }
            System.out.print(main.report.markdown());
            return hasPassed;
        } finally {
            TemporaryFolders.delete(folder);
        }
    }

    /** A row that fails must not cost the results of the others. Returns whether it has run and kept its bounds. */
    private boolean tryToRun(Row row) {
        try {
            return run(row);
        } catch (Exception e) {
            System.err.println("the row " + row.name() + " has failed: " + e);
            report.addSkipped("the row `" + row.name() + "`", "it has failed");
            return false;
        }
    }

    private boolean run(Row row) throws Exception {
        var present = new ArrayList<Contestant>();
        for (var contestant : row.contestants()) {
            if (options.includesContestant(contestant) && isPresent(contestant)) {
                present.add(contestant);
            }
        }
        if (present.isEmpty()) {
            return true;
        }
        System.err.println("running " + row.name() + " ...");
        var section = row.run(testbed, present, options.quick());
        report.add(section);
        for (var missed : section.missedBounds()) {
            System.err.printf(
                    "the row %s has missed a bound: %s is %s instead of %s%n",
                    row.name(), missed.figure(), missed.measured(), missed.target());
        }
        return section.missedBounds().isEmpty();
    }

    private boolean isPresent(Contestant contestant) throws Exception {
        var reason = contestant.unavailableReason();
        if (reason.isPresent()) {
            if (absent.add(contestant)) {
                report.addSkipped(contestant.name(), reason.get());
            }
            return false;
        }
        if (prepared.add(contestant)) {
            contestant.prepare(testbed);
        }
        return true;
    }
}
