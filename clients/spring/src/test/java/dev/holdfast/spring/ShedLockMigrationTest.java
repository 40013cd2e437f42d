package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.LockProviderToUse;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.core.PriorityOrdered;

/** Tests {@code holdfast.shedlock-migration} through ShedLock's own annotations. */
class ShedLockMigrationTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final LockProvider podWithHoldfast = new HoldfastLockProvider(locks.pod(), "jobs");
    private final LockProvider podWithOldProvider = new HoldfastLockProvider(new InMemoryLocks().pod(), "table");
    private final ExtensibleLockProvider old = podWithOldProvider::lock;
    private final ApplicationContextRunner tasks = Applications.with(locks).withUserConfiguration(Tasks.class);
    private final ApplicationContextRunner migrating = tasks.withPropertyValues("holdfast.shedlock-migration=jobs");

    @EnableSchedulerLock(defaultLockAtMostFor = "1h", proxyTargetClass = true)
    static class Tasks {
        @SchedulerLock(name = "nightly")
        public void byType(Runnable work) {
            work.run();
        }

        @SchedulerLock(name = "nightly")
        @LockProviderToUse("jdbc")
        public void byName(Runnable work) {
            work.run();
        }
    }

    static class KeepAlive {
        @Bean
        ScheduledExecutorService extender() {
            return Executors.newSingleThreadScheduledExecutor();
        }

        @Bean
        @Primary
        LockProvider keepAlive(@Qualifier("jdbc") ExtensibleLockProvider jdbc, ScheduledExecutorService extender) {
            return new KeepAliveLockProvider(jdbc, extender);
        }
    }

    static class Early {
        @Bean
        static EarlyUser earlyUser(LockProvider provider) {
            return new EarlyUser(provider);
        }
    }

    /** Spring creates the dependencies of such a bean before the starter's post-processor. */
    record EarlyUser(LockProvider provider) implements BeanPostProcessor, PriorityOrdered {
        @Override
        public int getOrder() {
            return 0;
        }
    }

    @Test
    void oneSettingMakesATaskTakeBothLocks() {
        try (Warnings warnings = new Warnings()) {
            withOld(migrating).run(context -> {
                assertThat(context).hasSingleBean(LockProvider.class);
                assertThat(heldDuring(context.getBean(Tasks.class)::byType)).containsExactly("old", "holdfast");
            });
            withOld(migrating)
                    .withPropertyValues("holdfast.shedlock=jobs")
                    .run(context -> assertThat(heldDuring(context.getBean(Tasks.class)::byType))
                            .containsExactly("old", "holdfast"));

            assertThat(warnings.texts).isEmpty();
        }
    }

    @Test
    void namedProviderAndPrimaryOneThatDelegatesToItBothTakeBothLocks() {
        withOld(migrating).withUserConfiguration(KeepAlive.class).run(context -> {
            assertThat(heldDuring(context.getBean(Tasks.class)::byType)).containsExactly("old", "holdfast");
            assertThat(heldDuring(context.getBean(Tasks.class)::byName)).containsExactly("old", "holdfast");
        });
    }

    @Test
    void withoutTheSettingATaskTakesOneLock() {
        ApplicationContextRunner released = tasks.withPropertyValues("holdfast.shedlock=jobs");

        withOld(released)
                .run(context -> assertThat(heldDuring(context.getBean(Tasks.class)::byType))
                        .containsExactly("old"));
        released.run(context ->
                assertThat(heldDuring(context.getBean(Tasks.class)::byType)).containsExactly("holdfast"));
    }

    @Test
    void withoutASidecarTheOldProviderStaysAndTheStarterWarns() {
        try (Warnings warnings = new Warnings()) {
            withOld(Applications.withoutLocks())
                    .withPropertyValues("holdfast.shedlock-migration=jobs")
                    .run(context ->
                            assertThat(context.getBean(LockProvider.class)).isSameAs(old));

            assertThat(warnings.texts).singleElement().asString().contains("shedlock-migration", "HOLDFAST_URL");
        }
    }

    @Test
    void startupFailsIfATaskWouldTakeOnlyOneLock() {
        migrating.run(context -> assertThat(context).getFailure().hasMessageContaining("keep that bean"));
        migrating
                .withPropertyValues("holdfast.shedlock=jobs")
                .run(context -> assertThat(context).getFailure().hasMessageContaining("keep that bean"));
        withOld(migrating)
                .withPropertyValues("holdfast.shedlock=tasks")
                .run(context -> assertThat(context).getFailure().hasMessageContaining("different locks"));
        withOld(migrating)
                .withUserConfiguration(Early.class)
                .run(context -> assertThat(context).getFailure().hasMessageContaining("the bean jdbc"));
    }

    private ApplicationContextRunner withOld(ApplicationContextRunner application) {
        return application.withBean("jdbc", ExtensibleLockProvider.class, () -> old);
    }

    /** Returns which locks other pods find held while the task runs. */
    private List<String> heldDuring(Consumer<Runnable> task) {
        List<String> held = new ArrayList<>();
        task.accept(() -> {
            if (isHeld(podWithOldProvider)) {
                held.add("old");
            }
            if (isHeld(podWithHoldfast)) {
                held.add("holdfast");
            }
        });
        return held;
    }

    private static boolean isHeld(LockProvider provider) {
        Optional<SimpleLock> lock = provider.lock(
                new LockConfiguration(ClockProvider.now(), "nightly", Duration.ofHours(1), Duration.ZERO));
        lock.ifPresent(SimpleLock::unlock);
        return lock.isEmpty();
    }
}
