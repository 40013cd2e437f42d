package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.client.InMemoryLocks;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.Ordered;
import org.springframework.transaction.event.TransactionalEventListener;
import reactor.core.publisher.Mono;

/** A method that would run unguarded stops the start. */
@SuppressWarnings("UnusedMethod")
class GuardedMethodRegistryTest {

    private final ApplicationContextRunner application =
            Applications.with(new InMemoryLocks()).withPropertyValues("holdfast.lock=orders");

    static class Private {
        @Locked(key = "1")
        private void run() {}
    }

    static class Final {
        @LeaderOnly("reports")
        final void run() {}
    }

    static class Reactive {
        @Locked(key = "1")
        Mono<String> run() {
            return Mono.empty();
        }
    }

    static class Later {
        @Locked(key = "1")
        CompletableFuture<String> run() {
            return new CompletableFuture<>();
        }
    }

    static class WithResult {
        @LeaderOnly("reports")
        int run() {
            return 1;
        }
    }

    static class WithoutLock {
        @LeaderOnly
        void run() {}
    }

    static class Mistyped {
        @Locked(key = "'order-' + #di")
        void run(long id) {}
    }

    static class Unquoted {
        @Locked(key = "nightly")
        void run() {}
    }

    static class WithoutUnit {
        @Locked(key = "1", waitFor = "5")
        void run() {}
    }

    static class Initializer implements InitializingBean {
        @Override
        @Locked(key = "1")
        public void afterPropertiesSet() {}
    }

    static class Orders {
        @Locked(key = "#id")
        void pay(Object id) {}
    }

    static class CallsItself extends Orders {
        void payAll(List<Long> ids) {
            for (long id : ids) {
                pay(id);
            }
        }
    }

    static class RefersToItself {
        @Locked(key = "#id")
        void pay(Object id) {}

        void payAll(List<Long> ids) {
            ids.forEach(this::pay);
        }
    }

    abstract static class Handler<T> {
        void handle(T message) {
            process(message);
        }

        abstract void process(T message);
    }

    static class GenericHandler extends Handler<String> {
        @Override
        @Locked(key = "#message")
        void process(String message) {}
    }

    interface Job {
        default void tick() {
            run();
        }

        void run();
    }

    static class DefaultJob implements Job {
        @Override
        @LeaderOnly("reports")
        public void run() {}
    }

    static class AtTheStart {
        @EventListener(ApplicationReadyEvent.class)
        @LeaderOnly("reports")
        void run() {}
    }

    static class AfterCommit {
        @TransactionalEventListener
        @Locked(key = "#id")
        void run(String id) {}
    }

    static class WithBean {
        @Locked(key = "@tenants.current()")
        void run() {}
    }

    static class Prefixed {
        @Locked(key = "'${tenant}-' + #id")
        String pay(Object id, CurrentLease current) {
            return current.get().fence();
        }
    }

    static class CallsItsProxy {
        private final ObjectProvider<CallsItsProxy> self;

        CallsItsProxy(ObjectProvider<CallsItsProxy> self) {
            this.self = self;
        }

        @Locked(key = "#id")
        void pay(Object id) {}

        void payAll(List<Long> ids) {
            ids.forEach(id -> self.getObject().pay(id));
            ids.forEach(self.getObject()::pay);
        }

        @LeaderOnly("reports")
        void report() {
            reportPart();
        }

        @LeaderOnly("reports")
        void reportPart() {}
    }

    static class TooEarly {
        @Bean
        static Orders orders() {
            return new Orders();
        }

        @Bean
        static Processor processor(Orders orders) {
            return new Processor();
        }
    }

    static class Processor implements BeanPostProcessor, Ordered {
        @Override
        public int getOrder() {
            return 0;
        }
    }

    static Stream<Arguments> mistakes() {
        return Stream.of(
                Arguments.of(Private.class, "remove \"private\""),
                Arguments.of(Final.class, "remove \"final\""),
                Arguments.of(Reactive.class, "goes on after it has returned"),
                Arguments.of(Later.class, "goes on after it has returned"),
                Arguments.of(WithResult.class, "make the method void"),
                Arguments.of(WithoutLock.class, "set holdfast.leader"),
                Arguments.of(Mistyped.class, "no parameter #di"),
                Arguments.of(Unquoted.class, "'nightly' for a text"),
                Arguments.of(WithoutUnit.class, "write 5s or 5ms"),
                Arguments.of(Initializer.class, "without its proxy"),
                Arguments.of(CallsItself.class, "payAll calls it on this"),
                Arguments.of(RefersToItself.class, "payAll calls it on this"),
                Arguments.of(GenericHandler.class, "handle calls it on this"),
                Arguments.of(DefaultJob.class, "tick calls it on this"),
                Arguments.of(AtTheStart.class, "no pod would run it"),
                Arguments.of(AfterCommit.class, "REQUIRES_NEW"),
                Arguments.of(WithBean.class, "the bean @tenants"),
                Arguments.of(TooEarly.class, "too early"));
    }

    @ParameterizedTest
    @MethodSource("mistakes")
    void mistakeStopsTheStart(Class<?> bean, String advice) {
        application
                .withBean(bean)
                .run(context -> assertThat(NestedExceptionUtils.getMostSpecificCause(context.getStartupFailure()))
                        .hasMessageContainingAll("cannot guard", advice));
    }

    @Test
    void beanMayCallItsOwnProxy() {
        application
                .withBean(CallsItsProxy.class)
                .run(context -> context.getBean(CallsItsProxy.class).payAll(List.of(7L)));
    }

    @Test
    void startFailsWithoutASidecar() {
        Applications.withoutLocks()
                .withPropertyValues("holdfast.lock=orders")
                .withBean(Orders.class)
                .run(context -> assertThat(context).getFailure().hasMessageContaining("HOLDFAST_URL is not set"));
    }

    @Test
    void longerKeyHasPlaceholdersAndNoIdentity() {
        application.withPropertyValues("tenant=shop").withBean(Prefixed.class).run(context -> {
            Prefixed orders = context.getBean(Prefixed.class);
            CurrentLease current = context.getBean(CurrentLease.class);
            assertThat(orders.pay("jo.Doe@decade.example", current)).isEqualTo("orders/shop-jo.Doe@decade.example");
            assertThatThrownBy(() -> orders.pay(Optional.of(new Unnamed()), current))
                    .hasMessageContaining("no toString");
        });
    }

    static class Unnamed {
        @Override
        public boolean equals(Object other) {
            return other instanceof Unnamed;
        }

        @Override
        public int hashCode() {
            return 0x1a2b3c4d;
        }
    }

    @Test
    void keyMustBeTheSameInAllPods() {
        application.withBean(Orders.class).run(context -> {
            Orders orders = context.getBean(Orders.class);
            assertThatThrownBy(() -> orders.pay("")).hasMessageContaining("null or empty");
            assertThatThrownBy(() -> orders.pay(new Unnamed())).hasMessageContaining("no toString");
            assertThatThrownBy(() -> orders.pay(List.of(1, 2))).hasMessageContaining("withKeys");
        });
    }
}
