package dev.holdfast.sidecar.http.keys;

import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.KeyLease;
import java.time.Duration;
import java.util.Optional;

/** The fields {@code pinFor} and {@code pinAtLeast} of a request that acquires or extends a pinned key. */
record PinFields(Duration atMost, Duration atLeast) {

    private static final Duration MAX_PIN = Duration.ofDays(3650);

    /**
     * Parses the fields; empty if the request has neither.
     *
     * @throws BadRequestException if a time is out of range, or the request also has a field of an ordinary lease
     */
    static Optional<PinFields> parse(RequestParams body) {
        Optional<Duration> atMost = body.optionalDuration("pinFor", LeaseTiming.MIN_LEASE, MAX_PIN);
        Duration atLeast = body.optionalDuration("pinAtLeast", Duration.ZERO, KeyLease.MAX_KEEP_LOCKED_AFTER_RELEASE)
                .orElse(Duration.ZERO);
        if (atLeast.compareTo(atMost.orElse(Duration.ZERO)) > 0) {
            throw new BadRequestException("pinAtLeast needs a pinFor that is at least as long");
        }
        if (atMost.isPresent()
                && (body.leaseDuration(LeaseTiming.MAX_LEASE).isPresent()
                        || body.optionalBoolean("autoRenew").isPresent())) {
            throw new BadRequestException("pinFor replaces leaseDuration and autoRenew; leave those out");
        }
        return atMost.map(time -> new PinFields(time, atLeast));
    }
}
