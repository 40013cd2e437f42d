package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static dev.holdfast.conformance.LanguageClients.SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.redlock.internal.SampleSize;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The work of a leader or a shard that outlives its lease exits its process, and no other work does. The scenarios with
 * long steps in {@link ClientContract}, {@link WorkersContract} and {@link EndOfWorkTest} show that a hand-over, a
 * cancellation and SIGTERM cause no exit.
 */
@Tag("thorough")
class OverrunTest extends Scenarios {
    private static final String TEN_MINUTES = "600000";

    @Override
    Map<String, Duration> shardTimeouts() {
        return Map.of("fenced", LONG_TIMEOUT, "keyed", LONG_TIMEOUT);
    }

    /** Starts the work for all shards of a further lock in the first process of pod a. */
    private static Call shards(Language each, String lock, String behavior) {
        Call call = each.a().call("shards", each.lock(lock), behavior, LONG_TIMEOUT);
        call.await("start", SHARDS);
        return call;
    }

    private static void assertNoOverrun(Driver process) throws IOException {
        assertThat(process.errors()).noneMatch(line -> line.contains("still runs"));
        assertThat(process.isAlive()).isTrue();
    }

    /** The validity has ended long before the process can deliver the stop signal. */
    @Order(0)
    @Test
    void workOfAPausedProcessGetsItsSecondAfterThePause() {
        bed.run(each -> {
            List<Holder> holders = List.of(holder(each, "leader", "300"), holder(each, "shards", "300"));

            each.a().signal("STOP");
            Thread.sleep(LEASE.plusSeconds(2));
            each.a().signal("CONT");

            holders.forEach(holder -> holder.await("stop"));
            assertNoOverrun(each.a());
        });
    }

    @Order(1)
    @Test
    @Timeout(400)
    void workThatReturnsInTimeSurvivesALongOutageOfRedis() {
        Duration outage = SampleSize.of(LEASE.multipliedBy(3), Duration.ofMinutes(3));
        bed.run(each -> {
            leadOnceInB(each); // Either pod can get the lock after the outage.
            List<Holder> holders = List.of(holder(each, "leader", "300"), holder(each, "shards", "keyed"));

            bed.injectRecoverableFault(() -> {
                bed.nodes.server(0).freeze();
                bed.nodes.server(1).freeze();
                Thread.sleep(outage);
                bed.nodes.server(0).thaw();
                bed.nodes.server(1).thaw();
            });

            holders.forEach(holder -> holder.call().await("start", 2 * holder.leases()));
            assertNoOverrun(each.a());
        });
    }

    /** The sidecar is frozen, so the releases of the work that returns in time get no response either. */
    @Order(RUN_LAST_ORDER)
    @Test
    void onlyUnfencedWorkOfALeaderOrAShardThatOverrunsExitsItsProcess() {
        bed.run(each -> {
            Driver leader = each.startInA();
            Driver shards = each.startInA();
            bed.injectRecoverableFault(() -> {}); // Processes that start would take the CPU from the first renewals.
            holder(each, leader, "leader", TEN_MINUTES);
            holder(each, shards, "shards", "step-" + TEN_MINUTES);
            holder(each, "key", TEN_MINUTES);
            shards(each, "fenced", "fenced-" + TEN_MINUTES);
            Call keyed = shards(each, "keyed", "keyed");

            bed.injectFaultAndReplacePods(() -> bed.a.signal("STOP"));

            for (var process : Map.of("leader", leader, "shards", shards).entrySet()) {
                assertThat(process.getValue().awaitExit()).isEqualTo(70);
                assertThat(process.getValue().errors())
                        .anyMatch(line -> line.startsWith("holdfast: ")
                                && line.contains(each.lock(process.getKey()))
                                && line.matches(".*exiting, because .* still runs.*"))
                        .noneMatch(line -> line.contains("the exit hook runs"));
            }
            for (String lock : List.of("key", "fenced")) {
                awaitLog(each.a(), "(?=.*" + each.lock(lock) + "\\b).*still runs");
            }
            keyed.await("stop", SHARDS);
            Thread.sleep(LEASE.dividedBy(2)); // The other work of this process would have overrun by now.
            assertThat(each.a().errors()).noneMatch(line -> line.contains("exiting"));
            assertThat(each.a().isAlive()).isTrue();
        });
    }
}
