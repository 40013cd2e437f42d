package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReplyLimitingInputStreamTest {

    private static final int MIB = 1 << 20;

    private static String read(String sent, int pieces) throws IOException {
        ReplyLimitingInputStream replies =
                new ReplyLimitingInputStream(new ByteArrayInputStream(sent.getBytes(US_ASCII)));
        ByteArrayOutputStream read = new ByteArrayOutputStream();
        byte[] buffer = new byte[pieces];
        for (int count = replies.read(buffer, 0, pieces); count > 0; count = replies.read(buffer, 0, pieces)) {
            read.write(buffer, 0, count);
        }
        return read.toString(US_ASCII);
    }

    private static String string(int length) {
        return "$" + length + "\r\n" + "x".repeat(length) + "\r\n";
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 7, 8192})
    void ordinaryRepliesPassInPiecesOfAnySize(int pieces) throws IOException {
        // The limit applies to each reply. These replies exceed it only together.
        String replies = ("+OK\r\n-ERR no\r\n:-12\r\n$-1\r\n*-1\r\n*0\r\n$0\r\n\r\n" + string(40_000)
                        + "*3\r\n*2\r\n:1\r\n*1\r\n$2\r\n\r\n\r\n*0\r\n*5\r\n$4\r\nHELD\r\n+a\r\n$-1\r\n:1\r\n:2\r\n")
                .repeat(40);

        assertThat(read(replies, pieces)).isEqualTo(replies);
    }

    @Test
    void replyIsLimitedToOneMebibyte() throws IOException {
        String most = string(MIB - 1000);
        String many = "*3\r\n" + string(MIB / 3).repeat(3);

        assertThat(read(most, 8192)).isEqualTo(most);
        assertThatThrownBy(() -> read(many, 8192)).hasMessage("its reply is too large for a Redis node");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "HTTP/1.1 400",
                "!1\r\n",
                "$x\r\n",
                "$-2\r\n",
                "+O\rK",
                "*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n"
            })
    void answerThatIsNotFromRedisIsRefused(String sent) {
        assertThatThrownBy(() -> read(sent, 8192))
                .isInstanceOf(IOException.class)
                .hasMessage(Failures.NOT_REDIS_MESSAGE);
    }
}
