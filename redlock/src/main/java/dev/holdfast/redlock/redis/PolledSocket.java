package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Adapts a {@link SocketChannel} to the {@link Socket} that Jedis and TLS need. Its streams keep working after the
 * channel is switched to non-blocking mode, which those of the channel's own socket do not. It implements only the
 * methods that Jedis and TLS call.
 *
 * <p>In non-blocking mode, a read that finds no data throws a timeout immediately. TLS keeps a partial record after a
 * timeout.
 */
final class PolledSocket extends Socket {

    /**
     * The size of the socket's send buffer. It exceeds what is ever in flight on one connection, so a write neither
     * blocks nor finds the buffer full.
     */
    static final int SEND_BUFFER = 256 * 1024;

    /**
     * The maximum number of bytes that are read per readiness event. TLS keeps reading until a record has data, so
     * without a limit one Redis node could keep the shared reader thread from serving the others.
     */
    private static final int MOST_IN_A_TURN = 32 * 1024;

    private final SocketChannel channel;
    private final Socket blocking;
    private int leftInTurn;

    private PolledSocket(SocketChannel channel) {
        this.channel = channel;
        this.blocking = channel.socket();
    }

    /**
     * Connects to one of the addresses of the name, trying them in random order as Jedis does. The socket starts in
     * blocking mode.
     */
    static PolledSocket open(
            NodeSet.Endpoint node, Optional<NodeResolver> resolver, String name, int connectMillis, int readMillis)
            throws IOException {
        List<InetAddress> addresses = new ArrayList<>(
                resolver.isPresent() ? resolver.get().resolve(node, name) : List.of(InetAddress.getAllByName(name)));
        Collections.shuffle(addresses);
        while (true) {
            SocketChannel channel = SocketChannel.open();
            try {
                Socket socket = channel.socket();
                socket.setKeepAlive(true);
                socket.setTcpNoDelay(true);
                socket.setSoLinger(true, 0); // Discard unsent requests on close.
                socket.setSendBufferSize(SEND_BUFFER);
                socket.setSoTimeout(readMillis);
                socket.connect(new InetSocketAddress(addresses.removeLast(), node.port()), connectMillis);
                return new PolledSocket(channel);
            } catch (IOException e) {
                channel.close();
                if (addresses.isEmpty()) {
                    throw e;
                }
            }
        }
    }

    /** Resets the read budget. Call it each time the channel becomes readable, before reading. */
    void beginTurn() {
        leftInTurn = MOST_IN_A_TURN;
    }

    @Override
    public SocketChannel getChannel() {
        return channel;
    }

    @Override
    public InputStream getInputStream() throws IOException {
        InputStream waiting = blocking.getInputStream();
        return new InputStream() {
            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] bytes, int offset, int most) throws IOException {
                if (channel.isBlocking()) {
                    return waiting.read(bytes, offset, most);
                }
                int count = leftInTurn > 0 ? channel.read(ByteBuffer.wrap(bytes, offset, most)) : 0;
                if (count == 0 && most > 0) {
                    throw new SocketTimeoutException("no answer in time");
                }
                leftInTurn -= count;
                return count;
            }
        };
    }

    @Override
    public OutputStream getOutputStream() {
        return new OutputStream() {
            @Override
            public void write(int one) throws IOException {
                write(new byte[] {(byte) one}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int count) throws IOException {
                ByteBuffer rest = ByteBuffer.wrap(bytes, offset, count);
                while (rest.hasRemaining()) {
                    if (channel.write(rest) == 0) {
                        throw new SocketException("it does not read its requests");
                    }
                }
            }
        };
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }

    @Override
    public boolean isClosed() {
        return !channel.isOpen();
    }

    @Override
    public boolean isBound() {
        return true;
    }

    @Override
    public boolean isConnected() {
        return true;
    }

    @Override
    public void shutdownInput() throws IOException {
        channel.shutdownInput();
    }

    @Override
    public void shutdownOutput() throws IOException {
        channel.shutdownOutput();
    }

    @Override
    public int getSoLinger() throws SocketException {
        return blocking.getSoLinger();
    }

    @Override
    public int getSoTimeout() throws SocketException {
        return blocking.getSoTimeout();
    }

    @Override
    public void setSoTimeout(int millis) throws SocketException {
        blocking.setSoTimeout(millis);
    }

    @Override
    public InetAddress getInetAddress() {
        return blocking.getInetAddress();
    }

    @Override
    public int getPort() {
        return blocking.getPort();
    }

    @Override
    public SocketAddress getRemoteSocketAddress() {
        return blocking.getRemoteSocketAddress();
    }

    @Override
    public SocketAddress getLocalSocketAddress() {
        return blocking.getLocalSocketAddress();
    }
}
