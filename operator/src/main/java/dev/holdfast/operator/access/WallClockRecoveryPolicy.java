package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether the quarantine may end early after a majority of the Redis nodes has lost its data. The latest
 * fencing tokens may then be lost, so new ones are derived from wall clocks, and exceed the old ones only if those
 * clocks are right. So the clocks of the Redis nodes and the operator must agree, and an early end is allowed at most
 * once per {@code maxLeaseDuration}. Thread-safe.
 */
final class WallClockRecoveryPolicy {

    private static final Logger log = LoggerFactory.getLogger(WallClockRecoveryPolicy.class);

    private static final Duration MAX_CLOCK_SKEW = Duration.ofSeconds(1);

    private final LeaseBoundsStore store;
    private final Clock wallClock;
    private final LongSupplier nanoClock;
    private @Nullable Decision lastDecision;

    private record Decision(long decidedAtNanos, boolean isAllowed) {}

    WallClockRecoveryPolicy(LeaseBoundsStore store, Clock wallClock, LongSupplier nanoClock) {
        this.store = store;
        this.wallClock = wallClock;
        this.nanoClock = nanoClock;
    }

    /**
     * Whether Redis nodes may leave quarantine early by relying on wall clocks. One decision is reused for all nodes
     * and sets that had lost their data before it was made. Blocks on calls to Redis and the API server.
     *
     * @param minTimeSinceDataLoss a lower bound on how long ago the Redis node lost its data
     * @param clockOffsets reads each node's wall clock minus the operator's
     */
    boolean mayEndQuarantineEarly(
            RedisNodeSet set, Duration minTimeSinceDataLoss, Supplier<List<Outcome<Duration>>> clockOffsets) {
        long now = nanoClock.getAsLong();
        Duration maxLeaseDuration = set.getSpec().maxLeaseDuration();
        synchronized (this) {
            if (lastDecision == null
                    || now - lastDecision.decidedAtNanos
                            >= Math.min(minTimeSinceDataLoss.toNanos(), maxLeaseDuration.toNanos())) {
                boolean isAllowed =
                        doClocksAgree(clockOffsets.get()) && tryRecordThatQuarantineEndsEarly(set, maxLeaseDuration);
                lastDecision = new Decision(nanoClock.getAsLong(), isAllowed);
            }
            return lastDecision.isAllowed;
        }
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

    /**
     * Records in the Redis nodes' Secret that a quarantine now ends early by relying on wall clocks. Call it before any
     * Redis node leaves quarantine, so that other operator replicas know of it. Returns false if the last such record
     * is less than {@code maxLeaseDuration} old, or if the new one could not be stored.
     */
    private boolean tryRecordThatQuarantineEndsEarly(RedisNodeSet set, Duration maxLeaseDuration) {
        Instant now = wallClock.instant();
        AtomicBoolean isDue = new AtomicBoolean();
        LeaseBounds stored = store.update(set, before -> {
            isDue.set(before.quarantineLastEndedByWallClockAt()
                    .filter(last -> now.isBefore(last.plus(maxLeaseDuration)))
                    .isEmpty());
            return isDue.get() ? new LeaseBounds(before.boundsBySetUid(), Optional.of(now)) : before;
        });
        return isDue.get() && stored.quarantineLastEndedByWallClockAt().isPresent();
    }
}
