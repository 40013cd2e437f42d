package dev.holdfast.redlock.redis;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/**
 * A node's replies, up to the first one that is larger than any reply of the scripts. Jedis allocates the size that a
 * reply announces, and recurses into nested arrays. Without a bound, ten bytes from a faulty node could end this
 * process.
 *
 * <p>Follows the structure of RESP3, and skips the contents of strings.
 */
final class BoundedReplies extends FilterInputStream {

    /** The largest reply, in bytes. The scripts and INFO need about ten thousand. */
    private static final int MOST = 1 << 20;

    /** The memory of an array's element besides its bytes. An error becomes an exception with its stack trace. */
    private static final int ELEMENT = 256;

    private static final int MOST_LEVELS = 8;

    /** How many elements of each open array are still to come, the outermost first. */
    private final int[] lacking = new int[MOST_LEVELS];

    private int levels;
    private int room = MOST;

    /** The first byte of the current line; 0 between two lines. */
    private int type;

    private int length;
    private boolean isNull;
    private boolean lineEnds;

    /** How many bytes of a string are still to come. */
    private int contents;

    private long complete;

    BoundedReplies(InputStream in) {
        super(in);
    }

    /** How many replies have been read to their end. */
    long complete() {
        return complete;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    /** @throws IOException if no Redis node sends such a reply. The message is for people */
    @Override
    public int read(byte[] bytes, int offset, int most) throws IOException {
        int count = super.read(bytes, offset, most);
        int end = offset + count;
        for (int at = offset; at < end; ) {
            if (contents > 0) {
                int skipped = Math.min(contents, end - at);
                at += skipped;
                contents -= skipped;
                if (contents == 0) {
                    endElement();
                }
            } else {
                follow(bytes[at++]);
            }
        }
        return count;
    }

    private void follow(byte next) throws IOException {
        spend(1);
        if (type == 0) {
            expect("+-:_#,($=*~>%".indexOf(next) >= 0);
            type = next;
            length = 0;
            isNull = false;
        } else if (lineEnds) {
            expect(next == '\n');
            lineEnds = false;
            endLine();
        } else if (next == '\r') {
            lineEnds = true;
        } else if (isString(type) || isArray(type)) {
            readLength(next);
        }
    }

    private void readLength(byte next) throws IOException {
        if (next == '-' && length == 0) {
            isNull = true;
            return;
        }
        expect(next >= '0' && next <= '9');
        length = 10 * length + next - '0';
        if (length > MOST) {
            throw tooLarge();
        }
    }

    private void endLine() throws IOException {
        int line = type;
        type = 0;
        if (isNull) {
            expect(length == 1);
            endElement();
        } else if (isString(line)) {
            spend(length);
            contents = length + 2;
        } else if (isArray(line) && length > 0) {
            int elements = line == '%' ? 2 * length : length;
            spend(elements * ELEMENT);
            expect(levels < MOST_LEVELS);
            lacking[levels++] = elements;
        } else {
            endElement();
        }
    }

    private static boolean isString(int type) {
        return type == '$' || type == '=';
    }

    /** Also a set, a notification, or a map. */
    private static boolean isArray(int type) {
        return type == '*' || type == '~' || type == '>' || type == '%';
    }

    private void endElement() {
        while (levels > 0) {
            lacking[levels - 1]--;
            if (lacking[levels - 1] > 0) {
                return;
            }
            levels--;
        }
        room = MOST;
        complete++;
    }

    private void spend(int bytes) throws IOException {
        room -= bytes;
        if (room < 0) {
            throw tooLarge();
        }
    }

    private static IOException tooLarge() {
        return new IOException("its reply is too large for a Redis node");
    }

    private static void expect(boolean isRedis) throws IOException {
        if (!isRedis) {
            throw new IOException(Failures.NOT_REDIS);
        }
    }
}
