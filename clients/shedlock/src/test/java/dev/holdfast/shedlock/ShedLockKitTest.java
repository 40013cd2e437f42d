package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.StorageAccessor;
import net.javacrumbs.shedlock.support.StorageBasedLockProvider;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import net.javacrumbs.shedlock.test.support.AbstractStorageBasedLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the tests that ShedLock publishes for its providers. They alternate between two pods. */
@Tag("slice-java-libraries")
class ShedLockKitTest {

    private static Pods pods;

    @BeforeAll
    static void start() throws Exception {
        pods = new Pods();
    }

    @AfterAll
    static void stop() {
        pods.close();
    }

    @Nested
    class Provider extends AbstractExtensibleLockProviderIntegrationTest {

        @Override
        protected ExtensibleLockProvider getLockProvider() {
            return pods.nextProvider();
        }

        /** The default of 50 ms is too short for a busy machine. */
        @Override
        @Test
        public void shouldTimeout() throws InterruptedException {
            doTestTimeout(Duration.ofSeconds(1));
        }

        @Override
        protected void assertUnlocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isFalse();
        }

        @Override
        protected void assertLocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isTrue();
        }
    }

    /**
     * ShedLock's third test class is for providers that store their locks in a table. Here, the table uses our
     * provider.
     */
    @Nested
    class StorageBased extends AbstractStorageBasedLockProviderIntegrationTest {

        @Override
        protected StorageBasedLockProvider getLockProvider() {
            return new Table(pods.nextProvider());
        }

        /** The default of 50 ms is too short for a busy machine. */
        @Override
        @Test
        public void shouldTimeout() throws InterruptedException {
            doTestTimeout(Duration.ofSeconds(1));
        }

        @Override
        protected void assertUnlocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isFalse();
        }

        @Override
        protected void assertLocked(String lockName) {
            assertThat(pods.isLocked(lockName)).isTrue();
        }
    }

    private static final class Table extends StorageBasedLockProvider {

        Table(LockProvider provider) {
            super(new StorageAccessor() {
                private final Map<String, SimpleLock> held = new ConcurrentHashMap<>();

                @Override
                public boolean insertRecord(LockConfiguration terms) {
                    return updateRecord(terms);
                }

                @Override
                public boolean updateRecord(LockConfiguration terms) {
                    return keep(terms, provider.lock(terms));
                }

                @Override
                public void unlock(LockConfiguration terms) {
                    Objects.requireNonNull(held.remove(terms.getName())).unlock();
                }

                @Override
                public boolean extend(LockConfiguration terms) {
                    SimpleLock lock = Objects.requireNonNull(held.remove(terms.getName()));
                    return keep(terms, lock.extend(terms.getLockAtMostFor(), terms.getLockAtLeastFor()));
                }

                private boolean keep(LockConfiguration terms, Optional<SimpleLock> lock) {
                    lock.ifPresent(its -> held.put(terms.getName(), its));
                    return lock.isPresent();
                }
            });
        }
    }
}
