package dev.holdfast.contract;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A request to hand over a lock once, in the holder's {@link PodContract#resignAnnotation}.
 *
 * @param token the fencing token of the lease to hand over. The request has no effect if the pod leads with another one
 * @param successor the pod that should acquire the lock next. With {@link Sharing}, also {@code <pod>.<cluster>}, or
 *     {@code .<cluster>} for any pod there
 */
public record ResignRequest(long token, String successor) {

    private static final Pattern TEXT = Pattern.compile("(\\d{1,16}) (\\.?[a-z0-9]([-.a-z0-9]*[a-z0-9])?)");

    /** Empty for any other text than {@link #text} writes. */
    public static Optional<ResignRequest> parse(String text) {
        Matcher found = TEXT.matcher(text);
        return found.matches()
                ? Optional.of(new ResignRequest(Long.parseLong(found.group(1)), found.group(2)))
                : Optional.empty();
    }

    /** The value of the annotation. */
    public String text() {
        return token + " " + successor;
    }
}
