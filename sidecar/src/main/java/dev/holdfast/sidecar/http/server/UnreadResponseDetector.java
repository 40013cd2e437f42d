package dev.holdfast.sidecar.http.server;

import dev.holdfast.connections.NettyChannels;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPromise;
import io.netty.channel.nio.AbstractNioChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.vertx.core.Context;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.concurrent.TimeUnit;

/**
 * Detects a client that disconnected without reading its response. Use it on the connection's event loop only.
 *
 * <p>When a program closes a socket with unread bytes, its kernel sends a TCP reset. Many programs first half-close the
 * connection, and on a busy host the reset follows much later. So the sidecar keeps the connection open for a while and
 * polls for the reset. It writes nothing after the response, because those bytes would stay unread and cause a reset
 * too.
 */
public final class UnreadResponseDetector extends ChannelDuplexHandler {

    private static final long INITIAL_TCP_RESET_CHECK_DELAY_MILLIS = 10;

    /**
     * The longest delay between two checks for a reset. The delay doubles each time, so the checks last about five
     * seconds in total.
     */
    private static final long MAX_TCP_RESET_CHECK_DELAY_MILLIS = 2560;

    /**
     * How long the sidecar waits for the client to close the connection after the response, before it half-closes the
     * connection itself. It applies to a request with {@code Connection: close}. Waiting helps to detect the TCP reset
     * that indicates an unread response. After its own half-close, the sidecar sees that reset only if the client
     * closes both directions at once.
     */
    private static final long CLIENT_CLOSE_WAIT_MILLIS = 20;

    private final Runnable onUnreadResponse;

    /** Whether the client expects the sidecar to close the connection after the response. */
    private boolean closesAfterResponse;

    private UnreadResponseDetector(boolean closesAfterResponse, Runnable onUnreadResponse) {
        this.closesAfterResponse = closesAfterResponse;
        this.onUnreadResponse = onUnreadResponse;
    }

    /**
     * Installs a detector on the call's connection. Call it right before the response is written.
     *
     * @param onUnreadResponse called if the client disconnects without reading the response, possibly more than once
     */
    public static void install(Call call, Runnable onUnreadResponse) {
        assert Context.isOnEventLoopThread();
        Channel channel = NettyChannels.of(call.request().connection());
        // Without this option, Netty would close the channel as soon as the client half-closes the connection.
        channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        channel.pipeline().addFirst(new UnreadResponseDetector(call.expectsConnectionClose(), onUnreadResponse));
    }

    /**
     * Removes this detector when another request arrives, because the client must then have read the previous response.
     */
    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        context.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
        context.pipeline().remove(this);
        context.fireChannelRead(message);
    }

    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) {
        if (closesAfterResponse) {
            closesAfterResponse = false;
            context.channel().closeFuture().addListener(_ -> promise.trySuccess());
            // Use two chained timers. A busy event loop may fire the first one before it has read the client's
            // disconnect. The second one gives it a chance to read that first.
            Runnable end = () -> context.executor().schedule(() -> shutdownOutput(context), 1, TimeUnit.MILLISECONDS);
            context.executor().schedule(end, CLIENT_CLOSE_WAIT_MILLIS, TimeUnit.MILLISECONDS);
        } else {
            context.close(promise);
        }
    }

    /** Half-closes the connection on the sidecar's side, because some clients read the response until end of stream. */
    private static void shutdownOutput(ChannelHandlerContext context) {
        DuplexChannel channel = (DuplexChannel) context.channel();
        if (!channel.isInputShutdown()) {
            channel.shutdownOutput();
            context.executor()
                    .schedule(() -> context.close(), 2 * MAX_TCP_RESET_CHECK_DELAY_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /**
     * Handles a half-close by the client: starts polling for a TCP reset, or closes the channel if the sidecar's output
     * is already shut down.
     */
    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            if (((DuplexChannel) context.channel()).isOutputShutdown()) {
                context.close();
            } else {
                pollForReset(context, INITIAL_TCP_RESET_CHECK_DELAY_MILLIS);
            }
        }
        context.fireUserEventTriggered(event);
    }

    private void pollForReset(ChannelHandlerContext context, long delayMillis) {
        if (!context.channel().isOpen()) {
            return;
        }
        if (isReset(context.channel())) {
            onUnreadResponse.run();
            context.close();
        } else if (delayMillis > MAX_TCP_RESET_CHECK_DELAY_MILLIS) {
            context.close();
        } else {
            context.executor()
                    .schedule(() -> pollForReset(context, 2 * delayMillis), delayMillis, TimeUnit.MILLISECONDS);
        }
    }

    /**
     * Whether the client has sent a TCP reset. After the client's half-close, reads no longer reveal a reset, but a
     * selector still reports it as {@code OP_CONNECT} readiness.
     */
    private static boolean isReset(Channel channel) {
        try (Selector selector = Selector.open()) {
            ((AbstractNioChannel) channel).unsafe().ch().register(selector, SelectionKey.OP_CONNECT);
            return selector.selectNow() > 0;
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /** Reports the response as unread, because a TCP reset reaches the pipeline as an exception. */
    @Override
    @SuppressWarnings("deprecation") // Deprecated in ChannelHandler, but not in ChannelInboundHandler.
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        onUnreadResponse.run();
        context.fireExceptionCaught(cause);
    }
}
