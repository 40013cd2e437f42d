package dev.holdfast.sidecar.http;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.socket.DatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.vertx.core.transport.Transport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.util.Optional;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The sockets that are opened before the rest of the sidecar starts. An application may start beside its sidecar, and
 * even end before it. Its first calls, and the kubelet's {@code preStop} hook, then wait in the kernel instead of being
 * refused. Thread-safe.
 */
public final class EarlySocket implements Transport {

    /** The kernel lowers this to its own limit. */
    private static final int BACKLOG = Integer.MAX_VALUE;

    private final AtomicReference<@Nullable ServerSocketChannel> forNextServer;
    private final Optional<ServerSocketChannel> health;
    private volatile @Nullable Adopted lastAdopted;

    private EarlySocket(Optional<ServerSocketChannel> api, Optional<ServerSocketChannel> health) {
        this.forNextServer = new AtomicReference<>(api.orElse(null));
        this.health = health;
    }

    /**
     * Listens on the addresses. Give the result to Vert.x, whose first server must ask for the port of the API. If a
     * socket cannot be opened, its server tries again, and reports the reason.
     */
    public static EarlySocket open(InetSocketAddress api, Optional<InetSocketAddress> health) {
        return new EarlySocket(listen(api), health.flatMap(EarlySocket::listen));
    }

    /**
     * Call it each time that a server has begun to listen. By itself, Netty would accept before Vert.x can serve, and
     * Vert.x would reset the calls that have waited.
     */
    public void beginToAccept() {
        Adopted adopted = lastAdopted;
        if (adopted != null) {
            adopted.config().setAutoRead(true);
        }
    }

    /** The next server must ask for the health port. Call it once, when the API listens. */
    public void offerHealthSocket() {
        forNextServer.set(health.orElse(null));
    }

    private static Optional<ServerSocketChannel> listen(InetSocketAddress address) {
        try {
            ServerSocketChannel socket = ServerSocketChannel.open();
            try {
                return Optional.of(socket.bind(address, BACKLOG));
            } catch (IOException e) {
                socket.close();
                throw e;
            }
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    @Override
    public io.vertx.core.spi.transport.Transport implementation() {
        return new Nio();
    }

    @Override
    public String name() {
        return "nio";
    }

    @Override
    public boolean available() {
        return true;
    }

    @Override
    public @Nullable Throwable unavailabilityCause() {
        return null;
    }

    /** The usual transport of Vert.x, whose servers get the early sockets. */
    private final class Nio implements io.vertx.core.spi.transport.Transport {
        private final io.vertx.core.spi.transport.Transport usual = Transport.NIO.implementation();

        @Override
        public ChannelFactory<? extends ServerChannel> serverChannelFactory(boolean domainSocket) {
            ChannelFactory<? extends ServerChannel> later = usual.serverChannelFactory(domainSocket);
            return () -> {
                ServerSocketChannel socket = forNextServer.getAndSet(null);
                if (socket == null) {
                    return later.newChannel();
                }
                Adopted adopted = new Adopted(socket);
                lastAdopted = adopted;
                return adopted;
            };
        }

        @Override
        public EventLoopGroup eventLoopGroup(int type, int threads, ThreadFactory factory, int ioRatio) {
            EventLoopGroup group = usual.eventLoopGroup(type, threads, factory, ioRatio);
            if (type == ACCEPTOR_EVENT_LOOP_GROUP) {
                // Without a scheduled task, an event loop wakes up every second to look for one.
                group.forEach(loop -> loop.scheduleAtFixedRate(() -> {}, 1, 1, TimeUnit.HOURS));
            }
            return group;
        }

        @Override
        public IoHandlerFactory ioHandlerFactory() {
            return usual.ioHandlerFactory();
        }

        @Override
        public ChannelFactory<? extends Channel> channelFactory(boolean domainSocket) {
            return usual.channelFactory(domainSocket);
        }

        @Override
        public ChannelFactory<? extends DatagramChannel> datagramChannelFactory() {
            return usual.datagramChannelFactory();
        }

        @Override
        @SuppressWarnings("deprecation") // The interface has this type.
        public DatagramChannel datagramChannel(io.netty.channel.socket.InternetProtocolFamily family) {
            return usual.datagramChannel(family);
        }
    }

    private static final class Adopted extends NioServerSocketChannel {

        Adopted(ServerSocketChannel socket) {
            super(socket);
            config().setAutoRead(false);
        }

        /** The socket is bound already. */
        @Override
        protected void doBind(SocketAddress address) throws IOException {
            if (((InetSocketAddress) address).getPort() != localAddress().getPort()) {
                throw new IOException("this server must listen on " + localAddress() + ", not on " + address);
            }
        }
    }
}
