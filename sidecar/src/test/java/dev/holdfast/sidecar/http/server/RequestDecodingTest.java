package dev.holdfast.sidecar.http.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.sidecar.mutex.BadRequestException;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RequestDecodingTest {

    private static final String JSON = "{\"key\":\"Käfer\"}";

    @ParameterizedTest
    @CsvSource({"a+b,a+b", "a%2fb,a/b", "a%252F,a%2F", "K%C3%A4fer,Käfer", "KÃ¤fer,Käfer", "%EF%BF%BD,\uFFFD"})
    void readsASegment(String sent, String meant) {
        assertThat(RequestDecoding.decodePathSegment("key", sent)).isEqualTo(meant);
    }

    @ParameterizedTest
    @CsvSource({
        "K%E4fer,not UTF-8",
        "Käfer,not UTF-8",
        "%C3,not UTF-8",
        "%C0%AF,not UTF-8",
        "%ED%A0%80,not UTF-8",
        "100%,%25",
        "%4,%25",
        "%-1,%25",
        "%u00e4,%25"
    })
    void explainsAWrongSegment(String sent, String cause) {
        assertThatThrownBy(() -> RequestDecoding.decodePathSegment("key", sent))
                .isInstanceOf(BadRequestException.class)
                .hasMessageStartingWith("the key ")
                .hasMessageContaining(cause);
    }

    /** So two different sequences of bytes never become one key. */
    @Test
    void segmentKeepsItsBytesOrIsRefused() {
        Random random = new Random(1);
        for (int i = 0; i < 20_000; i++) {
            byte[] bytes = new byte[random.nextInt(1, 4)];
            random.nextBytes(bytes);
            String sent = HexFormat.of().withPrefix("%").formatHex(bytes);
            if (Arrays.equals(new String(bytes, UTF_8).getBytes(UTF_8), bytes)) {
                assertThat(RequestDecoding.decodePathSegment("key", sent).getBytes(UTF_8))
                        .isEqualTo(bytes);
            } else {
                assertThatThrownBy(() -> RequestDecoding.decodePathSegment("key", sent))
                        .hasMessageContaining("not UTF-8");
            }
        }
    }

    @Test
    void readsABodyAsEditorsSaveIt() {
        for (byte[] body : List.of(
                ("\uFEFF" + JSON + "\r\n").getBytes(UTF_8),
                ("// a comment\r\n" + JSON).getBytes(UTF_8),
                ("\uFEFF" + JSON).getBytes(UTF_16LE),
                JSON.getBytes(UTF_16))) {
            assertThat(object(body).getString("key")).isEqualTo("Käfer");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\r\n", "\uFEFF", "null\n"})
    void blankOrNullBodyHasNoFields(String body) {
        assertThat(object(body.getBytes(UTF_8)).getMap()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"'{wait:5s}'", "wait=5s", "{\"wait\":\"5s\",}", "{“wait”:“5s”}", "nil", "[]", "{}{}"})
    void errorShowsTheBodyAsItArrived(String body) {
        assertThatThrownBy(() -> object(body.getBytes(UTF_8)))
                .hasMessage("the body is not a JSON object, but " + body + "; send for example {}");
    }

    @Test
    void bodyInLatin1IsRefused() {
        assertThatThrownBy(() -> object(JSON.getBytes(ISO_8859_1))).hasMessageStartingWith("the body is not UTF-8");
    }

    private static JsonObject object(byte[] body) {
        return RequestDecoding.parseJsonObject(Buffer.buffer(body), "{}");
    }
}
