package dev.holdfast.sidecar.http.server;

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
public final class PreboundSocketTransport implements Transport {

    /** The requested listen backlog. The kernel caps it at its own maximum. */
    private static final int BACKLOG = Integer.MAX_VALUE;

    private final AtomicReference<@Nullable ServerSocketChannel> nextServerSocket;
    private final Optional<ServerSocketChannel> healthSocket;
    private volatile @Nullable PreboundChannel lastPreboundChannel;

    private PreboundSocketTransport(Optional<ServerSocketChannel> api, Optional<ServerSocketChannel> health) {
        this.nextServerSocket = new AtomicReference<>(api.orElse(null));
        this.healthSocket = health;
    }

    /**
     * Binds the API socket and, if given, the health socket. Pass the result to Vert.x as its transport; the first
     * server must then listen on the API port. If a socket cannot be bound here, its server tries again later and
     * reports the error.
     */
    public static PreboundSocketTransport open(InetSocketAddress api, Optional<InetSocketAddress> health) {
        return new PreboundSocketTransport(tryBind(api), health.flatMap(PreboundSocketTransport::tryBind));
    }

    /**
     * Starts accepting connections on the pre-bound socket of the server that was started last. Call it each time a
     * server has started listening. If Netty accepted earlier, Vert.x would not be ready, and would reset the queued
     * connections.
     */
    public void startAccepting() {
        PreboundChannel preboundChannel = lastPreboundChannel;
        if (preboundChannel != null) {
            preboundChannel.config().setAutoRead(true);
        }
    }

    /**
     * Passes the health socket to the next server, which must listen on the health port. Call it once, after the API
     * server is listening.
     */
    public void useHealthSocketForNextServer() {
        nextServerSocket.set(healthSocket.orElse(null));
    }

    private static Optional<ServerSocketChannel> tryBind(InetSocketAddress address) {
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
        return new PreboundNioTransport();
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
    private final class PreboundNioTransport implements io.vertx.core.spi.transport.Transport {
        private final io.vertx.core.spi.transport.Transport delegate = Transport.NIO.implementation();

        @Override
        public ChannelFactory<? extends ServerChannel> serverChannelFactory(boolean domainSocket) {
            ChannelFactory<? extends ServerChannel> defaultFactory = delegate.serverChannelFactory(domainSocket);
            return () -> {
                ServerSocketChannel socket = nextServerSocket.getAndSet(null);
                if (socket == null) {
                    return defaultFactory.newChannel();
                }
                PreboundChannel preboundChannel = new PreboundChannel(socket);
                lastPreboundChannel = preboundChannel;
                return preboundChannel;
            };
        }

        @Override
        public EventLoopGroup eventLoopGroup(int type, int threads, ThreadFactory factory, int ioRatio) {
            EventLoopGroup group = delegate.eventLoopGroup(type, threads, factory, ioRatio);
            if (type == ACCEPTOR_EVENT_LOOP_GROUP) {
                // Schedules a no-op task, because an event loop without any scheduled task wakes up every second.
                group.forEach(loop -> loop.scheduleAtFixedRate(() -> {}, 1, 1, TimeUnit.HOURS));
            }
            return group;
        }

        @Override
        public IoHandlerFactory ioHandlerFactory() {
            return delegate.ioHandlerFactory();
        }

        @Override
        public ChannelFactory<? extends Channel> channelFactory(boolean domainSocket) {
            return delegate.channelFactory(domainSocket);
        }

        @Override
        public ChannelFactory<? extends DatagramChannel> datagramChannelFactory() {
            return delegate.datagramChannelFactory();
        }

        @Override
        @SuppressWarnings("deprecation") // The interface has this type.
        public DatagramChannel datagramChannel(io.netty.channel.socket.InternetProtocolFamily family) {
            return delegate.datagramChannel(family);
        }
    }

    private static final class PreboundChannel extends NioServerSocketChannel {

        PreboundChannel(ServerSocketChannel socket) {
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
