package dev.holdfast.contract;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

import dev.holdfast.contract.CandidateReport.Cause;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The structured message of a pod's condition for a lock, such as {@code with holdfast-run, short of CPU, format 8, no
 * pod holds it}. Its parts appear in the order of the record components. The data is not in annotations, because the
 * admission policy of the last release denies any new annotation. Nor is it in the condition's reason, because
 * operators recognize a holder only by the reason {@code Held}.
 *
 * @param nextShards the new shard count from {@link LockFile#nextShards} that the sidecar confirms; 0 for none
 * @param report the text of a {@link HoldReport}, a {@link ShardReport} or a {@link CandidateReport}. It may begin with
 *     flags that this release does not know, the {@linkplain #revision revision of the settings}, and the format number
 */
public record ConditionMessage(int nextShards, Set<Flag> flags, String report) {

    /**
     * How many characters of a pod condition's message operators read. A message may be longer, so everything that an
     * operator parses must lie within this prefix.
     */
    public static final int MAX_LENGTH = 160;

    /** The text that reports {@link PodContract#FORMAT}, for the chart's check before an upgrade. It follows the flags. */
    private static final String FORMAT_NUMBER = "format " + PodContract.FORMAT + ", ";

    private static final Pattern READY_FOR_SHARD_COUNT_PATTERN = Pattern.compile("ready for ([1-9]\\d{0,8}) shards; ");
    private static final Pattern REVISION_PATTERN =
            Pattern.compile("(?:^|, )settings (" + LockFile.REVISION_REGEX + "), ");

    /**
     * A fact about a pod, written as a short phrase near the start of its condition's message. Flags are written in
     * declaration order. Add new flags at the end, because a parser stops at the first flag that it does not know.
     */
    public enum Flag {
        /** The application runs under holdfast-run. The kubectl plugin expects this flag at the start of the message. */
        SUPERVISED("with holdfast-run, "),
        /** All workers of the pod have exited or stopped polling. */
        WITHOUT_WORKER("without a worker, "),
        /** The sidecar is starved of CPU. Only the kubectl plugin reads this flag. */
        SHORT_OF_CPU("short of CPU, "),
        /**
         * None of the application's containers is running, and one cannot start or has crashed repeatedly. The pod
         * therefore has the low election priority {@code failing}.
         */
        FAILING("failing, "),
        /**
         * The application has never requested this Leader lock. The sidecar omits this flag in a pod with the start
         * policy {@code WhenHeld}, whose application starts only once the pod holds the lock.
         */
        NEVER_ASKED("never asked, "),
        /**
         * The application actively wants this Leader lock: it has a worker for it, or keeps polling. A holder whose own
         * application is not using the lock hands it over to such a pod.
         */
        ASKING("asking, "),
        /**
         * The sidecar has applied the lock's custom {@link LockFile#handOverTimeout}, instead of the default timeout.
         * Only the operator of format 7 uses this flag. Later ones compare the {@link #revision}.
         */
        HAND_OVER_TIMEOUT("with handOverTimeout, "),
        /**
         * A hand-over has begun, and waits for a worker whose work is still stopping. The sidecar applies all limits of
         * that wait, so a pause must not take the lease away.
         */
        AWAITING_WORK("handing over, "),
        /** The wait of {@link #AWAITING_WORK} has lasted for a minute. */
        OVERDUE("overdue, ");

        private final String text;

        Flag(String text) {
            this.text = text;
        }

        /**
         * Whether this flag may be written into the condition message of a pod that does not hold the lock. Most flags
         * apply only to a campaigning pod. A starting or stopping sidecar writes no flags, because that state already
         * explains why it holds nothing.
         *
         * @param cause why the pod does not hold the lock
         */
        private boolean isWrittenForNonHolder(Cause cause) {
            return switch (this) {
                case SUPERVISED, WITHOUT_WORKER, FAILING, NEVER_ASKED, ASKING, HAND_OVER_TIMEOUT ->
                    cause == Cause.CAMPAIGNING;
                case SHORT_OF_CPU -> cause != Cause.STARTING && cause != Cause.STOPPING;
                case AWAITING_WORK, OVERDUE -> false;
            };
        }
    }

    public ConditionMessage {
        flags = Set.copyOf(flags);
    }

    /**
     * Creates the message of a pod that holds a Leader lock. It ends with the fencing token, and operators read only
     * the first {@link #MAX_LENGTH} characters. So the format number, and then optional flags, are dropped until the
     * whole message fits.
     */
    public static ConditionMessage of(String lock, HoldReport hold, Set<Flag> flags) {
        ConditionMessage complete = new ConditionMessage(0, flags, FORMAT_NUMBER + hold.message(lock));
        if (complete.text().length() <= MAX_LENGTH) {
            return complete;
        }
        ConditionMessage message = new ConditionMessage(0, flags, hold.message(lock));
        for (Flag droppable : List.of(
                Flag.SHORT_OF_CPU,
                Flag.FAILING,
                Flag.ASKING,
                Flag.NEVER_ASKED,
                Flag.HAND_OVER_TIMEOUT,
                Flag.OVERDUE,
                Flag.AWAITING_WORK)) {
            message = message.text().length() <= MAX_LENGTH ? message : message.retainFlags(flag -> flag != droppable);
        }
        return message;
    }

    /** Creates the message of a pod that owns shards. */
    public static ConditionMessage of(String lock, ShardReport shards, Set<Flag> flags) {
        return new ConditionMessage(0, flags, FORMAT_NUMBER + shards.message(lock));
    }

    /**
     * Creates the message of a pod that holds nothing. Flags that do not apply to the cause are omitted.
     *
     * <p>A standby that names the holder omits the format number. The operator of format 7 accepts its message as proof
     * that the standby reaches the API server only if nothing but known flags precede {@code follows pod <holder>}.
     */
    public static ConditionMessage of(CandidateReport candidate, Set<Flag> flags) {
        String formatNumber = candidate.followsHolder() ? "" : FORMAT_NUMBER;
        return new ConditionMessage(0, flags, formatNumber + candidate.conditionMessage())
                .retainFlags(flag -> flag.isWrittenForNonHolder(candidate.cause()));
    }

    private ConditionMessage retainFlags(Predicate<Flag> isKept) {
        return new ConditionMessage(nextShards, flags.stream().filter(isKept).collect(toSet()), report);
    }

    /**
     * Returns a copy in which the sidecar confirms the upcoming shard count, {@link LockFile#nextShards}. The operator
     * waits for these confirmations before it changes the count. Pass 0 if there is nothing to confirm.
     */
    public ConditionMessage readyFor(int shards) {
        return new ConditionMessage(shards, flags, report);
    }

    /**
     * Returns a copy in which the sidecar confirms that it has applied this revision of the lock's settings. Call it
     * last, because it adds nothing if the message would then exceed {@link #MAX_LENGTH}.
     *
     * @param revision the result of {@link LockFile#revisionIn}. It is empty under an operator of format 7, which
     *     therefore gets the messages that it expects
     */
    public ConditionMessage withRevision(Optional<String> revision) {
        return revision.map(it -> new ConditionMessage(nextShards, flags, "settings " + it + ", " + report))
                .filter(message -> message.text().length() <= MAX_LENGTH)
                .orElse(this);
    }

    /** Returns the revision of the lock's settings that the sidecar has applied, if it reports one. */
    public Optional<String> revision() {
        return REVISION_PATTERN.matcher(report).results().findFirst().map(found -> found.group(1));
    }

    /** Returns the pod that holds the key for which this pod's calls have long been waiting, if the message names one. */
    public Optional<String> stuckKeyHolder() {
        return CandidateReport.parseStuckKeyHolder(report);
    }

    /** Returns the text that the sidecar writes into the condition. */
    public String text() {
        return (nextShards == 0 ? "" : "ready for " + nextShards + " shards; ")
                + flags.stream().sorted().map(flag -> flag.text).collect(joining())
                + report;
    }

    /**
     * Parses a message. It accepts any text, because users can write to a pod's status
     * too.
     */
    public static ConditionMessage parse(@Nullable String text) {
        String rest = Objects.requireNonNullElse(text, "");
        int nextShards = 0;
        Matcher confirmation = READY_FOR_SHARD_COUNT_PATTERN.matcher(rest);
        if (confirmation.lookingAt()) {
            nextShards = Integer.parseInt(confirmation.group(1));
            rest = rest.substring(confirmation.end());
        }
        Set<Flag> flags = EnumSet.noneOf(Flag.class);
        for (Flag flag : Flag.values()) {
            if (rest.startsWith(flag.text)) {
                flags.add(flag);
                rest = rest.substring(flag.text.length());
            }
        }
        return new ConditionMessage(nextShards, flags, rest);
    }

    public boolean has(Flag flag) {
        return flags.contains(flag);
    }

    /** Returns the holder's fencing token and slot; empty unless the message says that the pod holds a Leader lock. */
    public Optional<HoldReport> hold() {
        return HoldReport.parseFromMessage(report);
    }

    /**
     * Returns why the pod does not hold the lock. Empty for a holder, and for a report that this version does not know.
     *
     * @param reason the reason of the condition that has this message
     */
    public Optional<Cause> cause(@Nullable String reason) {
        return Cause.of(reason, report);
    }

    /** Whether this is the message of a standby that names this pod as the holder. */
    public boolean follows(String holder) {
        return report.endsWith(CandidateReport.campaigning(Optional.of(holder)).conditionMessage());
    }

    /** Returns why a sidecar without a quorum cannot reach the Redis nodes, if it reports that. */
    public Optional<ConnectionFailure> connectionFailure() {
        return ConnectionFailure.parseFromMessage(report);
    }
}
