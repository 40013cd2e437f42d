package dev.holdfast.local;

import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Prints progress to standard output, adapted to the terminal's support for color and Unicode, and to its width. */
record ConsoleOutput(PrintStream out, boolean isTerminal, boolean usesColor, boolean supportsUnicode, int columns) {
    private static final int DEFAULT_COLUMNS = 100;
    /** The minimum terminal width at which a step and its outcome are printed on the same line. */
    private static final int MIN_COLUMNS_FOR_STEP_AND_OUTCOME_ON_ONE_LINE = 78;

    /**
     * Creates the output for this process. The launcher script passes in system properties whether standard output is a
     * terminal, and how wide it is.
     */
    static ConsoleOutput forStandardOutput() {
        boolean isTerminal = Boolean.getBoolean("holdfast.terminal");
        var noColour = System.getenv("NO_COLOR");
        boolean usesColor = isTerminal && (noColour == null || noColour.isEmpty());
        boolean supportsUnicode = System.out.charset().newEncoder().canEncode("✓✗");
        return new ConsoleOutput(
                System.out,
                isTerminal,
                usesColor,
                supportsUnicode,
                parseColumns(System.getProperty("holdfast.columns")));
    }

    private static int parseColumns(@Nullable String text) {
        return text != null && text.matches("[1-9][0-9]{1,3}") ? Integer.parseInt(text) : DEFAULT_COLUMNS;
    }

    /** Prints the name of a step that is starting. {@link #printSuccess} or {@link #printFailure} then prints its outcome. */
    void printStep(String what) {
        print(
                columns < MIN_COLUMNS_FOR_STEP_AND_OUTCOME_ON_ONE_LINE
                        ? "  " + bold(what) + "\n    "
                        : "  " + bold(what) + " ".repeat(Math.max(1, 24 - what.length())));
    }

    void printSuccess(String outcome) {
        printLine(green(supportsUnicode ? "✓" : "ok") + " " + outcome);
    }

    void printFailure(String why) {
        printLine(applyAnsiStyle("31", supportsUnicode ? "✗" : "FAILED") + " " + why);
    }

    String bold(String text) {
        return applyAnsiStyle("1", text);
    }

    String green(String text) {
        return applyAnsiStyle("32", text);
    }

    private String applyAnsiStyle(String code, String text) {
        return usesColor ? "\u001b[" + code + "m" + text + "\u001b[0m" : text;
    }

    /** Prints and flushes text, without a line break. */
    void print(String text) {
        out.print(text);
        out.flush();
    }

    void printLine(String text) {
        print(text + "\n");
    }

    static String formatSeconds(Duration duration) {
        return String.format(Locale.ROOT, "%.1f s", duration.toMillis() / 1e3);
    }

    /** Formats a duration in milliseconds, with one decimal below 100 ms, because a hand-over takes only a few. */
    static String formatMillis(Duration duration) {
        var format = duration.toMillis() < 100 ? "%,.1f ms" : "%,.0f ms";
        return String.format(Locale.ROOT, format, duration.toNanos() / 1e6);
    }
}
