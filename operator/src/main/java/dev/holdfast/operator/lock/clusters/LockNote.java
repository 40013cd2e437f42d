package dev.holdfast.operator.lock.clusters;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What the operator of one cluster tells the others about a lock, through a set that they share. */
sealed interface LockNote {

    Pattern SHARED = Pattern.compile("(\\d{1,9})(?:,(\\d{1,16}),([-a-z0-9]{1,63}))?");

    /** The cluster has no lock of this name, or one that none of its pods can hold. */
    record None() implements LockNote {}

    /** Pods of the cluster may hold a lock of this name on other nodes. */
    record Outside() implements LockNote {}

    /**
     * The lock is on the shared set.
     *
     * @param candidates how many of the cluster's pods have a running sidecar
     */
    record Inside(int candidates, Optional<MoveTo> request) implements LockNote {}

    /** A person has asked that the holder with this token hands over to a cluster. */
    record MoveTo(long token, String cluster) {}

    default String text() {
        return switch (this) {
            case None _ -> "";
            case Outside _ -> "outside";
            case Inside(var candidates, var request) ->
                candidates
                        + request.map(it -> "," + it.token() + ',' + it.cluster())
                                .orElse("");
        };
    }

    /** A text of a later version counts as {@link None}. */
    static LockNote parse(String text) {
        Matcher found = SHARED.matcher(text);
        if (!found.matches()) {
            return text.equals(new Outside().text()) ? new Outside() : new None();
        }
        return new Inside(
                Integer.parseInt(found.group(1)),
                Optional.ofNullable(found.group(2)).map(token -> new MoveTo(Long.parseLong(token), found.group(3))));
    }
}
