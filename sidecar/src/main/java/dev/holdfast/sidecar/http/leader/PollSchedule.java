package dev.holdfast.sidecar.http.leader;

import io.vertx.core.json.JsonObject;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Aligns the poll times of the workers in one client process, so that their polls can be batched into one request. It
 * only moves the polls of standbys, and only to an earlier time. A leader's poll is not moved, because it is timed to
 * come right after a lease renewal, and renewals are already batched.
 */
final class PollSchedule {

    private static final String POLL_AFTER_FIELD = "pollAfterMs";

    /**
     * The order in which polls are scheduled: leaders first, and then standbys by due time, so that a later poll can be
     * moved to the time of an earlier one.
     */
    private static final Comparator<JsonObject> SCHEDULING_ORDER = Comparator.comparing(
                    (JsonObject it) -> !isLeaderResponse(it))
            .thenComparingLong(it -> it.getLong(POLL_AFTER_FIELD));

    private final NavigableSet<Long> scheduledPollTimesMillis = new TreeSet<>();

    /**
     * Rewrites {@code pollAfterMs} in the responses of one batch, so that each standby polls together with an earlier
     * poll that is already scheduled, if there is one.
     *
     * @param nowMillis the monotonic time in milliseconds
     */
    void alignWithScheduledPolls(long nowMillis, List<JsonObject> responses) {
        scheduledPollTimesMillis.headSet(nowMillis, true).clear();
        for (JsonObject response : responses.stream().sorted(SCHEDULING_ORDER).toList()) {
            long due = nowMillis + response.getLong(POLL_AFTER_FIELD);
            Long shared = isLeaderResponse(response) ? null : scheduledPollTimesMillis.floor(due);
            if (shared == null) {
                scheduledPollTimesMillis.add(due);
            } else {
                response.put(POLL_AFTER_FIELD, shared - nowMillis);
            }
        }
    }

    private static boolean isLeaderResponse(JsonObject response) {
        return response.containsKey("fencingToken");
    }
}
