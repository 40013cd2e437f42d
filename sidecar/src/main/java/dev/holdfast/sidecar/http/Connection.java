package dev.holdfast.sidecar.http;

import dev.holdfast.connections.LimitedConnection;
import io.netty.channel.socket.DuplexChannel;
import io.vertx.core.Context;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/** A connection to the sidecar, with its present call. Use it on the server's event loop only. */
final class Connection extends LimitedConnection {

    /** In bytes. This limits the request line, and also all headers together. */
    static final int LARGEST_HEAD = 4096;

    /** In bytes; enough for a usual request. */
    private static final int READ = 1024;

    /** A line, headers and a body. The rest of a longer request is dropped. */
    private static final int LARGEST_KEPT = 2 * LARGEST_HEAD + Call.LARGEST_BODY_WITH_KEYS;

    /** The bytes in memory of the objects for one header, however short it is. */
    private static final int PER_HEADER = 128;

    private static final DecoderLimits DECODER_LIMITS =
            new DecoderLimits(READ, LARGEST_HEAD, LARGEST_HEAD, Integer.MAX_VALUE, true);

    private @Nullable Call call;

    Connection(HttpConnection http) {
        super(http, DECODER_LIMITS);
    }

    void begin(Call begun) {
        assert Context.isOnEventLoopThread();
        call = begun;
    }

    /** Call it when the call is over. */
    void end() {
        call = null;
        responded();
    }

    /** Whether a call runs, waits or streams. A call that lacks a part of its body does not. */
    @Override
    public boolean isBusy() {
        return call != null && !call.awaitsBody();
    }

    @Override
    protected boolean awaitsResponse() {
        return isBusy();
    }

    @Override
    public boolean isUnfinished() {
        return isInRequest() && !isBusy();
    }

    /** {@link AnswerReceipt} keeps such a connection open for a while. */
    boolean isHalfClosed() {
        return channel() instanceof DuplexChannel duplex && duplex.isInputShutdown();
    }

    /** Zero while it is busy, because the limits of calls and streams apply then. */
    @Override
    public long bytes() {
        if (isBusy()) {
            return 0;
        }
        // Twice, because buffers grow by doubling.
        long unfinished = isInRequest()
                ? 2 * Math.min(LARGEST_KEPT, requestBytes()) + (long) PER_HEADER * (requestHeaders() + 1)
                : 0;
        return unreadBytes() + unfinished + 2L * actualReadableBytes();
    }

    /** Closes the connection at once. A call that lacks a part of its body gets this response first. */
    void close(Problem why) {
        close(() -> {
            if (call != null && !call.isOver()) {
                call.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
                call.refuse(why);
            }
        });
    }
}
