package dev.holdfast.sidecar.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.AsciiString;
import io.vertx.core.Context;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.impl.http1.VertxHttpRequestDecoder;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection, and what it keeps in memory. It replaces the decoder of Vert.x, because only a decoder sees where a
 * request begins. Use it on the server's event loop only.
 *
 * <p>It decodes a request only after the call before it is over, and only while the caller reads its answers. Further
 * requests wait in the kernel.
 */
final class Connection extends ByteToMessageDecoder {

    /** In bytes. This limits the request line, and also all headers together. */
    static final int LARGEST_HEAD = 4096;

    /** In bytes; enough for a usual request. An unfinished line keeps the whole buffer of its read. */
    private static final int READ = 1024;

    private static final int READS_AT_A_TIME = 16;

    /** A line, headers and a body. The rest of a longer request is dropped. */
    private static final int LARGEST_KEPT = 2 * LARGEST_HEAD + Call.LARGEST_BODY_WITH_KEYS;

    /** The bytes in memory of the objects for one header, however short it is. */
    private static final int PER_HEADER = 128;

    private final HttpConnection http;
    private final Channel channel;
    private final Consumer<Connection> onChange;
    private @Nullable Parser parser;
    private @Nullable Call call;
    private boolean takesRequests = true;
    private boolean isDropped;
    private boolean inRead;
    private boolean inRequest;
    private boolean holdsBack;
    private int requestBytes;
    private int requestHeaders;
    private int idleLooks;
    private int unfinishedLooks;

    private Connection(HttpConnection http, Consumer<Connection> onChange) {
        this.http = http;
        this.channel = NettyChannels.of(http);
        this.onChange = onChange;
    }

    /**
     * Takes over a connection that has not been read yet.
     *
     * @param onChange called when {@link #bytes} may have grown
     */
    static Connection of(HttpConnection http, Consumer<Connection> onChange) {
        Connection connection = new Connection(http, onChange);
        Channel channel = connection.channel;
        channel.config()
                .setRecvByteBufAllocator(new FixedRecvByteBufAllocator(READ).maxMessagesPerRead(READS_AT_A_TIME));
        channel.pipeline().replace(VertxHttpRequestDecoder.class, "httpDecoder", connection);
        return connection;
    }

    HttpConnection http() {
        return http;
    }

    Channel channel() {
        return channel;
    }

    void begin(Call begun) {
        assert Context.isOnEventLoopThread();
        call = begun;
    }

    /** Call it when the call is over. */
    void end() {
        assert Context.isOnEventLoopThread();
        call = null;
        idleLooks = 0;
        if (!takesRequests) {
            http.close(); // After the answer has been sent.
        }
        goOnSoon();
        if (!inRead) {
            onChange.accept(this);
        }
    }

    /** Closes the connection after the answer to the present call, and drops all further requests. */
    void takeNoMore() {
        takesRequests = false;
    }

    /** Whether a call runs, waits or streams. A call that lacks a part of its body does not. */
    boolean isBusy() {
        return call != null && !call.awaitsBody();
    }

    /**
     * Whether the caller has ended its own direction. {@link AnswerReceipt} keeps such a connection open for a while.
     */
    boolean isEnded() {
        return channel instanceof DuplexChannel duplex && duplex.isInputShutdown();
    }

    /**
     * Estimates the memory that its caller makes it keep, with an unfinished request or with unread answers. Zero while
     * it is busy, because the limits of calls and streams apply then.
     */
    long bytes() {
        if (isBusy() || isDropped) {
            return 0;
        }
        ChannelOutboundBuffer written = channel.unsafe().outboundBuffer();
        long unread = written == null ? 0 : written.totalPendingWriteBytes();
        // Twice, because buffers grow by doubling.
        long unfinished = inRequest ? 2L * requestBytes + (long) PER_HEADER * (requestHeaders + 1) : 0;
        return unread + unfinished + 2L * actualReadableBytes();
    }

    /** Call once in each round. Returns how many earlier rounds have found it idle since its last call. */
    int countIdle() {
        return isBusy() ? 0 : idleLooks++;
    }

    /** Call once in each round. Returns how many earlier rounds have found the same request unfinished. */
    int countUnfinished() {
        return inRequest && !isBusy() ? unfinishedLooks++ : 0;
    }

    /**
     * Closes the connection at once. Vert.x itself would first send data that the caller may never read.
     *
     * @param why the answer to a call that lacks a part of its body
     */
    void close(Problem why) {
        assert Context.isOnEventLoopThread();
        drop();
        if (call != null && !call.isOver()) {
            call.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
            call.refuse(why);
            channel.flush();
        }
        NettyChannels.closeNow(http);
    }

    /** Frees an unfinished request now. Netty keeps a closed connection until it has read from all others. */
    void drop() {
        isDropped = true;
        takesRequests = false;
        parser = null;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
        inRead = true;
        if (!takesRequests) {
            bytes.skipBytes(bytes.readableBytes());
            return;
        }
        // Some clients send an empty line after a body. It begins no request.
        while (!inRequest && bytes.isReadable() && isLineEnd(bytes.getByte(bytes.readerIndex()))) {
            bytes.skipBytes(1);
        }
        holdsBack = isBusy() || (!inRequest && !channel.isWritable());
        if (holdsBack) {
            // Reads on at first, because only a read shows that the caller has hung up.
            channel.config().setAutoRead(bytes.readableBytes() < READ);
        } else if (bytes.isReadable()) {
            decodeRequest(context, bytes, messages);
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
            unfinishedLooks = 0;
        }
        if (parser == null) {
            parser = new Parser();
        }
        int before = bytes.readableBytes();
        parser.parse(context, bytes, messages);
        requestBytes = Math.min(LARGEST_KEPT, requestBytes + before - bytes.readableBytes());
        if (!messages.isEmpty() && messages.getLast() instanceof HttpObject last) {
            takesRequests &= last.decoderResult().isSuccess();
            inRequest = !(last instanceof LastHttpContent);
        }
        if (!inRequest && requestBytes > READ) {
            parser = null; // It would keep a buffer as long as the longest line.
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        inRead = false;
        if (channel.config().isAutoRead()) {
            super.channelReadComplete(context);
        } else {
            context.fireChannelReadComplete(); // Netty's decoder would ask for more bytes.
        }
        onChange.accept(this);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        context.fireChannelWritabilityChanged();
        if (channel.isWritable()) {
            goOnSoon();
        }
    }

    /** In a task of its own, because the decoder may be running now. */
    private void goOnSoon() {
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

    private final class Parser extends VertxHttpRequestDecoder {

        Parser() {
            super(new Http1ServerConfig().setMaxInitialLineLength(LARGEST_HEAD).setMaxHeaderSize(LARGEST_HEAD));
        }

        void parse(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
            decode(context, bytes, messages);
        }

        @Override
        protected AsciiString splitHeaderName(byte[] line, int start, int length) {
            requestHeaders++;
            return super.splitHeaderName(line, start, length);
        }
    }
}
