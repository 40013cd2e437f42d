package dev.holdfast.redlock.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArrivingRepliesTest {

    private final List<String> received = new ArrayList<>();

    /** How many bytes have arrived and are not read yet. */
    private int arrived;

    private ArrivingReplies repliesOf(String sent) {
        var node = new FilterInputStream(new ByteArrayInputStream(sent.getBytes(US_ASCII))) {
            @Override
            public int read(byte[] bytes, int offset, int most) throws IOException {
                if (arrived == 0) {
                    throw new SocketTimeoutException();
                }
                int count = super.read(bytes, offset, Math.min(most, arrived));
                arrived -= count;
                return count;
            }

            @Override
            public int available() {
                return arrived;
            }
        };
        return new ArrivingReplies(
                node, answer -> received.add(text(answer)), message -> received.add("push " + text(message)));
    }

    private static String text(Object reply) {
        return switch (reply) {
            case byte[] bytes -> new String(bytes, US_ASCII);
            case List<?> list ->
                list.stream().map(ArrivingRepliesTest::text).toList().toString();
            case RuntimeException error -> "error " + error.getMessage();
            default -> reply.toString();
        };
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 7, 4096, 5000, 1_000_000})
    void repliesArriveInOrderInPiecesOfAnySize(int pieces) throws IOException {
        String large = "x".repeat(20_000);
        String sent =
                ":1\r\n>2\r\n$1\r\na\r\n:2\r\n-ERR no\r\n$20000\r\n" + large + "\r\n*2\r\n*0\r\n+b\r\n>1\r\n:3\r\n";
        ArrivingReplies replies = repliesOf(sent);

        for (int left = sent.length(); left > 0; left -= pieces) {
            arrived = Math.min(left, pieces);
            replies.receive();
        }

        assertThat(received).containsExactly("1", "push [a, 2]", "error ERR no", large, "[[], b]", "push [3]");
    }

    @Test
    void unfinishedReplyWaitsForItsRest() throws IOException {
        ArrivingReplies replies = repliesOf(":1\r\n:2\r\n");

        arrived = 7;
        replies.receive();
        replies.receive();
        assertThat(received).containsExactly("1");

        arrived = 1;
        replies.receive();
        assertThat(received).containsExactly("1", "2");

        arrived = 1;
        assertThatThrownBy(replies::receive).hasMessage("it closed the connection");
    }
}
