package dev.holdfast.contract;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The fencing token and slot that a holder's sidecar reports, both in a pod annotation and in its condition's message.
 * The operator reads both, because a user or a tool that replaces the pod's annotations may remove or revert this one.
 *
 * @param token the fencing token
 * @param slot the pod's zero-based index among the lock's holders
 */
public record HoldReport(long token, int slot) {

    private static final Pattern ANNOTATION_PATTERN = Pattern.compile("^(?<token>\\d{1,16})(?: (?<slot>\\d{1,3}))?$");
    private static final Pattern MESSAGE_PATTERN =
            Pattern.compile("(?: in slot (?<slot>\\d{1,3}))? with fencing token (?<token>\\d{1,16})$");

    /** Parses an annotation value. Returns empty unless it has the format of {@link #annotation}. */
    public static Optional<HoldReport> inAnnotation(String text) {
        return of(ANNOTATION_PATTERN.matcher(text));
    }

    /** Parses a condition message. Returns empty unless it ends in the format of {@link #message}. */
    static Optional<HoldReport> parseFromMessage(String text) {
        return of(MESSAGE_PATTERN.matcher(text));
    }

    private static Optional<HoldReport> of(Matcher found) {
        if (!found.find()) {
            return Optional.empty();
        }
        String slot = found.group("slot");
        return Optional.of(
                new HoldReport(Long.parseLong(found.group("token")), slot == null ? 0 : Integer.parseInt(slot)));
    }

    /** Formats this report as the value of {@link PodContract#fencingTokenAnnotation}. */
    public String annotation() {
        return slot == 0 ? Long.toString(token) : token + " " + slot;
    }

    /** Formats this report as the last part of the {@link ConditionMessage}. */
    public String message(String lock) {
        return "holds " + lock + (slot == 0 ? "" : " in slot " + slot) + " with fencing token " + token;
    }
}
