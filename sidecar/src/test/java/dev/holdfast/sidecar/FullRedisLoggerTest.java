package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.slf4j.event.EventRecordingLogger;
import org.slf4j.event.Level;
import org.slf4j.event.SubstituteLoggingEvent;
import org.slf4j.helpers.SubstituteLogger;

class FullRedisLoggerTest {

    private static final Reply FULL = new Reply.Unreachable("OOM: it is out of memory");
    private static final Reply GRANTED = new Reply.Granted(1, false);

    private final FakeTime time = new FakeTime();
    private final Queue<SubstituteLoggingEvent> lines = new ArrayDeque<>();
    private final FullRedisLogger logger = new FullRedisLogger(
            NodeSet.managed(
                    "small",
                    "uid",
                    IntStream.range(0, 3)
                            .mapToObj(node -> new Endpoint("node-" + node, 6379))
                            .toList(),
                    Duration.ofSeconds(10),
                    false,
                    NodeSet.Security.none()),
            time,
            new EventRecordingLogger(new SubstituteLogger("redis", lines, false), lines),
            (_, _, _, _) -> {});

    @Test
    void anEpisodeLastsUntilTheFullNodeGrantsLocksAfterAMinuteWithoutRefusals() {
        answer(0, new Reply.Unreachable("no answer in time"));
        assertThat(levels()).isEmpty();

        for (int i = 0; i < 10; i++) {
            answer(0, FULL);
            time.advance(Duration.ofSeconds(30));
            answer(0, GRANTED);
        }
        time.advance(Duration.ofHours(1));
        answer(1, GRANTED);
        answer(0, FULL);
        assertThat(levels()).containsExactly(Level.WARN);

        time.advance(Duration.ofMinutes(2));
        answer(0, GRANTED);
        answer(0, GRANTED);
        answer(2, FULL);
        assertThat(levels()).containsExactly(Level.WARN, Level.INFO, Level.WARN);
    }

    /** The interface has default methods, so the metrics would silently miss a new kind of event. */
    @Test
    void everyKindOfEventIsPassedOn() {
        assertThat(FullRedisLogger.class.getDeclaredMethods())
                .extracting(Method::getName)
                .containsAll(List.of(InternalObserver.class.getMethods()).stream()
                        .map(Method::getName)
                        .toList());
    }

    private void answer(int node, Reply reply) {
        logger.answered(node, new Request.Status(""), reply, 0);
    }

    private List<Level> levels() {
        return lines.stream().map(SubstituteLoggingEvent::getLevel).toList();
    }
}
