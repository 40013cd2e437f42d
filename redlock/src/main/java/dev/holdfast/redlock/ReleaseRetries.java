package dev.holdfast.redlock;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.Supplier;

/**
 * Retries the releases that one Redis node has missed, until it responds. Otherwise their records would stay for an
 * hour, and every other process would have to wait a whole lease for each of them. Only engine tasks use it.
 *
 * <p>While the node is failing, only one release at a time is in flight, so the load does not grow with the length of
 * the outage.
 */
final class ReleaseRetries {

    /**
     * The limit of pending releases, several times the number of keys in a sidecar. Beyond it, the oldest release is
     * dropped, and its record is left to expire.
     */
    static final int MOST = 4096;

    /** As many releases as fit into one call to a Redis node. */
    private static final int MOST_IN_FLIGHT = 64;

    private static final long LONGEST_PAUSE = Duration.ofMillis(250).toNanos();

    /**
     * The delays after which a confirmed release is repeated if another request of its attempt got no response. A
     * stalled node or a proxy may deliver the requests of a closed connection after those of the next one. A late
     * acquisition or renewal would then recreate the record.
     */
    private static final List<Duration> AFTER_CONFIRMATION = List.of(Duration.ofMillis(300), Duration.ofSeconds(5));

    private final Engine engine;
    private final int node;

    /** The pending releases by attempt id, the oldest first. */
    private final SequencedMap<String, Retry> all = new LinkedHashMap<>(0);

    private final SequencedSet<Retry> due = new LinkedHashSet<>(0);
    private int inFlight;
    private boolean isFailing;
    private boolean isPaused;

    ReleaseRetries(Engine engine, int node) {
        this.engine = engine;
        this.node = node;
    }

    /**
     * Handles the reply to an attempt's first release, and schedules retries if the node may still have or get its
     * record.
     *
     * @param isInDoubt whether another request of the attempt was sent and got no response
     */
    void add(String attempt, LeaseTiming timing, Supplier<Request> release, Reply first, boolean isInDoubt) {
        if (hasFailed(first) || isInDoubt) {
            Retry retry = new Retry(
                    attempt,
                    Math.min(LONGEST_PAUSE, timing.operationTimeout()),
                    release,
                    isInDoubt ? 0 : AFTER_CONFIRMATION.size());
            all.put(attempt, retry);
            if (all.size() > MOST) {
                drop(all.firstEntry().getValue());
            }
            onReply(retry, first);
        }
    }

    /** Returns the release request of this attempt if it is still being retried. */
    Optional<Request> of(String attempt) {
        return Optional.ofNullable(all.get(attempt)).map(retry -> retry.release.get());
    }

    /**
     * Whether the release must be retried. That includes a reply without a vote, because a node that restarted with its
     * data does not vote at first, but keeps the record.
     */
    private static boolean hasFailed(Reply reply) {
        return reply instanceof Reply.Unreachable || reply instanceof Reply.NoVote;
    }

    private void onReply(Retry retry, Reply reply) {
        isFailing = hasFailed(reply);
        if (isFailing) {
            pause(retry.pause);
            enqueue(retry);
        } else if (retry.confirmations < AFTER_CONFIRMATION.size()) {
            long delay = AFTER_CONFIRMATION.get(retry.confirmations++).toNanos();
            retry.timer = engine.after(delay, () -> enqueue(retry));
        } else {
            drop(retry);
        }
    }

    private void enqueue(Retry retry) {
        if (all.get(retry.attempt) == retry) {
            due.add(retry);
            sendDue();
        }
    }

    private void drop(Retry retry) {
        all.remove(retry.attempt);
        due.remove(retry);
        retry.timer.cancel();
    }

    private void pause(long longest) {
        if (!isPaused) {
            isPaused = true;
            engine.after((long) (longest * (0.5 + engine.environment.random().nextDouble() / 2)), () -> {
                isPaused = false;
                sendDue();
            });
        }
    }

    private void sendDue() {
        while (!isPaused && !due.isEmpty() && inFlight < (isFailing ? 1 : MOST_IN_FLIGHT)) {
            Retry retry = due.removeFirst();
            inFlight++;
            engine.ask(node, retry.release.get(), reply -> {
                inFlight--;
                onReply(retry, reply);
                sendDue();
            });
        }
    }

    private static final class Retry {
        private final String attempt;
        private final long pause;
        private final Supplier<Request> release;
        private int confirmations;
        private Environment.Timer timer = () -> {};

        Retry(String attempt, long pause, Supplier<Request> release, int confirmations) {
            this.attempt = attempt;
            this.pause = pause;
            this.release = release;
            this.confirmations = confirmations;
        }
    }
}
