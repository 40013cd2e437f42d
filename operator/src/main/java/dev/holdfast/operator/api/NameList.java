package dev.holdfast.operator.api;

import java.util.List;

/** Shortens a list of names for a status or a message. */
public final class NameList {

    /**
     * The maximum number of pod names in a status field or message. This many names of the maximum length still fit
     * into {@code status.heldBy}.
     */
    private static final int DEFAULT_LIMIT = 7;

    private NameList() {}

    public static String abbreviate(List<String> names) {
        return abbreviate(names, DEFAULT_LIMIT, ", ");
    }

    /** Joins the first {@code limit} names, followed by "and N more" if the list is longer. */
    public static String abbreviate(List<String> names, int limit, String separator) {
        String named = String.join(separator, names.subList(0, Math.min(names.size(), limit)));
        return names.size() > limit ? named + " and " + (names.size() - limit) + " more" : named;
    }
}
