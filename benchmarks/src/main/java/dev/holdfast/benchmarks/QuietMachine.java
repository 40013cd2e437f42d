package dev.holdfast.benchmarks;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Locale;
import java.util.function.DoubleSupplier;

/** Waits until the host's load average is low, so that other programs do not distort a benchmark. */
final class QuietMachine {
    private static final double MAX_LOAD_PER_CORE = 0.5;
    private static final int POLLS = 120;

    private QuietMachine() {}

    /** Waits for ten minutes at most, because the load average of a build that has just ended fades within that time. */
    static void await() throws InterruptedException {
        var system = ManagementFactory.getOperatingSystemMXBean();
        await(system::getSystemLoadAverage, system.getAvailableProcessors(), Duration.ofSeconds(5));
    }

    static void await(DoubleSupplier loadAverage, int cores, Duration interval) throws InterruptedException {
        var limit = MAX_LOAD_PER_CORE * cores;
        for (var poll = 0; loadAverage.getAsDouble() > limit; poll++) {
            if (poll == 0) {
                System.err.printf(Locale.ROOT, "waiting for a load average of at most %.1f ...%n", limit);
            } else if (poll == POLLS) {
                throw new IllegalArgumentException(
                        "this machine stays busy; stop its other programs, or use --quick without --report");
            }
            Thread.sleep(interval);
        }
    }
}
