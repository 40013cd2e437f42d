package dev.holdfast.sidecar.pod;

import dev.holdfast.contract.PodContract;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects CPU starvation of this sidecar. It measures the timer thread, which does little work but starts all renewals.
 * The measure is the time that this thread spends in the kernel's run queue, waiting for a CPU. A suspended process is
 * not in that queue, so it does not count as starved. Thread-safe.
 */
public final class CpuWatch {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

    /**
     * How long the sidecar must have had enough CPU before it stops counting as starved. Without this delay, the state
     * would flap near the threshold.
     */
    static final Duration MIN_TIME_WITH_ENOUGH_CPU_TO_END_STARVATION = Duration.ofSeconds(30);

    /** The sidecar is starved if the timer thread waits for a CPU for at least this fraction of a check interval. */
    private static final double MIN_CPU_WAIT_FRACTION_FOR_STARVATION = 0.4;

    private final Environment environment;
    private final LongSupplier cpuWaitNanos;
    private final Consumer<Boolean> onStarvationChanged;

    // Only timer callbacks write these fields.
    private Tick lastCheckedAt;
    private Tick lastStarvedAt;
    private long previousCpuWaitNanos;
    private volatile boolean isStarved;
    private volatile long totalStarvedNanos;

    /**
     * Creates a watch, which does nothing before {@link #start}.
     *
     * @param onStarvationChanged receives whether the sidecar lacks CPU, and must not block
     */
    public CpuWatch(Environment environment, Consumer<Boolean> onStarvationChanged) {
        this(environment, CpuWatch::currentThreadCpuWaitNanos, onStarvationChanged);
    }

    /**
     * Creates a watch with a custom source of CPU wait time.
     *
     * @param cpuWaitNanos returns the total nanoseconds that the calling thread has waited for a CPU
     */
    CpuWatch(Environment environment, LongSupplier cpuWaitNanos, Consumer<Boolean> onStarvationChanged) {
        this.environment = environment;
        this.cpuWaitNanos = cpuWaitNanos;
        this.onStarvationChanged = onStarvationChanged;
        this.lastCheckedAt = environment.now();
        this.lastStarvedAt = lastCheckedAt;
    }

    /**
     * The total nanoseconds that the calling thread has spent in the kernel's run queue. Zero on systems that do not
     * report it, such as gVisor or macOS.
     */
    static long currentThreadCpuWaitNanos() {
        try (InputStream statistics = new FileInputStream("/proc/thread-self/schedstat")) {
            String[] fields = new String(statistics.readNBytes(64), StandardCharsets.US_ASCII).split(" ", -1);
            return fields.length < 3 ? 0 : Long.parseLong(fields[1]);
        } catch (IOException | NumberFormatException _) {
            return 0;
        }
    }

    public void start() {
        environment.after(CHECK_INTERVAL.toNanos(), this::check);
    }

    public boolean isStarved() {
        return isStarved;
    }

    public double starvedSeconds() {
        return totalStarvedNanos / 1e9;
    }

    private synchronized void check() {
        Tick now = environment.now();
        long elapsed = now.mostSince(lastCheckedAt);
        long total = cpuWaitNanos.getAsLong();
        double waitFraction = (double) (total - previousCpuWaitNanos) / (double) elapsed;
        lastCheckedAt = now;
        previousCpuWaitNanos = total;
        if (waitFraction >= MIN_CPU_WAIT_FRACTION_FOR_STARVATION) {
            lastStarvedAt = now;
            totalStarvedNanos += elapsed;
            if (!isStarved) {
                log.atWarn()
                        .addKeyValue("waitedPercent", Math.min(100, Math.round(100 * waitFraction)))
                        .log("this sidecar lacks CPU, and may lose its locks; raise the pod's annotation "
                                + PodContract.CPU_REQUEST_ANNOTATION + ", and its CPU limit if it has one");
                setStarved(true);
            }
        } else if (isStarved && now.leastSince(lastStarvedAt) >= MIN_TIME_WITH_ENOUGH_CPU_TO_END_STARVATION.toNanos()) {
            log.info("this sidecar has enough CPU again");
            setStarved(false);
        }
        start();
    }

    private void setStarved(boolean starved) {
        isStarved = starved;
        onStarvationChanged.accept(starved);
    }
}
