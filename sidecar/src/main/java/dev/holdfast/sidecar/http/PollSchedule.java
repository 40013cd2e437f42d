package dev.holdfast.sidecar.http;

import io.vertx.core.json.JsonObject;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Makes the standbys of one process poll together with its other workers, so that their polls share a request. It only
 * ever makes a poll earlier. Leaders keep their times, which follow the renewals, and the engine sends those together.
 */
final class PollSchedule {

    private static final String POLL_AFTER = "pollAfterMs";

    /** Leaders go first, and then the standbys that are due soonest, because the later ones can join those. */
    private static final Comparator<JsonObject> ORDER =
            Comparator.comparing((JsonObject it) -> !leads(it)).thenComparingLong(it -> it.getLong(POLL_AFTER));

    private final NavigableSet<Long> planned = new TreeSet<>();

    /**
     * Changes {@code pollAfterMs} in the responses of one request.
     *
     * @param now monotonic, in milliseconds
     */
    void align(long now, List<JsonObject> responses) {
        planned.headSet(now, true).clear();
        for (JsonObject response : responses.stream().sorted(ORDER).toList()) {
            long due = now + response.getLong(POLL_AFTER);
            Long shared = leads(response) ? null : planned.floor(due);
            if (shared == null) {
                planned.add(due);
            } else {
                response.put(POLL_AFTER, shared - now);
            }
        }
    }

    private static boolean leads(JsonObject response) {
        return response.containsKey("fencingToken");
    }
}
