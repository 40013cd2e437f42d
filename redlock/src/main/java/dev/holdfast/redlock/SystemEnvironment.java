package dev.holdfast.redlock;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * The production {@link Environment}, with the system's clocks and one timer thread. It reports bugs to the current
 * thread's uncaught exception handler. Thread-safe.
 */
public final class SystemEnvironment implements Environment {

    private static final double LINUX_CLOCKS_MAX_DRIFT = 0.05;
    private static final double NANO_TIME_MAX_DRIFT = 0.10;

    private final boolean hasLinuxClocks = System.getProperty("os.name").equals("Linux");
    private final RandomGenerator random = new SecureRandom();
    private final Executor callbacks;
    private final ScheduledThreadPoolExecutor timers = new ScheduledThreadPoolExecutor(1, task -> {
        Thread thread = new Thread(task, "holdfast-timers");
        thread.setDaemon(true);
        return thread;
    });

    /** Creates an environment that runs callbacks on virtual threads, where they may block. */
    public SystemEnvironment() {
        this(task -> Thread.ofVirtual().name("holdfast-callback").start(task));
    }

    /**
     * Creates an environment that runs callbacks on the given executor.
     *
     * @param callbacks runs callers' code. If it uses the calling thread, as {@code Runnable::run} does, that code must
     *     not block
     */
    public SystemEnvironment(Executor callbacks) {
        this.callbacks = callbacks;
        timers.setRemoveOnCancelPolicy(true);
        // The timer thread exits after ten idle seconds, so this object needs no close method.
        timers.setKeepAliveTime(10, TimeUnit.SECONDS);
        timers.allowCoreThreadTimeOut(true);
        if (hasLinuxClocks) {
            // Linking clock_gettime takes a noticeable part of the startup time, so start it now in the background.
            Thread.ofPlatform().daemon().name("holdfast-clock").start(this::now);
        }
    }

    /** Reads three clocks with {@code clock_gettime} on Linux, and only {@link System#nanoTime} elsewhere. */
    @Override
    public Tick now() {
        return hasLinuxClocks ? LinuxClocks.now() : Tick.of(System.nanoTime());
    }

    @Override
    public double drift() {
        return hasLinuxClocks ? LINUX_CLOCKS_MAX_DRIFT : NANO_TIME_MAX_DRIFT;
    }

    @Override
    public long wallMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public Timer after(long nanos, Runnable task) {
        ScheduledFuture<?> future = timers.schedule(
                () -> {
                    try {
                        task.run();
                    } catch (RuntimeException | Error bug) {
                        report(bug);
                    }
                },
                nanos,
                TimeUnit.NANOSECONDS);
        return () -> future.cancel(false);
    }

    @Override
    public Executor callbacks() {
        return callbacks;
    }

    @Override
    public void report(Throwable bug) {
        Thread thread = Thread.currentThread();
        thread.getUncaughtExceptionHandler().uncaughtException(thread, bug);
    }

    /**
     * Calls {@code clock_gettime} through a method handle that is linked on first use. The handle is a constant, so the
     * JIT compiler turns it into a direct call.
     */
    private static final class LinuxClocks {
        private static final int MONOTONIC = 1;
        private static final int MONOTONIC_RAW = 4;
        private static final int BOOTTIME = 7;
        private static final MethodHandle CLOCK_GETTIME = link();

        private static MethodHandle link() {
            Linker linker = Linker.nativeLinker();
            MemorySegment function = linker.defaultLookup()
                    .find("clock_gettime")
                    .orElseThrow(() -> new IllegalStateException("the C library has no clock_gettime"));
            return linker.downcallHandle(
                    function,
                    FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT, ValueLayout.ADDRESS),
                    Linker.Option.critical(true));
        }

        static Tick now() {
            long[] timespec = new long[2];
            MemorySegment segment = MemorySegment.ofArray(timespec);
            return new Tick(
                    read(BOOTTIME, segment, timespec),
                    read(MONOTONIC, segment, timespec),
                    read(MONOTONIC_RAW, segment, timespec));
        }

        private static long read(int clock, MemorySegment segment, long[] timespec) {
            try {
                int failed = (int) CLOCK_GETTIME.invokeExact(clock, segment);
                if (failed != 0) {
                    throw new IllegalStateException("clock_gettime(" + clock + ") failed");
                }
            } catch (RuntimeException | Error e) {
                throw e;
            } catch (Throwable e) {
                throw new IllegalStateException(e);
            }
            return timespec[0] * 1_000_000_000L + timespec[1];
        }
    }
}
