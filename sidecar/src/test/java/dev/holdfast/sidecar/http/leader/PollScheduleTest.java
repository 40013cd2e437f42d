package dev.holdfast.sidecar.http.leader;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Workers begin at random times, and poll again exactly after {@code pollAfterMs}. */
class PollScheduleTest {

    private static final long STANDBY_PERIOD = 3400;
    private static final long RENEWAL_PERIOD = 3333;
    private static final long MINUTE = 60_000;

    static LongStream seeds() {
        return LongStream.range(0, 50);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void standbysSoonShareTheRequestsOfOthersAndNeverPollLate(long seed) {
        Random random = new Random(seed);
        NavigableMap<Long, List<Boolean>> leadsByTime = new TreeMap<>();
        int leaders = random.nextInt(4);
        for (int i = 0; i < 50; i++) {
            add(leadsByTime, random.nextLong(STANDBY_PERIOD), i < leaders);
        }
        PollSchedule schedule = new PollSchedule();
        int requestsInSecondMinute = 0;

        while (leadsByTime.firstKey() < 2 * MINUTE) {
            Map.Entry<Long, List<Boolean>> request = leadsByTime.pollFirstEntry();
            long now = request.getKey();
            List<JsonObject> responses =
                    request.getValue().stream().map(PollScheduleTest::response).toList();
            schedule.alignWithScheduledPolls(now, responses);
            for (JsonObject response : responses) {
                boolean leads = response.containsKey("fencingToken");
                long after = response.getLong("pollAfterMs");
                assertThat(after).isBetween(leads ? RENEWAL_PERIOD : 1, leads ? RENEWAL_PERIOD : STANDBY_PERIOD);
                add(leadsByTime, now + after, leads);
            }
            requestsInSecondMinute += now >= MINUTE ? 1 : 0;
        }

        assertThat(requestsInSecondMinute).isLessThanOrEqualTo(Math.max(1, leaders) * 19);
    }

    private static void add(Map<Long, List<Boolean>> leadsByTime, long time, boolean leads) {
        leadsByTime.computeIfAbsent(time, _ -> new ArrayList<>()).add(leads);
    }

    private static JsonObject response(boolean leads) {
        return leads
                ? JsonObject.of("pollAfterMs", RENEWAL_PERIOD, "fencingToken", 7)
                : JsonObject.of("pollAfterMs", STANDBY_PERIOD);
    }
}
