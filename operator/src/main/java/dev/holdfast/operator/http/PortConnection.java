package dev.holdfast.operator.http;

import dev.holdfast.connections.LimitedConnection;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.handler.ssl.SslHandler;
import io.vertx.core.Context;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * One client connection to the operator, with its TLS state and its current request. It does not allow pipelining,
 * which neither the API server nor the kubelet nor Prometheus uses. Use it on the event loop only.
 */
final class PortConnection extends LimitedConnection {

    /** Maximum number of headers per request. A size limit is not enough: a two-byte header takes 100 bytes of heap. */
    private static final int MOST_HEADERS = 64;

    /** Size of one read from the socket, which is the size of a TLS record. */
    private static final int READ = 16 << 10;

    private static final DecoderLimits DECODER_LIMITS = new DecoderLimits(READ, 4 << 10, 8 << 10, MOST_HEADERS, false);

    /**
     * Size of the socket's receive buffer. Kernel buffers count toward the container's memory, and would otherwise grow
     * to megabytes.
     */
    private static final int KERNEL_RECEIVES = 64 << 10;

    private static final int KERNEL_SENDS = 32 << 10;

    private final InetAddress peer;

    /** When a read last filled its whole buffer, which suggests that more data was waiting. */
    private OptionalLong filledAt = OptionalLong.empty();

    private boolean inHandshake;
    private @Nullable Exchange unanswered;

    private PortConnection(HttpConnection http) {
        super(http, DECODER_LIMITS);
        this.peer = channel().remoteAddress() instanceof InetSocketAddress address
                ? address.getAddress()
                : InetAddress.getLoopbackAddress();
    }

    static PortConnection of(HttpConnection http, Optional<SSLEngine> tls) {
        PortConnection connection = new PortConnection(http);
        Channel channel = connection.channel();
        channel.config().setOption(ChannelOption.SO_RCVBUF, KERNEL_RECEIVES);
        channel.config().setOption(ChannelOption.SO_SNDBUF, KERNEL_SENDS);
        tls.ifPresent(connection::shakeHands);
        channel.pipeline().addFirst(connection.new FullReads());
        return connection;
    }

    private void shakeHands(SSLEngine engine) {
        inHandshake = true;
        SslHandler tls = new SslHandler(engine);
        tls.setHandshakeTimeoutMillis(0); // The server enforces its own deadline.
        tls.handshakeFuture().addListener(_ -> {
            inHandshake = false;
            beginStep();
        });
        channel().pipeline().addFirst(tls);
    }

    InetAddress peer() {
        return peer;
    }

    /** Whether a TLS handshake or a request has begun to arrive, and is not complete. */
    boolean isReceiving() {
        return inHandshake || isInRequest();
    }

    /**
     * Whether the client has sent faster than this process reads, within this time. If so, a timeout is not its fault.
     */
    boolean wasAheadWithin(Duration time) {
        return filledAt.isPresent() && System.nanoTime() - filledAt.getAsLong() < time.toNanos();
    }

    @Override
    public boolean isBusy() {
        return unanswered != null && unanswered.isWorkedOn();
    }

    @Override
    public boolean isUnfinished() {
        return !isBusy() && (isReceiving() || unanswered != null || unreadBytes() > 0);
    }

    @Override
    protected boolean awaitsResponse() {
        return unanswered != null && !isInRequest();
    }

    /** Returns the size of the buffered request body, plus the response bytes that the client has not read. */
    @Override
    public long bytes() {
        return unreadBytes() + (unanswered == null ? 0 : unanswered.bytes());
    }

    Exchange begin(HttpServerRequest request) {
        assert Context.isOnEventLoopThread();
        Exchange exchange = new Exchange(request, peer, this::changed);
        unanswered = exchange;
        request.response().endHandler(_ -> {
            unanswered = null;
            responded();
        });
        return exchange;
    }

    /**
     * Frees this connection's buffered bytes. If they belong to a request, it is rejected, but the connection stays
     * open for the rest of it. A client that is still writing would otherwise get a TCP reset instead of the response.
     */
    void free(int status, String message) {
        if (unanswered != null && unanswered.bytes() > 0) {
            unanswered.refuse(status, message);
        } else {
            close(status, message);
        }
    }

    /** Closes the connection at once. A request without a response first gets this error response. */
    void close(int status, String message) {
        close(() -> {
            if (unanswered != null) {
                unanswered.request().response().putHeader("Connection", "close");
                unanswered.refuse(status, message);
            }
        });
    }

    @Override
    protected void closeChannel() {
        ChannelHandlerContext first = channel().pipeline().firstContext();
        if (first != null) {
            first.close(); // Bypass Vert.x and TLS, which would each wait for the client.
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) throws Exception {
        takeNoMore();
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
