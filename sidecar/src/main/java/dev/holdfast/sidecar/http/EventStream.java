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
 * Streams a state to one reader as server-sent events, one for each change. Use it on the call's event loop only.
 *
 * <p>It creates an event only when it can write it. So it queues nothing for a slow reader, which gets the current
 * state when it reads again.
 */
final class EventStream {

    /** The stream ends when its reader reads nothing for this long. */
    static final Duration PATIENCE = Duration.ofSeconds(15);

    /** The API promises a comment every five seconds. The difference leaves room for a busy machine. */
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

    /** The state that a stream shows, and the names of its changes. */
    interface Source {

        /**
         * The current state.
         *
         * @param isSent whether the reader receives this state. Only then may it contain a promise, because a hand-over
         *     waits for each promise
         */
        State state(boolean isSent);

        /**
         * Names the event for a change.
         *
         * @param before the state in the last event; null if there was none
         * @return empty if the change is not worth an event
         */
        Optional<String> event(@Nullable State before, State now);

        /** Whether the reader takes silence for a fault, or the state may change without a call of {@link #poke}. */
        default boolean needsComments() {
            return true;
        }

        /** Whether one change may need several events. */
        default boolean mayHaveMore() {
            return false;
        }
    }

    /** @param isAtRisk whether it is held, but renewals fail and less than half of the lease is left */
    record State(JsonObject json, boolean isAtRisk) {

        boolean isHeld() {
            return json.getBoolean("held");
        }
    }

    /** Begins to write. */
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

    /** Ends the stream. */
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
