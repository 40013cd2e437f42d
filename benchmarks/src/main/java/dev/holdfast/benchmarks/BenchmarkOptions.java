package dev.holdfast.benchmarks;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The options of the command line. An empty set means the default. */
record BenchmarkOptions(
        boolean quick,
        Set<String> rows,
        Set<String> contestants,
        Optional<Path> redisServer,
        Optional<Path> report,
        Path home) {
    /** These rows look at one part in detail, and have reports of their own, with these titles. */
    private static final Map<String, String> OPT_IN_ROW_TITLES = Map.of(
            "busy", "The engine on a busy machine",
            "clients", "The clients and their rivals",
            "cpu", "The CPU that many locks need",
            "overload", "Overload",
            "pod", "A pod's start and memory",
            "releases", "The sidecar and its last release",
            "tuning", "The sidecar's Java options",
            "elections", "Overload");

    static final String USAGE = """
            usage: benchmarks/run [--quick] [--only ROW]... [--contestant NAME]... [--redis-server PATH] [--report FILE]
              ROW    pair, callers, http, releases, clients, busy, hand-over, waiters, renewals, take-over, application-dies, footprint,
                     tuning, cpu, operator, overload, pod or elections
              NAME   as in the report, or the start of it""";

    static BenchmarkOptions parse(List<String> arguments) {
        var words = new ArrayDeque<>(arguments);
        var quick = false;
        var rows = new HashSet<String>();
        var contestants = new HashSet<String>();
        var redisServer = Optional.<Path>empty();
        var report = Optional.<Path>empty();
        while (!words.isEmpty()) {
            switch (words.removeFirst()) {
                case "--quick" -> quick = true;
                case "--only" -> rows.add(value(words));
                case "--contestant" -> contestants.add(value(words));
                case "--redis-server" ->
                    redisServer = Optional.of(Path.of(value(words)).toAbsolutePath());
                case "--report" -> report = Optional.of(Path.of(value(words)));
                default -> throw new IllegalArgumentException(USAGE);
            }
        }
        var home = Path.of(System.getProperty("holdfast.benchmarks.home", "."));
        return new BenchmarkOptions(quick, rows, contestants, redisServer, report, home);
    }

    private static String value(ArrayDeque<String> words) {
        if (words.isEmpty()) {
            throw new IllegalArgumentException(USAGE);
        }
        return words.removeFirst();
    }

    List<Row> select(List<Row> all) {
        if (!all.stream().map(Row::name).toList().containsAll(rows)) {
            throw new IllegalArgumentException(USAGE);
        }
        return all.stream()
                .filter(row -> rows.isEmpty() ? !OPT_IN_ROW_TITLES.containsKey(row.name()) : rows.contains(row.name()))
                .toList();
    }

    String title() {
        var titles = rows.stream()
                .filter(OPT_IN_ROW_TITLES::containsKey)
                .map(OPT_IN_ROW_TITLES::get)
                .distinct()
                .sorted()
                .toList();
        return titles.isEmpty() ? "The engine and its rivals" : String.join("; ", titles);
    }

    boolean includesContestant(Contestant contestant) {
        return contestants.isEmpty() || contestants.stream().anyMatch(contestant.name()::startsWith);
    }
}
