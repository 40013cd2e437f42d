package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.EventListener;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

@Timeout(90)
class LeaderOnlyTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final CountDownLatch mayEnd = new CountDownLatch(1);

    @AfterEach
    void end() {
        threads.shutdownNow();
    }

    interface Step {
        void run() throws InterruptedException;
    }

    @EnableAsync
    static class Reports {

        @LeaderOnly("reports")
        public void write(Step step) throws InterruptedException {
            step.run();
        }

        @Async
        @LeaderOnly("reports")
        public void writeLater(Step step) throws InterruptedException {
            step.run();
        }
    }

    /** Returns when a run has begun. It ends with {@link #mayEnd}. */
    private Future<?> beginRun(ApplicationContext context) throws InterruptedException {
        await().atMost(Duration.ofSeconds(30)).until(context.getBean(LeaderStatus.class)::isLeader);
        CountDownLatch begun = new CountDownLatch(1);
        Future<?> run = threads.submit(() -> {
            context.getBean(Reports.class).write(() -> {
                begun.countDown();
                mayEnd.await();
            });
            return true;
        });
        begun.await();
        return run;
    }

    /** Returns when the other pod leads, which it goes on doing. */
    private CompletableFuture<Lease> lead(Holdfast other) {
        CompletableFuture<Lease> term = new CompletableFuture<>();
        threads.submit(() -> {
            other.leader("reports").run(lease -> {
                term.complete(lease);
                Thread.sleep(Duration.ofMinutes(5));
            });
            return true;
        });
        return term;
    }

    @Test
    void handOverWaitsForARunAndTheStandbySkipsTheNext() {
        Applications.with(locks).withBean(Reports.class).run(context -> {
            Future<?> run = beginRun(context);
            CompletableFuture<Lease> next = lead(locks.pod());

            locks.handOver("reports");

            assertThatThrownBy(() -> next.get(1, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
            assertThat(context.getBean(LeaderStatus.class).isLeader("reports")).isFalse();
            mayEnd.countDown();
            run.get();
            next.get();
            context.getBean(Reports.class).write(() -> {
                throw new AssertionError("a standby has run it");
            });
        });
    }

    @Test
    void failureOfARunReachesTheSchedulerAndBlocksNeitherTheNextRunNorAHandOver() {
        Applications.with(locks).withBean(Reports.class).run(context -> {
            await().until(context.getBean(LeaderStatus.class)::isLeader);
            RuntimeException failure = new IllegalStateException("the database is down");

            assertThatThrownBy(() -> context.getBean(Reports.class).write(() -> {
                        throw failure;
                    }))
                    .isSameAs(failure);

            mayEnd.countDown();
            beginRun(context).get();
            CompletableFuture<Lease> next = lead(locks.pod());
            locks.handOver("reports");
            next.get(20, TimeUnit.SECONDS); // A run that still counted would delay it for 30 s.
        });
    }

    @Test
    void shutdownWaitsForARun() {
        Applications.with(locks).withBean(Reports.class).run(context -> {
            Future<?> run = beginRun(context);
            CompletableFuture<Lease> next = lead(locks.pod());

            Future<?> closed = threads.submit(context::close);

            assertThatThrownBy(() -> next.get(1, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
            mayEnd.countDown();
            run.get();
            next.get();
            closed.get();
        });
    }

    @Test
    void asyncMethodIsGuardedOnItsOwnThread() {
        Applications.with(locks).withBean(Reports.class).run(context -> {
            await().until(context.getBean(LeaderStatus.class)::isLeader);
            CurrentLease current = context.getBean(CurrentLease.class);
            CompletableFuture<Lease> seen = new CompletableFuture<>();

            context.getBean(Reports.class).writeLater(() -> seen.complete(current.get()));

            assertThat(seen.get().fence()).isEqualTo("reports");
            assertThatThrownBy(current::get).isInstanceOf(IllegalStateException.class);
        });
    }

    @EnableScheduling
    static class Schedule {
        private final BlockingQueue<String> seen;

        Schedule(BlockingQueue<String> seen) {
            this.seen = seen;
        }

        @EventListener
        void begin(OnGrantedEvent event) {
            seen.add("granted");
        }

        @Scheduled(fixedDelay = 50)
        @LeaderOnly
        void report() {
            seen.add("run");
        }
    }

    @Test
    void scheduleAndEventsShareOneElection() {
        BlockingQueue<String> seen = new LinkedBlockingQueue<>();
        try (Warnings warnings = new Warnings()) {
            Applications.with(locks)
                    .withPropertyValues("holdfast.leader=reports")
                    .withBean(Schedule.class, () -> new Schedule(seen))
                    .run(_ -> await().until(() -> seen.containsAll(List.of("granted", "run"))));

            assertThat(warnings.texts).isEmpty();
        }
    }

    @Tag("thorough")
    @Test
    void runOutlastsItsValidityInAHandOverAndIsInterruptedByALoss() throws Exception {
        Duration lease = Duration.ofSeconds(4);
        try (RedisCluster cluster = new RedisCluster(3, lease);
                SidecarProcess a = sidecar("pod-a", cluster)) {
            Applications.withoutLocks()
                    .withPropertyValues("holdfast.url=" + a.baseUrl())
                    .withBean(Reports.class)
                    .run(context -> {
                        Future<?> run = beginRun(context);
                        try (SidecarProcess b = sidecar("pod-b", cluster)) {
                            await().atMost(Duration.ofSeconds(30))
                                    .until(() -> b.state().isPresent());
                            CompletableFuture<Boolean> hadEnded = lead(Holdfast.connect(URI.create(b.baseUrl())))
                                    .thenApply(_ -> run.isDone());

                            threads.submit(() -> a.resign("1s"));
                            await().until(() ->
                                    !context.getBean(LeaderStatus.class).isLeader());
                            assertThatThrownBy(() -> run.get(lease.toSeconds() + 2, TimeUnit.SECONDS))
                                    .isInstanceOf(TimeoutException.class);
                            a.kill();

                            assertThat(hadEnded.get()).isTrue();
                            assertThatThrownBy(run::get).hasCauseInstanceOf(InterruptedException.class);
                        }
                    });
        }
    }

    private static SidecarProcess sidecar(String pod, RedisCluster cluster) throws Exception {
        return new SidecarProcess(
                pod,
                "reports",
                cluster.set().maxLease(),
                cluster.set(),
                cluster.set().nodes(),
                Map.of(),
                List.of());
    }
}
