package dev.holdfast.sidecar.http;

import dev.holdfast.connections.NettyChannels;
import dev.holdfast.sidecar.workers.Workers.Close;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.DuplexChannel;
import java.io.IOException;

/**
 * Finds out which side has ended a connection. Vert.x reports a close by either side, and each error, in the same way. Use it
 * on the event loop only.
 */
final class HangUpWatch extends ChannelDuplexHandler {

    private final DuplexChannel channel;
    private boolean isReset;
    private boolean isClosedHere;
    private boolean hasMoreInput;

    private HangUpWatch(DuplexChannel channel) {
        this.channel = channel;
    }

    /** Watches the connection of a call that lasts as long as its connection. */
    static HangUpWatch of(Call call) {
        HangUpWatch watch =
                new HangUpWatch((DuplexChannel) NettyChannels.of(call.request().connection()));
        watch.channel.pipeline().addFirst(watch);
        return watch;
    }

    /** How the connection has ended. A process that exits in order sends something after its request. */
    Close ending() {
        return !hasCallerHungUp() ? Close.BY_SIDECAR : hasMoreInput ? Close.BY_EXIT : Close.BY_WORKER;
    }

    /** Whether the caller's side has closed the connection, before this side did. */
    private boolean hasCallerHungUp() {
        return !isClosedHere && (isReset || channel.isInputShutdown());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        hasMoreInput = true;
        context.fireChannelRead(bytes);
    }

    /** Netty does not come here when it has read the end of the input. */
    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) {
        isClosedHere = !hasCallerHungUp();
        context.close(promise);
    }

    /** The kernel resets the connection of a process that ends with unread events. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        isReset |= cause instanceof IOException;
        context.fireExceptionCaught(cause);
    }
}
