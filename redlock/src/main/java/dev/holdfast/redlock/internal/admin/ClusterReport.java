package dev.holdfast.redlock.internal.admin;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The status report that one cluster's operator publishes for the other clusters, through the Redis nodes that they
 * share. It is stored as one line: {@code <identity> <the node's time in ms> <longest lease ms> <servers>
 * <name=note>...}. Later versions may add fields that contain no {@code =}.
 *
 * @param identity distinguishes the cluster from a clone with the same name
 * @param servers for each Redis node, the id of the server process that the cluster reaches at that node's address, or
 *     {@link #NO_SERVER}
 * @param notes a short note per lock, by lock name. Neither names nor notes contain a space or {@code =}
 * @param age the time since the report was written, by the clock of the Redis node that stores it
 */
public record ClusterReport(
        String identity, Duration maxLease, List<String> servers, Map<String, String> notes, Duration age) {

    /**
     * The element of {@link #servers} for a Redis node that the cluster cannot reach.
     */
    public static final String NO_SERVER = "?";

    static final Pattern IDENTITY_PATTERN = Pattern.compile("[\\w-]{1,64}");

    private static final int FIXED_FIELD_COUNT = 4;

    public ClusterReport {
        servers = List.copyOf(servers);
        notes = Map.copyOf(notes);
    }

    /**
     * Serializes this report.
     *
     * @param nodeMillis the current wall time of the Redis node that will store the text
     */
    String toText(long nodeMillis) {
        String time = Long.toString(nodeMillis - age.toMillis());
        return Stream.concat(
                        Stream.of(identity, time, Long.toString(maxLease.toMillis()), String.join(",", servers)),
                        new TreeMap<>(notes).entrySet().stream().map(note -> note.getKey() + '=' + note.getValue()))
                .collect(Collectors.joining(" "));
    }

    /**
     * Parses a stored report. Returns empty for malformed text instead of throwing, because any user of the Redis nodes
     * can write the key.
     */
    static Optional<ClusterReport> parse(String text, long nodeMillis) {
        List<String> words = List.of(text.split(" ", -1));
        if (words.size() < FIXED_FIELD_COUNT
                || !IDENTITY_PATTERN.matcher(words.getFirst()).matches()
                || !words.get(1).matches("\\d{1,15}")
                || !words.get(2).matches("\\d{1,9}")) {
            return Optional.empty();
        }
        Map<String, String> notes = new TreeMap<>();
        words.stream()
                .skip(FIXED_FIELD_COUNT)
                .map(word -> word.split("=", 2))
                .filter(note -> note.length == 2)
                .forEach(note -> notes.put(note[0], note[1]));
        return Optional.of(new ClusterReport(
                words.getFirst(),
                Duration.ofMillis(Long.parseLong(words.get(2))),
                List.of(words.get(3).split(",", -1)),
                notes,
                Duration.ofMillis(Math.max(0, nodeMillis - Long.parseLong(words.get(1))))));
    }
}
