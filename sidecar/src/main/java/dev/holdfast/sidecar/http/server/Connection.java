package dev.holdfast.sidecar.http.server;

import dev.holdfast.connections.LimitedConnection;
import io.netty.channel.socket.DuplexChannel;
import io.vertx.core.Context;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpHeaders;
import org.jspecify.annotations.Nullable;

/** A client connection to the sidecar, and the call that is in flight on it. Use it on the server's event loop only. */
final class Connection extends LimitedConnection {

    /** The size limit of all headers together. The request line has a separate limit of the same size. */
    static final int MAX_HEADER_BYTES = 4096;

    /** The size of the buffer for one socket read. It fits a typical request. */
    private static final int READ_BUFFER_BYTES = 1024;

    /**
     * The most bytes of one request that stay in memory: request line, headers and body. The rest of a longer request
     * is discarded.
     */
    private static final int MAX_BUFFERED_REQUEST_BYTES = 2 * MAX_HEADER_BYTES + Call.MAX_BATCH_BODY_BYTES;

    /** The estimated heap overhead of one parsed header, however short it is. */
    private static final int HEADER_OVERHEAD_BYTES = 128;

    private static final DecoderLimits DECODER_LIMITS =
            new DecoderLimits(READ_BUFFER_BYTES, MAX_HEADER_BYTES, MAX_HEADER_BYTES, Integer.MAX_VALUE, true);

    private @Nullable Call currentCall;

    Connection(HttpConnection http) {
        super(http, DECODER_LIMITS);
    }

    void beginCall(Call call) {
        assert Context.isOnEventLoopThread();
        currentCall = call;
    }

    /** Clears the current call once it has completed, so that the next request can be read. */
    void endCall() {
        currentCall = null;
        onResponseWritten();
    }

    /** Whether a call is running, waiting or streaming. A call whose body is still incomplete does not count. */
    @Override
    public boolean isProcessingRequest() {
        return currentCall != null && !currentCall.awaitsBody();
    }

    @Override
    protected boolean awaitsResponse() {
        return isProcessingRequest();
    }

    @Override
    public boolean isSubjectToRequestTimeout() {
        return isReceivingRequest() && !isProcessingRequest();
    }

    /**
     * Whether the client has half-closed the connection. {@link UnreadResponseDetector} keeps such a connection open for a
     * while.
     */
    boolean isHalfClosed() {
        return channel() instanceof DuplexChannel duplex && duplex.isInputShutdown();
    }

    /**
     * Estimates the bytes that this connection buffers. Returns zero while a request is being processed, because the
     * limits on long polls and event streams then restrict the memory use.
     */
    @Override
    public long bufferedBytes() {
        if (isProcessingRequest()) {
            return 0;
        }
        // The byte counts are doubled, because buffers grow by doubling.
        long unfinished = isReceivingRequest()
                ? 2 * Math.min(MAX_BUFFERED_REQUEST_BYTES, decodedRequestBytes())
                        + (long) HEADER_OVERHEAD_BYTES * (requestHeaderCount() + 1)
                : 0;
        return unreadResponseBytes() + unfinished + 2L * actualReadableBytes();
    }

    /**
     * Closes the connection immediately. A call whose body is still incomplete first gets the problem as its response.
     */
    void close(Problem problem) {
        close(() -> {
            if (currentCall != null && !currentCall.isCompleted()) {
                currentCall.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
                currentCall.reject(problem);
            }
        });
    }
}
