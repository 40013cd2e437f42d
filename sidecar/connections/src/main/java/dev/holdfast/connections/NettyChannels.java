package dev.holdfast.connections;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.impl.HttpServerConnection;

/**
 * Gives access to the Netty channel of a Vert.x connection. Vert.x has no public API for that, so the use of its
 * internals is confined to this class.
 */
public final class NettyChannels {

    private NettyChannels() {}

    public static Channel of(HttpConnection connection) {
        return context(connection).channel();
    }

    /** Closes the connection immediately. Vert.x's own close would wait until the client has read all queued data. */
    public static void closeNow(HttpConnection connection) {
        context(connection).close();
    }

    private static ChannelHandlerContext context(HttpConnection connection) {
        return ((HttpServerConnection) connection).channelHandlerContext();
    }
}
