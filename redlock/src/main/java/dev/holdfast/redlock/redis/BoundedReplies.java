package dev.holdfast.redlock.redis;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/**
 * An input stream that limits the size and nesting depth of a Redis node's replies. It fails at the first reply that is
 * larger than any that the scripts give. Jedis allocates whatever size a reply announces, and recurses into nested
 * arrays, so without limits ten bytes from a faulty node could crash this process.
 *
 * <p>It tracks the structure of RESP3 as the bytes pass through, and skips the contents of strings.
 */
final class BoundedReplies extends FilterInputStream {

    /** The maximum size of one reply. The replies of the scripts and of INFO need about 10 KB. */
    private static final int MOST = 1 << 20;

    /**
     * The memory that is charged for each array element, in addition to its bytes. It is large because an error element
     * becomes an exception with a stack trace.
     */
    private static final int ELEMENT = 256;

    private static final int MOST_LEVELS = 8;

    /** For each open array, outermost first, the number of elements that have not been read yet. */
    private final int[] lacking = new int[MOST_LEVELS];

    private int levels;
    private int room = MOST;

    /** The RESP3 type byte with which the current line began; 0 between two lines. */
    private int type;

    private int length;
    private boolean isNull;
    private boolean lineEnds;

    /** The number of bytes of the current string that have not been read yet, including its final CRLF. */
    private int contents;

    BoundedReplies(InputStream in) {
        super(in);
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    /**
     * Reads bytes, and checks them against the RESP3 structure and the limits.
     *
     * @throws IOException if the reply is malformed or too large. The message is meant for users
     */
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

    /** Whether the RESP3 type byte starts an aggregate: an array, a set, a push message or a map. */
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
