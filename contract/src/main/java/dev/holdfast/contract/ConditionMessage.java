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
 * The message of a pod's condition for a lock, such as {@code with holdfast-run, short of CPU, follows pod web-1}. Its
 * parts stand in the order of the components. The data is in the message because the admission policies of older
 * versions refuse new annotations, and because released operators recognize a holder only by its reason.
 *
 * @param nextShards confirms that the sidecar has read {@link LockFile#nextShards}; else 0
 * @param report the text of a {@link HoldReport}, a {@link ShardReport} or a {@link CandidateReport}
 */
public record ConditionMessage(int nextShards, Set<Flag> flags, String report) {

    /** Operators read no more characters of a message. */
    public static final int LONGEST = 160;

    private static final Pattern NEXT_SHARDS = Pattern.compile("ready for ([1-9]\\d{0,8}) shards; ");

    /**
     * The states of a pod that its reason does not show, in the order in which they are written. Add a new flag at the
     * end, because a reader stops at the first flag that it does not know.
     */
    public enum Flag {
        /** The pod's program runs under holdfast-run. Released operators look for this flag at the start of the message. */
        SUPERVISED("with holdfast-run, "),
        /** All workers of the pod have ended or fallen silent. */
        WITHOUT_WORKER("without a worker, "),
        /** The sidecar lacks CPU. Only the plugin reads this flag. */
        SHORT_OF_CPU("short of CPU, "),
        /** The pod has the priority {@code failing}, because its containers do not run. */
        FAILING("failing, "),
        /** The application has never asked for this Leader lock. A {@code WhenHeld} pod does not say so. */
        NEVER_ASKED("never asked, "),
        /** The pod has a worker for this Leader lock, or keeps asking for it. An idle holder hands over to such a pod. */
        ASKING("asking, "),
        /** The sidecar applies a {@link LockFile#handOverTimeout}. */
        HAND_OVER_TIMEOUT("with handOverTimeout, ");

        private final String text;

        Flag(String text) {
            this.text = text;
        }

        /** Released operators recognize a sidecar that starts or stops by the first word of its message. */
        private boolean isShownWith(Cause cause) {
            return switch (this) {
                case SUPERVISED, WITHOUT_WORKER, FAILING, NEVER_ASKED, ASKING, HAND_OVER_TIMEOUT ->
                    cause == Cause.CAMPAIGNING;
                case SHORT_OF_CPU -> cause != Cause.STARTING && cause != Cause.STOPPING;
            };
        }
    }

    public ConditionMessage {
        flags = Set.copyOf(flags);
    }

    /** The message of a holder. It leaves out flags if operators would otherwise not read the token at the end. */
    public static ConditionMessage of(String lock, HoldReport hold, Set<Flag> flags) {
        ConditionMessage message = new ConditionMessage(0, flags, hold.message(lock));
        for (Flag spare :
                List.of(Flag.SHORT_OF_CPU, Flag.FAILING, Flag.ASKING, Flag.NEVER_ASKED, Flag.HAND_OVER_TIMEOUT)) {
            message = message.text().length() <= LONGEST ? message : message.only(flag -> flag != spare);
        }
        return message;
    }

    /** The message of a pod that holds shards. */
    public static ConditionMessage of(String lock, ShardReport shards, Set<Flag> flags) {
        return new ConditionMessage(0, flags, shards.message(lock));
    }

    /** The message of a pod that holds nothing. It leaves out the flags that do not go with the cause. */
    public static ConditionMessage of(CandidateReport candidate, Set<Flag> flags) {
        return new ConditionMessage(0, flags, candidate.conditionMessage())
                .only(flag -> flag.isShownWith(candidate.cause()));
    }

    private ConditionMessage only(Predicate<Flag> isKept) {
        return new ConditionMessage(nextShards, flags.stream().filter(isKept).collect(toSet()), report);
    }

    /** The same message, of a sidecar that can change to this number of shards; 0 confirms nothing. */
    public ConditionMessage readyFor(int shards) {
        return new ConditionMessage(shards, flags, report);
    }

    /** What the sidecar writes into the condition. */
    public String text() {
        return (nextShards == 0 ? "" : "ready for " + nextShards + " shards; ")
                + flags.stream().sorted().map(flag -> flag.text).collect(joining())
                + report;
    }

    /** Reads the message of a sidecar of any version. It accepts any text, because users can write into a pod's status too. */
    public static ConditionMessage parse(@Nullable String text) {
        String rest = Objects.requireNonNullElse(text, "");
        int nextShards = 0;
        Matcher confirmation = NEXT_SHARDS.matcher(rest);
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

    /** The token and the slot; empty unless the pod says that it holds a Leader lock. */
    public Optional<HoldReport> hold() {
        return HoldReport.inMessage(report);
    }

    /**
     * Why the pod does not hold the lock. Empty for a holder, and for a report that this version does not know.
     *
     * @param reason of the same condition
     */
    public Optional<Cause> cause(@Nullable String reason) {
        return Cause.of(reason, report);
    }

    /** Why a sidecar without a quorum cannot reach the Redis nodes. Empty for sidecars up to 0.0.5. */
    public Optional<ConnectionFailure> connectionFailure() {
        return ConnectionFailure.in(report);
    }
}
