package dev.holdfast.redlock.redis;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the operator of one cluster tells the others, through the nodes that they share. On a node it is one line:
 * {@code <identity> <the node's time in ms> <longest lease ms> <servers> <name=note>...}. Later versions may add words
 * without {@code =}.
 *
 * @param identity distinguishes the cluster from a copy with the same name
 * @param servers for each place, the server process that the cluster reaches, or {@link #NO_SERVER}
 * @param notes about locks, by their names. Neither has a space or {@code =}
 * @param age by the clock of the node that has stored it
 * @hidden
 */
public record ClusterReport(
        String identity, Duration maxLease, List<String> servers, Map<String, String> notes, Duration age) {

    /**
     * The cluster does not reach this place.
     *
     * @hidden
     */
    public static final String NO_SERVER = "?";

    static final Pattern IDENTITY = Pattern.compile("[\\w-]{1,64}");

    private static final int FIELDS = 4;

    public ClusterReport {
        servers = List.copyOf(servers);
        notes = Map.copyOf(notes);
    }

    /** @param nodeMillis the wall time of the node that stores the text */
    String text(long nodeMillis) {
        String time = Long.toString(nodeMillis - age.toMillis());
        return Stream.concat(
                        Stream.of(identity, time, Long.toString(maxLease.toMillis()), String.join(",", servers)),
                        new TreeMap<>(notes).entrySet().stream().map(note -> note.getKey() + '=' + note.getValue()))
                .collect(Collectors.joining(" "));
    }

    /** Empty for any other text, because each user of the nodes can write one. */
    static Optional<ClusterReport> parse(String text, long nodeMillis) {
        List<String> words = List.of(text.split(" ", -1));
        if (words.size() < FIELDS
                || !IDENTITY.matcher(words.getFirst()).matches()
                || !words.get(1).matches("\\d{1,15}")
                || !words.get(2).matches("\\d{1,9}")) {
            return Optional.empty();
        }
        Map<String, String> notes = new TreeMap<>();
        words.stream()
                .skip(FIELDS)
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
