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
final class HolderWatch implements AutoCloseable {
    private static final Duration CALM = Duration.ofMillis(8);
    private static final Duration TIGHT = Duration.ofMillis(1);
    private static final Duration REPLY = Duration.ofSeconds(2);

    private final List<Sample> samples = new ArrayList<>();
    /** The {@link System#nanoTime} values at which each pod was killed or frozen, by pod name. */
    private final Map<String, List<Long>> silencedAt = new HashMap<>();

    private volatile Duration interval = CALM;
    private volatile boolean closed;

    /**
     * One response of a sidecar. Both times are {@link System#nanoTime} values of this process.
     *
     * @param token the fencing token, or 0 if the pod does not hold the lock
     */
    record Sample(String pod, long sentAt, long receivedAt, boolean held, long token, Duration validFor) {}

    /**
     * One term of a pod, as far as the samples prove it. The pod held the lock at every instant from
     * {@code certainFrom} to {@code certainUntil}. If the samples prove no such instant, {@code certainUntil} is the
     * earlier of the two.
     *
     * @param firstSentAt when the request of the term's first sample was sent
     */
    record Hold(String pod, long token, long firstSentAt, long certainFrom, long certainUntil) {
        private boolean certainlyOverlaps(Hold other) {
            return Math.max(certainFrom, other.certainFrom) - Math.min(certainUntil, other.certainUntil) <= 0
                    && isProven()
                    && other.isProven();
        }

        private boolean isProven() {
            return certainFrom - certainUntil <= 0;
        }

        /**
         * Whether the tokens are out of order: this term has the higher token, although it was observed before the
         * request that first observed the other term was sent.
         */
        private boolean contradictsOrderOf(Hold other) {
            return certainFrom - other.firstSentAt < 0 && token > other.token;
        }
    }

    /** Polls each pod on its own thread, so that a frozen pod does not delay the others. */
    void start(String lock, List<Pod> pods) {
        for (var pod : pods) {
            Thread.ofPlatform().daemon().name("watch-" + pod.name()).start(() -> ask(pod, lock));
        }
    }

    private void ask(Pod pod, String lock) {
        while (!closed) {
            var sentAt = System.nanoTime();
            try {
                var state = pod.api().lock(lock, REPLY);
                var token = state.fencingToken();
                saw(new Sample(
                        pod.name(),
                        sentAt,
                        System.nanoTime(),
                        state.held(),
                        token == null ? 0 : token,
                        state.validFor()));
            } catch (IOException _) {
                // The pod is dead, frozen or starting. A missing response proves nothing, so no sample is recorded.
            }
            LockSupport.parkNanos(sentAt + interval.toNanos() - System.nanoTime());
        }
    }

    /** Switches between normal polling and the fast polling that is used while the lock changes holders. */
    void sampleOften(boolean often) {
        interval = often ? TIGHT : CALM;
    }

    @Override
    public void close() {
        closed = true;
    }

    synchronized void saw(Sample sample) {
        samples.add(sample);
    }

    /** Records that a pod is about to be killed or frozen, so that it cannot release the lock. */
    synchronized void silenced(String pod, long at) {
        silencedAt.computeIfAbsent(pod, _ -> new ArrayList<>()).add(at);
    }

    synchronized int count() {
        return samples.size();
    }

    synchronized List<Sample> after(int position, Predicate<Sample> wanted) {
        return samples.subList(position, samples.size()).stream().filter(wanted).toList();
    }

    /**
     * Waits for the first matching sample from the given index on. It times out only five seconds after {@code atMost},
     * so that the caller can still report how long an overdue response took.
     */
    Sample await(String what, int position, Duration atMost, Predicate<Sample> wanted) throws LocalFailure {
        var deadline = System.nanoTime() + atMost.plusSeconds(5).toNanos();
        while (System.nanoTime() - deadline < 0) {
            var found = after(position, wanted);
            if (!found.isEmpty()) {
                return found.getFirst();
            }
            Program.pause(Duration.ofMillis(2));
        }
        throw new LocalFailure("timed out waiting for " + what);
    }

    /** Returns the terms that the samples show, in the order of their first samples. */
    synchronized List<Hold> holds() {
        var byToken = new LinkedHashMap<List<Object>, List<Sample>>();
        samples.stream()
                .filter(Sample::held)
                .forEach(
                        sample -> byToken.computeIfAbsent(List.of(sample.pod(), sample.token()), _ -> new ArrayList<>())
                                .add(sample));
        return byToken.values().stream().map(this::hold).toList();
    }

    private Hold hold(List<Sample> seen) {
        var first = seen.getFirst();
        var last = seen.getLast();
        var promisedUntil = last.sentAt() + last.validFor().toNanos();
        var until = wasSilencedWithin(last, promisedUntil) ? promisedUntil : last.sentAt();
        return new Hold(first.pod(), first.token(), first.sentAt(), first.receivedAt(), until);
    }

    /**
     * Whether the pod was killed or frozen while its last response was still valid, with no other response in between.
     */
    private boolean wasSilencedWithin(Sample last, long promisedUntil) {
        return silencedAt.getOrDefault(last.pod(), List.of()).stream()
                .filter(at -> at - last.sentAt() > 0 && at - promisedUntil < 0)
                .anyMatch(at -> samples.stream()
                        .filter(sample -> sample.pod().equals(last.pod()))
                        .noneMatch(sample -> sample.sentAt() - last.sentAt() > 0 && sample.receivedAt() - at < 0));
    }

    /** Returns a message for each violated guarantee, or an empty list if there is none. */
    List<String> violations() {
        var holds = holds();
        var violations = new ArrayList<String>();
        for (int i = 0; i < holds.size(); i++) {
            for (int j = i + 1; j < holds.size(); j++) {
                violation(holds.get(i), holds.get(j)).ifPresent(violations::add);
            }
        }
        return violations;
    }

    private static Optional<String> violation(Hold one, Hold other) {
        if (one.token() == other.token()) {
            return Optional.of(one.pod() + " and " + other.pod() + " both had token " + one.token());
        }
        if (one.certainlyOverlaps(other)) {
            return Optional.of("%s (token %d) and %s (token %d) held at the same time"
                    .formatted(one.pod(), one.token(), other.pod(), other.token()));
        }
        if (one.contradictsOrderOf(other) || other.contradictsOrderOf(one)) {
            return Optional.of("tokens did not rise: %d of %s and %d of %s"
                    .formatted(one.token(), one.pod(), other.token(), other.pod()));
        }
        return Optional.empty();
    }
}
