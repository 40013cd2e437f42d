package dev.holdfast.sidecar.http.server;

import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Produces hints about the likely mistake when no route matches a request's path or method. */
final class PathErrorHints {

    /** The index of the key among the segments of {@code /v1/locks/:lock/keys/:key}. */
    private static final int KEY_SEGMENT_INDEX = 4;

    private static final Set<String> KEY_ACTION_SEGMENTS = Set.of("acquire", "hold");

    private PathErrorHints() {}

    /**
     * Returns a hint for a 404 response; empty if no common mistake is recognized.
     *
     * @param path the segments of a path that matches no route
     */
    static Optional<String> hintForUnknownPath(List<String> path) {
        if (isKeyPath(path)) {
            return Optional.of(hintForKeyPath(path.subList(KEY_SEGMENT_INDEX, path.size())));
        }
        if (path.size() > 1 && path.contains("")) {
            return Optional.of("the path has two slashes in a row; a name in it is empty, or the address before it ends"
                    + " with a slash");
        }
        return Optional.empty();
    }

    /**
     * Returns a hint for a 405 response; empty if no common mistake is recognized.
     *
     * @param path the segments of a path that matches only routes with other HTTP methods
     */
    static Optional<String> hintForWrongMethod(List<String> path) {
        return isKeyPath(path) && path.size() == KEY_SEGMENT_INDEX + 1
                ? Optional.of(
                        "to acquire a key, POST to …/keys/KEY/acquire, and write ? in the key as %3F and # as %23;"
                                + " to release it, DELETE /v1/leases/LEASE_ID")
                : Optional.empty();
    }

    private static boolean isKeyPath(List<String> path) {
        return path.size() >= KEY_SEGMENT_INDEX
                && path.get(0).equals("v1")
                && path.get(1).equals("locks")
                && !path.get(2).isEmpty()
                && path.get(3).equals("keys");
    }

    /**
     * Returns a hint for an invalid path below {@code /keys}.
     *
     * @param rest the segments after {@code keys}
     */
    private static String hintForKeyPath(List<String> rest) {
        boolean hasVerb = !rest.isEmpty() && KEY_ACTION_SEGMENTS.contains(rest.getLast());
        String key = String.join("/", hasVerb ? rest.subList(0, rest.size() - 1) : rest);
        if (key.isEmpty()) {
            return "the key is empty; put one after /keys/";
        }
        String slash = "write a slash in a key as %2F";
        return hasVerb
                ? "the key \"" + key + "\" contains a slash; " + slash
                : "only /acquire or /hold may follow a key, not \"/" + rest.getLast() + "\"; " + slash;
    }
}
