package dev.holdfast.sidecar.http.locks;

import dev.holdfast.connections.NettyChannels;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.workers.WorkerCoordinator.DisconnectCause;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.DuplexChannel;
import java.io.IOException;

/**
 * Detects which side closed a connection, because Vert.x reports a close by either side, and any error, in the same
 * way. Use it on the event loop only.
 */
public final class DisconnectDetector extends ChannelDuplexHandler {

    private final DuplexChannel channel;
    private boolean wasResetByClient;
    private boolean isClosedBySidecar;
    private boolean hasClientAnnouncedExit;

    private DisconnectDetector(DuplexChannel channel) {
        this.channel = channel;
    }

    /**
     * Installs a detector on the call's connection. Use it only for a call that lasts until its connection closes, such
     * as a worker's event stream.
     */
    public static DisconnectDetector install(Call call) {
        DisconnectDetector watch = new DisconnectDetector(
                (DuplexChannel) NettyChannels.of(call.request().connection()));
        watch.channel.pipeline().addFirst(watch);
        return watch;
    }

    /**
     * Returns who closed the connection, and why. A client process that exits gracefully signals that by sending extra
     * bytes after its request.
     */
    public DisconnectCause closeReason() {
        return !hasClientDisconnected()
                ? DisconnectCause.BY_SIDECAR
                : hasClientAnnouncedExit ? DisconnectCause.BY_GRACEFUL_EXIT : DisconnectCause.BY_WORKER;
    }

    /** Whether the client closed or reset the connection before the sidecar closed it. */
    private boolean hasClientDisconnected() {
        return !isClosedBySidecar && (wasResetByClient || channel.isInputShutdown());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        hasClientAnnouncedExit = true;
        context.fireChannelRead(bytes);
    }

    /**
     * Records a close that the sidecar initiates. When the client closes the connection, Netty closes the channel
     * without calling this method.
     */
    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) {
        isClosedBySidecar = !hasClientDisconnected();
        context.close(promise);
    }

    /** Records a TCP reset, which the kernel sends when a client process exits with unread events. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        wasResetByClient |= cause instanceof IOException;
        context.fireExceptionCaught(cause);
    }
}
