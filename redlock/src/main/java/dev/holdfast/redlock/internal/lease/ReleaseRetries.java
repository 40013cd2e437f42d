package dev.holdfast.redlock.internal.lease;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.Supplier;

/**
 * Retries the lock releases that one Redis node has missed, until it responds. Otherwise the node would show those
 * locks as held for an hour. Every other process would have to watch each of them for a whole lease before it could
 * acquire it on that node. Only engine tasks use this class.
 *
 * <p>While the node is failing, only one release at a time is in flight, so the load does not grow with the length of
 * the outage.
 */
public final class ReleaseRetries {

    /**
     * The maximum number of releases that wait for a retry. It is several times the number of lock keys that one
     * sidecar may hold at once. Beyond it, the oldest release is dropped, and its lock record in Redis is left to
     * expire.
     */
    public static final int MAX_PENDING_RELEASES = 4096;

    /**
     * The maximum number of release retries in flight to a responding Redis node. That many fit into one script call.
     */
    private static final int MAX_IN_FLIGHT = 64;

    private static final long MAX_BACKOFF_NANOS = Duration.ofMillis(250).toNanos();

    /**
     * The delays after which a release is sent again although the node has confirmed it. This is done only if an
     * earlier acquire or renew request of the same attempt got no response. A stalled node or a proxy may still deliver
     * that request after the release, which would recreate the lock record.
     */
    private static final List<Duration> CONFIRMED_RELEASE_RESEND_DELAYS =
            List.of(Duration.ofMillis(300), Duration.ofSeconds(5));

    private final Engine engine;
    private final int node;

    /** The pending releases by attempt id, the oldest first. */
    private final SequencedMap<String, Retry> retriesByAttempt = new LinkedHashMap<>(0);

    private final SequencedSet<Retry> dueRetries = new LinkedHashSet<>(0);
    private int releasesInFlight;
    private boolean isNodeFailing;
    private boolean isBackingOff;

    ReleaseRetries(Engine engine, int node) {
        this.engine = engine;
        this.node = node;
    }

    /**
     * Handles the reply to an attempt's first release, and schedules retries if the node may still have or get its
     * record.
     *
     * @param hasUnansweredRequest whether another request of the attempt was sent and got no response
     */
    void onFirstReply(
            String attemptId,
            LeaseTiming timing,
            Supplier<Request> release,
            Reply firstReply,
            boolean hasUnansweredRequest) {
        if (hasFailed(firstReply) || hasUnansweredRequest) {
            Retry retry = new Retry(
                    attemptId,
                    Math.min(MAX_BACKOFF_NANOS, timing.operationTimeout()),
                    release,
                    hasUnansweredRequest ? 0 : CONFIRMED_RELEASE_RESEND_DELAYS.size());
            retriesByAttempt.put(attemptId, retry);
            if (retriesByAttempt.size() > MAX_PENDING_RELEASES) {
                drop(retriesByAttempt.firstEntry().getValue());
            }
            onReply(retry, firstReply);
        }
    }

    /** Returns the release request of this attempt if it is still being retried. */
    Optional<Request> pendingRelease(String attemptId) {
        return Optional.ofNullable(retriesByAttempt.get(attemptId)).map(retry -> retry.requestFactory.get());
    }

    /**
     * Whether the release must be retried. That is the case if the node was unreachable, and also if it refused to
     * vote. A node that restarted with its data refuses requests at first, but still has the lock record.
     */
    private static boolean hasFailed(Reply reply) {
        return reply instanceof Reply.Unreachable || reply instanceof Reply.NoVote;
    }

    private void onReply(Retry retry, Reply reply) {
        isNodeFailing = hasFailed(reply);
        if (isNodeFailing) {
            startBackoff(retry.backoffNanos);
            enqueue(retry);
        } else if (retry.confirmationCount < CONFIRMED_RELEASE_RESEND_DELAYS.size()) {
            long delay = CONFIRMED_RELEASE_RESEND_DELAYS
                    .get(retry.confirmationCount++)
                    .toNanos();
            retry.timer = engine.schedule(delay, () -> enqueue(retry));
        } else {
            drop(retry);
        }
    }

    private void enqueue(Retry retry) {
        if (retriesByAttempt.get(retry.attemptId) == retry) {
            dueRetries.add(retry);
            sendDue();
        }
    }

    private void drop(Retry retry) {
        retriesByAttempt.remove(retry.attemptId);
        dueRetries.remove(retry);
        retry.timer.cancel();
    }

    private void startBackoff(long maxBackoffNanos) {
        if (!isBackingOff) {
            isBackingOff = true;
            engine.schedule(
                    (long) (maxBackoffNanos * (0.5 + engine.environment.random().nextDouble() / 2)), () -> {
                        isBackingOff = false;
                        sendDue();
                    });
        }
    }

    private void sendDue() {
        while (!isBackingOff && !dueRetries.isEmpty() && releasesInFlight < (isNodeFailing ? 1 : MAX_IN_FLIGHT)) {
            Retry retry = dueRetries.removeFirst();
            releasesInFlight++;
            engine.send(node, retry.requestFactory.get(), reply -> {
                releasesInFlight--;
                onReply(retry, reply);
                sendDue();
            });
        }
    }

    private static final class Retry {
        private final String attemptId;
        private final long backoffNanos;
        private final Supplier<Request> requestFactory;
        private int confirmationCount;
        private Environment.Timer timer = () -> {};

        Retry(String attemptId, long pause, Supplier<Request> release, int confirmationCount) {
            this.attemptId = attemptId;
            this.backoffNanos = pause;
            this.requestFactory = release;
            this.confirmationCount = confirmationCount;
        }
    }
}
