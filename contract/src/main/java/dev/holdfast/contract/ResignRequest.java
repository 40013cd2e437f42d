package dev.holdfast.contract;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A request for a one-time hand-over of a lock, stored in the holder's {@link PodContract#resignAnnotation}.
 *
 * @param token the fencing token of the term to hand over. The request has no effect if the pod leads with a different
 *     token
 * @param successor the pod that should acquire the lock next. With {@link Sharing}, it may also be
 *     {@code <pod>.<cluster>}, or {@code .<cluster>} for any pod of that cluster
 */
public record ResignRequest(long token, String successor) {

    private static final Pattern ANNOTATION_PATTERN =
            Pattern.compile("(\\d{1,16}) (\\.?[a-z0-9]([-.a-z0-9]*[a-z0-9])?)");

    /** Parses an annotation value. Returns empty unless it has the format of {@link #text}. */
    public static Optional<ResignRequest> parse(String text) {
        Matcher found = ANNOTATION_PATTERN.matcher(text);
        return found.matches()
                ? Optional.of(new ResignRequest(Long.parseLong(found.group(1)), found.group(2)))
                : Optional.empty();
    }

    /** Formats this request as the annotation's value. */
    public String text() {
        return token + " " + successor;
    }
}
