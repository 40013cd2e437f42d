package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.redis.NodeSet;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import redis.clients.jedis.ClientSetInfoConfig;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.util.RedisInputStream;

/**
 * One RESP3 connection to one Redis node. It never reconnects, and a TCP connection does not outlive the server process
 * at its other end. So what the handshake has learned about that process holds for the life of the connection.
 *
 * <p>Spring Boot chooses an application's version of Jedis, so this package uses only APIs that Jedis 6, 7 and 8 all
 * have.
 */
public final class NodeConnection extends Connection {

    private static final int CONNECT_TIMEOUT_MILLIS = 1000;
    private static final int READ_TIMEOUT_MILLIS = 1000;

    /** The size of the send buffer. It exceeds what is ever in flight, so a write to a working node does not block. */
    private static final int SEND_BUFFER_BYTES = 256 * 1024;

    /**
     * Runs each check for a blocked write after a delay, on the JDK's scheduler thread. The engine's timer thread
     * cannot do that, because it may be the blocked writer.
     */
    private static final Executor WRITE_WATCHDOG =
            CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS, Runnable::run);

    /** The TCP socket, beneath TLS if that is used. Unlike closing a TLS socket, closing this one never blocks. */
    private final Socket tcpSocket;

    private final RedisInputStream replyStream;

    /** Incremented before and after each write of {@link #send}, so it is odd during one. */
    private final AtomicLong writeSequence = new AtomicLong();

    private final AtomicBoolean isWriteCheckScheduled = new AtomicBoolean();

    /** Whether the reader thread has received bytes, and has not yet returned to the socket for more. */
    private volatile boolean isReaderProcessingBytes;

    private boolean isInitialized;

    private NodeConnection(Socket tcpSocket, Socket plaintextSocket) throws IOException {
        super(() -> plaintextSocket);
        this.tcpSocket = tcpSocket;
        this.replyStream = new RedisInputStream(
                new ReplyLimitingInputStream(new ReaderActivityTrackingStream(plaintextSocket.getInputStream())));
    }

    /** Connects and authenticates, using the system's DNS resolver. */
    public static NodeConnection open(NodeSet.Endpoint endpoint, NodeSet.Security security) {
        return open(endpoint, security, Optional.empty());
    }

    /**
     * Connects and authenticates. If that fails and the node has a fallback host, tries the fallback, unless the login
     * or the certificate was rejected. A failure after the TCP connect counts too, because a service mesh's proxy
     * accepts connections even to a stale address. The two hosts share the connect timeout, so that a node that is down
     * costs no extra time.
     */
    public static NodeConnection open(
            NodeSet.Endpoint node, NodeSet.Security security, Optional<NodeResolver> resolver) {
        if (node.fallbackHost().isEmpty()) {
            return open(node, node.host(), CONNECT_TIMEOUT_MILLIS, security, resolver);
        }
        try {
            return open(node, node.host(), CONNECT_TIMEOUT_MILLIS / 2, security, resolver);
        } catch (JedisException first) {
            if (Failures.isLoginOrCertificateRejected(first)) {
                throw first;
            }
            try {
                return open(node, node.fallbackHost().get(), CONNECT_TIMEOUT_MILLIS / 2, security, resolver);
            } catch (JedisException second) {
                // The fallback host need not exist, so prefer the first failure to a failed DNS lookup of the fallback.
                throw second.getCause() instanceof UnknownHostException ? first : second;
            }
        }
    }

    private static NodeConnection open(
            NodeSet.Endpoint node,
            String host,
            int connectMillis,
            NodeSet.Security security,
            Optional<NodeResolver> resolver) {
        JedisClientConfig config = config(security);
        Optional<NodeTls> tls = security.certificateAuthority().map(authority -> NodeTls.trusting(authority.get()));
        try {
            Socket socket = connectToAny(
                    resolver.isPresent() ? resolver.get().resolve(node, host) : List.of(InetAddress.getAllByName(host)),
                    node.port(),
                    connectMillis);
            try {
                return logIn(socket, tls.isEmpty() ? socket : tls.get().wrap(socket, node), config);
            } catch (IOException | RuntimeException | Error e) {
                socket.close();
                throw e;
            }
        } catch (IOException e) {
            throw new JedisConnectionException(e);
        }
    }

    /** Connects to one of the addresses, trying them in random order as Jedis does. */
    private static Socket connectToAny(List<InetAddress> addresses, int port, int connectMillis) throws IOException {
        List<InetAddress> untried = new ArrayList<>(addresses);
        Collections.shuffle(untried);
        while (true) {
            Socket socket = new Socket(Proxy.NO_PROXY);
            try {
                socket.setKeepAlive(true);
                socket.setTcpNoDelay(true);
                socket.setSoLinger(true, 0); // Discard unsent requests on close.
                socket.setSendBufferSize(SEND_BUFFER_BYTES);
                socket.setSoTimeout(READ_TIMEOUT_MILLIS);
                socket.connect(new InetSocketAddress(untried.removeLast(), port), connectMillis);
                return socket;
            } catch (IOException e) {
                socket.close();
                if (untried.isEmpty()) {
                    throw e;
                }
            }
        }
    }

    private static NodeConnection logIn(Socket tcpSocket, Socket plaintextSocket, JedisClientConfig config)
            throws IOException {
        NodeConnection connection = new NodeConnection(tcpSocket, plaintextSocket);
        connection.initializeFromClientConfig(config);
        connection.isInitialized = true;
        return connection;
    }

    /** Builds the Jedis configuration for a new connection, with the current credentials. */
    private static JedisClientConfig config(NodeSet.Security security) {
        DefaultJedisClientConfig.Builder config = DefaultJedisClientConfig.builder()
                .resp3()
                .connectionTimeoutMillis(CONNECT_TIMEOUT_MILLIS)
                .socketTimeoutMillis(READ_TIMEOUT_MILLIS)
                // Holdfast's ACL users may not run CLIENT SETINFO, and each denial would appear in the server's ACL
                // LOG.
                .clientSetInfoConfig(ClientSetInfoConfig.DISABLED)
                .clientName("holdfast");
        Optional<NodeSet.Credentials> credentials = security.credentials().get();
        credentials.ifPresent(login -> config.user(login.user()).password(login.password()));
        return config.build();
    }

    /**
     * Connects, but never reconnects.
     *
     * @throws JedisConnectionException if the connection has been closed. Otherwise Jedis would reconnect for the next
     *     command, and match that command's reply to a command of the old connection
     */
    @Override
    public void connect() {
        if (isInitialized && !isConnected()) {
            throw new JedisConnectionException("the connection has ended");
        }
        super.connect();
    }

    /**
     * Runs Jedis' own handshake, and closes the connection after a malformed reply. Jedis would throw an exception that
     * it does not catch itself, and leave the socket open.
     */
    @Override
    protected void initializeFromClientConfig(JedisClientConfig config) {
        try {
            super.initializeFromClientConfig(config);
        } catch (JedisException e) {
            throw e;
        } catch (RuntimeException _) {
            abort();
            throw new JedisConnectionException(Failures.NOT_REDIS_MESSAGE);
        }
    }

    /**
     * Reads a reply through the size-limiting stream. The more specific {@code protocolRead} cannot be overridden
     * instead, because it has different parameters in each version of Jedis.
     */
    @Override
    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack the replacement of Protocol.read.
    protected Object readProtocolWithCheckingBroken() {
        if (isBroken()) {
            throw new JedisConnectionException("Attempting to read from a broken connection.");
        }
        try {
            return Protocol.read(replyStream);
        } catch (JedisDataException refusal) {
            throw refusal;
        } catch (RuntimeException | Error e) {
            setBroken();
            throw e;
        }
    }

    /**
     * Ends the handshake, and starts a thread that reads until the connection fails or is closed. That thread calls the
     * consumers. Afterwards, only {@link #send} may be used to send commands.
     *
     * @param onReply receives each reply to a command. An error reply arrives as {@link JedisDataException}
     * @param onPush receives each RESP3 push message
     * @param onFailure receives the reason for which the connection has failed, which can be any exception
     */
    void startReaderThread(
            Thread.Builder reader, Consumer<Object> onReply, Consumer<List<?>> onPush, Consumer<Throwable> onFailure) {
        try {
            if (replyStream.available() > 0) {
                throw new IllegalStateException(Failures.UNEXPECTED_REPLY_MESSAGE);
            }
            tcpSocket.setSoTimeout(0);
        } catch (IOException e) {
            throw new JedisConnectionException(e);
        }
        reader.start(() -> {
            try {
                while (true) {
                    dispatchNext(onReply, onPush);
                }
            } catch (RuntimeException | Error e) {
                onFailure.accept(e); // Report first, or a write might fail with a less useful reason.
                abort();
            }
        });
    }

    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack the replacement of Protocol.read.
    private void dispatchNext(Consumer<Object> onReply, Consumer<List<?>> onPush) {
        boolean isPush = replyStream.peek(Protocol.GREATER_THAN_BYTE);
        Object reply;
        try {
            reply = Protocol.read(replyStream);
        } catch (JedisDataException error) {
            reply = error;
        }
        if (isPush) {
            onPush.accept((List<?>) reply);
        } else {
            onReply.accept(reply);
        }
    }

    /** Whether bytes have arrived that the reader thread has not dispatched yet. Any thread may call this. */
    boolean hasUnreadBytes() {
        try {
            return tcpSocket.getInputStream().available() > 0 || isReaderProcessingBytes;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Writes and flushes a command. A socket has no write timeout, so a watchdog closes the connection if the write
     * blocks, which happens if a faulty node replies without reading its requests.
     */
    void send(CommandArguments command) {
        long sequence = writeSequence.incrementAndGet();
        try {
            scheduleWriteCheck(sequence);
            sendCommand(command);
            flush();
        } finally {
            writeSequence.incrementAndGet();
        }
    }

    /** Closes the connection if this write is still in progress at the next check. Only one check is ever pending. */
    private void scheduleWriteCheck(long sequence) {
        if (!isWriteCheckScheduled.getAndSet(true)) {
            WRITE_WATCHDOG.execute(() -> {
                isWriteCheckScheduled.set(false);
                long current = writeSequence.get();
                if (current == sequence) {
                    abort();
                } else if (current % 2 == 1) {
                    scheduleWriteCheck(current);
                }
            });
        }
    }

    /** Buffers a command until the next flush or read. */
    public void bufferCommand(CommandArguments command) {
        sendCommand(command);
    }

    @Override
    public void flush() {
        super.flush();
    }

    /**
     * Sends a command and blocks for its reply. Use it only while no other command is in flight, as in the handshake.
     */
    public Object call(CommandArguments command) {
        return executeCommand(command);
    }

    public String info() {
        sendCommand(Protocol.Command.INFO);
        return getBulkReply();
    }

    /** Reads the replies to the given number of pipelined commands, and throws the first error among them. */
    public void awaitSuccessfulReplies(int replyCount) {
        for (Object reply : getMany(replyCount)) {
            if (reply instanceof RuntimeException refused) {
                throw refused;
            }
        }
    }

    /** Closes the connection, from any thread. The reader and a blocked writer notice it immediately. */
    public void abort() {
        setBroken();
        try {
            tcpSocket.close();
        } catch (IOException _) {
            // Ignore a failure to close the socket, because the connection is unusable either way.
        }
    }

    /** Clears {@link #isReaderProcessingBytes} while a read waits for the socket, and sets it when the read returns. */
    private final class ReaderActivityTrackingStream extends FilterInputStream {
        ReaderActivityTrackingStream(InputStream in) {
            super(in);
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            isReaderProcessingBytes = false;
            int count = super.read(bytes, offset, length);
            isReaderProcessingBytes = true;
            return count;
        }
    }
}
