package dev.holdfast.operator.access;

import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether the quarantine may end early after a majority of the Redis nodes has lost its data. The latest
 * fencing tokens may then be lost, so new ones are derived from wall clocks, and exceed the old ones only if those
 * clocks are right. So the clocks of the Redis nodes and the operator must agree. Thread-safe.
 */
final class WallClockRecoveryPolicy {

    private static final Logger log = LoggerFactory.getLogger(WallClockRecoveryPolicy.class);

    private static final Duration MAX_CLOCK_SKEW = Duration.ofSeconds(1);

    private final LongSupplier nanoClock;
    private @Nullable Decision lastDecision;

    private record Decision(long decidedAtNanos, boolean isAllowed) {}

    WallClockRecoveryPolicy(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /**
     * Whether Redis nodes may leave quarantine early by relying on wall clocks. One decision is reused for all nodes
     * and sets that had lost their data before it was made. Blocks on calls to Redis.
     *
     * @param minTimeSinceDataLoss a lower bound on how long ago the Redis node lost its data
     * @param clockOffsets reads each node's wall clock minus the operator's
     */
    synchronized boolean mayEndQuarantineEarly(
            Duration minTimeSinceDataLoss, Supplier<List<Outcome<Duration>>> clockOffsets) {
        if (lastDecision == null
                || nanoClock.getAsLong() - lastDecision.decidedAtNanos >= minTimeSinceDataLoss.toNanos()) {
            boolean isAllowed = doClocksAgree(clockOffsets.get());
            lastDecision = new Decision(nanoClock.getAsLong(), isAllowed);
        }
        return lastDecision.isAllowed;
    }

    private static boolean doClocksAgree(List<Outcome<Duration>> offsets) {
        Duration minOffset = Duration.ZERO;
        Duration maxOffset = Duration.ZERO;
        int responding = 0;
        for (Outcome<Duration> outcome : offsets) {
            if (outcome instanceof Outcome.Done(Duration offset)) {
                responding++;
                minOffset = offset.compareTo(minOffset) < 0 ? offset : minOffset;
                maxOffset = offset.compareTo(maxOffset) > 0 ? offset : maxOffset;
            }
        }
        boolean doAgree =
                responding > offsets.size() / 2 && maxOffset.minus(minOffset).compareTo(MAX_CLOCK_SKEW) <= 0;
        if (!doAgree) {
            log.atWarn()
                    .addKeyValue("offsets", offsets)
                    .log(
                            "the Redis nodes stay in quarantine, because their clocks and the operator's are not known to agree"
                                    + " within a second; run NTP on all Kubernetes nodes");
        }
        return doAgree;
    }
}
