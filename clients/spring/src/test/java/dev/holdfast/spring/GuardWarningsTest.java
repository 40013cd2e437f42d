package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.holdfast.client.InMemoryLocks;
import jakarta.persistence.Entity;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ItemWriter;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.integration.annotation.ServiceActivator;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHandler;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.web.bind.annotation.PostMapping;

class GuardWarningsTest {

    @Entity
    static class Cart {
        public long id;
    }

    static class Web {
        @PostMapping
        @LeaderOnly
        void handle() {}
    }

    static class Listener {
        @ServiceActivator
        @LeaderOnly
        void handle(String message) {}
    }

    static class Handler implements MessageHandler {
        @Override
        @LeaderOnly
        public void handleMessage(Message<?> message) {}
    }

    @Lazy
    static class Writer implements ItemWriter<String> {
        @Override
        @LeaderOnly
        public void write(Chunk<? extends String> items) {}
    }

    static class Events {
        @TransactionalEventListener
        @LeaderOnly
        void handle(Cart paid) {}
    }

    static class Registration implements SchedulingConfigurer, Runnable {
        @Override
        public void configureTasks(ScheduledTaskRegistrar tasks) {
            tasks.addCronTask(this, "* * * * * *");
        }

        @Override
        @LeaderOnly
        public void run() {}
    }

    static class OneEntity {
        @Locked(key = "#cart.id")
        void add(Cart cart) {}
    }

    static class Entities {
        @Locked(key = "#id")
        void add(long id, List<Cart> carts) {}
    }

    static class Right implements SchedulingConfigurer {
        @Override
        public void configureTasks(ScheduledTaskRegistrar tasks) {}

        @Scheduled(cron = "0 0 3 * * *")
        @LeaderOnly
        void report() {}
    }

    static class AlsoRight {
        @EventListener
        @LeaderOnly
        void begin(OnGrantedEvent event) {}

        @PostMapping
        @Locked(key = "#id")
        void add(long id) {}
    }

    static class Starter implements Runnable {
        void start(TaskScheduler scheduler) {
            var _ = scheduler.scheduleAtFixedRate(this, Duration.ofSeconds(1));
        }

        @Override
        @LeaderOnly
        public void run() {}
    }

    static class RegistrationOfItsProxy implements SchedulingConfigurer, Runnable {
        private final ObjectProvider<RegistrationOfItsProxy> self;

        RegistrationOfItsProxy(ObjectProvider<RegistrationOfItsProxy> self) {
            this.self = self;
        }

        @Override
        public void configureTasks(ScheduledTaskRegistrar tasks) {
            tasks.addCronTask(self.getObject(), "* * * * * *");
        }

        @Override
        @LeaderOnly
        public void run() {}
    }

    static class SchedulesOtherWork implements Runnable {
        @Override
        @LeaderOnly
        public void run() {
            ForkJoinPool.commonPool().execute(() -> {});
        }
    }

    /** It has the name of JobRunr's annotation. */
    @Retention(RetentionPolicy.RUNTIME)
    @interface Job {}

    static class OwnAnnotation {
        @Job
        @LeaderOnly
        void report() {}
    }

    interface TickMessageHandler {
        void handle();
    }

    static class OwnInterface implements TickMessageHandler {
        @Override
        @LeaderOnly
        public void handle() {}
    }

    static class EventOfEveryPod {
        @EventListener
        @LeaderOnly
        void end(ContextClosedEvent event) {}
    }

    static class Overload implements ItemWriter<String> {
        @Override
        public void write(Chunk<? extends String> items) {}

        @LeaderOnly
        void write(String summary) {}
    }

    static class Subscriber {
        private final ObjectProvider<Right> reports;

        Subscriber(ObjectProvider<Right> reports) {
            this.reports = reports;
        }

        @ServiceActivator
        void handle(String broadcast) {
            reports.getObject().report();
        }
    }

    static Stream<Arguments> mistakes() {
        return Stream.of(
                arguments(Web.class, "exposure.service"),
                arguments(Listener.class, "acknowledges"),
                arguments(Handler.class, "method of another bean"),
                arguments(Writer.class, "launches the job"),
                arguments(Events.class, "a standby drops it"),
                arguments(Registration.class, "configureTasks passes this"),
                arguments(Starter.class, "start passes this"));
    }

    static Stream<Arguments> guesses() {
        return Stream.of(
                arguments(RegistrationOfItsProxy.class, "if this bean schedules the method itself"),
                arguments(OwnAnnotation.class, "gives each run to one pod"),
                arguments(OwnInterface.class, "acknowledges"),
                arguments(EventOfEveryPod.class, "a standby drops it"),
                arguments(OneEntity.class, "its Cart is read before the key"),
                arguments(Entities.class, "findById"));
    }

    private static ApplicationContextRunner application(Class<?> bean) {
        return Applications.with(new InMemoryLocks())
                .withPropertyValues("holdfast.leader=reports", "holdfast.lock=carts")
                .withUserConfiguration(bean);
    }

    private static List<String> warningsOf(Class<?> bean) {
        try (Warnings warnings = new Warnings()) {
            application(bean).run(context -> assertThat(context).hasNotFailed());
            return warnings.texts;
        }
    }

    @ParameterizedTest
    @MethodSource("mistakes")
    void mistakeStopsTheStartAndNamesTheRightForm(Class<?> bean, String words) {
        application(bean)
                .run(context -> assertThat(NestedExceptionUtils.getMostSpecificCause(context.getStartupFailure()))
                        .hasMessageContainingAll("cannot guard " + bean.getName(), words));
    }

    @ParameterizedTest
    @MethodSource("guesses")
    void applicationThatMayBeRightStartsWithAWarning(Class<?> bean, String words) {
        assertThat(warningsOf(bean)).singleElement().asString().contains(bean.getName(), words);
    }

    @ParameterizedTest
    @ValueSource(classes = {Right.class, AlsoRight.class, SchedulesOtherWork.class, Overload.class, Subscriber.class})
    void rightFormGetsNoWarning(Class<?> bean) {
        assertThat(warningsOf(bean)).isEmpty();
    }
}
