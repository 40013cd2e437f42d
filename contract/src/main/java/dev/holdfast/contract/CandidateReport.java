package dev.holdfast.contract;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a sidecar writes into its pod's condition while it does not hold the lock. The reasons of released versions must stay, and one of them
 * has several causes. So the report begins with a code. It is the last part of a {@link ConditionMessage}.
 *
 * @param message for people
 */
public record CandidateReport(Cause cause, String message) {

    /** Why a pod does not hold a lock. */
    public enum Cause {
        CAMPAIGNING(ConditionReasons.CAMPAIGNING, "", ""),
        SUSPENDED(ConditionReasons.SUSPENDED, "", ""),
        STARTING(ConditionReasons.NO_QUORUM, "starting", ""),
        NO_QUORUM(ConditionReasons.NO_QUORUM, "", ""),
        STOPPING(ConditionReasons.NOT_HELD, "stopping", ""),
        UNHEALTHY(ConditionReasons.NOT_HELD, "unhealthy", "not healthy"),
        LACKS_EARLIER_LOCK(ConditionReasons.NOT_HELD, "earlier-lock", "an earlier lock"),
        NOT_ASKING(ConditionReasons.NOT_HELD, "not-polling", "not ask"),
        OTHER_SHARD_COUNT(ConditionReasons.NOT_HELD, "other-shard-count", "shards and this pod has");

        private static final Pattern CODE = Pattern.compile("(?:^|[,;] )([a-z-]+)(?::|$)");

        private final String reason;
        private final String code;
        private final String releasedWords;

        /**
         * @param code empty if the reason says it all
         * @param releasedWords what sidecars up to 0.0.4 write in place of the code. Their operators and plugins look for these words, so
         *     messages keep them
         */
        Cause(String reason, String code, String releasedWords) {
            this.reason = reason;
            this.code = code;
            this.releasedWords = releasedWords;
        }

        /** See {@link ConditionMessage#cause}. */
        static Optional<Cause> of(@Nullable String reason, String text) {
            Matcher found = CODE.matcher(text);
            // The message counts whatever the reason is, because sidecars of format 0 write only NotHeld.
            Optional<Cause> byMessage = found.find()
                    ? first(cause -> cause.code.equals(found.group(1)))
                    : first(cause -> !cause.releasedWords.isEmpty() && text.contains(cause.releasedWords));
            return byMessage.or(() -> first(cause -> cause.code.isEmpty() && cause.reason.equals(reason)));
        }

        private static Optional<Cause> first(Predicate<Cause> matches) {
            return Stream.of(values()).filter(matches).findFirst();
        }
    }

    /** One of {@link ConditionReasons}. */
    public String reason() {
        return cause.reason;
    }

    /** The message with its code. Those of a sidecar that starts or stops begin with their codes anyway. */
    public String conditionMessage() {
        return message.startsWith(cause.code) ? message : cause.code + ": " + message;
    }

    /** A pod that waits for the lock, with the name of the pod that holds it. */
    public static CandidateReport campaigning(Optional<String> holder) {
        return new CandidateReport(
                Cause.CAMPAIGNING, holder.map(pod -> "follows pod " + pod).orElse("no pod holds it"));
    }

    public static CandidateReport withoutShard(int shards) {
        return new CandidateReport(Cause.CAMPAIGNING, "takes part, and has none of " + shards + " shards");
    }

    public static CandidateReport suspended() {
        return new CandidateReport(Cause.SUSPENDED, "the lock is suspended, so it does not campaign");
    }

    public static CandidateReport starting() {
        return new CandidateReport(Cause.STARTING, "starting: no quorum of Redis nodes has answered yet");
    }

    public static CandidateReport noQuorum(long voting, int nodes, int needed) {
        return new CandidateReport(
                Cause.NO_QUORUM, "no quorum: " + voting + " of " + nodes + " Redis nodes vote, " + needed + " needed");
    }

    public static CandidateReport stopping() {
        return new CandidateReport(Cause.STOPPING, "stopping");
    }

    /** Complete it with {@link #handingOver} or {@link #watching}. */
    public static CandidateReport unhealthy() {
        return new CandidateReport(Cause.UNHEALTHY, "its application is not healthy or does not run");
    }

    /** Complete it with {@link #handingOver} or {@link #watching}. */
    public static CandidateReport lacksEarlierLock() {
        return new CandidateReport(Cause.LACKS_EARLIER_LOCK, "it does not hold an earlier lock in alphabetical order");
    }

    public static CandidateReport notAsking(String lock) {
        return new CandidateReport(
                Cause.NOT_ASKING,
                "its application does not ask for shards, or has resigned; it takes part after GET /v1/locks/" + lock);
    }

    /** Counts as {@link #notAsking}. */
    public static CandidateReport askingTooSeldom(Duration timeout) {
        return new CandidateReport(
                Cause.NOT_ASKING,
                "its application does not ask often enough; ask more often than every " + DurationText.format(timeout)
                        + ", or keep the event stream open");
    }

    public static CandidateReport otherShardCount(String pod, int its, int own) {
        return new CandidateReport(
                Cause.OTHER_SHARD_COUNT,
                "pod " + pod + " has " + its + " shards and this pod has " + own
                        + ", so it takes none until all pods with " + its + " have ended");
    }

    /** The same cause, of a pod that still waits until its last validity has ended. */
    public CandidateReport handingOver() {
        return new CandidateReport(cause, "hands over: " + message);
    }

    /** The same cause, of a pod that only watches the holder. */
    public CandidateReport watching(Optional<String> holder) {
        return new CandidateReport(cause, message + ", so it does not campaign; " + campaigning(holder).message);
    }
}
