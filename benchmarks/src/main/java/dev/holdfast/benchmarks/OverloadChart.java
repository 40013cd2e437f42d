package dev.holdfast.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Renders the overload report as an SVG chart of completed work against load. The chart has its own background, so that
 * it is readable on light and dark pages.
 */
record OverloadChart(List<Panel> panels) {
    private static final List<String> COLORS = List.of("#0969da", "#afb8c1", "#57606a", "#bc4c00");
    private static final int PANEL_WIDTH = 250;
    private static final int WIDTH = 180;
    private static final int TOP = 96;
    private static final int HEIGHT = 160;

    record Point(String contestant, int load, double work) {}

    record Panel(String title, String load, List<Point> points) {}

    /** Reads the tables of a report with the rows {@code overload} and {@code elections}. */
    static OverloadChart of(String report) {
        var rows = rows(report);
        return new OverloadChart(List.of(
                panel("Calls per second, one key", "callers", "completed/s", rows, columnEquals("keys", "one key")),
                panel(
                        "Calls per second, a key each",
                        "callers",
                        "completed/s",
                        rows,
                        columnEquals("keys", "a key each")),
                panel(
                        "Elections that keep one term",
                        "elections",
                        "kept their first term",
                        rows,
                        columnEquals("contestant", Elector.HOLDFAST.name())
                                .or(columnEquals("contestant", Elector.DEFAULTS.name())))));
    }

    private static Predicate<Map<String, String>> columnEquals(String column, String value) {
        return row -> value.equals(row.get(column));
    }

    private static Panel panel(
            String title,
            String load,
            String work,
            List<Map<String, String>> rows,
            Predicate<Map<String, String>> filter) {
        return new Panel(
                title,
                load,
                rows.stream()
                        .filter(filter.and(row -> !row.getOrDefault(work, "").isEmpty()))
                        .map(row -> new Point(
                                row.getOrDefault("contestant", ""),
                                Integer.parseInt(row.getOrDefault(load, "")),
                                Double.parseDouble(row.getOrDefault(work, ""))))
                        .toList());
    }

    /** The rows of all tables, with the cells by the names of their columns. */
    private static List<Map<String, String>> rows(String report) {
        var rows = new ArrayList<Map<String, String>>();
        for (var paragraph : report.split("\n\n", -1)) {
            var lines = paragraph
                    .lines()
                    .filter(line -> line.startsWith("|"))
                    .map(line -> line.substring(1).split("\\|", -1))
                    .toList();
            for (var cells : lines.stream().skip(2).toList()) {
                rows.add(IntStream.range(0, cells.length)
                        .boxed()
                        .collect(Collectors.toMap(i -> lines.getFirst()[i].strip(), i -> cells[i].strip())));
            }
        }
        return rows;
    }

    String svg() {
        var contestants = panels.stream()
                .flatMap(panel -> panel.points.stream())
                .map(Point::contestant)
                .distinct()
                .toList();
        var shapes = new StringBuilder();
        for (var i = 0; i < contestants.size(); i++) {
            shapes.append("<rect x=\"%s\" y=\"42\" width=\"16\" height=\"14\" fill=\"%s\"/>\n"
                            .formatted(16 + 185 * i, COLORS.get(i)))
                    .append(text(38 + 185 * i, 54, "start", contestants.get(i)));
        }
        for (var i = 0; i < panels.size(); i++) {
            shapes.append(draw(panels.get(i), 56 + PANEL_WIDTH * i, contestants));
        }
        return """
                <svg xmlns="http://www.w3.org/2000/svg" width="760" height="304" viewBox="0 0 760 304" font-family="sans-serif" font-size="12" fill="#1f2328">
                <rect width="760" height="304" rx="6" fill="#fff"/>
                <text x="16" y="28" font-size="16" font-weight="bold">Completed work as the load rises</text>
                %s</svg>
                """.formatted(shapes);
    }

    /** The load has a logarithmic scale. The first contestant is drawn last, so that no other one hides it. */
    private static String draw(Panel panel, int left, List<String> contestants) {
        var loads = panel.points.stream().map(Point::load).distinct().sorted().toList();
        var max = panel.points.stream().mapToDouble(Point::work).max().orElseThrow();
        var bottom = TOP + HEIGHT;
        var shapes = new StringBuilder()
                .append(text(left + WIDTH / 2, TOP - 14, "middle", panel.title))
                .append(text(left + WIDTH / 2, bottom + 34, "middle", panel.load))
                .append(text(left - 6, TOP + 4, "end", String.format(Locale.ROOT, "%,.0f", max)))
                .append(text(left - 6, bottom + 4, "end", "0"))
                .append("<path d=\"M%s %sV%sh%s\" fill=\"none\" stroke=\"#d0d7de\"/>\n"
                        .formatted(left, TOP, bottom, WIDTH));
        for (var load : List.of(loads.getFirst(), loads.get(loads.size() / 2), loads.getLast())) {
            shapes.append(text(left + x(load, loads), bottom + 16, "middle", String.format(Locale.ROOT, "%,d", load)));
        }
        for (var contestant : contestants.reversed()) {
            var points = panel.points.stream()
                    .filter(point -> point.contestant.equals(contestant))
                    .map(point -> (left + x(point.load, loads)) + "," + Math.round(bottom - HEIGHT * point.work / max))
                    .collect(Collectors.joining(" "));
            if (!points.isEmpty()) {
                shapes.append("<polyline points=\"%s\" fill=\"none\" stroke=\"%s\" stroke-width=\"2.5\"/>\n"
                        .formatted(points, COLORS.get(contestants.indexOf(contestant))));
            }
        }
        return shapes.toString();
    }

    private static long x(int load, List<Integer> loads) {
        double min = loads.getFirst();
        return Math.round(WIDTH * Math.log(load / min) / Math.log(loads.getLast() / min));
    }

    private static String text(long x, int y, String anchor, String text) {
        return "<text x=\"%s\" y=\"%s\" text-anchor=\"%s\">%s</text>\n".formatted(x, y, anchor, text);
    }
}
