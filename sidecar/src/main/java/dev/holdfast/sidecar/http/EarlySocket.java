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
 * A Vert.x transport whose server sockets are bound before the rest of the sidecar starts. An application may start at
 * the same time as its sidecar, and may even exit before the sidecar is ready. Its first requests, and the kubelet's
 * {@code preStop} hook, then wait in the listen backlog instead of being refused. Thread-safe.
 */
public final class EarlySocket implements Transport {

    /** The requested listen backlog. The kernel caps it at its own maximum. */
    private static final int BACKLOG = Integer.MAX_VALUE;

    private final AtomicReference<@Nullable ServerSocketChannel> forNextServer;
    private final Optional<ServerSocketChannel> health;
    private volatile @Nullable Adopted lastAdopted;

    private EarlySocket(Optional<ServerSocketChannel> api, Optional<ServerSocketChannel> health) {
        this.forNextServer = new AtomicReference<>(api.orElse(null));
        this.health = health;
    }

    /**
     * Binds the API socket and, if given, the health socket. Pass the result to Vert.x as its transport; the first
     * server must then listen on the API port. If a socket cannot be bound here, its server tries again later and
     * reports the error.
     */
    public static EarlySocket open(InetSocketAddress api, Optional<InetSocketAddress> health) {
        return new EarlySocket(listen(api), health.flatMap(EarlySocket::listen));
    }

    /**
     * Starts accepting connections on the socket that a server has just taken over. Call it each time a server has
     * started listening. If Netty accepted earlier, Vert.x would not be ready, and would reset the queued connections.
     */
    public void beginToAccept() {
        Adopted adopted = lastAdopted;
        if (adopted != null) {
            adopted.config().setAutoRead(true);
        }
    }

    /**
     * Passes the health socket to the next server, which must listen on the health port. Call it once, after the API
     * server is listening.
     */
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

    /** Delegates to the default NIO transport of Vert.x, but gives servers the sockets that are already bound. */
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
                // Schedules a no-op task, because an event loop without any scheduled task wakes up every second.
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

        /** Only checks the port, because the socket is already bound. */
        @Override
        protected void doBind(SocketAddress address) throws IOException {
            if (((InetSocketAddress) address).getPort() != localAddress().getPort()) {
                throw new IOException("this server must listen on " + localAddress() + ", not on " + address);
            }
        }
    }
}
