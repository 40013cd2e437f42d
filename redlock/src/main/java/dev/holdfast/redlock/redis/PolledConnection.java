package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.net.Socket;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** A connection that blocks only during its handshake. Afterwards a {@link ReplyReader} reads it, while a task writes. */
final class PolledConnection {

    private final PolledSocket socket;

    /** The same socket, or TLS on it. */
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

    /** Connects and logs in. */
    static PolledConnection open(
            NodeSet.Endpoint node, NodeSet.Security security, Optional<NodeResolver> resolver, ReplyReader reader) {
        return NodeConnection.open(
                node,
                security,
                resolver,
                (socket, plain, commands) -> new PolledConnection(socket, plain, commands, reader));
    }

    /** For the handshake, and afterwards only for writes. */
    NodeConnection commands() {
        return commands;
    }

    /**
     * Ends the handshake. The reader's thread calls the consumers from now on.
     *
     * @param onFailure receives why the connection has ended. A node may send anything, so this is any exception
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
                    onFailure.accept(e); // First, or a write might fail with a less useful reason.
                    abort();
                } finally {
                    isReading = false;
                }
            });
        } catch (IOException e) {
            throw new JedisConnectionException(e);
        }
    }

    /** Whether bytes have arrived that the reader has not passed on yet. Any thread may call this. */
    boolean hasUnread() {
        try {
            return socket.getChannel().socket().getInputStream().available() > 0 || isReading;
        } catch (IOException _) {
            return false;
        }
    }

    /** Ends the connection, from any thread. */
    void abort() {
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable in any case.
        }
        reader.onClosed();
    }
}
