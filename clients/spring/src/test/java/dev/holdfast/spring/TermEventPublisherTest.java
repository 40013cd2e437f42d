package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.InMemoryLocks;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.EventListener;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.core.annotation.Order;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import reactor.core.publisher.Mono;

/** The successor leads only after each listener of the revocation has returned. */
@Timeout(60)
class TermEventPublisherTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Steps steps = new Steps(new CopyOnWriteArrayList<>());
    private final ApplicationContextRunner application = Applications.with(locks)
            .withPropertyValues("holdfast.leader=reports")
            .withBean(Steps.class, () -> steps);

    record Steps(List<String> all) {}

    static class Listeners {
        @Autowired
        @SuppressWarnings("NullAway.Init")
        Steps steps;

        @EventListener
        void begin(OnGrantedEvent event) throws InterruptedException {
            steps.all().add("granted");
        }

        @EventListener
        @Order(1)
        void audit(OnRevokedEvent event) {
            throw new IllegalStateException("the audit log cannot be reached");
        }

        @EventListener
        @Order(2)
        void end(OnRevokedEvent event) throws InterruptedException {
            Thread.sleep(300);
            steps.all().add(event.getContext().isLeader() ? "still leads" : "revoked");
        }
    }

    @EnableAsync
    static class AsyncEnd extends Listeners {
        @Async
        @Override
        void end(OnRevokedEvent event) throws InterruptedException {
            super.end(event);
        }
    }

    /** Its listener of the grant occupies the only thread, and starts its work late. */
    @EnableAsync
    static class SlowBeginning extends AsyncEnd {
        @Async
        @Override
        void begin(OnGrantedEvent event) throws InterruptedException {
            super.begin(event);
            while (!steps.all().contains("revoked")) {
                Thread.sleep(10);
            }
            steps.all().add("work begins");
        }
    }

    private List<String> endTerm(ApplicationContextRunner runner, Consumer<ConfigurableApplicationContext> end) {
        runner.run(context -> {
            await().until(() -> steps.all().contains("granted"));
            Thread.sleep(50); // The listener returns.
            CountDownLatch leads = new CountDownLatch(1);
            Thread successor = Thread.ofVirtual().start(() -> {
                try {
                    locks.pod().leader("reports").run(_ -> {
                        steps.all().add("successor");
                        leads.countDown();
                        Thread.sleep(60_000);
                    });
                } catch (InterruptedException e) {
                    // The test has ended.
                }
            });
            end.accept(context);
            leads.await();
            context.close();
            successor.interrupt();
        });
        return steps.all();
    }

    private static Executor oneThread() {
        ThreadPoolTaskExecutor executor = new ThreadPoolTaskExecutor();
        executor.setCorePoolSize(1);
        return executor;
    }

    @ParameterizedTest
    @ValueSource(classes = {Listeners.class, AsyncEnd.class})
    void handOverWaitsForEachListener(Class<?> listeners) {
        assertThat(endTerm(application.withBean(listeners), _ -> locks.handOver("reports")))
                .containsExactly("granted", "revoked", "successor");
    }

    /** Spring's executor refuses tasks by then. */
    @ParameterizedTest
    @ValueSource(classes = {Listeners.class, AsyncEnd.class})
    void shutdownWaitsForEachListener(Class<?> listeners) {
        ApplicationContextRunner runner = application
                .withBean(listeners)
                .withBean("taskExecutor", Executor.class, TermEventPublisherTest::oneThread);

        assertThat(endTerm(runner, ConfigurableApplicationContext::close))
                .containsExactly("granted", "revoked", "successor");
    }

    @Test
    void handOverWaitsForTheExecutorOfAMulticaster() {
        SimpleApplicationEventMulticaster multicaster = new SimpleApplicationEventMulticaster();
        multicaster.setTaskExecutor(Executors.newVirtualThreadPerTaskExecutor());
        ApplicationContextRunner runner = application
                .withBean(Listeners.class)
                .withBean("applicationEventMulticaster", SimpleApplicationEventMulticaster.class, () -> multicaster);

        assertThat(endTerm(runner, _ -> locks.handOver("reports"))).containsExactly("granted", "revoked", "successor");
    }

    @Test
    void workThatBeginsAfterTheRevocationIsRevokedToo() {
        ApplicationContextRunner runner = application
                .withBean(SlowBeginning.class)
                .withBean("taskExecutor", Executor.class, TermEventPublisherTest::oneThread);

        assertThat(endTerm(runner, _ -> locks.handOver("reports")))
                .containsExactly("granted", "revoked", "work begins", "revoked", "successor");
    }

    static class Reactive {
        @EventListener(OnRevokedEvent.class)
        Mono<Void> end() {
            return Mono.empty();
        }
    }

    static class ReactiveAudit {
        @EventListener
        Mono<Void> audit(Object event) {
            return Mono.empty();
        }
    }

    @Test
    void listenerThatReturnsBeforeItsWorkStopsTheStart() {
        application
                .withBean(Reactive.class)
                .run(context ->
                        assertThat(context).getFailure().hasMessageContainingAll("Reactive.end", "make it void"));
    }

    @Test
    void listenerOfAllEventsOrOfAnotherElectorMayBeReactive() {
        application
                .withBean(ReactiveAudit.class)
                .run(context -> assertThat(context).hasNotFailed());
        Applications.with(locks)
                .withBean(Reactive.class)
                .run(context -> assertThat(context).hasNotFailed());
    }
}
