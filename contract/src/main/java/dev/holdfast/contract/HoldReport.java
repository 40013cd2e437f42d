package dev.holdfast.contract;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a holder's sidecar writes into its pod, in an annotation and in the message of its condition. Sidecars of format 0
 * write no annotation, and others may not, if an older policy refuses it.
 *
 * @param token the fencing token
 * @param slot which of several holders the pod is, from 0 on
 */
public record HoldReport(long token, int slot) {

    private static final Pattern ANNOTATION = Pattern.compile("^(?<token>\\d{1,16})(?: (?<slot>\\d{1,3}))?$");
    private static final Pattern MESSAGE =
            Pattern.compile("(?: in slot (?<slot>\\d{1,3}))? with fencing token (?<token>\\d{1,16})$");

    /** Empty for any other text than {@link #annotation} writes. */
    public static Optional<HoldReport> inAnnotation(String text) {
        return of(ANNOTATION.matcher(text));
    }

    /** Empty if the text does not end as {@link #message} does. */
    static Optional<HoldReport> inMessage(String text) {
        return of(MESSAGE.matcher(text));
    }

    private static Optional<HoldReport> of(Matcher found) {
        if (!found.find()) {
            return Optional.empty();
        }
        String slot = found.group("slot");
        return Optional.of(
                new HoldReport(Long.parseLong(found.group("token")), slot == null ? 0 : Integer.parseInt(slot)));
    }

    /** The value of {@link PodContract#fencingTokenAnnotation}. */
    public String annotation() {
        return slot == 0 ? Long.toString(token) : token + " " + slot;
    }

    /** The last part of the {@link ConditionMessage}. */
    public String message(String lock) {
        return "holds " + lock + (slot == 0 ? "" : " in slot " + slot) + " with fencing token " + token;
    }
}
