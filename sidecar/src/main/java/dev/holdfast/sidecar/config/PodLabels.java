package dev.holdfast.sidecar.config;

import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the downward API's labels file, which has one line {@code key="value"} per label, quoted as in Go. */
final class PodLabels {

    private static final Pattern LABEL_LINE_PATTERN = Pattern.compile("([^=\\s]+)=\"((?:[^\"\\\\]++|\\\\.)*+)\"");

    /**
     * Matches an escaped quote or backslash. Other escapes are left as they are, because Kubernetes allows no character
     * in a label that Go would escape.
     */
    private static final Pattern ESCAPE_PATTERN = Pattern.compile("\\\\([\"\\\\])");

    private PodLabels() {}

    /**
     * Returns the labels in the file's text.
     *
     * @throws IllegalArgumentException if a line is malformed
     */
    static Map<String, String> parse(String text) {
        Map<String, String> labels = new HashMap<>();
        text.lines().map(String::strip).filter(line -> !line.isEmpty()).forEach(line -> {
            Matcher label = LABEL_LINE_PATTERN.matcher(line);
            if (!label.matches()) {
                throw new IllegalArgumentException("a line is <" + line + ">; write each label as key=\"value\"");
            }
            labels.put(label.group(1), ESCAPE_PATTERN.matcher(label.group(2)).replaceAll("$1"));
        });
        return Map.copyOf(labels);
    }
}
