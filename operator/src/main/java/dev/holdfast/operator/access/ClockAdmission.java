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
 * Decides whether a majority that has lost its memory may vote again early. Only wall clocks order the tokens then, so they
 * must agree, and it happens at most once in {@code maxLeaseDuration}. Thread-safe.
 */
final class ClockAdmission {

    private static final Logger log = LoggerFactory.getLogger(ClockAdmission.class);
    private static final Duration GREATEST_SKEW = Duration.ofSeconds(1);

    private final LeaseBoundsStore store;
    private final Clock wallClock;
    private final LongSupplier nanoClock;
    private @Nullable Decision latest;

    private record Decision(long at, boolean isAllowed) {}

    ClockAdmission(LeaseBoundsStore store, Clock wallClock, LongSupplier nanoClock) {
        this.store = store;
        this.wallClock = wallClock;
        this.nanoClock = nanoClock;
    }

    /**
     * Blocks for the nodes and the API server. One decision covers all nodes and sets that had lost their memory before it.
     *
     * @param watchedFor the loss of memory is at least so old
     * @param clockOffsets reads each node's wall clock minus the operator's
     */
    boolean isAllowed(RedisNodeSet set, Duration watchedFor, Supplier<List<Outcome<Duration>>> clockOffsets) {
        long now = nanoClock.getAsLong();
        Duration longest = set.getSpec().maxLeaseDuration();
        synchronized (this) {
            if (latest == null || now - latest.at >= Math.min(watchedFor.toNanos(), longest.toNanos())) {
                boolean isAllowed = agree(clockOffsets.get()) && record(set, longest);
                latest = new Decision(nanoClock.getAsLong(), isAllowed);
            }
            return latest.isAllowed;
        }
    }

    private static boolean agree(List<Outcome<Duration>> offsets) {
        Duration least = Duration.ZERO;
        Duration greatest = Duration.ZERO;
        int responding = 0;
        for (Outcome<Duration> outcome : offsets) {
            if (outcome instanceof Outcome.Done(Duration offset)) {
                responding++;
                least = offset.compareTo(least) < 0 ? offset : least;
                greatest = offset.compareTo(greatest) > 0 ? offset : greatest;
            }
        }
        boolean doAgree =
                responding > offsets.size() / 2 && greatest.minus(least).compareTo(GREATEST_SKEW) <= 0;
        if (!doAgree) {
            log.atWarn()
                    .addKeyValue("offsets", offsets)
                    .log(
                            "the Redis nodes stay in quarantine, because their clocks and the operator's are not known to agree"
                                    + " within a second; run NTP on all Kubernetes nodes");
        }
        return doAgree;
    }

    /** Before any admission, so that another replica knows of it. */
    private boolean record(RedisNodeSet set, Duration longest) {
        Instant now = wallClock.instant();
        AtomicBoolean isDue = new AtomicBoolean();
        LeaseBounds stored = store.update(set, before -> {
            isDue.set(before.clockUsedAt()
                    .filter(last -> now.isBefore(last.plus(longest)))
                    .isEmpty());
            return isDue.get() ? new LeaseBounds(before.bounds(), Optional.of(now)) : before;
        });
        return isDue.get() && stored.clockUsedAt().isPresent();
    }
}
