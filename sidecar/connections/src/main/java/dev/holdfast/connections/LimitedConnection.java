package dev.holdfast.connections;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;
import io.vertx.core.Context;
import io.vertx.core.http.HttpConnection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP connection that tracks how much memory it uses. It replaces the request decoder of Vert.x, because only a
 * decoder can see where a request begins. It applies backpressure by decoding a request only after the previous
 * response has been written, and only while the client keeps reading. Use it on the server's event loop only.
 */
public abstract class LimitedConnection extends ByteToMessageDecoder {

    private static final int MAX_READS_PER_WAKEUP = 16;

    /**
     * How many periodic checks have found this connection idle since its last response. The limiter measures the idle
     * timeout by this count.
     */
    int periodicChecksWhileIdle;

    /**
     * How many periodic checks have counted towards the request timeout since {@link #beginRequestPhase}. The limiter closes
     * the connection when the count gets too high.
     */
    int periodicChecksInCurrentRequestPhase;

    private final HttpConnection http;
    private final Channel channel;
    private final DecoderLimits decoderLimits;
    private Runnable notifyLimiterOfChange = () -> {};
    private @Nullable RequestParser parser;
    private long requestPhaseStartNanos = System.nanoTime();
    private boolean acceptsMoreRequests = true;
    private boolean isClosed;
    private boolean isSocketReadInProgress;
    private boolean isReceivingRequest;
    private boolean isDecodingPaused;
    private long decodedRequestBytes;
    private int requestHeaderCount;

    /**
     * The limits with which a server reads and decodes requests. Sizes are in bytes.
     *
     * @param readBufferBytes the buffer size of one read. The whole buffer stays in memory while it contains an
     *     incomplete line or TLS record
     * @param maxRequestLineBytes the maximum size of the request line
     * @param maxHeaderBytes the maximum size of all headers together
     * @param maxHeaderCount the maximum number of headers
     * @param allowsPipelining whether a client may send a request before it has the previous response. If true, that
     *     request waits until the response is written. If false, the connection is closed after the response
     */
    public record DecoderLimits(
            int readBufferBytes,
            int maxRequestLineBytes,
            int maxHeaderBytes,
            int maxHeaderCount,
            boolean allowsPipelining) {}

    protected LimitedConnection(HttpConnection http, DecoderLimits decoderLimits) {
        this.http = http;
        this.channel = NettyChannels.of(http);
        this.decoderLimits = decoderLimits;
    }

    /**
     * Whether the server is processing a request of this connection. While it is, the limiter does not close the
     * connection as idle, or evict it to make room for another one.
     */
    public abstract boolean isProcessingRequest();

    /**
     * Whether the request timeout currently applies to this connection, for example because a request is incomplete.
     */
    public abstract boolean isSubjectToRequestTimeout();

    /**
     * Estimates the memory that the server holds for this connection, in bytes. Call {@link #notifyLimiter} when it grows.
     */
    public abstract long bufferedBytes();

    /**
     * Whether the current request still awaits its response. If so, no further input is decoded until
     * {@link #onResponseWritten} is called.
     */
    protected abstract boolean awaitsResponse();

    /** Installs this decoder in the channel's pipeline. Call it before anything has been read. */
    final void installInPipeline(Runnable observer) {
        notifyLimiterOfChange = observer;
        channel.config()
                .setRecvByteBufAllocator(new FixedRecvByteBufAllocator(decoderLimits.readBufferBytes())
                        .maxMessagesPerRead(MAX_READS_PER_WAKEUP));
        channel.pipeline().replace(HttpRequestDecoder.class, "httpDecoder", this);
        http.closeHandler(_ -> markClosed());
    }

    public final HttpConnection http() {
        return http;
    }

    protected final Channel channel() {
        return channel;
    }

    /** Whether a request has been received only in part. */
    protected final boolean isReceivingRequest() {
        return isReceivingRequest;
    }

    /** The number of bytes of the current request that have been decoded so far. */
    protected final long decodedRequestBytes() {
        return decodedRequestBytes;
    }

    protected final int requestHeaderCount() {
        return requestHeaderCount;
    }

    /**
     * The number of response bytes that are queued in this process, because the client has not read them. Bytes in the
     * kernel's socket buffers are not included.
     */
    protected final long unreadResponseBytes() {
        ChannelOutboundBuffer written = channel.unsafe().outboundBuffer();
        return written == null ? 0 : written.totalPendingWriteBytes();
    }

    /**
     * Returns the nanoseconds since the current phase began. The phases are receiving a request, waiting for its
     * response, and the time after the response.
     */
    public final long nanosInRequestPhase(long now) {
        return now - requestPhaseStartNanos;
    }

    /**
     * Restarts the request timeout, because the connection enters a new phase, such as receiving a request or waiting
     * for its response.
     */
    protected final void beginRequestPhase() {
        requestPhaseStartNanos = System.nanoTime();
        periodicChecksInCurrentRequestPhase = 0;
    }

    protected final void notifyLimiter() {
        notifyLimiterOfChange.run();
    }

    /** Discards all further requests, and closes the connection after the response to the current one. */
    public final void closeAfterResponse() {
        acceptsMoreRequests = false;
    }

    /** Resets the timeouts and resumes decoding. Call it when a response has been written. */
    protected final void onResponseWritten() {
        assert Context.isOnEventLoopThread();
        periodicChecksWhileIdle = 0;
        if (!isReceivingRequest) {
            beginRequestPhase();
        }
        if (!acceptsMoreRequests) {
            http.close(); // Vert.x sends the queued response first.
        }
        scheduleResumeDecoding();
        if (!isSocketReadInProgress) {
            notifyLimiter();
        }
    }

    /**
     * Closes the connection immediately, even if the client is not reading.
     *
     * @param sendErrorResponse writes an error response if a request is still pending
     */
    protected final void close(Runnable sendErrorResponse) {
        assert Context.isOnEventLoopThread();
        markClosed();
        sendErrorResponse.run();
        channel.flush();
        closeChannel();
    }

    protected void closeChannel() {
        NettyChannels.closeNow(http);
    }

    /**
     * Marks the connection as closed, and frees any incomplete request immediately. Otherwise that memory would stay in
     * use until Netty has finished reading from all other connections.
     */
    private void markClosed() {
        isClosed = true;
        acceptsMoreRequests = false;
        parser = null;
        notifyLimiter();
    }

    final boolean isClosed() {
        return isClosed;
    }

    @Override
    protected final void decode(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
        isSocketReadInProgress = true;
        // Skip the empty line that some clients send after a body. It does not start a request.
        while (!isReceivingRequest && bytes.isReadable() && isLineEnd(bytes.getByte(bytes.readerIndex()))) {
            bytes.skipBytes(1);
        }
        if (!acceptsMoreRequests || !bytes.isReadable()) {
            bytes.skipBytes(bytes.readableBytes());
        } else if (!awaitsResponse() && (isReceivingRequest || channel.isWritable())) {
            decodeRequest(context, bytes, messages);
        } else if (decoderLimits.allowsPipelining()) {
            isDecodingPaused = true;
            // Although decoding is paused, keep reading until one buffer is full. Only a read reveals that the client
            // has disconnected.
            channel.config().setAutoRead(bytes.readableBytes() < decoderLimits.readBufferBytes());
        } else {
            acceptsMoreRequests = false;
            if (!awaitsResponse()) {
                http.close();
            }
            bytes.skipBytes(bytes.readableBytes());
        }
    }

    private static boolean isLineEnd(byte character) {
        return character == '\r' || character == '\n';
    }

    private void decodeRequest(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
        if (!isReceivingRequest) {
            isReceivingRequest = true;
            decodedRequestBytes = 0;
            requestHeaderCount = 0;
            beginRequestPhase();
        }
        if (parser == null) {
            parser = new RequestParser();
        }
        int before = bytes.readableBytes();
        parser.parse(context, bytes, messages);
        decodedRequestBytes += before - bytes.readableBytes();
        if (!messages.isEmpty() && messages.getLast() instanceof HttpObject last) {
            acceptsMoreRequests &= last.decoderResult().isSuccess();
            isReceivingRequest = !(last instanceof LastHttpContent);
        }
        if (!isReceivingRequest) {
            beginRequestPhase();
            if (decodedRequestBytes > decoderLimits.readBufferBytes()) {
                parser = null; // Drop the parser, or it would keep a buffer as large as the longest line so far.
            }
        }
    }

    @Override
    public final void channelReadComplete(ChannelHandlerContext context) throws Exception {
        isSocketReadInProgress = false;
        if (channel.config().isAutoRead()) {
            super.channelReadComplete(context);
        } else {
            context.fireChannelReadComplete(); // Bypass the superclass, which would request another read.
        }
        notifyLimiter();
    }

    @Override
    public final void channelWritabilityChanged(ChannelHandlerContext context) {
        context.fireChannelWritabilityChanged();
        if (channel.isWritable()) {
            scheduleResumeDecoding();
        }
    }

    /**
     * Resumes decoding if input was held back. This runs as a separate task, because the decoder may currently be on
     * the call stack.
     */
    private void scheduleResumeDecoding() {
        if (isDecodingPaused) {
            isDecodingPaused = false;
            channel.eventLoop().execute(() -> {
                if (channel.isActive()) {
                    channel.config().setAutoRead(true);
                    ChannelHandlerContext context = channel.pipeline().context(this);
                    try {
                        channelRead(context, Unpooled.EMPTY_BUFFER);
                        channelReadComplete(context);
                    } catch (Exception e) {
                        context.fireExceptionCaught(e);
                    }
                }
            });
        }
    }

    private final class RequestParser extends HttpRequestDecoder {

        RequestParser() {
            super(new HttpDecoderConfig()
                    .setMaxInitialLineLength(decoderLimits.maxRequestLineBytes())
                    .setMaxHeaderSize(decoderLimits.maxHeaderBytes()));
        }

        void parse(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
            decode(context, bytes, messages);
        }

        @Override
        protected AsciiString splitHeaderName(byte[] line, int start, int length) {
            if (++requestHeaderCount > decoderLimits.maxHeaderCount()) {
                throw new TooLongHttpHeaderException("more than " + decoderLimits.maxHeaderCount() + " headers");
            }
            return super.splitHeaderName(line, start, length);
        }
    }
}
