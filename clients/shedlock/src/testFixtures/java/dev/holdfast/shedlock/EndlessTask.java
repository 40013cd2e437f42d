package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** A program that holds the lock of the task {@code endless} in Holdfast and in a table, until its input closes. */
final class EndlessTask {

    private EndlessTask() {}

    static void main(String[] jdbcUrl) throws IOException {
        LockConfiguration terms =
                new LockConfiguration(ClockProvider.now(), "endless", Duration.ofHours(1), Duration.ZERO);
        List<SimpleLock> locks = Stream.of(
                        new HoldfastLockProvider(Holdfast.connect(), "orders"),
                        LockTable.provider(new DriverManagerDataSource(jdbcUrl[0]), "endless"))
                .map(provider -> provider.lock(terms).orElseThrow())
                .toList();
        IO.println("the task runs");
        System.in.readAllBytes();
        locks.forEach(SimpleLock::unlock);
    }
}
