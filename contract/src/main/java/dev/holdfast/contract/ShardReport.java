package dev.holdfast.contract;

import static java.util.stream.Collectors.joining;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The shards that a pod owns, as its sidecar reports them in {@link PodContract#shardsAnnotation}. An example is
 * {@code 16 3:1798013795033411:1798013795}: the total shard count, and then for each owned shard its number, its
 * fencing token, and its acquisition time in Unix seconds.
 *
 * @param of the lock's total shard count, as this pod knows it
 */
public record ShardReport(int of, List<OwnedShard> shards) {

    private static final Pattern ANNOTATION_PATTERN = Pattern.compile("\\d{1,3}( \\d{1,3}:\\d{1,16}:\\d{1,11}){0,256}");

    /**
     * One shard that the pod owns.
     *
     * @param since the acquisition time, by the clock of the pod's Kubernetes node. The annotation stores whole seconds
     *     only
     */
    public record OwnedShard(int shard, long token, Instant since) {}

    /** Parses an annotation value. Returns empty unless it has the format of {@link #annotation}. */
    public static Optional<ShardReport> inAnnotation(String text) {
        if (!ANNOTATION_PATTERN.matcher(text).matches()) {
            return Optional.empty();
        }
        String[] words = text.split(" ", -1);
        int of = Integer.parseInt(words[0]);
        List<OwnedShard> shards = Arrays.stream(words, 1, words.length)
                .map(word -> word.split(":", -1))
                .map(parts -> new OwnedShard(
                        Integer.parseInt(parts[0]),
                        Long.parseLong(parts[1]),
                        Instant.ofEpochSecond(Long.parseLong(parts[2]))))
                .toList();
        return shards.stream().allMatch(owned -> owned.shard < of)
                ? Optional.of(new ShardReport(of, shards))
                : Optional.empty();
    }

    /** Formats this report as the annotation's value. */
    public String annotation() {
        return of
                + shards.stream()
                        .map(owned -> " " + owned.shard + ':' + owned.token + ':' + owned.since.getEpochSecond())
                        .collect(joining());
    }

    /** Formats this report as the last part of the {@link ConditionMessage}. */
    public String message(String lock) {
        return "holds " + shards.size() + " of " + of + " shards of " + lock;
    }
}
