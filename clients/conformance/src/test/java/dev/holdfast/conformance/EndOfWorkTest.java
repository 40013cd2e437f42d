package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A lock lasts as long as the steps of its work, and no longer. Each scenario also fails if any work has overlapped. */
@Tag("thorough")
class EndOfWorkTest extends Scenarios {
    private static final List<String> KINDS = List.of("leader", "shards", "key");

    @Test
    void programThatExitsKeepsItsLockUntilItsStepHasEnded() {
        Duration step = LEASE.plusSeconds(3);
        bed.run(each -> {
            // That driver makes such a call in its main thread, so each kind needs a process.
            List<Driver> processes = each.name().equals("threads")
                    ? List.of(each.startInA(), each.startInA(), each.startInA())
                    : List.of(each.startInA());
            bed.injectRecoverableFault(() -> {}); // Processes that start would take the CPU from the first renewals.
            List<Holder> holders = new ArrayList<>();
            for (String kind : KINDS) {
                holders.add(holder(
                        each, processes.get(holders.size() % processes.size()), kind, "step-" + step.toMillis()));
            }
            Thread.sleep(LEASE.dividedBy(2)); // A client may start its task of renewals only when the first is due.
            long terminatedAt = System.currentTimeMillis();

            for (Driver process : processes) {
                process.signal("TERM");
            }

            rivals(holders).forEach(rival -> rival.await("start"));
            for (Holder holder : holders) {
                assertThat(holder.call().await("stop", holder.leases()))
                        .as("the steps of " + holder.kind() + " outlast the validity")
                        .allMatch(stop -> stop.atMillis() > terminatedAt + LEASE.toMillis());
            }
            Awaitility.await("the exit")
                    .atMost(LONG_TIMEOUT)
                    .until(() -> processes.stream().noneMatch(Driver::isAlive));
        });
    }

    /** The work outlasts its validity, so its key must be renewed after the signal. */
    @Test
    void gracefulShutdownEndsLeadersAndWaitsButLetsWorkWithAKeyFinish() {
        bed.run(each -> {
            Driver process = each.startInA();
            bed.injectRecoverableFault(() -> {});
            List<Holder> holders =
                    List.of(holder(each, process, "leader", "hold"), holder(each, process, "shards", "hold"));
            each.inB("key", "hold", LONG_TIMEOUT, "taken").await("start", 1);
            Call waiting = process.call("key", each.lock("key"), "return", LONG_TIMEOUT, "taken");
            String behavior = "finish-" + LEASE.plusSeconds(2).toMillis();
            Call job = process.call("once", each.lock("once"), behavior, LONG_TIMEOUT, "job");
            job.await("start", 1);

            process.signal("TERM");

            holders.forEach(holder -> holder.await("stop"));
            if (each.name().equals("node") || each.name().equals("asyncio")) {
                waiting.cancel(); // These clients have no close, so their READMEs let a waiting call continue.
            }
            // A closed Java client throws its general exception.
            assertThat(waiting.result()).isEqualTo(each.name().equals("java") ? "refused" : "cancelled");
            assertThat(job.entries("stop")).isEmpty();
            assertThat(job.result()).isEqualTo("ok");
            assertThat(job.entries("start")).as("the job and its nested call").hasSize(2);
            process.awaitExit();
            assertThat(each.inB("once", "return", LONG_TIMEOUT, "job").result()).isEqualTo("done");
        });
    }

    /** A client may wait out one validity for a thread that it takes for a step, and may let the lease expire then. */
    @Test
    void workThatFailsBesideAThreadThatLivesOnLeavesItsLockToAStandby() {
        Duration longest = LEASE.multipliedBy(3);
        bed.run(each -> {
            Driver process = each.startInA();
            bed.injectRecoverableFault(() -> {});
            List<Holder> holders = KINDS.stream()
                    .map(kind -> holder(each, process, kind, "stray"))
                    .toList();
            long failedAt = System.currentTimeMillis();

            for (Holder rival : rivals(holders)) {
                assertThat(rival.call().await("start", 1).getFirst().atMillis() - failedAt)
                        .as("milliseconds until the standby of " + rival.kind() + " works")
                        .isLessThan(longest.toMillis());
            }
            for (Holder holder : holders) {
                if (holder.kind().equals("shards")) { // That call goes on, and logs the error.
                    awaitLog(process, "has failed, so this pod gives up");
                } else {
                    assertThat(holder.call().result()).as(holder.kind()).isEqualTo("thrown");
                }
            }
        });
    }
}
