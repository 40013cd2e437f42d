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
 * Notices that this sidecar lacks CPU. It watches the thread of the timers, which has little to do, and starts all renewals.
 * The kernel tells how long that thread could have run and did not, so a frozen process does not count. Thread-safe.
 */
public final class CpuWatch {

    private static final Logger log = LoggerFactory.getLogger("holdfast");

    static final Duration PERIOD = Duration.ofSeconds(5);

    /** A sidecar near the limit would otherwise report a change after each period. */
    static final Duration RECOVERY = Duration.ofSeconds(30);

    private static final double STARVED_SHARE = 0.4;

    private final Environment environment;
    private final LongSupplier waited;
    private final Consumer<Boolean> onChange;

    // Only timers write these fields.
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

    /** @param waited how many nanoseconds the calling thread has waited for a processor so far */
    CpuWatch(Environment environment, LongSupplier waited, Consumer<Boolean> onChange) {
        this.environment = environment;
        this.waited = waited;
        this.onChange = onChange;
        this.checkedAt = environment.now();
        this.starvedAt = checkedAt;
    }

    /** Zero on a system that does not tell, such as gVisor or macOS. */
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
