package dev.holdfast.sidecar.http;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.impl.HttpServerConnection;

/** The one way from a connection of Vert.x to its Netty channel. Vert.x has no API for that, so check it after an upgrade. */
final class NettyChannels {

    private NettyChannels() {}

    static Channel of(HttpConnection connection) {
        return context(connection).channel();
    }

    /** Vert.x itself would close the connection only after the caller has read all queued data. */
    static void closeNow(HttpConnection connection) {
        context(connection).close();
    }

    private static ChannelHandlerContext context(HttpConnection connection) {
        return ((HttpServerConnection) connection).channelHandlerContext();
    }
}
