package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.net.Socket;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * A connection to a Redis node that uses blocking I/O only during its handshake. Afterwards it is non-blocking: the
 * thread of {@link ReplyReader} reads from it, while the node's tasks write to it.
 */
final class PolledConnection {

    private final PolledSocket socket;

    /** The socket that carries plain text: {@link #socket} itself, or the TLS socket on top of it. */
    private final Socket plain;

    private final NodeConnection commands;
    private final ReplyReader reader;
    private volatile boolean isReading;

    private PolledConnection(PolledSocket socket, Socket plain, NodeConnection commands, ReplyReader reader) {
        this.socket = socket;
        this.plain = plain;
        this.commands = commands;
        this.reader = reader;
    }

    /** Connects and authenticates. The connection stays in blocking mode until {@link #listen} is called. */
    static PolledConnection open(
            NodeSet.Endpoint node, NodeSet.Security security, Optional<NodeResolver> resolver, ReplyReader reader) {
        return NodeConnection.open(
                node,
                security,
                resolver,
                (socket, plain, commands) -> new PolledConnection(socket, plain, commands, reader));
    }

    /** The Jedis connection for sending commands. After the handshake, use it only to write. */
    NodeConnection commands() {
        return commands;
    }

    /**
     * Ends the handshake and switches to non-blocking mode. From now on, the reader's thread calls the consumers.
     *
     * @param onFailure receives the reason for which the connection has failed. A node can send anything, so this can
     *     be any exception
     */
    void listen(Consumer<Object> onAnswer, Consumer<List<?>> onNotification, Consumer<Throwable> onFailure) {
        try {
            if (commands.hasUnread()) {
                throw new IllegalStateException(Failures.UNREQUESTED);
            }
            ArrivingReplies replies = new ArrivingReplies(plain.getInputStream(), onAnswer, onNotification);
            socket.getChannel().configureBlocking(false);
            reader.watch(socket.getChannel(), () -> {
                try {
                    isReading = true;
                    socket.beginTurn();
                    replies.receive();
                } catch (IOException | RuntimeException | Error e) {
                    onFailure.accept(e); // Report first, or a write might fail with a less useful reason.
                    abort();
                } finally {
                    isReading = false;
                }
            });
        } catch (IOException e) {
            throw new JedisConnectionException(e);
        }
    }

    /** Whether bytes have arrived that the reader has not dispatched yet. Any thread may call this. */
    boolean hasUnread() {
        try {
            return socket.getChannel().socket().getInputStream().available() > 0 || isReading;
        } catch (IOException _) {
            return false;
        }
    }

    /** Closes the connection, from any thread. */
    void abort() {
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable in any case.
        }
        reader.onClosed();
    }
}
