package dev.holdfast.redlock.internal.redis;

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
final class ReplyLimitingInputStream extends FilterInputStream {

    /** The maximum size of one reply. The replies of the scripts and of INFO need about 10 KB. */
    private static final int MAX_REPLY_BYTES = 1 << 20;

    /**
     * The size that each array element adds toward {@link #MAX_REPLY_BYTES}, in addition to its own bytes. It is large
     * because an error element becomes an exception with a stack trace.
     */
    private static final int ELEMENT_OVERHEAD_BYTES = 256;

    private static final int MAX_NESTING_DEPTH = 8;

    /** For each open array, outermost first, the number of elements that have not been read yet. */
    private final int[] remainingElements = new int[MAX_NESTING_DEPTH];

    private int nestingDepth;
    private int remainingBudgetBytes = MAX_REPLY_BYTES;

    /** The RESP3 type byte with which the current line began; 0 between two lines. */
    private int currentRespTypeByte;

    private int declaredLength;
    private boolean hasNegativeLength;
    private boolean expectsLineFeed;

    /** The number of bytes of the current string that have not been read yet, including its final CRLF. */
    private int remainingStringBytes;

    ReplyLimitingInputStream(InputStream in) {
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
    public int read(byte[] bytes, int offset, int maxBytes) throws IOException {
        int count = super.read(bytes, offset, maxBytes);
        int end = offset + count;
        for (int at = offset; at < end; ) {
            if (remainingStringBytes > 0) {
                int skipped = Math.min(remainingStringBytes, end - at);
                at += skipped;
                remainingStringBytes -= skipped;
                if (remainingStringBytes == 0) {
                    endElement();
                }
            } else {
                parseByte(bytes[at++]);
            }
        }
        return count;
    }

    private void parseByte(byte next) throws IOException {
        consumeBudget(1);
        if (currentRespTypeByte == 0) {
            requireValidResp("+-:_#,($=*~>%".indexOf(next) >= 0);
            currentRespTypeByte = next;
            declaredLength = 0;
            hasNegativeLength = false;
        } else if (expectsLineFeed) {
            requireValidResp(next == '\n');
            expectsLineFeed = false;
            endLine();
        } else if (next == '\r') {
            expectsLineFeed = true;
        } else if (isString(currentRespTypeByte) || isAggregate(currentRespTypeByte)) {
            parseLengthByte(next);
        }
    }

    private void parseLengthByte(byte next) throws IOException {
        if (next == '-' && declaredLength == 0) {
            hasNegativeLength = true;
            return;
        }
        requireValidResp(next >= '0' && next <= '9');
        declaredLength = 10 * declaredLength + next - '0';
        if (declaredLength > MAX_REPLY_BYTES) {
            throw tooLarge();
        }
    }

    private void endLine() throws IOException {
        int line = currentRespTypeByte;
        currentRespTypeByte = 0;
        if (hasNegativeLength) {
            requireValidResp(declaredLength == 1);
            endElement();
        } else if (isString(line)) {
            consumeBudget(declaredLength);
            remainingStringBytes = declaredLength + 2;
        } else if (isAggregate(line) && declaredLength > 0) {
            int elements = line == '%' ? 2 * declaredLength : declaredLength;
            consumeBudget(elements * ELEMENT_OVERHEAD_BYTES);
            requireValidResp(nestingDepth < MAX_NESTING_DEPTH);
            remainingElements[nestingDepth++] = elements;
        } else {
            endElement();
        }
    }

    private static boolean isString(int type) {
        return type == '$' || type == '=';
    }

    /** Whether the RESP3 type byte starts an aggregate: an array, a set, a push message or a map. */
    private static boolean isAggregate(int type) {
        return type == '*' || type == '~' || type == '>' || type == '%';
    }

    private void endElement() {
        while (nestingDepth > 0) {
            remainingElements[nestingDepth - 1]--;
            if (remainingElements[nestingDepth - 1] > 0) {
                return;
            }
            nestingDepth--;
        }
        remainingBudgetBytes = MAX_REPLY_BYTES;
    }

    private void consumeBudget(int bytes) throws IOException {
        remainingBudgetBytes -= bytes;
        if (remainingBudgetBytes < 0) {
            throw tooLarge();
        }
    }

    private static IOException tooLarge() {
        return new IOException("its reply is too large for a Redis node");
    }

    private static void requireValidResp(boolean isRedis) throws IOException {
        if (!isRedis) {
            throw new IOException(Failures.NOT_REDIS_MESSAGE);
        }
    }
}
