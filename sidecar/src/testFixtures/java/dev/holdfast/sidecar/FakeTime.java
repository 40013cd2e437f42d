package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/** Timers and a wall clock that advance only in {@link #advance}. */
public final class FakeTime implements Environment {
    private static final Instant START = Instant.parse("2026-11-23T12:00:00Z");

    private final List<Task> tasks = new ArrayList<>();
    private final Random random = new Random(1);
    private Instant now = START;

    @Override
    public Tick now() {
        return Tick.of(Duration.between(START, now).toNanos());
    }

    @Override
    public double drift() {
        return 0.05;
    }

    @Override
    public long wallMicros() {
        return 0;
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public Executor callbacks() {
        return Runnable::run;
    }

    @Override
    public void report(Throwable bug) {
        throw new AssertionError(bug);
    }

    @Override
    public Timer after(long nanos, Runnable action) {
        Task task = new Task(now.plusNanos(nanos), action);
        tasks.add(task);
        return () -> tasks.remove(task);
    }

    public Duration sinceStart() {
        return Duration.between(START, now);
    }

    public Duration untilNextTimer() {
        return Duration.between(now, next().at());
    }

    private Task next() {
        return tasks.stream().min(Comparator.comparing(Task::at)).orElseThrow();
    }

    public void advance(Duration duration) {
        Instant until = now.plus(duration);
        while (!tasks.isEmpty() && !next().at().isAfter(until)) {
            Task task = next();
            tasks.remove(task);
            now = task.at();
            task.action().run();
        }
        now = until;
    }

    public Clock clock() {
        return new Clock() {
            @Override
            public ZoneId getZone() {
                return ZoneOffset.UTC;
            }

            @Override
            public Clock withZone(ZoneId zone) {
                return this;
            }

            @Override
            public Instant instant() {
                return now;
            }
        };
    }

    private record Task(Instant at, Runnable action) {}
}
