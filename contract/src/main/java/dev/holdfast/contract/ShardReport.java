package dev.holdfast.contract;

import static java.util.stream.Collectors.joining;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * What a sidecar writes into its pod's {@link PodContract#shardsAnnotation}, such as {@code 16
 * 3:1798013795033411:1798013795}: the number of shards, then for each of its own the number, the fencing token, and since
 * when it has it, in seconds since 1970.
 *
 * @param of how many shards the lock has for this pod
 */
public record ShardReport(int of, List<OwnedShard> shards) {

    private static final Pattern TEXT = Pattern.compile("\\d{1,3}( \\d{1,3}:\\d{1,16}:\\d{1,11}){0,256}");

    /**
     * One shard of the pod.
     *
     * @param since by the clock of the pod's machine. The annotation has only whole seconds
     */
    public record OwnedShard(int shard, long token, Instant since) {}

    /** Empty for any other text than {@link #annotation} writes. */
    public static Optional<ShardReport> inAnnotation(String text) {
        if (!TEXT.matcher(text).matches()) {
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

    /** The value of the annotation. */
    public String annotation() {
        return of
                + shards.stream()
                        .map(owned -> " " + owned.shard + ':' + owned.token + ':' + owned.since.getEpochSecond())
                        .collect(joining());
    }

    /** The last part of the {@link ConditionMessage}. */
    public String message(String lock) {
        return "holds " + shards.size() + " of " + of + " shards of " + lock;
    }
}
