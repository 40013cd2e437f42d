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
 * The kernel reports how long that thread was runnable without running, so a frozen process does not count as starved.
 * Thread-safe.
 */
public final class CpuWatch {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    static final Duration PERIOD = Duration.ofSeconds(5);

    /**
     * How long the sidecar must have had enough CPU before it stops counting as starved. Without this delay, the state
     * would flap near the threshold.
     */
    static final Duration RECOVERY = Duration.ofSeconds(30);

    /** The sidecar is starved if the timer thread waits for a CPU for at least this fraction of a check interval. */
    private static final double STARVED_SHARE = 0.4;

    private final Environment environment;
    private final LongSupplier waited;
    private final Consumer<Boolean> onChange;

    // Only timer callbacks write these fields.
    private Tick checkedAt;
    private Tick starvedAt;
    private long waitedBefore;
    private volatile boolean isStarved;
    private volatile long starvedNanos;

    /**
     * Creates a watch, which does nothing before {@link #start}.
     *
     * @param onChange receives whether the sidecar lacks CPU, and must not block
     */
    public CpuWatch(Environment environment, Consumer<Boolean> onChange) {
        this(environment, CpuWatch::waitedByThisThread, onChange);
    }

    /**
     * Creates a watch with a custom source of CPU wait time.
     *
     * @param waited returns the total nanoseconds that the calling thread has waited for a CPU
     */
    CpuWatch(Environment environment, LongSupplier waited, Consumer<Boolean> onChange) {
        this.environment = environment;
        this.waited = waited;
        this.onChange = onChange;
        this.checkedAt = environment.now();
        this.starvedAt = checkedAt;
    }

    /**
     * The total nanoseconds that the calling thread has spent in the kernel's run queue. Zero on systems that do not
     * report it, such as gVisor or macOS.
     */
    static long waitedByThisThread() {
        try (InputStream statistics = new FileInputStream("/proc/thread-self/schedstat")) {
            String[] fields = new String(statistics.readNBytes(64), StandardCharsets.US_ASCII).split(" ", -1);
            return fields.length < 3 ? 0 : Long.parseLong(fields[1]);
        } catch (IOException | NumberFormatException _) {
            return 0;
        }
    }

    public void start() {
        environment.after(PERIOD.toNanos(), this::check);
    }

    public boolean isStarved() {
        return isStarved;
    }

    public double starvedSeconds() {
        return starvedNanos / 1e9;
    }

    private synchronized void check() {
        Tick now = environment.now();
        long elapsed = now.mostSince(checkedAt);
        long total = waited.getAsLong();
        double share = (double) (total - waitedBefore) / (double) elapsed;
        checkedAt = now;
        waitedBefore = total;
        if (share >= STARVED_SHARE) {
            starvedAt = now;
            starvedNanos += elapsed;
            if (!isStarved) {
                log.atWarn()
                        .addKeyValue("waitedPercent", Math.min(100, Math.round(100 * share)))
                        .log("this sidecar lacks CPU, and may lose its locks; raise the pod's annotation "
                                + PodContract.CPU_REQUEST_ANNOTATION + ", and its CPU limit if it has one");
                change(true);
            }
        } else if (isStarved && now.leastSince(starvedAt) >= RECOVERY.toNanos()) {
            log.info("this sidecar has enough CPU again");
            change(false);
        }
        start();
    }

    private void change(boolean starved) {
        isStarved = starved;
        onChange.accept(starved);
    }
}
