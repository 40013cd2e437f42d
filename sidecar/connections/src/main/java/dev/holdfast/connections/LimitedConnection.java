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
 * One connection, and what it keeps in memory. It replaces the decoder of Vert.x, because only a decoder sees where a
 * request begins. It decodes a request only after the last response, and only while the client reads its responses.
 * Use it on the server's event loop only.
 */
public abstract class LimitedConnection extends ByteToMessageDecoder {

    private static final int READS_AT_A_TIME = 16;

    /** How many checks of the limiter have found it without a new response, and in the same unfinished step. */
    int idleChecks;

    int unfinishedChecks;

    private final HttpConnection http;
    private final Channel channel;
    private final DecoderLimits decoderLimits;
    private Runnable onChange = () -> {};
    private @Nullable Parser parser;
    private long stepStart = System.nanoTime();
    private boolean takesRequests = true;
    private boolean isDropped;
    private boolean inRead;
    private boolean inRequest;
    private boolean holdsBack;
    private long requestBytes;
    private int requestHeaders;

    /**
     * How a server reads requests. Sizes are in bytes.
     *
     * @param readSize an unfinished line or TLS record keeps the whole buffer of its read
     * @param headersSize of all headers together
     * @param headers their greatest number
     * @param pipelining whether a request that comes before the last response waits in the kernel. Otherwise the
     *     connection ends after that response
     */
    public record DecoderLimits(int readSize, int lineSize, int headersSize, int headers, boolean pipelining) {}

    protected LimitedConnection(HttpConnection http, DecoderLimits decoderLimits) {
        this.http = http;
        this.channel = NettyChannels.of(http);
        this.decoderLimits = decoderLimits;
    }

    /** Whether the server works on its request. The limiter never closes it then. */
    public abstract boolean isBusy();

    /** Whether the request timeout runs. */
    public abstract boolean isUnfinished();

    /** An estimate of the memory that its client makes the server keep. Call {@link #changed} when it grows. */
    public abstract long bytes();

    /** Whether further bytes must wait until {@link #responded}. */
    protected abstract boolean awaitsResponse();

    /** Takes over the channel, which has not been read yet. */
    final void attach(Runnable observer) {
        onChange = observer;
        channel.config()
                .setRecvByteBufAllocator(
                        new FixedRecvByteBufAllocator(decoderLimits.readSize()).maxMessagesPerRead(READS_AT_A_TIME));
        channel.pipeline().replace(HttpRequestDecoder.class, "httpDecoder", this);
        http.closeHandler(_ -> drop());
    }

    public final HttpConnection http() {
        return http;
    }

    protected final Channel channel() {
        return channel;
    }

    /** Whether a request has begun, and is not complete. */
    protected final boolean isInRequest() {
        return inRequest;
    }

    /** Of the present request, so far. */
    protected final long requestBytes() {
        return requestBytes;
    }

    protected final int requestHeaders() {
        return requestHeaders;
    }

    /** The bytes of responses that the client has not read, beyond the buffers of the kernel. */
    protected final long unreadBytes() {
        ChannelOutboundBuffer written = channel.unsafe().outboundBuffer();
        return written == null ? 0 : written.totalPendingWriteBytes();
    }

    /** The nanoseconds since its present step began: a request, the wait for the response, or the time after that. */
    public final long age(long now) {
        return now - stepStart;
    }

    /** Restarts the request timeout. */
    protected final void beginStep() {
        stepStart = System.nanoTime();
        unfinishedChecks = 0;
    }

    protected final void changed() {
        onChange.run();
    }

    /** Closes the connection after the response to the present request, and drops all further requests. */
    public final void takeNoMore() {
        takesRequests = false;
    }

    /** Call it when a response has been written. */
    protected final void responded() {
        assert Context.isOnEventLoopThread();
        idleChecks = 0;
        if (!inRequest) {
            beginStep();
        }
        if (!takesRequests) {
            http.close(); // After the response has been sent.
        }
        resumeSoon();
        if (!inRead) {
            changed();
        }
    }

    /**
     * Closes the connection at once, even if the client reads nothing.
     *
     * @param refusal responds to a request that has no response yet
     */
    protected final void close(Runnable refusal) {
        assert Context.isOnEventLoopThread();
        drop();
        refusal.run();
        channel.flush();
        closeChannel();
    }

    protected void closeChannel() {
        NettyChannels.closeNow(http);
    }

    /** Frees an unfinished request now. Netty keeps a closed connection until it has read from all others. */
    private void drop() {
        isDropped = true;
        takesRequests = false;
        parser = null;
        changed();
    }

    final boolean isDropped() {
        return isDropped;
    }

    @Override
    protected final void decode(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
        inRead = true;
        // Some clients send an empty line after a body. It begins no request.
        while (!inRequest && bytes.isReadable() && isLineEnd(bytes.getByte(bytes.readerIndex()))) {
            bytes.skipBytes(1);
        }
        if (!takesRequests || !bytes.isReadable()) {
            bytes.skipBytes(bytes.readableBytes());
        } else if (!awaitsResponse() && (inRequest || channel.isWritable())) {
            decodeRequest(context, bytes, messages);
        } else if (decoderLimits.pipelining()) {
            holdsBack = true;
            // Reads on at first, because only a read shows that the client has disconnected.
            channel.config().setAutoRead(bytes.readableBytes() < decoderLimits.readSize());
        } else {
            takesRequests = false;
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
        if (!inRequest) {
            inRequest = true;
            requestBytes = 0;
            requestHeaders = 0;
            beginStep();
        }
        if (parser == null) {
            parser = new Parser();
        }
        int before = bytes.readableBytes();
        parser.parse(context, bytes, messages);
        requestBytes += before - bytes.readableBytes();
        if (!messages.isEmpty() && messages.getLast() instanceof HttpObject last) {
            takesRequests &= last.decoderResult().isSuccess();
            inRequest = !(last instanceof LastHttpContent);
        }
        if (!inRequest) {
            beginStep();
            if (requestBytes > decoderLimits.readSize()) {
                parser = null; // It would keep a buffer as long as the longest line.
            }
        }
    }

    @Override
    public final void channelReadComplete(ChannelHandlerContext context) throws Exception {
        inRead = false;
        if (channel.config().isAutoRead()) {
            super.channelReadComplete(context);
        } else {
            context.fireChannelReadComplete(); // Netty's decoder would ask for more bytes.
        }
        changed();
    }

    @Override
    public final void channelWritabilityChanged(ChannelHandlerContext context) {
        context.fireChannelWritabilityChanged();
        if (channel.isWritable()) {
            resumeSoon();
        }
    }

    /** In a task of its own, because the decoder may be running now. */
    private void resumeSoon() {
        if (holdsBack) {
            holdsBack = false;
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

    private final class Parser extends HttpRequestDecoder {

        Parser() {
            super(new HttpDecoderConfig()
                    .setMaxInitialLineLength(decoderLimits.lineSize())
                    .setMaxHeaderSize(decoderLimits.headersSize()));
        }

        void parse(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
            decode(context, bytes, messages);
        }

        @Override
        protected AsciiString splitHeaderName(byte[] line, int start, int length) {
            if (++requestHeaders > decoderLimits.headers()) {
                throw new TooLongHttpHeaderException("more than " + decoderLimits.headers() + " headers");
            }
            return super.splitHeaderName(line, start, length);
        }
    }
}
