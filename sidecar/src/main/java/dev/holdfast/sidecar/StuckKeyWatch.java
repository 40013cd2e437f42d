package dev.holdfast.sidecar;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.mutex.WaitingKey;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Reports whether this pod's calls have long been waiting for a key of one Mutex lock whose holder does not change.
 * It polls, so that acquiring a key costs nothing more. Thread-safe, and never blocks.
 */
record StuckKeyWatch(Supplier<List<WaitingKey>> waitingKeys) {

    static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    /** The longest time for which calls have been waiting or timing out on one lease; zero if none have. */
    Duration longestBlockedTime() {
        return waitingKeys.get().stream()
                .map(WaitingKey::blockedFor)
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    /** Passes the report for the pod's condition to {@code listener} now, and again after each change. */
    void start(Environment environment, Consumer<CandidateReport> listener) {
        poll(environment, listener, Optional.empty());
    }

    private void poll(Environment environment, Consumer<CandidateReport> listener, Optional<CandidateReport> previous) {
        CandidateReport report = waitingKeys.get().stream()
                .filter(key -> key.blockedFor().compareTo(CandidateReport.STUCK_KEY_THRESHOLD) >= 0)
                // Choose the oldest lease. The longest wait could alternate between two keys, at one patch each time.
                .min(Comparator.comparingLong(
                        key -> key.holder().map(Holder::token).orElse(Long.MAX_VALUE)))
                .map(key -> CandidateReport.keyStuck(key.holder().map(Holder::pod)))
                .orElseGet(CandidateReport::onDemand);
        if (!previous.equals(Optional.of(report))) {
            listener.accept(report);
        }
        environment.after(POLL_INTERVAL.toNanos(), () -> poll(environment, listener, Optional.of(report)));
    }
}
