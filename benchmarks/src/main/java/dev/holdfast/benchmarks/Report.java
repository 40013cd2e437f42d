package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Row.Section;
import dev.holdfast.benchmarks.Row.Verdict;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Writes the results of a run as Markdown, with the environment, a table for each row, and the targets. */
final class Report {
    private final List<String> lines = new ArrayList<>();
    private final List<Verdict> verdicts = new ArrayList<>();

    Report(String title, Path redisServer) throws IOException {
        lines.add("# " + title + ", " + LocalDate.now(ZoneOffset.UTC));
        lines.add("");
        lines.add("All contestants ran in one run on one machine. Machine: "
                + Runtime.getRuntime().availableProcessors() + " cores (" + processor() + "), Linux "
                + kernelVersion() + "; Java " + System.getProperty("java.version") + "; Redis: "
                + firstLine(redisServer.toString(), "--version") + version("etcd") + version("node")
                + ". Servers and contestants share the cores of this machine. Load average at the start: "
                + String.format(
                        Locale.ROOT,
                        "%.1f",
                        ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage())
                + " (near 0 on a quiet machine).");
    }

    /** The rest of the kernel's name describes only how that kernel was built. */
    private static String kernelVersion() {
        return System.getProperty("os.version").replaceFirst("^(\\d+\\.\\d+).*", "$1");
    }

    private static String version(String program) {
        return Executables.has(program) ? "; " + program + ": " + firstLine(program, "--version") : "";
    }

    void add(Section section) {
        lines.addAll(List.of("", "## " + section.title(), "", section.methodology(), ""));
        lines.addAll(table(section.columns(), section.lines()));
        verdicts.addAll(section.verdicts());
    }

    void addSkipped(String what, String reason) {
        lines.add("");
        lines.add("Left out: " + what + " (" + reason + ").");
    }

    String markdown() {
        var all = new ArrayList<>(lines);
        if (!verdicts.isEmpty()) {
            all.addAll(List.of("", "## Targets", ""));
            all.addAll(table(
                    List.of("figure", "kind", "target", "measured", "reached"),
                    verdicts.stream()
                            .map(verdict -> List.of(
                                    verdict.figure(),
                                    verdict.kind().word(),
                                    verdict.target(),
                                    verdict.measured(),
                                    verdict.reached() ? "yes" : "**no**"))
                            .toList()));
        }
        return String.join("\n", all) + "\n";
    }

    private static List<String> table(List<String> columns, List<List<String>> cells) {
        return Stream.concat(Stream.of(columns, Collections.nCopies(columns.size(), "---")), cells.stream())
                .map(line -> "| " + String.join(" | ", line) + " |")
                .toList();
    }

    private static String processor() throws IOException {
        try (var info = Files.lines(Path.of("/proc/cpuinfo"))) {
            return info.filter(line -> line.startsWith("model name"))
                    .map(line -> line.substring(line.indexOf(':') + 2))
                    .findFirst()
                    .orElse("unknown");
        }
    }

    private static String firstLine(String... command) {
        return CommandLine.of(command).run().output().lines().findFirst().orElse("unknown");
    }
}
