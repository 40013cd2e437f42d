package dev.holdfast.benchmarks.gaps;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Draws groups of bars as SVG, all to one scale. It has its own background, so that it is readable on light and dark pages. */
record Chart(String title, List<Bar> bars) {
    private static final List<String> COLORS = List.of("#57606a", "#afb8c1", "#0969da");
    private static final int LEFT_MARGIN = 380;
    private static final int MAX_BAR_WIDTH = 320;
    private static final int BAR_HEIGHT = 16;

    record Bar(String group, String contestant, double seconds) {}

    /** Shows the medians of these events. */
    static Chart of(GapResults gapResults, List<String> events) {
        var bars = new ArrayList<Bar>();
        for (var event : events) {
            for (var contestant : GapResults.CONTESTANTS) {
                var gap = gapResults.gap(event, contestant).orElseThrow();
                bars.add(new Bar(gapResults.description(event), contestant, gap.median()));
            }
        }
        return new Chart("Seconds without a working leader", bars);
    }

    String svg() {
        var contestants = bars.stream().map(Bar::contestant).distinct().toList();
        var max = bars.stream().mapToDouble(Bar::seconds).max().orElseThrow();
        var shapes = new StringBuilder();
        for (var i = 0; i < contestants.size(); i++) {
            shapes.append(bar(16 + 200 * i, 42, BAR_HEIGHT, i, contestants.get(i)));
        }
        var y = 62;
        var group = "";
        for (var bar : bars) {
            if (!bar.group.equals(group)) {
                group = bar.group;
                y += 14;
                shapes.append(text(16, y + BAR_HEIGHT * (contestants.size() - 1) / 2, group));
            }
            var width = Math.max(1, Math.round(MAX_BAR_WIDTH * bar.seconds / max));
            shapes.append(bar(
                    LEFT_MARGIN,
                    y,
                    width,
                    contestants.indexOf(bar.contestant),
                    String.format(Locale.ROOT, "%.1f s", bar.seconds)));
            y += BAR_HEIGHT;
        }
        return """
                <svg xmlns="http://www.w3.org/2000/svg" width="760" height="%1$s" viewBox="0 0 760 %1$s" font-family="sans-serif" font-size="13" fill="#1f2328">
                <rect width="760" height="%1$s" rx="6" fill="#fff"/>
                <text x="16" y="28" font-size="16" font-weight="bold">%2$s</text>
                %3$s</svg>
                """.formatted(y + BAR_HEIGHT, title, shapes);
    }

    private static String bar(int x, int y, long width, int color, String label) {
        return "<rect x=\"%s\" y=\"%s\" width=\"%s\" height=\"%s\" fill=\"%s\"/>"
                        .formatted(x, y, width, BAR_HEIGHT - 2, COLORS.get(color))
                + text(x + width + 6, y, label);
    }

    private static String text(long x, int top, String text) {
        return "<text x=\"%s\" y=\"%s\">%s</text>%n".formatted(x, top + 12, text);
    }
}
