package dev.holdfast.conformance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What no caller learns is in the client's log, with its cause and with advice. */
@Tag("slice-clients")
class ClientLogsTest extends Scenarios {
    private static final String STALL = "this process was blocked or paused for at least";

    @Test
    void leaderThatReturnsAtOnceGetsOneWarning() {
        bed.run(each -> {
            Driver process = each.startInA();
            for (int call = 0; call < 2; call++) {
                assertThat(holder(each, process, "leader", "return").call().result())
                        .isEqualTo("ok");
            }

            assertThat(awaitLog(process, "has returned at once.*scheduler"))
                    .singleElement()
                    .asString()
                    .contains(each.lock("leader"));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"leader", "shards"})
    void errorOfWorkThatStopsIsLoggedButItsCancellationIsNot(String kind) {
        bed.run(each -> {
            for (String behavior : List.of("hold", "fail")) {
                Driver process = each.start(each.urlOfA());
                Holder holder = holder(each, process, kind, behavior);

                handOver(bed.a, each.lock(kind));

                holder.await("stop");
                if (behavior.equals("fail")) {
                    awaitLog(process, "the cleanup has gone wrong");
                }
                holder.call().cancel().result();
                if (behavior.equals("hold")) {
                    assertThat(process.errors())
                            .noneMatch(line -> line.matches(
                                    ".*(failed|WARN.*stop|still runs).*|(holdfast: )?this pod has stopped.*"));
                }
            }
        });
    }

    /** The work ignores its cancellation for three seconds, and its client does not exit on an overrun. */
    @Test
    void pausedProcessBlamesItselfAndWarnsOfWorkThatGoesOn() {
        bed.run(each -> {
            Driver process = each.startInA();
            List<Holder> holders = Stream.of("leader", "shards", "key")
                    .map(kind -> holder(each, process, kind, "fenced-3000"))
                    .toList();

            process.halt("STOP");
            Thread.sleep(LEASE.plusSeconds(1));
            process.signal("CONT");

            for (Holder holder : holders) {
                awaitLog(process, "(?=.*" + each.lock(holder.kind()) + ")(?=.*" + STALL + ").*still runs");
            }
            awaitLog(process, "(?=.*" + each.lock("leader") + ").*(stopped leading|stops:).*" + STALL);
        });
    }

    @Order(RUN_LAST_ORDER)
    @Test
    void frozenSidecarIsNotBlamedOnTheProcess() {
        bed.run(each -> {
            holder(each, "leader", "hold");

            bed.injectFaultAndReplacePods(() -> bed.a.signal("STOP"));

            assertThat(awaitLog(each.a(), "(stopped leading|stops:).*in time")).isNotEmpty();
            assertThat(each.a().errors()).noneMatch(line -> line.contains(STALL));
        });
    }
}
