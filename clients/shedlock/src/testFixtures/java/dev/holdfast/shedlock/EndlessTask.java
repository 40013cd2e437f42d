package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import java.io.IOException;
import java.time.Duration;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;

/** A program that holds the lock of the task {@code endless} in each DistributedLock that it is given, until its input closes. */
final class EndlessTask {

    private EndlessTask() {}

    static void main(String[] locks) throws IOException {
        Holdfast holdfast = Holdfast.connect();
        for (String lock : locks) {
            var _ = new HoldfastLockProvider(holdfast, lock)
                    .lock(new LockConfiguration(ClockProvider.now(), "endless", Duration.ofHours(1), Duration.ZERO))
                    .orElseThrow();
        }
        IO.println("the tasks run");
        System.in.readAllBytes();
    }
}
