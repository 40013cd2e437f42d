package dev.holdfast.connections;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.impl.HttpServerConnection;

/** Finds the Netty channel of a connection. Vert.x has no API for that, so only this class uses its internals. */
public final class NettyChannels {

    private NettyChannels() {}

    public static Channel of(HttpConnection connection) {
        return context(connection).channel();
    }

    /** Vert.x itself would close the connection only after the caller has read all queued data. */
    public static void closeNow(HttpConnection connection) {
        context(connection).close();
    }

    private static ChannelHandlerContext context(HttpConnection connection) {
        return ((HttpServerConnection) connection).channelHandlerContext();
    }
}
