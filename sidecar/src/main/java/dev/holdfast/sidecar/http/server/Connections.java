package dev.holdfast.sidecar.http.server;

import dev.holdfast.connections.ConnectionLimiter;
import dev.holdfast.connections.ConnectionLimits;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SequencedCollection;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the connections of one sidecar server, and its number of long polls and event streams. Use it on the server's
 * event loop only. To keep one client from locking others out, it closes a connection when a limit is exceeded:
 *
 * <ul>
 *   <li>At the connection limit, it closes the least recently used connection whose request is not being processed, and
 *       prefers one that the client has half-closed. That is the new connection if all others are busy.
 *   <li>At the memory limit, it closes the connection that has buffered an incomplete request or an unread response for
 *       the longest time.
 * </ul>
 */
public final class Connections extends ConnectionLimiter<Connection> {

    private static final Logger log = LoggerFactory.getLogger("http");

    private final int maxWaitingCalls;
    private final AtomicInteger waitingCallCount = new AtomicInteger();

    public Connections(Vertx vertx, Limits limits) {
        super(
                vertx,
                new ConnectionLimits(
                        limits.maxConnections(),
                        limits.maxBufferedBytes(),
                        limits.idleTimeout(),
                        limits.requestTimeout()));
        this.maxWaitingCalls = limits.maxWaitingCalls();
    }

    @Override
    protected Connection wrapConnection(HttpConnection http) {
        return new Connection(http);
    }

    @Override
    protected void evictConnection(List<Connection> candidates) {
        warnRateLimited("too many connections; closing those that are idle longest", limits.maxConnections());
        Collections.min(candidates, Comparator.comparing(it -> !it.isHalfClosed()))
                .close(overloadProblem(limits.maxConnections() + " connections are open"));
    }

    @Override
    protected Connection evictBufferedBytes(SequencedCollection<Connection> candidates) {
        warnRateLimited(
                "unfinished requests and unread answers take too many bytes; closing the oldest",
                limits.maxBufferedBytes());
        Connection oldest = candidates.getFirst();
        oldest.close(overloadProblem("too many requests are unfinished"));
        return oldest;
    }

    @Override
    protected void closeOnTimeout(Connection connection) {
        String detail = connection.isSubjectToRequestTimeout()
                ? "send the whole request within " + limits.requestTimeout().toSeconds() + " seconds"
                : "the connection was idle for too long";
        connection.close(new Problem(408, "Request Timeout", detail));
    }

    private void warnRateLimited(String message, long limit) {
        if (tryAcquireWarningPermit()) {
            log.atWarn().addKeyValue("most", limit).log(message);
        }
    }

    private static Problem overloadProblem(String reason) {
        return Problem.unavailable(reason + ", and this request was dropped to make room; send it again, all at once");
    }

    /**
     * Marks the call's connection as in use until the call completes.
     *
     * @return the connection, or null if it has just been closed
     */
    @Nullable
    Connection beginCall(Call call) {
        Connection connection = findAndMarkRecentlyUsed(call.request().connection());
        if (connection != null) {
            connection.beginCall(call);
            call.onCompletion(() -> {
                findAndMarkRecentlyUsed(connection.http());
                connection.endCall();
            });
        }
        return connection;
    }

    /** Counts a call as a long poll or event stream until it completes. Returns false if the limit is reached. */
    boolean tryReserveWaitingCallCapacity(Call call) {
        assert Context.isOnEventLoopThread();
        if (waitingCallCount.incrementAndGet() > maxWaitingCalls) {
            waitingCallCount.decrementAndGet();
            return false;
        }
        call.onCompletion(waitingCallCount::decrementAndGet);
        return true;
    }

    int maxWaitingCalls() {
        return maxWaitingCalls;
    }

    /** Returns the current number of long polls and event streams. Thread-safe. */
    public int waitingCallCount() {
        return waitingCallCount.get();
    }

    /**
     * The limits of one sidecar server. {@link ConnectionLimits} describes the parameters that are not listed here.
     *
     * @param maxWaitingCalls the maximum number of concurrent long polls and event streams
     */
    public record Limits(
            int maxConnections,
            int maxWaitingCalls,
            long maxBufferedBytes,
            Duration idleTimeout,
            Duration requestTimeout) {

        /**
         * The default idle timeout. Most clients close an idle connection sooner, so they rarely send a request just as
         * the sidecar closes it. Java 17's HTTP client keeps idle connections for 20 minutes, and must retry when that
         * race occurs.
         */
        static final Duration DEFAULT_IDLE_TIMEOUT = Duration.ofMinutes(2);

        static final Duration DEFAULT_REQUEST_TIMEOUT = Duration.ofSeconds(10);

        public Limits(int connections, int waiting, long bytes) {
            this(connections, waiting, bytes, DEFAULT_IDLE_TIMEOUT, DEFAULT_REQUEST_TIMEOUT);
        }
    }
}
