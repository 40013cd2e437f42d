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

/** Collects a node's bytes until a reply is complete, because Jedis would wait for the rest. Not thread-safe. */
final class ArrivingReplies {

    /** In bytes. The answers to a full call fit, unless they are refusals. */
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
     * @param node times out instead of blocking
     * @param onAnswer also receives errors, as {@link JedisDataException}
     */
    ArrivingReplies(InputStream node, Consumer<Object> onAnswer, Consumer<List<?>> onNotification) {
        this.node = new BoundedReplies(node);
        this.onAnswer = onAnswer;
        this.onNotification = onNotification;
    }

    /** Reads once, and passes on each reply that is complete then. */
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
        } while (node.available() > 0); // No selector reports the rest of a record that TLS has decrypted.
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

    @SuppressWarnings("deprecation") // Jedis 6 and 7 lack its successor.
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
