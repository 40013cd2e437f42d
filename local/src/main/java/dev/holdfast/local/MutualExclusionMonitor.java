package dev.holdfast.local;

import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * Verifies from the outside that a lock never has two holders and that its fencing tokens increase, by polling every
 * pod. It has no false positives, because it counts a pod as the holder only for the time that the pod's responses
 * prove.
 *
 * <ul>
 *   <li>A response was true at some unknown instant between sending the request and receiving the response. Two
 *       responses with the same token prove that the pod held the lock from the <em>receipt</em> of the first response
 *       to the <em>sending</em> of the last request. The pod cannot have lost the lock in between, because it would
 *       then have a new token.
 *   <li>A pod that is killed or frozen while it holds the lock cannot release it. So it holds the lock for the
 *       {@code validForMs} of its last response, counted from the <em>sending</em> of the request, which is the
 *       earliest instant at which the pod can have computed the response. No other pod may hold the lock within that
 *       time, even after a crash.
 * </ul>
 *
 * <p>With a sample every few milliseconds, the check covers all but the first and last few milliseconds of each term.
 */
final class MutualExclusionMonitor implements AutoCloseable {
    private static final Duration NORMAL_POLL_INTERVAL = Duration.ofMillis(8);
    private static final Duration FAST_POLL_INTERVAL = Duration.ofMillis(1);
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(2);

    private final List<Sample> samples = new ArrayList<>();
    /** The {@link System#nanoTime} values at which each pod was killed or frozen, by pod name. */
    private final Map<String, List<Long>> killOrFreezeNanosByPod = new HashMap<>();

    private volatile Duration pollInterval = NORMAL_POLL_INTERVAL;
    private volatile boolean closed;

    /**
     * One response of a sidecar. Both times are {@link System#nanoTime} values of this process.
     *
     * @param token the fencing token, or 0 if the pod does not hold the lock
     */
    record Sample(String pod, long sentAtNanos, long receivedAtNanos, boolean held, long token, Duration validFor) {}

    /**
     * One term of a pod, as far as the samples prove it. The pod held the lock at every instant from
     * {@code provenFromNanos} to {@code provenUntilNanos}. If the samples prove no such instant, the interval is empty:
     * its end precedes its start.
     *
     * @param firstSentAtNanos when the request of the term's first sample was sent
     */
    record ProvenTerm(String pod, long token, long firstSentAtNanos, long provenFromNanos, long provenUntilNanos) {
        private boolean certainlyOverlaps(ProvenTerm other) {
            return Math.max(provenFromNanos, other.provenFromNanos) - Math.min(provenUntilNanos, other.provenUntilNanos)
                            <= 0
                    && hasNonEmptyProvenHoldInterval()
                    && other.hasNonEmptyProvenHoldInterval();
        }

        private boolean hasNonEmptyProvenHoldInterval() {
            return provenFromNanos - provenUntilNanos <= 0;
        }

        /**
         * Whether this term has a higher fencing token than the other term, although it was observed first. "First"
         * means that this term's first response arrived before the other term's first request was sent.
         */
        private boolean violatesTokenOrderWith(ProvenTerm other) {
            return provenFromNanos - other.firstSentAtNanos < 0 && token > other.token;
        }
    }

    /** Polls each pod on its own thread, so that a frozen pod does not delay the others. */
    void start(String lock, List<Pod> pods) {
        for (var pod : pods) {
            Thread.ofPlatform().daemon().name("watch-" + pod.name()).start(() -> pollUntilClosed(pod, lock));
        }
    }

    private void pollUntilClosed(Pod pod, String lock) {
        while (!closed) {
            var sentAtNanos = System.nanoTime();
            try {
                var state = pod.api().pollLock(lock, POLL_TIMEOUT);
                var token = state.fencingToken();
                addSample(new Sample(
                        pod.name(),
                        sentAtNanos,
                        System.nanoTime(),
                        state.held(),
                        token == null ? 0 : token,
                        state.validFor()));
            } catch (IOException _) {
                // The pod is dead, frozen or starting. A missing response proves nothing, so no sample is recorded.
            }
            LockSupport.parkNanos(sentAtNanos + pollInterval.toNanos() - System.nanoTime());
        }
    }

    /** Switches between normal polling and the fast polling that is used while the lock changes holders. */
    void setFastPolling(boolean fast) {
        pollInterval = fast ? FAST_POLL_INTERVAL : NORMAL_POLL_INTERVAL;
    }

    @Override
    public void close() {
        closed = true;
    }

    synchronized void addSample(Sample sample) {
        samples.add(sample);
    }

    /**
     * Records that a pod is about to be killed or frozen. Such a pod cannot release the lock, so the monitor counts it
     * as the holder for the whole {@code validForMs} of its last response.
     */
    synchronized void recordKillOrFreeze(String pod, long faultNanos) {
        killOrFreezeNanosByPod.computeIfAbsent(pod, _ -> new ArrayList<>()).add(faultNanos);
    }

    synchronized int sampleCount() {
        return samples.size();
    }

    synchronized List<Sample> samplesFrom(int fromIndex, Predicate<Sample> filter) {
        return samples.subList(fromIndex, samples.size()).stream()
                .filter(filter)
                .toList();
    }

    /**
     * Waits for the first matching sample from the given index on. The timeout is {@code expectedWithin} plus five
     * seconds, so that the caller can still report how long an overdue response took.
     */
    Sample awaitSample(String description, int fromIndex, Duration expectedWithin, Predicate<Sample> filter)
            throws LauncherException {
        var deadline = System.nanoTime() + expectedWithin.plusSeconds(5).toNanos();
        while (System.nanoTime() - deadline < 0) {
            var found = samplesFrom(fromIndex, filter);
            if (!found.isEmpty()) {
                return found.getFirst();
            }
            RestartableProcess.sleep(Duration.ofMillis(2));
        }
        throw new LauncherException("timed out waiting for " + description);
    }

    /** Returns the terms that the samples show, in the order of their first samples. */
    synchronized List<ProvenTerm> provenTerms() {
        var byToken = new LinkedHashMap<List<Object>, List<Sample>>();
        samples.stream()
                .filter(Sample::held)
                .forEach(
                        sample -> byToken.computeIfAbsent(List.of(sample.pod(), sample.token()), _ -> new ArrayList<>())
                                .add(sample));
        return byToken.values().stream().map(this::toProvenTerm).toList();
    }

    private ProvenTerm toProvenTerm(List<Sample> termSamples) {
        var first = termSamples.getFirst();
        var last = termSamples.getLast();
        var validUntilNanos = last.sentAtNanos() + last.validFor().toNanos();
        var until = wasKilledOrFrozenWhileValid(last, validUntilNanos) ? validUntilNanos : last.sentAtNanos();
        return new ProvenTerm(first.pod(), first.token(), first.sentAtNanos(), first.receivedAtNanos(), until);
    }

    /**
     * Whether the pod was killed or frozen while the validity in the given response was still running, and this
     * response was the pod's last one before the kill or freeze.
     */
    private boolean wasKilledOrFrozenWhileValid(Sample last, long validUntilNanos) {
        return killOrFreezeNanosByPod.getOrDefault(last.pod(), List.of()).stream()
                .filter(faultNanos -> faultNanos - last.sentAtNanos() > 0 && faultNanos - validUntilNanos < 0)
                .anyMatch(faultNanos -> samples.stream()
                        .filter(sample -> sample.pod().equals(last.pod()))
                        .noneMatch(sample -> sample.sentAtNanos() - last.sentAtNanos() > 0
                                && sample.receivedAtNanos() - faultNanos < 0));
    }

    /** Returns a message for each violated guarantee, or an empty list if there is none. */
    List<String> violations() {
        var provenTerms = provenTerms();
        var violations = new ArrayList<String>();
        for (int i = 0; i < provenTerms.size(); i++) {
            for (int j = i + 1; j < provenTerms.size(); j++) {
                findViolationBetween(provenTerms.get(i), provenTerms.get(j)).ifPresent(violations::add);
            }
        }
        return violations;
    }

    private static Optional<String> findViolationBetween(ProvenTerm one, ProvenTerm other) {
        if (one.token() == other.token()) {
            return Optional.of(one.pod() + " and " + other.pod() + " both had token " + one.token());
        }
        if (one.certainlyOverlaps(other)) {
            return Optional.of("%s (token %d) and %s (token %d) held at the same time"
                    .formatted(one.pod(), one.token(), other.pod(), other.token()));
        }
        if (one.violatesTokenOrderWith(other) || other.violatesTokenOrderWith(one)) {
            return Optional.of("tokens did not rise: %d of %s and %d of %s"
                    .formatted(one.token(), one.pod(), other.token(), other.pod()));
        }
        return Optional.empty();
    }
}
