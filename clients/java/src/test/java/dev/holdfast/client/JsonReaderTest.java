package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class JsonReaderTest {
    @Test
    void readsWhatTheSidecarWrites() {
        Random random = new Random(54);
        for (int round = 0; round < 2000; round++) {
            StringBuilder builder = new StringBuilder("x");
            random.ints(random.nextInt(20), 0, round % 2 == 0 ? 128 : 0x3000).forEach(builder::appendCodePoint);
            String text = builder.toString();
            long number = random.nextLong(1L << 53);
            JsonObject written = new JsonObject()
                    .put("inner", List.of(Map.of(text, -1.5e30), List.of(), text))
                    .putNull("none")
                    .put(text, number);

            JsonReader.Value read = JsonReader.read(round % 3 == 0 ? written.encodePrettily() : written.encode());

            assertThat(read.number(text)).isEqualTo(number);
            assertThat(read.get("inner").items().get(2).text()).isEqualTo(text);
            assertThat(read.text("none")).isEmpty();
        }
    }

    @Test
    void otherTextsHaveNoFields() {
        for (String text : List.of("", "<html>", "{\"a", "}", "Not Found")) {
            assertThat(JsonReader.read(text).fields()).isEmpty();
        }
    }
}
