package dev.holdfast.benchmarks.gaps;

import dev.holdfast.benchmarks.gaps.MonthlyAvailability.Operation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Prints the estimated monthly availability, which is the fraction of time with a working holder. Exit code 2 means
 * invalid options or an unusable result file.
 */
public final class MonthMain {

    private static final String USAGE = """
            usage: benchmarks/month [--rollouts N] [--drains N] [--bad-releases N] [--lost-machines N] [--result FILE]
              N      how often it happens in 30 days, such as 0.5; by default daily, weekly, monthly and quarterly
              FILE   written by e2e/campaign; benchmarks/reports/gaps.tsv by default""";

    private MonthMain() {}

    public static void main(String[] arguments) {
        try {
            Path home = Path.of(System.getProperty("holdfast.benchmarks.home", "."));
            System.out.print(month(List.of(arguments), home).table());
        } catch (IllegalArgumentException e) {
            System.err.println(e.getMessage());
            System.exit(2);
        }
    }

    /** @param home the folder of the benchmarks */
    static MonthlyAvailability month(List<String> arguments, Path home) {
        var words = new ArrayDeque<>(arguments);
        Path result = home.resolve("reports/gaps.tsv");
        Map<Operation, Double> rates = new EnumMap<>(Operation.class);
        while (!words.isEmpty()) {
            String option = words.removeFirst();
            if (words.isEmpty()) {
                throw new IllegalArgumentException(USAGE);
            }
            String value = words.removeFirst();
            if (option.equals("--result")) {
                result = Path.of(value);
            } else {
                rates.put(operation(option), rate(value));
            }
        }
        try {
            return new MonthlyAvailability(GapResults.parse(Files.readString(result)), rates);
        } catch (IOException e) {
            throw new IllegalArgumentException("cannot read the result of a campaign: " + e, e);
        }
    }

    private static Operation operation(String option) {
        return Stream.of(Operation.values())
                .filter(operation -> operation.option().equals(option))
                .findAny()
                .orElseThrow(() -> new IllegalArgumentException(USAGE));
    }

    private static double rate(String value) {
        if (!value.matches("\\d{1,9}(\\.\\d+)?")) {
            throw new IllegalArgumentException(USAGE);
        }
        return Double.parseDouble(value);
    }
}
