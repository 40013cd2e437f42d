package dev.holdfast.spring;

import dev.holdfast.client.InMemoryLocks;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Creates Spring Boot 3 test application contexts with the Holdfast starter. */
final class Applications {

    private Applications() {}

    static ApplicationContextRunner withoutLocks() {
        return new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class, HoldfastAutoConfiguration.class))
                .withPropertyValues("spring.main.cloud-platform=none") // The build itself may run in a pod.
                .withClassLoader(new Boot3());
    }

    static ApplicationContextRunner with(InMemoryLocks locks) {
        return withoutLocks().withBean(InMemoryLocks.class, () -> locks);
    }

    private static final class Boot3 extends FilteredClassLoader {

        Boot3() {
            super("org.springframework.boot.health");
        }

        /** A proxy can extend a package-private class only in the loader of that class. */
        @Override
        public ClassLoader getOriginalClassLoader() {
            return getParent();
        }
    }
}
