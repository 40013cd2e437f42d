package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three pods have the same schedule. Pod a crashes with its sidecar while it runs the job of one tick. */
@Tag("slice-clients")
class ScheduledJobTest extends Scenarios {
    private static final int TICKS = 20;
    private static final int CRASH = 10;
    private static final Duration PERIOD = Duration.ofMillis(500);

    @Test
    void eachTickIsDoneOnce() throws IOException {
        try (SidecarProcess c = bed.sidecar("c")) {
            bed.run(each -> {
                List<Driver> pods = new ArrayList<>(List.of(each.b(), each.start(c.baseUrl()), each.startInA()));
                Random random = new Random(each.name().hashCode());
                Map<String, List<Call>> ticks = new LinkedHashMap<>();
                for (int tick = 1; tick <= TICKS; tick++) {
                    String key = "tick-" + tick;
                    Driver crashing = tick == CRASH ? pods.removeLast() : null;
                    if (crashing != null) {
                        ticks.values().forEach(calls -> calls.forEach(Call::result));
                        crashing.call("once", each.lock("key"), "hold", LONG_TIMEOUT, key)
                                .await("start", 1);
                    }
                    List<Driver> order = new ArrayList<>(pods);
                    Collections.shuffle(order, random);
                    ticks.put(
                            key,
                            order.stream()
                                    .map(pod -> pod.call("once", each.lock("key"), "busy", LONG_TIMEOUT, key))
                                    .toList());
                    if (crashing != null) {
                        bed.injectFaultAndReplacePods(bed.a::kill);
                        crashing.halt("KILL");
                    }
                    Thread.sleep(PERIOD);
                }

                assertThat(ticks).hasSize(TICKS).allSatisfy((_, calls) -> {
                    assertThat(calls)
                            .extracting(Call::result)
                            .containsOnly("ok", "done")
                            .containsOnlyOnce("ok");
                    assertThat(calls).flatMap(call -> call.entries("start")).hasSize(1);
                });
            });
        }
    }
}
