package dev.holdfast.sidecar.http;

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
final class EventStream {

    /** The default time after which the stream is closed if its write queue stays full. */
    static final Duration PATIENCE = Duration.ofSeconds(15);

    /**
     * The interval of keep-alive comments. The API guarantees one every five seconds, and the margin allows for a busy
     * host.
     */
    private static final long COMMENT_EVERY = Duration.ofSeconds(4).toMillis();

    private static final int QUEUED_BYTES = 4096;
    private static final Buffer COMMENT = Buffer.buffer(":\n\n");

    private final Call call;
    private final Vertx vertx;
    private final HttpServerResponse response;
    private final Source source;
    private final long patience;
    private final long ticker;
    private boolean stalled;
    private long stallTimer;
    private boolean over;
    private @Nullable State sent;

    EventStream(Call call, Source source) {
        this(call, source, PATIENCE);
    }

    EventStream(Call call, Source source, Duration patience) {
        this.call = call;
        this.vertx = call.vertx();
        this.response = call.response();
        this.source = source;
        this.patience = patience.toMillis();
        this.ticker = source.needsComments() ? vertx.setPeriodic(COMMENT_EVERY, _ -> tick()) : -1;
    }

    /** Supplies the state that a stream sends, and the event name for each change. */
    interface Source {

        /**
         * Returns the current state.
         *
         * @param isSent whether the state will be sent to the client. Only then may it grant validity, because a
         *     hand-over waits until all granted validity has expired
         */
        State state(boolean isSent);

        /**
         * Returns the event name for a state change.
         *
         * @param before the state in the previous event; null if there was none
         * @return empty if the change needs no event
         */
        Optional<String> event(@Nullable State before, State now);

        /**
         * Whether the stream needs a periodic keep-alive comment and state check. It does if the client treats silence
         * as a failure, or if the state can change without a call of {@link #poke}.
         */
        default boolean needsComments() {
            return true;
        }

        /**
         * Whether one change can produce several events, so that the stream must check for another after each write.
         */
        default boolean mayHaveMore() {
            return false;
        }
    }

    /**
     * A snapshot of the state that one event carries.
     *
     * @param isAtRisk whether the lease is held, but renewals are failing and less than half of it is left
     */
    record State(JsonObject json, boolean isAtRisk) {

        boolean isHeld() {
            return json.getBoolean("held");
        }
    }

    /** Sends the response headers and the first event. */
    void start() {
        call.atEnd(this::stop);
        response.setChunked(true)
                .setWriteQueueMaxSize(QUEUED_BYTES)
                .putHeader("Content-Type", "text/event-stream")
                .putHeader("Cache-Control", "no-store")
                .drainHandler(_ -> drained());
        response.writeHead();
        poke();
    }

    /** Writes an event if the state has changed. */
    void poke() {
        assert Context.isOnEventLoopThread();
        while (mayWrite() && source.event(sent, source.state(false)).isPresent()) {
            State now = source.state(true);
            Optional<String> event = source.event(sent, now);
            sent = now;
            event.ifPresent(name -> write(Buffer.buffer((name.isEmpty() ? "" : "event: " + name + "\n") + "data: "
                    + now.json().encode() + "\n\n")));
            if (event.isEmpty() || !source.mayHaveMore()) {
                return;
            }
        }
    }

    /** Ends the response, or closes the connection if the client has stopped reading. */
    void finish() {
        assert Context.isOnEventLoopThread();
        if (stalled) {
            giveUp();
        } else if (!over) {
            stop();
            response.end();
        }
    }

    private void tick() {
        poke();
        if (mayWrite()) {
            write(COMMENT);
        }
    }

    private boolean mayWrite() {
        if (!over && response.writeQueueFull()) {
            stall();
        }
        return !over && !stalled;
    }

    private void write(Buffer buffer) {
        assert Context.isOnEventLoopThread();
        response.write(buffer);
        if (response.writeQueueFull()) {
            stall();
        }
    }

    private void stall() {
        if (!stalled) {
            stalled = true;
            stallTimer = vertx.setTimer(patience, _ -> giveUp());
        }
    }

    private void drained() {
        if (stalled) {
            stalled = false;
            vertx.cancelTimer(stallTimer);
            poke();
        }
    }

    private void giveUp() {
        stop();
        NettyChannels.closeNow(call.request().connection());
    }

    private void stop() {
        over = true;
        vertx.cancelTimer(ticker);
        if (stalled) {
            vertx.cancelTimer(stallTimer);
        }
    }
}
