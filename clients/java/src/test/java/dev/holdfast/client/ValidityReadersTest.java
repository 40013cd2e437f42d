package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@Timeout(60)
class ValidityReadersTest {

    static Stream<ExecutorService> executors() {
        return Stream.of(
                Executors.newCachedThreadPool(),
                Executors.newWorkStealingPool(3),
                Executors.newVirtualThreadPerTaskExecutor());
    }

    /** The rival waits for less than the validity, so it also shows that the release follows the end of the step. */
    @ParameterizedTest
    @MethodSource("executors")
    void releaseWaitsForAStepInAnotherThread(ExecutorService steps) throws Exception {
        InMemoryLocks locks = new InMemoryLocks();
        List<String> events = new CopyOnWriteArrayList<>();
        CountDownLatch started = new CountDownLatch(1);
        try (Holdfast one = locks.pod();
                Holdfast other = locks.pod();
                ExecutorService caller = Executors.newSingleThreadExecutor()) {
            caller.submit(() -> one.withKeys("orders", List.of("a"), Duration.ZERO, leases -> {
                Callable<Boolean> step = () -> {
                    Objects.requireNonNull(leases.get("a")).validFor();
                    started.countDown();
                    Thread.sleep(500);
                    return events.add("step");
                };
                steps.submit(step).get();
            }));
            started.await();

            locks.handOver("orders");

            other.withKey("orders", "a", InMemoryLocks.LEASE_DURATION.dividedBy(2), _ -> events.add("rival"));
        }
        assertThat(events).containsExactly("step", "rival");
    }
}
