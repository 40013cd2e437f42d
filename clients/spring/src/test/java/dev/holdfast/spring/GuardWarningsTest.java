package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.holdfast.client.InMemoryLocks;
import jakarta.persistence.Entity;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ItemWriter;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;
import org.springframework.integration.annotation.ServiceActivator;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHandler;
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

    static Stream<Arguments> mistakes() {
        return Stream.of(
                arguments(Web.class, "exposure.service"),
                arguments(Listener.class, "acknowledges"),
                arguments(Handler.class, "acknowledges"),
                arguments(Writer.class, "launches the job"),
                arguments(Events.class, "a standby drops it"),
                arguments(Registration.class, "all pods run it"),
                arguments(OneEntity.class, "its Cart is read before the key"),
                arguments(Entities.class, "findById"));
    }

    private static List<String> warningsOf(Class<?> bean) {
        try (Warnings warnings = new Warnings()) {
            Applications.with(new InMemoryLocks())
                    .withPropertyValues("holdfast.leader=reports", "holdfast.lock=carts")
                    .withUserConfiguration(bean)
                    .run(context -> assertThat(context).hasNotFailed());
            return warnings.texts;
        }
    }

    @ParameterizedTest
    @MethodSource("mistakes")
    void startWarnsAndNamesTheRightForm(Class<?> bean, String words) {
        assertThat(warningsOf(bean)).singleElement().asString().contains(bean.getName(), words);
    }

    @Test
    void rightFormsGetNoWarning() {
        assertThat(warningsOf(Right.class)).isEmpty();
        assertThat(warningsOf(AlsoRight.class)).isEmpty();
    }
}
