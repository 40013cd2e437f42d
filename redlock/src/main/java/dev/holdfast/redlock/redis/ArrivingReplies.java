package dev.holdfast.redlock.redis;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketTimeoutException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.util.RedisInputStream;

/**
 * Buffers the bytes from a Redis node until a reply is complete, and only then lets Jedis parse it. Jedis would block
 * on a partial reply. Not thread-safe.
 */
final class ArrivingReplies {

    /**
     * The initial size of the buffer, and the maximum size of one read. The replies to a full batch fit, unless they
     * are refusals.
     */
    private static final int USUAL = 4096;

    private final BoundedReplies node;
    private final Consumer<Object> onAnswer;
    private final Consumer<List<?>> onNotification;
    private final RedisInputStream parser = new RedisInputStream(new Collected(), USUAL);
    private byte[] collected = new byte[USUAL];
    private int begin;
    private int end;
    private long parsed;

    /**
     * Creates a buffer for the replies of one connection.
     *
     * @param node the connection's input stream, whose reads must time out instead of blocking
     * @param onAnswer receives each reply to a command. An error reply arrives as {@link JedisDataException}
     * @param onNotification receives each RESP3 push message
     */
    ArrivingReplies(InputStream node, Consumer<Object> onAnswer, Consumer<List<?>> onNotification) {
        this.node = new BoundedReplies(node);
        this.onAnswer = onAnswer;
        this.onNotification = onNotification;
    }

    /** Reads the available bytes without blocking, and dispatches each reply that they complete. */
    void receive() throws IOException {
        do {
            makeRoom();
            try {
                int count = node.read(collected, end, Math.min(USUAL, collected.length - end));
                if (count < 0) {
                    throw new EOFException("it closed the connection");
                }
                end += count;
            } catch (SocketTimeoutException _) {
                return;
            }
            for (; parsed < node.complete(); parsed++) {
                parse();
            }
        } while (node.available() > 0); // The selector does not report bytes that TLS has already decrypted.
    }

    private void makeRoom() {
        if (begin == end) {
            begin = 0;
            end = 0;
            collected = collected.length > USUAL ? new byte[USUAL] : collected;
        } else if (end == collected.length) {
            end -= begin;
            collected = Arrays.copyOfRange(collected, begin, begin + Math.max(USUAL, 2 * end));
            begin = 0;
        }
    }

    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack the replacement of Protocol.read.
    private void parse() {
        boolean isNotification = parser.peek(Protocol.GREATER_THAN_BYTE);
        Object reply;
        try {
            reply = Protocol.read(parser);
        } catch (JedisDataException error) {
            reply = error;
        }
        if (isNotification) {
            onNotification.accept((List<?>) reply);
        } else {
            onAnswer.accept(reply);
        }
    }

    private final class Collected extends InputStream {
        @Override
        public int read() {
            return begin == end ? -1 : Byte.toUnsignedInt(collected[begin++]);
        }

        @Override
        public int read(byte[] bytes, int offset, int most) {
            if (begin == end) {
                return -1;
            }
            int count = Math.min(most, end - begin);
            System.arraycopy(collected, begin, bytes, offset, count);
            begin += count;
            return count;
        }
    }
}
