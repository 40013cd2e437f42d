package dev.holdfast.sidecar.http.server;

import dev.holdfast.connections.NettyChannels;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Streams a changing state to one client as server-sent events. Use it on the call's event loop only.
 *
 * <p>An event is created only when it can be written. So nothing is queued for a slow client, which gets the latest
 * state when it reads again.
 */
public final class EventStream {

    /** The default time after which the stream is closed if its write queue stays full. */
    static final Duration DEFAULT_STALL_TIMEOUT = Duration.ofSeconds(15);

    /**
     * The interval of keep-alive comments. The API guarantees one every five seconds, so this leaves one second for
     * delays on a busy host.
     */
    private static final long KEEP_ALIVE_INTERVAL_MILLIS = Duration.ofSeconds(4).toMillis();

    private static final int MAX_WRITE_QUEUE_BYTES = 4096;
    private static final Buffer KEEP_ALIVE_COMMENT = Buffer.buffer(":\n\n");

    private final Call call;
    private final Vertx vertx;
    private final HttpServerResponse response;
    private final Source source;
    private final long stallTimeoutMillis;
    private final long keepAliveTimerId;
    private boolean isStalledByFullQueue;
    private long stallTimerId;
    private boolean closed;
    private @Nullable State lastSentState;

    public EventStream(Call call, Source source) {
        this(call, source, DEFAULT_STALL_TIMEOUT);
    }

    public EventStream(Call call, Source source, Duration stallTimeout) {
        this.call = call;
        this.vertx = call.vertx();
        this.response = call.response();
        this.source = source;
        this.stallTimeoutMillis = stallTimeout.toMillis();
        this.keepAliveTimerId =
                source.needsKeepAlive() ? vertx.setPeriodic(KEEP_ALIVE_INTERVAL_MILLIS, _ -> sendKeepAlive()) : -1;
    }

    /** Supplies the state that a stream sends, and the event name for each change. */
    public interface Source {

        /**
         * Returns the current state.
         *
         * @param willBeSent whether the state will be sent to the client. Only then may this method guarantee the
         *     client more time with the lock ({@code validForMs}), because a hand-over must wait for that time
         */
        State state(boolean willBeSent);

        /**
         * Returns the event name for a state change.
         *
         * @param before the state in the previous event; null if there was none
         * @return empty if the change needs no event
         */
        Optional<String> eventName(@Nullable State before, State current);

        /**
         * Whether the stream needs a periodic keep-alive comment and state check. Return true if the client treats a
         * silent stream as a failure. Also return true if the state can change without a call of
         * {@link #sendIfChanged}.
         */
        default boolean needsKeepAlive() {
            return true;
        }

        /**
         * Whether one change can produce several events, so that the stream must check for another after each write.
         */
        default boolean mayEmitSeveralEventsPerChange() {
            return false;
        }
    }

    /**
     * A snapshot of the state that one event carries.
     *
     * @param isAtRisk whether the lease is held, but renewals are failing and less than half of it is left
     */
    public record State(JsonObject json, boolean isAtRisk) {

        public boolean isHeld() {
            return json.getBoolean("held");
        }
    }

    /** Sends the response headers and the first event. */
    public void start() {
        call.onCompletion(this::markClosedAndCancelTimers);
        response.setChunked(true)
                .setWriteQueueMaxSize(MAX_WRITE_QUEUE_BYTES)
                .putHeader("Content-Type", "text/event-stream")
                .putHeader("Cache-Control", "no-store")
                .drainHandler(_ -> onDrained());
        response.writeHead();
        sendIfChanged();
    }

    /** Writes an event if the state has changed. */
    public void sendIfChanged() {
        assert Context.isOnEventLoopThread();
        while (checkWritable()
                && source.eventName(lastSentState, source.state(false)).isPresent()) {
            State current = source.state(true);
            Optional<String> event = source.eventName(lastSentState, current);
            lastSentState = current;
            event.ifPresent(name -> write(Buffer.buffer((name.isEmpty() ? "" : "event: " + name + "\n") + "data: "
                    + current.json().encode() + "\n\n")));
            if (event.isEmpty() || !source.mayEmitSeveralEventsPerChange()) {
                return;
            }
        }
    }

    /** Ends the response, or closes the connection if the client has stopped reading. */
    public void finish() {
        assert Context.isOnEventLoopThread();
        if (isStalledByFullQueue) {
            abortConnection();
        } else if (!closed) {
            markClosedAndCancelTimers();
            response.end();
        }
    }

    private void sendKeepAlive() {
        sendIfChanged();
        if (checkWritable()) {
            write(KEEP_ALIVE_COMMENT);
        }
    }

    private boolean checkWritable() {
        if (!closed && response.writeQueueFull()) {
            markStalled();
        }
        return !closed && !isStalledByFullQueue;
    }

    private void write(Buffer buffer) {
        assert Context.isOnEventLoopThread();
        response.write(buffer);
        if (response.writeQueueFull()) {
            markStalled();
        }
    }

    private void markStalled() {
        if (!isStalledByFullQueue) {
            isStalledByFullQueue = true;
            stallTimerId = vertx.setTimer(stallTimeoutMillis, _ -> abortConnection());
        }
    }

    private void onDrained() {
        if (isStalledByFullQueue) {
            isStalledByFullQueue = false;
            vertx.cancelTimer(stallTimerId);
            sendIfChanged();
        }
    }

    private void abortConnection() {
        markClosedAndCancelTimers();
        NettyChannels.closeNow(call.request().connection());
    }

    private void markClosedAndCancelTimers() {
        closed = true;
        vertx.cancelTimer(keepAliveTimerId);
        if (isStalledByFullQueue) {
            vertx.cancelTimer(stallTimerId);
        }
    }
}
