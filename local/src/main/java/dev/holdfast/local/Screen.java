package dev.holdfast.local;

import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Prints progress to standard output, adapted to the terminal's support for color and Unicode, and to its width. */
record Screen(PrintStream out, boolean terminal, boolean colour, boolean unicode, int columns) {
    private static final int USUAL_COLUMNS = 100;
    /** The minimum terminal width at which a step and its outcome are printed on the same line. */
    private static final int WIDE = 78;

    /**
     * Creates the output for this process. The launcher script passes in system properties whether standard output is a
     * terminal, and how wide it is.
     */
    static Screen ofProcess() {
        boolean terminal = Boolean.getBoolean("holdfast.terminal");
        var noColour = System.getenv("NO_COLOR");
        boolean colour = terminal && (noColour == null || noColour.isEmpty());
        boolean unicode = System.out.charset().newEncoder().canEncode("✓✗");
        return new Screen(System.out, terminal, colour, unicode, columns(System.getProperty("holdfast.columns")));
    }

    private static int columns(@Nullable String text) {
        return text != null && text.matches("[1-9][0-9]{1,3}") ? Integer.parseInt(text) : USUAL_COLUMNS;
    }

    /** Prints the name of a step that is starting. {@link #done} or {@link #failed} then prints its outcome. */
    void step(String what) {
        print(
                columns < WIDE
                        ? "  " + bold(what) + "\n    "
                        : "  " + bold(what) + " ".repeat(Math.max(1, 24 - what.length())));
    }

    void done(String outcome) {
        line(green(unicode ? "✓" : "ok") + " " + outcome);
    }

    void failed(String why) {
        line(paint("31", unicode ? "✗" : "FAILED") + " " + why);
    }

    String bold(String text) {
        return paint("1", text);
    }

    String green(String text) {
        return paint("32", text);
    }

    private String paint(String code, String text) {
        return colour ? "\u001b[" + code + "m" + text + "\u001b[0m" : text;
    }

    /** Prints and flushes text, without a line break. */
    void print(String text) {
        out.print(text);
        out.flush();
    }

    void line(String text) {
        print(text + "\n");
    }

    static String seconds(Duration duration) {
        return String.format(Locale.ROOT, "%.1f s", duration.toMillis() / 1e3);
    }

    /** Formats a duration in milliseconds, with one decimal below 100 ms, because a hand-over takes only a few. */
    static String millis(Duration duration) {
        var format = duration.toMillis() < 100 ? "%,.1f ms" : "%,.0f ms";
        return String.format(Locale.ROOT, format, duration.toNanos() / 1e6);
    }
}
