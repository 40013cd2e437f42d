package dev.holdfast.sidecar.http;

import io.vertx.core.json.JsonObject;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Aligns the poll times of the workers in one client process, so that their polls can be batched into one request. It
 * only moves the polls of standbys, and only to an earlier time. A leader's polls stay timed to follow its lease
 * renewals, which the engine already batches.
 */
final class PollSchedule {

    private static final String POLL_AFTER = "pollAfterMs";

    /**
     * The order in which polls are scheduled: leaders first, and then standbys by due time, so that later polls can
     * join earlier ones.
     */
    private static final Comparator<JsonObject> ORDER =
            Comparator.comparing((JsonObject it) -> !leads(it)).thenComparingLong(it -> it.getLong(POLL_AFTER));

    private final NavigableSet<Long> planned = new TreeSet<>();

    /**
     * Rewrites {@code pollAfterMs} in the responses of one batch, so that standbys join polls that are already
     * scheduled.
     *
     * @param now the monotonic time in milliseconds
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
