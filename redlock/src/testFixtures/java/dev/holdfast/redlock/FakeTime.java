package dev.holdfast.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/** A clock that advances only in {@link #pass}, and environments that share it. */
final class FakeTime {
    private record Task(long at, Runnable action) {}

    private final List<Task> tasks = new ArrayList<>();
    long now;

    Environment.Timer after(long nanos, Runnable action) {
        Task task = new Task(now + nanos, action);
        tasks.add(task);
        return () -> tasks.remove(task);
    }

    void pass(Duration duration) {
        long until = now + duration.toNanos();
        while (true) {
            Task next = tasks.stream()
                    .filter(task -> task.at() <= until)
                    .min(Comparator.comparingLong(Task::at))
                    .orElse(null);
            if (next == null) {
                break;
            }
            tasks.remove(next);
            now = next.at();
            next.action().run();
        }
        now = until;
    }

    /** Creates an environment. All its tasks run on the thread that calls {@link #pass}. */
    Environment environment(long seed) {
        return environment(seed, Duration.ZERO);
    }

    /** @param skew by how much its wall clock is ahead */
    Environment environment(long seed, Duration skew) {
        Random random = new Random(seed);
        return new Environment() {
            @Override
            public Tick now() {
                return Tick.of(now);
            }

            @Override
            public double drift() {
                return 0.05;
            }

            @Override
            public long wallMicros() {
                return 1_790_000_000_000_000L + (now + skew.toNanos()) / 1000;
            }

            @Override
            public RandomGenerator random() {
                return random;
            }

            @Override
            public Timer after(long nanos, Runnable task) {
                return FakeTime.this.after(nanos, task);
            }

            @Override
            public Executor callbacks() {
                return Runnable::run;
            }

            @Override
            public void report(Throwable bug) {
                throw new AssertionError(bug);
            }
        };
    }
}
