package dev.holdfast.sidecar.config;

import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads labels as the downward API writes them: a line {@code key="value"} for each, with the value quoted as in Go. */
final class PodLabels {

    private static final Pattern LINE = Pattern.compile("([^=\\s]+)=\"((?:[^\"\\\\]++|\\\\.)*+)\"");

    /** Kubernetes allows no character in a label that Go would escape, so other escapes may stay as they are. */
    private static final Pattern ESCAPE = Pattern.compile("\\\\([\"\\\\])");

    private PodLabels() {}

    /** @throws IllegalArgumentException for a line in another format */
    static Map<String, String> parse(String text) {
        Map<String, String> labels = new HashMap<>();
        text.lines().map(String::strip).filter(line -> !line.isEmpty()).forEach(line -> {
            Matcher label = LINE.matcher(line);
            if (!label.matches()) {
                throw new IllegalArgumentException("a line is <" + line + ">; write each label as key=\"value\"");
            }
            labels.put(label.group(1), ESCAPE.matcher(label.group(2)).replaceAll("$1"));
        });
        return Map.copyOf(labels);
    }
}
