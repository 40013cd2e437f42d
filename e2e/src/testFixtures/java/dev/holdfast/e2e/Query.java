package dev.holdfast.e2e;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/** Finds the names in a PromQL query. It does not check the syntax, because promtool does that. */
record Query(String text) {

    private static final Pattern STRING = Pattern.compile("\"[^\"]*\"");
    private static final Pattern RANGE = Pattern.compile("\\[[^\\]]*]|\\boffset\\s+\\w+");
    private static final Pattern GROUPING =
            Pattern.compile("\\b(by|on|without|ignoring|group_left|group_right)\\s*\\(([^)]*)\\)");
    private static final Pattern SELECTOR = Pattern.compile("([a-zA-Z_:][\\w:]*)\\s*(?:\\{([^}]*)})?");
    private static final Pattern MATCHER = Pattern.compile("(\\w+)\\s*(=~|!~|!=|=)\\s*\"([^\"]*)\"");
    private static final Pattern COUNTER_FUNCTION = Pattern.compile("\\b(rate|increase)\\s*\\(\\s*([a-zA-Z_:][\\w:]*)");
    private static final Set<String> KEYWORDS = Set.of("and", "or", "unless", "bool", "offset");

    /** The labels that a scrape adds, that of a pod with a shared lock, and the bound of a histogram's bucket. */
    private static final Set<String> IMPLICIT_LABELS = Set.of("namespace", "pod", "instance", "cluster", "le");

    /** Returns the series that the query selects. */
    Set<String> series() {
        var series = new TreeSet<String>();
        selectors().forEach(selector -> series.add(selector.series()));
        return series;
    }

    /** Returns the labels by which the query groups or joins. */
    Set<String> groupings() {
        var labels = new TreeSet<String>();
        GROUPING.matcher(text).results().forEach(list -> {
            boolean isDropped = Set.of("without", "ignoring").contains(list.group(1));
            for (var label : list.group(2).split(",", -1)) {
                if (!isDropped && !label.isBlank()) {
                    labels.add(label.strip());
                }
            }
        });
        return labels;
    }

    /** Returns a message for each name in the query that the reference does not have. */
    List<String> findUnknownNames(MetricsReference reference) {
        var complaints = new ArrayList<String>();
        var labels = new TreeSet<>(IMPLICIT_LABELS);
        for (var selector : selectors()) {
            var metric = reference.metricOf(selector.series());
            var own = reference.labels().get(metric);
            if (own == null) {
                complaints.add("unknown metric " + selector.series());
                continue;
            }
            labels.addAll(own);
            MATCHER.matcher(selector.matchers()).results().forEach(matcher -> {
                var label = matcher.group(1);
                if (!own.contains(label) && !IMPLICIT_LABELS.contains(label)) {
                    complaints.add("unknown label " + label + " of " + metric);
                }
                var known = reference.values().getOrDefault(label + ' ' + metric, Set.of());
                for (var value : matcher.group(3).split("\\|", -1)) {
                    // The dashboard's variables start with a dollar sign.
                    if (!value.startsWith("$") && !known.contains(value)) {
                        complaints.add("unknown value " + value + " for label " + label + " of " + metric);
                    }
                }
            });
        }
        groupings().stream()
                .filter(label -> !labels.contains(label))
                .forEach(label -> complaints.add("unknown label " + label + " to group by"));
        COUNTER_FUNCTION.matcher(text).results().forEach(call -> {
            var type = reference.types().get(reference.metricOf(call.group(2)));
            if (!"counter".equals(type) && !"histogram".equals(type)) {
                complaints.add(call.group(1) + " of a " + type + ", " + call.group(2));
            }
        });
        return complaints;
    }

    private List<Selector> selectors() {
        var rest = RANGE.matcher(GROUPING.matcher(text).replaceAll(" ")).replaceAll(" ");
        var found = new ArrayList<Selector>();
        var names = SELECTOR.matcher(rest);
        int from = 0;
        while (names.find(from)) {
            from = names.end();
            boolean isCall = rest.substring(from).stripLeading().startsWith("(");
            boolean isInNumberOrString = names.start() > 0 && isPartOfAWord(rest, names.start());
            if (!isCall && !isInNumberOrString && !KEYWORDS.contains(names.group(1))) {
                found.add(new Selector(names.group(1), names.group(2) == null ? "" : names.group(2)));
            }
        }
        return found;
    }

    private static boolean isPartOfAWord(String text, int start) {
        return Character.isDigit(text.charAt(start - 1))
                || STRING.matcher(text).results().anyMatch(string -> string.start() < start && start < string.end());
    }

    private record Selector(String series, String matchers) {}
}
