package dev.holdfast.contract;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The report that a sidecar writes into its pod condition while it does not hold the lock. It is the last part of a
 * {@link ConditionMessage}. One value of the condition's {@code reason} field can stand for several causes, and
 * scripts and operators depend on those values. So the report may begin with a code, such as {@code unhealthy:},
 * that identifies the cause.
 *
 * @param message the human-readable explanation
 */
public record CandidateReport(Cause cause, String message) {

    private static final String FOLLOWS_POD = "follows pod ";
    private static final String STUCK_KEY = "its calls have waited over a minute for a key";
    private static final Pattern STUCK_KEY_HOLDER_PATTERN =
            Pattern.compile(STUCK_KEY + " that pod ([a-z0-9.-]+) holds$");

    /** How long calls must have waited for one lease of a key before the key counts as stuck. */
    public static final Duration STUCK_KEY_THRESHOLD = Duration.ofMinutes(1);

    /** Why a pod does not hold a lock. */
    public enum Cause {
        CAMPAIGNING(ConditionReasons.CAMPAIGNING, ""),
        SUSPENDED(ConditionReasons.SUSPENDED, ""),
        STARTING(ConditionReasons.NO_QUORUM, "starting"),
        NO_QUORUM(ConditionReasons.NO_QUORUM, ""),
        STOPPING(ConditionReasons.NOT_HELD, "stopping"),
        UNHEALTHY(ConditionReasons.NOT_HELD, "unhealthy"),

        /** The pod must first acquire another of its locks, which comes earlier in alphabetical order. */
        LACKS_EARLIER_LOCK(ConditionReasons.NOT_HELD, "earlier-lock"),

        /** The application does not poll for shards, polls too rarely, or has resigned. */
        NOT_ASKING(ConditionReasons.NOT_HELD, "not-polling"),

        /** Another pod still uses a different shard count. */
        OTHER_SHARD_COUNT(ConditionReasons.NOT_HELD, "other-shard-count"),

        ON_DEMAND(ConditionReasons.ON_DEMAND, ""),
        KEY_STUCK(ConditionReasons.KEY_STUCK, "");

        private static final Pattern CAUSE_CODE_PATTERN = Pattern.compile("(?:^|[,;] )([a-z-]+)(?::|$)");

        private final String conditionReason;
        private final String causeCodeInMessage;

        /**
         * Defines how a cause is written in a pod condition.
         *
         * @param code the machine-readable prefix of the message; empty if the reason alone identifies the cause
         */
        Cause(String reason, String code) {
            this.conditionReason = reason;
            this.causeCodeInMessage = code;
        }

        /** Parses the cause from a condition's reason and report text. See {@link ConditionMessage#cause}. */
        static Optional<Cause> of(@Nullable String reason, String text) {
            Matcher found = CAUSE_CODE_PATTERN.matcher(text);
            Optional<Cause> byCode = found.find()
                    ? findFirst(cause -> cause.causeCodeInMessage.equals(found.group(1)))
                    : Optional.empty();
            return byCode.or(() ->
                    findFirst(cause -> cause.causeCodeInMessage.isEmpty() && cause.conditionReason.equals(reason)));
        }

        private static Optional<Cause> findFirst(Predicate<Cause> matches) {
            return Stream.of(values()).filter(matches).findFirst();
        }
    }

    /** Returns the value for the pod condition's {@code reason} field, one of {@link ConditionReasons}. */
    public String reason() {
        return cause.conditionReason;
    }

    /**
     * Returns the text for the pod condition: the cause's code, a colon and the message. The code is not repeated if
     * the message already begins with it, and some causes have no code.
     */
    public String conditionMessage() {
        return message.startsWith(cause.causeCodeInMessage) ? message : cause.causeCodeInMessage + ": " + message;
    }

    /** Whether this is the report of a standby that names the holder. */
    boolean followsHolder() {
        return message.startsWith(FOLLOWS_POD);
    }

    /** Creates the report of a standby that is waiting for the lock, naming the current holder if there is one. */
    public static CandidateReport campaigning(Optional<String> holder) {
        return new CandidateReport(
                Cause.CAMPAIGNING, holder.map(pod -> FOLLOWS_POD + pod).orElse("no pod holds it"));
    }

    /** Creates the report of a pod that has joined a Shards lock, but owns none of its shards. */
    public static CandidateReport withoutShard(int shards) {
        return new CandidateReport(Cause.CAMPAIGNING, "takes part, and has none of " + shards + " shards");
    }

    /** Creates the usual report for a Mutex lock. It stays the same whichever keys the pod holds. */
    public static CandidateReport onDemand() {
        return new CandidateReport(Cause.ON_DEMAND, "acquires keys on demand");
    }

    /**
     * Creates the report of a pod whose calls have waited {@link #STUCK_KEY_THRESHOLD} for one lease of a key. It does
     * not name the key, because everybody with the role {@code view} can read it.
     *
     * @param holder the pod that has the lease, if it is known
     */
    public static CandidateReport keyStuck(Optional<String> holder) {
        return new CandidateReport(
                Cause.KEY_STUCK,
                STUCK_KEY + holder.map(pod -> " that pod " + pod + " holds").orElse(""));
    }

    /** Parses the holder from the text of {@link #keyStuck}. See {@link ConditionMessage#stuckKeyHolder}. */
    static Optional<String> parseStuckKeyHolder(String text) {
        return STUCK_KEY_HOLDER_PATTERN.matcher(text).results().findAny().map(found -> found.group(1));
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

    /**
     * Creates the report of a pod whose application is unhealthy or not running. Call {@link #handingOver} or
     * {@link #watching} on the result to add what the pod is doing meanwhile.
     */
    public static CandidateReport unhealthy() {
        return new CandidateReport(Cause.UNHEALTHY, "its application is not healthy or does not run");
    }

    /**
     * Creates the report of a pod that must first acquire another of its locks, because a pod acquires its locks in
     * alphabetical order. Call {@link #handingOver} or {@link #watching} on the result to add what the pod is doing
     * meanwhile.
     */
    public static CandidateReport lacksEarlierLock() {
        return new CandidateReport(Cause.LACKS_EARLIER_LOCK, "it does not hold an earlier lock in alphabetical order");
    }

    /** Creates the report of a pod whose application does not poll for shards, or has resigned. */
    public static CandidateReport notAsking(String lock) {
        return new CandidateReport(
                Cause.NOT_ASKING,
                "its application does not ask for shards, or has resigned; it takes part after GET /v1/locks/" + lock);
    }

    /**
     * Creates the report of a pod whose application polls for shards too rarely. It has the same cause as
     * {@link #notAsking}.
     */
    public static CandidateReport askingTooSeldom(Duration timeout) {
        return new CandidateReport(
                Cause.NOT_ASKING,
                "its application does not ask often enough; ask more often than every " + DurationText.format(timeout)
                        + ", or keep the event stream open");
    }

    /**
     * Creates the report of a pod that takes no shards, because another pod uses a different shard count. {@code its}
     * is the count of that other pod, and {@code own} is the count of this one.
     */
    public static CandidateReport otherShardCount(String pod, int its, int own) {
        return new CandidateReport(
                Cause.OTHER_SHARD_COUNT,
                "pod " + pod + " has " + its + " shards and this pod has " + own
                        + ", so it takes none until all pods with " + its + " have ended");
    }

    /**
     * Returns a copy whose message adds that the pod is still handing the lock over. The sidecar has told the
     * application for how long it may rely on the lock, and the hand-over lasts until that time has passed.
     */
    public CandidateReport handingOver() {
        return new CandidateReport(cause, "hands over: " + message);
    }

    /** Returns a copy whose message adds that the pod does not campaign, and names the lock's current holder. */
    public CandidateReport watching(Optional<String> holder) {
        return new CandidateReport(cause, message + ", so it does not campaign; " + campaigning(holder).message);
    }
}
