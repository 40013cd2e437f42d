package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.awaitility.Awaitility.await;

import dev.holdfast.conformance.Driver.Call;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An overload must end with its cause. The scenario also fails if any work has overlapped. */
@Tag("slice-failovers")
class StarvedSidecarsTest extends Scenarios {
    private static final int ELECTIONS = 50;
    private static final Duration TWO_LEASES = Duration.ofSeconds(20);

    @Test
    void allLocksHaveWorkersWithinTwoLeasesAfterTheCpuHasReturned() throws Exception {
        replacePods(lease(), ELECTIONS);
        AtomicInteger languages = new AtomicInteger();
        bed.run(each -> {
            int own = languages.getAndIncrement();
            List<Call> calls = IntStream.range(0, ELECTIONS)
                    .filter(i -> i % bed.count() == own)
                    .boxed()
                    .flatMap(i -> Stream.of(each.a(), each.b())
                            .map(process -> process.call("leader", "election-" + i, "hold", ZERO)))
                    .toList();
            int locks = calls.size() / 2;
            await().atMost(LONG_TIMEOUT).until(() -> Call.running(calls).size() == locks);

            bed.injectRecoverableFault(() -> {
                bed.a.throttle(Duration.ofSeconds(3));
                bed.b.throttle(Duration.ofSeconds(3));
            });
            await().atMost(LONG_TIMEOUT).until(() -> Call.running(calls).size() < locks);
            bed.injectRecoverableFault(() -> {
                Thread.sleep(TWO_LEASES);
                bed.a.unthrottle();
                bed.b.unthrottle();
            });

            await().atMost(TWO_LEASES)
                    .during(Duration.ofSeconds(4))
                    .until(() -> Call.running(calls).size() == locks);
        });
    }
}
