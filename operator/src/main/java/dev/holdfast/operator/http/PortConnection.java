package dev.holdfast.operator.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AsciiString;
import io.vertx.core.Context;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.impl.http1.VertxHttpRequestDecoder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * What one connection keeps, and since when. It replaces the decoder of Vert.x, because only a decoder sees where a
 * request begins. Use it on the event loop only.
 *
 * <p>It takes one request at a time. If a caller sends another one before the answer, the connection ends after that
 * answer. Neither the API server nor the kubelet nor Prometheus does so.
 */
final class PortConnection extends VertxHttpRequestDecoder {

    /** A header of two bytes takes a hundred in memory, so their size alone is no bound. */
    private static final int MOST_HEADERS = 64;

    /** In bytes. The rest of an unfinished TLS record keeps the whole buffer of its read. */
    private static final int READ = 16 << 10;

    private static final int READS_AT_A_TIME = 16;

    /** In bytes. The kernel's buffers count for the container's memory, and would otherwise grow to megabytes. */
    private static final int KERNEL_RECEIVES = 64 << 10;

    private static final int KERNEL_SENDS = 32 << 10;

    private final Channel channel;
    private final InetAddress peer;
    private final Runnable onGrowth;
    private final Runnable onClose;

    /** When the handshake, the request, the wait, the answer or the pause began. */
    private long since = System.nanoTime();

    /** When a read last filled its buffer, so that more was probably waiting. */
    private OptionalLong filledAt = OptionalLong.empty();

    private boolean inHandshake;
    private boolean inRequest;
    private boolean takesRequests = true;
    private int headers;
    private @Nullable Exchange unanswered;

    private PortConnection(Channel channel, Runnable onGrowth, Runnable onClose) {
        super(new Http1ServerConfig());
        this.channel = channel;
        this.peer = channel.remoteAddress() instanceof InetSocketAddress address
                ? address.getAddress()
                : InetAddress.getLoopbackAddress();
        this.onGrowth = onGrowth;
        this.onClose = onClose;
    }

    /**
     * Takes over a channel that has not been read yet.
     *
     * @param onGrowth called when {@link #bytes} has grown
     * @param onClose called when the connection ends, perhaps twice
     */
    static PortConnection on(Channel channel, Optional<SSLEngine> tls, Runnable onGrowth, Runnable onClose) {
        PortConnection connection = new PortConnection(channel, onGrowth, onClose);
        channel.config()
                .setRecvByteBufAllocator(new FixedRecvByteBufAllocator(READ).maxMessagesPerRead(READS_AT_A_TIME));
        channel.config().setOption(ChannelOption.SO_RCVBUF, KERNEL_RECEIVES);
        channel.config().setOption(ChannelOption.SO_SNDBUF, KERNEL_SENDS);
        channel.pipeline().replace(VertxHttpRequestDecoder.class, "httpDecoder", connection);
        tls.ifPresent(connection::shakeHands);
        channel.pipeline().addFirst(connection.new FullReads());
        return connection;
    }

    private void shakeHands(SSLEngine engine) {
        inHandshake = true;
        SslHandler tls = new SslHandler(engine);
        tls.setHandshakeTimeoutMillis(0); // The port has the deadline.
        tls.handshakeFuture().addListener(_ -> {
            inHandshake = false;
            since = System.nanoTime();
        });
        channel.pipeline().addFirst(tls);
    }

    InetAddress peer() {
        return peer;
    }

    /** For how many nanoseconds it has been in its present step. */
    long age(long now) {
        return now - since;
    }

    /** Whether a handshake or a request has begun, and is not complete. */
    boolean isReceiving() {
        return inHandshake || inRequest;
    }

    /** Whether the caller has lately sent faster than this process reads. Then the caller is not the slow one. */
    boolean wasAheadWithin(Duration time, long now) {
        return filledAt.isPresent() && now - filledAt.getAsLong() < time.toNanos();
    }

    boolean isWorkedOn() {
        return unanswered != null && unanswered.isWorkedOn();
    }

    boolean isIdle() {
        return !isReceiving() && unanswered == null && unread() == 0;
    }

    /** The bytes of its body, and those that its caller has not read. */
    long bytes() {
        return unread() + (unanswered == null ? 0 : unanswered.bytes());
    }

    private long unread() {
        ChannelOutboundBuffer written = channel.unsafe().outboundBuffer();
        return written == null ? 0 : written.totalPendingWriteBytes();
    }

    Exchange begin(HttpServerRequest request) {
        assert Context.isOnEventLoopThread();
        Exchange exchange = new Exchange(request, peer, onGrowth);
        unanswered = exchange;
        request.response().endHandler(_ -> answered());
        return exchange;
    }

    private void answered() {
        unanswered = null;
        if (!inRequest) {
            since = System.nanoTime();
        }
        if (!takesRequests) {
            channel.close(); // After the answer has been sent.
        }
        checkUnread();
    }

    private void checkUnread() {
        if (unread() > 0) {
            onGrowth.run();
        }
    }

    /**
     * Frees bytes. If they belong to a request, the connection stays open for the rest of it, because a caller that
     * still writes would get a reset instead of the refusal.
     */
    void free(int status, String message) {
        if (unanswered != null && unanswered.bytes() > 0) {
            unanswered.refuse(status, message);
        } else {
            close(status, message);
        }
    }

    /** Closes at once, even if the caller reads nothing. A request without an answer gets this refusal first. */
    void close(int status, String message) {
        assert Context.isOnEventLoopThread();
        onClose.run();
        takesRequests = false;
        if (unanswered != null) {
            unanswered.request().response().putHeader("Connection", "close");
            unanswered.refuse(status, message);
        }
        channel.flush();
        ChannelHandlerContext first = channel.pipeline().firstContext();
        if (first != null) {
            first.close(); // Vert.x and TLS would each wait for the caller.
        }
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws Exception {
        if (!inRequest) {
            if (!takesRequests || unanswered != null || !channel.isWritable()) {
                takesRequests = false;
                bytes.skipBytes(bytes.readableBytes());
                if (unanswered == null) {
                    channel.close();
                }
                return;
            }
            inRequest = true;
            headers = 0;
            since = System.nanoTime();
        }
        super.decode(context, bytes, messages);
        if (!messages.isEmpty() && messages.getLast() instanceof LastHttpContent) {
            inRequest = false;
            since = System.nanoTime();
        }
    }

    @Override
    protected AsciiString splitHeaderName(byte[] line, int start, int length) {
        if (++headers > MOST_HEADERS) {
            throw new TooLongHttpHeaderException("more than " + MOST_HEADERS + " headers");
        }
        return super.splitHeaderName(line, start, length);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        super.channelReadComplete(context);
        checkUnread(); // TLS also answers some messages by itself.
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) throws Exception {
        onClose.run();
        if (unanswered != null) {
            unanswered.end();
        }
        super.channelInactive(context);
    }

    private final class FullReads extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object read) {
            if (read instanceof ByteBuf bytes && bytes.readableBytes() == READ) {
                filledAt = OptionalLong.of(System.nanoTime());
            }
            context.fireChannelRead(read);
        }
    }
}
