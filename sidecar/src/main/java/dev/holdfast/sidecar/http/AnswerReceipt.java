package dev.holdfast.sidecar.http;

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
 * Detects a caller that hung up without reading its answer. Use it on the connection's event loop only.
 *
 * <p>If a program closes a connection with unread bytes, its kernel resets the connection. Many programs end their own
 * direction first, and on a busy machine the reset follows much later. So this side keeps the connection open for a
 * while and checks for the reset. It writes nothing after the answer, because those bytes would stay unread and cause a
 * reset too.
 */
final class AnswerReceipt extends ChannelDuplexHandler {

    private static final long FIRST_PAUSE_MILLIS = 10;

    /** Each pause is twice as long as the one before, so this is about five seconds in all. */
    private static final long LONGEST_PAUSE_MILLIS = 2560;

    /**
     * How long a caller that requested {@code Connection: close} has to hang up itself. Afterwards this side ends its
     * own direction. From then on it detects a reset only if the caller ends both directions at once.
     */
    private static final long LINGER_MILLIS = 20;

    private final Runnable onUnread;

    /** Whether the caller expects this side to close the connection after the answer. */
    private boolean closesAfterAnswer;

    private AnswerReceipt(boolean closesAfterAnswer, Runnable onUnread) {
        this.closesAfterAnswer = closesAfterAnswer;
        this.onUnread = onUnread;
    }

    /**
     * Begins to watch for an unread answer. Call it right before the answer is written.
     *
     * @param onUnread called if the caller hangs up without reading the answer, perhaps more than once
     */
    static void expect(Call call, Runnable onUnread) {
        assert Context.isOnEventLoopThread();
        Channel channel = NettyChannels.of(call.request().connection());
        // Otherwise Netty would close the channel when the caller ends its own direction.
        channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        channel.pipeline().addFirst(new AnswerReceipt(call.endsConnection(), onUnread));
    }

    /** If the caller sends another request, it has read the last answer. */
    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        context.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
        context.pipeline().remove(this);
        context.fireChannelRead(message);
    }

    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) {
        if (closesAfterAnswer) {
            closesAfterAnswer = false;
            context.channel().closeFuture().addListener(_ -> promise.trySuccess());
            // In two steps, because a busy event loop may run the first timer before it notices that the caller has
            // hung up.
            Runnable end = () -> context.executor().schedule(() -> endAnswer(context), 1, TimeUnit.MILLISECONDS);
            context.executor().schedule(end, LINGER_MILLIS, TimeUnit.MILLISECONDS);
        } else {
            context.close(promise);
        }
    }

    /** Ends this side's direction, because some callers read until the connection ends. */
    private static void endAnswer(ChannelHandlerContext context) {
        DuplexChannel channel = (DuplexChannel) context.channel();
        if (!channel.isInputShutdown()) {
            channel.shutdownOutput();
            context.executor().schedule(() -> context.close(), 2 * LONGEST_PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /** Handles a caller that has ended its own direction. */
    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            if (((DuplexChannel) context.channel()).isOutputShutdown()) {
                context.close();
            } else {
                look(context, FIRST_PAUSE_MILLIS);
            }
        }
        context.fireUserEventTriggered(event);
    }

    private void look(ChannelHandlerContext context, long pauseMillis) {
        if (!context.channel().isOpen()) {
            return;
        }
        if (isReset(context.channel())) {
            onUnread.run();
            context.close();
        } else if (pauseMillis > LONGEST_PAUSE_MILLIS) {
            context.close();
        } else {
            context.executor().schedule(() -> look(context, 2 * pauseMillis), pauseMillis, TimeUnit.MILLISECONDS);
        }
    }

    /**
     * After the caller has ended its direction, reads do not show a reset. A selector still reports it, as "can
     * connect".
     */
    private static boolean isReset(Channel channel) {
        try (Selector selector = Selector.open()) {
            ((AbstractNioChannel) channel).unsafe().ch().register(selector, SelectionKey.OP_CONNECT);
            return selector.selectNow() > 0;
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /** Handles a reset of the connection. */
    @Override
    @SuppressWarnings("deprecation") // Deprecated in ChannelHandler, but not in ChannelInboundHandler.
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        onUnread.run();
        context.fireExceptionCaught(cause);
    }
}
