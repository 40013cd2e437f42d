package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;

class QuotingTest {

    @Test
    void showsLineBreaksAndInvisibleCharacters() {
        assertThat(Quoting.quote("a\n\"\\\u001b\u200b\u202e\u00a0 b"))
                .isEqualTo("\"a\\n\\\"\\\\\\u001b\\u200b\\u202e\\u00a0 b\"");
    }

    @Test
    void anyTextBecomesPrintableJson() {
        Random random = new Random(1);
        for (int round = 0; round < 2000; round++) {
            int[] characters = random.ints(random.nextInt(20), 0, round % 2 == 0 ? 0x80 : 0x11000)
                    .toArray();
            String text = new String(characters, 0, characters.length);

            assertThat(Quoting.quote(text)).matches("[ -~]+");
            assertThat(JsonReader.read(Quoting.quote(text)).text()).isEqualTo(text);
        }
    }
}
