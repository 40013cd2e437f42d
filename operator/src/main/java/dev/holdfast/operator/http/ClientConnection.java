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
final class ClientConnection extends LimitedConnection {

    /** Maximum number of headers per request. A size limit is not enough: a two-byte header takes 100 bytes of heap. */
    private static final int MAX_HEADERS = 64;

    /** Size of one read from the socket, which is the size of a TLS record. */
    private static final int READ_BUFFER_BYTES = 16 << 10;

    private static final DecoderLimits DECODER_LIMITS =
            new DecoderLimits(READ_BUFFER_BYTES, 4 << 10, 8 << 10, MAX_HEADERS, false);

    /**
     * Size of the socket's receive buffer. Kernel buffers count toward the container's memory, and would otherwise grow
     * to megabytes.
     */
    private static final int SOCKET_RECEIVE_BUFFER_BYTES = 64 << 10;

    private static final int SOCKET_SEND_BUFFER_BYTES = 32 << 10;

    private final InetAddress peer;

    /** When a read last filled its whole buffer, which suggests that more data was waiting. */
    private OptionalLong lastFullBufferReadNanos = OptionalLong.empty();

    private boolean inHandshake;
    private @Nullable Exchange pendingExchange;

    private ClientConnection(HttpConnection http) {
        super(http, DECODER_LIMITS);
        this.peer = channel().remoteAddress() instanceof InetSocketAddress address
                ? address.getAddress()
                : InetAddress.getLoopbackAddress();
    }

    static ClientConnection of(HttpConnection http, Optional<SSLEngine> tls) {
        ClientConnection connection = new ClientConnection(http);
        Channel channel = connection.channel();
        channel.config().setOption(ChannelOption.SO_RCVBUF, SOCKET_RECEIVE_BUFFER_BYTES);
        channel.config().setOption(ChannelOption.SO_SNDBUF, SOCKET_SEND_BUFFER_BYTES);
        tls.ifPresent(connection::startTlsHandshake);
        channel.pipeline().addFirst(connection.new FullBufferReadDetector());
        return connection;
    }

    private void startTlsHandshake(SSLEngine engine) {
        inHandshake = true;
        SslHandler tls = new SslHandler(engine);
        tls.setHandshakeTimeoutMillis(0); // The server enforces its own deadline.
        tls.handshakeFuture().addListener(_ -> {
            inHandshake = false;
            beginRequestPhase();
        });
        channel().pipeline().addFirst(tls);
    }

    InetAddress peer() {
        return peer;
    }

    /** Whether a TLS handshake or a request has begun to arrive, and is not complete. */
    boolean isReceivingHandshakeOrRequest() {
        return inHandshake || isReceivingRequest();
    }

    /**
     * Whether the client has recently sent data faster than this process read it. If so, a request timeout is the
     * server's fault and not the client's.
     */
    boolean hadReadBacklogWithin(Duration period) {
        return lastFullBufferReadNanos.isPresent()
                && System.nanoTime() - lastFullBufferReadNanos.getAsLong() < period.toNanos();
    }

    @Override
    public boolean isProcessingRequest() {
        return pendingExchange != null && pendingExchange.isBeingProcessed();
    }

    @Override
    public boolean isSubjectToRequestTimeout() {
        return !isProcessingRequest()
                && (isReceivingHandshakeOrRequest() || pendingExchange != null || unreadResponseBytes() > 0);
    }

    @Override
    protected boolean awaitsResponse() {
        return pendingExchange != null && !isReceivingRequest();
    }

    /** Returns the size of the buffered request body, plus the response bytes that the client has not read. */
    @Override
    public long bufferedBytes() {
        return unreadResponseBytes() + (pendingExchange == null ? 0 : pendingExchange.bufferedBytes());
    }

    Exchange beginExchange(HttpServerRequest request) {
        assert Context.isOnEventLoopThread();
        Exchange exchange = new Exchange(request, peer, this::notifyLimiter);
        pendingExchange = exchange;
        request.response().endHandler(_ -> {
            pendingExchange = null;
            onResponseWritten();
        });
        return exchange;
    }

    /**
     * Frees this connection's buffered bytes. If they are a request body, the request is rejected, but the connection
     * stays open until the client has sent the rest. A client that is still writing would otherwise get a TCP reset
     * instead of the response.
     */
    void freeBufferedBytes(int status, String message) {
        if (pendingExchange != null && pendingExchange.bufferedBytes() > 0) {
            pendingExchange.reject(status, message);
        } else {
            close(status, message);
        }
    }

    /** Closes the connection at once. A request without a response first gets this error response. */
    void close(int status, String message) {
        close(() -> {
            if (pendingExchange != null) {
                pendingExchange.request().response().putHeader("Connection", "close");
                pendingExchange.reject(status, message);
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
        closeAfterResponse();
        if (pendingExchange != null) {
            pendingExchange.finish();
        }
        super.channelInactive(context);
    }

    private final class FullBufferReadDetector extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object read) {
            if (read instanceof ByteBuf bytes && bytes.readableBytes() == READ_BUFFER_BYTES) {
                lastFullBufferReadNanos = OptionalLong.of(System.nanoTime());
            }
            context.fireChannelRead(read);
        }
    }
}
